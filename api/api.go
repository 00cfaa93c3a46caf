package api

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/gorilla/mux"
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
)

// Config holds the node's settings for the HTTP API.
type Config struct {
	ReadToken     TokenFunc      // if nil, reading needs no token
	OperatorToken TokenFunc      // if nil, only requests from this machine may write
	CallbackToken TokenFunc      // if nil, any client may send close requests, as with Moogsoft's connector
	Location      *time.Location // the default time zone of the pages; if nil, the machine's
	// OperatorTokenFile is the path from which OperatorToken is read. Forms display it.
	OperatorTokenFile string
	// Addresses returns the IP addresses of this machine. The default is net.InterfaceAddrs.
	Addresses func() ([]net.Addr, error)
}

// TokenFunc returns the current token, which must not be empty. A second line holds the old token
// while that is still accepted. It is called for each request, possibly concurrently.
type TokenFunc func() string

// Deps connects the handler to the rest of the node. Its functions may be called concurrently and
// must not block. The handler may keep the values that they return.
type Deps struct {
	Status func() v1.Status
	// LivenessProblems returns the reasons why this process cannot work, regardless of the other
	// nodes.
	LivenessProblems func() []string
	// ReadinessProblems returns the reasons why this node cannot accept a close request.
	ReadinessProblems func() []string
	IsLeader          func() bool // reports whether this node polls SCOM
	Gatherer          prometheus.Gatherer
	Settings          Settings
	Parked            Parked
	Cursors           Cursors
	Leadership        Leadership
	Closes            CloseSubmitter
	Senders           SenderTracker // optional
	LogLevels         LogLevels
	Stores            Stores
	Records           Records
	Actions           Actions
	HostNames         func() []string // the host names under which others reach this node, without ports
	Log               hclog.Logger    // receives the audit log of all writes
	// ExchangeMemberHeader, if set, receives the MemberHeader of a request from host, and returns
	// the MemberHeader for the response.
	ExchangeMemberHeader func(header, host string) string
}

// Records gives access to the record of alerts and the history of delivery. It must be safe for
// concurrent use.
type Records interface {
	// Trace reports what happened to the alerts that match q. Its error may wrap
	// ErrTooManySearches, ErrInvalidQuery or ErrNoRecord.
	Trace(ctx context.Context, q v1.TraceQuery) (v1.Trace, error)
	// Latest lists the most recently changed alerts, with their outcomes only. It uses the time
	// zone of q, and is cheap. Its error may wrap ErrNoRecord.
	Latest(ctx context.Context, q v1.TraceQuery) (v1.Trace, error)
	// History summarises the delivery of the last days.
	History(ctx context.Context) v1.History
	// Minutes calls each for every recorded minute, oldest first, until each returns an error.
	Minutes(each func(v1.HistoryMinute) error) error
}

