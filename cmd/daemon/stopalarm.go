package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/kit/wording"
)

const (
	// stopPostTimeout and stopNotifyTimeout bound how long the alarm delays the end of the process.
	stopPostTimeout   = 5 * time.Second
	stopNotifyTimeout = time.Second
	// stuckStoreDelay is how long the store must have failed before a node that has not exited
	// raises the alarm. It exceeds the 10 seconds that a node waits for space on a full disk, plus
	// the exit.
	stuckStoreDelay = 30 * time.Second
	// stopClearTimeout bounds the post of a clear. stopClearRetryDelay is the pause after a failed
	// post.
	stopClearTimeout    = 15 * time.Second
	stopClearRetryDelay = 30 * time.Second
)

// stopAlarm identifies the alarm that a node has stopped. Both fields are part of the signature, by
// which a destination identifies the alarm.
type stopAlarm struct {
	Cluster string `json:"cluster"` // empty if saved before the settings were known; the current name then applies
	Node    string `json:"node"`
}

func (a stopAlarm) kind() string { return "stopped-" + a.Node }

// stopAlarms raises an alarm when the last working node cannot continue, and clears such alarms
// once a leader works. It is safe for concurrent use.
//
// A failed disk cannot record that the alarm was raised. So the alarm is saved as possibly open
// while the node runs, and a planned stop removes it. A crash therefore costs a needless clear. The
// other nodes are notified too, because this node may never return.
type stopAlarms struct {
	node *node

	mu     sync.Mutex // guards the fields below; never held during I/O
	local  stopAlarm  // the alarm that this node would raise
	open   map[stopAlarm]*clearProgress
	failed bool // this node is exiting because of a fatal error
}

// clearProgress tracks the clearing of one alarm. Only the goroutine of run uses it.
type clearProgress struct {
	clearedDestinations []string
	lastAttemptAt       time.Time
}

// clearStopCall makes another node clear an alarm once a leader works.
const clearStopCall rpc.Call[clearStopRequest, bool] = "clear-stop"

type clearStopRequest struct {
	Stopped stopAlarm `json:"stopped,omitzero"`
}

// keepsRunningCall queries whether a node keeps running. Such a node will deliver, send the
// no-leader alarm, or later send its own stop alarm.
const keepsRunningCall rpc.Call[rpc.None, bool] = "remains"

func newStopAlarms(n *node) *stopAlarms {
	s := &stopAlarms{node: n, local: stopAlarm{Node: n.opts.Node.NodeID}, open: map[stopAlarm]*clearProgress{}}
	clearStopCall.Serve(n.peers, func(_ context.Context, req clearStopRequest) (bool, error) {
		s.add(req.Stopped)
		return true, nil
	})
	keepsRunningCall.Serve(n.peers, func(context.Context, rpc.None) (bool, error) { return s.keepsRunning(), nil })
	return s
}

// run keeps the file up to date and clears alarms until ctx ends.
func (s *stopAlarms) run(ctx context.Context) {
	n := s.node
	if n.opts.Node.Role == cluster.Witness {
		return // it has no destinations
	}

	file := openStopFile(n.opts)
	for _, a := range file.saved {
		s.add(a)
	}

	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.watchStore(ctx) })
	s.saveLocalAlarm(file)
	for range retry.Every(ctx, time.Second) {
		s.clear(ctx)
		s.saveLocalAlarm(file)
	}
	file.save(s.possiblyOpen())
}

// saveLocalAlarm saves this node's alarm under the cluster's current name. A new name is used only
// once it is on disk, where the next process finds it for the clear.
func (s *stopAlarms) saveLocalAlarm(file *stopFile) {
	local := stopAlarm{Node: s.node.opts.Node.NodeID}
	if cfg, err := s.node.settings.Get(); err == nil {
		local.Cluster = s.clusterName(cfg)
	}
	if file.save(append(s.possiblyOpen(), local)) {
		s.mu.Lock()
		s.local = local
		s.mu.Unlock()
	}
}

func (s *stopAlarms) clusterName(cfg *settings.Cluster) string {
	return cfg.ClusterName(s.node.state.ManagementGroup(), s.node.opts.Node.Primary())
}

// add remembers an alarm that may be open.
func (s *stopAlarms) add(a stopAlarm) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[a] = &clearProgress{}
}

// possiblyOpen returns the alarms that have not been cleared yet.
func (s *stopAlarms) possiblyOpen() []stopAlarm {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.open))
}

// watchStore raises the alarm if the store keeps failing, no other node leads, and this node does
// not exit, as when its log file is on the hung disk.
func (s *stopAlarms) watchStore(ctx context.Context) {
	const interval = 5 * time.Second
	var failingFor time.Duration
	for range retry.Every(ctx, interval) {
		fault := s.node.coord.Health().StoreFault
		if fault == "" || s.anotherLeads() {
			failingFor = 0
			continue
		}
		failingFor += interval
		if failingFor == stuckStoreDelay {
			s.raise(ctx, fault)
		}
	}
}

func (s *stopAlarms) anotherLeads() bool {
	v := s.node.coord.View()
	return health.HasWorkingLeader(v) && v.Leader != v.NodeID
}

// onFatalError raises the alarm before the node exits, unless another node keeps running.
func (s *stopAlarms) onFatalError(ctx context.Context, fault error) {
	s.mu.Lock()
	s.failed = true
	s.mu.Unlock()
	// An unknown command in the replicated log comes from a leader of a newer release, which keeps
	// delivering.
	if errors.Is(fault, state.ErrUnknownCommand) || s.anotherKeepsRunning(ctx) {
		return
	}
	s.raise(ctx, fault.Error())
}

