package summary

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

const (
	start = alert.Millis(1_800_000_000_000)

	second, minute, hour = time.Second, time.Minute, time.Hour
)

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

// trickle lets one server after the other die for good.
func (h history) trickle(servers int, every time.Duration) history {
	for server := range servers {
		h = h.add("Down", server, server, time.Duration(server)*every, 0)
	}
	return h
}

// survivors lets 122 servers die, of which the last ones stay dead.
func (h history) survivors(count int) history {
	return h.add("Down", count+1, 122, 0, 10*minute).add("Down", 1, count, second, 0)
}

func (h history) with(edit func(*PastAlert)) history {
	for i := range h {
		edit(&h[i])
	}
	return h
}

func ofRule(a *PastAlert)    { a.IsMonitorAlert = false }
func asWarning(a *PastAlert) { a.Severity = alert.Warning }

func TestNotifications(t *testing.T) {
	var none history
	for name, test := range map[string]struct {
		alerts history
		hold   time.Duration
		want   int
	}{
		"as many as the limit":      {none.add("Down", 1, 10, 0, 0), 0, 10},
		"three more go by name":     {none.add("Down", 1, 13, 0, 0), 0, 13},
		"four more are a summary":   {none.add("Down", 1, 14, 0, 0), 0, 11},
		"300 at once":               {none.add("Down", 1, 300, 0, 0), 0, 11},
		"300 in 3 minutes":          {none.trickle(300, 600*time.Millisecond), 0, 13},
		"300 in 20 minutes":         {none.trickle(300, 4*second), 0, 16},
		"one per 40 s for 3 hours":  {none.trickle(270, 40*second), 0, 36},
		"a storm of a few seconds":  {none.add("Down", 1, 300, 0, 10*second), 0, 10},
		"two names":                 {none.add("Down", 1, 50, 0, 0).add("Full", 1, 50, 0, 0), 0, 22},
		"a latecomer":               {none.add("Down", 1, 30, 0, 0).add("Down", 31, 31, 150*second, 0), 0, 12},
		"a second wave":             {none.add("Down", 1, 122, 0, 0).add("Down", 123, 182, 150*second, 0), 0, 12},
		"3 survivors page by name":  {none.survivors(3), 0, 14},
		"14 survivors page as one":  {none.survivors(14), 0, 12},
		"100 survivors are no news": {none.survivors(100), 0, 11},
		"a rule has no survivors":   {none.survivors(3).with(ofRule), 0, 11},

		"a switch that fails 6 times":  {none.repeated(6, 300, 15*minute, 3*minute), 0, 16},
		"a switch that fails each day": {none.repeated(2, 300, 24*hour, 3*minute), 0, 22},

		"40 flaps":                   {none.repeated(40, 1, 8*second, 7*second), 0, 4},
		"40 flaps within the hold":   {none.repeated(40, 1, 8*second, 7*second), minute, 1},
		"four blips within the hold": {none.repeated(4, 1, minute, second), minute, 0},
		"one fault in each hour":     {none.repeated(9, 1, hour, minute), 0, 9},
		"a rule does not flap":       {none.repeated(9, 1, minute, second).with(ofRule), 0, 9},
		"flaps, and stays 9 minutes": {none.repeated(5, 1, minute, second).add("Down", 1, 1, 5*minute, 9*minute), 0, 4},
		"flaps, and stays":           {none.repeated(5, 1, minute, second).add("Down", 1, 1, 5*minute, 0), 0, 5},
		"flapping after a storm":     {none.add("Down", 1, 15, -10*minute, minute).repeated(40, 1, 150*second, minute), 0, 14},

		"a dead server":                  {none.add(heartbeatAlert, 1, 1, 0, hour).add(pingAlert, 1, 1, 20*second, hour+minute), 0, 1},
		"its alerts in the other order":  {none.add(pingAlert, 1, 1, 0, 0).add(heartbeatAlert, 1, 1, second, 0), 0, 1},
		"300 dead servers":               {none.add(heartbeatAlert, 1, 300, 0, hour).add(pingAlert, 1, 300, 20*second, hour), 0, 11},
		"two servers with one alert":     {none.add(heartbeatAlert, 1, 1, 0, 0).add(pingAlert, 2, 2, second, 0), 0, 2},
		"a stopped agent, and its death": {none.add(heartbeatAlert, 1, 1, 0, 0).add(pingAlert, 1, 1, 6*minute, 0), 0, 2},
		"the second outlasts the first":  {none.add(heartbeatAlert, 1, 1, 0, hour).add(pingAlert, 1, 1, second, hour+6*minute), 0, 2},
		"the first is only a Warning":    {none.add(heartbeatAlert, 1, 1, 0, 0).with(asWarning).add(pingAlert, 1, 1, second, 0), 0, 2},
	} {
		if got := CountNotifications(test.alerts, 10, test.hold); got != test.want {
			t.Errorf("%s: %d notifications, want %d", name, got, test.want)
		}
	}
}

