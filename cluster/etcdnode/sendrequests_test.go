package etcdnode

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

func ordered(t *testing.T, c *clustertest.Cluster, id alert.ID) {
	t.Helper()
	must(t, c.Node("primary"), state.Send{Pipeline: "alerts/default", Request: state.SendRequest{Alert: id, From: "alice", At: time.Now().UTC()}})
}

// The leader writes a pipeline again after a rewind, and when keys of it were changed by hand.
func TestOrdersOutliveAPipelineThatIsWrittenAnew(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		id, pipeline := alert.ID{9}, "alerts/default"
		all(t, c, 0, 20)
		ordered(t, c, id)
		stays := func(after string) {
			t.Helper()
			c.AwaitSameState(time.Minute)
			for _, node := range []string{"primary", "secondary"} {
				if !c.Node(node).View().State.HasSendRequest(pipeline, id) {
					t.Errorf("after %s, %s has forgotten the order", after, node)
				}
			}
		}
		must(t, c.Node("primary"), state.Rewind{Pipeline: "alerts/default", To: 1010, At: time.Now()})
		stays("a rewind")
		r.etcd.hand(txnOp{kind: opDeletePrefix, key: dirBase}, txnOp{kind: opDeletePrefix, key: dirDelta})
		synctest.Sleep(time.Second)
		stays("a change by hand")
		pipeline = "alerts/prod"
		must(t, c.Node("secondary"), state.SetPipelines{Names: []string{pipeline}, PreviousNames: map[string]string{pipeline: "alerts/default"}, At: time.Now()})
		stays("a new name")
		restartBoth(c)
		stays("a restart")
	})
}

func TestAnOrderThatIsDoneStaysSoAfterARestore(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 5)
		ordered(t, c, sent(5).Sent[0].ID)
		c.AwaitSameState(time.Minute)
		restore := r.etcd.backup()
		all(t, c, 5, 5)
		before := c.Node("primary").View().Token.Epoch.Number
		restore()
		awaitEpochAfter(c, before)
		all(t, c, 10, 5)
		holds(t, c, 15)
		for _, node := range []string{"primary", "secondary"} {
			if left := c.Node(node).View().State.SendRequests("alerts/default"); len(left) > 0 {
				t.Errorf("%s has %v again", node, left)
			}
		}
	})
}

// A crash can leave the order of a pipeline that is gone.
func TestAnOrderWithoutItsPipelineKeepsNobodyAway(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 5)
		ordered(t, c, alert.ID{9})
		c.AwaitSameState(time.Minute)
		c.Crash("primary")
		c.Crash("secondary")
		r.etcd.change(func() {
			for key, kv := range r.etcd.keys {
				if rest, is := strings.CutPrefix(key, "order/alerts/default/"); is {
					kv.Key = "order/alerts/gone/" + rest
					r.etcd.keys[kv.Key] = kv
				}
			}
		})
		c.Start()
		c.AwaitLeader(time.Minute)
		all(t, c, 5, 5)
		holds(t, c, 10)
	})
}