// Actions are the operations that the leader performs for an operator. Its methods may be called
// concurrently, and block until the result is known or ctx is done. Those that write can also
// return the errors of any write, such as ErrNoLeader.
type Actions interface {
	// Try retries an unreachable server now. Its error may wrap ErrRetryTooSoon, ErrLogonRejected
	// or ErrRetryNotRun.
	Try(ctx context.Context, o v1.TryOrder) (v1.Tried, error)
	// Send sends an alert regardless of the Filter. Its error may wrap ErrAlertNotFound or
	// ErrUnknownDestination.
	Send(ctx context.Context, o v1.SendOrder, by string) (v1.Sent, error)
	// SendOpen sends a destination its open alerts again. Its error may wrap ErrUnknownDestination
	// or ErrSendUnconfirmed.
	SendOpen(ctx context.Context, o v1.OpenOrder) (v1.OpenSent, error)
	// Simulate reports what the settings in text would do with SCOM's alerts. Its error may wrap
	// ErrSimulationNotRun.
	Simulate(ctx context.Context, text []byte, q v1.SimulateQuery) (v1.Simulation, error)
	// TestSettings tests the new addresses and secrets in the settings in text. Its error may wrap
	// ErrTestNotRun or ErrInvalid.
	TestSettings(ctx context.Context, text []byte) ([]v1.ServerTest, error)
	// ConfirmVanished confirms that the alerts which SCOM no longer returns are really gone, and
	// that the alerts skipped after a restore need not be sent. It returns how many alerts were
	// waiting for confirmation. On a node that does not poll, its error wraps ErrNotLeader.
	ConfirmVanished(ctx context.Context) (v1.Vanished, error)
	// Mute adds a mute. If the same request was made a moment ago, it returns the existing mute.
	// Its error may wrap ErrInvalidMute.
	Mute(ctx context.Context, o v1.MuteOrder, by string) (v1.Mute, error)
	// EndMute ends a mute now, and returns it with the number of alerts that it held back. A mute
	// that has already ended is left unchanged. The error may wrap ErrMuteNotFound or
	// ErrMuteWindow.
	EndMute(ctx context.Context, id, by string) (v1.Mute, error)
	// PreviewMute validates a request as Mute does, and reports which alerts match. It waits up to
	// 8 s for SCOM, and succeeds even if SCOM is unreachable.
	PreviewMute(ctx context.Context, o v1.MuteOrder) (v1.MutePreview, error)
}

// Limits of a request.
const (
	// maxBodyBytes leaves room for the settings, the largest body that is kept in memory. They are
	// limited to 60 KiB because they are one command in the replicated log. A close request may be
	// larger: see maxCloseBytes.
	maxBodyBytes   = 64 << 10
	maxHeaderBytes = 16 << 10
	// maxScrapes limits concurrent requests for /metrics. Each gathers every series, and more than
	// a few at a time indicate a misconfigured scraper.
	maxScrapes = 4
)

// New returns the handler for all HTTP routes of a node.
func New(cfg Config, deps Deps) http.Handler {
	s := &server{
		deps: deps, defaultZone: cmp.Or(cfg.Location, time.Local), audit: &auditLog{log: deps.Log}, codes: newFormCodes(),
		access: &access{
			readToken:      token{cfg.ReadToken},
			operatorToken:  token{cfg.OperatorToken},
			callbackToken:  token{cfg.CallbackToken},
			localAddresses: cfg.Addresses,
			hostNames:      deps.HostNames,
		},
		invalidLimiter: newInvalidLimiter(), submitSlots: make(chan struct{}, maxSubmitting), waitSlots: make(chan struct{}, maxWaiting),
		listenerSlots: make(chan struct{}, maxListeners), operatorTokenFile: cfg.OperatorTokenFile,
	}
	if deps.Senders == nil {
		s.deps.Senders = nopSenderTracker{}
	}
	if cfg.Addresses == nil {
		s.localAddresses = net.InterfaceAddrs
	}

	metrics := promhttp.HandlerFor(deps.Gatherer, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes, Timeout: 10 * time.Second})

	return s.secure(normalizeClosePath(routes(s, metrics)))
}

