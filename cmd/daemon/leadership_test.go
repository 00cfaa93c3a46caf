package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/operator"
)

// A refused order changes nothing and says what to do; force skips the work, and nothing else.
func TestOrdersAreRefusedWithWhatToDo(t *testing.T) {
	away := func(c *fakeCluster) {
		c.change("secondary", func(m *cluster.MemberView) { m.Fault = "i/o timeout" })
	}
	noVote := func(c *fakeCluster) {
		c.change("secondary", func(m *cluster.MemberView) { m.Suffrage = "nonvoter" })
	}
	flagged := func(c *fakeCluster) {
		c.apply(state.SetMaintenance{Node: "secondary", On: true})
	}
	unable := func(c *fakeCluster) { c.answer("secondary", cut(1)) }
	silent := func(c *fakeCluster) { c.answer("secondary", errors.New("it hangs")) }
	leaderless := func(c *fakeCluster) { c.lead("", ""); c.view.TakeoverPreview.Possible = true }
	full := func(c *fakeCluster) { c.view.Stall = cluster.Stall{Text: "etcd is full", Remedy: "free it"} }
	enter := v1.MaintenanceOrder{Node: "primary", Action: "enter"}
	for name, c := range map[string]struct {
		members int
		is      func(*fakeCluster)
		order   any
		as      error
		text    string
		hint    string
		forced  bool // it is done with force
		noForce bool // force has nothing to do with it
	}{
		"maintenance of the only node": {1, nil, enter, api.ErrNodeUnfit, "one node", "nothing is lost", false, false},
		"maintenance, sibling away": {2, away, enter, api.ErrNodeUnfit, "secondary is unreachable (i/o timeout)",
			"the page /maintenance of secondary", false, false},
		"maintenance, sibling away, witness": {3, away, enter, api.ErrNodeUnfit, "unreachable", "nothing is lost", false, false},
		"maintenance, sibling without vote":  {3, noVote, enter, api.ErrNodeUnfit, "has no vote yet", "wait", false, false},
		"maintenance of both":                {3, flagged, enter, api.ErrNodeUnfit, "even with force", "maintenance leave secondary", false, false},
		"maintenance, sibling cannot work":   {3, unable, enter, api.ErrNodeUnfit, "secondary cannot reach SCOM", "force", true, false},
		"maintenance, sibling says nothing":  {3, silent, enter, api.ErrNodeUnfit, "it hangs", "force", true, false},
		"maintenance of the witness": {3, nil, v1.MaintenanceOrder{Node: "witness", Action: "enter"}, api.ErrNodeUnfit, "cannot become leader",
			"name the Primary", false, false},
		"maintenance of nobody":        {3, nil, v1.MaintenanceOrder{Node: "other", Action: "enter"}, api.ErrNotFound, "other", "", false, false},
		"maintenance without a leader": {3, leaderless, enter, api.ErrNoLeader, "", "takeover", false, false},
		"transfer without a leader":    {3, leaderless, v1.TransferOrder{}, api.ErrNoLeader, "", "takeover", false, false},
		"transfer of the only node":    {1, nil, v1.TransferOrder{}, api.ErrNodeUnfit, "one node", "add a Secondary", false, false},
		"transfer to the witness": {3, nil, v1.TransferOrder{To: "witness"}, api.ErrNodeUnfit, "cannot become leader", "name the Primary", false,
			false},
		"transfer to nobody": {3, nil, v1.TransferOrder{To: "other"}, api.ErrNotFound, "other", "", false, false},
		"transfer to one in maintenance": {3, flagged, v1.TransferOrder{}, api.ErrNodeUnfit,
			"in maintenance", "maintenance leave secondary", false, false},
		"transfer to one away":             {3, away, v1.TransferOrder{}, api.ErrNodeUnfit, "unreachable", "start secondary", false, false},
		"transfer to one that cannot work": {3, unable, v1.TransferOrder{}, api.ErrNodeUnfit, "cannot reach SCOM", "force", true, false},
		"transfer that the leader refuses": {3, func(c *fakeCluster) {
			c.refuse = errors.New("secondary has applied entry 3 of 99")
		}, v1.TransferOrder{}, api.ErrNodeUnfit, "entry 3 of 99", "the leader has not changed", false, false},
		"transfer that is not confirmed in time":     {3, func(c *fakeCluster) { c.refuse = fmt.Errorf("wait: %w", context.DeadlineExceeded) }, v1.TransferOrder{}, api.ErrUnknownOutcome, "wait", "", false, false},
		"maintenance where nothing can be committed": {3, full, enter, api.ErrStalled, "nothing was changed: etcd is full", "free it", false, false},
		"transfer where nothing can be committed":    {3, full, v1.TransferOrder{}, api.ErrStalled, "nothing was changed: etcd is full", "free it", false, false},
		"transfer once nothing can be committed": {3, func(c *fakeCluster) {
			c.refuse = fmt.Errorf("hand over: %w", cluster.Stall{Text: "etcd is full", Remedy: "free it"})
		}, v1.TransferOrder{}, api.ErrStalled, "etcd is full", "free it", false, false},
		"takeover of a living leader": {3, func(c *fakeCluster) {
			c.takeover = fmt.Errorf("%w: primary", cluster.ErrLeaderAlive)
		}, v1.TakeoverOrder{}, api.ErrLeaderAlive, "primary", "", false, true},
		"takeover with something to lose": {3, func(c *fakeCluster) {
			c.takeover = fmt.Errorf("%w: the copy is old", cluster.ErrForceRequired)
		}, v1.TakeoverOrder{}, api.ErrForceRequired, "the copy is old", "", true, false},
		"takeover by a witness": {3, func(c *fakeCluster) { c.takeover = errors.New("a witness cannot become leader") }, v1.TakeoverOrder{},
			api.ErrNodeUnfit, "cannot become leader", "/maintenance", false, true},
	} {
		t.Run(name, func(t *testing.T) {
			for _, force := range []bool{false, true} {
				if force && c.noForce {
					continue
				}
				synctest.Test(t, func(t *testing.T) {
					f := newFakeCluster(t, c.members, "primary", "primary").seeded("")
					f.answer("secondary", fit(1))
					if c.is != nil {
						c.is(f)
					}
					o := nodeOf(f, nil).leadership
					flags := health.NodesInMaintenance(o.State)
					l, err := carryOut(t.Context(), o, c.order, force)
					if force && c.forced {
						if err != nil || l.Leader == "" {
							t.Errorf("with force: got %+v, %v", l, err)
						}
						return
					}
					if !errors.Is(err, c.as) || !strings.Contains(err.Error(), c.text) {
						t.Fatalf("force %v: got %v, want %v that says %q", force, err, c.as, c.text)
					}
					if u, ok := errors.AsType[*api.HintedError](err); c.hint != "" && (!ok || !strings.Contains(u.Hint, c.hint)) {
						t.Errorf("force %v: the hint of %v lacks %q", force, err, c.hint)
					}
					if got := f.handedOver(); len(got) > 0 || !slices.Equal(health.NodesInMaintenance(o.State), flags) {
						t.Errorf("force %v: it was refused, and handed over %q, maintenance %q", force, got, health.NodesInMaintenance(o.State))
					}
				})
			}
		})
	}
}

