package scom

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// SetState sets the resolution state of alerts at the console in use, all with one comment. An
// error is an *alert.Fault, or the error of ctx. The fault's InDoubt says that the change may have
// been made.
func (c *Client) SetState(ctx context.Context, ids []alert.ID, state uint8, comment string) (alert.WriteResult, error) {
	body, err := rest.SetStatesRequest(ids, state, comment)
	if err != nil {
		return alert.WriteResult{}, err
	}
	req := apiCall{
		action:    "set the resolution state",
		method:    "POST",
		path:      rest.PathSetStates,
		body:      body,
		hasEffect: true,
	}
	return c.callForAlerts(ctx, req, ids, func(body []byte) (alert.WriteResult, error) {
		return rest.ParseSetStates(body, ids)
	})
}

// SetFields changes fields of one alert. It reads the whole alertDetails object and writes it back,
// since the effect of omitted members is undocumented. Errors are as for SetState, or
// alert.ErrUnsupported.
func (c *Client) SetFields(ctx context.Context, id alert.ID, fields []alert.Field) (alert.WriteResult, error) {
	ids := []alert.ID{id}
	var details []rest.ObjectMember
	req := apiCall{
		action:   "read the alert's details",
		method:   "GET",
		path:     rest.PathAlertDetails,
		id:       id.String(),
		optional: true,
	}
	w, err := c.callForAlerts(ctx, req, ids, func(body []byte) (_ alert.WriteResult, err error) {
		details, err = rest.ParseObject(body)
		return alert.WriteResult{}, err
	})
	if err != nil || len(w.Rejections) > 0 {
		return w, err
	}
	changed := false
	for _, f := range fields {
		var differs bool
		if details, differs, err = rest.SetField(details, f); err != nil {
			return rejectedWriteResult(id, alert.WriteRejection{Text: err.Error()}), nil //nolint:nilerr // a field that cannot be changed is a rejection
		}
		changed = changed || differs
	}
	if !changed {
		// Skip the write, which would lengthen the alert's history.
		return alert.WriteResult{Unchanged: true}, nil
	}
	req = apiCall{
		action:    "change the alert's fields",
		method:    "POST",
		path:      rest.PathAlertDetails,
		body:      rest.MarshalObject(details),
		hasEffect: true,
		optional:  true,
	}
	return c.callForAlerts(ctx, req, ids, func(body []byte) (w alert.WriteResult, err error) {
		switch rejection, rejected, ok := rest.ParseUpdateFailure(body); {
		case !ok:
			err = rest.ErrUnreadable
		case rejected:
			w = rejectedWriteResult(id, rejection)
		}
		return w, err
	})
}

// ResetMonitor resets the monitor behind an alert to healthy. An SDK gateway only starts the reset;
// see ResetResult. Errors are as for SetFields.
func (c *Client) ResetMonitor(ctx context.Context, id alert.ID) (alert.WriteResult, error) {
	req := apiCall{
		action:        "reset the monitor",
		method:        "POST",
		path:          rest.PathResetMonitor,
		body:          []byte(`"` + id.String() + `"`),
		hasEffect:     true,
		optional:      true,
		waitsForAgent: true,
	}
	return c.callForAlerts(ctx, req, []alert.ID{id}, func(body []byte) (w alert.WriteResult, err error) {
		switch succeeded, ok := rest.ParseBoolResponse(body); {
		case !ok:
			err = rest.ErrUnreadable
		case !succeeded:
			w = rejectedWriteResult(id, alert.WriteRejection{Text: rest.NoReasonText})
		}
		return w, err
	})
}

// ResetResult reports whether a reset that SCOM has accepted has finished, and the reason if it has
// failed. A web console accepts a reset only once it has finished. Errors are as for SetState.
func (c *Client) ResetResult(ctx context.Context, id alert.ID) (finished bool, failure string, err error) {
	if !c.inUse().isGateway.Load() {
		return true, "", nil
	}
	var result rest.ResetResult
	err = c.call(ctx, apiCall{method: "GET", path: rest.PathResetResult, id: id.String()}, func(resp response) error {
		if err := json.Unmarshal(resp.body, &result); err != nil {
			return rest.Failf(alert.CauseBadResponse, "read the result of a reset: %w", err)
		}
		return nil
	})
	return result.Finished, c.redact(rest.ClipTo(result.Failure, rest.MaxReasonBytes)), err
}

