package sdk

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// maxBodyBytes limits the body of a request. The largest requests name a few hundred alerts.
const maxBodyBytes = 1 << 20

// request is an HTTP request with its route and session. pollConn and singleAlertConn are the
// account's two helper processes: one for polls, and one for requests about single alerts. A
// session for any other purpose has only one process, which is in both fields. For a route that
// needs no session, sessionCookie and the fields after it are unset.
type request struct {
	*http.Request
	routePath       string // the path without an ID
	id              string // the path's last segment, if the route has an ID
	sessionCookie   string
	account         accountKey
	pollConn        *connection
	singleAlertConn *connection
}

// quickConnection returns the connection that serves a small request soonest. That is the
// connection for single alerts, unless it is still logging on or has failed.
func (r *request) quickConnection() *connection {
	if r.singleAlertConn.isReady() && r.singleAlertConn.isUsable() {
		return r.singleAlertConn
	}
	return r.pollConn
}

// route describes one URL of the gateway's API, which emulates SCOM's web console.
type route struct {
	needsNoSession bool
	hasID          bool // the path ends in the ID of an alert, rule or monitor
	handlers       map[string]func(*Gateway, http.ResponseWriter, *request)
}

type handlersByMethod = map[string]func(*Gateway, http.ResponseWriter, *request)

// routes are the URLs below /OperationsManager. They are in lower case, because the real web
// console's server (IIS) ignores case. Some routes exist only in this gateway: those for events,
// agents, rules, the result of a monitor reset, and the SDK check.
var routes = map[string]route{
	"authenticationmode":              {needsNoSession: true, handlers: handlersByMethod{http.MethodGet: (*Gateway).serveAuthenticationMode}},
	"authenticate":                    {needsNoSession: true, handlers: handlersByMethod{http.MethodPost: (*Gateway).authenticate}},
	"signout":                         {handlers: handlersByMethod{http.MethodGet: (*Gateway).serveSignOut}},
	"resources/alertcolumns":          {handlers: handlersByMethod{http.MethodGet: (*Gateway).serveAlertColumns}},
	"resources/alertresolutionstates": {handlers: handlersByMethod{http.MethodGet: (*Gateway).serveResolutionStates}},
	"data/managementgroup":            {handlers: handlersByMethod{http.MethodGet: (*Gateway).serveManagementGroup}},
	"data/alert":                      {handlers: handlersByMethod{http.MethodPost: (*Gateway).serveAlerts}},
	"data/event":                      {handlers: handlersByMethod{http.MethodPost: (*Gateway).serveEvents}},
	"data/state":                      {handlers: handlersByMethod{http.MethodPost: (*Gateway).serveComputers}},
	"data/alertresolutionstates":      {handlers: handlersByMethod{http.MethodPost: (*Gateway).serveSetStates}},
	"data/alerthistory/":              {hasID: true, handlers: handlersByMethod{http.MethodGet: (*Gateway).serveHistory}},
	"data/alertdetails/":              {hasID: true, handlers: handlersByMethod{http.MethodGet: (*Gateway).serveDetails}},
	"data/alertdetails":               {handlers: handlersByMethod{http.MethodPost: (*Gateway).serveSetDetails}},
	"data/agentstates":                {handlers: handlersByMethod{http.MethodGet: (*Gateway).serveAgentStates}},
	"data/agentfailover":              {handlers: handlersByMethod{http.MethodPost: (*Gateway).serveAgentFailover}},
	"data/agentservers":               {handlers: handlersByMethod{http.MethodPost: (*Gateway).serveSetAgentServers}},
	"data/resetmonitorbyalertid":      {handlers: handlersByMethod{http.MethodPost: (*Gateway).serveResetMonitor}},
	"data/monitorresetresult/":        {hasID: true, handlers: handlersByMethod{http.MethodGet: (*Gateway).serveResetResult}},
	"data/sdkrule/":                   {hasID: true, handlers: handlersByMethod{http.MethodGet: serveByRuleID("rule")}},
	"data/sdkmonitor/":                {hasID: true, handlers: handlersByMethod{http.MethodGet: serveByRuleID("monitor")}},
	"data/sdkknowledge/":              {hasID: true, handlers: handlersByMethod{http.MethodGet: serveByRuleID("knowledge")}},
	"resources/sdkcheck":              {handlers: handlersByMethod{http.MethodGet: (*Gateway).serveSDKCheck}},
}