func carryOut(ctx context.Context, o operator.Leadership, order any, force bool) (v1.Leadership, error) {
	switch order := order.(type) {
	case v1.MaintenanceOrder:
		order.Force = force
		return o.SetMaintenance(ctx, order, "alice")
	case v1.TransferOrder:
		order.Force = force
		return o.Transfer(ctx, order, "alice")
	default:
		return o.TakeOver(ctx, v1.TakeoverOrder{Force: force}, "alice")
	}
}

// The leader hands over before it is flagged; a follower is only flagged; both carry their node's start number.
func TestMaintenanceHandsOverFirst(t *testing.T) {
	f := newFakeCluster(t, 3, "witness", "primary").seeded("")
	f.answer("secondary", fit(1))
	f.answer("primary", fit(1))
	o := nodeOf(f, nil).leadership
	l, err := o.SetMaintenance(t.Context(), v1.MaintenanceOrder{Node: "primary", Action: "enter", Sticky: true}, "alice")
	if err != nil || l.Leader != "secondary" || !slices.Equal(l.Maintenance, []string{"primary"}) {
		t.Errorf("enter: got %+v, %v", l, err)
	}
	if got, want := f.handedOver(), []string{"secondary: maintenance: maintenance of primary, requested by alice"}; !slices.Equal(got, want) {
		t.Errorf("handed over: %q, want %q", got, want)
	}
	if flag := o.State.Maintenance()[0]; !flag.Sticky || flag.StartCount != 7 || flag.Author != "alice" {
		t.Errorf("the flag is %+v, want a sticky one of start 7 by alice", flag)
	}
	// Both at once: refused, though this node has not heard of the first yet.
	if _, err := o.SetMaintenance(t.Context(), v1.MaintenanceOrder{Node: "secondary", Action: "enter", Force: true}, "bob"); !errors.Is(err, api.ErrNodeUnfit) {
		t.Errorf("the second one: got %v", err)
	}
	for range 2 { // again is no error
		l, err = o.SetMaintenance(t.Context(), v1.MaintenanceOrder{Node: "primary", Action: "leave"}, "alice")
		if err != nil || len(l.Maintenance) != 0 {
			t.Errorf("leave: got %+v, %v", l, err)
		}
	}
	l, err = o.SetMaintenance(t.Context(), v1.MaintenanceOrder{Node: "primary", Action: "enter"}, "alice")
	if err != nil || l.Leader != "secondary" || len(f.handedOver()) > 0 {
		t.Errorf("maintenance of a follower: got %+v, %v", l, err)
	}
}