// randomNight has three hours of bursts on a few or many servers.
func randomNight(seed uint64) (night history) {
	r := rand.New(rand.NewPCG(seed, 0))
	exponential := func(mean time.Duration) time.Duration { return time.Duration(r.ExpFloat64() * float64(mean)) }
	gap := []time.Duration{20 * second, minute, 150 * second, 400 * second}[r.IntN(4)]
	burst := []int{1, 1, 4, 12}[r.IntN(4)]
	servers := []int{12, 40, 2000}[r.IntN(3)]
	busyUntil := map[int]time.Duration{}
	for at := exponential(gap); at < 3*hour; at += exponential(gap) {
		for range 1 + r.IntN(burst) {
			if server := r.IntN(servers); busyUntil[server] < at {
				lasts := 10*second + exponential(20*minute)
				night = night.add("Down", server, server, at, lasts)
				busyUntil[server] = at + lasts
			}
		}
	}
	return night
}

func TestEachAlertThatLastsIsInAPageWithinTenMinutes(t *testing.T) {
	for seed := range uint64(30) {
		r := newReplay(10, 0)
		untold := map[alert.ID]alert.Millis{}
		for _, change := range changesOf(randomNight(seed), 0) {
			for r.now != 0 && r.now < change.at {
				before := maps.Clone(r.opened)
				r.passUntil(min(change.at, r.now.Add(replayStep)))
				maps.DeleteFunc(untold, func(id alert.ID, _ alert.Millis) bool {
					holder := r.entries[id].Baseline.HeldBy.ID()
					return r.opened[id] || r.opened[holder] && !before[holder]
				})
				if len(untold) > 0 && r.now.Sub(slices.Min(slices.Collect(maps.Values(untold)))) > 10*minute {
					t.Fatalf("seed %d: at %s, nobody has been told of one of %v", seed, r.now.Sub(start), untold)
				}
			}
			r.passUntil(change.at)
			r.read(change.row())
			untold[change.ID] = change.at
			if change.closes {
				delete(untold, change.ID)
			}
		}
	}
}

// play replays the history, and goes on until a minute after its last change.
func (r *replay) play(h history) {
	for _, change := range changesOf(h, 0) {
		r.passUntil(change.at)
		r.read(change.row())
	}
	r.passUntil(r.now.Add(minute))
}

func (r *replay) newestRow() *alert.Alert {
	all := r.All()
	return all[len(all)-1].Row(ledger.Last{}, r.now, 0)
}

func TestASummaryCountsWhatIsBrokenAndNamesTheNewestFirst(t *testing.T) {
	var none history
	onOneServer := func(a *PastAlert) { a.Host = "sql01" }
	for name, test := range map[string]struct {
		alerts     history
		host, text string
	}{
		"a second wave": {
			none.add("Down", 10, 49, 0, 0).add("Down", 91, 94, 2*minute, 0), "34 objects",
			"34 open alerts of this name are held back, newest first: srv91, srv92, srv93, srv94, srv20, ",
		},
		"a rule's next storm": {
			none.add("Down", 10, 49, 0, 0).add("Down", 50, 63, 2*hour, 0).with(ofRule), "4 objects",
			"34 open alerts of this name are held back, newest first: srv60, srv61, srv62, srv63.",
		},
		"a rule's storm on one server": {
			none.add("Down", 1, 50, 0, 0).with(ofRule).with(onOneServer), "1 object",
			"40 open alerts of this name are held back, newest first: sql01.",
		},
	} {
		r := newReplay(10, 0)
		r.Label = func(a *alert.Alert) string { return a.PrincipalName }
		r.play(test.alerts)
		if row := r.newestRow(); row.Host != test.host || !strings.HasPrefix(row.Description, test.text) {
			t.Errorf("%s: got %q with %q, want %q with %q", name, row.Host, row.Description, test.host, test.text)
		}
	}
}

