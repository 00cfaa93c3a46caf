package record

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
)

// Query selects entries. A zero From or To leaves that side of the time range open.
type Query struct {
	// Words must each occur in the host, name or object, or with 8 or more digits in the alert ID.
	// Case is ignored, and * matches any text.
	Words    []string
	From, To alert.Millis
	Outcomes []alert.Outcome // empty means any outcome
	// MinDelay, if set, selects entries that were decided more than this long after their change.
	MinDelay time.Duration
	// IncludeNotFound adds to Outcomes the closes of alerts that a destination did not have.
	IncludeNotFound bool
	// OnlyOpen skips an alert if the search finds an entry that resolves or closes it, so that
	// ended alerts do not use up maxAlerts. Alerts in the result may still have ended: check their
	// Entries.
	OnlyOpen bool
	// Where, if set, must report true for an entry too. It must not use FilterReason.
	Where func(*Entry) bool
	// ExtraIDs are alerts to include in the result even if no entry matches.
	ExtraIDs []alert.ID
}

// maxAlerts limits the alerts in one result.
const maxAlerts = 500

// SearchResult is the result of a Query.
type SearchResult struct {
	Alerts    []Alert // the newest match first
	Truncated bool    // more than maxAlerts alerts match
	Outages   []Entry // oldest first
	// StoppedAt is how far back the search got before it ran out of time or reached a limit on
	// memory. It is zero otherwise, even if the result is Truncated.
	StoppedAt alert.Millis
	// CorruptBlocks counts the blocks that could not be read.
	CorruptBlocks int
	Coverage      Coverage
}

// Coverage describes the nodes and the period that a record covers.
type Coverage struct {
	Nodes   []string // the nodes that have entries
	Since   time.Time
	Until   time.Time
	LastGap Entry // the newest marker with OutcomeGap; zero if there is none
}

// Alert holds the entries of one alert.
type Alert struct {
	ID      alert.ID
	Entries []Entry // oldest first
	Match   Entry   // the newest entry that matches the Query; zero if the alert is only in ExtraIDs
}

// maxResultEntries limits a result to about 75 MB, or twice that if the matches alone reach it. An
// alert that repeats each second has a million entries in two weeks.
const maxResultEntries = 100_000

// matchTimeout limits the first pass of a search, which finds the matching alerts. A second pass
// collects their other entries.
const matchTimeout = 1300 * time.Millisecond

// Search returns the alerts that match q, each with all its entries. It returns a partial result if
// it runs out of time or reaches a limit.
func (r *Record) Search(ctx context.Context, q Query) SearchResult {
	var result SearchResult
	collected := collector{
		result:        &result,
		indexByID:     map[alert.ID]int{},
		added:         map[entryKey]struct{}{},
		addedPerBlock: map[blockKey]int{},
	}
	for _, id := range q.ExtraIDs {
		if _, duplicate := collected.indexByID[id]; !duplicate {
			collected.indexByID[id] = len(result.Alerts)
			result.Alerts = append(result.Alerts, Alert{ID: id})
		}
	}

	ended := endedAlerts{}
	matchCtx, stop := context.WithTimeout(ctx, matchTimeout)
	defer stop()
	result.StoppedAt, result.CorruptBlocks = r.scan(matchCtx, &q, func(e *Entry) bool {
		if q.OnlyOpen && ended.observe(e) {
			if len(ended) >= maxEndedAlerts {
				collected.limitReachedAt = e.At
			}
			return collected.limitReachedAt == 0
		}
		if !q.selects(e) {
			return true
		}
		i, known := collected.indexByID[e.ID]
		switch {
		case known && e.At > result.Alerts[i].Match.At:
			result.Alerts[i].Match = *e
		case !known && len(result.Alerts) < maxAlerts:
			i = len(result.Alerts)
			collected.indexByID[e.ID] = i
			result.Alerts = append(result.Alerts, Alert{ID: e.ID, Match: *e})
		case !known:
			result.Truncated = true
			return false
		}
		collected.add(i, e)
		if collected.size >= maxResultEntries {
			collected.limitReachedAt = e.At
		}
		return collected.limitReachedAt == 0
	})

	result.StoppedAt = max(result.StoppedAt, collected.limitReachedAt)
	r.addRemainingEntries(ctx, &collected)
	slices.SortStableFunc(result.Alerts, func(a, b Alert) int { return cmp.Compare(b.Match.At, a.Match.At) })
	return result
}