// ServeHTTP routes a request, and checks its session.
func (g *Gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, path, ok := strings.Cut(strings.ToLower(r.URL.Path), "/operationsmanager/")
	req := &request{Request: r, routePath: path}
	target, known := routes[path]
	if i := strings.LastIndexByte(path, '/'); !known && i > 0 {
		req.routePath = path[:i+1]
		req.id = path[i+1:]
		target, known = routes[req.routePath]
	}
	if !ok || !known || target.hasID != (req.id != "") {
		http.NotFound(w, r) // without a SCOM error body, so the client knows that the page does not exist
		return
	}
	serve := target.handlers[r.Method]
	if serve == nil {
		http.Error(w, http.StatusText(http.StatusMethodNotAllowed), http.StatusMethodNotAllowed)
		return
	}

	r.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
	if !target.needsNoSession && !g.attachSession(req) {
		writeError(w, rest.StatusLoginTimeout, "The session has expired.")
		return
	}
	serve(g, w, req)
}

// attachSession adds the session's account and connections to r. It reports false if there is no
// valid session.
func (g *Gateway) attachSession(r *request) bool {
	cookie, err := r.Cookie(rest.CookieSession)
	if err != nil {
		return false
	}
	id, a := g.useSession(cookie.Value)
	if a == nil {
		return false
	}
	r.sessionCookie = cookie.Value
	r.account = id
	g.mu.Lock()
	r.pollConn = a.pollSlot.connection
	r.singleAlertConn = a.singleAlertSlot.connection
	if a.purpose != forAlerts {
		r.singleAlertConn = r.pollConn
	}
	g.mu.Unlock()
	return r.pollConn != nil && r.singleAlertConn != nil
}

// serveAuthenticationMode tells the caller how to log on, or fails if a log-on would be useless.
// Callers use it to find out whether SCOM is reachable from here.
func (g *Gateway) serveAuthenticationMode(w http.ResponseWriter, r *request) {
	const maxOutageAge = 10 * time.Second // an older failed log-on is ignored, since a new one may succeed
	w.Header().Set(rest.HeaderGateway, "yes")
	_, err := locateInstallation(g.cfg)
	if err != nil {
		err = logOnError{errorResponse: sdkUnusableResponse(err)}
	} else if err = g.portProbe.check(r.Context(), g.cfg.Server); err != nil {
		err = logOnError{errorResponse: errorResponse{
			status:  http.StatusServiceUnavailable,
			message: err.Error(),
			cause:   alert.CauseDataAccessService,
		}}
	}
	g.mu.Lock()
	if err == nil && time.Since(g.outageAt) < maxOutageAge {
		err = g.outageErr
	}
	g.mu.Unlock()
	if err != nil {
		g.writeErrorResponse(w, logOnErrorResponse(err))
		return
	}

	if g.cfg.AllowCurrentUser {
		writeJSON(w, "Mixed") // both log-ons work, so name no mode that the client could warn about
		return
	}
	writeJSON(w, "Network")
}

func (g *Gateway) serveSignOut(w http.ResponseWriter, r *request) {
	g.signOut(r.sessionCookie)
	writeJSON(w, true)
}

// writeCallError responds to a request whose call to the SDK has failed. isWrite says whether the
// request changes something in SCOM.
func (g *Gateway) writeCallError(w http.ResponseWriter, r *request, err error, isWrite bool) {
	response := classifyError(err, isWrite)
	g.recordFailure(r, err, response)
	g.writeErrorResponse(w, response)
}

