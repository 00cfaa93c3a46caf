package doctor

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/api/client"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/scom/capture"
	"scomconnector/poller/scom/rest"
)

// Options selects the node to check, and the optional tests.
type Options struct {
	NodeFile    string
	ClusterFile string // if empty, the settings in use or, before there are any, the file next to NodeFile
	Version     string // of this program
	// URL and Token give access to the running node. If URL is empty, it is taken from node.json.
	URL, Token string
	// ProbeWriteAlert is the id of an alert to close, which proves that the account may close
	// alerts. If it is empty, nothing is written to SCOM.
	ProbeWriteAlert string
	// ProbeEvent posts events that are marked as tests: two to each LAM, and one to each other
	// destination that can take it.
	ProbeEvent bool
	// Moogsoft, together with ProbeEvent, makes doctor post one event to each of that Moogsoft's
	// LAMs and read it back, instead of the two usual test events. It may be nil.
	Moogsoft *ReadBackOptions
	// ForceLogOn logs on even while the cluster has paused log-ons to avoid locking the account, and
	// at the new hosts of ClusterFile.
	ForceLogOn bool
	// NoLogOn skips the logons to SCOM and the destinations, and the checks that need them. It is
	// for secrets that may be outdated.
	NoLogOn bool
	// Progress is called, from several goroutines, with the name of each slow step as it begins. It
	// may be nil.
	Progress func(doing string)
	Dial     settings.DialFunc // connects to nodes, SCOM and destinations

	capture *capture.Log // collects SCOM's responses for a bundle; otherwise nil
}

// runTimeout limits the whole run. A query that is cut off by it is reported as slow.
const runTimeout = 2*time.Minute + rest.SDKLogOnTimeout

// checkRun holds the state that all checks of one run share.
type checkRun struct {
	opt             Options
	node            *settings.Node    // nil if node.json cannot be used
	cluster         *settings.Cluster // nil if there are no usable cluster settings
	noClusterReason string            // why cluster is nil
	onlyDestination string            // if empty, all destinations are tested
	localNode       *runningNode      // nil if no status could be read
	lockout         *lockout.Guard    // protects the accounts at proxies and destinations
}

// reportPart collects the checks of one server, or of one subject such as the settings. It is not
// safe for concurrent use.
type reportPart struct {
	run  *checkRun
	kind string // becomes Check.Part
	name string // becomes Check.Name
	// redundancyGroup is shared by servers that can replace each other: the consoles, the LAMs of
	// one destination, or the endpoints of etcd. One working server in a group is enough. It is
	// empty for other parts, and for a LAM once it has accepted an event that is to be read back.
	redundancyGroup string
	checks          []Check
}

func (run *checkRun) newPart(kind, name string) *reportPart {
	return &reportPart{run: run, kind: kind, name: name}
}

func (p *reportPart) add(step string, f finding) {
	// Fill in the entry's name in the key for "secret set". The shared remedy texts have a
	// placeholder there.
	f.remedy = strings.ReplaceAll(f.remedy, "s[NAME].", "s["+p.name+"].")
	p.checks = append(p.checks, Check{
		Part:     p.kind,
		Name:     p.name,
		Step:     step,
		Result:   f.result,
		Observed: f.observed,
		Remedy:   f.remedy,
	})
}

// addTimed is like add, but also records the time since start.
func (p *reportPart) addTimed(step string, f finding, start time.Time) {
	p.add(step, f)
	p.checks[len(p.checks)-1].Milliseconds = float64(time.Since(start).Microseconds()) / 1000
}

// skip adds steps that were not tried, with the reason.
func (p *reportPart) skip(reason string, steps ...string) {
	for _, s := range steps {
		p.add(s, notTried("%s", reason))
	}
}

func (p *reportPart) reportProgress(step string) {
	if f := p.run.opt.Progress; f != nil {
		f(stepSpelling.Replace(Check{Part: p.kind, Name: p.name, Step: step}.label()))
	}
}

// works reports whether this console, LAM or etcd endpoint is usable: no check failed, and its
// decisive step was tried.
func (p *reportPart) works() bool {
	decisiveStep := map[string]string{"scom": "poll", "lam": "path", "etcd": "database"}[p.kind]
	reached := false
	for _, check := range p.checks {
		if check.Result == ResultFail {
			return false
		}
		if check.Step == decisiveStep && check.Result != ResultNotTried {
			reached = true
		}
	}
	return reached
}

// Run performs all checks, of all servers in parallel. It takes at most about four minutes.
func Run(ctx context.Context, opt Options) Report {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()

	run := &checkRun{opt: opt, lockout: &lockout.Guard{StopAtFirstRejection: true}}
	checked := run.loadSettings()
	report := Report{Version: opt.Version, Time: time.Now().UTC()}

	node := run.newPart("node", "")
	var servers []*reportPart
	if run.node == nil {
		node.add("", notTried("node.json cannot be used"))
	} else {
		report.Node = run.node.NodeID
		node.name = run.node.NodeID
		node.reportProgress("status")
		if notice, retired := run.node.Retired(); retired { // a retired node's passwords may be outdated
			node.add("status", failed(notice.Text, notice.Remedy))
		} else {
			run.localNode = run.requestNodeStatus(ctx, node)
			servers = run.checkAll(ctx, checked)
		}
	}
	report.summarise(append([]*reportPart{run.settingsPart(checked), node}, servers...))
	return report
}

