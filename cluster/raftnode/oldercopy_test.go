package raftnode

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
)

func TestAQuickRestartIsNotCalledAClone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRemote(cluster.Member{NodeID: "secondary"}, hclog.NewNullLogger())
		c := &contacts{common: &common{peers: map[string]*remote{"secondary": p}}}
		p.recordGreeting(greeting{NodeID: "secondary", Process: "old"})
		restarted := greeting{NodeID: "secondary", Process: "new"}
		if got := c.recordDuplicate(restarted); got == "" || strings.Contains(got, "clone") {
			t.Errorf("got %q, want a refusal that names no clone", got)
		}
		p.recordGreeting(restarted)
		p.recordDuplicate(restarted) // its call was judged just before its answer came
		synctest.Sleep(5 * time.Second)
		p.recordGreeting(restarted)
		if _, is := p.runningDuplicate(); is {
			t.Error("the process counts as its own clone")
		}
	})
}