// Two orders that meet do not put both nodes into maintenance, though neither had happened when the other was looked at.
func TestTwoOrdersOfMaintenanceThatMeet(t *testing.T) {
	f := newFakeCluster(t, 2, "primary", "primary").seeded("")
	f.answer("secondary", fit(1))
	f.onward = func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.apply(state.SetMaintenance{Node: "secondary", On: true})
	}
	o := nodeOf(f, nil).leadership
	_, err := o.SetMaintenance(t.Context(), v1.MaintenanceOrder{Node: "primary", Action: "enter", Force: true}, "alice")
	if !errors.Is(err, api.ErrNodeUnfit) || !slices.Equal(health.NodesInMaintenance(o.State), []string{"secondary"}) {
		t.Errorf("got %v, maintenance %q; want it refused", err, health.NodesInMaintenance(o.State))
	}
}

// Who is asked for nothing in particular is meant itself.
func TestMaintenanceOfTheNodeThatIsAsked(t *testing.T) {
	f := newFakeCluster(t, 2, "secondary", "primary").seeded("")
	o := nodeOf(f, nil).leadership
	l, err := o.SetMaintenance(t.Context(), v1.MaintenanceOrder{Action: "enter"}, "alice")
	if err != nil || l.Leader != "primary" || !slices.Equal(l.Maintenance, []string{"secondary"}) {
		t.Errorf("got %+v, %v", l, err)
	}
}

func TestTransferNamesTheOtherNodeAndSaysWhoAsked(t *testing.T) {
	for _, order := range []v1.TransferOrder{{}, {To: "secondary"}} {
		f := newFakeCluster(t, 3, "primary", "primary").seeded("")
		f.answer("secondary", fit(1))
		o := nodeOf(f, nil).leadership
		l, err := o.Transfer(t.Context(), order, "alice")
		if err != nil || l.Leader != "secondary" {
			t.Errorf("%+v: got %+v, %v", order, l, err)
		}
		if got := f.handedOver(); !slices.Equal(got, []string{"secondary: transfer: requested by alice"}) {
			t.Errorf("%+v: handed over %q", order, got)
		}
	}
	f := newFakeCluster(t, 3, "primary", "primary").seeded("")
	l, err := nodeOf(f, nil).leadership.Transfer(t.Context(), v1.TransferOrder{To: "primary"}, "alice")
	if err != nil || l.Leader != "primary" || len(f.handedOver()) > 0 {
		t.Errorf("to who leads already: got %+v, %v", l, err)
	}
}

func TestRemovingAMember(t *testing.T) {
	f := newFakeCluster(t, 3, "primary", "primary")
	o := nodeOf(f, nil).leadership
	if err := o.RemoveMember(t.Context(), "other", "alice"); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("who is no member: got %v", err)
	}
	if err := o.RemoveMember(t.Context(), "primary", "alice"); !errors.Is(err, api.ErrNodeUnfit) {
		t.Errorf("itself: got %v", err)
	}
	f.takeover = errors.New("secondary is unreachable")
	err := o.RemoveMember(t.Context(), "witness", "alice")
	if !errors.Is(err, api.ErrNodeUnfit) || err.Error() != "witness was not removed: secondary is unreachable" {
		t.Errorf("refused by the leader: got %v", err)
	}
	f.takeover = nil
	if err := o.RemoveMember(t.Context(), "witness", "alice"); err != nil {
		t.Error(err)
	}
}

func TestALeaderThatCannotBeRetiredKeepsLeading(t *testing.T) {
	f := newFakeCluster(t, 2, "secondary", "primary").seeded("")
	err := nodeOf(f, nil).leadership.RemoveMember(t.Context(), "primary", "alice")
	if !errors.Is(err, api.ErrNodeUnfit) || !strings.Contains(err.Error(), "only just joined") || len(f.handedOver()) > 0 {
		t.Errorf("got %v and the handovers %v, want a refusal with its reason, and none", err, f.handedOver())
	}
}
