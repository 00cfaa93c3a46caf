package scom

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/redact"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// Client reads and changes alerts at the web consoles of one management group. One console is in
// use at a time. A Client is safe for concurrent use.
type Client struct {
	cfg      Config
	log      hclog.Logger
	consoles []*console     // in priority order
	readers  sync.Pool      // pool of *rest.RowsReader
	logins   []redact.Login // user names and passwords to redact from error texts

	lifetime  *lifetime      // runs the background goroutines, until Close
	workflows *workflowCache // the SCOM rules and monitors that raised alerts
	// watchersSlow is set if the last query for the alerts about dead servers
	// (alert.Query.Watchers) took at least Config.HedgeDelay.
	watchersSlow atomic.Bool

	mu         sync.Mutex // guards the fields below; lock it before any console.mu
	selection  selection  // which console is in use, and the failover state
	group      string     // name of the management group: from BindGroup, or else the first that a console reported
	groupBound bool       // the field group was set by BindGroup
	// expectedGroup is the name of a management group, or empty. A console that reports this name
	// may be used without a check of its alerts.
	expectedGroup string

	nextMaintenanceAt time.Time // when DNS names and certificates are next checked
	nextComparisonAt  time.Time // when the standby consoles are next compared with the one in use
	comparing         bool      // a comparison is running
}

// console is the connection, sessions and state of one web console. It is safe for concurrent use.
type console struct {
	client           *Client
	conf             Console
	index            int // position in Client.consoles
	baseTransport    *http.Transport
	transport        auth.Transport // adds NTLM or Kerberos to baseTransport, if configured
	account          *auth.Account
	sessions         *sessionManager // the main session, for polling and changing alerts
	eventSessions    *sessionManager // opened at the first query for events
	computerSessions *sessionManager // opened at the first query for computers, only at an SDK gateway
	listingSessions  *sessionManager // opened at the first listing (listing.go), only at an SDK gateway
	listingTurn      chan struct{}   // a semaphore that holds a value while a listing runs in that session
	health           consoleHealth
	isGateway        atomic.Bool // the console has identified itself as a gateway to SCOM's SDK
	// groupNameDenial is set while the console keeps denying the request for the management group's
	// name. It records the first of those denials.
	groupNameDenial     atomic.Pointer[groupNameDenial]
	probesInFlight      atomic.Int32 // number of running background probes
	clientCertRequested atomic.Bool  // the server has requested a TLS client certificate

	certificate netfault.ServerCertificate
	addresses   addressTracker

	mu               sync.Mutex // guards the fields below
	authMode         string     // "Windows" or "Network", as the console reports it; empty if unknown
	group            string     // management group that the console reported
	wrongGroupReason string     // error text if the console reported the wrong management group; empty otherwise
	lastAlertAt      time.Time  // when the wait of noAlertsInterval began; each poll with rows restarts it
	noAlertsSince    time.Time  // since when the console has had no alerts at all; zero if it has some
	seenTimes        seenTimes  // alert times in past responses, for noticing a wrong time zone

	admissionState admissionState // whether its alerts belong to our management group
	alertsMatched  bool           // a comparison found the same alerts here as at the console in use
	sampleID       alert.ID       // an alert that this console has returned; zero if none yet

	passwordTestedAt time.Time // when testPassword last began a Windows log-on

	// groupPausedUntil is set when this console fails in pollGroupElsewhere. Until then, this
	// console is skipped for groups of computers that the console in use does not know.
	groupPausedUntil atomic.Pointer[time.Time]
}

// New returns a client. It opens no connection before the first Poll or Ping. cfg.Consoles may be
// in any order.
func New(cfg Config, log hclog.Logger) (*Client, error) {
	cfg, err := cfg.complete()
	if err != nil {
		return nil, err
	}
	c := &Client{
		cfg:               cfg,
		log:               log,
		logins:            loginsOf(cfg.Consoles),
		lifetime:          newLifetime(),
		workflows:         newWorkflowCache(),
		nextMaintenanceAt: time.Now().Add(maintenanceInterval),
	}
	c.readers.New = func() any { return rest.NewRowsReader() }
	for i, conf := range cfg.Consoles {
		con := &console{client: c, conf: conf, index: i, addresses: addressTracker{misses: map[netip.Addr]int{}}}
		con.baseTransport, err = newTransport(cfg, conf, &con.clientCertRequested, &con.certificate)
		if err != nil {
			return nil, err
		}
		credentials := conf.credentials()
		con.account = auth.NewAccount(credentials, conf.Name, cfg.Lockout, cfg.OneOff)
		con.sessions = &sessionManager{lifetime: c.lifetime, open: con.openSession, logOnPause: con.logOnPause}
		con.eventSessions = con.newSeparateSessions(rest.HeaderEvents)
		con.computerSessions = con.newSeparateSessions(rest.HeaderComputers)
		con.listingSessions = con.newSeparateSessions(rest.HeaderEvents, rest.HeaderListings)
		con.listingTurn = make(chan struct{}, 1)
		con.transport = con.baseTransport
		if !conf.usesSDK() { // the SDK logs on by itself
			con.transport, err = auth.NewTransport(con.authTarget(), credentials, con.account)
		}
		if err != nil {
			return nil, fmt.Errorf("web console %s: %w", conf.Name, err)
		}
		c.consoles = append(c.consoles, con)
		if w := conf.securityWarning(); w != "" {
			log.Warn("insecure connection to a web console", "console", conf.Name, "warning", w)
		}
	}
	c.selection = newSelection(len(c.consoles))
	return c, nil
}

