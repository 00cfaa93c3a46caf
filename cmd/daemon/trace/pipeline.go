package trace

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/pipeline"
	"scomconnector/publisher/normalise"
)

// PipelineRecorder writes one pipeline's changes to the record and the history.
type PipelineRecorder struct {
	recorder        *Recorder
	pipeline        string
	destination     string
	audience        decide.Audience
	settingsVersion atomic.Uint64
	// filterVersion is the version of the settings that the pipeline started with. Later versions have
	// the same Filter, because another Filter starts another pipeline.
	filterVersion uint64
	// ownFilterVersion is like filterVersion, but stays if only the GlobalFilter has changed since.
	ownFilterVersion uint64
	// carriesEvents is true for a pipeline of SCOM's events. The history does not count those,
	// since a day's backlog of events is not late.
	carriesEvents bool
	createdAt     time.Time
	// firstReadDone caches the pipeline's Started flag, to avoid reading the state for each alert.
	firstReadDone atomic.Bool
	reconciled    atomic.Bool
}

// ForPipeline returns the recorder for a pipeline that starts now, under the given version of the
// settings.
func (r *Recorder) ForPipeline(d settings.Destination, version uint64) *PipelineRecorder {
	p := &PipelineRecorder{
		recorder:         r,
		pipeline:         d.Pipeline(),
		destination:      d.Name,
		audience:         d.LifeCycle().Audience,
		carriesEvents:    d.Stream == settings.StreamEvents,
		createdAt:        time.Now(),
		filterVersion:    version,
		ownFilterVersion: r.ownFilters.versionOf(d, version),
	}
	p.SetSettingsVersion(version)
	return p
}

// ownFilters remembers since which version of the settings each pipeline has had its Filter and
// Computers. The zero value is ready to use.
type ownFilters struct {
	mu         sync.Mutex
	byPipeline map[string]ownFilter
}

type ownFilter struct {
	text    string
	version uint64
}

// versionOf returns the version of the settings since which the destination has had its Filter and
// Computers. If they are new, it remembers and returns current.
func (f *ownFilters) versionOf(d settings.Destination, current uint64) uint64 {
	d.GlobalFilter = ""
	f.mu.Lock()
	defer f.mu.Unlock()
	if last, known := f.byPipeline[d.Pipeline()]; known && last.text == d.SelectionText() {
		return last.version
	}
	if f.byPipeline == nil {
		f.byPipeline = map[string]ownFilter{}
	}
	f.byPipeline[d.Pipeline()] = ownFilter{text: d.SelectionText(), version: current}
	return current
}

// SetSettingsVersion sets the version of the settings that is stored with further entries.
func (p *PipelineRecorder) SetSettingsVersion(version uint64) { p.settingsVersion.Store(version) }

// Record returns the pipeline.Record for the pipeline. If the node keeps no record, the result only
// counts deliveries for the history, and is nil for a pipeline of events.
func (p *PipelineRecorder) Record() pipeline.Record {
	switch {
	case p.recorder.record != nil:
		return p
	case p.carriesEvents:
		return nil
	}
	return countingRecord{p}
}

// countingRecord is a pipeline.Record that feeds only the history. It saves the cost of extracting
// each alert's facts.
type countingRecord struct{ recorder *PipelineRecorder }

func (countingRecord) Facts(*alert.Alert) alert.Facts  { return alert.Facts{} }
func (c countingRecord) AddChange(change alert.Change) { c.recorder.count(&change) }

// Facts implements pipeline.Record.
func (p *PipelineRecorder) Facts(a *alert.Alert) alert.Facts { return factsOf(a) }

func factsOf(a *alert.Alert) alert.Facts {
	if a.LogEntry != nil {
		return alert.Facts{
			Host: normalise.HostOf(a), Name: normalise.EventName(a.LogEntry), ChangedBy: a.LogEntry.User, Severity: a.Severity,
			Object: normalise.ObjectOf(a), RaisedAt: alert.MillisOf(a.LogEntry.Generated),
		}
	}
	return alert.Facts{
		Host:           normalise.HostOf(a),
		Name:           a.Name,
		ChangedBy:      a.LastModifiedBy,
		Severity:       a.Severity,
		Priority:       a.Priority,
		InMaintenance:  a.InMaintenance,
		Object:         normalise.ObjectOf(a),
		RepeatCount:    a.RepeatCount,
		RaisedAt:       alert.MillisOf(a.TimeAdded),
		IsMonitorAlert: a.IsMonitorAlert,
	}
}

