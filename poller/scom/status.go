package scom

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// ConsoleStatus is a snapshot of one console's state.
type ConsoleStatus struct {
	Name     string
	URL      string
	Priority int
	InUse    bool
	State    State
	LastOK   time.Time     // time of the last complete response; zero if there was none
	Latency  time.Duration // time to the response header, in the last poll or probe
	// LastError describes the last failure, and LastFailed is its time. Both remain after the
	// console recovers.
	LastError  string
	LastFailed time.Time
	BriefError string      // the last failure in a few words that follow the console's name
	Cause      alert.Cause // cause of the last failure
	// LastTry is when the console was last queried or probed, with any result. NextTry is the time
	// of the next probe, or the end of a pause that the console has requested. It is zero if the
	// console is next contacted for a caller's query.
	LastTry, NextTry time.Time
	Rejected         bool   // a server has rejected the account, and none has accepted it since
	ManagementGroup  string // empty if the server does not report it
	// NoAlertsSince is since when the account has seen no alerts at all here, neither open ones nor
	// any from the last 24 hours. It is zero if there are alerts.
	NoAlertsSince time.Time
	Warning       string // problems that an operator should fix; may be empty
	Features      Features
	Certificate   netfault.Expiry
	// ObservedWarning is the part of Warning that comes from the console's responses, and not from
	// its settings.
	ObservedWarning string
}

// State says whether a console works, according to its polls and background checks.
type State string

// The states of a console.
const (
	StateUnknown State = "unknown" // no successful poll and no failure yet
	StateOK      State = "ok"
	StateFailing State = "failing"
	// StateReachable means that the console failed but seems to have recovered, while another
	// console is in use and works.
	StateReachable State = "reachable"
)

// Status describes all consoles in priority order.
func (c *Client) Status() []ConsoleStatus {
	now := time.Now()
	c.mu.Lock()
	current := c.selection.current
	probed := c.probeTargets()
	nextProbeAt := c.selection.nextProbeAt
	candidates := slices.Clone(c.selection.candidates)
	c.mu.Unlock()
	list := make([]ConsoleStatus, len(c.consoles))
	for i, con := range c.consoles {
		list[i] = con.status()
		list[i].InUse = i == current
		if slices.Contains(probed, i) {
			list[i].NextTry = nextProbeAt
		}
		if candidates[i].notBefore.After(now) {
			list[i].NextTry = candidates[i].notBefore
		}
		list[i].Rejected = con.account.LastRejection().Count > 0
	}
	for i, con := range c.consoles {
		if i == current || list[current].State != StateOK || !con.health.seemsRecovered() {
			continue
		}
		list[i].State = StateReachable
	}
	return list
}

func (c *console) status() ConsoleStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := ConsoleStatus{
		Name:            c.conf.Name,
		URL:             c.conf.URL,
		Priority:        c.conf.Priority,
		ManagementGroup: c.group,
		Warning:         c.conf.securityWarning(),
		NoAlertsSince:   c.noAlertsSince,
		Certificate:     c.certificate.Expiry(strings.HasPrefix(c.conf.URL, "https:") && !c.conf.InsecureSkipVerify),
	}
	c.health.fillStatus(&s)
	if session := c.sessions.peek(); session != nil {
		s.Features = session.knownFeatures(c.group)
	}
	s.ObservedWarning = strings.Join(c.observedWarnings(), "; ")
	s.Warning = human.Join("; ", s.Warning, s.ObservedWarning)
	return s
}

// observedWarnings lists the problems that the console's responses have revealed. c.mu must be held.
func (c *console) observedWarnings() []string {
	var all []string
	if c.authMode != "" && c.authMode != authModeFor(c.conf.Auth) {
		all = append(all, fmt.Sprintf("the console is set to %s authentication, and we log on with Auth %s",
			c.authMode, c.conf.Auth))
	}
	if c.wrongGroupReason != "" {
		all = append(all, c.wrongGroupReason)
	}
	if w := c.seenTimes.warning(); w != "" {
		all = append(all, w)
	}
	if since := c.noAlertsSince; !since.IsZero() && time.Since(since) >= noAlertsInterval {
		all = append(all, fmt.Sprintf("it shows %s no alert at all since %s: none is open, and none was changed in the last 24 hours. "+
			"If SCOM has alerts, the account's role is limited to groups that have none",
			c.account.Name, since.UTC().Format("2006-01-02 15:04 UTC")))
	}
	return all
}

// recordFailure records a failure in the console's health, and logs it unless it repeats the last one.
func (c *console) recordFailure(f *rest.Failure, now time.Time) {
	if f.Class == alert.FaultAuth && f.Unsent {
		// Log-ons are paused. At a standby console, this failure is cleared only when its alerts
		// are compared with those of the console in use. So make that comparison due again.
		c.mu.Lock()
		c.alertsMatched = false
		c.mu.Unlock()
	}
	if c.health.recordFailure(f, c.refineCause(f), now) {
		c.client.log.Debug("web console failed", "console", c.conf.Name, "error", f.Error())
	}
}

// RejectedAccounts returns the accounts that a console has rejected, and that no server has accepted
// since. They are in the order of their consoles.
func (c *Client) RejectedAccounts() []auth.RejectedAccount {
	var all []auth.RejectedAccount
	for _, con := range c.consoles {
		if r := con.account.LastRejection(); r.Server == con.conf.Name {
			all = append(all, r)
		}
	}
	return all
}

// AllRejected reports whether the password of every console was rejected so often that its logons
// are paused for long.
func (c *Client) AllRejected() bool {
	for _, con := range c.consoles {
		if r := con.account.LastRejection(); r.Count < lockout.LongPauseCount || r.IsInconclusive() {
			return false
		}
	}
	return true
}

// authModeFor returns the mode that a console must be set to for this value of Console.Auth.
func authModeFor(authSetting string) string {
	if authSetting == auth.Network {
		return "Network"
	}
	return "Windows"
}