// GuardsMonitors reports whether SCOM is known to reject the close of an unhealthy monitor's alert,
// as it does since 2019. The SDK's versions begin with 10 since then. A web console reports no
// version, and the CSRF token of 2019 UR1 is the first sign. Errors are as for SetState.
func (c *Client) GuardsMonitors(ctx context.Context) (bool, error) {
	con := c.inUse()
	s, err := con.sessions.getOrLogOn(ctx, nil)
	if f, ok := errors.AsType[*rest.Failure](err); ok {
		return false, c.recordFailure(con, f, time.Now())
	}
	if err != nil {
		return false, err
	}
	majorText, _, _ := strings.Cut(s.sdkVersion, ".")
	major, _ := strconv.Atoi(majorText) // 0 for a web console, or an unreadable version
	return major >= 10 || s.hasCookie(rest.CookieCSRF), nil
}

func rejectedWriteResult(id alert.ID, rejection alert.WriteRejection) alert.WriteResult {
	return alert.WriteResult{Rejections: map[alert.ID]alert.WriteRejection{id: rejection}}
}

// callForAlerts sends req, a request about the alerts ids, and parses a successful response with
// read. SCOM may instead respond that an alert does not exist, or that its monitor is unhealthy.
// That is returned as a rejection in the WriteResult, with a nil error.
func (c *Client) callForAlerts(
	ctx context.Context, req apiCall, ids []alert.ID, read func(body []byte) (alert.WriteResult, error),
) (alert.WriteResult, error) {
	var w alert.WriteResult
	err := c.call(ctx, req, func(resp response) (err error) {
		if w, err = read(resp.body); err != nil {
			return rest.Failf(alert.CauseBadResponse, "%s: %w: %s", req.action, err,
				c.redact(rest.Clip(string(resp.body))))
		}
		return nil
	})
	if rejection, ok := errors.AsType[rejectionError](err); ok && len(ids) == 1 {
		w = rejectedWriteResult(ids[0], rejection.WriteRejection)
		err = nil
	} else if ok {
		w = alert.WriteResult{Unattributed: &alert.WriteRejection{Text: rejection.Text}}
		err = nil
	}
	return c.redactWriteResult(w), err
}

// FindMarks returns the marks (texts that identify our own changes) that occur in the alert's
// history. It returns none if SCOM has no such alert. Errors are as for SetFields.
func (c *Client) FindMarks(ctx context.Context, id alert.ID, marks []string) ([]string, error) {
	var found []string
	search := func(rep *streamedResponse) error {
		var err error
		found, err = rest.FindMarks(rep, marks)
		return err
	}
	err := alert.ErrUnsupported
	for _, path := range []string{rest.PathAlertHistory, rest.PathAlertInformation} {
		err = c.call(ctx, apiCall{method: "GET", path: path, id: id.String(), optional: true, stream: search}, nil)
		if !errors.Is(err, alert.ErrUnsupported) {
			break
		}
	}
	if _, ok := errors.AsType[rejectionError](err); ok {
		return nil, nil
	}
	return found, err
}

// Account returns the user name as the console in use reports it, or "" before the first log-on there.
func (c *Client) Account() string {
	if s := c.inUse().sessions.peek(); s != nil {
		return s.user
	}
	return ""
}

// apiCall is one request about one or more alerts.
type apiCall struct {
	action        string // describes the call in errors
	method, path  string
	id            string // appended to path, unless empty
	body          []byte
	hasEffect     bool // the call changes something in SCOM
	optional      bool // some versions of SCOM lack the path
	waitsForAgent bool // the console waits for an agent, so a timeout is not the console's fault
	// stream, if set, reads a body that may be large, and replaces the caller's read function.
	stream func(rep *streamedResponse) error
}

// rejectionError is an error response by which SCOM says that it has no such alert, or that the
// alert's monitor is unhealthy.
type rejectionError struct{ alert.WriteRejection }

func (o rejectionError) Error() string { return o.Text }

// call sends r to the console in use, and passes a successful response to read.
func (c *Client) call(ctx context.Context, r apiCall, read func(response) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	con, err := c.selectConsole(time.Now())
	if err != nil {
		return err
	}
	err = markUnsent(con.admit(ctx))
	if err == nil {
		err = con.call(ctx, r, read)
	}
	f, ok := errors.AsType[*rest.Failure](err)
	if !ok {
		return err
	}
	// Switch consoles only if this one is down, and not because SCOM cannot change an alert.
	fault := con.toFault(f)
	fault.AllConsolesFailed = true
	agentTimedOut := r.waitsForAgent && f.Class == alert.FaultTimeout && !f.Unsent
	if f.Down && !agentTimedOut {
		fault = c.recordFailure(con, f, time.Now())
	}
	fault.InDoubt = r.hasEffect && !f.Unsent
	fault.Rejected = f.Rejected
	return fault
}

