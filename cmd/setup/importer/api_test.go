package importer

import (
	"strings"
	"testing"
	"time"

	"scomconnector/cmd/settings"
)

func TestTheSDKIsChosenWhereTheFileOrThePersonSaysSo(t *testing.T) {
	for _, c := range []struct{ server, rest, asked, want, why string }{
		{`"ScomAddressHost": "s"`, ``, "", "https://s/OperationsManager", "--api sdk"},
		{`"ScomAddressHost": "s"`, ``, "sdk", "sdk://s", "--api asks"},
		{`"ScomAddressHost": "s:5724"`, ``, "", "sdk://s", "port of SCOM's own programs"},
		{`"ScomAddressHost": "s:5723"`, ``, "", "sdk://s", "port of SCOM's own programs"},
		{`"ScomAddressHost": "s"`, `"WinAuthOverride": true,`, "", "sdk://s", "WinAuthOverride is true"},
		{`"ScomAddressHost": "s"`, `"WinAuthOverride": true,`, "rest", "https://s/OperationsManager", "--api sdk"},
		{`"ScomAddressHost": "s", "Api": "rest"`, ``, "sdk", "https://s/OperationsManager", "--api sdk"},
		{`"ScomAddressHost": "s", "Url": "https://gateway:8087/OperationsManager"`, ``, "sdk", "https://gateway:8087/OperationsManager", ""},
	} {
		text := `{"ScomServers": [{` + c.server + `, "UserId": "u", "Password": "env:P"}], ` + c.rest + ` "MoogServers": [{"MoogUrl": "https://m/"}]}`
		out, report := mustImport(t, text, nil, LegacyState{Api: c.asked})
		got, faults := settings.ParseCluster("f", out, settings.Options{GOOS: "windows"})
		said := ""
		for _, f := range report {
			said += f.String() + "\n"
		}
		if len(faults) > 0 || got.ScomServers[0].Url != c.want || !strings.Contains(said, c.why) {
			t.Errorf("%s %s, asked for %q: got %s, %v; it says %s", c.server, c.rest, c.asked, got.ScomServers[0].Url, faults, said)
		}
	}
}

// Who had events has them again, from where Moogsoft's connector stopped.
func TestEventsGoOnWhereTheyStopped(t *testing.T) {
	const text = `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "env:P"}], "IsActiveEventPolling": true, "EventPollCycleTime": 30, "MoogServers": [{"MoogUrl": "https://m/"}]}`
	out, report := mustImport(t, text, nil, LegacyState{Api: "sdk", Position: importTime.Add(-time.Hour), now: importTime})
	got, faults := settings.ParseCluster("f", out, settings.Options{})
	back, set := got.EventLookback(importTime)
	if len(faults) > 0 || !got.IsActiveEventPolling || got.EventPollCycleTime != 30*time.Second || !set || back != time.Hour+time.Minute {
		t.Errorf("%v, events %v every %v, %v back\n%s\n%v", faults, got.IsActiveEventPolling, got.EventPollCycleTime, back, out, report)
	}
}
