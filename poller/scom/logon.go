package scom

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// openSession logs on, and detects the server's features. An anonymous request first checks that
// the console responds at all, because if the log-on itself hung, nobody would know whether it
// counted towards locking the account.
func (c *console) openSession(ctx context.Context) (*session, error) {
	if err := c.queryAuthMode(ctx); err != nil {
		return nil, err
	}
	s, err := c.authenticate(ctx, c.sessions, nil)
	if err != nil {
		return nil, err
	}
	columns, err := c.fetch(ctx, request{method: "GET", path: rest.PathColumns, session: s, repeatable: true})
	if err := ignoreUnlessDown(err); err != nil {
		return nil, err
	}
	if err == nil && columns.status == http.StatusOK {
		s.offeredColumns = rest.ParseColumns(columns.body)
	}
	if err := c.refreshStateNames(ctx, s, 0); err != nil {
		return nil, err
	}
	group, err := c.queryGroupName(ctx, s)
	s.groupNameSupport = groupNameSupportOf(group, err)
	if err := ignoreUnlessDown(err); err != nil {
		return nil, err
	}
	if err := c.client.checkManagementGroup(c, group); err != nil {
		return nil, err
	}
	s.timeCheck.dialect = s.initialDialect(c.client.cfg.DateForm)
	c.detectFeatures(ctx, s)
	f := s.knownFeatures(group)
	level := hclog.Info
	if c.sessions.peek() != nil { // while errors last, the session is renewed every minute
		level = hclog.Debug
	}
	c.client.log.Log(level, "logged on to SCOM", "console", c.conf.Name, "user", s.user, "role", f.Role,
		"scom", f.Version(), "group", group)
	return s, nil
}

// newSeparateSessions returns a manager of sessions for which an SDK gateway makes a separate
// connection to SCOM.
func (c *console) newSeparateSessions(purposeHeaders ...string) *sessionManager {
	m := &sessionManager{lifetime: c.client.lifetime, logOnPause: c.logOnPause}
	m.open = func(ctx context.Context) (*session, error) { return c.authenticate(ctx, m, purposeHeaders) }
	return m
}

func (c *console) sessionManagers() []*sessionManager {
	return []*sessionManager{c.sessions, c.eventSessions, c.computerSessions, c.listingSessions}
}

// groupNameSupportOf tells from the results of queryGroupName whether the console has the API for
// the management group's name.
func groupNameSupportOf(group string, err error) Support {
	switch {
	case err != nil:
		return SupportUnknown
	case group == "":
		return Unsupported
	}
	return Supported
}

// ignoreUnlessDown returns nil for a failure after which the console is still worth querying. It
// returns all other errors unchanged.
func ignoreUnlessDown(err error) error {
	if f, ok := errors.AsType[*rest.Failure](err); ok && !f.Down {
		return nil
	}
	return err
}

// queryAuthMode fetches the console's authentication mode, and records whether the console is an
// SDK gateway. The mode affects only warnings and error reports; the main purpose is to check that
// the console responds. If the console drops the connection, or returns a web page or a server
// error, a log-on would fail too, and further log-ons would then be paused.
func (c *console) queryAuthMode(ctx context.Context) error {
	mode, err := c.fetch(ctx, authModeRequest)
	if err != nil {
		return err
	}
	if mode.status >= http.StatusInternalServerError {
		return statusFailure(mode)
	}
	c.isGateway.Store(mode.header.Get(rest.HeaderGateway) != "")
	c.recordAuthMode(mode)
	return nil
}

func (c *console) recordAuthMode(mode response) {
	reported := rest.ParseAuthMode(mode.status, mode.header, mode.body)
	if reported == "" || c.conf.usesSDK() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.authMode = reported
}

// authenticate opens a session in SCOM. If the request contains the password, it counts as a log-on
// attempt: it is sent only once, and not while the account's log-ons are paused. Without a password
// in the request, the transport authenticates the connection by NTLM or Kerberos, and only a
// rejection by SCOM itself is seen here. The owner remembers the new session, so that its cookies
// are redacted.
func (c *console) authenticate(ctx context.Context, owner *sessionManager, purpose []string) (*session, error) {
	credentials := c.conf.credentials()
	var attempt *auth.Attempt // nil if the request contains no password
	if credentials.SendsPassword() {
		var err error
		if attempt, err = c.account.Begin(ctx); err != nil {
			return nil, err
		}
		defer attempt.Finish(ctx)
		ctx = auth.WithAttempt(ctx, attempt)
	}
	s := &session{}
	resp, err := c.sendLogOn(ctx, credentials, s, purpose)
	if err != nil {
		if attempt != nil && rest.NeverReachedSCOM(err) && !isLogOnRejection(err) {
			// SCOM never checked the password. Rejections are excluded here, because the NTLM
			// handshake has already recorded them.
			attempt.Unchecked()
		}
		return nil, err
	}
	result, f := c.classifyLogOn(ctx, resp, attempt != nil)
	switch {
	case attempt == nil:
		// Success proves nothing about the password: the connection or ticket may predate a change of it.
	case f == nil:
		attempt.Accept()
	case result == rest.LogOnRejected:
		f = attempt.Reject(f.Cause, c.logOnFailureReason(resp))
	case result == rest.LogOnInconclusive:
		f = attempt.Inconclusive(f, c.logOnFailureReason(resp))
	case result == rest.LogOnInterrupted:
		f = attempt.Interrupted(f)
	default:
		attempt.Unchecked()
	}
	if f != nil {
		return nil, f
	}
	if !s.hasCookie(rest.CookieSession) {
		return nil, rest.Failf(alert.CauseBadResponse,
			"logon: the console accepted it but sent no %s cookie: is there a proxy in between that removes it?",
			rest.CookieSession)
	}
	owner.remember(s)
	user, role, sdkVersion := rest.ParseLogOn(resp.body)
	s.role = c.client.redact(role)
	s.sdkVersion = c.client.redact(sdkVersion)
	s.user = cmp.Or(c.client.redact(user), c.account.Name)
	return s, nil
}

