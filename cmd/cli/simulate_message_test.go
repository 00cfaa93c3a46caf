package cli

import (
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

func TestThePreviewShowsEachMessageOnce(t *testing.T) {
	message := &v1.SimulatedMessage{
		Alert: "id", Name: "Disk", Host: "web01", Object: "C:", Text: "one\x1b[2J\nApply? y", GoneFields: []string{"a", "b"}, MoreGoneFields: 3,
	}
	var out strings.Builder
	printMessages(&out, v1.Simulation{Destinations: []v1.SimulatedDestination{
		{Name: "hook", Message: message}, {Name: "unchanged"}, {Name: "twin", Message: message},
		{Name: "quiet", Message: &v1.SimulatedMessage{Text: "two"}},
	}})
	want := `
The message to hook for "Disk" on web01: C: would be:
  | one` + "\uFFFD" + `[2J
  | Apply? y
Warning: hook would no longer get these fields: a, b and 3 more.

The message to twin is the same as that to hook.

SCOM has no recent alert. For an invented one, the message to quiet would be:
  | two

`
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &out, want)
	}
}

func TestALogGetsTheFieldsThatGoWithoutTheMessage(t *testing.T) {
	message := &v1.SimulatedMessage{Alert: "id", Text: "confidential", GoneFields: []string{"source"}}
	var out strings.Builder
	(&settingsChange{outputIsLogged: true}).printMessages(terminal{out: &out},
		v1.Simulation{Destinations: []v1.SimulatedDestination{{Name: "hook", Message: message}}})
	if want := "Warning: hook would no longer get these fields: source.\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}