// recordFailure logs a failed call, and rejects the account if SCOM no longer accepts it.
func (g *Gateway) recordFailure(r *request, err error, response errorResponse) {
	if f, ok := errors.AsType[*sdkError](err); ok && f.Step == stepConnect && response.accountRejected {
		// The connection to SCOM was lost, and SCOM rejected the account when the process
		// reconnected, typically after a change of password. Drop the account, or both of its
		// helper processes would keep trying the old password.
		g.rejectAccount(r.account, response)
	}
	if response.status < http.StatusInternalServerError && response.status != rest.StatusLoginTimeout {
		// A status below 500 says that the request was refused, for example because it is invalid
		// or the process is busy. No warning is logged for that.
		g.log.Debug("refused", "request", r.routePath, "status", response.status, "reason", response.message)
		return
	}
	g.logFaultOnce(r.routePath, "a request to SCOM's SDK failed", err.Error(), "request", r.routePath)
}

// recordSuccess clears the logged fault of the request's route, after a successful call.
func (g *Gateway) recordSuccess(r *request) {
	if g.clearFault(r.routePath) {
		g.log.Info("SCOM's SDK responds again", "request", r.routePath)
	}
}

// decodeBody decodes a request's JSON body into target. If that fails, it writes an error response.
func decodeBody(w http.ResponseWriter, r *request, target any) bool {
	body, err := io.ReadAll(r.Body)
	if errors.As(err, new(*http.MaxBytesError)) {
		writeError(w, http.StatusRequestEntityTooLarge, "The request is larger than 1 MB.")
		return false
	}
	if err == nil {
		err = json.Unmarshal(body, target)
	}
	if err != nil {
		writeError(w, http.StatusBadRequest, "The request is invalid: "+err.Error())
		return false
	}
	return true
}

// parseID parses an ID. If it is invalid, parseID writes an error response.
func parseID(w http.ResponseWriter, text string) (id alert.ID, ok bool) {
	id, err := alert.ParseID(text)
	if err != nil {
		writeError(w, http.StatusBadRequest, "The request is invalid: "+err.Error())
	}
	return id, err == nil
}

// normalizeIDs rewrites ids in their canonical form. If one is invalid, it writes an error
// response.
func normalizeIDs(w http.ResponseWriter, ids []string) bool {
	for i := range ids {
		id, ok := parseID(w, ids[i])
		if !ok {
			return false
		}
		ids[i] = id.String()
	}
	return true
}

func writeJSON(w http.ResponseWriter, response any) {
	setJSONHeaders(w)
	_ = json.NewEncoder(w).Encode(response) // an error means that the caller has gone
}

// setJSONHeaders sets the headers that all JSON responses have.
func setJSONHeaders(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
}

// writeErrorResponse rejects a request, and reports the failure's cause code in a header, which the
// client evaluates.
func (g *Gateway) writeErrorResponse(w http.ResponseWriter, response errorResponse) {
	if response.cause == alert.CauseNoSDK && !g.cfg.AllowCurrentUser { // the client is remote, so the SDK is missing on the gateway's machine
		response.cause = alert.CauseGatewaySDK
	}
	if response.cause != "" {
		w.Header().Set(rest.HeaderCause, string(response.cause))
	}
	if response.retrySoon {
		w.Header().Set("Retry-After", "1")
	}
	writeError(w, response.status, response.message)
}

// writeError writes an error response in SCOM's format.
func writeError(w http.ResponseWriter, status int, message string) {
	setJSONHeaders(w)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]string{"errorMessage": message})
}

// writeReadResult responds with the result of a read-only call, or with its error.
func (g *Gateway) writeReadResult(w http.ResponseWriter, r *request, result any, err error) {
	if err != nil {
		g.writeCallError(w, r, err, false)
		return
	}
	writeJSON(w, result)
}
