package health

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/scom"
)

// configured are settings that have had these Filters, an hour apart, the first at 12:05 UTC.
func configured(t *testing.T, filters ...string) (*settings.Cluster, *state.State, time.Time) {
	first := time.Now().UTC().Truncate(24 * time.Hour).Add(12*time.Hour + 5*time.Minute)
	var ops []state.Op
	var text string
	for i, filter := range filters {
		text = `{"ScomServers": [{"ScomAddressHost": "scom", "Url": "http://scom:80/OperationsManager", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
			"MoogServers": [{"MoogUrl": "http://lam:80/events"}], "Filter": "` + filter + `", "MaxBatchEvents": ` + string(rune('1'+i)) + `}`
		ops = append(ops, state.SetConfig{Expect: uint64(i), Text: []byte(text), At: first.Add(time.Duration(i) * time.Hour)})
	}
	cfg, faults := settings.ParseCluster("", []byte(text), settings.Options{})
	if err := faults.Err(); err != nil {
		t.Fatal(err)
	}
	return cfg, stateOf(t, ops...), first
}

// A Filter that no alert passes goes through every check, and nobody is woken: the first line says so, since when, and what undoes it.
func TestAFilterThatLetsNothingThroughIsTold(t *testing.T) {
	const nothing, others = "name == 'x'", "name != 'y'"
	for name, c := range map[string]struct {
		filters []string
		since   time.Duration // of the counting, after the first settings
		counts  poller.Filter
		want    wording.Facts // zero: no finding
	}{
		"nothing passes": {[]string{others, nothing}, time.Hour + 5*time.Second, poller.Filter{Held: 212},
			wording.Facts{Count: 212, Fresh: true, Time: "13:05 UTC", Version: 1}},
		"since the first settings": {[]string{nothing}, 0, poller.Filter{Held: 20}, wording.Facts{Count: 20, Fresh: true, Time: "12:05 UTC"}},
		"other settings since": {[]string{others, nothing, nothing}, time.Hour, poller.Filter{Held: 20},
			wording.Facts{Count: 20, Fresh: true, Time: "13:05 UTC", Version: 1, More: true}},
		"counted since later": {[]string{nothing}, 3 * time.Hour, poller.Filter{Held: 20}, wording.Facts{Count: 20, Time: "15:05 UTC"}},
		"one has passed":      {[]string{nothing}, 0, poller.Filter{Held: 212, Passed: 1}, wording.Facts{}},
		"too few to say":      {[]string{nothing}, 0, poller.Filter{Held: 19}, wording.Facts{}},
		"no Filter":           {[]string{""}, 0, poller.Filter{Held: 20}, wording.Facts{}},
	} {
		cfg, st, first := configured(t, c.filters...)
		m := New(time.Now())
		use := m.filterInUse("", cfg, st)
		if again := m.filterInUse("", cfg, st); again != use {
			t.Errorf("%s: read again it is %+v, not %+v", name, again, use)
		}
		c.counts.Since = first.Add(c.since)
		s := v1.Status{Pipelines: []v1.Pipeline{{Name: "alerts/default"}}}
		m.countFiltered(&s, use, []poller.Status{{Name: "alerts/default", Filter: c.counts}})
		found := m.filterFinding(&s, use, st)
		if c.want.Count == 0 {
			if len(found) > 0 {
				t.Errorf("%s: got %+v", name, found)
			}
			continue
		}
		if len(found) != 1 || found[0].level != v1.Degraded {
			t.Errorf("%s: got %+v", name, found)
			continue
		}
		text := strings.ReplaceAll(found[0].text, first.Format("2006-01-02 "), "") // late in the day it is long ago
		if want := degraded(Key{Cause: alert.CauseAllFiltered}, c.want); text != want.text || found[0].do != want.do {
			t.Errorf("%s: got %s Do: %s\nwant %s Do: %s", name, text, found[0].do, want.text, want.do)
		}
	}
}

