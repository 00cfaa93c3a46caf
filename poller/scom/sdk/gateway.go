package sdk

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Config says how to reach one SCOM installation (a management group) through SCOM's .NET SDK.
type Config struct {
	Server        string   // the management server; empty means this machine
	Folder        string   // the folder of the SDK's assemblies; if empty, the registry names it
	BridgeCommand []string // starts the helper that calls the SDK; default: scomsdk.exe next to this program
	// AllowCurrentUser lets a log-on request without credentials (its body is the word "Windows")
	// use the account that this program runs under. Otherwise such a log-on is rejected. Set it
	// only if no other process can reach the Gateway's HTTP handler.
	AllowCurrentUser bool
	Log              hclog.Logger
}

// Gateway is an HTTP handler that emulates the REST API of SCOM's web console by calling SCOM's
// SDK. It serves that API below any path that ends in /OperationsManager. It is safe for concurrent
// use.
type Gateway struct {
	cfg        Config
	log        hclog.Logger
	timeouts   timeouts
	hmacKey    [32]byte        // the random key with which credentials are hashed
	ctx        context.Context // cancelled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup // goroutines that log on or stop a process
	portProbe  portProbe

	mu         sync.Mutex // guards the fields below; never held while waiting for a process
	closed     bool
	accounts   map[accountKey]*account
	sessions   map[string]*session        // by cookie
	rejections map[[32]byte]rejectedLogOn // by the hash of the credentials
	outageErr  error                      // why the last log-on failed; nil if polls work or the account was rejected
	outageAt   time.Time                  // when that log-on finished
	// loggedFaults maps the kind of each ongoing fault to the reason that was logged, so that the
	// same warning is not logged twice.
	loggedFaults map[string]string
	sweepTimer   *time.Timer // schedules the removal of expired sessions and idle accounts
}

// New returns a Gateway. It starts no process until the first log-on.
func New(c Config) *Gateway {
	c.Log = cmp.Or(c.Log, hclog.NewNullLogger())
	c.Server = cmp.Or(c.Server, "localhost")
	g := &Gateway{
		cfg:          c,
		log:          c.Log,
		timeouts:     defaultTimeouts,
		accounts:     map[accountKey]*account{},
		sessions:     map[string]*session{},
		rejections:   map[[32]byte]rejectedLogOn{},
		loggedFaults: map[string]string{},
	}
	_, _ = rand.Read(g.hmacKey[:]) // never fails
	g.ctx, g.cancel = context.WithCancel(context.Background())
	return g
}

// Close ends all sessions, stops all processes, and waits for them to exit.
func (g *Gateway) Close() error {
	g.mu.Lock()
	g.closed = true
	if g.sweepTimer != nil {
		g.sweepTimer.Stop()
	}
	for id, a := range g.accounts {
		a.vacateSlots(g)
		delete(g.accounts, id)
	}
	clear(g.sessions)
	g.mu.Unlock()
	g.cancel()
	g.goroutines.Wait()
	return nil
}

// rejectAccount remembers that SCOM has rejected an account, and removes its processes and
// sessions.
func (g *Gateway) rejectAccount(id accountKey, response errorResponse) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if len(g.rejections) >= maxRejections {
		clear(g.rejections)
	}
	g.rejections[id.credentialsHash] = rejectedLogOn{response: response, until: now.Add(rejectionTTL)}
	for _, p := range []logOnPurpose{forAlerts, forEvents, forComputers, forListings} {
		g.removeAccount(accountKey{credentialsHash: id.credentialsHash, purpose: p})
	}
}

// removeAccount stops an account's processes and ends its sessions. The caller holds mu.
func (g *Gateway) removeAccount(id accountKey) {
	a := g.accounts[id]
	if a == nil || g.closed {
		return
	}
	a.vacateSlots(g)
	delete(g.accounts, id)
	maps.DeleteFunc(g.sessions, func(_ string, s *session) bool { return s.account == id })
}

// recordLogOn logs the result of a log-on. If the log-on was for alerts or events, it also
// stores the result for clients that check whether SCOM is reachable. canPoll says whether the
// helper process that serves the account's polls works.
func (g *Gateway) recordLogOn(c credentials, info logOnResponse, err error, canPoll bool) {
	user := c.name()
	if c.useCurrentUser {
		user = "the account of this program"
	}

	logOnErr, failed := errors.AsType[logOnError](err)
	if c.purpose == forAlerts || c.purpose == forEvents { // a failed list must not make clients poll another server
		g.mu.Lock()
		g.outageErr = nil
		g.outageAt = time.Now()
		if failed && !logOnErr.accountRejected && !canPoll {
			g.outageErr = err
		}
		g.mu.Unlock()
	}

	if failed {
		g.logFaultOnce("connect "+user, "no connection to SCOM's SDK", err.Error(),
			"server", g.cfg.Server, "user", user)
		return
	}
	g.clearFault("connect " + user)
	g.log.Info("connected to SCOM's SDK",
		"server", g.cfg.Server, "user", user, "group", info.Group, "sdk", info.Version)
}

// logFaultOnce logs a fault of the given kind, unless it was already logged with the same reason.
func (g *Gateway) logFaultOnce(kind, message, reason string, args ...any) {
	g.mu.Lock()
	skip := g.loggedFaults[kind] == reason || g.closed
	if len(g.loggedFaults) < maxSessions {
		g.loggedFaults[kind] = reason
	}
	g.mu.Unlock()
	if !skip {
		g.log.Warn(message, append(args, "reason", reason)...)
	}
}

// clearFault forgets the logged fault of the given kind, and reports whether there was one.
func (g *Gateway) clearFault(kind string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, found := g.loggedFaults[kind]
	delete(g.loggedFaults, kind)
	return found
}