// AddChange implements pipeline.Record.
func (p *PipelineRecorder) AddChange(c alert.Change) {
	if isAlarm(&c) {
		p.recorder.Journal.AddChange(p.destination, p.audience, &c)
		return
	}
	if !p.carriesEvents {
		p.count(&c)
	}
	p.recorder.cache.KeepTitle(&c)
	e := record.Entry{Change: c, Pipeline: p.pipeline, SettingsVersion: p.settingsVersion.Load()}
	if p.recorder.cache.MarkIfNew(&e) {
		p.recorder.record.Append(e)
		p.recorder.Journal.AddChange(p.destination, p.audience, &c)
	}
}

func isAlarm(c *alert.Change) bool { return c.Outcome == alert.OutcomeDelivered && c.ID.IsZero() }

// HasReconciled reports whether the pipeline has read all open alerts in a reconcile.
func (p *PipelineRecorder) HasReconciled() bool { return p.reconciled.Load() }

// count adds the change to the history if it is a delivery, and then sets its InFirstRead. A
// reminder or an alarm does not count, nor does a close that got HTTP 404. count also sets reconciled when the
// change marks the end of a reconcile.
func (p *PipelineRecorder) count(c *alert.Change) {
	if c.Outcome == alert.OutcomeReconciled {
		p.reconciled.Store(true)
	}
	if c.Outcome != alert.OutcomeDelivered || c.Status == http.StatusNotFound || c.Reminder || isAlarm(c) {
		return
	}

	// The delay counts from the change in SCOM, even after the send command or a rewind.
	delay := c.Delay
	c.InFirstRead = p.inFirstRead(c)
	if c.Vanished || c.InFirstRead { // a vanished alert carries the time of its last change, not that of its close
		delay = 0
	}
	p.recorder.history.CountDelivered(c.LastModified.Time(), delay)
}

// inFirstRead reports whether the change predates the pipeline and is part of its very first read.
// Such a change is not late, however old it is.
func (p *PipelineRecorder) inFirstRead(c *alert.Change) bool {
	if !p.firstReadDone.Load() {
		p.firstReadDone.Store(p.recorder.state.HasStarted(p.pipeline))
	}
	return !p.firstReadDone.Load() && c.LastModified < alert.MillisOf(p.createdAt)
}

// RecordFiltered records that the Filter excludes an alert. It normally writes one entry for each
// change and filterVersion.
func (p *PipelineRecorder) RecordFiltered(a *alert.Alert, selection *normalise.Normaliser) {
	isNewFor := func(settingsVersion uint64) bool {
		return p.recorder.cache.MarkSeen(a.Version(), alert.OutcomeFiltered, p.pipeline, settingsVersion)
	}
	// The reason in an earlier entry still holds if the destination's own keys exclude the alert.
	version := p.filterVersion
	if p.ownFilterVersion != version && selection.ExcludesWithoutGlobalFilter(a) {
		version = p.ownFilterVersion
	}
	if !isNewFor(version) {
		return
	}

	// Without a record, the previous leader's counts are unknown, so only new changes are counted.
	// The record has an entry for each version of the settings, but the history counts a change once.
	mayCount := p.recorder.record != nil || a.LastModified.After(p.createdAt)
	if !p.carriesEvents && mayCount && isNewFor(0) {
		p.recorder.history.CountFiltered()
	}
	if p.recorder.record == nil {
		return
	}

	lines := lists.Map(selection.WhyFiltered(a), normalise.FailedCondition.Text)
	at := alert.MillisOf(time.Now())
	facts := p.Facts(a)
	facts.ReadAt = at
	p.recorder.record.Append(record.Entry{
		Change: alert.Change{
			Version: a.Version(),
			Facts:   facts,
			Outcome: alert.OutcomeFiltered,
			At:      at,
			Delay:   max(at.Sub(alert.MillisOf(a.LastModified)), 0),
		},
		Pipeline:        p.pipeline,
		SettingsVersion: p.settingsVersion.Load(),
		FilterReason:    strings.Join(lines, "\n"),
	})
}

// RecordSendRequest records an operator's request to send an alert. It normally writes one entry
// for each request, because a new leader finds the earlier entry in its copy of the record.
func (p *PipelineRecorder) RecordSendRequest(request state.SendRequest) {
	version := alert.Version{ID: request.Alert, LastModified: alert.MillisOf(request.At)}
	if p.recorder.cache.MarkSeen(version, alert.OutcomeSendRequested, p.pipeline, 0) {
		change := alert.Change{
			Version: version,
			Facts:   alert.Facts{ChangedBy: request.From},
			Outcome: alert.OutcomeSendRequested,
			At:      alert.MillisOf(time.Now()),
		}
		p.recorder.record.Append(record.Entry{Change: change, Pipeline: p.pipeline})
		p.recorder.Journal.AddChange(p.destination, p.audience, &change)
	}
}