// routes returns the router for the API that openapi.yaml describes.
func routes(s *server, metrics http.Handler) *mux.Router {
	// Do not redirect paths with doubled slashes: moobots produce such paths, and do not follow
	// redirects.
	r := mux.NewRouter().SkipClean(true)
	r.NotFoundHandler = http.HandlerFunc(s.notFound)
	r.MethodNotAllowedHandler = methodNotAllowed(r)

	get := func(path string, h http.Handler) { r.Handle(path, h).Methods(http.MethodGet, http.MethodHead) }
	get("/healthz", http.HandlerFunc(s.healthz))
	get("/readyz", http.HandlerFunc(s.readyz))
	get("/leader", http.HandlerFunc(s.leader))
	get("/metrics", s.requireReader(metrics))
	get("/api/v1/status", s.requireReader(http.HandlerFunc(s.status)))
	get("/api/v1/config", s.requireReader(http.HandlerFunc(s.config)))
	get("/api/v1/config/versions", s.requireReader(http.HandlerFunc(s.configVersions)))
	get("/api/v1/config/public-keys", s.requireReader(http.HandlerFunc(s.publicKeys)))
	get("/api/v1/parked", s.requireReader(http.HandlerFunc(s.parked)))
	get(parkedPath, s.requireReader(http.HandlerFunc(s.parkedEntry)))
	get("/api/v1/outbox", s.requireReader(http.HandlerFunc(s.outbox)))
	get("/api/v1/parked-requests", s.requireReader(http.HandlerFunc(s.parkedRequests)))
	get("/api/v1/cursors", s.requireReader(http.HandlerFunc(s.cursors)))
	get("/api/v1/mutes", s.requireReader(http.HandlerFunc(s.mutes)))
	get("/api/v1/members", s.requireReader(http.HandlerFunc(s.members)))
	get("/api/v1/compatibility", s.requireReader(http.HandlerFunc(s.compatibility)))
	get("/api/v1/loglevel", s.requireReader(http.HandlerFunc(s.logLevel)))
	get("/api/v1/maintenance", s.requireReader(http.HandlerFunc(s.maintenance)))
	get("/", s.requireReader(http.HandlerFunc(s.overviewPage)))
	get("/destinations", s.requireReader(s.livePageHandler("destinations")))
	get("/mutes", s.requireReader(s.livePageHandler("mutes")))
	get("/scom", s.requireReader(s.livePageHandler("scom")))
	get("/cluster", s.requireReader(s.livePageHandler("cluster")))
	get("/page.js", s.requireReader(scriptHandler(page.Script)))
	get("/zone.js", s.requireReader(scriptHandler(page.ZoneScript)))
	get("/settings", s.requireReader(http.HandlerFunc(s.settingsPage)))
	get("/help", s.requireReader(http.HandlerFunc(s.helpPage)))
	get("/openapi.yaml", s.requireReader(http.HandlerFunc(serveOpenAPI)))
	get("/maintenance", s.requireReader(http.HandlerFunc(s.maintenancePage)))
	get("/act/{act}", s.requireReader(http.HandlerFunc(s.actionPage)))
	get("/api/v1/trace", s.requireReader(http.HandlerFunc(s.trace)))
	get("/history", s.requireReader(http.HandlerFunc(s.historyPage)))
	get("/api/v1/history", s.requireReader(http.HandlerFunc(s.history)))
	get("/alerts", s.requireReader(http.HandlerFunc(s.alertsPage)))
	get("/api/v1/events", s.requireReader(http.HandlerFunc(s.events)))

	r.Handle(closePath, http.HandlerFunc(s.handleClose)).Methods(http.MethodPost)
	r.Handle("/api/v1/parked-requests/{id}/retry", s.requireOperator(writeTimeout, s.retryRequest)).Methods(http.MethodPost)
	r.Handle("/api/v1/parked-requests/{id}", s.requireOperator(writeTimeout, s.discardRequest)).Methods(http.MethodDelete)
	r.Handle("/api/v1/config", s.requireOperator(writeTimeout, s.applyConfig)).Methods(http.MethodPut)
	r.Handle("/api/v1/config/preview", s.requireOperator(writeTimeout, s.previewConfig)).Methods(http.MethodPost)
	r.Handle("/api/v1/config/proxy-passwords", s.requireOperator(tryTimeout, withJSONBody(s.proxyPasswords))).Methods(http.MethodPost)
	r.Handle("/api/v1/config/test", s.requireOperator(tryTimeout, s.testConfig)).Methods(http.MethodPost)
	r.Handle(parkedPath+"/retry", s.requireOperator(resendTimeout, s.retryParked)).Methods(http.MethodPost)
	r.Handle(parkedPath, s.requireOperator(writeTimeout, s.removeParked)).Methods(http.MethodDelete)
	r.Handle("/api/v1/cursors/rewind", s.requireOperator(writeTimeout, withJSONBody(s.rewind))).Methods(http.MethodPost)
	r.Handle("/api/v1/reconcile/confirm", s.requireOperator(writeTimeout, s.confirmVanished)).Methods(http.MethodPost)
	r.Handle("/api/v1/compact", s.requireOperator(writeTimeout, s.compact)).Methods(http.MethodPost)
	r.Handle("/api/v1/simulate", s.requireOperator(tryTimeout, s.simulate)).Methods(http.MethodPost)
	r.Handle("/api/v1/alerts/{id}/send", s.requireOperator(tryTimeout, s.sendAlert)).Methods(http.MethodPost)
	r.Handle("/api/v1/alerts/send-open", s.requireOperator(tryTimeout, withJSONBody(s.sendOpen))).Methods(http.MethodPost)
	r.Handle("/api/v1/mutes", s.requireOperator(writeTimeout, withJSONBody(s.addMute))).Methods(http.MethodPost)
	r.Handle("/api/v1/mutes/preview", s.requireOperator(tryTimeout, withJSONBody(s.previewMute))).Methods(http.MethodPost)
	r.Handle("/api/v1/mutes/{id}", s.requireOperator(writeTimeout, s.endMute)).Methods(http.MethodDelete)
	r.Handle("/api/v1/try", s.requireOperator(tryTimeout, withJSONBody(s.try))).Methods(http.MethodPost)
	r.Handle("/api/v1/maintenance", s.requireOperator(writeTimeout, withJSONBody(s.maintain))).Methods(http.MethodPost)
	r.Handle("/api/v1/transfer", s.requireOperator(writeTimeout, withJSONBody(s.transferTo))).Methods(http.MethodPost)
	r.Handle("/api/v1/takeover", s.requireOperator(takeoverTimeout, withJSONBody(s.takeOver))).Methods(http.MethodPost)
	r.Handle("/api/v1/loglevel", s.requireOperator(writeTimeout, withJSONBody(s.setLogLevel))).Methods(http.MethodPut, http.MethodPost)
	r.Handle("/api/v1/members/{id}", s.requireOperator(writeTimeout, s.removeMember)).Methods(http.MethodDelete)
	r.Handle("/maintenance", http.HandlerFunc(s.submitMaintenanceForm)).Methods(http.MethodPost)
	r.Handle("/act/{act}", http.HandlerFunc(s.submitActionForm)).Methods(http.MethodPost)
	return r
}