// summarise adds the checks of the parts to the report, and sets OK and Text.
func (r *Report) summarise(parts []*reportPart) {
	groupWorks := map[string]bool{}
	for _, p := range parts {
		if p.redundancyGroup != "" && p.works() {
			groupWorks[p.redundancyGroup] = true
		}
	}

	var tolerable []bool
	for _, p := range parts {
		r.Checks = append(r.Checks, p.checks...)
		// A failed peer is tolerated: the cluster can do without some members, and this node alone
		// cannot determine which.
		tolerable = append(tolerable,
			slices.Repeat([]bool{p.kind == "peer" || groupWorks[p.redundancyGroup]}, len(p.checks))...)
	}
	r.OK, r.Text = conclude(r.Checks, tolerable)
}

// checkAll checks the node's disk and all servers in parallel. It returns the parts in the order of
// the report.
func (run *checkRun) checkAll(ctx context.Context, checked settings.Report) []*reportPart {
	parts := []*reportPart{run.newPart("disk", "")}
	jobs := []func(){func() { parts[0].checkDisk() }}
	parts = append(parts, run.certificatePart(checked.Expiries))

	consoles, consoleJob := run.consoleParts(ctx)
	parts = append(parts, consoles...)
	jobs = append(jobs, consoleJob)

	destinations, destinationJobs := run.destinationParts(ctx)
	parts = append(parts, destinations...)
	jobs = append(jobs, destinationJobs...)
	if run.node.Coordination == "etcd" {
		endpoints, etcdJob := run.etcdParts(ctx)
		parts = append(parts, endpoints...)
		jobs = append(jobs, etcdJob)
	}
	for _, m := range run.node.Members {
		if m.NodeID == run.node.NodeID {
			continue
		}
		p := run.newPart("peer", m.NodeID)
		parts = append(parts, p)
		jobs = append(jobs, func() { p.checkPeer(ctx, m) })
	}

	var wg sync.WaitGroup
	for _, job := range jobs {
		wg.Go(job)
	}
	wg.Wait()
	return parts
}

// loadSettings checks the settings files, and keeps the checked settings for the run.
func (run *checkRun) loadSettings() settings.Report {
	var explicitClient *client.Client
	if n, faults := settings.LoadNode(run.opt.NodeFile); len(faults) == 0 && run.opt.URL+run.opt.Token != "" {
		explicitClient, _ = run.opt.localClient(n)
	}

	checked := preflight.CheckFiles(run.opt.NodeFile, run.opt.ClusterFile, explicitClient, run.opt.Dial)
	if len(checked.NewReceivers) > 0 && !run.opt.ForceLogOn {
		checked.Cluster = nil
		checked.Faults = append(checked.Faults, settings.Fault{
			File:    run.opt.ClusterFile,
			Message: "no server was tested, because a stored secret would go to a new host; doctor --force sends it there",
		})
	}
	run.node = checked.Node
	run.cluster = checked.Cluster
	switch {
	case run.node != nil && run.node.Role == cluster.Witness:
		run.noClusterReason = "a witness does not connect to SCOM or to destinations"
	case run.cluster == nil:
		run.noClusterReason = settings.ClusterFileName + " cannot be used: see above"
	}
	return checked
}

func (run *checkRun) settingsPart(checked settings.Report) *reportPart {
	p := run.newPart("settings", "")
	p.add("tested", passed("%s", checked.Subject))
	for _, n := range checked.Notes {
		p.add("", passed("%s", n))
	}
	for _, f := range checked.Warnings {
		isOwnAddress := f.Key == "ListenAddress" || f.Key == "ClusterAddress"
		if run.localNode.responds() && isOwnAddress {
			continue // the address is in use by this node, which has just responded
		}
		p.add("", warned(f.String(), ""))
	}
	for _, f := range checked.Faults {
		remedy := "fix it, then run this again; scomconnector check tests only the files"
		if f.IsAccessDenied() {
			remedy = sudoRemedy
		}
		p.add("", failed(f.String(), remedy))
	}
	return p
}

// certificatePart lists when the certificates in the configured files expire. preflight.CheckFiles
// has already decided which expire soon.
func (run *checkRun) certificatePart(expiries []settings.CertExpiry) *reportPart {
	p := run.newPart("certificate", "")
	for _, expiry := range expiries {
		p.name = expiry.Key
		f := passed("%s expires on %s (%s)", expiry.Path, expiry.At.Format(time.DateOnly),
			formatDaysLeft(time.Until(expiry.At)))
		if expiry.ExpiresSoon {
			f.result = ResultWarning
			f.remedy = "see the settings above"
		}
		p.add("", f)
	}
	if len(expiries) == 0 {
		p.add("", notTried("the settings name no certificate file"))
	}
	return p
}
