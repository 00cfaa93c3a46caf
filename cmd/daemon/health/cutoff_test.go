package health

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
)

func TestOnlyALastingFaultCutsANodeOff(t *testing.T) {
	type phase struct {
		leader, unreachable string
		seconds             int
	}
	for name, c := range map[string]struct {
		lease  time.Duration
		phases []phase
		want   int // seconds in which the node is cut off
	}{
		"a firewall, and its repair":          {0, []phase{{"a", "a", 15}, {"a", "", 5}}, 5},
		"a lost leader":                       {0, []phase{{"a", "a", 6}, {"", "a", 20}, {"b", "a", 20}}, 0},
		"a lost leader with a long lease":     {time.Minute, []phase{{"a", "a", 61}, {"b", "a", 20}}, 0},
		"a firewall with a long lease":        {time.Minute, []phase{{"a", "a", 70}}, 5},
		"a member returns and leads at once":  {0, []phase{{"b", "a", 60}, {"a", "a", 2}, {"a", "", 20}}, 0},
		"two leaders are lost in a row":       {0, []phase{{"a", "a", 6}, {"b", "b", 6}}, 0},
		"the same leader is restarted, twice": {0, []phase{{"a", "a", 6}, {"a", "", 1}, {"a", "a", 6}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, got := New(time.Now()), 0
				for _, p := range c.phases {
					away := cluster.MemberView{Member: cluster.Member{NodeID: p.unreachable}}
					if p.unreachable != "" {
						away.Unreachable.Cause = cluster.LinkNetwork
					}
					view := cluster.View{NodeID: "c", Leader: p.leader, Members: []cluster.MemberView{away}}
					for range p.seconds {
						in := Snapshot{View: view, Cluster: cluster.Health{Lease: cluster.Lease{TTL: c.lease}}}
						m.assessment.findings = m.firstSeen.date(time.Now(), in.cutOffFindings())
						if _, is := m.CheckCutOff(view); is {
							got++
						}
						synctest.Sleep(time.Second)
					}
				}
				if got != c.want {
					t.Errorf("cut off for %d s, want %d s", got, c.want)
				}
			})
		})
	}
}
