package doctor

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/url"
	"sync"
	"time"

	"scomconnector/cluster/etcdnode"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// The checks of each endpoint that follow the connection, and the checks of etcd as a whole.
var (
	endpointSteps = []string{"log-on", "quorum", "rights", "version", "database"}
	etcdSteps     = []string{"keys", "members", "compaction", "lease"}
)

// etcdParts returns a part for each endpoint and one for etcd as a whole, and the job that checks
// them as a node does.
func (run *checkRun) etcdParts(ctx context.Context) (parts []*reportPart, job func()) {
	cfg := preflight.EtcdConfig(run.node, run.opt.Version)
	whole := run.newPart("etcd", "")
	for _, u := range cfg.Endpoints {
		p := run.newPart("etcd", u)
		p.redundancyGroup = "etcd"
		parts = append(parts, p)
	}

	return append(parts, whole), func() {
		var inspection etcdnode.Inspection
		reached := make([]bool, len(cfg.Endpoints))
		var wg sync.WaitGroup
		wg.Go(func() { inspection = etcdnode.Inspect(ctx, cfg) })
		for i, u := range cfg.Endpoints {
			wg.Go(func() {
				parts[i].reportProgress("connection")
				reached[i] = parts[i].checkEtcdConnection(ctx, u, cfg.TLS)
			})
		}
		wg.Wait()

		for i := range cfg.Endpoints {
			switch {
			case inspection.Fault != nil:
				parts[i].skip(inspection.Fault.Error(), endpointSteps...)
			case !reached[i] && !inspection.Endpoints[i].Failure.IsZero():
				parts[i].skip("the connection failed", endpointSteps...)
			default:
				parts[i].addEtcdEndpoint(inspection.Endpoints[i], cfg)
			}
		}
		whole.addEtcdCluster(inspection, cfg)
	}
}

// checkEtcdConnection checks name resolution, TCP and TLS for one endpoint, and reports whether all
// succeeded.
func (p *reportPart) checkEtcdConnection(ctx context.Context, address string, loadTLS func() (*tls.Config, error)) bool {
	target, err := url.Parse(address)
	if err != nil || target.Host == "" {
		p.add("name", failed(address+" is not an address", "correct Etcd.Endpoints"))
		p.skip("there is no host name", "tcp", "tls")
		return false
	}
	tlsConfig, err := loadTLS()
	if err != nil && target.Scheme == "https" {
		p.add("tls", failed(err.Error(), "correct Etcd.CaFile, CertFile and KeyFile in node.json"))
		p.skip("the files for TLS cannot be used", "name", "tcp")
		return false
	}
	return p.checkConnection(ctx, route{
		target:        target,
		tls:           tlsConfig,
		plainHTTPRisk: "anyone on that network can read and change the keys",
	})
}

// addEtcdEndpoint adds the checks of one endpoint. An unmet requirement ends them, unless it is
// only the version.
func (p *reportPart) addEtcdEndpoint(report etcdnode.EndpointReport, cfg etcdnode.Config) {
	if report.LoggedOn && report.Unmet != etcdnode.RequireLogOn {
		p.add("log-on", evaluateUser(cfg.User))
	} else if report.Unmet != etcdnode.RequireLogOn {
		p.add("log-on", notTried("it does not respond"))
	}
	if !report.Failure.IsZero() && report.Unmet != etcdnode.RequireRecentVersion {
		p.addUnmetRequirement(report)
		return
	}

	start := time.Now().Add(-report.Latency)
	p.addTimed("quorum", evaluateQuorum(report), start)
	p.add("rights", passed("the keys that begin with %s may be read", cfg.Prefix))
	switch {
	case report.HidesStatus:
		p.skip("this version of etcd shows that only to users with the role root", "version", "database")
		return
	case report.Unmet == etcdnode.RequireRecentVersion:
		p.add("version", etcdFailure(report.Failure))
	default:
		p.add("version", passed("etcd %s", report.Version))
	}
	p.add("database", evaluateDatabase(report))
}

