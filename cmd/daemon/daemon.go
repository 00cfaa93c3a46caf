package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/failover"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/history"
	"scomconnector/cmd/daemon/operator"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/record"
	"scomconnector/poller/resolve"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/sdk"
	"scomconnector/poller/writeback"
	"scomconnector/publisher"
)

// Options are what a node is started with.
type Options struct {
	Node *settings.Node
	// ClusterFile is the local SCOMConnectorConfig.json, for messages; ClusterText is what it holds,
	// nil if there is none. It seeds a cluster that has no settings yet.
	ClusterFile string
	ClusterText []byte
	Version     string
	Log         hclog.Logger
	Audit       hclog.Logger // what people change, at any level of Log
	Levels      api.Levels   // of Log
	// Listener and ClusterListener replace listening on the node's addresses; nil: listen.
	Listener, ClusterListener net.Listener
	// Dial replaces TCP towards SCOM, LAMs and other nodes, and Memory the DataDir, for networks and
	// disks in memory; nil: the real ones.
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	Memory folder.Medium
	// BeforeWrite, if not nil, is called before each write to the store: a slow or failing disk.
	BeforeWrite func(op string) error
	// Pulse, if not 0, replaces the longest time between two heartbeats; see raftnode.Config.
	Pulse time.Duration
	// RecordDir replaces the folder of the record of alerts. With Memory and without it there is no record.
	RecordDir string
	// Supervisor is told how the node fares; nil: nobody asks.
	Supervisor Supervisor
}

// How long the parts of a planned stop may take; with what closing the store takes they stay below ten seconds.
const (
	leaveTime = 6 * time.Second // the batch in flight is finished or given up, and leadership handed over
	closeTime = time.Second     // requests are answered
)

// node is one running daemon. The parts that need the cluster are made by assemble.
type node struct {
	opts       Options
	log        hclog.Logger
	reg        *prometheus.Registry
	polling    *poller.Metrics
	publishing *publisher.Metrics
	writing    *writeback.Metrics
	handovers  *prometheus.CounterVec // by reason and outcome
	health     *health.Monitor
	certs      *certificates
	sdk        *sdk.Local // speaks with management servers that have no web console
	delivery   delivery
	space      func(dir string, m folder.Medium) (folder.Space, error) // on a disk
	stopping   atomic.Bool
	// dialMember is opts.Dial for the cluster port, where an election has no time to wait for a name server.
	dialMember func(ctx context.Context, network, addr string) (net.Conn, error)
	// leaderChanges counts beginnings of terms seen since the start.
	leaderChanges atomic.Uint64

	up       chan struct{} // closed once the node is assembled; what follows is set before
	coord    cluster.Coordinator
	peers    cluster.Peers
	roster   cluster.Members
	live     *state.State // what the cluster has agreed on, as far as this node knows
	settings *settings.Current
	logons   *logonBook
	secrets  *secretCheck
	failover *failover.Controller
	lookout  *lookout
	errands  *operator.Errands
	seen     *record.Memory // what record and history have once
	record   *record.Record // what became of alerts; nil: none is kept
	searches chan struct{}  // a slot for each search that may run
	shown    shown
	copies   copies
	posts    posts
	renames  renames
	past     *history.Book // how each minute went
	pastShown

	stopAlarms *stopAlarms

	mu         sync.Mutex // guards what follows
	feed       *feed      // of the last term here, or the present one; nil before
	file       localFile
	fileAdvice fileAdvice
}

func newNode(opts Options) *node {
	if opts.Supervisor == nil {
		opts.Supervisor = unsupervised{}
	}
	dialMember := opts.Dial
	if opts.Dial == nil {
		names := resolve.New()
		opts.Dial, dialMember = names.Dial, names.DialAtOnce
	}
	n := &node{
		opts: opts, log: opts.Log, reg: prometheus.NewRegistry(), health: health.New(time.Now()), certs: &certificates{node: opts.Node}, space: folder.SpaceOf,
		up: make(chan struct{}), sdk: sdk.NewLocal(opts.Node.SDK("", opts.Log.Named("sdk"))), dialMember: dialMember,
	}
	n.reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	n.polling = poller.NewMetrics(n.reg)
	n.publishing = publisher.NewMetrics(n.reg, destinationsIn(opts)...)
	n.writing = writeback.NewMetrics(n.reg)
	n.handovers = newHandovers(n.reg)
	n.searches = make(chan struct{}, maxSearches)
	return n
}

