package sdk

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"time"
)

// tableQuery is the request body of data/alert and data/event.
type tableQuery struct {
	ClassID   *string        `json:"classId"`
	GroupID   *string        `json:"groupId"` // limits the query to a SCOM group of objects, by its ID or name
	ObjectIDs map[string]int `json:"objectIds"`
	Criteria  *string        `json:"criteria"`
	Columns   []string       `json:"displayColumns"`
}

func (g *Gateway) serveAlerts(w http.ResponseWriter, r *request) {
	g.serveTable(w, r, "alerts", alertProperties)
}
func (g *Gateway) serveEvents(w http.ResponseWriter, r *request) {
	g.serveTable(w, r, "events", eventProperties)
}

// criteriaByID matches queries for alerts by their IDs. Such queries are quick and often part of
// closing an alert, so they should not wait behind a poll.
var criteriaByID = regexp.MustCompile(`^\(*Id (IN|=) `)

// serveTable serves a query for alerts or events. command is the request to the helper process,
// scomsdk.exe: "alerts" or "events".
func (g *Gateway) serveTable(w http.ResponseWriter, r *request, command string, columns []string) {
	var q tableQuery
	if !decodeBody(w, r, &q) {
		return
	}
	if stringOrEmpty(q.ClassID) != "" || len(q.ObjectIDs) > 0 { // ignoring these unsupported filters would return too many rows
		writeError(w, http.StatusBadRequest,
			"The request is invalid: this gateway knows neither classId nor objectIds; use groupId or criteria.")
		return
	}

	criteria := stringOrEmpty(q.Criteria)
	if criteria == "" {
		criteria = map[string]string{"alerts": "ResolutionState >= '0'", "events": "Number >= '0'"}[command]
	}
	c := r.pollConn
	if criteriaByID.MatchString(criteria) {
		c = r.quickConnection()
	}
	g.streamTable(w, r, c,
		append([]string{command, stringOrEmpty(q.GroupID), criteria}, selectColumns(q.Columns, columns)...))
}

func stringOrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// serveHistory responds with the entries of one alert's history.
func (g *Gateway) serveHistory(w http.ResponseWriter, r *request) {
	id, ok := parseID(w, r.id)
	if !ok {
		return
	}
	g.streamTable(w, r, r.singleAlertConn, []string{"history", id.String(), "id", "modifiedby", "comments", "timemodified"})
}

// serveByRuleID returns a handler for a command of the helper process that takes the ID of a rule
// or monitor.
func serveByRuleID(command string) func(*Gateway, http.ResponseWriter, *request) {
	return func(g *Gateway, w http.ResponseWriter, r *request) {
		if id, ok := parseID(w, r.id); ok {
			g.streamTable(w, r, r.quickConnection(), []string{command, id.String()})
		}
	}
}

// streamTable responds with a table whose rows are sent as they arrive. If the call fails after a
// part of the response was sent, it aborts the HTTP connection, because a partial response must not
// look complete.
func (g *Gateway) streamTable(w http.ResponseWriter, r *request, c *connection, args []string) {
	t := &tableWriter{
		writer:       w,
		controller:   http.NewResponseController(w),
		writeTimeout: g.timeouts.write,
		buf:          make([]byte, 0, flushBytes+4<<10),
	}
	t.buf = append(t.buf, `{"tableColumns":[],"rows":[`...)
	t.headerLen = len(t.buf)
	last, err := c.callWhenReady(r.Context(), args, t.addRow)
	processLost := errors.Is(err, errExited) || errors.As(err, new(logOnError))
	if c != r.pollConn && !t.hasFlushed && processLost {
		// The helper process for single alerts has just died. Retry with the account's other
		// process, which normally serves polls.
		t.buf = t.buf[:t.headerLen]
		last, err = r.pollConn.callWhenReady(r.Context(), args, t.addRow)
	}
	if err == nil {
		t.buf = append(t.buf, "]}\n"...)
		err = t.flush()
	}

	switch {
	case err == nil:
		g.recordSuccess(r)
		g.logUnreadableValues(args[0], last)
	case t.hasFlushed:
		g.recordFailure(r, err, classifyError(err, false))
		panic(http.ErrAbortHandler)
	default:
		g.writeCallError(w, r, err, false)
	}
}

// flushBytes is how much of a response is buffered before it is sent.
const flushBytes = 64 << 10

// tableWriter writes rows into an HTTP response.
type tableWriter struct {
	writer       http.ResponseWriter
	controller   *http.ResponseController
	writeTimeout time.Duration // how long the client may take to read one part
	buf          []byte
	headerLen    int       // the length of buf before the first row
	hasFlushed   bool      // a part of the response has been sent
	flushedAt    time.Time // when the last part was sent, or else when the first row arrived
}

func (t *tableWriter) addRow(row []byte) error {
	if t.hasFlushed || len(t.buf) > t.headerLen {
		t.buf = append(t.buf, ',')
	}
	t.buf = append(t.buf, row...)
	t.flushedAt = cmp.Or(t.flushedAt, time.Now())
	// Flush after a second even if the buffer is not full, since a client abandons a stalled response.
	if len(t.buf) < flushBytes && time.Since(t.flushedAt) < time.Second {
		return nil
	}
	return t.flush()
}

func (t *tableWriter) flush() error {
	if !t.hasFlushed {
		setJSONHeaders(t.writer)
	}
	t.hasFlushed = true
	if err := t.controller.SetWriteDeadline(time.Now().Add(t.writeTimeout)); err != nil &&
		!errors.Is(err, http.ErrNotSupported) {
		return err
	}
	_, err := t.writer.Write(t.buf)
	if err == nil {
		err = t.controller.Flush()
	}
	if errors.Is(err, http.ErrNotSupported) {
		err = nil
	}
	t.buf = t.buf[:0]
	t.flushedAt = time.Now()
	return err
}

// logUnreadableValues logs the values that the SDK could not read, such as the texts of events
// whose publisher is unknown. last is the final line of the helper process's response, which lists
// the exceptions for those values.
func (g *Gateway) logUnreadableValues(command string, last []byte) {
	var summary struct {
		Odd []exception `json:"odd"`
	}
	if json.Unmarshal(last, &summary) == nil && len(summary.Odd) > 0 {
		g.logFaultOnce("values of "+command, "SCOM's SDK could not read some values, which are left empty",
			joinMessages(summary.Odd), "of", command)
	}
}