// addUnmetRequirement adds the failure at the step of the unmet requirement, and marks the later
// steps as not tried.
func (p *reportPart) addUnmetRequirement(report etcdnode.EndpointReport) {
	pastFailure := false
	for _, step := range endpointSteps {
		switch {
		case step == string(report.Unmet):
			p.add(step, etcdFailure(report.Failure))
			pastFailure = true
		case pastFailure:
			p.add(step, notTried("%s is not reported", report.Unmet))
		case step == string(etcdnode.RequireQuorum):
			p.add(step, passed("it responds")) // it rejected a later step, which etcd can do only with a quorum
		}
	}
}

// addEtcdCluster adds the checks of etcd as a whole.
func (p *reportPart) addEtcdCluster(inspection etcdnode.Inspection, cfg etcdnode.Config) {
	if !inspection.Works() {
		p.skip("no endpoint can be used", etcdSteps...)
		return
	}

	keys := inspection.Keys
	if !keys.Fault.IsZero() {
		p.add("keys", etcdFailure(keys.Fault))
	} else if keys.Exist {
		p.add("keys", passed("the keys that begin with %s may be written, and are this cluster's", cfg.Prefix))
	} else {
		p.add("keys", passed("the keys that begin with %s may be written, and there are none yet", cfg.Prefix))
	}

	if keys.Unreadable {
		p.skip("they cannot be read", etcdSteps[1:]...)
		return
	}
	p.add("members", evaluateEtcdMembers(keys))
	p.add("compaction", evaluateCompaction(keys.Compaction))
	p.add("lease", evaluateLease(keys))
}

func evaluateUser(user string) finding {
	if user == "" {
		return passed("none is required, and the settings name no Etcd.User")
	}
	return passed("as %s", user)
}

func etcdFailure(fault etcdnode.Fault) finding {
	return failed(fault.Text, fault.Remedy)
}

func evaluateQuorum(s etcdnode.EndpointReport) finding {
	switch {
	case !s.HasLeader:
		return warned("it responds, but etcd has no leader now",
			"run doctor again; if this persists, check the network between the etcd members")
	case s.IsLeader:
		return passed("etcd has a quorum; this member is its leader")
	}
	return passed("etcd has a quorum; another member is its leader")
}

func evaluateDatabase(report etcdnode.EndpointReport) finding {
	observed := fmt.Sprintf("%s of its quota (%s)", human.Size(max(0, report.SizeBytes)), report.QuotaText())
	switch {
	case report.IsFull(): // omit the quota, which older versions of etcd do not report
		return failed(human.Size(max(0, report.SizeBytes))+": it is full, and rejects writes: "+report.Alarm,
			alert.CauseEtcdFull.Remedy())
	case report.Alarm != "":
		return warned(observed+"; alarm: "+report.Alarm, "run etcdctl alarm list, and fix what it names")
	case report.IsLarge():
		return warned(observed+"; at its quota it rejects all writes", "compact and defragment it")
	}
	return passed("%s", observed)
}

func evaluateEtcdMembers(keys etcdnode.KeysReport) finding {
	switch {
	case keys.EtcdMemberCount == 0:
		return notTried("etcd does not report it")
	case keys.HasTooFewMembers():
		return warned(
			fmt.Sprintf("%d: etcd stops when one machine is lost, and this cluster with it", keys.EtcdMemberCount),
			"run three etcd members")
	}
	return passed("%d", keys.EtcdMemberCount)
}

func evaluateCompaction(c etcdnode.Compaction) finding {
	switch c {
	case etcdnode.CompactionObserved:
		return passed("old revisions have been compacted; etcd does not report how often")
	case etcdnode.CompactionMissing:
		return warned("the database is large and has never been compacted: it grows until etcd rejects writes",
			"turn on auto-compaction: --auto-compaction-mode=periodic --auto-compaction-retention=1h; if it is on, shorten its retention period")
	}
	return notTried("no revision has been compacted yet, which is normal during the first retention period; etcd does not report the setting")
}

func evaluateLease(keys etcdnode.KeysReport) finding {
	switch {
	case keys.Leader != "":
		return passed("%s is the leader; its lease expires in %v unless it is renewed", keys.Leader, keys.LeaseRemaining)
	case keys.Exist:
		return warned("no node holds the lease, so there is no leader",
			"start the nodes; the status page of a running node says why it is not the leader")
	}
	return notTried("no node has run on this etcd yet")
}
