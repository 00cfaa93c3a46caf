package doctor

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/url"
	"sync"
	"time"

	"scomconnector/cluster/etcdnode"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// What is asked of each endpoint once there is a connection, and of the etcd as a whole.
var (
	endpointSteps = []string{"log-on", "quorum", "rights", "version", "database"}
	etcdSteps     = []string{"keys", "members", "compaction", "lease"}
)

// etcd looks at each endpoint, and then at the etcd behind them, as the node itself does.
func (e *exam) etcd(ctx context.Context) (parts []*part, look func()) {
	cfg := e.node.EtcdConfig(e.opt.Version)
	whole := e.part("etcd", "")
	for _, u := range cfg.Endpoints {
		p := e.part("etcd", u)
		p.group = "etcd"
		parts = append(parts, p)
	}
	return append(parts, whole), func() {
		var seen etcdnode.Survey
		reached := make([]bool, len(cfg.Endpoints))
		var wg sync.WaitGroup
		wg.Go(func() { seen = etcdnode.Look(ctx, cfg) })
		for i, u := range cfg.Endpoints {
			wg.Go(func() {
				parts[i].doing("connection")
				reached[i] = parts[i].endpointWire(ctx, u, cfg.TLS)
			})
		}
		wg.Wait()
		for i := range cfg.Endpoints {
			switch {
			case seen.Fault != nil:
				parts[i].skip(seen.Fault.Error(), endpointSteps...)
			case !reached[i] && !seen.Endpoints[i].Why.IsZero():
				parts[i].skip("the connection failed", endpointSteps...)
			default:
				parts[i].endpoint(seen.Endpoints[i], cfg)
			}
		}
		whole.keys(seen, cfg)
	}
}

// endpointWire looks at name, connection and TLS.
func (p *part) endpointWire(ctx context.Context, address string, settings func() (*tls.Config, error)) bool {
	target, err := url.Parse(address)
	if err != nil || target.Host == "" {
		p.add("name", finding{Fail, address + " is not an address", "correct Etcd.Endpoints"})
		p.skip("there is no host name", "tcp", "tls")
		return false
	}
	conf, err := settings()
	if err != nil && target.Scheme == "https" {
		p.add("tls", finding{Fail, err.Error(), "correct Etcd.CaFile, CertFile and KeyFile in node.json"})
		p.skip("the files for TLS cannot be used", "name", "tcp")
		return false
	}
	return p.wire(ctx, route{target: target, tls: conf, plain: "anyone on that network can read and change the keys"})
}

// endpoint reports what one endpoint has shown, up to what it lacks.
func (p *part) endpoint(s etcdnode.Seen, cfg etcdnode.Config) {
	if s.LoggedOn && s.Lacks != etcdnode.LogOn {
		p.add("log-on", judgeUser(cfg.User))
	} else if s.Lacks != etcdnode.LogOn {
		p.add("log-on", notTried("it does not respond"))
	}
	if !s.Why.IsZero() && s.Lacks != etcdnode.Recent {
		p.lacks(s)
		return
	}
	took := time.Now().Add(-s.Took)
	p.timed("quorum", judgeQuorum(s), took)
	p.add("rights", ok("the keys that begin with %s may be read", cfg.Prefix))
	switch {
	case s.Discreet:
		p.skip("this version of etcd shows that only to users with the role root", "version", "database")
		return
	case s.Lacks == etcdnode.Recent:
		p.add("version", failed(s.Why))
	default:
		p.add("version", ok("etcd %s", s.Version))
	}
	p.add("database", judgeDatabase(s))
}

// lacks adds the failure where it belongs, and what was not tried for it.
func (p *part) lacks(s etcdnode.Seen) {
	found := false
	for _, step := range endpointSteps {
		switch {
		case step == string(s.Lacks):
			p.add(step, failed(s.Why))
			found = true
		case found:
			p.add(step, notTried("%s is not reported", s.Lacks))
		case step == string(etcdnode.Majority):
			p.add(step, ok("it responds")) // with a refusal, and only a majority can refuse
		}
	}
}

// keys checks the etcd as a whole.
func (p *part) keys(s etcdnode.Survey, cfg etcdnode.Config) {
	if !s.Works() {
		p.skip("no endpoint can be used", etcdSteps...)
		return
	}
	k := s.Keys
	if !k.Fault.IsZero() {
		p.add("keys", failed(k.Fault))
	} else if k.Exist {
		p.add("keys", ok("the keys that begin with %s may be written, and are this cluster's", cfg.Prefix))
	} else {
		p.add("keys", ok("the keys that begin with %s may be written, and there are none yet", cfg.Prefix))
	}
	if k.Unread {
		p.skip("they cannot be read", etcdSteps[1:]...)
		return
	}
	p.add("members", judgeEtcdMembers(k))
	p.add("compaction", judgeCompaction(k.Compaction))
	p.add("lease", judgeLease(k))
}

func judgeUser(user string) finding {
	if user == "" {
		return ok("none is required, and the settings name no Etcd.User")
	}
	return ok("as %s", user)
}

func failed(why etcdnode.Fault) finding { return finding{Fail, why.Text, why.Do} }

func judgeQuorum(s etcdnode.Seen) finding {
	switch {
	case !s.HasLeader:
		return finding{Warning, "it responds, but etcd has no leader now", "run doctor again; if this persists, check the network between the etcd members"}
	case s.Leader:
		return ok("etcd has a quorum; this member is its leader")
	}
	return ok("etcd has a quorum; another member is its leader")
}

func judgeDatabase(s etcdnode.Seen) finding {
	seen := fmt.Sprintf("%s of its quota (%s)", human.Size(max(0, s.SizeBytes)), s.Quota())
	switch {
	case s.Full(): // at a quota that the older ones do not tell
		return finding{Fail, human.Size(max(0, s.SizeBytes)) + ": it is full, and rejects writes: " + s.Alarm, alert.CauseEtcdFull.Do()}
	case s.Alarm != "":
		return finding{Warning, seen + "; alarm: " + s.Alarm, "run etcdctl alarm list, and fix what it names"}
	case s.Large():
		return finding{Warning, seen + "; at its quota it rejects all writes", "compact and defragment it"}
	}
	return ok("%s", seen)
}

func judgeEtcdMembers(k etcdnode.Keys) finding {
	switch {
	case k.Members == 0:
		return notTried("etcd does not report it")
	case k.Few():
		return finding{Warning, fmt.Sprintf("%d: etcd stops when one machine is lost, and this cluster with it", k.Members), "run three etcd members"}
	}
	return ok("%d", k.Members)
}

func judgeCompaction(c etcdnode.Compaction) finding {
	switch c {
	case etcdnode.Dropped:
		return ok("old revisions have been compacted; etcd does not report how often")
	case etcdnode.Growing:
		return finding{Warning, "the database is large and has never been compacted: it grows until etcd rejects writes",
			"turn on auto-compaction: --auto-compaction-mode=periodic --auto-compaction-retention=1h; if it is on, shorten its retention period"}
	}
	return notTried("no revision has been compacted yet, which is normal during the first retention period; etcd does not report the setting")
}

func judgeLease(k etcdnode.Keys) finding {
	switch {
	case k.Leader != "":
		return ok("%s is the leader; its lease expires in %v unless it is renewed", k.Leader, k.LeaseLeft)
	case k.Exist:
		return finding{Warning, "no node holds the lease, so there is no leader",
			"start the nodes; the status page of a running node says why it is not the leader"}
	}
	return notTried("no node has run on this etcd yet")
}
