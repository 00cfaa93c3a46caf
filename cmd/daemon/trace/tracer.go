package trace

import (
	"context"
	"fmt"
	"io"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/daemon/trace/explain"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/mirror"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
	"scomconnector/publisher/normalise"
)

const (
	// maxSearches limits concurrent searches, and searchTimeout the time that each may spend on the
	// record.
	maxSearches   = 2
	searchTimeout = 2 * time.Second
	// maxPendingCloses limits the pending close requests that a search considers, oldest first.
	maxPendingCloses = 1000
)

var errRecordOff = fmt.Errorf("%w: RecordDays is 0 in its node.json", api.ErrNoRecord)

// Delivery gives access to the pipelines and the SCOM connection, which exist while this node
// leads. It must be safe for concurrent use.
type Delivery interface {
	// AcquirePipelines returns the pipelines that run on this node. Their clients stay open until
	// done is called.
	AcquirePipelines() (all []*pipeline.Pipeline, done func())
	// SCOMClient returns the leader's connection to SCOM, or why it must not be used now.
	SCOMClient() (*scom.Client, error)
	// AlertSource returns that connection as the pipelines use it, with the same hosts in the
	// alerts.
	AlertSource() (mirror.Source, error)
}

// Tracer serves searches from the Recorder's data and from the running pipelines. It implements
// api.Records. It is separate from the Recorder because it depends on the pipelines, which depend
// on the Recorder.
type Tracer struct {
	*Recorder
	settings     *settings.Current
	mutes        *mute.Store
	delivery     Delivery
	status       func() v1.Status
	searches     chan struct{} // semaphore of size maxSearches
	journalReads chan struct{} // semaphore of the same size
	alertLookups lookupCache
	// ruleLookups has its own rate limit, so that it cannot crowd out the lookup of an alert that
	// the record lacks.
	ruleLookups lookupCache
}

// NewTracer returns the node's Tracer, and serves the other nodes' calls. status returns the
// node's status.
func NewTracer(
	r *Recorder, inUse *settings.Current, mutes *mute.Store, delivery Delivery, status func() v1.Status,
) *Tracer {
	t := &Tracer{
		Recorder: r, settings: inUse, mutes: mutes, delivery: delivery, status: status,
		searches: make(chan struct{}, maxSearches), journalReads: make(chan struct{}, maxSearches),
	}
	unrecordedCall.Serve(r.Peers, func(_ context.Context, req unrecordedRequest) (unrecordedState, error) {
		return t.localUnrecorded(req.Words), nil
	})
	lookupCall.Serve(r.Peers, func(ctx context.Context, req lookupRequest) (explain.LookupResult, error) {
		return t.serveLookup(ctx, req), nil
	})
	return t
}

// Trace implements api.Records.
func (t *Tracer) Trace(ctx context.Context, q v1.TraceQuery) (v1.Trace, error) {
	if err := t.checkKeepsRecord(); err != nil {
		return v1.Trace{}, err
	}
	query, err := explain.ParseQuery(q, time.Now(), time.Local)
	if err != nil {
		return v1.Trace{}, fmt.Errorf("%w: %w", api.ErrInvalidQuery, err)
	}

	select {
	case t.searches <- struct{}{}:
		defer func() { <-t.searches }()
	default:
		return v1.Trace{}, api.ErrTooManySearches
	}

	inputs := t.traceInputs(ctx)
	inputs.LiveState = t.gatherLiveState(ctx, query.Words())
	searchCtx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	return explain.Explain(query, inputs, func(q record.Query) record.SearchResult { return t.record.Search(searchCtx, q) }), nil
}

func (t *Tracer) checkKeepsRecord() error {
	switch {
	case t.Node.Role == cluster.Witness:
		return fmt.Errorf("%w because it is a witness. Use %s", api.ErrNoRecord, human.List(t.Node.LeaderCandidates(), "or"))
	case t.record == nil:
		return errRecordOff
	}
	return nil
}

// Title returns an alert's name, host and object, and serves as a health.Titles. It prefers the
// record's cache, which has SCOM's values regardless of the Mapping. Otherwise it parses stored,
// which is SCOM's row if isRow and else the event. A name or host is then missing if a webhook's
// Mapping has combined it with another field.
func (t *Tracer) Title(pipeline string, id alert.ID, stored io.Reader, isRow bool) (name, host, object string) {
	if name, host, object, known := t.cache.Title(id); known {
		return name, host, object
	}
	if isRow {
		name, host, object = normalise.ReadRowTitle(stored)
	} else if cfg, err := t.settings.Get(); err == nil {
		for _, d := range cfg.Pipelines() {
			if d.Pipeline() == pipeline {
				name, host, object = d.Shape().ReadTitle(stored, d.Mapping)
			}
		}
	}
	return human.Clip(name, alert.MaxTitleLength), human.Clip(host, alert.MaxTitleLength), human.Clip(object,
		alert.MaxTitleLength)
}
