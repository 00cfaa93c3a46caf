package rest

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"io"
	"strings"

	"scomconnector/poller/alert"
)

var (
	errRowTooLarge = errors.New("the row is too large, even with its long texts shortened")
	errNoRows      = errors.New("the response has no rows")

	// ErrHTML means that the response is not from SCOM, which only sends JSON.
	ErrHTML = errors.New("got HTML instead of JSON: wrong path in the console's URL, or a logon page")
)

// RowsReader decodes SCOM's response to a query for alerts, events or computers, with one row in
// memory at a time. It can be reused for further responses, which reuses its buffers. It is not
// safe for concurrent use.
type RowsReader struct {
	limits     sizeLimits
	in         *bufio.Reader
	shortener  shortener    // reads from in
	limiter    valueLimiter // reads from shortener, and feeds dec
	dec        *jsontext.Decoder
	rowDecoder rowDecoder
	wrapped    bool // the response is wrapped in an array of one element
}

// NewRowsReader returns a reader for any number of responses, one after the other.
func NewRowsReader() *RowsReader {
	r := &RowsReader{limits: defaultLimits, in: bufio.NewReaderSize(nil, 64<<10)}
	r.rowDecoder.textTargets = textFields(&r.rowDecoder.alert)
	r.rowDecoder.bindEventFields()
	r.dec = jsontext.NewDecoder(&r.limiter)
	return r
}

// UseAlerts makes the reader decode rows as alerts, and look up the names of resolution states in
// the given map. If utcOnly is set, the modification time is read only from the column
// lastmodifiedutc.
func (r *RowsReader) UseAlerts(states StateNames, utcOnly bool) {
	r.rowDecoder.states = states
	r.rowDecoder.lastState.text = ""
	r.rowDecoder.utcOnly = utcOnly
	r.rowDecoder.useEvents(false)
}

// UseEvents makes the reader decode rows as events.
func (r *RowsReader) UseEvents() { r.rowDecoder.useEvents(true) }