func TestASummaryEndsOnlyAfterItsSuccessorIsAccepted(t *testing.T) {
	r := newReplay(10, 0)
	night := history{}.add("Down", 1, 20, 0, 0).add("Down", 21, 30, 2*minute, 0)
	r.play(night[:20])
	first := r.All()[0]
	r.IsAccepted = func(id alert.ID) bool { return id == first.ID() }
	r.play(night[20:])
	r.passUntil(r.now.Add(20 * minute))
	if first.Held > 0 || first.HasEnded() {
		t.Fatalf("the first summary holds %d alerts, and has ended: %t", first.Held, first.HasEnded())
	}

	r.IsAccepted = func(alert.ID) bool { return true }
	r.passUntil(r.now.Add(replayStep))
	if !first.HasEnded() {
		t.Error("the first summary has not ended")
	}
}

func TestOldSummariesMakeRoomForAStorm(t *testing.T) {
	for name, test := range map[string]struct {
		ofRules     bool
		isNtfy      bool
		sendsByName bool
	}{
		"rules":                               {ofRules: true},
		"monitors, where ends can be omitted": {isNtfy: true},
		"monitors at a pager with incidents":  {sendsByName: true},
	} {
		var old history
		for storm := range 200 {
			old = old.add(fmt.Sprint("Old ", storm), 1, 14, time.Duration(storm-200)*minute, 0)
		}
		if test.ofRules {
			old = old.with(ofRule)
		}
		night := old.add("Down", 1, 300, 0, 0)

		r := newReplay(10, 0)
		r.Policy.HasNoIncidents = test.isNtfy
		r.play(night[:len(old)])
		if sentByName := len(r.opened) > 200*11; sentByName != test.sendsByName {
			t.Errorf("%s: the old storms have paged %d times", name, len(r.opened))
		}
		r.play(night[len(old):])
		if row := r.newestRow(); row.Name != "Down" || row.Host != "290 objects" {
			t.Errorf("%s: the newest summary is %s on %s", name, row.Name, row.Host)
		}
	}
}

func TestManyFlappingMonitorsEndNoStormsSummary(t *testing.T) {
	var night history
	for monitor := range 200 {
		for round := range 4 {
			night = night.add(fmt.Sprint("Flaps ", monitor), 1, 1, time.Duration(round)*minute, second)
		}
	}
	r := newReplay(10, 0)
	r.play(night.add("Down", 1, 100, 5*minute, 0))
	r.passUntil(r.now.Add(10 * minute))
	if row := r.newestRow(); row.Host != "90 objects" {
		t.Errorf("the newest summary is %s on %s", row.Name, row.Host)
	}
}

func TestAlertsAreSentWhenNoFurtherSummaryCanBeStored(t *testing.T) {
	tracker := newReplay(1, 0).Tracker
	var last decide.Decision
	for i := range 400 {
		a := &alert.Alert{ID: alert.ID{byte(i >> 8), byte(i), 1}, Name: fmt.Sprint(strings.Repeat("n", 200), i/2)}
		last, _ = tracker.Decide(Row{Alert: a, Known: &decide.Known{}, Now: start}, decide.Decision{Action: decide.Send})
	}
	if size := storedBytes(tracker.All()...); last.Action != decide.Send || size > maxStoredBytes || len(tracker.All()) < 50 {
		t.Errorf("the last decision is %+v, with %d summaries in %d bytes", last, len(tracker.All()), size)
	}
}