// call sends r to this console. It logs on first if necessary, and retries once if the session has
// expired.
func (c *console) call(ctx context.Context, r apiCall, read func(response) error) error {
	s, err := c.sessions.getOrLogOn(ctx, nil)
	if err != nil {
		return markUnsent(err)
	}
	if err = c.callOnce(ctx, s, r, read); !errors.Is(err, errSessionExpired) {
		return err
	}
	if s, err = c.sessions.getOrLogOn(ctx, s); err != nil {
		return markUnsent(err)
	}
	if err = c.callOnce(ctx, s, r, read); errors.Is(err, errSessionExpired) {
		s.readOnly.Store(true)
		return c.mayNotChangeFailure(err)
	}
	return err
}

// mayNotChangeFailure returns the failure for an account whose role may only read. The session is
// kept, since it still serves the polls.
func (c *console) mayNotChangeFailure(err error) *rest.Failure {
	return &rest.Failure{
		Class:  alert.FaultAuth,
		Cause:  alert.CauseMayNotChange,
		Unsent: true,
		Err: fmt.Errorf("SCOM does not let %s change alerts: give the account a role that may (Operator): %w",
			c.account.Name, err),
	}
}

// markUnsent marks a failure as having happened before the request was sent.
func markUnsent(err error) error {
	if f, ok := errors.AsType[*rest.Failure](err); ok {
		clone := *f // copy the failure, which all callers that wait for the same log-on share
		clone.Unsent = true
		return &clone
	}
	return err
}

// callOnce sends the request once, in session s.
func (c *console) callOnce(ctx context.Context, s *session, r apiCall, read func(response) error) error {
	if _, missing := s.missingPaths.Load(r.path); missing {
		return alert.ErrUnsupported
	}
	path := r.path
	if r.id != "" {
		path += "/" + r.id
	}
	stream, err := c.do(ctx, request{method: r.method, path: path, body: r.body, session: s, repeatable: !r.hasEffect})
	if err != nil {
		if f, ok := errors.AsType[*rest.Failure](err); ok && f.NotFromSCOM {
			s.markSuspect()
		}
		return err
	}
	defer stream.close()
	if r.stream != nil && stream.StatusCode == http.StatusOK {
		if err := r.stream(stream); err != nil {
			return c.classifyBodyError(ctx, stream, err)
		}
		return nil
	}
	resp, err := c.readResponse(ctx, stream)
	if err != nil {
		return err
	}
	if resp.status != http.StatusOK {
		return c.classifyCallError(s, r, resp)
	}
	if rest.LooksLikeHTML(resp.body) {
		s.markSuspect()
		return &rest.Failure{Class: alert.FaultTransport, Cause: alert.CauseWrongPath, Err: rest.ErrHTML}
	}
	return read(resp)
}

// classifyCallError converts a response with a status other than 200 to an error.
func (c *console) classifyCallError(s *session, r apiCall, resp response) error {
	message := rest.ErrorSummary(resp.body)
	rejection := rest.ParseRejection(resp.body)
	noSuchPath := resp.status == http.StatusNotFound || resp.status == http.StatusMethodNotAllowed ||
		resp.status == http.StatusNotImplemented
	invalidRequest := resp.status == http.StatusBadRequest || resp.status == http.StatusUnprocessableEntity
	switch {
	case rejection.Kind == alert.RejectionUnhealthy:
		return rejectionError{rejection}
	case resp.status == http.StatusNotFound && rest.SCOMErrorMessage(resp.body) != "" &&
		rejection.Kind != alert.RejectionTransient:
		rejection.Kind = alert.RejectionNoAlert
		return rejectionError{rejection}
	case r.optional && noSuchPath:
		s.missingPaths.Store(r.path, true)
		return alert.ErrUnsupported
	case rest.PermissionDenied(resp.status, message),
		resp.status == http.StatusForbidden && r.hasEffect && s.readOnly.Load():
		return c.mayNotChangeFailure(errors.New(rest.StatusText(resp.status, resp.errorText)))
	case rest.IsSessionExpired(resp.status, message):
		return &sessionError{status: resp.status, message: resp.errorText}
	case invalidRequest && message != "" && rejection.Kind != alert.RejectionTransient:
		return &rest.Failure{
			Class:    alert.FaultCriteria,
			Cause:    alert.CauseQueryRejected,
			Unsent:   true,
			Rejected: true,
			Err:      errors.New(rest.StatusText(resp.status, resp.errorText)),
		}
	}
	c.markSuspectUnlessProxyError(s, resp)
	f := statusFailure(resp)
	if r.hasEffect && rest.ClassifyError(message) == rest.NoPermission {
		f.Cause = alert.CauseMayNotChange
	}
	f.Unsent = resp.status < 500
	f.Rejected = rejection.Kind != alert.RejectionTransient &&
		slices.Contains([]int{
			http.StatusBadRequest, http.StatusNotFound, http.StatusConflict, http.StatusInternalServerError,
		}, resp.status)
	return f
}
