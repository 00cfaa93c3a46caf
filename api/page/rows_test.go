package page

import (
	"fmt"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

// working is a leader with one destination that has everything.
func working() *v1.Status {
	return &v1.Status{
		Node: "a", Leader: "a", Time: now, Verdict: v1.Verdict{Level: v1.OK},
		LAMs:      []v1.LAM{{Name: "moog1", Destination: "default", InUse: true, State: "ok"}, {Name: "moog2", Destination: "default", State: "unknown"}},
		Pipelines: []v1.Pipeline{{Name: "alerts/default", Phase: "idle", LagKnown: true, LastSent: before(3 * time.Second)}},
	}
}

func TestADestinationIsUpToDateOnlyIfThatIsKnown(t *testing.T) {
	phase := func(name string) func(*v1.Status) { return func(s *v1.Status) { s.Pipelines[0].Phase = name } }
	backlog := func(waiting int, seconds float64) func(*v1.Status) {
		return func(s *v1.Status) { s.Pipelines[0].Flow.Waiting, s.Pipelines[0].LagSeconds = waiting, seconds }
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
		"all delivered":       {func(*v1.Status) {}, "Up to date: Moogsoft · last alert 3 s ago"},
		"one on its way":      {backlog(1, 0.8), "Up to date: Moogsoft · last alert 3 s ago"},
		"a backlog":           {backlog(1300, 240), "Catching up: Moogsoft · 1,300 waiting · oldest 4 min"},
		"SCOM never read":     {func(s *v1.Status) { s.Pipelines[0].LagKnown = false }, "Catching up: Moogsoft · SCOM has not been read completely yet"},
		"a poll hangs":        {func(s *v1.Status) { s.Pipelines[0].Flow.MoreWaiting = true }, "Catching up: Moogsoft · changes may be waiting in SCOM"},
		"alerts on hold":      {func(s *v1.Status) { s.Pipelines[0].OnHold = 3 }, "Up to date: Moogsoft · 3 on hold · last alert 3 s ago"},
		"an event on its way": {events("polling", 1), "Up to date: Moogsoft · last alert 3 s ago"},
		"events are behind":   {events("catching up", 500), "Catching up: Moogsoft · 500 waiting · oldest 4 min"},
		"only events are polled": {
			func(s *v1.Status) { events("idle", 0)(s); s.Pipelines[0].Phase, s.Pipelines[0].LagKnown = "", false }, "Up to date: Moogsoft · last alert 3 s ago",
		},
		"another finding":       {func(s *v1.Status) { s.Verdict.Level = v1.Degraded }, "Connected: Moogsoft · last alert 3 s ago"},
		"its server fails":      {func(s *v1.Status) { s.LAMs[0].State = "failing"; backlog(13, 240)(s) }, "Down: Moogsoft · 13 waiting · oldest 4 min"},
		"its standby fails":     {func(s *v1.Status) { s.LAMs[1].State = "failing" }, "Connected: Moogsoft · moog2 is down"},
		"SCOM is down":          {phase("waiting for SCOM"), "Waiting for SCOM: Moogsoft · last alert 3 s ago"},
		"blocked":               {phase("blocked"), "Blocked: Moogsoft · nothing waiting"},
		"a parked alert":        {func(s *v1.Status) { s.Pipelines[0].Parked = 2 }, "Rejected: Moogsoft · 2 parked"},
		"a rejected alert":      {func(s *v1.Status) { s.SetAside.Oldest = []v1.RefusedAlert{{Pipeline: "alerts/default"}} }, "Retrying: Moogsoft · nothing waiting"},
		"no leader":             {func(s *v1.Status) { s.Leader = "" }, "Waiting: Moogsoft · there is no leader"},
		"no report of a leader": {func(s *v1.Status) { s.Leader, s.Pipelines[0].Phase = "b", "" }, "Unknown: Moogsoft · known to the leader, b"},
	} {
		s := working()
		c.change(s)
		if r := destinationRows(s)[0]; r.Word+": "+r.Detail != c.want {
			t.Errorf("%s: got %q, want %q", name, r.Word+": "+r.Detail, c.want)
		}
	}
}

func TestFailingDestinationsComeFirstAndTheRestAreCounted(t *testing.T) {
	s := working()
	for i := range 31 {
		l := v1.LAM{Name: fmt.Sprint("hook", i), Destination: fmt.Sprint("hook", i), Type: "webhook", InUse: true, State: "ok"}
		if i >= 27 {
			l.State = "failing"
		}
		s.LAMs, s.Pipelines = append(s.LAMs, l), append(s.Pipelines, v1.Pipeline{Name: "alerts/" + l.Name, Phase: "idle", LagKnown: true})
	}
	c := newCard(destinationRows(s), "")
	got := fmt.Sprint(c.Rows[0].Name, " ", c.Rows[2].Name, "; ", c.More)
	if want := "hook27 hook29; 29 more: 1 down, 28 up to date"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyMembersAddressesBecomeLinks(t *testing.T) {
	o := overview{Frame: Frame{Status: v1.Status{Members: []v1.Member{{URL: "http://b:8085"}}}}}
	got := o.Linked(coded(`open http://b:8085/maintenance, not http://b:8085.example.com/ or http://c/"x`))
	want := `open <a href="http://b:8085/maintenance">http://b:8085/maintenance</a>, not http://b:8085.example.com/ or http://c/&#34;x`
	if string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAMemberOutOfContactIsNotReadyEvenWithoutAFault(t *testing.T) {
	for contact, want := range map[time.Time]string{before(time.Second): "Standby", before(inContact): "Unreachable", {}: "Unreachable"} {
		if got := NodeState(working(), v1.Member{Node: "b", Voter: true, LastContact: contact}); got != want {
			t.Errorf("last contact at %v: got %q, want %q", contact, got, want)
		}
	}
}
