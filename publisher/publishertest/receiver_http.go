package publishertest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// ServeHTTP applies the faults, checks the credentials, and records the request's events.
func (recv *Receiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if recv.opts.dialect != nil && recv.opts.dialect.serveOther(w, r) {
		return
	}

	faults, requestNumber := recv.beginRequest()
	if faults.Down {
		recv.countResponse(0)
		panic(http.ErrAbortHandler)
	}
	if faults.Hang {
		recv.hang(r)
	}
	if faults.Delay > 0 {
		recv.sleep(r, faults.Delay)
	}
	if status := faults.forcedStatus(requestNumber); status != 0 {
		recv.writeForcedStatus(w, faults, status)
		return
	}
	if faults.HTMLLogin {
		recv.writeHTMLPage(w, http.StatusOK)
		return
	}

	if !recv.hasValidBasicAuth(r) {
		w.Header().Set("WWW-Authenticate", `Basic realm="LAM"`)
		recv.writeResponse(w, http.StatusUnauthorized, false, "Authentication failed")
		return
	}
	if recv.opts.dialect != nil {
		if status, message := recv.opts.dialect.checkAccess(r); status != 0 {
			recv.writeResponse(w, status, false, message)
			return
		}
	}
	if r.Method != http.MethodPost {
		recv.writeResponse(w, http.StatusMethodNotAllowed, false, "POST expected")
		return
	}

	if faults.MaxBodyBytes > 0 && r.ContentLength > faults.MaxBodyBytes {
		recv.writeTooLarge(w, faults)
		return
	}
	if faults.ResetOverBytes > 0 && r.ContentLength > faults.ResetOverBytes {
		recv.resetConn(w)
	}

	buffers := recv.buffers.Get().(*requestBuffers)
	defer recv.buffers.Put(buffers)
	var err error
	buffers.body, err = readBody(r, buffers.body[:0])
	if err != nil {
		recv.countResponse(0)
		panic(http.ErrAbortHandler)
	}
	recv.handleBody(w, r, faults, buffers)
}

// requestBuffers is pooled memory for handling one request.
type requestBuffers struct {
	body   []byte
	events []scannedEvent
}

// handleBody parses a complete body, records its events unless it rejects them, and responds.
func (recv *Receiver) handleBody(w http.ResponseWriter, r *http.Request, faults Faults, buffers *requestBuffers) {
	body := buffers.body
	if faults.MaxBodyBytes > 0 && int64(len(body)) > faults.MaxBodyBytes {
		recv.writeTooLarge(w, faults)
		return
	}

	var env envelope
	var err error
	if recv.opts.dialect != nil {
		env.events, err = scanRequest(recv.opts.dialect, r.URL, body)
	} else {
		env, err = scanLAMBody(body, buffers.events[:0], recv.opts.Lightweight)
		buffers.events = env.events
	}

	var rejected *rejection
	switch {
	case errors.As(err, &rejected):
		recv.writeResponse(w, rejected.status, false, rejected.message)
		return
	case err != nil:
		recv.writeResponse(w, http.StatusBadRequest, false, "Cannot parse the request: "+err.Error())
		return
	case recv.opts.Token != "" && env.token != recv.opts.Token:
		recv.writeResponse(w, http.StatusUnauthorized, false, "Invalid auth_token")
		return
	case faults.SuccessFalse:
		recv.writeResponse(w, http.StatusOK, false, "Events were not processed")
		return
	}

	if faults.RejectIf != nil {
		for _, e := range env.events {
			if faults.RejectIf(e.raw) {
				recv.writeResponse(w, http.StatusBadRequest, false, "Event cannot be mapped")
				return
			}
		}
	}
	if recv.applyRejectRules(w, r, faults, env.events) {
		return
	}

	recv.record(env, len(body))
	if faults.AcceptThenCut {
		recv.countResponse(0)
		panic(http.ErrAbortHandler)
	}
	if faults.Version6 {
		recv.countResponse(http.StatusOK)
		w.WriteHeader(http.StatusOK)
		return
	}
	recv.writeResponse(w, http.StatusOK, true, "Processed "+strconv.Itoa(len(env.events))+" events")
}

// maxEventBytes is the size of the largest event that Moogsoft keeps.
const maxEventBytes = 64_000

