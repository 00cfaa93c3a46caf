package alarm

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/kit/wording"
)

const (
	stopKindPrefix = "stopped-" // followed by the node
	// stopPostTimeout and stopNotifyTimeout bound how long the alarm delays the end of the process.
	stopPostTimeout   = 5 * time.Second
	stopNotifyTimeout = time.Second
	// stuckStoreDelay is how long the store must have failed before a node that has not exited
	// raises the alarm. It exceeds the 10 seconds that a node waits for space on a full disk, plus
	// the exit.
	stuckStoreDelay = 30 * time.Second
)

// clearStopCall makes another node clear a stop alarm once a leader works, because the stopped node
// may never return.
const clearStopCall rpc.Call[clearStopRequest, bool] = "clear-stop"

type clearStopRequest struct {
	Stopped stoppedNode `json:"stopped,omitzero"`
}

type stoppedNode struct {
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
}

func (n stoppedNode) entry() entry {
	return entry{open: open{Cluster: n.Cluster, Kind: stopKindPrefix + n.Node}}
}

// keepsRunningCall queries whether a node keeps running. Such a node will deliver, send the
// no-leader alarm, or later send its own stop alarm.
const keepsRunningCall rpc.Call[rpc.None, bool] = "remains"

func (w *Watcher) serveStopCalls() {
	clearStopCall.Serve(w.Peers, func(_ context.Context, req clearStopRequest) (bool, error) {
		raised := req.Stopped.entry()
		raised.RaisedAt = time.Now().UTC()
		w.sender.add(raised)
		return true, nil
	})
	keepsRunningCall.Serve(w.Peers, func(context.Context, rpc.None) (bool, error) {
		// Test the disk, because an idle standby would not notice that it hangs.
		testFile := w.File("write-test.json")
		diskWorks := testFile.Write(nil, 1) == nil && testFile.Write(nil, 0) == nil
		return diskWorks && w.Cluster.Health().StoreFault == "" && !w.IsStopping() && !w.failed.Load(), nil
	})
}

// saveWithStopAlarm saves this node's stop alarm as possibly open, because a failed disk cannot record
// that it was raised. A planned stop removes it, so a crash costs a precautionary clear. People who
// would read that clear get none, even if the alarm was real. A new name of the cluster is used only
// once it is on disk, where the next process finds it for the clear.
func (w *Watcher) saveWithStopAlarm(f *file, in Settings) {
	stop := stoppedNode{Node: w.Node.NodeID}
	if in.Cluster != nil {
		stop.Cluster = w.sender.clusterName(in)
	}
	c := w.content()
	c.Open = append(c.Open, stop.entry())
	if f.save(c) {
		w.savedStop.Store(&stop)
	}
}

// watchStore raises the stop alarm if the store keeps failing, no other node leads, and this node
// does not exit, as when its log file is on the hung disk.
func (w *Watcher) watchStore(ctx context.Context) {
	const interval = 5 * time.Second
	var failingFor time.Duration
	for range retry.Every(ctx, interval) {
		fault := w.Cluster.Health().StoreFault
		view := w.Cluster.View()
		anotherLeads := health.HasWorkingLeader(view) && view.Leader != view.NodeID
		if fault == "" || anotherLeads {
			failingFor = 0
			continue
		}
		failingFor += interval
		if failingFor == stuckStoreDelay {
			w.raiseStop(ctx, fault)
		}
	}
}

// OnFatalError raises the stop alarm before the node exits, unless another node keeps running.
func (w *Watcher) OnFatalError(ctx context.Context, fault error) {
	w.failed.Store(true)
	// An unknown command in the replicated log comes from a leader of a newer release, which keeps
	// delivering.
	if w.Node.Role != cluster.Witness && !errors.Is(fault, state.ErrUnknownCommand) && !w.anotherKeepsRunning(ctx) {
		w.raiseStop(ctx, fault.Error())
	}
}

// anotherKeepsRunning queries the other nodes, because a failed node's view may be outdated. If
// several nodes fail together, the last of them gets false, and so raises the alarm.
func (w *Watcher) anotherKeepsRunning(ctx context.Context) bool {
	v := w.Cluster.View()
	for _, m := range v.Members {
		if m.NodeID == v.NodeID || m.Role == cluster.Witness || !m.InContact() {
			continue
		}
		if remains, err := keepsRunningCall.Request(ctx, w.Peers, m.NodeID, rpc.None{}); remains && err == nil {
			return true
		}
	}
	return false
}

// raiseStop posts the alarm, and asks the other nodes to clear it later. The disk may hang, so it
// saves nothing, and writes to the log only at the end.
func (w *Watcher) raiseStop(ctx context.Context, reason string) {
	cfg, err := w.InUse.Get()
	if err != nil {
		w.Log.Warn("the alarm that this node stops cannot be sent", "error", err)
		return
	}
	in := Settings{Cluster: cfg, ManagementGroup: w.Cluster.View().State.ManagementGroup()}
	stop := *w.savedStop.Load()
	facts := wording.Facts{Node: stop.Node, Detail: reason, Advice: alert.CauseNodeStopped.Remedy()}
	a := w.stopAlarm(stop.Node, critical, alert.CauseNodeStopped.Wording().Alarm.Fill(facts))
	a.cluster = stop.Cluster
	a.isUrgent = true
	posts := w.sender.plan(in, []alarm{a})
	errs := w.sender.send(ctx, stopPostTimeout, in, posts)

	notifyCtx, cancel := context.WithTimeout(ctx, stopNotifyTimeout)
	defer cancel()
	for _, m := range w.Node.Members {
		if m.NodeID != stop.Node && m.Role != cluster.Witness {
			// On failure, this node clears the alarm after its restart.
			_, _ = clearStopCall.Request(notifyCtx, w.Peers, m.NodeID, clearStopRequest{Stopped: stop})
		}
	}
	w.sender.logResults(ctx, posts, errs)
}

// stopClears returns the clears of the stop alarms that may be open, once a leader works.
func (w *Watcher) stopClears(view cluster.View) (clears []alarm) {
	if w.failed.Load() || !health.HasWorkingLeader(view) || w.Cluster.Health().StoreFault != "" {
		return nil
	}
	for _, e := range w.sender.entries() {
		node, isStop := strings.CutPrefix(e.Kind, stopKindPrefix)
		// A node that has just stopped is still named as the leader for a while.
		thirdNodeLeads := view.Leader != node && view.Leader != view.NodeID
		leaderIsLive := view.Leading || thirdNodeLeads
		if isStop && leaderIsLive {
			text := alert.CauseNodeStopped.Wording().AlarmCleared.Fill(wording.Facts{Node: node, Leader: view.Leader})
			clears = append(clears, w.stopAlarm(node, 0, text))
		}
	}
	return clears
}

func (w *Watcher) stopAlarm(node string, severity int, text string) alarm {
	event := alert.SelfEvent{
		Kind:        stopKindPrefix + node,
		Severity:    severity,
		Headline:    alert.CauseNodeStopped.Headline("", node),
		Description: text,
	}
	for _, m := range w.Node.Members {
		if m.NodeID != node { // a node that has stopped serves no page
			event.PageURL = cmp.Or(event.PageURL, m.Url)
		}
	}
	return alarm{SelfEvent: event, node: node}
}
