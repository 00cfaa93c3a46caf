package mirror

import (
	"context"
	"time"

	"scomconnector/poller/alert"
)

// Rows reach the feeds in chunks. A chunk is full when it reaches either limit.
const (
	maxChunkRows  = 128
	maxChunkBytes = 256 << 10
)

// request is a query to SCOM, with the receivers of its rows.
type request struct {
	alert.Query
	mustQueue bool // the query is Slow, and waits while SCOM works on others of that kind
	// onRow is called for each row, unless it is nil. An error aborts the query.
	onRow func(*alert.Alert) error
	// publish passes on a chunk after the Store has it. It is called with Mirror.mu held.
	publish func(rows []*Row, bytes int)
	// isFull reports whether the query must wait for its feeds. It is called with Mirror.mu held, and
	// again after each signal of drained.
	isFull  func() bool
	drained <-chan struct{}
}

// result describes a query that has ended.
type result struct {
	alert.Response
	number queryNumber
	took   time.Duration // time that SCOM has spent, without waits for feeds
}

// query sends the request. Even after an error, the rows so far are valid, and have been published.
func (m *Mirror) query(ctx context.Context, req request) (res result, err error) {
	if req.Slow {
		if !m.Budget.beginSlow(ctx, req.mustQueue) {
			return result{}, ctx.Err()
		}
		defer m.Budget.endSlow()
	}
	res.number = m.store.beginQuery()
	defer m.store.endQuery(res.number)

	var (
		rows   packer
		chunk  []*Row
		bytes  int
		waited time.Duration
	)
	flush := func() {
		m.mu.Lock() // also for the Store, so that no sweep overtakes these rows
		defer m.mu.Unlock()
		m.store.put(chunk, res.number)
		req.publish(chunk, bytes)
		chunk = nil
		bytes = 0
	}

	began := time.Now()
	res.Response, err = m.Source.Poll(ctx, req.Query, func(row alert.Row) error {
		if row.Alert != nil && req.onRow != nil {
			if err := req.onRow(row.Alert); err != nil {
				return err
			}
		}
		packed := rows.pack(row)
		chunk = append(chunk, packed)
		bytes += packed.size()
		if len(chunk) < maxChunkRows && bytes < maxChunkBytes {
			return nil
		}
		flush()
		waited += m.awaitFeeds(ctx, req)
		return ctx.Err()
	})
	if len(chunk) > 0 {
		flush()
	}
	res.took = max(time.Since(began)-waited-res.Preparation, 0)
	m.OnQuery(ctx, err, res.took)
	return res, err
}

// awaitFeeds blocks while the request isFull, and returns for how long. SCOM does not work on the
// query meanwhile, so other slow queries may begin.
func (m *Mirror) awaitFeeds(ctx context.Context, req request) time.Duration {
	isFull := func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return req.isFull != nil && req.isFull()
	}
	if !isFull() {
		return 0
	}

	if req.Slow {
		m.Budget.endSlow()
		defer m.Budget.beginSlow(ctx, false)
	}
	began := time.Now()
	for ctx.Err() == nil && isFull() {
		select {
		case <-req.drained:
		case <-ctx.Done():
		}
	}
	return time.Since(began)
}