// neededOutcomes returns the outcomes of the entries that a search must see, or nil for all.
func (q *Query) neededOutcomes() []alert.Outcome {
	switch {
	case q.OnlyOpen: // an entry with any outcome can end an alert
		return nil
	case q.IncludeNotFound && len(q.Outcomes) > 0:
		return append([]alert.Outcome{alert.OutcomeDelivered}, q.Outcomes...)
	}
	return q.Outcomes
}

// selects applies the conditions of a query that scan does not check.
func (q *Query) selects(e *Entry) bool {
	isWantedNotFound := q.IncludeNotFound && e.IsNotFound()
	hasOutcome := len(q.Outcomes) == 0 || slices.Contains(q.Outcomes, e.Outcome) || isWantedNotFound
	hasDelay := q.MinDelay <= 0 || e.Delay > q.MinDelay
	if e.ID.IsZero() || !hasOutcome || !hasDelay || !q.matchesWildcards(e) {
		return false
	}
	part := *e
	for part.Pipeline = range strings.SplitSeq(e.Pipeline, listSeparator) {
		if q.Where == nil || q.Where(&part) {
			return true
		}
	}
	return false
}

// maxEndedAlerts limits the ended alerts that a search remembers to about 25 MB.
const maxEndedAlerts = 500_000

// endedAlerts maps each resolved or closed alert to the time of its last change.
type endedAlerts map[alert.ID]alert.Millis

// observe reports whether the entry ends its alert or precedes a known end. It remembers each end.
func (ended endedAlerts) observe(e *Entry) bool {
	last, known := ended[e.ID]
	if e.State >= alert.StateResolved {
		ended[e.ID] = max(last, e.LastModified)
		return true
	}
	return known && e.LastModified <= last
}

// collector accumulates the result of a search without duplicates.
type collector struct {
	result        *SearchResult
	indexByID     map[alert.ID]int // positions in result.Alerts
	added         map[entryKey]struct{}
	addedPerBlock map[blockKey]int
	size          int // of the result, in entries
	// limitReachedAt is how far back the search got before it reached a limit on memory, or zero.
	limitReachedAt alert.Millis
}

type entryKey struct {
	node   string
	number uint64
}

// blockKey identifies a block by its node and the number of its first entry.
type blockKey entryKey

func (c *collector) add(i int, e *Entry) {
	key := entryKey{node: e.Node, number: e.Number}
	if _, duplicate := c.added[key]; !duplicate {
		c.added[key] = struct{}{}
		c.result.Alerts[i].Entries = e.appendForEachPipeline(c.result.Alerts[i].Entries)
		c.size += e.pipelineCount()
		c.addedPerBlock[blockKey{node: e.Node, number: e.blockFirst}]++
	}
}

// addRemainingEntries adds the other entries of the alerts that were found, and the outages. It
// decodes only the blocks that have entries which the search has not seen.
func (r *Record) addRemainingEntries(ctx context.Context, c *collector) {
	result := c.result
	result.Coverage = r.coverage()
	beginnings := map[string]Entry{} // the oldest OutcomeRecordBegan of each node so far
	limit := maxResultEntries
	if c.limitReachedAt != 0 { // the matches have used up the limit, so allow as much again
		limit *= 2
	}

	var decoder blockDecoder
	for _, src := range r.sources(0, 0) {
		if ctx.Err() != nil || src.to < c.limitReachedAt || c.size >= limit {
			result.StoppedAt = max(result.StoppedAt, cmp.Or(src.to, 1))
			break
		}
		rest, markers, err := r.readRemaining(&decoder, &src, c)
		if err != nil {
			if fileExists(src.path) {
				result.CorruptBlocks = max(result.CorruptBlocks, 1) // scan counts only the blocks in the query's time range
			} else { // pruned in the meantime
				result.StoppedAt = max(result.StoppedAt, src.to)
			}
			continue
		}
		for i := range rest {
			if at, wanted := c.indexByID[rest[i].ID]; wanted {
				c.add(at, &rest[i])
			}
		}
		if began, known := beginnings[src.node]; known && src.to < began.At { // the node has lost an earlier log
			began.Detail = gapAfterReset
			result.Coverage.addGap(&began)
		}
		for i := range markers {
			switch e := &markers[i]; {
			case e.IsOutage():
				result.Outages = append(result.Outages, *e)
			case e.Outcome == alert.OutcomeGap:
				result.Coverage.addGap(e)
			case e.Outcome == alert.OutcomeRecordBegan:
				beginnings[src.node] = *e
			}
		}
	}

	older := func(a, b Entry) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Number, b.Number)) }
	for i := range result.Alerts {
		slices.SortStableFunc(result.Alerts[i].Entries, older)
	}
	slices.SortStableFunc(result.Outages, older)
}

