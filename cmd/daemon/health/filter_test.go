package health

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
)

func TestOnlyAFilterThatLetsNoneOfManyAlertsThroughHasAWarning(t *testing.T) {
	got := filterWarnings([]v1.Pipeline{
		{Name: "alerts/none", Filter: v1.Filtered{Held: 20}},
		{Name: "alerts/one", Filter: v1.Filtered{Held: 212, Passed: 1}},
		{Name: "alerts/few", Filter: v1.Filtered{Held: 19}},
		{Name: "events/none", Filter: v1.Filtered{Held: 20}},
		{Name: "alerts/rest", Filter: v1.Filtered{Held: 20}},
	}, &settings.Cluster{Destinations: []settings.DestinationEntry{{Name: "rest", Unless: []string{"one"}}}})
	if want := wording.AllFiltered.Fill(wording.Facts{Subject: "none", Count: 20}); len(got) != 1 || got[0] != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheGreenSentenceNamesTheFilter(t *testing.T) {
	in := verdictInput{main: []pipeline.Status{{LastPoll: time.Now(), LastSent: time.Now()}}}
	for filter, want := range map[string]bool{"": false, "true": true} {
		in.filters = filterTextsOf(&settings.Cluster{Filter: filter, MoogServers: []settings.MoogServer{{Address: "http://lam"}}})
		if key, with := leaderState(in); key != deliveringKey || with.Filtered != want {
			t.Errorf("Filter %q: got %v, %+v", filter, key, with)
		}
	}
}

func TestTheGreenSentenceNamesAlertsThatAreOnHoldOrSkipped(t *testing.T) {
	now := time.Now()
	in := verdictInput{main: []pipeline.Status{{LastPoll: now, OnHold: 7, Skipped: 2}, {LastPoll: now, Skipped: 30}}}
	want := wording.ExceptOnHold.Fill(wording.Facts{Count: 7}) + ", and " + wording.ExceptSkipped.Fill(wording.Facts{Count: 30, More: true})
	if key, with := leaderState(in); key != deliveringKey || with.Detail != want {
		t.Errorf("got %v, %q, want %q", key, with.Detail, want)
	}
}

// Pipelines begin again with each term, and see again what is held back: that counts once.
func TestWhatAFilterHoldsBackIsCountedOverTerms(t *testing.T) {
	var f filterTotals
	begin := time.Now()
	for i, c := range []struct {
		text             string
		run              time.Duration
		passed, filtered int
		want             v1.Filtered
	}{
		{"a", 0, 3, 10, v1.Filtered{Since: begin, Passed: 3, Held: 10}},
		{"a", 0, 4, 12, v1.Filtered{Since: begin, Passed: 4, Held: 12}},
		{"a", time.Hour, 0, 2, v1.Filtered{Since: begin, Passed: 4, Held: 12}},
		{"a", time.Hour, 5, 13, v1.Filtered{Since: begin, Passed: 9, Held: 13}},
		{"b", 2 * time.Hour, 0, 1, v1.Filtered{Since: begin.Add(2 * time.Hour), Held: 1}},
	} {
		if got := f.update(c.text, pipeline.FilterCounts{Since: begin.Add(c.run), Passed: c.passed, Filtered: c.filtered}); got != c.want {
			t.Errorf("step %d: got %+v, want %+v", i, got, c.want)
		}
	}
}

// An account to which SCOM shows nothing is not well, however well everything works.
func TestAnAccountThatSeesNothingIsTold(t *testing.T) {
	cfg := &settings.Cluster{ScomServers: []settings.ScomServer{{Domain: "D", UserId: "u"}}}
	ago := func(d time.Duration) time.Time { return time.Now().Add(-d) }
	for name, c := range map[string]scom.ConsoleStatus{
		"it shows alerts": {InUse: true},
		"a spare":         {NoAlertsSince: ago(time.Hour)},
		"just begun":      {InUse: true, NoAlertsSince: ago(noAlertsDelay / 2)},
	} {
		if got := noAlertsFindings(cfg, []scom.ConsoleStatus{c}); got != nil {
			t.Errorf("%s: got %+v", name, got)
		}
	}
	begin := ago(time.Hour)
	got := noAlertsFindings(cfg, []scom.ConsoleStatus{{}, {InUse: true, NoAlertsSince: begin}})
	want := explain(alert.CauseNoAlertsVisible, wording.Facts{Detail: `D\u`, Time: clockTime(begin)})
	if len(got) != 1 || got[0].text != want || !got[0].since.Equal(begin) {
		t.Errorf("got %+v, want %s", got, want)
	}
}

func TestTheLogSaysHowManyAlertsAreFilteredOut(t *testing.T) {
	var out bytes.Buffer
	log := hclog.New(&hclog.LoggerOptions{Output: &out, DisableTime: true})
	begin := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	var l filterLogger
	for minute := range 6 * 60 {
		filtered := min(minute*3, 300)
		l.observe(begin.Add(time.Duration(minute)*time.Minute), log, []v1.Pipeline{{}, {Filter: v1.Filtered{Since: begin, Held: filtered, Passed: 7}}})
	}
	if got := out.String(); strings.Count(got, "\n") != 3 ||
		!strings.HasPrefix(got, "[INFO]  alerts were filtered out: filtered=3 passed=7 since=2026-01-02T03:00:00Z\n") || !strings.Contains(got, "filtered=300 ") {
		t.Errorf("got\n%s", got)
	}
}
