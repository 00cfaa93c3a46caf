package sdk

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/redact"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/rest"
)

// credentials are what a client sends to log on to SCOM through the gateway. They are kept only
// while the log-on runs. The gateway stores no password, so the client has to log on again whenever
// a helper process (scomsdk.exe) is replaced.
type credentials struct {
	domain, user, password string
	useCurrentUser         bool // log on with the account that this program runs under
	purpose                logOnPurpose
	language               string // the language in which SCOM returns names
}

// name returns DOMAIN\user, or only the user if there is no domain.
func (c credentials) name() string {
	if c.domain == "" {
		return c.user
	}
	return c.domain + `\` + c.user
}

// redactResponse removes the credentials from the message of a failed log-on. The client
// distinguishes a rejected account from a failing service by words in the message. If the
// credentials happen to match one of those words, the redaction removes that word too. A prefix is
// then added to the message, so that the client still recognises the cause.
func (c credentials) redactResponse(response errorResponse) errorResponse {
	_, cause := rest.ClassifyLogOn(response.status, response.message, c.user)
	response.message = redact.Set{Logins: []redact.Login{{User: c.user, Password: c.password}}}.Hide(response.message)
	if _, redactedCause := rest.ClassifyLogOn(response.status, response.message, c.user); redactedCause != cause {
		response.message = map[alert.Cause]string{
			alert.CauseLogonRejected:     "SCOM refuses the credentials: ",
			alert.CauseDataAccessService: serviceDownPrefix,
			alert.CauseDatabase:          databaseDownPrefix,
		}[cause] + response.message
	}
	return response
}

// logOnPurpose says which data a client will read after its log-on. Events, lists of computers and
// listings of the open alerts each get a separate helper process, so that a slow response or a crash
// in that process does not delay polls.
type logOnPurpose int

const (
	forAlerts logOnPurpose = iota
	forEvents
	forComputers
	forListings
)

// accountKey is the key of Gateway.accounts. Its hash is an HMAC with a random key, so no other
// process can compute it from the credentials.
type accountKey struct {
	credentialsHash [sha256.Size]byte
	purpose         logOnPurpose
}

// accountKeyFor returns the key of the account that serves c. Each language has its own account.
func (g *Gateway) accountKeyFor(c credentials) accountKey {
	h := hmac.New(sha256.New, g.hmacKey[:])
	_ = json.NewEncoder(h).Encode([]any{
		c.useCurrentUser, strings.ToLower(c.domain), strings.ToLower(c.user), c.password, c.language,
	})
	return accountKey{credentialsHash: [sha256.Size]byte(h.Sum(nil)), purpose: c.purpose}
}

// account holds the helper processes of one user with one password. One process serves polls, which
// may take minutes. Another serves requests about single alerts, so that closing an alert does not
// wait for a poll. Queries for the details of SCOM's rules use the same two processes. So if such a
// query hangs, it delays polls and closes until its process is killed.
type account struct {
	name            string
	pollSlot        processSlot
	singleAlertSlot processSlot // used only if purpose is forAlerts
	purpose         logOnPurpose
	expires         time.Time // after this time, the next log-on checks the password with SCOM again
	idleSince       time.Time // since when the account has had no session; zero if it has one
}

// connection is a helper process together with its log-on to SCOM, which may still be running.
type connection struct {
	ready chan struct{} // closed when the log-on has finished and the other fields are set
	*bridge
	logOnInfo logOnResponse
	err       error
}

// logOnResponse is the helper process's response to a successful log-on.
type logOnResponse struct {
	Group   string   `json:"group"`   // the name of the management group (the SCOM installation)
	GroupID string   `json:"groupId"` // the ID of that management group
	Version string   `json:"version"` // the SDK's version
	User    string   `json:"user"`    // the Windows account that the helper process runs under
	Alert   []string `json:"alert"`   // the names of an alert's properties in the installed SDK
}

// failedConnection returns a connection that has failed with err without starting a process.
func failedConnection(err error) *connection {
	c := &connection{ready: make(chan struct{}), err: err}
	close(c.ready)
	return c
}

func (c *connection) isReady() bool { return retry.IsClosed(c.ready) }

// logOnWaitTimeout is how long a request waits for its process to log on. It is shorter than a
// client's timeout. A client that timed out would not know whether its change was made, and would
// consider SCOM unreachable.
const logOnWaitTimeout = 5 * time.Second

var errLoggingOn = errors.New("the SDK helper (scomsdk.exe) is still logging on")

// waitForLogOn returns the connection once its log-on has finished, with the log-on's error. It
// gives up with errLoggingOn after logOnWaitTimeout.
func (c *connection) waitForLogOn(ctx context.Context) (*connection, error) {
	select {
	case <-c.ready:
		return c, c.err
	case <-time.After(logOnWaitTimeout):
		return nil, errLoggingOn
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// callWhenReady waits for the log-on, and then sends a request as bridge.call does.
func (c *connection) callWhenReady(ctx context.Context, args []string, onRow func([]byte) error) ([]byte, error) {
	c, err := c.waitForLogOn(ctx)
	if err != nil {
		return nil, err
	}
	return c.call(ctx, args, onRow)
}

// isUsable reports whether the connection works or is still logging on, in which case a new log-on
// can reuse its process.
func (c *connection) isUsable() bool {
	if c == nil {
		return false
	}
	if !c.isReady() {
		return true
	}
	return c.err == nil && c.isAlive() && !c.needsReconnect.Load()
}

// stopWhenIdle stops the process, if there is one, once its current call has finished or ctx ends.
func (c *connection) stopWhenIdle(ctx context.Context) {
	if c == nil {
		return
	}
	<-c.ready
	if c.bridge == nil {
		return
	}
	select {
	case c.callLock <- struct{}{}: // never released, so waiting calls fail when the process exits
	case <-c.exited:
	case <-ctx.Done():
	}
	c.stop()
}

// rejectedLogOn is a log-on that SCOM has rejected. It is remembered for rejectionTTL, so that
// independent callers do not together lock the account out.
type rejectedLogOn struct {
	response errorResponse
	until    time.Time
}

const (
	// rejectionTTL is how long a rejected log-on is remembered. It is shorter than the time that
	// this program's clients wait after a rejection, so their next attempt reaches SCOM.
	rejectionTTL = 15 * time.Second
	// maxRejections limits the remembered rejections. The limit is reached only if somebody is
	// guessing passwords.
	maxRejections = 1000
	// maxAccounts limits the accounts of each purpose, to save memory. A helper process needs about
	// 100 MB. An account that polls alerts has two processes, and any other has one.
	maxAccounts = 8
)

// logOn returns the account's connection for polls once SCOM has accepted the credentials. If ctx
// ends first, the log-on continues, and the next call with the same password reuses it.
func (g *Gateway) logOn(ctx context.Context, c credentials) (*connection, error) {
	id := g.accountKeyFor(c)
	if c.purpose == forComputers {
		return g.logOnForComputers(id, c)
	}

	g.mu.Lock()
	a, err := g.openAccount(id, c, time.Now())
	if err != nil {
		g.mu.Unlock()
		return nil, err
	}
	polls := a.pollSlot.connection
	g.mu.Unlock()

	select {
	case <-polls.ready:
		return polls, polls.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// logOnForComputers starts the process that lists computers. It does not wait for that process,
// since SCOM has already accepted this password for the polls. Waiting could delay the client's
// next log-on for alerts: a client makes only one log-on at a time, and it pauses all log-ons of
// the account after a failure whose cause is unclear.
func (g *Gateway) logOnForComputers(id accountKey, c credentials) (*connection, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var polls *connection
	if a := g.accounts[accountKey{credentialsHash: id.credentialsHash, purpose: forAlerts}]; a != nil {
		polls = a.pollSlot.connection
	}
	if polls == nil || !polls.isReady() || polls.err != nil {
		return nil, logOnError{errorResponse: errorResponse{
			status:  http.StatusTooManyRequests,
			message: "computers are listed only while the account is connected for alerts",
		}}
	}
	_, err := g.openAccount(id, c, time.Now())
	return polls, err
}

// logOnError is a failed log-on, with the HTTP error response that the gateway sends for it.
type logOnError struct {
	errorResponse
	crashedAt time.Time // when the process crashed or was killed; zero if it did neither
}

func (e logOnError) Error() string { return e.message }

// logOnErrorResponse returns the response for the error of a log-on.
func logOnErrorResponse(err error) errorResponse {
	if e, known := errors.AsType[logOnError](err); known {
		return e.errorResponse
	}
	if errors.As(err, new(restartPausedError)) {
		return errorResponse{status: http.StatusServiceUnavailable, message: err.Error()}
	}
	return classifyError(err, false)
}

// openAccount finds or creates the account, and starts its missing processes. The caller holds mu.
func (g *Gateway) openAccount(id accountKey, c credentials, now time.Time) (*account, error) {
	if g.closed {
		return nil, logOnError{errorResponse: errorResponse{
			status:  http.StatusServiceUnavailable,
			message: "the SDK gateway is stopping",
		}}
	}
	if r, ok := g.rejections[id.credentialsHash]; ok && now.Before(r.until) {
		response := r.response
		response.message += fmt.Sprintf(" (SCOM is queried again after %s, to avoid a lockout)",
			r.until.UTC().Format("15:04:05 UTC"))
		return nil, logOnError{errorResponse: response}
	}

	a := g.accounts[id]
	if a == nil {
		if g.countAccounts(id.purpose) >= maxAccounts {
			return nil, logOnError{errorResponse: errorResponse{status: http.StatusServiceUnavailable,
				message: fmt.Sprintf("the SDK gateway serves %d accounts at most", maxAccounts)}}
		}
		a = &account{name: c.name(), idleSince: now, purpose: c.purpose}
		g.accounts[id] = a
		g.scheduleSweep()
	}
	if !now.Before(a.expires) {
		a.expires = now.Add(sessionLifetime)
		a.vacateSlots(g)
	}

	var missing []*connection
	for _, s := range a.slots() {
		if s.isUsable() {
			continue
		}
		s.vacate(g)
		if err := s.checkCrashLimit(now); err != nil {
			s.connection = failedConnection(err)
			if s == &a.pollSlot {
				break // without the process for polls the log-on fails, so do not start the second one
			}
			continue
		}
		s.connection = &connection{ready: make(chan struct{})}
		missing = append(missing, s.connection)
	}
	if len(missing) > 0 {
		g.goroutines.Go(func() { g.connect(id, c, missing) })
	}
	return a, nil
}

// countAccounts counts the accounts with this purpose. The caller holds mu.
func (g *Gateway) countAccounts(purpose logOnPurpose) (n int) {
	for id := range g.accounts {
		if id.purpose == purpose {
			n++
		}
	}
	return n
}

// slots returns the account's process slots: two if it reads alerts, and otherwise one.
func (a *account) slots() []*processSlot {
	if a.purpose != forAlerts {
		return []*processSlot{&a.pollSlot}
	}
	return []*processSlot{&a.pollSlot, &a.singleAlertSlot}
}

// vacateSlots detaches the account's processes, each of which is stopped once it is idle.
func (a *account) vacateSlots(g *Gateway) {
	for _, s := range a.slots() {
		s.vacate(g)
	}
}

// connect starts and logs on the missing connections, one after the other. After a failure, the
// remaining ones are not tried.
func (g *Gateway) connect(id accountKey, c credentials, missing []*connection) {
	var err error
	for _, conn := range missing {
		if err == nil {
			conn.bridge, conn.logOnInfo, err = g.startBridge(c)
			// Record a rejection before the callers see it, because they may retry at once.
			if logOnErr, ok := errors.AsType[logOnError](err); ok && logOnErr.accountRejected {
				g.rejectAccount(id, logOnErr.errorResponse)
			}
		}
		conn.err = err
		close(conn.ready)
	}

	g.mu.Lock()
	a := g.accounts[id]
	// Polls still work if only the process for single alerts had to be started.
	canPoll := a != nil && a.pollSlot.connection != missing[0] && a.pollSlot.isUsable()
	g.mu.Unlock()
	g.recordLogOn(c, missing[0].logOnInfo, err, canPoll || missing[0].err == nil)
}

// startBridge starts a process and logs it on. The error is a logOnError.
func (g *Gateway) startBridge(c credentials) (*bridge, logOnResponse, error) {
	var info logOnResponse
	var crashed time.Time
	fail := func(response errorResponse) (*bridge, logOnResponse, error) {
		return nil, info, logOnError{errorResponse: c.redactResponse(response), crashedAt: crashed}
	}

	installation, err := locateInstallation(g.cfg)
	if err != nil {
		return fail(sdkUnusableResponse(err))
	}
	b, err := startProcess(installation.BridgeCommand, installation.Folder, g.timeouts)
	if err != nil {
		return fail(sdkUnusableResponse(err))
	}

	result, err := b.call(g.ctx, []string{"connect", g.cfg.Server, c.domain, c.user, c.password, c.language}, nil)
	if err == nil {
		err = json.Unmarshal(result, &info)
	}
	if err == nil {
		return b, info, nil
	}

	b.stop()
	if errors.As(err, new(*sdkError)) {
		return fail(classifyError(err, false))
	}
	crashed = time.Now()
	if errors.As(err, new(*hungError)) {
		return fail(errorResponse{
			status:  http.StatusServiceUnavailable,
			message: "SCOM does not respond: " + err.Error(),
			cause:   alert.CauseDataAccessService,
		})
	}
	return fail(sdkUnusableResponse(b.addExitStatus(err)))
}
