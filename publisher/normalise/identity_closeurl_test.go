package normalise_test

import (
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

func TestTheFieldsOfCloseURLDecideWhetherTheIDClosesAVanishedAlert(t *testing.T) {
	// By their names, "key" would be the key, and "ref" would not.
	mapping := map[string]string{"key": "host + name", "ref": "id"}
	for name, c := range map[string]struct {
		closing normalise.CloseConfig
		want    bool
	}{
		"guessed":           {want: false},
		"made of the id":    {closing: normalise.CloseConfig{KeyFields: []string{"ref"}}, want: true},
		"made of the row":   {closing: normalise.CloseConfig{KeyFields: []string{"ref", "key"}}, want: false},
		"without any close": {closing: normalise.CloseConfig{NoCloses: true}, want: true},
	} {
		n := normalise.MustCompile(t, normalise.Config{Shape: normalise.ListedShape, Mapping: mapping, Closes: c.closing})
		vanished := &alert.Alert{ID: alert.ID{1}, ResolutionState: alert.StateClosed}
		if _, got := n.AppendVanished(nil, vanished, ""); got != c.want {
			t.Errorf("%s: a close without a memory is possible: got %t, want %t", name, got, c.want)
		}
	}
}

func TestEachOwnEventHasItsOwnIDInCloseURL(t *testing.T) {
	closing := normalise.CloseConfig{KeyFields: []string{"alias"}}
	n := normalise.MustCompile(t, normalise.Config{Shape: normalise.ListedShape, Mapping: map[string]string{"alias": "id"}, Closes: closing})
	body := func(kind string, severity int) string {
		event, err := n.AppendSelfEvent(nil, alert.SelfEvent{Kind: kind, Severity: severity})
		if err != nil {
			t.Fatal(err)
		}
		return string(event)
	}
	alarm := body("scom-outage", 5)
	if cleared, test := body("scom-outage", 0), body(alert.KindProbe, 0); cleared != alarm || test == alarm {
		t.Errorf("got the alarm %s, its clear %s and the test %s, want only the first two equal", alarm, cleared, test)
	}
}
