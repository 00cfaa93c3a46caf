package daemon

import (
	"encoding/json"
	"errors"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
)

// Whoever is woken opens any node's page: it says what the leader says, as long as that is known.
func TestAnyNodeTellsWhatTheLeaderSays(t *testing.T) {
	since := time.Date(2026, 1, 2, 3, 2, 0, 0, time.UTC)
	stopped := health.Report{Level: v1.Stopped, Explanation: "LAM lam1 answers 401, token refused", Remedy: "check AuthTokenCode", Since: since,
		Leader: "primary", Epoch: 1, Term: 5, Endpoints: []v1.LAM{{Name: "lam1", State: "failing", InUse: true}}}
	token := state.Token{Epoch: state.Epoch{Number: 1, Node: "primary"}, Term: 5}
	dated := func(leader string, term uint64) health.Report {
		r := stopped
		r.Leader, r.Epoch, r.Term = leader, 1, term
		return r
	}
	fine := health.Report{Level: v1.OK, Explanation: "All alerts have reached Moogsoft.", Leader: "primary", Epoch: 1, Term: 5}
	relayed := alert.CauseLeaderReports.Wording().Explanation.Fill(wording.Facts{Node: "primary", Detail: stopped.Explanation}) + ". Do: " + stopped.Remedy
	unknown := wording.SeeLeader.Fill(wording.Facts{})
	for name, c := range map[string]struct {
		self    string
		answer  any
		later   time.Duration
		leader  string // at the end; empty: primary still
		level   v1.Level
		says    string
		lams    int
		failing bool
	}{
		"the leader does not deliver":   {"secondary", stopped, 0, "", v1.Stopped, relayed, 1, true},
		"the witness says so, too":      {"witness", stopped, 0, "", v1.Stopped, relayed, 1, true},
		"the leader is fine":            {"secondary", fine, 0, "", v1.OK, fine.Explanation, 0, false},
		"the leader does not respond":   {"secondary", nil, 0, "", v1.OK, unknown, 1, false},
		"what it said is old":           {"secondary", stopped, 8 * time.Second, "", v1.OK, unknown, 1, false},
		"it speaks of an earlier term":  {"secondary", dated("primary", 4), 0, "", v1.OK, unknown, 1, false},
		"it did not know that it leads": {"secondary", dated("", 5), 0, "", v1.OK, unknown, 1, false},
		"another one leads":             {"secondary", stopped, 0, "witness", v1.OK, unknown, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(t, 3, c.self, "primary").seeded("")
				f.answer("primary", c.answer)
				f.view.Token = token
				n := nodeOf(f, nil)
				stop := inBackground(n.pollLeaderReport)
				synctest.Sleep(health.ReportInterval + time.Millisecond)
				stop()
				synctest.Sleep(c.later)
				if c.leader != "" {
					f.lead(c.leader, cluster.CauseReelected)
				}
				s := n.status()
				if s.Verdict.Level != c.level || !strings.Contains(s.Verdict.Sentence(), c.says) {
					t.Errorf("got %s %q, want %s %q", s.Verdict.Level, s.Verdict.Sentence(), c.level, c.says)
				}
				if c.level == v1.Stopped && (!wordingtest.HasExplanation(s.Verdict.Text, wording.NotDelivering) || !s.Verdict.Since.Equal(since)) {
					t.Errorf("got %q since %v, want what the leader says", s.Verdict.Text, s.Verdict.Since)
				}
				if len(s.LAMs) != c.lams || c.failing && s.LAMs[0].State != "failing" {
					t.Errorf("got LAMs %+v", s.LAMs)
				}
			})
		})
	}
}

// Of a leader that is out of contact nothing is told as its present word.
func TestALeaderOutOfContactSaysNothing(t *testing.T) {
	f := newFakeCluster(t, 3, "secondary", "primary").seeded("")
	n := nodeOf(f, nil)
	n.health.SetLeaderReport("primary", health.Report{
		Level: v1.OK, Explanation: "Delivering.", Leader: "primary", Epoch: f.view.Token.Epoch.Number, Term: f.view.Token.Term,
	})
	if got := n.status().Verdict.Text; !wordingtest.HasExplanation(got, wording.LeaderReports) || !strings.Contains(got, "Delivering.") {
		t.Errorf("what a leader in contact says is not shown: %s", got)
	}
	f.change("primary", func(m *cluster.MemberView) {
		m.Fault, m.LastContact = "timeout", time.Now().Add(-2*health.ReportInterval)
	})
	if got := n.status().Verdict.Text; wordingtest.HasExplanation(got, wording.LeaderReports) {
		t.Errorf("of a leader out of contact: got %s", got)
	}
}

func TestADiskThatIsNearlyFullIsTold(t *testing.T) {
	for free, want := range map[float64]v1.Level{100 << 20: v1.Degraded, 100 << 30: v1.OK, math.NaN(): v1.OK} {
		f := newFakeCluster(t, 2, "secondary", "primary").seeded("")
		n := nodeOf(f, nil)
		n.diskSpace = func(string, folder.Medium) (folder.Space, error) {
			if math.IsNaN(free) {
				return folder.Space{}, errors.New("unknown")
			}
			return folder.Space{Free: uint64(free)}, nil
		}
		s := n.status()
		if s.Verdict.Level != want || want == v1.Degraded && (n.health.Assessment().Key.Cause != alert.CauseDiskLow || !strings.Contains(s.Verdict.Text, "100")) {
			t.Errorf("%v bytes: got %s %q, want %s", free, s.Verdict.Level, s.Verdict.Sentence(), want)
		}
		if known := s.Store.FreeBytes >= 0; known == math.IsNaN(free) {
			t.Errorf("%v bytes: the status says %d", free, s.Store.FreeBytes)
		}
	}
}

func TestTheLeaderReportsItsVerdictWithoutTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodeOf(newFakeCluster(t, 2, "primary", "primary").seeded(""), nil)
		defer troubled(t, n, "the test refuses")()
		body, err := n.serveRequest(t.Context(), "secondary", []byte(`{"ask":"report"}`))
		must(t, err)
		var r health.Report
		err = json.Unmarshal(body, &r)
		if err != nil || r.Level != v1.Stopped || r.Text != "the test refuses" || r.Remedy != alert.CauseNotStarted.Remedy() || len(r.SCOM) != 1 {
			t.Errorf("got %s, %v", body, err)
		}
	})
}

// A notice lives in the memory of each process, so a leader that was restarted lacks it.
func TestAStandbyShowsItsNoticeOnce(t *testing.T) {
	const notice = "Etcd has lost keys."
	for _, leaders := range []string{"Fine.", "Fine. " + notice} {
		f := newFakeCluster(t, 2, "secondary", "primary").seeded("")
		f.view.Notice = notice
		n := nodeOf(f, nil)
		n.health.SetLeaderReport("primary", health.Report{Level: v1.OK, Text: leaders})
		if got := n.status().Verdict.Text; strings.Count(got, notice) != 1 {
			t.Errorf("the leader says %q: got %q, want the notice once", leaders, got)
		}
	}
}
