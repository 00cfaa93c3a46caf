package daemon

import (
	"encoding/json"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/pipenet"
)

// standby is the Secondary of a fake cluster, with its lookout and its alarm running, a LAM, and the API of the Primary.
type standby struct {
	*node
	fake         *fakeCluster
	lam          *publishertest.Receiver
	primaryLeads atomic.Bool // by its API
}

func withStandby(t *testing.T, members int, f func(t *testing.T, s *standby)) {
	synctest.Test(t, func(t *testing.T) {
		wire := pipenet.New()
		s := &standby{fake: newFakeCluster(t, members, "secondary", "primary").seeded(""), lam: serveReceiver(t, wire, "lam:80")}
		s.node = nodeOf(s.fake, wire.Dialer("secondary"))
		serveHandler(t, wire, "primary:8085", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/leader" || !s.primaryLeads.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
		defer inBackground(s.leaderFinder.run)()
		defer inBackground(s.alarms.Run)()
		pass(time.Minute + 100*time.Millisecond)
		f(t, s)
	})
}

func TestANodeThatSeesAnotherOneLeadReportsNoOutage(t *testing.T) {
	for name, leads := range map[string]func(s *standby, leads bool){
		"by its API": func(s *standby, leads bool) { s.primaryLeads.Store(leads) },
		"by a witness that repeats the leader's red status": func(s *standby, leads bool) {
			pipeline := v1.Pipeline{Name: "alerts/pagerduty", Phase: map[bool]string{true: "polling"}[leads]}
			s.fake.answer("witness", health.Report{Leader: "primary", Level: v1.Stopped, Pipelines: []v1.Pipeline{pipeline}})
		},
		"by the witness": func(s *standby, leads bool) {
			s.fake.answer("witness", health.Report{Leader: "primary", Level: map[bool]v1.Level{true: v1.OK, false: v1.Stopped}[leads]})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStandby(t, 3, func(t *testing.T, s *standby) {
				leads(s, true)
				s.fake.change("primary", func(m *cluster.MemberView) { m.Fault = "certificate has expired" })
				s.fake.lead("", "")
				for range 700 { // longer than OutageAlertAfter
					if got := s.status().Verdict; got.Level != v1.Degraded {
						t.Fatalf("while the Primary leads: %s %q, want degraded", got.Level, got.Text)
					}
					pass(500 * time.Millisecond)
				}
				wantText(t, "the verdict", s.status().Verdict.Text, "primary", "certificate has expired")
				wantCause(t, "the verdict", s.status().Verdict.Text, alert.CauseLeaderElsewhere)
				wantAlarms(t, s.lam, "while the Primary leads")

				leads(s, false)
				pass(defaultPatience - time.Second)
				if got := s.status().Verdict; got.Level != v1.Stopped {
					t.Errorf("once nobody leads: %s %q, want stopped", got.Level, got.Text)
				}
				wantAlarms(t, s.lam, "within OutageAlertAfter")
				pass(5 * time.Second)
				wantAlarms(t, s.lam, "OutageAlertAfter after the Primary has stopped", 5)

				leads(s, true)
				pass(stableTerm + 3*time.Second)
				wantAlarms(t, s.lam, "once it leads again", 5, 0)
			})
		})
	}
}

func TestShortTermsDoNotRestartTheWaitForTheAlarm(t *testing.T) {
	withStandby(t, 3, func(t *testing.T, s *standby) {
		s.opts.Node.Timing = "lan"
		for range 60 {
			s.fake.lead("", "")
			pass(3 * time.Second)
			s.fake.lead("primary", cluster.CauseLeaderLost)
			pass(3 * time.Second)
		}
		wantAlarms(t, s.lam, "after six minutes of short terms", 5)
		for _, e := range s.lam.Received() {
			var event struct{ Description string }
			if err := json.Unmarshal(e.Body, &event); err != nil || !wordingtest.HasAction(event.Description, alert.CauseFlapping) {
				t.Errorf("the alarm: got %s, %v; want the action for a leader that keeps changing", e.Body, err)
			}
		}
		pass(stableTerm)
		wantAlarms(t, s.lam, "once a term has lasted", 5, 0)
	})
}

func TestAClusterThatKeepsChangingLeaderNamesTheSetting(t *testing.T) {
	planned := []cluster.Cause{cluster.CauseTransfer, cluster.CauseMaintenance, cluster.CauseStop, cluster.CauseFailback, cluster.CauseWitness, cluster.CauseAlone}
	unplanned := []cluster.Cause{cluster.CauseLeaderLost, cluster.CauseReelected, cluster.CauseLeaderLost, cluster.CauseTakeover, cluster.CauseLeaderLost}
	for name, c := range map[string]struct {
		causes               []cluster.Cause
		coordination, timing string
		cause                alert.Cause // empty: the status is OK
	}{
		"lan":        {unplanned, "raft", "lan", alert.CauseFlapping},
		"relaxed":    {unplanned, "raft", "relaxed", alert.CauseFlappingRelaxed},
		"etcd":       {unplanned, "etcd", "relaxed", alert.CauseFlappingEtcd},
		"four times": {unplanned[1:], "raft", "lan", ""},
		"planned":    {slices.Concat(planned, planned, unplanned[1:]), "raft", "lan", ""},
	} {
		t.Run(name, func(t *testing.T) {
			withStandby(t, 2, func(t *testing.T, s *standby) {
				s.opts.Node.Coordination, s.opts.Node.Timing = c.coordination, c.timing
				for _, cause := range c.causes {
					s.fake.lead("primary", cause)
					pass(30 * time.Second)
				}
				if got := s.status().Verdict; (got.Level == v1.Degraded) != (c.cause != "") || c.cause != "" && s.health.Assessment().Key.Cause != c.cause {
					t.Errorf("got %s %q, do %q; want %q", got.Level, got.Text, got.Do, c.cause)
				}
				pass(4 * time.Minute)
				if got := s.status().Verdict; got.Level != v1.OK {
					t.Errorf("four quiet minutes later: %s %q", got.Level, got.Text)
				}
			})
		})
	}
}

func TestALeaderWhoseEtcdRefusesWritesSendsTheAlarm(t *testing.T) {
	withStandby(t, 2, func(t *testing.T, s *standby) {
		s.fake.lead("secondary", cluster.CauseReelected)
		s.fake.mu.Lock()
		s.fake.view.Stall = cluster.Stall{Text: "etcd is full", Remedy: "free it"}
		s.fake.mu.Unlock()
		pass(defaultPatience + 5*time.Second)
		wantAlarms(t, s.lam, "after OutageAlertAfter", 5)
	})
}
