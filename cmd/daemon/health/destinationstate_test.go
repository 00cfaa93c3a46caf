package health

import (
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/pipeline"
)

// working is a leader with one destination that has everything.
func working() *v1.Status {
	now := time.Now()
	return &v1.Status{
		Node: "a", Leader: "a", Time: now, Verdict: v1.Verdict{Level: v1.OK},
		LAMs:      []v1.LAM{{Name: "moog1", Destination: "default", InUse: true, State: "ok"}, {Name: "moog2", Destination: "default", State: "unknown"}},
		Pipelines: []v1.Pipeline{{Name: "alerts/default", Phase: "idle", LagKnown: true, LastAlert: now.Add(-3 * time.Second)}},
	}
}

func TestADestinationIsUpToDateOnlyIfThatIsKnown(t *testing.T) {
	phase := func(name string) func(*v1.Status) { return func(s *v1.Status) { s.Pipelines[0].Phase = name } }
	backlog := func(waiting int, seconds float64) func(*v1.Status) {
		return func(s *v1.Status) { s.Pipelines[0].Flow.Waiting, s.Pipelines[0].LagSeconds = waiting, seconds }
	}
	paced := func(waiting int, finding string) func(*v1.Status) {
		return func(s *v1.Status) {
			backlog(waiting, 30)(s)
			s.Pipelines[0].Phase, s.Pipelines[0].Paced, s.Pipelines[0].Finding = pipeline.PhaseRateLimited, true, finding
		}
	}
	lacksGroup := func(name string) func(*v1.Status) {
		return func(s *v1.Status) {
			found := missingGroupFindings(pipeline.Status{Name: name, MissingGroups: "SQL"})
			found[0].headline = "no group"
			markAffectedPipelines(s, found)
		}
	}
	events := func(phase string, waiting int) func(*v1.Status) {
		return func(s *v1.Status) {
			s.Pipelines = append(s.Pipelines, v1.Pipeline{Name: "events/default", Phase: phase, LagKnown: true, LagSeconds: 240, Flow: v1.Flow{Waiting: waiting}})
		}
	}
	for name, c := range map[string]struct {
		change func(*v1.Status)
		want   string
	}{
		"all delivered":  {func(*v1.Status) {}, "Up to date: Moogsoft · last alert 3 s ago"},
		"one on its way": {backlog(1, 0.8), "Up to date: Moogsoft · last alert 3 s ago"},
		"a backlog":      {backlog(1300, 240), "Catching up: Moogsoft · 1,300 waiting · oldest 4 min"},
		"a backlog beyond the queue": {
			func(s *v1.Status) { backlog(1300, 240)(s); s.Pipelines[0].Flow.MoreWaiting = true },
			"Catching up: Moogsoft · 1,300 waiting, and more may be in SCOM · oldest 4 min",
		},
		"SCOM never read":     {func(s *v1.Status) { s.Pipelines[0].LagKnown = false }, "Catching up: Moogsoft · SCOM has not been read completely yet"},
		"a poll hangs":        {func(s *v1.Status) { s.Pipelines[0].Flow.MoreWaiting = true }, "Catching up: Moogsoft · changes may be waiting in SCOM"},
		"alerts on hold":      {func(s *v1.Status) { s.Pipelines[0].OnHold = 3 }, "Up to date: Moogsoft · 3 on hold · last alert 3 s ago"},
		"an event on its way": {events("polling", 1), "Up to date: Moogsoft · last alert 3 s ago"},
		"events are behind":   {events("catching up", 500), "Catching up: Moogsoft · 500 waiting · oldest 4 min"},
		"only events are polled": {
			func(s *v1.Status) { events("idle", 0)(s); s.Pipelines[0].Phase, s.Pipelines[0].LagKnown = "", false }, "Up to date: Moogsoft · last alert 3 s ago",
		},
		"another finding":    {func(s *v1.Status) { s.Verdict.Level = v1.Degraded }, "Connected: Moogsoft · last alert 3 s ago"},
		"its server fails":   {func(s *v1.Status) { s.LAMs[0].State = "failing"; backlog(13, 240)(s) }, "Down: Moogsoft · 13 waiting · oldest 4 min"},
		"its standby fails":  {func(s *v1.Status) { s.LAMs[1].State = "failing" }, "Connected: Moogsoft · moog2 is down"},
		"SCOM is down":       {phase("waiting for SCOM"), "Waiting for SCOM: Moogsoft · last alert 3 s ago"},
		"blocked":            {phase("blocked"), "Blocked: Moogsoft · nothing waiting"},
		"a parked alert":     {func(s *v1.Status) { s.Pipelines[0].Parked = 2 }, "Rejected: Moogsoft · 2 parked"},
		"a rejected alert":   {func(s *v1.Status) { s.Pipelines[0].Retrying = 1 }, "Retrying: Moogsoft · nothing waiting"},
		"ordinary spacing":   {paced(3, ""), "Up to date: Moogsoft · 3 queued · last alert 3 s ago"},
		"a paced storm":      {paced(300, ""), "Catching up: Moogsoft · 300 waiting · oldest 30 s"},
		"paced for too long": {paced(3, "limit"), "Rate-limited: Moogsoft · 3 waiting · oldest 30 s"},
		"a missing group":    {lacksGroup("alerts/default"), "Degraded: Moogsoft · no group"},
		"another's group":    {lacksGroup("alerts/hook"), "Up to date: Moogsoft · last alert 3 s ago"},
		"a restart": {
			func(s *v1.Status) { s.Pipelines[0].LastAlert, s.Pipelines[0].Sent = time.Time{}, 1 }, "Up to date: Moogsoft · no alert since the restart",
		},
		"no leader":             {func(s *v1.Status) { s.Leader = "" }, "Waiting: Moogsoft · there is no leader"},
		"no report of a leader": {func(s *v1.Status) { s.Leader, s.Pipelines[0].Phase = "b", "" }, "Unknown: Moogsoft · known to the leader, b"},
	} {
		s := working()
		c.change(s)
		d := EvaluateDestinations(s)[0]
		if got := d.State + ": " + d.Product + " · " + d.Detail; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestADestinationIsRetryingEvenIfAnotherFillsTheListOfRejectedAlerts(t *testing.T) {
	names := []string{"alerts/first", "alerts/second"}
	st := stateOf(t, state.SetPipelines{Names: names, At: time.Now()}, state.Commit{Pipeline: names[0]}, state.Commit{Pipeline: names[1]})
	rejected := func(name string, n int, age time.Duration) Pipeline {
		s := pipeline.Status{Name: name, Phase: pipeline.PhaseIdle, LagKnown: true, Lag: age, Undelivered: n, Retrying: n}
		s.Rejected = slices.Grow(s.Rejected, n)[:n]
		for i := range s.Rejected {
			s.Rejected[i].Since = time.Now().Add(-age)
		}
		return Pipeline{Status: s}
	}
	node := func(id string, pipelines ...Pipeline) Snapshot {
		view := cluster.View{NodeID: id, Leader: "a", Leading: id == "a", State: st}
		view.Members = []cluster.MemberView{{Member: cluster.Member{NodeID: "a"}, LastContact: time.Now()}}
		return Snapshot{Node: &settings.Node{NodeID: id}, View: view, FreeBytes: -1, Pipelines: pipelines, Titles: titleInEvent}
	}
	leader, standby := New(time.Now()), New(time.Now())
	s := leader.Status(node("a", rejected(names[0], maxListedEntries, time.Hour), rejected(names[1], 1, time.Minute)))
	standby.SetLeaderReport("a", leader.Report(s))
	for _, s := range []v1.Status{s, standby.Status(node("b"))} {
		if got := lists.Map(s.Destinations, func(d v1.Destination) string { return d.State }); !slices.Equal(got, []string{"Retrying", "Retrying"}) {
			t.Errorf("node %s: got %q, want both retrying", s.Node, got)
		}
	}
}

func TestTheMoobotIsNamedOnlyWithALAM(t *testing.T) {
	in := Snapshot{RejectedSenders: []v1.RefusedSender{{Blocked: true}}}
	if with, without := in.senderFindings(true)[0].remedy, in.senderFindings(false)[0].remedy; without == "" || with == without {
		t.Errorf("got %q with a LAM and %q without, want two different actions", with, without)
	}
}
