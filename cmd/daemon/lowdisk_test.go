package daemon

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/test/pipenet"
)

// reachable answers as SCOM and as the LAM, as far as a node looks at them without logging on.
func reachable(t *testing.T) dialer {
	wire := pipenet.New()
	for _, addr := range []string{"scom:80", "lam:80"} {
		serveHandler(t, wire, addr, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	}
	return wire.Dialer("node")
}

// A leader whose disk is nearly full hands over while it can, but to no node that is worse off.
func TestALeaderWhoseDiskIsNearlyFullHandsOverToOneThatHasRoom(t *testing.T) {
	const few = "the disk that holds DataDir has only 40 MB left"
	for name, c := range map[string]struct {
		own, others string
		theirs      any
		want        []string
	}{
		"room everywhere":            {"", "", fit(1), nil},
		"the other one has room":     {few, "", fit(1), []string{"primary: work: secondary: " + few}},
		"both are nearly full":       {few, few, fit(1), nil},
		"the other one cannot work":  {few, "", cut(1), nil},
		"only the other one is full": {"", few, fit(1), nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(t, 2, "secondary", "secondary").seeded("")
			f.change("secondary", func(m *cluster.MemberView) { m.SpaceWarning = c.own })
			f.change("primary", func(m *cluster.MemberView) { m.SpaceWarning = c.others })
			f.answer("primary", c.theirs)
			defer inBackground(nodeOf(f, reachable(t)).failover.Run)()
			pass(25 * time.Second)
			if got := f.handedOver(); !slices.Equal(got, c.want) {
				t.Errorf("%s: transfers %q, want %q", name, got, c.want)
			}
		})
	}
}

// Else the two would hand leadership back and forth.
func TestNoFailbackToANodeWhoseDiskIsNearlyFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 2, "secondary", "secondary").seeded("")
		f.answer("primary", fit(1))
		f.change("primary", func(m *cluster.MemberView) { m.SpaceWarning = "the disk that holds DataDir has only 40 MB left" })
		n := nodeOf(f, nil)
		defer inBackground(n.failover.Run)()
		pass(2 * time.Second)
		if got := n.failover.FailbackStatus(); got.Blocker != "primary: the disk that holds DataDir has only 40 MB left" {
			t.Errorf("got %+v", got)
		}
		f.change("primary", func(m *cluster.MemberView) { m.SpaceWarning = "" })
		pass(2 * time.Second)
		if got := n.failover.FailbackStatus(); got.Blocker != "" {
			t.Errorf("with room: got %+v", got)
		}
	})
}
