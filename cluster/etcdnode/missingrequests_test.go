package etcdnode

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// acceptClose has the node accept a request for an alert of that number, and returns its ID.
func acceptClose(t *testing.T, n clustertest.Node, i int) string {
	t.Helper()
	q := state.CloseRequest{ID: fmt.Sprintf("%016x", i), Alert: alert.ID{byte(i >> 8), byte(i)}, State: 255, Node: "secondary", At: time.Now().UTC()}
	return must(t, n, state.Accept{MaxEntries: state.MaxOutbox, MaxBytes: state.MaxOutboxBytes, Request: q}).ID
}

func settleDone(t *testing.T, n clustertest.Node, id string) {
	t.Helper()
	must(t, n, state.Settle{Results: []state.RequestResult{{ID: id, Outcome: state.RequestDone}}, At: time.Now().UTC()})
}

// wantWaiting checks what waits on both nodes once they had a minute to repair.
func wantWaiting(t *testing.T, c *clustertest.Cluster, want ...string) {
	t.Helper()
	time.Sleep(time.Minute)
	c.AwaitLeader(time.Minute)
	c.AwaitSameState(time.Minute)
	var got []string
	for _, q := range c.Node("primary").View().State.Outbox(state.MaxOutbox) {
		if got = append(got, q.ID); !q.InDoubt {
			t.Errorf("request %s would be carried out without a look for its mark", q.ID)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("these requests wait: %v, want %v", got, want)
	}
}

func TestRequestsThatTheLeaderNeverSawOutliveALossOfEtcd(t *testing.T) {
	losses := map[string]func(f *fake, old, recent func()){
		"old backup":      func(_ *fake, old, _ func()) { old() },
		"recent backup":   func(_ *fake, _, recent func()) { recent() }, // the leader misses nothing in it, and goes on
		"new data folder": func(f *fake, _, _ func()) { f.wipe() },
		"prefix deleted": func(f *fake, _, _ func()) {
			f.hand(txnOp{kind: opDeletePrefix})
			f.drop()
		},
		"higher revisions": func(f *fake, old, _ func()) {
			old()
			f.bump()
		},
	}
	for name, lose := range losses {
		for _, seen := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, seen by the Secondary's watch: %v", name, seen), func(t *testing.T) {
				overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
					all(t, c, 0, 5)
					old := r.etcd.backup()
					all(t, c, 5, 5)
					c.AwaitSameState(time.Minute)
					recent := r.etcd.backup()
					r.etcd.change(func() { r.etcd.blind["primary"], r.etcd.blind["secondary"] = true, !seen })
					first, second := acceptClose(t, c.Node("secondary"), 2), acceptClose(t, c.Node("secondary"), 1)
					if n, _, _ := c.Node("primary").View().State.OutboxInfo(); n > 0 {
						t.Fatal("the leader has seen them: this tests nothing")
					}
					lose(r.etcd, old, recent)
					r.etcd.change(func() { clear(r.etcd.blind) })
					wantWaiting(t, c, first, second)
					holds(t, c, 10)
				})
			})
		}
	}
}

func TestANodeThatWasBehindBringsNoSettledRequestBack(t *testing.T) {
	for name, then := range map[string]func(t *testing.T, r *rig, leader clustertest.Node){
		"etcd loses its keys": func(_ *testing.T, r *rig, _ clustertest.Node) { r.etcd.wipe() },
		"etcd forgets the request": func(t *testing.T, r *rig, leader clustertest.Node) {
			for i := range state.MaxCompleted {
				settleDone(t, leader, acceptClose(t, leader, 2+i))
			}
			r.etcd.drop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
				id := acceptClose(t, c.Node("secondary"), 1)
				c.AwaitSameState(time.Minute)
				r.etcd.setCut("secondary", true)
				settleDone(t, c.Node("primary"), id)
				then(t, r, c.Node("primary"))
				r.etcd.setCut("secondary", false)
				wantWaiting(t, c)
			})
		})
	}
}

// The second close has the same effect as the first, which the backup holds.
func TestALostCloseAfterALostReopeningIsWrittenBack(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		standby := c.Node("secondary")
		accept := func(id string, q state.CloseRequest) string {
			q.ID = id
			return must(t, standby, state.Accept{MaxEntries: 100, MaxBytes: 1 << 20, Request: q}).ID
		}
		closing := state.CloseRequest{Alert: alert.ID{9}, State: 255, Node: "secondary", At: time.Now().UTC()}
		reopening := closing
		reopening.State = 0

		first := accept("0000000000000001", closing)
		c.AwaitSameState(time.Minute)
		restore := r.etcd.backup()
		all(t, c, 0, 5)
		r.etcd.change(func() { r.etcd.blind["primary"] = true })
		second := accept("0000000000000002", reopening)
		third := accept("0000000000000003", closing)
		restore()
		r.etcd.change(func() { clear(r.etcd.blind) })
		wantWaiting(t, c, first, second, third)
	})
}

// closeOfOneAlert returns requests that differ only in their ID.
func closeOfOneAlert(id string) state.Accept {
	q := state.CloseRequest{ID: id, Alert: alert.ID{9}, State: 255, Node: "secondary", At: time.Now().UTC()}
	return state.Accept{MaxEntries: 100, MaxBytes: 1 << 20, Request: q}
}

// The backup brings back a first close that was carried out. The alert may have been reopened since.
func TestALostCloseIsWrittenBackBesideAnEarlierOne(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		standby := c.Node("secondary")
		first := must(t, standby, closeOfOneAlert("0000000000000001")).ID
		c.AwaitSameState(time.Minute)
		restore := r.etcd.backup()
		all(t, c, 0, 5)
		settleDone(t, c.Node("primary"), first)
		c.AwaitSameState(time.Minute)

		r.etcd.change(func() { r.etcd.blind["primary"] = true })
		second := must(t, standby, closeOfOneAlert("0000000000000002")).ID
		restore()
		r.etcd.change(func() { clear(r.etcd.blind) })
		wantWaiting(t, c, first, second)
	})
}

// The standby has not seen the reopening, so the first close seems to be the alert's newest request.
func TestACloseAtANodeThatIsBehindFollowsAReopening(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		must(t, c.Node("primary"), closeOfOneAlert("0000000000000001"))
		c.AwaitSameState(time.Minute)
		r.etcd.change(func() { r.etcd.blind["secondary"] = true })
		reopening := closeOfOneAlert("0000000000000002")
		reopening.Request.State = 0
		must(t, c.Node("primary"), reopening)
		must(t, c.Node("secondary"), closeOfOneAlert("0000000000000003"))
		synctest.Sleep(time.Second)
		wantPendingCount(t, c.Node("primary"), 3)
	})
}

func TestAnEqualCloseIsKeptAtEveryNode(t *testing.T) {
	overFake(t, func(t *testing.T, _ *rig, c *clustertest.Cluster) {
		ids := []string{"0000000000000001", "0000000000000002", "0000000000000003"}
		for i, node := range []string{"primary", "secondary", "primary"} {
			must(t, c.Node(node), closeOfOneAlert(ids[i]))
			c.AwaitSameState(time.Minute)
		}
		synctest.Sleep(time.Second)
		wantPendingCount(t, c.Node("primary"), len(ids))
	})
}

func wantPendingCount(t *testing.T, n clustertest.Node, want int) {
	t.Helper()
	if got, _, _ := n.View().State.OutboxInfo(); got != want {
		t.Errorf("%d requests are pending, want %d", got, want)
	}
}
