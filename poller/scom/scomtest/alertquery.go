package scomtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
)

// alertQuery is the request body of data/alert and data/state. Unknown fields are ignored, as in WCF.
type alertQuery struct {
	ClassID        *string        `json:"classId"` // used only by data/state
	GroupID        *string        `json:"groupId"` // 2022 and later
	ObjectIDs      map[string]int `json:"objectIds"`
	Criteria       *string        `json:"criteria"`
	DisplayColumns []string       `json:"displayColumns"`
}

// serveAlerts serves data/alert, which has no sorting, paging or limit.
func (c *Console) serveAlerts(w http.ResponseWriter, r *request) {
	q, err := c.parseQuery(r)
	if err != nil {
		writeSCOMError(w, http.StatusBadRequest, "The request is invalid: "+err.Error())
		return
	}
	where, objects, err := c.group.parseSelection(q)
	if err != nil && c.group.opt.BadCriteriaAsPage {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(c.group.opt.BadCriteriaStatus)
		fmt.Fprintf(w, htmlPage, http.StatusText(c.group.opt.BadCriteriaStatus))
		return
	}
	if err != nil {
		writeSCOMError(w, c.group.opt.BadCriteriaStatus, err.Error())
		return
	}
	if text := r.faults.FailsCriteria; text != "" && q.Criteria != nil && strings.Contains(*q.Criteria, text) {
		writeSCOMError(w, http.StatusInternalServerError, "An error has occurred.")
		return
	}
	found := c.group.find(where, objects, q.DisplayColumns, r.faults.Lag)
	if r.faults.OnlyWithRows && len(found.rows) > 0 {
		writeSCOMError(w, http.StatusInternalServerError, exceptionTexts[r.faults.Throws])
		return
	}
	c.pause(r.Context(), r.faults.DelayAfterRead)
	c.setServerHeaders(w, r.faults) // IIS sets Date when it begins to send the response
	if c.writeRows(w, r, found) != nil {
		return // the client has gone
	}
	c.updateCounters(func(n *Counters) { n.Rows += int64(len(found.rows)) })
	if a := w.(*faultyWriter); a.cut || !includesState(q.DisplayColumns) {
		return
	}
	c.group.markReturned(found.rows)
	if conn, ok := r.Context().Value(connKey{}).(*connState); ok {
		conn.swapRows(found.rows)
	}
	if c.opt.OnPoll != nil && where.ids == nil && http.NewResponseController(unwrap(w)).Flush() == nil {
		rows := make([]*Alert, len(found.rows))
		for i, v := range found.rows {
			rows[i] = &v.alert
		}
		groupID := ""
		if q.GroupID != nil {
			groupID = *q.GroupID
		}
		c.opt.OnPoll(r.RemoteAddr, groupID, rows)
	}
}

// includesState reports whether the columns include the resolution state. Only then does a row count
// as returned, because a row without its state contains nothing that must be delivered.
func includesState(columns []string) bool {
	return slices.ContainsFunc(columns, func(c string) bool { return strings.EqualFold(c, "resolutionstate") })
}

// parseSelection returns the query's criteria, and the monitored objects to which it is limited.
// objects is nil if there is no such limit.
func (g *Group) parseSelection(q *alertQuery) (where criteria, objects map[string]bool, err error) {
	if objects, err = g.objectsInScope(q); err != nil || q.Criteria == nil || strings.TrimSpace(*q.Criteria) == "" {
		return matchAll, objects, err
	}
	text := *q.Criteria
	if g.opt.ScopeAsText && len(objects) > 0 {
		text = text + " AND MonitoringObjectId IN ('" + strings.Join(slices.Sorted(maps.Keys(objects)), "','") + "')"
		objects = nil
	}
	if where, err = parseCriteria(text, g.opt.dateRules()); err != nil {
		err = fmt.Errorf("The criteria could not be parsed. %w", err) //nolint:staticcheck // SCOM's own message
	}
	return where, objects, err
}