// parkedPath is the route of one parked entry. A pipeline's name contains a slash, but a key does
// not.
const parkedPath = "/api/v1/parked/{pipeline:.+}/{key}"

// methodNotAllowed returns a handler that responds with 405 and lists the route's methods in the
// Allow header.
func methodNotAllowed(r *mux.Router) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodDelete} {
			other := *req
			other.Method = method
			var match mux.RouteMatch
			if r.Match(&other, &match) && match.MatchErr == nil {
				w.Header().Add("Allow", method)
			}
		}
		rejectRequest(w, req, errMethod)
	})
}

// NewServer returns an http.Server with limits for untrusted connections. The caller sets ErrorLog
// and TLSConfig, and shuts the server down. At shutdown, close requests that wait for SCOM's result
// get the response "queued" instead of a cut connection.
func NewServer(h http.Handler) *http.Server {
	shutdownCtx, signalShutdown := context.WithCancel(context.Background())
	srv := &http.Server{
		Handler:           h,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      60 * time.Second, // longer than any handler waits, except close requests, which extend it
		IdleTimeout:       2 * time.Minute,  // two scrapes at Prometheus's default interval
		MaxHeaderBytes:    maxHeaderBytes,
		BaseContext: func(net.Listener) context.Context {
			return context.WithValue(context.Background(), shutdownKey{}, shutdownCtx)
		},
	}
	srv.RegisterOnShutdown(signalShutdown)
	return srv
}

// shutdownKey is the key under which a request's context holds a second context, which is cancelled
// when the server shuts down.
type shutdownKey struct{}

