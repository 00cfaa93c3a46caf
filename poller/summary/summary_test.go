package summary

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

const start = alert.Millis(1_800_000_000_000)

// history builds the past alerts of monitors.
type history []PastAlert

// add raises an alert on each of the servers from first to last. They stay open if lasts is zero.
func (h history) add(name string, first, last int, at, lasts time.Duration) history {
	for server := first; server <= last; server++ {
		a := PastAlert{
			ID: alert.ID{byte(len(h) >> 8), byte(len(h)), 1}, Name: name, Host: fmt.Sprint("srv", server),
			Severity: alert.Error, IsMonitorAlert: true, RaisedAt: start.Add(at),
		}
		if lasts > 0 {
			a.ClosedAt = a.RaisedAt.Add(lasts)
		}
		h = append(h, a)
	}
	return h
}

// repeated is like add, for several rounds.
func (h history) repeated(rounds, servers int, every, lasts time.Duration) history {
	for round := range rounds {
		h = h.add("Down", 1, servers, time.Duration(round)*every, lasts)
	}
	return h
}

func (h history) ofRules() history {
	for i := range h {
		h[i].IsMonitorAlert = false
	}
	return h
}

func TestNotifications(t *testing.T) {
	var none history
	for name, test := range map[string]struct {
		alerts history
		hold   time.Duration
		want   int
	}{
		"as many as the limit":        {none.add("Down", 1, 10, 0, 0), 0, 10},
		"300 of which 3 stay":         {none.add("Down", 1, 297, 0, time.Hour).add("Down", 298, 300, time.Second, 0), 0, 14},
		"300 that all stay":           {none.add("Down", 1, 300, 0, 0), 0, 11},
		"a storm of a few seconds":    {none.add("Down", 1, 300, 0, 10*time.Second), 0, 10},
		"two names":                   {none.add("Down", 1, 50, 0, 0).add("Full", 1, 50, 0, 0), 0, 22},
		"15 of a monitor that stay":   {none.add("Down", 1, 15, 0, 0), 0, 16},
		"40 flaps":                    {none.repeated(40, 1, 8*time.Second, 7*time.Second), 0, 4},
		"40 flaps within the hold":    {none.repeated(40, 1, 8*time.Second, 7*time.Second), time.Minute, 1},
		"four blips within the hold":  {none.repeated(4, 1, time.Minute, time.Second), time.Minute, 0},
		"one fault in each hour":      {none.repeated(9, 1, time.Hour, time.Minute), 0, 9},
		"a rule does not flap":        {none.repeated(9, 1, time.Minute, time.Second).ofRules(), 0, 9},
		"a switch that fails 6 times": {none.repeated(6, 300, 15*time.Minute, 3*time.Minute), 0, 16},
		"one return after a storm":    {none.add("Down", 1, 15, 0, time.Minute).add("Down", 1, 1, time.Hour, 0), 0, 12},
		"flapping after a storm":      {none.add("Down", 1, 15, -10*time.Minute, time.Minute).repeated(40, 1, 150*time.Second, time.Minute), 0, 14},
		"a fault among four that flap after a storm": {
			none.add("Down", 1, 15, -time.Minute, 40*time.Second).repeated(100, 4, 90*time.Second, time.Minute).add("Down", 99, 99, time.Hour, 0),
			0, 16,
		},
		"a switch that fails each day": {none.repeated(2, 300, 24*time.Hour, 3*time.Minute), 0, 22},
	} {
		if got := CountNotifications(test.alerts, 10, test.hold); got != test.want {
			t.Errorf("%s: %d notifications, want %d", name, got, test.want)
		}
	}
}

func TestAlertsAreSentWhenNoFurtherSummaryCanBeStored(t *testing.T) {
	tracker := NewTracker(Config{Limit: 1, Policy: &decide.Policy{}}, nil)
	var last decide.Decision
	for i := range 400 {
		a := &alert.Alert{ID: alert.ID{byte(i >> 8), byte(i), 1}, Name: fmt.Sprint(strings.Repeat("n", 200), i/2)}
		last, _ = tracker.Decide(Row{Alert: a, Known: &decide.Known{}, Now: start}, decide.Decision{Action: decide.Send})
	}
	size := 0
	for _, s := range tracker.Stored() {
		size += storedBytes(s)
	}
	if last.Action != decide.Send || size > maxStoredBytes || len(tracker.All()) < 50 {
		t.Errorf("the last decision is %+v, with %d summaries in %d bytes", last, len(tracker.All()), size)
	}
}
