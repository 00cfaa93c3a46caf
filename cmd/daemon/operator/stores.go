package operator

import (
	"context"
	"slices"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/compat"
)

// Stores implements api.Stores. It reports the formats that the members have stored, and makes
// their data readable for older releases.
type Stores struct{ Cluster }

const (
	storeCall        rpc.Call[storeRequest, v1.MemberStore] = "store"
	appliedIndexCall rpc.Call[rpc.None, uint64]             = "applied index"
)

type storeRequest struct {
	Store storeOptions `json:"store,omitzero"`
}

// downgradeWindow is how long after Compact an operator has to start the first node of an older
// release.
const downgradeWindow = time.Hour

// storeOptions holds the options of a query about a member's files.
type storeOptions struct {
	Release string `json:"release,omitempty"`
	// Pause makes the member, as leader, avoid the commands that older releases cannot read, for
	// downgradeWindow.
	Pause bool `json:"pause,omitempty"`
	// Compact makes the member compact its log, once it has applied the index Applied.
	Compact bool   `json:"compact,omitempty"`
	Applied uint64 `json:"applied,omitempty"`
}

// Compatibility implements api.Stores.
func (s Stores) Compatibility(ctx context.Context, release string) v1.Compatibility {
	if r, known := compat.Find(release); known {
		release = r.Commit // older releases identify a release by its commit
	}
	return s.queryMembers(ctx, storeOptions{Release: release})
}

// Compact implements api.Stores. It also cancels the send requests of removed destinations, which
// would otherwise stay as long as their cursors.
func (s Stores) Compact(ctx context.Context) (v1.Compatibility, error) {
	s.queryMembers(ctx, storeOptions{Pause: true}) // first, or the next delivery would undo the downgrade
	s.catchUpWithLeader(ctx)
	if s.State.NeedsDowngrade() {
		if err := proposalError(s.Propose(ctx, state.Downgrade{})); err != nil {
			return v1.Compatibility{}, err
		}
		awaitBriefly(ctx, func() bool { return !s.State.NeedsDowngrade() })
	}

	if err := s.dropEndedMutes(ctx); err != nil {
		return v1.Compatibility{}, err
	}

	for _, p := range s.State.Pipelines() {
		cancel := state.CancelSend{Pipeline: p.Name}
		for _, o := range s.State.SendRequests(p.Name) {
			cancel.Alerts = append(cancel.Alerts, o.Alert)
		}
		if p.RemovedAt.IsZero() || len(cancel.Alerts) == 0 {
			continue
		}
		if err := proposalError(s.Propose(ctx, cancel)); err != nil {
			return v1.Compatibility{}, err
		}
		awaitBriefly(ctx, func() bool { return len(s.State.SendRequests(p.Name)) == 0 })
	}
	return s.queryMembers(ctx, storeOptions{Compact: true, Applied: s.Health().Applied}), nil
}

// catchUpWithLeader waits briefly until this node has applied all that the leader has, because
// Compact decides from this node's state what to drop. It returns at once if the leader cannot be
// asked, as with release 0.6.0. upgrade-check then reports whatever Compact has missed.
func (s Stores) catchUpWithLeader(ctx context.Context) {
	leaderIndex, err := appliedIndexCall.RequestFromLeader(ctx, s.Peers, rpc.None{})
	if err != nil {
		return
	}
	awaitBriefly(ctx, func() bool { return s.Health().Applied >= leaderIndex })
}

func (c Cluster) serveAppliedIndex(context.Context, rpc.None) (uint64, error) {
	return c.Health().Applied, nil
}

func (s Stores) dropEndedMutes(ctx context.Context) error {
	now := time.Now()
	noneEnded := func() bool {
		return !slices.ContainsFunc(s.State.Mutes(), func(m state.Mute) bool { return m.Until.Before(now) })
	}
	if noneEnded() { // avoid the proposal, which fails if a member runs an older release
		return nil
	}
	if err := proposalError(s.Propose(ctx, state.SetMute{ForgetBefore: now})); err != nil {
		return err
	}
	awaitBriefly(ctx, noneEnded)
	return nil
}

func (s Stores) queryMembers(ctx context.Context, opts storeOptions) v1.Compatibility {
	view := s.View()
	result := v1.Compatibility{Members: make([]v1.MemberStore, len(view.Members))}
	var wg sync.WaitGroup
	for i, m := range view.Members {
		wg.Go(func() {
			var err error
			result.Members[i], err = storeCall.Request(ctx, s.Peers, m.NodeID, storeRequest{opts})
			result.Members[i].Node = m.NodeID
			if err != nil {
				result.Members[i].Fault = err.Error()
			}
		})
	}
	wg.Wait()

	result.Snapshot = s.State.Format()
	for _, p := range s.State.Pipelines() {
		result.Orders += len(s.State.SendRequests(p.Name))
	}
	if r, known := compat.Find(opts.Release); known {
		result.Refused = r.RejectedInSettings(s.State.Config().Text)
	}
	return result
}

// serveStore reports the formats in this node's files.
func (c Cluster) serveStore(ctx context.Context, request storeRequest) (v1.MemberStore, error) {
	opts := request.Store
	var store v1.MemberStore
	if opts.Pause {
		c.KeepOldFormat(downgradeWindow)
		return store, nil
	}

	if r, known := compat.Find(opts.Release); known {
		text, err := settings.ReadBounded(c.Node.Path, settings.MaxFileBytes) // as the next start will find it
		if err != nil {
			return store, err
		}
		store.Refused = append(r.RejectedInNodeFile(text), r.RejectedTokens(c.Node.Auth)...)
	}

	log, isRaft := c.Coordinator.(cluster.Log)
	if !isRaft {
		return store, nil
	}
	if opts.Compact {
		awaitBriefly(ctx, func() bool { return c.Health().Applied >= opts.Applied })
		if err := log.Compact(ctx, compat.Releases()[0].Command); err != nil {
			return store, err
		}
	}
	f, err := log.Formats(ctx)
	store.Command = f.Command
	store.Snapshot = f.Snapshot
	return store, err
}
