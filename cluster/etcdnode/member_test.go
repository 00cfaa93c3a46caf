package etcdnode

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"scomconnector/poller/alert"
	"scomconnector/test/etcdrig"
)

// Some versions of etcd tell their version, their size and their alarms to the role root alone. Everything else goes on.
func TestAnEtcdThatTellsAUserNothingOfItself(t *testing.T) {
	t.Parallel()
	s := serve(t, newFake(), "3.6.8")
	s.rootOnly = true
	cfg := lone(t, s.url)
	text, fatal := checked(t, cfg)
	if fatal || strings.Count(text, "role root") != 1 {
		t.Errorf("check says, fatal %v:\n%s", fatal, text)
	}
	started(t, cfg, "it leads and says once what is not known", func(n *Node, log string) bool {
		e := n.Health().Endpoints[0]
		return n.View().Leading && e.Fault == "" && e.Latency > 0 && strings.Count(log, "role root") == 1
	})
}

// One member may refuse what another one answers.
func TestAnotherEndpointIsAskedWhereOneCannotServe(t *testing.T) {
	t.Parallel()
	for name, unfit := range map[string]func(s *server){
		"learner":                         func(s *server) { s.learner = true },
		"behind, as while it defragments": func(s *server) { s.busy = rpctypes.ErrGRPCRequestTooManyRequests },
		"just started":                    func(s *server) { s.busy = rpctypes.ErrGRPCNotCapable },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFake()
			first, second := serve(t, f, "3.5.21"), serve(t, f, "3.5.21")
			unfit(first)
			cfg := lone(t, first.url, second.url)
			if text, fatal := checked(t, cfg); fatal || !strings.Contains(text, first.url) {
				t.Errorf("check says, fatal %v:\n%s", fatal, text)
			}
			started(t, cfg, "it leads", func(n *Node, _ string) bool { return n.View().Leading })
		})
	}
}

func TestWordsForALearner(t *testing.T) {
	t.Parallel()
	s := serve(t, newFake(), "3.5.21")
	s.learner = true
	refused(t, lone(t, s.url), "it is a learner", alert.CauseEtcdLearner.Remedy())
}

// withLeadersKey is a client that has written the leader's key, with a lease of 30 s.
func withLeadersKey(t *testing.T, members ...*server) (c *client, lease int64) {
	t.Helper()
	var urls []string
	for _, m := range members {
		urls = append(urls, m.url)
	}
	cfg := lone(t, urls...)
	cfg.Prefix = ""
	c = newClient(cfg, hclog.NewNullLogger())
	t.Cleanup(func() { c.Close() }) //nolint:errcheck // the test is over
	lease, _, err := c.Grant(t.Context(), 30*time.Second)
	requireNoError(t, err)
	if _, err := c.Txn(t.Context(), nil, []txnOp{{kind: opPut, key: keyLeader, lease: lease}}, nil); err != nil {
		t.Fatal(err)
	}
	return c, lease
}

// An etcd member whose disk hangs as it leads may go on renewing leases which another member counts by then. Such a renewal is none.
// A renewal compares the lease of the leader's key with its own, and etcd 3.7 does not show that lease to every kind of read.
func TestARenewalByADeposedMemberIsNone(t *testing.T) {
	t.Parallel()
	f := newFake()
	first, second := serve(t, f, "3.5.9"), serve(t, f, "3.5.9")
	c, lease := withLeadersKey(t, first, second)
	first.set(func() { first.stuck = true })
	if ttl, err := c.Renew(t.Context(), lease); err != nil || ttl != 30*time.Second {
		t.Errorf("got %v, %v; want what the member says that counts the lease", ttl, err)
	}
	second.set(func() {
		if second.renewals != 1 {
			t.Errorf("that one was asked %d times", second.renewals)
		}
	})
	f.hand(remove(keyLeader))
	if _, err := c.Renew(t.Context(), lease); !errors.Is(err, errLeaderKeyLost) {
		t.Errorf("without the key: %v", err)
	}
}

// Nothing is dropped before the retention period is over, so that many revisions alone say nothing: the database grows if none ever is.
func TestWordsForAnEtcdThatKeepsEverything(t *testing.T) {
	t.Parallel()
	f := newFake()
	f.revision = 500_000
	s := serve(t, f, "3.5.21")
	cfg := lone(t, s.url)
	const words = "--auto-compaction-retention"
	if text, fatal := checked(t, cfg); fatal || strings.Contains(text, words) {
		t.Errorf("while it is small: fatal %v:\n%s", fatal, text)
	}
	s.set(func() { s.size = 600 << 20 })
	if text, fatal := checked(t, cfg); fatal || strings.Count(text, words) != 1 {
		t.Errorf("once it is large: fatal %v:\n%s", fatal, text)
	}
	started(t, cfg, "it leads, and warns", func(n *Node, log string) bool { return n.View().Leading && strings.Contains(log, words) })
	f.drop()
	if text, fatal := checked(t, cfg); fatal || strings.Contains(text, words) {
		t.Errorf("after a compaction: fatal %v:\n%s", fatal, text)
	}
}

// Behind one address, of a load balancer or of a name with several machines, there may be several members. One that falls silent is left for
// another one, as an endpoint of its own is.
func TestASilentMemberBehindOneAddressIsLeft(t *testing.T) {
	t.Parallel()
	f := newFake()
	var members []*etcdrig.Proxy
	var urls []string
	for range 3 {
		members = append(members, etcdrig.NewProxy(t, serve(t, f, "3.5.21").url))
		urls = append(urls, members[len(members)-1].URL)
	}
	c := newClient(lone(t, etcdrig.StartLoadBalancer(t, urls...)), hclog.NewNullLogger())
	defer c.Close()
	read := func() error {
		_, err := c.Txn(t.Context(), nil, []txnOp{get(keyLeader)}, nil)
		return err
	}
	requireNoError(t, read())
	for c.Endpoints()[0].Version == "" { // it is about to be asked
		time.Sleep(time.Millisecond)
	}
	for _, m := range members { // one of them has the connection
		m.SetStalled(true)
		began := time.Now()
		for err := read(); err != nil; err = read() {
			if time.Since(began) > time.Minute {
				t.Fatalf("after %v: %v", time.Since(began), err)
			}
		}
		m.SetStalled(false)
	}
}
