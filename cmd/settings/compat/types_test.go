package compat

import "testing"

func TestALaterTypeOfDestinationPreventsGoingBack(t *testing.T) {
	r, _ := Find(release02)
	for kind, want := range map[string]int{"webhook": 0, "Webhook": 0, "slack": 1, "alertmanager": 1} {
		if refused := r.RejectedInSettings(with(`"Destinations": [{"Name": "d", "Type": "` + kind + `", "Url": "https://d"}],`)); len(refused) != want {
			t.Errorf("%s: got %q, want %d", kind, refused, want)
		}
	}
}

func TestALaterFieldOfAlertsPreventsGoingBack(t *testing.T) {
	r, _ := Find(release03)
	for keys, want := range map[string]int{
		`"Filter": "managementPack == 'x'",`:           1,
		`"Filter": "let rule = name; rule == 'rule'",`: 0,
		`"Destinations": [{"Name": "d", "Type": "webhook", "Url": "https://d", "Filter": "rule != ''", "Mapping": {"text": "knowledge"}}],`: 2,
	} {
		if refused := r.RejectedInSettings(with(keys)); len(refused) != want {
			t.Errorf("%s: got %q, want %d", keys, refused, want)
		}
	}
}

func TestNoDestinationOrAnEmptyListOfLAMsPreventsGoingBack(t *testing.T) {
	const hook = `"Destinations": [{"Name": "d", "Type": "webhook", "Url": "https://d"}],`
	r, _ := Find(release04)
	later, _ := Find(release05)
	for keys, want := range map[string]int{"": 1, `"MoogServers": [],`: 2, hook: 0, hook + `"MoogServers": [],`: 1, hook + `"MoogServers": null,`: 0} {
		text := `{` + keys + `"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}]}`
		if refused := later.RejectedInSettings([]byte(text)); len(refused) > 0 {
			t.Errorf("%s: %s refuses %q", keys, release05, refused)
		}
		if refused := r.RejectedInSettings([]byte(text)); len(refused) != want {
			t.Errorf("%s: got %q, want %d", keys, refused, want)
		}
	}
}

func TestTheKeyAlarmsPreventsGoingBack(t *testing.T) {
	release, _ := Find("0.5.0")
	got := release.RejectedInSettings([]byte(`{"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "https://events.contoso.com", "Alarms": false}]}`))
	if want := "Destinations[0].Alarms is unknown, so remove it"; len(got) != 1 || got[0] != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
