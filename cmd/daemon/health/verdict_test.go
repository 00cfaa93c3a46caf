package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
)

func TestVerdictSaysOnlyWhatIsSo(t *testing.T) {
	led := stateOf(t)
	leading := cluster.View{NodeID: "a", Leader: "a", Leading: true, State: led}
	following := cluster.View{NodeID: "b", Leader: "a", State: led}
	pipe := pipeline.Status{Name: "alerts/default", Phase: pipeline.PhaseFirstRead}
	sending := pipe
	sending.LastSent = time.Now()
	late, down := sending, pipe
	late.Phase = pipeline.PhaseCatchingUp
	down.ConsolesDown = true
	first := pipe
	first.Faults.Poll = faultSince(time.Now(), "")
	late.Faults = first.Faults
	down.Faults = first.Faults
	noSpace := cluster.Health{StoreFault: "no space"}
	on := func(v cluster.View, h cluster.Health) verdictInput {
		return verdictInput{Snapshot: Snapshot{View: v, Cluster: h}}
	}
	running := func(p pipeline.Status) verdictInput {
		return verdictInput{Snapshot: Snapshot{View: leading}, main: []pipeline.Status{p}}
	}
	for name, c := range map[string]struct {
		in    verdictInput
		level v1.Level
		cause alert.Cause
	}{
		"a leader that SCOM has not answered yet":  {running(pipe), v1.OK, alert.CauseStarting},
		"a leader in the middle of its first read": {running(sending), v1.OK, alert.CauseCatchingUp},
		"a leader that waits for the next poll":    {running(late), v1.Degraded, alert.CauseLastPollFailed},
		"a leader whose first poll has failed":     {running(first), v1.Degraded, alert.CauseLastPollFailed},
		"a leader whose first polls have failed":   {running(down), v1.Stopped, alert.CauseSCOMDown},
		"a leader whose store has failed":          {on(leading, noSpace), v1.Stopped, alert.CauseStoreFailed},
		"a follower whose store has failed":        {on(following, noSpace), v1.Degraded, alert.CauseStandbyStoreFailed},
		"a follower":                               {on(following, cluster.Health{}), v1.OK, alert.CauseStandby},
	} {
		m := New(time.Now())
		got := m.verdict(&v1.Status{Node: c.in.View.NodeID, Store: v1.Store{FreeBytes: -1}}, c.in)
		if cause := m.Assessment().Key.Cause; got.Level != c.level || cause != c.cause {
			t.Errorf("%s: got %s %q, want %s %q", name, got.Level, cause, c.level, c.cause)
		}
		onHelp := slices.ContainsFunc(wording.Rows(), func(r wording.Row) bool { return wording.Anchor(r.Name) == got.Cause })
		if got.Headline == "" || got.Explanation == "" || !onHelp || (got.Do == "") != (got.Level == v1.OK) {
			t.Errorf("%s: a part is missing in %+v", name, got)
		}
	}
}

// An operator who repairs only what the first line names would wait in vain.
func TestBothSidesAreNamedWhenBothAreAway(t *testing.T) {
	since := time.Now().Add(-time.Minute)
	away := pipeline.Status{
		Name:         "alerts/default",
		Faults:       ledger.Faults{Poll: faultSince(since, "SCOM cannot be reached."), Post: faultSince(since, "LAM lam1 cannot be reached.")},
		ConsolesDown: true,
	}
	in := verdictInput{Snapshot: Snapshot{View: cluster.View{NodeID: "a", Leader: "a", Leading: true, State: stateOf(t)}}, main: []pipeline.Status{away}}
	got := New(since).verdict(&v1.Status{Node: "a", Store: v1.Store{FreeBytes: -1}}, in).Text
	if !strings.Contains(got, away.Faults.Post.Summary) || !strings.Contains(got, away.Faults.Poll.Summary) {
		t.Errorf("got %q", got)
	}
}