// classifyLogOn classifies the response to a log-on by its effect on the account. The failure is nil if the
// log-on was accepted.
func (c *console) classifyLogOn(ctx context.Context, resp response, sentPassword bool) (rest.LogOnResult, *rest.Failure) {
	message := rest.ErrorSummary(resp.body)
	switch {
	case c.conf.Auth == auth.Network && rest.IsWindowsChallenge(resp.status, resp.header, message):
		return rest.LogOnUnchecked, &rest.Failure{
			Class: alert.FaultAuth,
			Cause: alert.CauseWindowsAuthRequired,
			Down:  true,
			Brief: "requires Windows authentication",
			Err:   errors.New(`logon: the console requires Windows authentication: set "Auth" of this server to windows or kerberos, or use another console`),
		}
	case c.requiresClientCert(ctx, resp):
		return rest.LogOnUnchecked, &rest.Failure{
			Class:  alert.FaultTransport,
			Cause:  alert.CauseClientCertificate,
			Down:   true,
			Unsent: true,
			Brief:  "asks for a TLS client certificate, and then " + summarizeStatus(resp.status),
			Err: fmt.Errorf("logon: the console asks for a TLS client certificate, and without one %s to every request",
				summarizeStatus(resp.status)),
		}
	case resp.status != http.StatusOK, rest.SCOMErrorMessage(resp.body) != "":
		result, cause := rest.ClassifyLogOn(resp.status, message, c.conf.User)
		if _, summary := causeFromHeader(resp); summary != "" {
			result = rest.LogOnUnchecked
		}
		if result == rest.LogOnRejected && !sentPassword { // IIS has already accepted the account
			result = rest.LogOnUnchecked
			cause = c.conf.causeOfSCOMRejection()
		}
		return result, c.logOnFailure(resp, cause)
	case rest.LooksLikeHTML(resp.body):
		return rest.LogOnUnchecked, &rest.Failure{
			Class: alert.FaultTransport,
			Cause: alert.CauseWrongPath,
			Err:   rest.ErrHTML,
		}
	}
	return rest.LogOnUnchecked, nil
}

// sendLogOn sends the log-on request, and stores the response's cookies in s. purpose is as for
// request.purposeHeaders.
func (c *console) sendLogOn(ctx context.Context, credentials auth.Credentials, s *session, purpose []string) (response, error) {
	password := credentials.SendsPassword()
	if password && c.conf.Auth == auth.Windows { // let NTLM test the password before it is sent in the body
		if _, err := c.fetch(ctx, request{method: "GET", path: rest.PathAuthMode, repeatable: true}); err != nil {
			return response{}, err
		}
	}
	return c.fetch(ctx, request{
		method:         "POST",
		path:           rest.PathLogOn,
		body:           credentials.LogOnBody(),
		session:        s,
		isLogOn:        true,
		purposeHeaders: purpose,
		repeatable:     !password, // without a password, a retry cannot lock the account
	})
}

// requiresClientCert reports whether a log-on was rejected for lack of a client certificate. IIS
// completes the TLS handshake without one, and then returns an HTML page. But IIS may return the
// same page when SCOM rejects a password, and such a log-on must not be repeated. So the
// certificate is blamed only if an anonymous request gets the page too.
func (c *console) requiresClientCert(ctx context.Context, logOn response) bool {
	barred := func(resp response) bool {
		return netfault.MayDemandClientCert(resp.status) && rest.LooksLikeHTML(resp.body)
	}
	if !c.clientCertRequested.Load() || !barred(logOn) {
		return false
	}
	mode, err := c.fetch(ctx, authModeRequest)
	return err == nil && barred(mode)
}