// objectKindGroup is the value in objectIds that marks an id as a group's id, not an object's.
const objectKindGroup = -1

// parsedQuery caches a parsed request body, because a client repeats the same query while no alert
// changes.
type parsedQuery struct {
	body  []byte
	query *alertQuery // shared between requests; must not be modified
}

// parseQuery parses the request's body: a JSON object, an array with one object (which some scripts
// post), or the fields of a form.
func (c *Console) parseQuery(r *request) (*alertQuery, error) {
	body := r.body
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind == "application/x-www-form-urlencoded" {
		return parseForm(string(body))
	}
	if last := c.lastQuery.Load(); last != nil && bytes.Equal(last.body, body) {
		return last.query, nil
	}
	var list []alertQuery
	if b := bytes.TrimLeft(body, " \t\r\n"); len(b) == 0 || b[0] != '[' {
		list = make([]alertQuery, 1)
		if err := json.Unmarshal(body, &list[0]); err != nil {
			return nil, err
		}
	} else if err := json.Unmarshal(body, &list); err != nil {
		return nil, err
	}
	if len(list) != 1 {
		return nil, fmt.Errorf("%d requests in one", len(list))
	}
	c.lastQuery.Store(&parsedQuery{body: body, query: &list[0]})
	return &list[0], nil
}

func parseForm(body string) (*alertQuery, error) {
	form, err := url.ParseQuery(body)
	if err != nil {
		return nil, err
	}
	q := &alertQuery{DisplayColumns: form["displayColumns"]}
	for name, field := range map[string]**string{"criteria": &q.Criteria, "classId": &q.ClassID, "groupId": &q.GroupID} {
		if form.Has(name) {
			value := form.Get(name)
			*field = &value
		}
	}
	return q, nil
}

// objectsInScope returns the ids of the monitored objects to which a query is limited, or nil if there
// is no limit.
func (g *Group) objectsInScope(q *alertQuery) (map[string]bool, error) {
	var set map[string]bool
	groups := g.Groups()
	if len(q.ObjectIDs) > 0 {
		set = map[string]bool{}
		for id, kind := range q.ObjectIDs {
			if !validGUID(id) {
				return nil, fmt.Errorf("objectIds: %q is not a GUID", id)
			}
			if kind != objectKindGroup {
				set[strings.ToLower(id)] = true
				continue
			}
			for _, member := range groups[id] {
				set[strings.ToLower(member)] = true
			}
		}
	}
	if q.GroupID == nil || *q.GroupID == "" || !g.isAtLeastRelease("2022") {
		return set, nil
	}
	name, err := g.resolveGroupID(*q.GroupID)
	if err != nil {
		return nil, err
	}
	inGroup := map[string]bool{}
	for _, id := range groups[name] {
		id = strings.ToLower(id)
		if set == nil || set[id] {
			inGroup[id] = true
		}
	}
	return inGroup, nil
}

// queryResult is the result of one database read. All its versions were visible at the same instant.
type queryResult struct {
	encoder *rowEncoder
	rows    []*version
	now     time.Time
}

// find reads the database. It returns the rows in random order, and some of them twice.
func (g *Group) find(where criteria, objects map[string]bool, requested []string, lag time.Duration) queryResult {
	g.mu.Lock()
	defer g.mu.Unlock()
	result := queryResult{now: g.now(), encoder: g.encoderFor(requested)}
	g.store.revealDue(result.now)
	candidates := g.candidates(where)
	if lag > 0 {
		candidates = g.versionsVisibleAt(g.opt.Now().Add(-lag))
	}
	for _, v := range candidates {
		isVisible := v.live || lag > 0
		if !isVisible || !where.match(&v.alert) {
			continue
		}
		hasWantedObject := objects == nil || objects[strings.ToLower(v.alert.ObjectID)]
		if hasWantedObject && g.isInScope(&v.alert) {
			result.rows = append(result.rows, v)
		}
	}
	g.responseCount++
	r := rand.New(rand.NewPCG(g.opt.Seed, g.responseCount))
	if n := g.opt.DuplicateEvery; n > 0 {
		for range len(result.rows) / n {
			result.rows = append(result.rows, result.rows[r.IntN(len(result.rows))])
		}
	}
	r.Shuffle(len(result.rows), func(i, j int) { result.rows[i], result.rows[j] = result.rows[j], result.rows[i] })
	if limit := g.opt.RowLimit; limit > 0 && len(result.rows) > limit {
		slices.SortFunc(result.rows, func(a, b *version) int { return a.alert.LastModified.Compare(b.alert.LastModified) })
		result.rows = result.rows[:limit]
	}
	return result
}