// With an etcd a member is ready, without etcd, or out of contact: what it said last does not count once it is away.
func TestWhatAMemberOfAnEtcdCouldDo(t *testing.T) {
	for part, is := range map[string]func(m *cluster.MemberView){
		v1.PartReady:   func(m *cluster.MemberView) { m.Suffrage = "candidate" },
		v1.PartWithout: func(m *cluster.MemberView) { m.Suffrage = "none" },
		v1.PartAway:    func(m *cluster.MemberView) { m.Suffrage, m.Fault = "candidate", "connection refused" },
	} {
		m := cluster.MemberView{Member: cluster.Member{NodeID: "b", Role: cluster.Secondary}, LastContact: time.Now()}
		is(&m)
		in := Snapshot{Node: &settings.Node{Coordination: "etcd"}, View: cluster.View{NodeID: "a", State: state.New(), Members: []cluster.MemberView{m}}}
		got := in.members()[0]
		if got.Part != part || got.Voter != (part == v1.PartReady) {
			t.Errorf("got part %q, voter %v; want %q", got.Part, got.Voter, part)
		}
		got.LastContact = time.Now().Add(-maxContactAge / 2)
		want := map[string]int{v1.PartReady: 0, v1.PartWithout: 1, v1.PartAway: 0}[part] // one just gone may be back at once
		if list := memberFinding(got, true, true); len(list) != want {
			t.Errorf("%s: got %+v", part, list)
		}
		got.LastContact = time.Now().Add(-2 * maxContactAge)
		alone := explain(alert.CauseMemberDown, wording.Facts{Node: "secondary b", Alone: true})
		if list := memberFinding(got, true, true); part == v1.PartAway && (len(list) != 1 || list[0].text != alone) {
			t.Errorf("%s for long: got %+v", part, list)
		}
	}
}