// assemble makes the parts that need the cluster.
func (n *node) assemble(c coordination) {
	node := n.opts.Node
	n.coord, n.peers, n.roster, n.live = c, c, c, c.View().State
	n.seen = record.NewMemory()
	n.record, n.past = openRecord(n.opts, n.seen, n.diskIsFull), openHistory(n.opts)
	n.settings = settings.NewCurrent(n.live, node.Dir, func(cfg *settings.Cluster) {
		publisher.NewMetrics(n.reg, destinationNames(cfg)...) // their series exist from now on
	})
	n.logons = &logonBook{cluster: c, state: n.live, node: node.NodeID, log: n.log, prints: map[scom.Secret]uint16{}}
	n.secrets = newSecretCheck(n)
	n.failover = failover.New(failover.Config{
		Node: node, Cluster: c, Settings: n.settings.Of, Delivery: n.delivery.statuses, Dial: n.opts.Dial, SDK: n.sdk.Dial, Started: time.Now(), Log: n.log, Changes: n.changes(),
		Ask: func(ctx context.Context, id string) (failover.Ability, error) {
			return ask[failover.Ability](ctx, n, id, question{Ask: askWork})
		},
		Mismatch: n.secrets.mismatch,
	})
	n.errands = &operator.Errands{
		Cluster: n.cluster(), Running: n.delivery.hold, TrySCOM: n.trySCOM, Trial: n.trial, NextTries: func() []v1.NextTry { return n.status().NextTries },
	}
	n.stopAlarms, n.lookout = newStopAlarms(n), newLookout(n)
	close(n.up)
}

// Run is a node's whole life: it returns nil after ctx has ended and the node has stopped in good
// order, and an error, at once, when the node cannot start or cannot go on.
func Run(ctx context.Context, opts Options) (err error) {
	n := newNode(opts)
	// The address first: a node that cannot be seen must not have formed a cluster already.
	ln, err := listen(ctx, opts.Listener, opts.Node.ListenAddress, "ListenAddress")
	if err != nil {
		return err
	}
	defer ln.Close()
	b, err := n.openBackend()
	if err != nil {
		return err
	}
	defer n.closeFeed() // once the last term has ended, which Close waits for
	defer func() { err = errors.Join(err, b.Close()) }()
	n.assemble(b)
	n.reg.MustRegister(gauges{n})

	server, err := n.server()
	if err != nil {
		return err
	}
	n.changes().Info("node started", "node", opts.Node.NodeID, "role", opts.Node.Role, "version", opts.Version, "page", opts.Node.AdvertiseUrl)
	n.warnOf(opts.Node.Warnings)
	return n.serve(ctx, server, ln)
}

// destinationsIn names the destinations of this node's own file, so that their series exist from the start.
func destinationsIn(opts Options) []string {
	if len(opts.ClusterText) == 0 {
		return nil
	}
	cfg, _ := settings.ParseCluster(opts.ClusterFile, opts.ClusterText, settings.Options{Dir: opts.Node.Dir})
	return destinationNames(cfg)
}

func destinationNames(cfg *settings.Cluster) []string {
	var names []string
	for _, d := range cfg.AllDestinations() {
		names = append(names, d.Name)
	}
	return names
}

// serve runs all goroutines of the node until ctx ends or one of them cannot go on.
func (n *node) serve(ctx context.Context, server *http.Server, ln net.Listener) error {
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	term, leave := context.WithCancel(life)
	defer leave()
	faults := make(chan error, 2)
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := n.listenAndServe(server, ln); !errors.Is(err, http.ErrServerClosed) {
			faults <- fmt.Errorf("serve the API on %s: %w", ln.Addr(), err)
		}
	})
	left := make(chan struct{})
	go func() { // ends with the coordinator at the latest
		defer close(left)
		if err := n.coord.Run(term, n.lead); err != nil && term.Err() == nil {
			faults <- err
		}
	}()
	for _, chore := range []func(context.Context){n.seed, n.watch, n.failover.Run, newNoLeader(n).run, n.record.Run, n.copyRecords, n.past.Run, n.copyPast, n.hearLeader, n.watchCertificates} {
		wg.Go(func() { chore(life) })
	}
	wg.Go(func() { n.stopAlarms.run(life) })
	wg.Go(func() { n.lookout.run(life) })
	wg.Go(func() { n.secrets.run(life) })

	n.opts.Supervisor.Ready()
	var fault error
	select {
	case <-ctx.Done():
	case fault = <-faults:
		n.stopAlarms.ending(life, fault)
		n.log.Error("this node cannot go on", "reason", fault, "fatal", true)
	}
	n.stop(leave, left)
	end()
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTime)
	defer cancel()
	if err := server.Shutdown(closing); err != nil {
		n.log.Debug("requests were cut off", "error", errors.Join(err, server.Close()))
	}
	wg.Wait()
	if fault == nil {
		n.log.Info("node stopped")
	}
	return fault
}

