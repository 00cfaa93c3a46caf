// Package failover decides when another node should lead, and hands leadership over.
//
// A leader hands over by itself for one of three reasons: the Primary has been well for long enough (fail-back), this
// node cannot deliver and another one can, or the disk of this node is nearly full. The coordinator checks each handover
// again and carries it out.
//
// A node finds out what it could do as leader without logging on and without posting. A console that answers everybody
// with errors, or that refuses the account, must not send leadership back and forth. So the probe misses a password that was
// changed during the leader's session, and an unreachable Kerberos KDC or token server. Those neither prevent nor cause a handover.
package failover

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom"
)

// Delivery is what runs here while this node leads. Calls may overlap.
type Delivery interface {
	// Statuses are those of the running pipelines; stopped: something keeps others from running.
	Statuses() (running []poller.Status, stopped bool)
	// PasswordWorks reports whether SCOM accepts this node's password.
	PasswordWorks(s settings.LocalSecret) bool
	// Fingerprint is enough to see that two secrets differ, and too little to guess one.
	Fingerprint(s scom.Secret) uint16
}

// Config is what a Controller needs to know and to call.
type Config struct {
	Node     *settings.Node
	Cluster  cluster.Coordinator
	Settings *settings.Current
	Peers    *rpc.Peers
	Delivery Delivery
	// Undecryptable asks a member which of the secrets that this node can decrypt it cannot, and returns their keys.
	Undecryptable func(ctx context.Context, member string) ([]string, error)
	// Lockout is shared by all of the node's requests.
	Lockout *lockout.Guard
	// Dial replaces TCP to SCOM, LAMs and other nodes; nil: TCP.
	Dial    func(ctx context.Context, network, addr string) (net.Conn, error)
	SDK     func(ctx context.Context, server string) (net.Conn, error) // as in scom.Config
	Started time.Time                                                  // when this process started
	Log     hclog.Logger                                               // of the node
	Changes hclog.Logger                                               // for what each operator must see: it leaves out no repeated lines
}

// Controller is one node's part in deciding who leads.
type Controller struct {
	cfg    Config
	prober prober

	mu       sync.Mutex // guards what follows
	back     Return
	compared map[string]comparison // by standby
	ready    map[string]readiness  // by standby
}

// New returns a Controller that decides nothing until Run.
func New(cfg Config) *Controller {
	c := &Controller{cfg: cfg, prober: prober{busy: make(chan struct{}, 1)}, compared: map[string]comparison{}, ready: map[string]readiness{}}
	fingerprintsCall.Serve(cfg.Peers, c.serveFingerprints)
	mismatchCall.Serve(cfg.Peers, func(ctx context.Context, q mismatchQuestion) (Mismatch, error) { return c.compare(ctx, q.Standby), nil })
	return c
}

const (
	// checkEvery is how often a node checks whether there is something to decide.
	checkEvery = time.Second
	// orderTime bounds a handover or a command that a node decides on by itself.
	orderTime = 10 * time.Second
)

// Run decides until ctx ends.
func (c *Controller) Run(ctx context.Context) {
	if c.cfg.Node.Role == cluster.Witness {
		return
	}
	var back failback
	var work lack
	var space fullDisk
	for range retry.Every(ctx, checkEvery) {
		v := c.cfg.Cluster.View()
		c.endMaintenance(ctx, v)
		if !v.Leading {
			back, work, space = failback{}, lack{}, fullDisk{}
			c.setReturn(Return{})
			continue
		}
		c.setReturn(c.checkFailback(ctx, v, &back))
		c.checkWork(ctx, v, &work)
		c.checkSpace(ctx, v, &space)
	}
}

// endMaintenance ends this node's own maintenance after a restart.
func (c *Controller) endMaintenance(ctx context.Context, v cluster.View) {
	flags := v.State.Maintenance()
	i := slices.IndexFunc(flags, func(m state.Maintenance) bool { return m.Node == v.NodeID })
	if i < 0 || v.Leader == "" || !flags[i].EndedByRestart(v.Start, v.CleanStart, time.Since(c.cfg.Started)) {
		return
	}
	c.cfg.Changes.Info("ending the maintenance of this node, because it was restarted", "clean", v.CleanStart)
	ctx, cancel := context.WithTimeout(ctx, orderTime)
	defer cancel()
	op := state.SetMaintenance{Node: v.NodeID, Start: flags[i].Start, Author: "restart of " + v.NodeID, At: time.Now().UTC()}
	if _, err := c.cfg.Cluster.Propose(ctx, op); err != nil {
		c.cfg.Log.Debug("the end of maintenance was not recorded; retrying", "error", err)
	}
}

// Return is the next fail-back, for people. The zero value: none is planned.
type Return struct {
	To   string    // the Primary
	At   time.Time // when it is due; zero: it is held back
	Held string    // why
}

// Return returns the next fail-back.
func (c *Controller) Return() Return {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.back
}

func (c *Controller) setReturn(r Return) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.back = r
}

// order hands over by this node's own decision.
func (c *Controller) order(ctx context.Context, to string, why cluster.Reason) error {
	ctx, cancel := context.WithTimeout(ctx, orderTime) // the other node may be lost before it leads
	defer cancel()
	return c.HandOver(ctx, to, why)
}