// authTarget describes this console to package auth, for NTLM or Kerberos.
func (c *console) authTarget() auth.Target {
	return auth.Target{
		Name:                 c.conf.Name,
		ServicePrincipalName: c.conf.spn(),
		Transport:            c.baseTransport,
		Log:                  c.client.log,
		MaxWait:              c.client.cfg.FirstByteTimeout,
		NewProbeRequest: func(ctx context.Context) (*http.Request, error) {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.conf.requestURL(rest.PathAuthMode), http.NoBody)
			if err == nil {
				c.setHeaders(req, request{repeatable: true})
			}
			return req, err
		},
		Redact: c.client.redact, PauseTimeout: pauseWatchdog, StartBackground: c.client.lifetime.start,
	}
}

// Poll queries the console in use, and also a second console if the response is late (hedge.go). If
// q.Watchers is set, or q is a listing (listing.go), an error never causes a failover.
//
// Poll calls row for each row of one response as it arrives. Rows are unordered, and an ID may come
// twice. Rows may lie up to a second outside [q.From, q.To), because the console compares whole
// seconds.
//
// The response is valid only if the error is nil. An error is an *alert.Fault, the error of row, or
// that of ctx.
func (c *Client) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	if err := ctx.Err(); err != nil {
		return alert.Response{}, err
	}
	q.Slow = q.Slow && !c.cfg.OneOff // no polls run beside a command's query, so it needs no second logon
	if q.Watchers {
		return c.pollWatchers(ctx, q, row)
	}
	c.maintainIfDue(time.Now())
	con, err := c.selectConsole(time.Now())
	if err != nil {
		return alert.Response{}, err
	}
	if isListing(q) {
		return c.pollListing(ctx, con, q, row)
	}
	recovered := c.currentRecoverySignal()
	responses := make([]alert.Response, len(c.consoles))
	began := time.Now()
	con, err = c.readHedged(ctx, con, func(ctx context.Context, con *console, claim func() error) (err error) {
		responses[con.index], err = con.pollIfAdmitted(ctx, q, withClaim(claim, row))
		return err
	})
	f, failed := errors.AsType[*rest.Failure](err)
	switch {
	case failed && f.Cause.IsAboutGroups():
		return c.pollGroupElsewhere(ctx, con, f, q, row)
	case failed:
		fault := c.recordFailure(con, f, time.Now())
		if fault.Recovered != nil && retry.IsClosed(recovered) {
			// The outage ended while this query was hanging. Return the channel that is already
			// closed, so that the caller retries at once.
			fault.Recovered = recovered
		}
		if fault.AllConsolesFailed && fault.Class != alert.FaultAuth &&
			fault.Cause != alert.CauseManagementGroupUnverified {
			fault = c.preferUnverifiedFault(fault)
		}
		return alert.Response{}, fault
	case err != nil:
		return alert.Response{}, err
	}
	if !q.DateOnly { // reading only the date does not prove that the console has recovered
		c.recordSuccess(con, time.Now())
	}
	if len(q.IDs) == 0 && time.Since(began) <= c.cfg.HedgeDelay {
		con.health.recordFastPoll()
	}
	c.compareIfDue(time.Now())
	if con.account.LastRejection().Count > 0 {
		con.testPassword()
	}
	result := responses[con.index]
	result.Preparation = time.Since(began) - result.Duration
	return result, nil
}

// ManagementGroup queries the console in use for the name of the management group. It returns ""
// without an error if the server lacks that API (before SCOM 2022), or keeps denying access to it.
// A single denial is an error, and the caller should retry. Errors are as for Poll.
func (c *Client) ManagementGroup(ctx context.Context) (string, error) {
	con, err := c.selectConsole(time.Now())
	if err != nil {
		return "", err
	}
	groups := make([]string, len(c.consoles))
	con, err = c.readHedged(ctx, con, func(ctx context.Context, con *console, _ func() error) (err error) {
		groups[con.index], err = con.managementGroup(ctx)
		return err
	})
	if f, ok := errors.AsType[*rest.Failure](err); ok {
		return "", c.recordFailure(con, f, time.Now())
	}
	return groups[con.index], err
}

// managementGroup returns the name of the management group, and logs on first if necessary.
func (c *console) managementGroup(ctx context.Context) (string, error) {
	s, err := c.sessions.getOrLogOn(ctx, nil)
	if err != nil {
		c.groupNameDenial.Store(nil) // earlier denials do not count once the console fails
		return "", err
	}
	if group := c.knownGroup(); group != "" {
		return group, nil
	}
	// The log-on did not get the name. Find out whether the console never reports it, or had a
	// transient fault. The name is part of the signature by which destinations identify each alert,
	// so a transient fault must not be mistaken for "no name".
	group, err := c.resolveGroupName(ctx, s)
	if err != nil {
		return "", err
	}
	return group, c.client.checkManagementGroup(c, group)
}

// knownGroup returns the management group that the console has reported, or "".
func (c *console) knownGroup() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.group
}

// Close cancels running log-ons and probes, signs out of all sessions (within two seconds), and
// closes all connections. No poll should be running.
func (c *Client) Close() {
	c.lifetime.stop()
	// The timeout is short, because a stopping node hands its work over first, and sessions expire
	// anyway.
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for _, con := range c.consoles {
		wg.Go(func() {
			con.signOut(ctx)
			con.closeIdleConnections()
		})
	}
	wg.Wait()
}

// ErrClosed is returned by calls on a Client after Close.
var ErrClosed = errors.New("the SCOM client is closed")
