package raftnode

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
)

// A node that is restarted twice in a moment calls before the one it takes the place of is out of contact. That is no clone: of a clone
// and its original, who has answered goes on answering.
func TestANodeRestartedTwiceInAMinuteIsNoClone(t *testing.T) {
	for name, c := range map[string]struct {
		answers string // who answers after the second process has called
		want    bool
	}{
		"restarted once":        {"second", false},
		"restarted twice":       {"third", false},
		"a clone that is there": {"first", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newRemote(cluster.Member{NodeID: "secondary"}, hclog.NewNullLogger())
			p.recordGreeting(greeting{Process: "first"})
			p.recordDuplicate(greeting{Process: "second", RemoteAddress: "192.0.2.7"})
			if _, is := p.runningDuplicate(); is {
				t.Errorf("%s: an alarm before anybody has answered", name)
			}
			synctest.Sleep(2 * peer.StatusTimeout)
			p.recordGreeting(greeting{Process: c.answers})
			if from, got := p.runningDuplicate(); got != c.want || from != "192.0.2.7" {
				t.Errorf("%s: two processes: %v, from %q; want %v", name, got, from, c.want)
			}
		})
	}
}
