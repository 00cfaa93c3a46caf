package daemon

import (
	"context"
	"slices"
	"time"

	"scomconnector/api/senders"
	"scomconnector/poller/kit/retry"
)

const rejectedClosesFileName = "refused-closes.json"

// persistRejectedCloses saves the rejected close requests for the next process, until ctx ends. A
// single node has no peer to copy them from. Any client can cause a rejection, so the file is
// written at most once a second.
func (n *node) persistRejectedCloses(ctx context.Context) {
	file := n.dataFile(rejectedClosesFileName)
	if file == "" {
		return
	}

	var saved []senders.Request
	if err := file.Read(&saved); err != nil {
		n.log.Warn("the close requests that were refused before this start are unknown; look for them in the audit log",
			"error", err)
		saved = nil
		_ = file.Write(nil, 0) // otherwise the next start warns again
	}

	if !n.awaitLeader(ctx) {
		return
	}
	// Merge drops the requests for alerts that are not open, and only the leader is sure to have
	// applied its log. A follower may therefore drop a rejection, and later copies it from another
	// node.
	n.senders.Merge(senders.Snapshot{Requests: saved}, time.Now())

	warned := false
	for running := true; running; {
		running = retry.Sleep(ctx, time.Second) // runs once more after ctx ends, to save the last rejections
		requests := n.senders.RequestsToSave(saved)
		if slices.Equal(requests, saved) {
			continue
		}
		if err := file.Write(requests, len(requests)); err == nil {
			saved = requests
			warned = false
		} else if !warned {
			warned = true
			n.log.Warn("the refused close requests cannot be saved, so the status may lack them after a restart", "error", err)
		}
	}
}

// awaitLeader reports whether this node has begun to lead, or to follow another one, before ctx ended.
func (n *node) awaitLeader(ctx context.Context) bool {
	for range retry.Every(ctx, 50*time.Millisecond) {
		view := n.coord.View()
		isFollower := view.Leader != "" && view.Leader != view.NodeID
		if view.Leading || isFollower {
			return true
		}
	}
	return false
}