// resetDecoder makes the JSON decoder begin a new document at the shortener's next byte.
func (r *RowsReader) resetDecoder() {
	r.limiter = valueLimiter{source: &r.shortener, maxBytes: r.limits.maxRowBytes}
	r.dec.Reset(&r.limiter, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// CallbackError wraps an error that the caller's callback has returned.
type CallbackError struct{ Err error }

func (e CallbackError) Error() string { return e.Err.Error() }
func (e CallbackError) Unwrap() error { return e.Err }

// Read calls onRow for each row of the response, and returns the number of rows. It succeeds only
// if the JSON document ends properly and only white space follows.
func (r *RowsReader) Read(body io.Reader, onRow func(alert.Row) error) (int, error) {
	return r.readTable(body, func() (int, error) { return r.readAlertRows(onRow) })
}

// readTable reads a response with any kind of rows. It calls readRows after the opening bracket of
// the list of rows. readRows must read the rows and the closing bracket.
func (r *RowsReader) readTable(body io.Reader, readRows func() (int, error)) (int, error) {
	r.in.Reset(body)
	defer r.in.Reset(nil)
	if err := r.skipPreamble(); err != nil {
		return 0, err
	}
	r.shortener = shortener{limits: &r.limits, in: r.in, text: r.shortener.text[:0]}
	r.resetDecoder()

	// Some published example scripts show SCOM's response wrapped in an array of one element.
	r.wrapped = r.peek() == '['
	if r.wrapped {
		if _, err := r.dec.ReadToken(); err != nil {
			return 0, err
		}
	}
	n, err := r.readObject(readRows)
	if err != nil {
		return n, err
	}
	if r.wrapped {
		kind := r.peek()
		if _, err := r.dec.ReadToken(); err != nil {
			return n, err
		}
		if kind != ']' {
			return n, errors.New("got more than one response")
		}
	}
	r.peek()
	switch _, err := r.dec.ReadToken(); {
	case errors.Is(err, io.EOF):
		return n, nil
	case err != nil:
		return n, err
	}
	return n, errors.New("something follows the end of the response")
}

// skipPreamble skips white space and the byte order mark that .NET often sends. It returns ErrHTML
// if the response is HTML.
func (r *RowsReader) skipPreamble() error {
	for {
		head, err := r.in.Peek(1)
		if err == io.EOF {
			return errors.New("the response is empty")
		}
		if err != nil {
			return err
		}
		switch head[0] {
		case ' ', '\t', '\r', '\n', 0xEF, 0xBB, 0xBF:
			if _, err := r.in.Discard(1); err != nil {
				return err
			}
		case '<':
			return ErrHTML
		default:
			return nil
		}
	}
}

// peek returns the kind of the next value, and limits that value to the size of a row.
func (r *RowsReader) peek() jsontext.Kind {
	r.limitNextValue(r.limits.maxRowBytes)
	return r.dec.PeekKind()
}

// limitNextValue makes the decoder fail if the next value needs more than maxBytes.
func (r *RowsReader) limitNextValue(maxBytes int64) {
	r.limiter.beginValue(r.dec.InputOffset(), maxBytes)
}

// readObject reads the response's top-level object, whose members may come in any order.
func (r *RowsReader) readObject(readRows func() (int, error)) (n int, err error) {
	if kind := r.peek(); kind != '{' {
		_, err := r.dec.ReadToken()
		return 0, cmp.Or(err, errors.New("the response is not a JSON object"))
	}
	if _, err := r.dec.ReadToken(); err != nil {
		return 0, err
	}

	var hasRows bool
	var errorMessage string
	for r.peek() == '"' {
		token, err := r.dec.ReadToken()
		if err != nil {
			return n, err
		}
		switch name := token.String(); {
		case strings.EqualFold(name, "rows"):
			got, err := r.readRowList(readRows)
			n += got
			if err != nil {
				return n, err
			}
			hasRows = true
		case strings.EqualFold(name, "errorMessage"):
			r.peek()
			value, err := r.dec.ReadValue()
			if err != nil {
				return n, err
			}
			errorMessage = ErrorMessage(append([]byte(`{"errorMessage":`), append(bytes.Clone(value), '}')...))
		default:
			if err := r.skipValue(); err != nil {
				return n, err
			}
		}
	}
	if _, err := r.dec.ReadToken(); err != nil {
		return n, err
	}

	if errorMessage != "" {
		return n, MessageError(errorMessage)
	}
	if !hasRows {
		return n, errNoRows
	}
	return n, nil
}

// readRowList reads the value of "rows". null counts as an empty list, because .NET prints a list
// that was never filled that way.
func (r *RowsReader) readRowList(readRows func() (int, error)) (int, error) {
	switch kind := r.peek(); kind {
	case 'n':
		_, err := r.dec.ReadToken()
		return 0, err
	case '[':
	default:
		_, err := r.dec.ReadToken()
		return 0, cmp.Or(err, errors.New("rows is not a list"))
	}
	if _, err := r.dec.ReadToken(); err != nil {
		return 0, err
	}
	return readRows()
}

// readAlertRows reads the rows and the closing bracket.
func (r *RowsReader) readAlertRows(onRow func(alert.Row) error) (n int, err error) {
	for r.peek() != ']' {
		row, err := r.readRow(n > 0)
		if err != nil {
			return n, err
		}
		n++
		if err := onRow(row); err != nil {
			return n, CallbackError{err}
		}
	}
	_, err = r.dec.ReadToken()
	return n, err
}

// readRow reads one row. afterRow is false for the first row.
func (r *RowsReader) readRow(afterRow bool) (alert.Row, error) {
	err := r.rowDecoder.readColumns(r.dec)
	raw := r.rawRow()
	switch {
	case errors.Is(err, errValueTooLarge), err == nil && int64(len(raw)) > r.limits.maxRowBytes:
		return r.readLongRow(afterRow)
	case err != nil:
		return alert.Row{}, err
	}
	return r.rowDecoder.finishRow(raw), nil
}

// rowSeparators are the bytes that may precede a row in the list.
const rowSeparators = ", \t\r\n"

// rawRow returns as much of the current row as the JSON decoder has consumed. The result is valid
// until the next read.
func (r *RowsReader) rawRow() []byte {
	consumed := r.dec.InputOffset() - r.limiter.valueStart
	return bytes.TrimLeft(r.limiter.received.Bytes()[:consumed], rowSeparators)
}

// readLongRow rereads a row that exceeds the size limit, with its long strings shortened. The row
// is not simply skipped, because an alert must not be lost over a huge text. Without the row's id,
// the caller would not even know which alert is missing.
func (r *RowsReader) readLongRow(afterRow bool) (alert.Row, error) {
	if err := r.rewindAndShorten(afterRow); err != nil {
		return alert.Row{}, err
	}
	depth := r.dec.StackDepth()
	r.limitNextValue(r.limits.maxShortenedBytes)
	switch err := r.rowDecoder.readColumns(r.dec); {
	case errors.Is(err, errValueTooLarge):
		return r.skipOversizedRow(depth)
	case err != nil:
		return alert.Row{}, err
	}
	return r.rowDecoder.finishRow(r.rawRow()), nil
}

// rewindAndShorten arranges for the current row to be read again from its beginning, shortened. A
// JSON decoder cannot step back, so a new decoder is created. It first reads a synthetic prefix,
// which puts it into the state that precedes a row.
func (r *RowsReader) rewindAndShorten(afterRow bool) error {
	prefix, tokens := r.rowPrefix(afterRow)
	r.shortener.shortenNext(prefix, r.limiter.received.Bytes())
	r.dec = new(jsontext.Decoder) // this also frees the old decoder's large buffer
	r.resetDecoder()
	for range tokens {
		if _, err := r.dec.ReadToken(); err != nil {
			return err
		}
	}
	return nil
}

// rowPrefix returns the JSON that puts a new decoder into the state before the next row, and the
// number of tokens in it.
func (r *RowsReader) rowPrefix(afterRow bool) (prefix string, tokens int) {
	prefix = `{"rows":[`
	tokens = 3
	if r.wrapped {
		prefix = "[" + prefix
		tokens++
	}
	if afterRow {
		prefix += "null"
		tokens++
	}
	return prefix, tokens
}

// skipOversizedRow skips the rest of a row that is too large even when shortened, such as one with
// thousands of columns. listDepth is the JSON decoder's depth between rows. The result identifies
// the row by its first bytes and by its id, which may be in any position.
func (r *RowsReader) skipOversizedRow(listDepth int) (alert.Row, error) {
	raw := bytes.TrimLeft(r.limiter.received.Bytes(), rowSeparators)
	row := alert.Row{
		ID:  r.rowDecoder.alert.ID,
		Err: errRowTooLarge,
		Raw: bytes.Clone(raw[:min(len(raw), r.limits.maxRawBytes)]),
	}
	for {
		depth := r.dec.StackDepth()
		kind, n := r.dec.StackIndex(depth)
		isColumnValue := depth == listDepth+1 && kind == '{' && n%2 == 1
		isID := isColumnValue && strings.EqualFold(r.dec.StackPointer().LastToken(), "id")

		r.limitNextValue(r.limits.maxShortenedBytes)
		token, err := r.dec.ReadToken()
		if err != nil {
			return alert.Row{}, err
		}
		if r.dec.StackDepth() <= listDepth {
			return row, nil
		}
		if !isID {
			continue
		}
		if id, err := alert.ParseID(token.String()); err == nil {
			row.ID = id
		}
	}
}

// skipValue skips the next value token by token, so that a large value is never in memory.
func (r *RowsReader) skipValue() error {
	depth := r.dec.StackDepth()
	for {
		r.limitNextValue(r.limits.maxTokenBytes)
		if _, err := r.dec.ReadToken(); err != nil {
			return err
		}
		if r.dec.StackDepth() <= depth {
			return nil
		}
	}
}

// MessageError is an error that SCOM reports in the JSON field errorMessage, although the
// response's HTTP status reports success.
type MessageError string

func (e MessageError) Error() string { return "SCOM says: " + string(e) }

// errValueTooLarge means that a single value exceeds its size limit.
var errValueTooLarge = errors.New("a single value of the response is too large")

// valueLimiter is a reader that limits the size of one JSON value. It fails once more than maxBytes
// have been read since valueStart, the offset of the current value.
type valueLimiter struct {
	source               io.Reader
	valueStart, maxBytes int64
	// received is the input from valueStart on. The JSON decoder discards each token that it has
	// read, but a row is needed as a whole if it is undecodable or must be shortened.
	received bytes.Buffer
}

// beginValue starts a new value at an offset that has already been read.
func (c *valueLimiter) beginValue(offset, maxBytes int64) {
	c.received.Next(int(offset - c.valueStart))
	c.valueStart = offset
	c.maxBytes = maxBytes
}

func (c *valueLimiter) Read(p []byte) (int, error) {
	if int64(c.received.Len()) > c.maxBytes {
		return 0, errValueTooLarge
	}
	n, err := c.source.Read(p)
	c.received.Write(p[:n])
	return n, err
}
