// Package alarm sends the alarms that no pipeline can send: that there is no leader, and that the
// last working node has stopped. It also clears the alarms of a retired machine. Read watcher.go
// first.
//
// Each second, the conditions in noleader.go and stop.go say which alarms should be raised or
// cleared. The sender compares that with the alarms that may be open, and plans the posts. The plan
// is saved before it is posted, so that the next process can clear an alarm whose outcome is unknown.
package alarm

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/retry"
)

// Config holds the parts of the node that a Watcher uses.
type Config struct {
	SenderConfig
	Cluster cluster.Coordinator
	Peers   *rpc.Peers
	Mutes   *mute.Store
	// InUse are the settings in the replicated state. LastKnown falls back on this node's files, so
	// it may hang with the disk.
	InUse     *settings.Current
	LastKnown func() Settings

	FindLeader     func() health.LeaderSearch // finds a leader that this node is cut off from
	IsStopping     func() bool
	RecordNoLeader func(from, to time.Time, why string)
}

// Watcher raises and clears the alarms of a member. It is safe for concurrent use.
type Watcher struct {
	Config
	sender *sender

	failed    atomic.Bool                 // this node is exiting because of a fatal error
	savedStop atomic.Pointer[stoppedNode] // this node's stop alarm, as it is saved in advance

	// Only the goroutine of Run uses these fields.
	outage   outage
	mutes    []savedMute
	unshared unsharedAlarms
}

// New returns a Watcher, and serves its calls from other nodes.
func New(cfg Config) *Watcher {
	w := &Watcher{Config: cfg, sender: newSender(cfg.SenderConfig)}
	w.savedStop.Store(&stoppedNode{Node: cfg.Node.NodeID})
	w.serveStopCalls()
	return w
}

// Run raises and clears alarms until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	if w.Node.Role == cluster.Witness {
		return // it has no destinations
	}
	file, saved := w.sender.load()
	w.mutes = saved.Mutes
	w.unshared.alarms = saved.Unshared

	var wg sync.WaitGroup
	wg.Go(func() { w.watchStore(ctx) })
	w.saveWithStopAlarm(file, w.LastKnown())
	for range retry.Every(ctx, time.Second) {
		view := w.Cluster.View()
		in := w.LastKnown()
		w.updateMutes(view)
		w.updateUnshared(view, in)

		posts := w.sender.plan(in, append(w.noLeaderAlarm(view, in), w.stopClears(view)...))
		w.saveWithStopAlarm(file, in)
		if len(posts) > 0 { // in the background, so that a destination that hangs delays no other post
			wg.Go(func() { w.sender.logResults(ctx, posts, w.sender.send(ctx, postTimeout, in, posts)) })
		}
	}

	wg.Wait()
	w.updateUnshared(w.Cluster.View(), w.LastKnown())
	file.save(w.content())
}

func (w *Watcher) content() content {
	return content{Open: w.sender.entries(), Unshared: w.unshared.alarms, Mutes: w.mutes}
}
