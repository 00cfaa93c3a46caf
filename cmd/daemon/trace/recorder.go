package trace

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/trace/history"
	"scomconnector/cmd/daemon/trace/journal"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/writeback"
)

// Config holds the dependencies of a Recorder.
type Config struct {
	Node     *settings.Node
	Dir      string // holds the record and the history; if empty, there is no record and the history is in memory
	Cluster  rpc.Cluster
	Peers    *rpc.Peers
	Settings *settings.Current
	Log      hclog.Logger
}

// Recorder writes one node's record and history, and keeps copies of those of the other nodes. It
// is safe for concurrent use, and the methods that write never wait for the disk.
type Recorder struct {
	Config
	Journal *journal.Journal // nil if the node keeps no record

	state         *state.State
	cache         *record.Cache             // prevents duplicate entries, and holds titles
	record        *record.Record            // nil if the node keeps no record
	records       map[string]*record.Record // all that are copied between nodes, by name
	history       *history.Store            // kept on a witness too
	copies        copyProgress
	ownFilters    ownFilters
	historyCache  historyCache
	observations  chan observation // from Observe to journalCluster
	hasNewActions atomic.Bool      // another node's actions have been copied
	lastLed       time.Time        // the last minute in which an earlier process of this node led
}

// New opens the record and the history, and serves them to the other nodes.
func New(cfg Config) *Recorder {
	r := &Recorder{Config: cfg, state: cfg.Cluster.View().State, cache: record.NewCache(), observations: make(chan observation, 1)}
	node := cfg.Node

	historyDir := ""
	if cfg.Dir != "" {
		historyDir = filepath.Join(cfg.Dir, "minutes")
	}
	if cfg.Dir != "" && node.RecordDays > 0 && node.Role != cluster.Witness {
		stored := record.Config{
			Dir:       cfg.Dir,
			Node:      node.NodeID,
			Retention: time.Duration(node.RecordDays) * 24 * time.Hour,
			MaxBytes:  int64(node.RecordMB) << 20,
			Cache:     r.cache,
			Log:       cfg.Log.Named("record"),
			DiskFull:  r.diskSpaceWarning,
		}
		r.record = record.Open(stored)
		r.Journal = journal.Open(stored)
		r.records = r.Journal.Shelves()
		r.records["trace"] = r.record // it is copied last, because of its name
	}
	r.history = history.Open(historyDir, node.NodeID, cfg.Log.Named("history"))
	r.lastLed = r.history.LastLed(time.Now())

	recordsCall.Serve(cfg.Peers, r.serveRecords)
	historyCall.Serve(cfg.Peers, r.serveHistory)
	return r
}

// Run writes to disk and copies from the other nodes until ctx is done.
func (r *Recorder) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, run := range []func(context.Context){r.copyRecords, r.history.Run, r.copyHistories} {
		wg.Go(func() { run(ctx) })
	}
	// The records stop last, so that they get the end of this node's term.
	recordsCtx, stopRecords := context.WithCancel(context.WithoutCancel(ctx))
	for _, rec := range r.records {
		wg.Go(func() { rec.Run(recordsCtx) })
	}
	r.journalCluster(ctx)
	stopRecords()
	wg.Wait()
}

// diskSpaceWarning returns a warning if this node's disk is nearly full, and otherwise "".
func (r *Recorder) diskSpaceWarning() string {
	self, _ := r.Cluster.View().Member(r.Node.NodeID)
	return self.SpaceWarning
}

// Warnings returns a warning while the record cannot be written. Delivery is not affected.
func (r *Recorder) Warnings() []string {
	var fault record.Fault
	for _, name := range slices.Sorted(maps.Keys(r.records)) {
		if other := r.records[name].Fault(); other.Err != nil {
			fault = other
		}
	}
	if fault.Err == nil {
		return nil
	}
	return []string{fmt.Sprintf("The record of alerts cannot be written (%v): alerts since %s cannot be searched.",
		fault.Err, fault.Since.Format("15:04 UTC"))}
}

// Titles returns the names, hosts and objects of alerts, for pipeline.Deps. It also searches the
// copies of the other nodes' records.
func (r *Recorder) Titles(ctx context.Context, ids map[alert.ID]bool) map[alert.ID]alert.Facts {
	return r.record.Titles(ctx, ids)
}

// RecordNoLeader records a period without a leader, and its reason.
func (r *Recorder) RecordNoLeader(from, to time.Time, why string) {
	r.record.Append(record.Entry{Change: alert.Change{
		Version: alert.Version{LastModified: alert.MillisOf(from)},
		Outcome: alert.OutcomeNoLeader,
		At:      alert.MillisOf(to),
		Detail:  why,
	}})
}

// PrepareSettlements builds the entries for close requests that have a result, while the requests
// are still in the outbox. The caller commits the results, and then calls write to record them.
func (r *Recorder) PrepareSettlements(results []writeback.RequestResult) (write func()) {
	var entries []record.Entry
	var journalled []journal.Entry
	titles := map[alert.ID]alert.Facts{} // an alert is read only for the first of several equal requests
	for _, result := range results {
		if result.Alert != nil {
			titles[result.Alert.ID] = factsOf(result.Alert)
		}
	}
	for _, result := range results {
		request, known := r.state.PendingRequest(result.ID)
		// SyncBack repeats a close that was skipped for an unhealthy monitor.
		if skipped, repeated := r.state.CompletedRequest(result.ID); repeated {
			request = skipped.Request
		} else if !known {
			continue
		}

		e := requestEntry(request)
		e.Outcome = alert.OutcomeClosed
		e.At = alert.MillisOf(time.Now())
		e.Detail = result.Reason
		e.Written = result.Outcome == writeback.RequestDone
		e.WriteUnneeded = result.Outcome == writeback.RequestAlreadyDone
		if result.Outcome == writeback.RequestRejected {
			e.Outcome = alert.OutcomeCloseRejected
		}
		entries = append(entries, e)
		if !request.KeepState {
			journalled = append(journalled, journal.RequestEntry(request, result, titles[request.Alert], r.destinationsWith(request.Alert)))
		}
	}
	return func() {
		for _, e := range entries {
			r.record.Append(e)
		}
		for _, e := range journalled {
			r.Journal.Add(e)
		}
	}
}

// destinationsWith returns the destinations that have an alert, or hold it back.
func (r *Recorder) destinationsWith(id alert.ID) (names []string) {
	for _, p := range r.state.Pipelines() {
		if entry := r.state.Entry(p.Name, id); entry.Last.Exists() || entry.Baseline.HeldBy != 0 {
			_, name, _ := strings.Cut(p.Name, "/")
			names = append(names, name)
		}
	}
	return names
}

// requestEntry describes a close request that has no result yet.
func requestEntry(r state.CloseRequest) record.Entry {
	at := alert.MillisOf(r.At)
	return record.Entry{
		Change: alert.Change{
			Version: alert.Version{ID: r.Alert, State: r.State},
			Facts:   alert.Facts{ChangedBy: r.From, ReadAt: at},
			At:      at,
		},
		FieldsOnly: r.KeepState,
	}
}
