package health

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/pipeline"
)

// An outage lasts since it began, whoever has led meanwhile and however often the settings have changed.
func TestAnOutageIsDatedOverTerms(t *testing.T) {
	const name = "alerts/default"
	leading := cluster.View{NodeID: "b", Leader: "b", Leading: true}
	following := cluster.View{NodeID: "b", Leader: "a"}
	for what, c := range map[string]struct {
		before Report        // of the leader before, as this node heard it
		own    bool          // this node has led before, and has seen it itself
		gap    time.Duration // until it is seen in the new term
		read   bool          // SCOM was read between
		kept   bool
	}{
		"its own, before other settings": {own: true, gap: time.Minute, kept: true},
		"its own, and SCOM was read":     {own: true, gap: time.Minute, read: true},
		"the leader's before":            {before: Report{from: "a", Level: v1.Stopped, Cause: "scom " + name}, gap: time.Minute, kept: true},
		"another one":                    {before: Report{from: "a", Level: v1.Stopped, Cause: "lam " + name}, gap: time.Minute},
		"the leader before was well":     {before: Report{from: "a", Level: v1.OK, Cause: "delivering"}, gap: time.Minute},
		"it is long ago":                 {before: Report{from: "a", Level: v1.Stopped, Cause: "scom " + name}, gap: maxOutageGap},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, began := &Monitor{}, time.Now()
				away := pipeline.Status{Name: name, ConsolesDownSince: began}
				time.Sleep(time.Hour)
				if c.own {
					n.trackPipelineFindings(leading, Report{}, []pipeline.Status{away}, time.Time{})
				} else {
					c.before.Since, c.before.receivedAt = began, time.Now()
					n.trackPipelineFindings(following, c.before, nil, time.Time{})
				}
				n.trackPipelineFindings(leading, Report{}, []pipeline.Status{{Name: name}}, time.Time{}) // begins, and knows nothing
				if c.read {
					n.trackPipelineFindings(leading, Report{}, []pipeline.Status{{Name: name, LastPoll: time.Now()}}, time.Time{})
				}
				time.Sleep(c.gap)
				again := time.Now()
				for range 3 { // minutes later still
					found := n.trackPipelineFindings(leading, Report{}, []pipeline.Status{{Name: name, ConsolesDownSince: again}}, time.Time{})
					want := again
					if c.kept {
						want = began
					}
					if len(found) != 1 || !found[0].since.Equal(want) {
						t.Fatalf("got %+v, want since %v", found, want)
					}
					time.Sleep(time.Minute)
				}
			})
		})
	}
}