// readRemaining returns a source's markers, and its entries about the collected alerts. For a
// block, it omits those entries if the collector already has all of them.
func (r *Record) readRemaining(decoder *blockDecoder, src *entrySource, c *collector) (rest, markers []Entry, err error) {
	if src.tail != nil {
		for i := range src.tail {
			e := src.tail[i]
			e.Node = src.node
			if _, wanted := c.indexByID[e.ID]; wanted {
				rest = append(rest, e)
			} else if e.ID.IsZero() {
				markers = append(markers, e)
			}
		}
		return rest, markers, nil
	}

	b, err := decoder.readBlock(src)
	if err != nil {
		return nil, nil, err
	}
	cachedMarkers := src.markers.Load()
	ids := alertIDBytes(&src.blockHeader, b)
	hits, hasMarkers := c.countHits(ids)
	hasAllHits := hits == c.addedPerBlock[blockKey{node: src.node, number: src.first}]
	needsMarkers := hasMarkers && cachedMarkers == nil
	if hasAllHits && !needsMarkers {
		return nil, cachedMarkers.entries(), nil
	}

	if err := decoder.readColumns(&src.blockHeader, b); err != nil {
		return nil, nil, err
	}
	entries, err := decoder.decodeEntries(&src.blockHeader, b, func(i int, _ textRow) bool {
		id := alert.ID(ids[i*len(alert.ID{}):])
		_, wanted := c.indexByID[id]
		isMissing := wanted && !hasAllHits
		return isMissing || id.IsZero()
	})
	if err != nil {
		return nil, nil, err
	}

	fresh := &markerList{}
	for i := range entries {
		e := &entries[i]
		e.Node = src.node
		e.blockFirst = src.first
		if e.ID.IsZero() {
			fresh.list = append(fresh.list, *e)
		} else {
			rest = append(rest, *e)
		}
	}
	src.markers.Store(fresh)
	return rest, fresh.list, nil
}

// countHits counts the concatenated IDs that belong to collected alerts, and reports whether one is
// a marker's.
func (c *collector) countHits(ids []byte) (hits int, hasMarkers bool) {
	var previous alert.ID
	wanted := false
	for raw := range slices.Chunk(ids, len(alert.ID{})) {
		id := alert.ID(raw)
		if id != previous { // the entries of all destinations about one change are often adjacent
			_, wanted = c.indexByID[id]
			previous = id
		}
		if wanted {
			hits++
		} else if id.IsZero() {
			hasMarkers = true
		}
	}
	return hits, hasMarkers
}

// markerList caches a block's markers, the entries that are not about an alert. Every search needs
// them, and they are few.
type markerList struct{ list []Entry }

func (m *markerList) entries() []Entry {
	if m == nil {
		return nil
	}
	return m.list
}

func (r *Record) coverage() Coverage {
	coverage := Coverage{Since: r.Since(), Until: time.Now()}
	for _, l := range r.allLogs() {
		if v := l.snapshot.Load(); len(v.segments)+len(v.tail) > 0 {
			coverage.Nodes = append(coverage.Nodes, l.node)
		}
	}
	return coverage
}

func (c *Coverage) addGap(e *Entry) {
	if e.At > c.LastGap.At {
		c.LastGap = *e
	}
}