// candidates returns the versions that the criteria can possibly match.
func (g *Group) candidates(where criteria) []*version {
	if where.ids == nil {
		return g.store.since(where.from)
	}
	var list []*version
	seen := map[string]bool{}
	for _, id := range where.ids {
		if e := g.store.alerts[id]; e != nil && e.visible != nil && !seen[id] {
			seen[id] = true
			list = append(list, e.visible)
		}
	}
	return list
}

// chunkBytes is how much of a response is encoded before it is sent, so that a large response is never
// entirely in memory.
const chunkBytes = 128 << 10

var bufferPool = sync.Pool{New: func() any { b := make([]byte, 0, chunkBytes+32<<10); return &b }}

// writeRows encodes the result, and streams it to the client.
func (c *Console) writeRows(w http.ResponseWriter, r *request, result queryResult) error {
	w.Header().Set("Content-Type", jsonContentType)
	body, end := c.bodyWriter(w, r)
	pooled := bufferPool.Get().(*[]byte)
	defer bufferPool.Put(pooled)
	b := (*pooled)[:0] // with BufferResponses, this is only the first buffer
	prefix := "{"
	suffix := "}"
	if result.encoder.shape.Wrapped {
		prefix = "[{"
		suffix = "}]"
	}
	b = append(b, prefix...)
	if !result.encoder.shape.RowsFirst {
		b = append(append(b, result.encoder.tableColumnsJSON...), ',')
	}
	b = append(append(b, result.encoder.rowsKey...), '[')
	var buffered [][]byte // with BufferResponses: the chunks to send once all are encoded
	for i, v := range result.rows {
		if i > 0 {
			b = append(b, ',')
		}
		b = c.group.appendRow(b, result, v)
		c.pause(r.Context(), r.faults.DelayPerRow)
		if len(b) < chunkBytes {
			continue
		}
		if c.group.opt.BufferResponses {
			buffered = append(buffered, b)
			b = make([]byte, 0, cap(b))
			continue
		}
		if _, err := body.Write(b); err != nil {
			return err
		}
		b = b[:0]
	}
	b = append(b, ']')
	if result.encoder.shape.RowsFirst {
		b = append(append(b, ','), result.encoder.tableColumnsJSON...)
	}
	for _, b := range append(buffered, append(b, suffix...)) {
		if _, err := body.Write(b); err != nil {
			return err
		}
	}
	return end()
}

// appendRow appends a version's row, once for each language. A row is cached only when it is requested
// a second time: most rows are read only once, and caching them costs more than encoding them.
func (g *Group) appendRow(dst []byte, result queryResult, v *version) []byte {
	if row := v.row.Load(); row != nil && row.encoder == result.encoder {
		return append(dst, row.json...)
	}
	start := len(dst)
	dst = result.encoder.appendRow(dst, &v.alert, result.now)
	for n := 1; n < result.encoder.shape.Languages; n++ {
		translated := v.alert
		translated.Name = fmt.Sprintf("[language %d] %s", n, v.alert.Name)
		dst = result.encoder.appendRow(append(dst, ','), &translated, result.now)
	}
	if result.encoder.hasAge || g.opt.CacheBytes < 0 || !v.encodedBefore.Load() {
		v.encodedBefore.Store(true)
		return dst
	}
	row := &encodedRow{encoder: result.encoder, json: bytes.Clone(dst[start:])}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.store.cacheRow(v, row)
	return dst
}