// A term whose first question hangs is not well: what was so before is so until it is shown to be over, and who knows nothing says so.
func TestATermThatHasReadNothingIsNotWell(t *testing.T) {
	const name = "alerts/default"
	leading := cluster.View{NodeID: "b", Leader: "b", Leading: true}
	fresh := []pipeline.Status{{Name: name}}
	levels := func(n *Monitor) (all []v1.Level) {
		for _, f := range n.trackPipelineFindings(leading, Report{}, fresh, time.Time{}) {
			all = append(all, f.level)
		}
		return all
	}
	synctest.Test(t, func(t *testing.T) {
		n := &Monitor{}
		for _, want := range []struct {
			after  time.Duration
			levels []v1.Level
		}{{0, nil}, {gracePeriod - time.Second, nil}, {time.Second, []v1.Level{v1.Degraded}}, {maxFirstPollTime - gracePeriod, []v1.Level{v1.Stopped}}} {
			time.Sleep(want.after)
			if got := levels(n); !slices.Equal(got, want.levels) {
				t.Errorf("after another %v: got %v, want %v", want.after, got, want.levels)
			}
		}
		if got := n.trackPipelineFindings(leading, Report{}, []pipeline.Status{{Name: name, LastPoll: time.Now()}}, time.Time{}); len(got) != 0 {
			t.Errorf("with an answer: got %+v", got)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		n, began := &Monitor{}, time.Now()
		time.Sleep(time.Hour)
		n.trackPipelineFindings(leading, Report{}, []pipeline.Status{{
			Name: name, ConsolesDownSince: began, SCOMErrorSummary: "SCOM console scom1 hangs",
		}}, time.Time{})
		for range 5 {
			time.Sleep(time.Second)
			got := n.trackPipelineFindings(leading, Report{}, fresh, time.Time{})
			if len(got) != 1 || got[0].level != v1.Stopped || got[0].text != "SCOM console scom1 hangs" || !got[0].since.Equal(began) {
				t.Fatalf("got %+v", got)
			}
		}
		// The next leader has not spoken yet.
		got := n.trackPipelineFindings(cluster.View{NodeID: "b", Leader: "c"}, Report{}, nil, time.Time{})
		if len(got) != 1 || got[0].level != v1.Degraded || !got[0].loggedElsewhere || got[0].Cause != alert.CauseEarlierOutage ||
			!strings.Contains(got[0].text, "SCOM console scom1 hangs") {
			t.Errorf("under another leader: got %+v", got)
		}
		got = n.trackPipelineFindings(cluster.View{NodeID: "b", Leader: "c"}, Report{
			from:       "c",
			Level:      v1.OK,
			Cause:      "delivering",
			receivedAt: time.Now(),
		}, nil, time.Time{})
		if len(got) != 0 {
			t.Errorf("once it has spoken: got %+v", got)
		}
	})
}

// While the LAM is away leadership goes to another node for a second, and back. That one says that it has only begun, and a new term has
// posted nothing yet: neither is the end of the outage.
func TestAnOutageOfTheLAMOutlivesShortTerms(t *testing.T) {
	const name = "alerts/default"
	leading := cluster.View{NodeID: "a", Leader: "a", Leading: true}
	synctest.Test(t, func(t *testing.T) {
		n, began := &Monitor{}, time.Now()
		time.Sleep(time.Minute)
		n.trackPipelineFindings(leading, Report{}, []pipeline.Status{{
			Name: name, DestinationDownSince: began, DestinationErrorSummary: "LAM lam1 hangs",
		}}, time.Time{})
		time.Sleep(time.Second)
		n.trackPipelineFindings(cluster.View{NodeID: "a", Leader: "b"}, Report{
			from:       "b",
			Level:      v1.OK,
			Cause:      "starting",
			Since:      time.Now(),
			receivedAt: time.Now(),
		}, nil, time.Time{})
		time.Sleep(time.Second)
		for i, p := range []pipeline.Status{{}, {LastPoll: time.Now(), Undelivered: 3}, {
			LastPoll:                time.Now(),
			DestinationDownSince:    time.Now(),
			DestinationErrorSummary: "LAM lam1 hangs",
		}} {
			p.Name = name
			found := n.trackPipelineFindings(leading, Report{}, []pipeline.Status{p}, time.Time{})
			if len(found) != 1 || found[0].level != v1.Stopped || found[0].text != "LAM lam1 hangs" || !found[0].since.Equal(began) {
				t.Errorf("step %d: got %+v, want the outage since %v", i, found, began)
			}
		}
		if found := n.trackPipelineFindings(leading, Report{},
			[]pipeline.Status{{Name: name, LastPoll: time.Now(), LastSent: time.Now()}}, time.Time{}); len(found) > 0 {
			t.Errorf("once it has taken something: got %+v", found)
		}
	})
}

// What a LAM has not answered for is not there yet, though nothing is known to be wrong.
func TestAlertsOnTheirWayHaveNotArrived(t *testing.T) {
	p := pipeline.Status{LastPoll: time.Now(), LastSent: time.Now(), Undelivered: 24, Lag: 25 * time.Second}
	if got, with := leaderState(verdictInput{main: []pipeline.Status{p}}); got != catchingUpKey || !wordingtest.HasExplanation(with.Detail, wording.InFlight) {
		t.Errorf("got %v: %s", got, with.Detail)
	}
	p.Lag = time.Second
	if got, _ := leaderState(verdictInput{main: []pipeline.Status{p}}); got != deliveringKey {
		t.Errorf("of a second ago: got %s", got)
	}
}

func TestANewLeaderKeepsTheHeadlineOfAnOutage(t *testing.T) {
	const name = "alerts/default"
	row, m := alert.CauseLogonRejected.Wording(), &Monitor{}
	r := Report{from: "a", receivedAt: time.Now(), Level: v1.Stopped, Since: time.Now(), Cause: "scom " + name}
	r.Headline, r.Topic = row.Headline.Fill(wording.Facts{}), row.Name
	m.trackPipelineFindings(cluster.View{NodeID: "b", Leader: "a"}, r, nil, time.Time{})
	got := m.trackPipelineFindings(cluster.View{NodeID: "b", Leader: "b", Leading: true}, Report{}, []pipeline.Status{{Name: name}}, time.Time{})
	if len(got) != 1 || got[0].headline != r.Headline || got[0].topic != r.Topic {
		t.Errorf("got %+v, want the headline %q and the topic %q", got, r.Headline, r.Topic)
	}
}