// logOnFailure returns the failure for a log-on that got an error response. The failure makes the
// client switch consoles at once, because this console is useless without a log-on.
func (c *console) logOnFailure(resp response, cause alert.Cause) *rest.Failure {
	f := statusFailure(resp)
	f.Down = true
	f.Err = auth.LogOnError{Reason: f.Err}
	if _, summary := causeFromHeader(resp); summary != "" {
		return f
	}
	f.Cause = cause
	switch cause {
	case alert.CauseWrongPath:
		f.Brief = fmt.Sprintf("is not a web console at this URL (%d %s)", resp.status, http.StatusText(resp.status))
	case alert.CauseDataAccessService, alert.CauseDatabase:
		f.Brief = outageSummaries[cause]
	case alert.CauseMayNotRead:
		f.Class = alert.FaultAuth
		f.Brief = "denies access to " + c.account.Name
	case alert.CauseDelegation:
		f.Class = alert.FaultAuth
		f.Brief = "accepts the account, but SCOM behind it does not"
		f.Err = fmt.Errorf("logon: %s", c.logOnFailureReason(resp))
	}
	return f
}

// logOnFailureReason describes the error response to a log-on. It adds the console's authentication
// mode if that differs from the configured one.
func (c *console) logOnFailureReason(resp response) string {
	reason := rest.StatusText(resp.status, resp.errorText)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.authMode != "" && c.authMode != authModeFor(c.conf.Auth) {
		reason += " (the console is set to " + c.authMode + " authentication)"
	}
	return reason
}

// errGroupDenied means that the console denied the request for the management group's name. That
// may be permanent (the account may not see it) or transient (the session has expired, or the
// application is starting).
var errGroupDenied = errors.New("the console has not returned its management group's name yet; retrying")

// queryGroupName returns the management group's name, or "" if the server lacks that API. If the
// server denies the request, the error is a *rest.Failure that wraps errGroupDenied.
func (c *console) queryGroupName(ctx context.Context, s *session) (string, error) {
	resp, err := c.fetch(ctx, request{method: "GET", path: rest.PathManagementGroup, session: s, repeatable: true})
	if err != nil {
		return "", err
	}
	switch resp.status {
	case http.StatusOK:
		if group := rest.ParseManagementGroup(resp.body); group != "" {
			return group, nil
		}
		return "", rest.Failf(alert.CauseBadResponse, "the name of the management group cannot be read from %s",
			c.client.redact(rest.Clip(string(resp.body))))
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return "", nil
	case http.StatusBadRequest, http.StatusForbidden:
		return "", rest.Failf(alert.CauseServerError, "%w: %s", errGroupDenied,
			rest.StatusText(resp.status, resp.errorText))
	case http.StatusUnauthorized, rest.StatusLoginTimeout:
		c.sessions.drop(s) // the next call logs on again
	}
	return "", statusFailure(resp)
}

// groupNameDenial is the first of a series of denied requests for the management group's name.
type groupNameDenial struct {
	session *session // the session whose request was denied
	at      time.Time
}

// resolveGroupName returns the management group's name as queryGroupName does, but is stricter,
// because its result is stored permanently. A denied request is at first an ordinary error. If the
// denial recurs some time later in a newer session, it counts as permanent, and "" is returned.
// Both sessions must be able to read alerts, and any other response in between resets the count.
func (c *console) resolveGroupName(ctx context.Context, s *session) (string, error) {
	const minDenialAge = 30 * time.Second // longer than a web application takes to restart
	group, err := c.queryGroupName(ctx, s)
	if !errors.Is(err, errGroupDenied) {
		c.groupNameDenial.Store(nil)
		return group, err
	}
	if accessErr := c.checkReadAccess(ctx, s); accessErr != nil {
		c.groupNameDenial.Store(nil)
		return "", accessErr
	}
	switch first := c.groupNameDenial.Load(); {
	case first == nil:
		c.groupNameDenial.Store(&groupNameDenial{session: s, at: time.Now()})
		c.sessions.drop(s) // the next call logs on again
	case first.session != s && time.Since(first.at) >= minDenialAge:
		return "", nil
	}
	return "", err
}

// checkReadAccess returns nil if the session may read alerts. It queries an alert that does not exist.
func (c *console) checkReadAccess(ctx context.Context, s *session) error {
	_, err := c.querier(s).query(ctx, alert.Query{IDs: []alert.ID{{}}}, skipRow)
	if err == nil {
		s.suspect.Store(false)
	}
	if errors.Is(err, errSessionExpired) {
		c.sessions.drop(s)
		return rest.Failf(alert.CauseSessionLost, "query the management group: %w", err)
	}
	return err
}

// signOut ends all sessions at the console.
func (c *console) signOut(ctx context.Context) {
	for _, manager := range c.sessionManagers() {
		if s := manager.pop(); s != nil {
			// An error does not matter, since a session expires by itself.
			_, _ = c.fetch(ctx, request{method: "GET", path: rest.PathSignOut, session: s})
		}
	}
}