// anotherKeepsRunning queries the other nodes, because a failed node's view may be outdated. If
// several nodes fail together, the last of them gets false, and so raises the alarm.
func (s *stopAlarms) anotherKeepsRunning(ctx context.Context) bool {
	v := s.node.coord.View()
	for _, m := range v.Members {
		if m.NodeID == v.NodeID || m.Role == cluster.Witness || !m.InContact() {
			continue
		}
		if remains, err := keepsRunningCall.Request(ctx, s.node.peers, m.NodeID, rpc.None{}); remains && err == nil {
			return true
		}
	}
	return false
}

// keepsRunning handles keepsRunningCall. It tests the disk, because an idle standby would not
// notice a hung disk, and the no-leader alarm must be saved before it is sent.
func (s *stopAlarms) keepsRunning() bool {
	testFile := newAlarmFile(s.node.opts, "write-test.json")
	works := testFile.write(nil, 1) == nil && testFile.write(nil, 0) == nil && len(s.node.livenessProblems()) == 0
	s.mu.Lock()
	defer s.mu.Unlock()
	return works && !s.failed
}

// raise posts the alarm, and requests the other nodes to clear it later. It logs last, because a
// write to the log file may hang.
func (s *stopAlarms) raise(ctx context.Context, reason string) {
	n := s.node
	s.mu.Lock()
	local := s.local
	s.mu.Unlock()
	if n.opts.Node.Role == cluster.Witness {
		return
	}
	s.add(local)

	text := alert.CauseNodeStopped.Wording().Alarm.Fill(wording.Facts{
		Node:   local.Node,
		Detail: reason,
		Advice: alert.CauseNodeStopped.Remedy(),
	})
	_, err := s.post(ctx, stopPostTimeout, local, 5, text, nil)

	ctx, cancel := context.WithTimeout(ctx, stopNotifyTimeout)
	defer cancel()
	for _, m := range n.opts.Node.Members {
		if m.NodeID != local.Node && m.Role != cluster.Witness {
			// On failure, this node clears the alarm after its restart.
			_, _ = clearStopCall.Request(ctx, n.peers, m.NodeID, clearStopRequest{local})
		}
	}
	if err != nil {
		n.log.Warn("the alarm that this node stops did not reach every destination", "error", err)
	}
}

// clear posts the clears that are due.
func (s *stopAlarms) clear(ctx context.Context) {
	n := s.node
	s.mu.Lock()
	open := maps.Clone(s.open)
	failed := s.failed
	s.mu.Unlock()

	for alarm, progress := range open {
		view := n.coord.View()
		// A node that has just stopped is still named as the leader for a while.
		thirdNodeLeads := view.Leader != alarm.Node && view.Leader != view.NodeID
		leaderIsLive := view.Leading || thirdNodeLeads
		leaderWorks := health.HasWorkingLeader(view) && leaderIsLive && n.coord.Health().StoreFault == ""
		if failed || !leaderWorks || time.Since(progress.lastAttemptAt) < stopClearRetryDelay {
			continue
		}

		text := alert.CauseNodeStopped.Wording().AlarmCleared.Fill(wording.Facts{Node: alarm.Node, Leader: view.Leader})
		accepted, err := s.post(ctx, stopClearTimeout, alarm, 0, text, progress.clearedDestinations)
		if err != nil && progress.lastAttemptAt.IsZero() && ctx.Err() == nil {
			n.log.Warn("the alarm that a node has stopped is not cleared everywhere; retrying", "node", alarm.Node, "error", err)
		}

		progress.clearedDestinations = append(progress.clearedDestinations, accepted...)
		progress.lastAttemptAt = time.Now()
		s.mu.Lock()
		if err == nil && s.open[alarm] == progress { // otherwise it was raised again meanwhile
			delete(s.open, alarm)
		}
		s.mu.Unlock()
	}
}

// post sends the alarm or its clear to the destinations that get it, except those in skip. It
// returns the names of the destinations that accepted it.
func (s *stopAlarms) post(
	ctx context.Context, timeout time.Duration, alarm stopAlarm, severity int, text string, skip []string,
) (accepted []string, err error) {
	n := s.node
	cfg, err := n.settings.Get()
	if err != nil {
		return nil, err
	}

	sender := alarmSender{
		opts:             n.opts,
		publisherMetrics: n.publisherMetrics,
		managementGroup:  n.state.ManagementGroup(),
		clusterName:      cmp.Or(alarm.Cluster, s.clusterName(cfg)),
		sourceNode:       alarm.Node,
	}
	to := slices.DeleteFunc(slices.Clone(cfg.AllDestinations()), func(d settings.Destination) bool {
		return !d.AcceptsSelfEvents() || slices.Contains(skip, d.Name)
	})
	if severity != alarms.SeverityClear {
		to = slices.DeleteFunc(to, func(d settings.Destination) bool { return !d.GetsAlarms() })
	}

	event := alert.SelfEvent{
		Kind:        alarm.kind(),
		Severity:    severity,
		Headline:    alert.CauseNodeStopped.Headline("", alarm.Node),
		Description: text,
	}
	for _, m := range n.opts.Node.Members {
		if m.NodeID != alarm.Node { // a node that has stopped serves no page
			event.PageURL = cmp.Or(event.PageURL, m.Url)
		}
	}

	for i, sendErr := range sender.sendAll(ctx, timeout, cfg, to, event) {
		if sendErr != nil {
			err = errors.Join(err, fmt.Errorf("destination %s: %w", to[i].Name, sendErr))
			continue
		}
		accepted = append(accepted, to[i].Name)
	}
	return accepted, err
}
