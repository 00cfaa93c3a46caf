package etcdnode

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

// A command that a member does not know would end it, whether it is running or away, and the caller
// has to learn that this is the reason.
func TestNewCommandsWaitForOldMembers(t *testing.T) {
	overFake(t, func(t *testing.T, _ *rig, c *clustertest.Cluster) {
		op := state.SetMaintenance{Node: "secondary", On: true, At: time.Now()}
		seenAsOld := func(by, of string) {
			synctest.Wait() // no true greeting is on its way
			n := c.Node(by).(*Node)
			p := n.members.others[of]
			g := p.Status().Greeting
			g.MaxKind, g.Version = state.KindOf(op)-1, "0.9"
			n.members.recordGreeting(p, g)
		}
		refused := func(when string) {
			t.Helper()
			if _, err := c.Node("primary").Propose(t.Context(), op); !errors.Is(err, cluster.ErrOldMember) {
				t.Errorf("%s: got %v, want cluster.ErrOldMember", when, err)
			}
		}
		old := func() { seenAsOld("primary", "secondary") }
		old()
		refused("while it is there")
		seenAsOld("secondary", "primary")
		if _, err := c.Node("secondary").Propose(t.Context(), op); !errors.Is(err, cluster.ErrOldMember) {
			t.Errorf("to a leader that is the old one: got %v, want cluster.ErrOldMember", err)
		}
		c.Crash("secondary")
		old()
		refused("while it is away")
		c.Crash("primary")
		c.Start("primary")
		c.AwaitLeader(time.Minute)
		refused("to a process that has never heard from it")
		c.Start("secondary")
		c.AwaitVoters(2, time.Minute)
		must(t, c.Node("primary"), op)
	})
}
