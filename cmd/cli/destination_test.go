package cli

import (
	"strings"
	"testing"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

func TestTheProposedFilterOnlyNarrowsTheSharedOne(t *testing.T) {
	for _, shared := range []string{"name == 'a' or name == 'b'", "name != 'lab' // noisy", "let n = name; n != 'lab'"} {
		n, err := normalise.Compile(normalise.Config{ManagementGroup: "MG", Filter: proposedFilter(shared)})
		must(t, err)
		pages := func(name string, s alert.Severity) bool { return n.Wants(&alert.Alert{Name: name, Severity: s}) }
		if !pages("a", alert.Error) || pages("a", alert.Warning) || pages("lab", alert.Error) {
			t.Errorf("%s selects other alerts than the errors of the shared Filter", proposedFilter(shared))
		}
	}
}

func TestAQuotedAnswerForANewDestinationIsAskedForAgain(t *testing.T) {
	entry, err := settings.AddDestination([]byte("{}"), "webhook", "hook")
	must(t, err)
	a := destinationAdder{entry: entry}
	err = a.promptForKey(t.Context(), terminal{in: strings.NewReader("\"wrong\"\nright\n"), err: new(strings.Builder)}, nil, "Username", "a name")
	if text := string(entry.Text()); err != nil || !strings.Contains(text, `"Username": "right"`) {
		t.Errorf("got %v and %s", err, text)
	}
}