func (recv *Receiver) record(env envelope, size int) {
	now := time.Now()
	recv.mu.Lock()
	defer recv.mu.Unlock()
	for i := range env.events {
		if recv.opts.dialect == nil && len(env.events[i].raw) > maxEventBytes {
			recv.counts.Dropped++
			continue
		}
		recv.counts.Events++
		if recv.store.add(&env.events[i], recv.counts.Requests, now) {
			recv.counts.Duplicates++
		}
		if recv.onEvent != nil {
			recv.onEvent(recv.store.event(len(recv.store.rows) - 1))
		}
	}
	recv.counts.Bytes += int64(size)
	recv.notifyWaiters()
}

// notifyWaiters wakes the callers of WaitUntil. The caller must hold mu.
func (recv *Receiver) notifyWaiters() {
	close(recv.countsChanged)
	recv.countsChanged = make(chan struct{})
}

// beginRequest counts a request, and returns the current faults and the request's number.
func (recv *Receiver) beginRequest() (Faults, int) {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	recv.counts.Requests++
	recv.requestNumber++
	recv.notifyWaiters()
	f := recv.faults
	f.MaxBodyBytes = cmp.Or(f.MaxBodyBytes, recv.opts.maxBodyBytes)
	return f, recv.requestNumber
}

// countResponse counts the status of a response. 0 means that the request got none.
func (recv *Receiver) countResponse(status int) {
	recv.mu.Lock()
	defer recv.mu.Unlock()
	recv.counts.ByStatus[status]++
	recv.notifyWaiters()
}

func (recv *Receiver) hasValidBasicAuth(r *http.Request) bool {
	if recv.opts.User == "" {
		return true
	}
	user, password, ok := r.BasicAuth()
	return ok && user == recv.opts.User && password == recv.opts.Password
}

func (recv *Receiver) writeResponse(w http.ResponseWriter, status int, success bool, message string) {
	if recv.opts.dialect != nil {
		recv.countResponse(recv.opts.dialect.writeResponse(w, status, message))
		return
	}
	recv.countResponse(status)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if recv.Faults().Version6 {
		fmt.Fprintf(w, `{"message":%q}`, message)
		return
	}
	fmt.Fprintf(w, `{"success":%t,"message":%q}`, success, message)
}

// writeTooLarge rejects a body that is too large. For a LAM the response is nginx's HTML page.
func (recv *Receiver) writeTooLarge(w http.ResponseWriter, f Faults) {
	if recv.opts.dialect != nil {
		recv.writeResponse(w, cmp.Or(f.TooLargeStatus, http.StatusRequestEntityTooLarge), false, "Request Entity Too Large")
		return
	}
	recv.writeHTMLPage(w, cmp.Or(f.TooLargeStatus, http.StatusRequestEntityTooLarge))
}

// writeHTMLPage responds with Moogsoft's login page for status 200, and otherwise with nginx's
// error page.
func (recv *Receiver) writeHTMLPage(w http.ResponseWriter, status int) {
	recv.countResponse(status)
	w.Header().Set("Content-Type", "text/html;charset=UTF-8")
	w.WriteHeader(status)
	if status == http.StatusOK {
		io.WriteString(w,
			"<!DOCTYPE html>\n<html><body><form action=\"/moog/Login.php\" method=\"post\">User name</form></body></html>\n")
		return
	}
	fmt.Fprintf(w,
		"<html>\r\n<head><title>%d %[2]s</title></head>\r\n<body>\r\n<center><h1>%[1]d %[2]s</h1></center>\r\n<hr><center>nginx</center>\r\n</body>\r\n</html>\r\n",
		status, http.StatusText(status))
}

// maxReadBytes limits how much of one request is read. It exceeds the largest MaxPayloadSizeInMB,
// which is 100.
const maxReadBytes = 128 << 20

// readBody reads the request's body into buf, which it replaces if it is too small.
func readBody(r *http.Request, buf []byte) ([]byte, error) {
	if n := r.ContentLength; n > 0 && n <= maxReadBytes && int64(cap(buf)) < n {
		buf = make([]byte, 0, n+512) // the extra space lets Read report EOF without growing buf
	}
	for {
		if len(buf) == cap(buf) {
			if len(buf) > maxReadBytes {
				return buf, fmt.Errorf("a body of more than %d bytes", maxReadBytes)
			}
			buf = append(buf, 0)[:len(buf)]
		}
		n, err := r.Body.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if err == io.EOF {
			return buf, nil
		}
		if err != nil {
			return buf, err
		}
	}
}