// stop has the coordinator end a leader's work in good order: no new poll, the batch in flight accepted and committed, leadership
// given to a node that can take it. What hangs is left to be cut off by the coordinator's own end.
func (n *node) stop(leave context.CancelFunc, left <-chan struct{}) {
	n.stopping.Store(true)
	n.opts.Supervisor.Stopping()
	if n.coord.View().Leading {
		n.log.Info("stopping: finishing the batch in flight, then handing over")
	}
	leave()
	timer := time.NewTimer(leaveTime)
	defer timer.Stop()
	select {
	case <-left:
	case <-timer.C:
		n.log.Warn("stopping without waiting any longer; the batch in flight may be sent again by the next leader")
	}
}

// closeFeed signs out of SCOM. No pipeline runs any more.
func (n *node) closeFeed() {
	if f := n.currentFeed(); f != nil {
		f.Close()
	}
	if err := n.sdk.Close(); err != nil {
		n.log.Debug("end what speaks with SCOM's SDK", "error", err)
	}
}

func (n *node) currentFeed() *feed {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.feed
}

// watchCertificates has the leader ask all members until when their certificates are valid.
func (n *node) watchCertificates(ctx context.Context) {
	n.certs.watch(ctx, n.coord.View, func(ctx context.Context, id string) (health.Certificate, error) {
		return ask[health.Certificate](ctx, n, id, question{Ask: askCertificates})
	})
}

func listen(ctx context.Context, given net.Listener, address, key string) (net.Listener, error) {
	if given != nil {
		return given, nil
	}
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("%s %s cannot be used: %w", key, address, err)
	}
	return ln, nil
}

func (n *node) listenAndServe(server *http.Server, ln net.Listener) error {
	ln = api.Bounded(ln, n.log.Named("api"))
	if t := n.opts.Node.Tls; t.CertFile != "" {
		return server.ServeTLS(ln, "", "") // the certificate is the TLSConfig's business
	}
	return server.Serve(ln)
}

// server is the API's. Its certificate and its tokens are read again whenever their files change.
func (n *node) server() (*http.Server, error) {
	var cfg api.Config
	auth, log := n.opts.Node.Auth, n.log.Named("api")
	for _, t := range []struct {
		key, path string
		to        *api.Secret
	}{
		{"Auth.ReadTokenFile", auth.ReadTokenFile, &cfg.ReadToken},
		{"Auth.OperatorTokenFile", auth.OperatorTokenFile, &cfg.OperatorToken},
		{"Auth.CallbackTokenFile", auth.CallbackTokenFile, &cfg.CallbackToken},
	} {
		var err error
		if *t.to, err = openToken(t.key, t.path, log); err != nil {
			return nil, err
		}
	}
	handler := api.New(cfg, api.Deps{
		Status: n.status, Alive: n.failing, Ready: n.unready, Leader: n.isLeader, Gatherer: n.reg, Closes: n.closes(), Stores: n.stores(),
		Settings: n.settingsAPI(), Parked: n.parked(), Cursors: n.cursors(), Office: n.leadership(), Vanished: n.errands.ConfirmVanished, Try: n.try, Trace: n.trace, Simulate: n.simulate, Send: n.sending().Send, History: n.history, Minutes: n.minutes, Names: n.names, Log: n.opts.Audit, Levels: n.opts.Levels,
	})
	server := api.Server(handler)
	server.ErrorLog = log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug})
	if t := n.opts.Node.Tls; t.CertFile != "" {
		var err error
		if server.TLSConfig, err = serverTLS(t, log); err != nil {
			return nil, err
		}
	}
	return server, nil
}

// isLeader is /leader: true from the committed TermStart until the term's context ends.
func (n *node) isLeader() bool {
	return n.opts.Node.Role != cluster.Witness && !n.stopping.Load() && n.coord.View().Leading
}

// changes is the log for what changes a state. A log that leaves out repeated lines leaves out none of these.
func (n *node) changes() hclog.Logger {
	if l, ok := n.log.(interface{ Milestones() hclog.Logger }); ok {
		return l.Milestones()
	}
	return n.log
}
