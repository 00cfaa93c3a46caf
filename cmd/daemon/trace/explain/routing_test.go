package explain

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

var teams = []string{"alerts/linux", "alerts/sql", "alerts/web"}

// routedTo returns the entries of an alert that every team but the named one has filtered out.
func routedTo(team string, id alert.ID) []record.Entry {
	entry := receipt(time.Now())
	entry.ID = id
	return lists.Map(teams, func(pipeline string) record.Entry {
		e := entry
		e.Pipeline = pipeline
		if pipeline != "alerts/"+team {
			e.Outcome = alert.OutcomeFiltered
		}
		return e
	})
}

func listOpenAlerts(t *testing.T, entries ...[]record.Entry) v1.Trace {
	inputs := oneLAM()
	inputs.Destinations = lists.Map(teams, func(pipeline string) Destination { return Destination{Pipeline: pipeline} })
	return answerFor(t, inputs, v1.TraceQuery{Open: true}, recordOf(t, slices.Concat(entries...)...))
}

func TestTheFiltersOfOtherTeamsAreNoFault(t *testing.T) {
	got := listOpenAlerts(t, routedTo("sql", alert.ID{1}), routedTo("web", alert.ID{2}))
	if want := "All were delivered to each destination that selects them."; !strings.Contains(got.Summary, want) {
		t.Errorf("got %q, want %q", got.Summary, want)
	}
	for _, lines := range got.ByAlert() {
		if len(lines) != len(teams) || lines[0].Fate != v1.TracedDelivered {
			t.Errorf("got %+v, want a line for each team, and the delivery first", lines)
		}
	}
}

func TestAnAlertThatNoTeamSelectsIsCountedAndComesFirst(t *testing.T) {
	unrouted := alert.ID{2}
	got := listOpenAlerts(t, routedTo("sql", alert.ID{1}), routedTo("nobody", unrouted), routedTo("web", alert.ID{3}))
	if !strings.Contains(got.Summary, " 1 was not sent ") || got.Alerts[0].Alert != unrouted.String() {
		t.Errorf("got %q, and first %+v", got.Summary, got.Alerts[0])
	}
}

func TestTheListedAlertsOfALongResultHaveTheirDetails(t *testing.T) {
	var alerts [][]record.Entry
	for n := range maxListedAlerts + 5 {
		alerts = append(alerts, routedTo("sql", alert.ID{1, byte(n)}))
	}
	got := listOpenAlerts(t, alerts...)
	if got.More != 5 || len(got.Alerts) != maxListedAlerts*len(teams) {
		t.Fatalf("got %d lines and %d more alerts", len(got.Alerts), got.More)
	}
	for _, line := range got.Alerts {
		lacksReason := line.Fate == v1.TracedHeld && line.Why == ""
		if lacksReason || line.About == "" || len(line.Steps) == 0 {
			t.Fatalf("got %+v, want a complete line", line)
		}
	}
}
