package api

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"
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
	// If a token is nil, only requests from this machine have its rights.
	ReadToken, OperatorToken, CallbackToken TokenFunc
	// MuteToken grants nothing if it is nil.
	MuteToken TokenFunc
	// NoTokenFrom lists the clients that need no read or callback token.
	NoTokenFrom []netip.Prefix
	Location    *time.Location // the default time zone of the pages; if nil, the machine's
	// OperatorTokenFile is the path from which OperatorToken is read. Forms display it.
	OperatorTokenFile string
	// Addresses returns the IP addresses of this machine. The default is net.InterfaceAddrs.
	Addresses func() ([]net.Addr, error)
}

// TokenFunc returns the current token, or "" while its file is unusable. A second line holds the
// old token while that is still accepted. It is called for each request, possibly concurrently.
type TokenFunc func() string

// Deps connects the handler to the rest of the node. Its func fields may be called concurrently and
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
	Leader            Leader
	People            People
	Alerts            Alerts
	Closes            CloseSubmitter
	Senders           SenderTracker
	LogLevels         LogLevels
	Records           Records
	Actions           Actions
	HostNames         func() []string // the host names of this cluster's nodes and of ConnectorUrl, without ports
	Log               hclog.Logger    // receives the audit log of all writes
	// ExchangeMemberHeader, if set, lets nodes compare the identities of their clusters. It
	// receives the MemberHeader of a request from host, and returns the MemberHeader for the
	// response.
	ExchangeMemberHeader func(header, host string) string
}

// Records gives access to the record of alerts, the journal and the history of delivery. It must be safe for
// concurrent use.
type Records interface {
	// Trace returns the outcomes and timelines of the alerts that match q. Its error may wrap
	// ErrTooManySearches, ErrInvalidQuery or ErrNoRecord.
	Trace(ctx context.Context, q v1.TraceQuery) (v1.Trace, error)
	// ListJournal returns a page of the journal, and Report its sums. Their errors may wrap
	// ErrTooManySearches, ErrInvalidPeriod or ErrNoRecord.
	ListJournal(ctx context.Context, q v1.JournalQuery) (v1.Journal, error)
	Report(ctx context.Context, q v1.JournalQuery) (v1.Report, error)
	// JournalResend enters that somebody has had a destination's alerts sent again. It does not block.
	JournalResend(destination, by, text string)
	// History summarises the delivery of the last days.
	History() v1.History
	// Minutes calls each for every recorded minute, oldest first, until each returns an error.
	Minutes(each func(v1.HistoryMinute) error) error
}

// Actions are the operations that the leader performs for an operator. Its methods may be called
// concurrently, and block until the result is known or ctx is done. Those that write can also
// return the errors of any write, such as ErrNoLeader. All but Send and ResolveDestination are called
// through askLeader.
type Actions interface {
	// Try retries an unreachable server now. Its error may wrap ErrRetryTooSoon, ErrLogonRejected
	// or ErrRetryNotRun.
	Try(ctx context.Context, o v1.TryOrder) (v1.Tried, error)
	// ResolveDestination returns the name of the destination that Send would use for the given
	// name, which may be empty. It does not block. Its error may wrap ErrUnknownDestination.
	ResolveDestination(name string) (string, error)
	// Send sends an alert regardless of the Filter. Its error may wrap ErrAlertNotFound or
	// ErrUnknownDestination.
	Send(ctx context.Context, o v1.SendOrder, by string) (v1.Sent, error)
	// SendOpen sends a destination its open alerts again. Its error may wrap ErrUnknownDestination.
	SendOpen(ctx context.Context, o v1.OpenOrder) (v1.OpenSent, error)
	// Simulate makes a dry run of the settings in text with SCOM's alerts. Its error may wrap
	// ErrSimulationNotRun.
	Simulate(ctx context.Context, text []byte, q v1.SimulateQuery) (v1.Simulation, error)
	// TestSettings tests the new addresses and secrets in the settings in text. Its error may wrap
	// ErrTestNotRun, ErrInvalid or, without force, ErrNeedsForce.
	TestSettings(ctx context.Context, text []byte, force bool) ([]v1.ServerTest, error)
	// ConfirmVanished confirms that the alerts which SCOM no longer returns are really gone. It
	// also confirms that the open alerts which were skipped when the cluster was rebuilt from a
	// backup need not be sent. It returns both counts.
	ConfirmVanished(ctx context.Context) (v1.Vanished, error)
	// Mute adds a mute. If the same request was made a moment ago, it returns the existing mute.
	// Its error may wrap ErrInvalidMute.
	Mute(ctx context.Context, o v1.MuteOrder, by string) (v1.Mute, error)
	// EndMute ends a mute now, and returns it with the number of alerts that it held back. A mute
	// that has already ended is left unchanged. The error may wrap ErrMuteNotFound or
	// ErrMuteWindow.
	EndMute(ctx context.Context, id, by string) (v1.Mute, error)
	// ExtendMute moves the end of a mute that has not ended to a later time. The error may wrap
	// ErrMuteNotFound or ErrNotExtended.
	ExtendMute(ctx context.Context, id string, until time.Time, by string) (v1.Mute, error)
	// PreviewMute validates a request as Mute does, and reports which alerts match. It waits up to
	// 8 s for SCOM, and succeeds even if SCOM is unreachable.
	PreviewMute(ctx context.Context, o v1.MuteOrder) (v1.MutePreview, error)
	// Computers returns the computers that SCOM lists, without their domains. It returns none if they
	// cannot be read within 8 s.
	Computers(ctx context.Context) []string
}