// server holds the state that the HTTP handlers share.
type server struct {
	deps Deps
	*access
	pages             page.Pages
	defaultZone       *time.Location // for a browser that does not send its time zone
	operatorTokenFile string
	invalidLimiter    *invalidLimiter
	audit             *auditLog
	codes             *formCodes
	submitSlots       chan struct{} // semaphore for close requests that are being submitted
	waitSlots         chan struct{} // semaphore for close requests that wait for SCOM's result or for the settings
	listenerSlots     chan struct{} // semaphore for clients of the event stream
	eventCache        eventCache
	settingsCache     atomic.Pointer[parsedSettings]
}

func (s *server) confirmVanished(r *http.Request, _ string) (writeResult, error) {
	confirmed, err := s.deps.Actions.ConfirmVanished(r.Context())
	if err != nil {
		return writeResult{}, err
	}
	auditText := "reconcile: vanished alerts confirmed as gone"
	if confirmed.Skipped > 0 {
		auditText += fmt.Sprintf("; alerts skipped after a restore accepted as not sent: %d", confirmed.Skipped)
	}
	return writeResult{body: confirmed, auditText: auditText}, nil
}

// MemberHeader lets nodes that cannot connect on the cluster port exchange the identity of their
// clusters through /healthz.
const MemberHeader = "X-Scomconnector-Member"

func (s *server) healthz(w http.ResponseWriter, r *http.Request) {
	if header := r.Header.Get(MemberHeader); header != "" && s.deps.ExchangeMemberHeader != nil {
		w.Header().Set(MemberHeader, s.deps.ExchangeMemberHeader(header, hostOf(r.RemoteAddr)))
	}
	s.writeProbeResult(w, r, "alive", s.deps.LivenessProblems())
}

func (s *server) readyz(w http.ResponseWriter, r *http.Request) {
	s.writeProbeResult(w, r, "ready", s.deps.ReadinessProblems())
}

// writeProbeResult responds with 200 if there are no reasons for failure, and otherwise with 503.
// Only clients with read access get the reasons.
func (s *server) writeProbeResult(w http.ResponseWriter, r *http.Request, healthyText string, reasons []string) {
	if len(reasons) == 0 {
		writeText(w, http.StatusOK, healthyText)
		return
	}
	if !s.mayRead(r) {
		reasons = []string{"not " + healthyText}
	}
	writeText(w, http.StatusServiceUnavailable, reasons...)
}

func (s *server) leader(w http.ResponseWriter, _ *http.Request) {
	if s.deps.IsLeader() {
		writeText(w, http.StatusOK, "leader")
		return
	}
	writeText(w, http.StatusServiceUnavailable, "not the leader")
}

func (s *server) status(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, statusWithEmptyLists(s.deps.Status()))
}

// statusWithEmptyLists replaces nil lists with empty ones, so that consumers of the JSON need no
// check for null.
func statusWithEmptyLists(status v1.Status) v1.Status {
	ensureNonNil(&status.Pipelines)
	ensureNonNil(&status.SCOM)
	ensureNonNil(&status.LAMs)
	ensureNonNil(&status.Destinations)
	ensureNonNil(&status.NextTries)
	ensureNonNil(&status.Members)
	ensureNonNil(&status.Parked.Newest)
	ensureNonNil(&status.SetAside.Oldest)
	ensureNonNil(&status.HeldBack)
	ensureNonNil(&status.Mutes)
	ensureNonNil(&status.Refused.Requests)
	ensureNonNil(&status.Outbox.Entries)
	ensureNonNil(&status.Outbox.Settled)
	ensureNonNil(&status.Config.Versions)
	ensureNonNil(&status.Certificates)
	ensureNonNil(&status.Maintenance)
	ensureNonNil(&status.Changes)
	ensureNonNil(&status.Takeover.Warnings)
	ensureNonNil(&status.Notes)
	ensureNonNil(&status.Archives)
	ensureNonNil(&status.Warnings)
	return status
}

// ensureNonNil replaces a nil slice with an empty one, which is encoded as [] instead of null.
func ensureNonNil[T any](list *[]T) {
	if *list == nil {
		*list = []T{}
	}
}