func TestAMemberIsNamedWithItsRoleOnce(t *testing.T) {
	for want, m := range map[string]v1.Member{"primary": {Node: "primary", Role: "Primary"}, "witness scomc3": {Node: "scomc3", Role: "Witness"}, "scomc4": {Node: "scomc4"}} {
		if got := labelWithRole(m); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// With its only endpoint gone a leader said, until its lease had ended, that nothing stops while a majority works.
func TestALeaderWhoseEtcdIsGoneDoesNotSayThatNothingStops(t *testing.T) {
	gone := cluster.EtcdEndpoint{URL: "https://etcd1:2379", Fault: "connection refused", Version: "3.4.23"}
	there := cluster.EtcdEndpoint{URL: "https://etcd2:2379", Version: "3.4.23"}
	for _, c := range []struct {
		name      string
		endpoints []cluster.EtcdEndpoint
		cause     alert.Cause
	}{
		{"one of two", []cluster.EtcdEndpoint{gone, there}, alert.CauseEtcdEndpointDown},
		{"the only one", []cluster.EtcdEndpoint{gone}, alert.CauseAllEtcdEndpointsDown},
		{"all", []cluster.EtcdEndpoint{gone, gone, gone}, alert.CauseAllEtcdEndpointsDown},
	} {
		found := etcdFindings(&v1.Status{Leader: "a"}, c.endpoints)
		if len(found) == 0 || found[0].Cause != c.cause {
			t.Errorf("%s: got %+v, want %q", c.name, found, c.cause)
		}
	}
}

// The history keeps the headline. An alert's name is the user's text.
func TestAHeadlineNamesItsSubjectUnchanged(t *testing.T) {
	const name = "SQL Agent cannot start"
	m, in := New(time.Now()), verdictInput{Snapshot: Snapshot{View: cluster.View{NodeID: "a", Leader: "a", Leading: true, State: stateOf(t)}}}
	parked := v1.Parked{Count: 1, Newest: []v1.ParkedEntry{{Name: name, Host: "sql07"}}}
	m.verdict(&v1.Status{Node: "a", Store: v1.Store{FreeBytes: -1}, Parked: parked}, in)
	if got := m.Assessment().Headline; !wordingtest.Has(got, alert.CauseParked.Wording().Headline) || !strings.Contains(got, name) {
		t.Errorf("got %q, want the headline with %q", got, name)
	}
}

// A standby shows the leader's fault in the leader's words, unless the leader's release sends none.
func TestAStandbyShowsTheLeadersHeadlineAndCause(t *testing.T) {
	down := pipeline.Status{Name: "alerts/default"}
	down.Faults.Post = faultSince(time.Now(), "LAM lam1 is down")
	down.Faults.Post.Cause = alert.CauseEndpointPortClosed
	leader, s := New(time.Now()), v1.Status{Node: "a", Store: v1.Store{FreeBytes: -1}}
	view := cluster.View{NodeID: "a", Leader: "a", Leading: true, State: stateOf(t)}
	s.Verdict = leader.verdict(&s, verdictInput{Snapshot: Snapshot{View: view}, main: []pipeline.Status{down}})
	onStandby := func(r Report) v1.Verdict {
		r.from, view.NodeID, view.Leading = "a", "b", false
		return New(time.Now()).verdict(&v1.Status{Node: "b", Store: s.Store}, verdictInput{Snapshot: Snapshot{View: view}, leaderReport: r})
	}
	r := leader.Report(s)
	got := onStandby(r)
	if got.Headline != s.Verdict.Headline || got.Cause != wording.Anchor(alert.CauseEndpointPortClosed) ||
		!strings.Contains(got.Explanation, down.Faults.Post.Summary) {
		t.Errorf("got %+v, want the parts of %+v", got, s.Verdict)
	}
}

func TestAParagraphBeginsWithACapitalUnlessItBeginsWithAName(t *testing.T) {
	s := &v1.Status{Members: []v1.Member{{Node: "primary"}}, LAMs: []v1.LAM{{Name: "hook"}}}
	for text, want := range map[string]string{
		"no leader is known": "No leader is known.", "primary is down.": "primary is down.", "primary's disk is full": "primary's disk is full.",
		"hook: down": "hook: down.", "etcd is down": "etcd is down.", "alerts/default is late": "alerts/default is late.",
	} {
		if got := asSentence(text, s); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestASlowMachineIsOnlyAWarning(t *testing.T) {
	slow := cluster.Slowness{Text: "is too slow for Timing lan", Remedy: "give it more CPU"}
	other := []cluster.MemberView{{Member: cluster.Member{NodeID: "c"}, Slowness: slow}}
	about := func(node string) []string {
		text := explain(alert.CauseSlowMachine, wording.Facts{Subject: node, Detail: slow.Text})
		return []string{v1.Verdict{Text: text, Do: slow.Remedy}.Sentence()}
	}
	for name, c := range map[string]struct {
		in   Snapshot
		want []string
	}{
		"its own":             {in: Snapshot{View: cluster.View{NodeID: "a", Leading: true}, Cluster: cluster.Health{Slowness: slow}}, want: about("")},
		"beside the leader":   {in: Snapshot{View: cluster.View{NodeID: "a", Leading: true, Members: other}}, want: about("c")},
		"beside another node": {in: Snapshot{View: cluster.View{NodeID: "b", Members: other}}},
	} {
		c.in.Node = &settings.Node{}
		c.in.View.Leader = "a"
		c.in.View.State = stateOf(t)
		if got := c.in.clusterWarnings(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got the warnings %q, want %q", name, got, c.want)
		}
		status := &v1.Status{Node: c.in.View.NodeID, Store: v1.Store{FreeBytes: -1}}
		if got := New(time.Now()).verdict(status, verdictInput{Snapshot: c.in}); got.Level != v1.OK {
			t.Errorf("%s: got %+v, want OK", name, got)
		}
	}
}

func TestMissingDataOutranksTheAlertsThatItHasSkipped(t *testing.T) {
	pipe := pipeline.Status{Name: "alerts/default", LastSent: time.Now()}
	flags := &ledger.FlagEdit{To: ledger.Flags{Restored: true, Skipped: 3}}
	view := cluster.View{NodeID: "a", Leader: "a", Leading: true, State: stateOf(t, state.Commit{Pipeline: pipe.Name, Flags: flags})}
	for want, lostAt := range map[alert.Cause]time.Time{alert.CauseSkippedAfterLoss: {}, alert.CauseDataMissing: time.Now()} {
		m := New(time.Now())
		m.verdict(&v1.Status{Node: "a", Store: v1.Store{FreeBytes: -1}},
			verdictInput{Snapshot: Snapshot{View: view, DataLostAt: lostAt}, main: []pipeline.Status{pipe}})
		if got := m.Assessment().Key.Cause; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