// Limits of a request.
const (
	// maxBodyBytes leaves room for a mute's list of hosts. See also maxCloseBytes.
	maxBodyBytes = 64 << 10
	// maxSettingsBytes is above the limit of the settings, so that their parser can say what to
	// shorten. Such a body is read only after the operator has been authorised.
	maxSettingsBytes = 512 << 10
	maxHeaderBytes   = 16 << 10
	// maxScrapes limits concurrent requests for /metrics. Each gathers every series, and more than
	// a few at a time indicate a misconfigured scraper.
	maxScrapes = 4
)

// Handlers serve a node's HTTP routes.
type Handlers struct {
	http.Handler // for browsers and scripts
	// Forwarded serves the requests that other nodes pass to the leader. It trusts them, so it must be
	// served only on connections of members, with a context from WithForwarder.
	Forwarded http.Handler
}

// New returns the handlers of a node.
func New(cfg Config, deps Deps) Handlers {
	s := &server{
		deps:        deps,
		defaultZone: cmp.Or(cfg.Location, time.Local),
		audit:       &auditLog{log: deps.Log},
		codes:       newFormCodes(),
		access: &access{
			readToken:      token{cfg.ReadToken},
			operatorToken:  token{cfg.OperatorToken},
			callbackToken:  token{cfg.CallbackToken},
			muteToken:      token{cfg.MuteToken},
			noTokenFrom:    cfg.NoTokenFrom,
			localAddresses: cfg.Addresses,
			hostNames:      deps.HostNames,
		},
		invalidLimiter:    newInvalidLimiter(),
		guesses:           newGuessLimiter(),
		forwardSlots:      make(chan struct{}, maxForwarded),
		submitSlots:       make(chan struct{}, maxSubmitting),
		waitSlots:         make(chan struct{}, maxWaiting),
		listenerSlots:     make(chan struct{}, maxListeners),
		operatorTokenFile: cfg.OperatorTokenFile,
	}
	if cfg.Addresses == nil {
		s.localAddresses = net.InterfaceAddrs
	}

	metrics := promhttp.HandlerFor(deps.Gatherer, promhttp.HandlerOpts{
		MaxRequestsInFlight: maxScrapes,
		Timeout:             10 * time.Second,
	})

	return Handlers{Handler: s.secure(normalizeClosePath(routes(s, metrics))), Forwarded: s.leaderRoutes}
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
		WriteTimeout:      60 * time.Second, // longer than any handler waits; close requests and the event stream extend it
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
	guesses           *guessLimiter
	leaderRoutes      *mux.Router   // holds a leaderRoute for each request that needs the leader
	forwardSlots      chan struct{} // semaphore for requests to the leader
	peopleMu          sync.Mutex    // held while a person is added, so that no name is taken twice
	audit             *auditLog
	codes             *formCodes
	submitSlots       chan struct{} // semaphore for close requests that are being submitted
	waitSlots         chan struct{} // semaphore for close requests that wait for SCOM's result or for the settings
	listenerSlots     chan struct{} // semaphore for clients of the event stream
	eventCache        eventCache
	settingsCache     atomic.Pointer[parsedSettings]
}
