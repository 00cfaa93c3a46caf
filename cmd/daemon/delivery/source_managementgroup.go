package delivery

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
)

// managementGroupSource is the outermost source of a mirror. Before the first query, it makes the
// cluster agree on the name of the management group (the SCOM installation). That name is part of
// every alert's key at the destination, and may have to be queried from SCOM.
//
// This step is part of a poll so that a SCOM that is down from the first day on is an outage like
// any other: the polls back off, and the outage is counted, displayed, and reported to the
// destination.
type managementGroupSource struct {
	mirror.Source
	agree      func(context.Context) error // commits the name, if necessary
	hasAgreed  atomic.Bool                 // the replicated state has the name
	log        hclog.Logger
	onResponse func() // is called after each successful query
}

// Poll makes sure that the management group's name is known, and then runs the query.
func (s *managementGroupSource) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	if err := s.ensureAgreement(ctx); err != nil {
		return alert.Response{}, err
	}
	began := time.Now()
	response, err := s.Source.Poll(ctx, q, row)
	if s.log.IsDebug() {
		s.logQuery(q, response, err, time.Since(began))
	}
	if err == nil {
		s.onResponse()
	}
	return response, err
}

// ensureAgreement returns an alert.Fault if the name cannot be determined, so that this counts as a failed poll.
func (s *managementGroupSource) ensureAgreement(ctx context.Context) error {
	if s.hasAgreed.Load() {
		return nil
	}
	err := s.agree(ctx)
	if err == nil {
		s.hasAgreed.Store(true)
	}
	if _, isFault := alert.FaultOf(err); err == nil || isFault || ctx.Err() != nil {
		return err
	}
	return &alert.Fault{Class: alert.FaultTransport, Console: "(any)", AllConsolesFailed: true, Err: err}
}

// logQuery logs one query at level DEBUG.
func (s *managementGroupSource) logQuery(q alert.Query, response alert.Response, err error, took time.Duration) {
	args := []any{"took", took.Round(time.Millisecond).String()}
	if q.From != 0 {
		args = append(args, "from", q.From.String())
	}
	if q.To != 0 {
		args = append(args, "to", q.To.String())
	}
	if q.Open {
		args = append(args, "open", true)
	}
	if len(q.IDs) > 0 {
		args = append(args, "ids", len(q.IDs))
	}
	if err != nil {
		s.log.Debug("SCOM query failed", append(args, "error", err)...)
		return
	}
	s.log.Debug("queried SCOM", append(args, "console", response.Console, "rows", response.Rows, "bytes", response.Bytes)...)
}
