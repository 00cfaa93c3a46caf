package capture

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/kit/lists"
)

// Limits on the bytes that are kept of one body and of all bodies, counted before masking. A
// response that exceeds them is truncated after its last complete row.
const (
	maxBodyBytes  = 2 << 20
	maxTotalBytes = 16 << 20
)

// Response is one HTTP response from SCOM, with its content masked so that it can be shared.
type Response struct {
	Server       string   `json:"server"`
	Method       string   `json:"method"`
	Path         string   `json:"path"` // relative to the URL of SCOM's web console
	Status       int      `json:"status"`
	Milliseconds int64    `json:"ms"`                // time until the headers arrived
	Headers      []string `json:"headers"`           // only the names
	Cookies      []string `json:"cookies,omitempty"` // only the names
	Date         string   `json:"date,omitempty"`
	ContentType  string   `json:"contentType,omitempty"` // the value of the Content-Type header
	Bytes        int64    `json:"bytes"`                 // bytes of the body that the client has read
	// Note says how Body differs from the received body, apart from the masked values.
	Note string          `json:"note,omitempty"`
	Body json.RawMessage `json:"body,omitempty"`
}

// Log collects SCOM's responses with their content masked. The zero value is ready to use. It is
// safe for concurrent use.
type Log struct {
	mu        sync.Mutex // guards the fields below
	responses []Response
	keptBytes int // total of all bodies, before masking
	guids     guidMasker
}

// Call describes a request whose response headers have arrived.
type Call struct {
	Server, Method, Path string
	Latency              time.Duration
	// Redact replaces secrets in a text. It is applied to every text that is kept, since a server
	// may echo a password anywhere.
	Redact func(string) string
}

// Watch wraps resp.Body, so that closing it adds the response to the log.
func (l *Log) Watch(call Call, resp *http.Response) {
	resp.Body = &watchedBody{ReadCloser: resp.Body, log: l, call: call, resp: resp}
}

// Responses returns the responses, in the order in which their bodies were closed.
func (l *Log) Responses() []Response {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]Response{}, l.responses...)
}

// watchedBody is a response body that copies its first maxBodyBytes while it is read.
type watchedBody struct {
	io.ReadCloser
	log        *Log
	call       Call
	resp       *http.Response
	firstBytes bytes.Buffer
	bytesRead  int64
	closeOnce  sync.Once
}

func (w *watchedBody) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	w.bytesRead += int64(n)
	w.firstBytes.Write(p[:min(n, maxBodyBytes-w.firstBytes.Len())])
	return n, err
}

func (w *watchedBody) Close() error {
	w.closeOnce.Do(func() { w.log.add(w) })
	return w.ReadCloser.Close()
}

// add masks the response whose body is w, and appends it to the log.
func (l *Log) add(w *watchedBody) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := &masker{redact: w.call.Redact, guids: &l.guids, path: w.call.Path, isSecretFree: map[string]bool{}}
	response := Response{
		Server:       w.call.Server,
		Method:       w.call.Method,
		Path:         guidPattern.ReplaceAllStringFunc(w.call.Path, l.guids.mask),
		Status:       w.resp.StatusCode,
		Milliseconds: w.call.Latency.Milliseconds(),
		Bytes:        w.bytesRead,
		Date:         m.keepIfMatches(shortTextPattern, w.resp.Header.Get("Date")),
		ContentType:  m.keepIfMatches(shortTextPattern, w.resp.Header.Get("Content-Type")),
	}
	for _, name := range slices.Sorted(maps.Keys(w.resp.Header)) {
		response.Headers = append(response.Headers, m.keepIfMatches(identifierPattern, name))
	}
	response.Cookies = lists.Map(w.resp.Cookies(), func(c *http.Cookie) string { return m.keepIfMatches(identifierPattern, c.Name) })

	body := w.firstBytes.Bytes()[:min(w.firstBytes.Len(), maxTotalBytes-l.keptBytes)]
	l.keptBytes += len(body)
	response.Body, response.Note = m.maskBody(body, int64(len(body)) < w.bytesRead)
	l.responses = append(l.responses, response)
}
