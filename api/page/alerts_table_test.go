package page

import (
	"fmt"
	"slices"
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
)

// tracedAt is an alert with these fates at the destinations d0, d1 and so on.
func tracedAt(id string, fates ...string) []v1.TracedAlert {
	var lines []v1.TracedAlert
	for i, fate := range fates {
		lines = append(lines, v1.TracedAlert{Alert: id, Pipeline: fmt.Sprint("alerts/d", i), Fate: fate, Word: fate})
	}
	return lines
}

func cellsOf(r alertRow) (all []string) {
	for _, c := range r.Cells {
		all = append(all, c.Word+" "+c.Where)
	}
	return all
}

func TestAnAlertHasOneRowAndIsExpandedIfSomethingIsWrong(t *testing.T) {
	fine, stale := tracedAt("fine", v1.TracedDelivered, v1.TracedHeld), tracedAt("stale", v1.TracedDelivered, v1.TracedDelivered)
	slices.Reverse(fine) // as a search orders them
	stale[1].LatestDelivery = v1.DeliveryUnconfirmed
	rows := Alerts{Trace: v1.Trace{Alerts: slices.Concat(fine, stale)}}.Table().Rows
	if len(rows) != 2 || rows[0].Expanded || !rows[1].Expanded {
		t.Fatalf("got %+v, want two rows and the second expanded", rows)
	}
	want := []string{"delivered d0", "held d1", "delivered d0", "Unconfirmed d1"}
	if got := append(cellsOf(rows[0]), cellsOf(rows[1])...); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if !(Alerts{Trace: v1.Trace{Alerts: fine}}).Table().Rows[0].Expanded {
		t.Error("the only alert is not expanded")
	}
}

func TestManyDestinationsAreCountedAndProblemsNamed(t *testing.T) {
	fates := slices.Concat([]string{v1.TracedHeld}, slices.Repeat([]string{v1.TracedWaiting}, 5), slices.Repeat([]string{v1.TracedDelivered}, 25))
	table := Alerts{Trace: v1.Trace{Alerts: tracedAt("a", append(fates, v1.TracedParked)...)}}.Table()
	want := []string{"parked d31", "waiting d1, d2, d3 and 2 more", "delivered 25", "held 1"}
	if got := cellsOf(table.Rows[0]); table.Columns != nil || !slices.Equal(got, want) || len(table.Rows[0].Lines) != 32 {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestManyDestinationsStillNameEachPager(t *testing.T) {
	fates := slices.Concat(slices.Repeat([]string{v1.TracedWaiting}, 5), slices.Repeat([]string{v1.TracedDelivered}, 4), []string{v1.TracedHeld, v1.TracedQuiet})
	a := Alerts{Trace: v1.Trace{Alerts: tracedAt("a", fates...)}}
	for _, name := range []string{"d4", "d7", "d8", "d9"} {
		a.Destinations = append(a.Destinations, v1.Destination{Name: name, Pager: true})
	}
	want := []string{"waiting d0, d1, d2, d4 and 1 more", "delivered d7, d8 and 2 more", "held d9", "quiet 1"}
	if got := cellsOf(a.Table().Rows[0]); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Beside a pager's "Resolve sent", "Open" would look like a disagreement.
func TestAResolvedAlertIsListedAsResolved(t *testing.T) {
	lines := tracedAt("a", v1.TracedDelivered)
	lines[0].Latest.State = alert.StateResolved
	if got := (Alerts{Trace: v1.Trace{Alerts: lines}}).Table().Rows[0].State; got != "Resolved" {
		t.Errorf("got %q, want Resolved", got)
	}
}
