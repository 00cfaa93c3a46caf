package health

import (
	"reflect"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/pipeline"
)

// What is replicated is this node's own word, as the totals are: the leader's is some seconds old.
func TestWhatIsReplicatedIsNotTakenFromTheLeader(t *testing.T) {
	own := v1.Pipeline{Name: "p", Sent: 90, Remembered: 12, Parked: 1, Cursor: time.UnixMilli(2000)}
	s := v1.Status{Totals: v1.Totals{Processed: 90}, Pipelines: []v1.Pipeline{own}}
	theirs := v1.Pipeline{Name: "p", Sent: 88, Remembered: 11, Cursor: time.UnixMilli(1000), Phase: "idle", LagSeconds: 3, LagKnown: true}
	Report{from: "primary", Pipelines: []v1.Pipeline{theirs}}.applyTo(&s)
	want := own
	want.Phase, want.LagSeconds, want.LagKnown = theirs.Phase, theirs.LagSeconds, theirs.LagKnown
	if got := s.Pipelines[0]; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// An alert that was accepted after the leader's word was in the total and not in the count next to it: 62 accepted in all, 61 since the term.
func TestTheLeadersCountsAgreeWithTheTotals(t *testing.T) {
	flow := func(read, sent, accepted uint64, waiting int) v1.Flow {
		return v1.Flow{Since: time.UnixMilli(1000), Read: v1.Step{Count: read}, Sent: v1.Step{Count: sent}, Accepted: v1.Step{Count: accepted}, Waiting: waiting}
	}
	for _, c := range []struct {
		name      string
		own       uint64
		flow      v1.Flow
		theirs    v1.Flow
		theirSent uint64
	}{
		{"the same", 61, flow(70, 61, 61, 3), flow(70, 61, 61, 3), 61},
		{"one more, which was sent", 62, flow(70, 62, 62, 2), flow(70, 62, 61, 3), 61},
		{"five more, not read yet", 66, flow(66, 66, 66, 0), flow(61, 61, 61, 3), 61},
		{"this copy is behind", 60, flow(70, 61, 60, 3), flow(70, 61, 61, 3), 61},
		{"this copy is behind from before the term", 50, flow(70, 61, 0, 3), flow(70, 61, 5, 3), 61},
	} {
		s := v1.Status{Pipelines: []v1.Pipeline{{Name: "p", Sent: c.own}}}
		Report{from: "primary", Pipelines: []v1.Pipeline{{Name: "p", Sent: c.theirSent, Flow: c.theirs}}}.applyTo(&s)
		if got := s.Pipelines[0].Flow; got != c.flow {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.flow)
		}
	}
}

func TestRatesAreOfTheLastMinute(t *testing.T) {
	var f flowMeter
	start := time.Now()
	f.reset(start, "p")
	at := func(seconds int, polls, accepted uint64) v1.Flow {
		now := start.Add(time.Duration(seconds) * time.Second)
		p := pipeline.Status{Name: "p", Undelivered: 3, Flow: pipeline.FlowCounts{Polls: polls, Accepted: accepted}}
		got := f.flowOf(now, p)
		f.observe(now, []pipeline.Status{p})
		return got
	}
	for _, c := range []struct {
		seconds         int
		polls, accepted uint64
		rate            float64
	}{
		{0, 0, 0, 0}, {30, 10, 60, 0}, {60, 20, 120, 120}, {90, 30, 120, 60}, {120, 40, 120, 0}, {150, 50, 620, 500},
	} {
		got := at(c.seconds, c.polls, c.accepted)
		if got.Accepted != (v1.Step{Count: c.accepted, PerMinute: c.rate}) || got.Waiting != 3 {
			t.Errorf("after %d s: got %+v, want %v a minute", c.seconds, got.Accepted, c.rate)
		}
	}
	f.observe(start, nil)
	if len(f.samples) != 0 {
		t.Error("pipelines that do not run are remembered")
	}
}

// What was read before the first sample and accepted after it has one rate, and pipelines younger than a minute have none; when others
// begin, all counts again.
func TestRatesOfARowBelongTogether(t *testing.T) {
	var f flowMeter
	start := time.Now()
	f.reset(start, "p")
	at := func(seconds int, flow pipeline.FlowCounts) v1.Flow {
		now := start.Add(time.Duration(seconds) * time.Second)
		p := pipeline.Status{Name: "p", Flow: flow}
		f.observe(now, []pipeline.Status{p})
		return f.flowOf(now, p)
	}
	at(1, pipeline.FlowCounts{Polls: 2, Read: 44})
	if got := at(4, pipeline.FlowCounts{Polls: 4, Read: 58, Posted: 58, Accepted: 58}); got.RatesKnown || got.Polls != (v1.Step{Count: 4}) {
		t.Errorf("after 4 s: %+v, want no rates", got)
	}
	got := at(60, pipeline.FlowCounts{Polls: 30, Read: 58, Posted: 58, Accepted: 58})
	if want := (v1.Step{Count: 58, PerMinute: 58}); !got.RatesKnown || got.Read != want || got.Sent != want || got.Accepted != want || got.Polls.PerMinute != 30 {
		t.Errorf("after a minute: %+v, want %+v for each", got, want)
	}
	start = start.Add(70 * time.Second)
	f.reset(start, "p")
	if got := at(60, pipeline.FlowCounts{Polls: 60}); got.Polls.PerMinute != 60 || !got.Since.Equal(start) {
		t.Errorf("a minute after others began: %+v, want 60 polls a minute since then", got)
	}
}

// Released versions read these strings in Report.Cause, and send them.
func TestCausesOnTheWireAreThoseOfReleasedVersions(t *testing.T) {
	for wire, key := range map[string]Key{
		"starting":            {Cause: alert.CauseFirstRead},
		"scom alerts/default": {AreaSCOM, alert.CauseFirstPollNoResponse, "alerts/default"},
		"lam alerts/hook":     {AreaDestination, alert.CauseDestinationDown, "alerts/hook"},
		"blind":               {AreaSCOM, alert.CauseNoAlertsVisible, ""},
	} {
		if got := key.encode(); got != wire {
			t.Errorf("%v is sent as %q, want %q", key, got, wire)
		}
	}
}

func TestThePipelinesSayWhatTheVerdictKnows(t *testing.T) {
	running := []pipeline.Status{{Name: "alerts/default", Starting: true, OnHold: 3}}
	st := stateOf(t, state.SetPipelines{Names: []string{"alerts/default"}, At: time.Now()}, state.Commit{Pipeline: "alerts/default"})
	got := New(time.Now()).pipelines(st, running)
	if len(got) != 1 || !got[0].Flow.MoreWaiting || got[0].OnHold != 3 {
		t.Errorf("got %+v, want more waiting and 3 on hold", got)
	}
}