func TestTheGreenSentenceNamesTheFilter(t *testing.T) {
	in := judged{pipes: []poller.Status{{LastPoll: time.Now(), LastSent: time.Now()}}}
	for filter, want := range map[string]bool{"": false, "true": true} {
		in.filter.text = filter
		if key, with := delivering(in); key != delivered || with.Filtered != want {
			t.Errorf("Filter %q: got %v, %+v", filter, key, with)
		}
	}
}

func TestTheGreenSentenceNamesAlertsThatAreOnHoldOrSkipped(t *testing.T) {
	now := time.Now()
	in := judged{pipes: []poller.Status{{LastPoll: now, OnHold: 7, Skipped: 2}, {LastPoll: now, Skipped: 30}}}
	want := wording.ExceptOnHold.Fill(wording.Facts{Count: 7}) + ", and " + wording.ExceptSkipped.Fill(wording.Facts{Count: 30, More: true})
	if key, with := delivering(in); key != delivered || with.Detail != want {
		t.Errorf("got %v, %q, want %q", key, with.Detail, want)
	}
}

// Pipelines begin again with each term, and see again what is held back: that counts once.
func TestWhatAFilterHoldsBackIsCountedOverTerms(t *testing.T) {
	var f filtered
	begin := time.Now()
	for i, c := range []struct {
		text         string
		run          time.Duration
		passed, held int
		want         v1.Filtered
	}{
		{"a", 0, 3, 10, v1.Filtered{Since: begin, Passed: 3, Held: 10}},
		{"a", 0, 4, 12, v1.Filtered{Since: begin, Passed: 4, Held: 12}},
		{"a", time.Hour, 0, 2, v1.Filtered{Since: begin, Passed: 4, Held: 12}},
		{"a", time.Hour, 5, 13, v1.Filtered{Since: begin, Passed: 9, Held: 13}},
		{"b", 2 * time.Hour, 0, 1, v1.Filtered{Since: begin.Add(2 * time.Hour), Held: 1}},
	} {
		if got := f.count(c.text, poller.Filter{Since: begin.Add(c.run), Passed: c.passed, Held: c.held}); got != c.want {
			t.Errorf("step %d: got %+v, want %+v", i, got, c.want)
		}
	}
}

// An account to which SCOM shows nothing is not well, however well everything works.
func TestAnAccountThatSeesNothingIsTold(t *testing.T) {
	cfg, _, _ := configured(t, "")
	m := New(time.Now())
	ago := func(d time.Duration) time.Time { return time.Now().Add(-d) }
	for name, c := range map[string]scom.ConsoleStatus{
		"it shows alerts": {InUse: true},
		"a spare":         {NothingSince: ago(time.Hour)},
		"just begun":      {InUse: true, NothingSince: ago(nothingYet / 2)},
	} {
		if got := m.blind(cfg, []scom.ConsoleStatus{c}); got != nil {
			t.Errorf("%s: got %+v", name, got)
		}
	}
	begin := ago(time.Hour)
	for _, since := range []time.Time{begin, begin.Add(50 * time.Minute)} { // the second is a new leader's, or that of new settings
		got := m.blind(cfg, []scom.ConsoleStatus{{}, {InUse: true, NothingSince: since}})
		want := explain(alert.CauseNoAlertsVisible, wording.Facts{Detail: `D\u`, Time: clockTime(begin)})
		if len(got) != 1 || got[0].text != want || !got[0].since.Equal(begin) {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

func TestTheLogSaysHowManyAlertsAreHeldBack(t *testing.T) {
	var out bytes.Buffer
	log := hclog.New(&hclog.LoggerOptions{Output: &out, DisableTime: true})
	begin := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	var l heldLog
	for minute := range 6 * 60 {
		held := min(minute*3, 300)
		l.note(begin.Add(time.Duration(minute)*time.Minute), log, []v1.Pipeline{{}, {Filter: v1.Filtered{Since: begin, Held: held, Passed: 7}}})
	}
	if got := out.String(); strings.Count(got, "\n") != 3 ||
		!strings.HasPrefix(got, "[INFO]  alerts were filtered out: held=3 passed=7 since=2026-01-02T03:00:00Z\n") || !strings.Contains(got, "held=300 ") {
		t.Errorf("got\n%s", got)
	}
}
