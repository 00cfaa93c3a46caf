package operator

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/trace/explain"
	"scomconnector/poller/alert"
)

// AlertLookup queries SCOM for an alert, through the leader.
type AlertLookup interface {
	Lookup(ctx context.Context, id alert.ID) explain.LookupResult
}

// Actions implements api.Actions, the requests that need the leader's pipelines. It is safe for
// concurrent use.
type Actions struct {
	Cluster
	// ConfirmDataLoss ends the report that this node has lost its data, and reports whether there
	// was one.
	ConfirmDataLoss func() (bool, error)

	delivery Delivery
	alerts   AlertLookup
	status   func() v1.Status

	isSimulating atomic.Bool   // only one simulation runs at a time
	muteLock     chan struct{} // held while a mute is checked and stored
	previewLock  chan struct{} // held while a preview reads SCOM

	mu          sync.Mutex // guards lastRetryAt
	lastRetryAt time.Time  // time of the last manual retry
}

// NewActions returns this node's Actions, and registers all RPC handlers of this package.
func NewActions(c Cluster, delivery Delivery, alerts AlertLookup, status func() v1.Status) *Actions {
	a := &Actions{
		Cluster: c, delivery: delivery, alerts: alerts, status: status,
		muteLock: make(chan struct{}, 1), previewLock: make(chan struct{}, 1),
	}

	checkSettingsCall.Serve(c.Peers, c.serveCheckSettings)
	publicKeyCall.Serve(c.Peers, c.servePublicKey)
	hasSecretCall.Serve(c.Peers, c.serveHasSecret)
	return a
}

// ConfirmVanished implements api.Actions. It confirms that the alerts which SCOM has stopped
// returning may be closed. The confirmation is not replicated, so a
// new leader needs a new one for the alerts that are not closed yet.
func (a *Actions) ConfirmVanished(ctx context.Context) (v1.Vanished, error) {
	running, done := a.delivery.AcquirePipelines()
	defer done()
	if len(running) == 0 {
		return v1.Vanished{}, api.AskAgain(fmt.Errorf("%w: no node is polling SCOM at the moment", api.ErrStalled))
	}

	skipped, wasRestored, err := a.delivery.ConfirmRestore(ctx)
	if err != nil {
		return v1.Vanished{}, proposalError(state.Result{}, err)
	}
	dataLoss, err := a.ConfirmDataLoss()
	if err != nil {
		return v1.Vanished{}, err
	}
	a.delivery.ConfirmGroup()
	vanished := 0
	for _, p := range running {
		vanished += p.Status().Vanished
		p.ConfirmVanished()
	}
	return v1.Vanished{Vanished: vanished, Skipped: skipped, DataLoss: dataLoss || wasRestored}, nil
}
