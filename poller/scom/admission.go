package scom

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Admission decides whether a web console belongs to our SCOM management group, and so may be used.
// The management group's name is not enough: consoles before SCOM 2022 do not report it, and two
// management groups may have the same name. But the consoles of a management group share one
// database, and two management groups share no alert. So a console is admitted once it has returned
// an alert that is known to be ours.

// admissionState says whether a console is known to belong to our management group.
type admissionState int

const (
	unchecked  admissionState = iota // the console has not been checked yet
	admitted                         // the console may be used
	unverified                       // the console returns none of our alerts; they may have been deleted, or it may be starting
	foreign                          // this console and the console in use both have alerts, and neither has the other's
)

// maxKnownAlerts is how many already delivered alerts a console is queried for. A console that
// returns at least one of them is admitted.
const maxKnownAlerts = 50

func (c *console) currentAdmission() admissionState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.admissionState
}

func (c *console) setAdmission(s admissionState) {
	c.mu.Lock()
	c.admissionState = s
	c.mu.Unlock()
	if s == admitted {
		c.health.clearAdmissionFailure()
	}
}

// recordSample remembers an alert that this console has returned, for checking other consoles.
func (c *console) recordSample(id alert.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sampleID = id
}

// pollIfAdmitted polls the console only if it is admitted as part of our management group. Use it
// where a response from another management group would do harm, by moving a polling cursor or by
// making our alerts seem deleted.
func (c *console) pollIfAdmitted(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	if err := c.admit(ctx); err != nil {
		return alert.Response{}, err
	}
	return c.poll(ctx, q, row)
}

// admit returns nil if the console may be used, and verifies its management group first if
// necessary. Errors are as for poll.
func (c *console) admit(ctx context.Context) error {
	state := c.currentAdmission()
	switch {
	case state == admitted || c.client.cfg.OpenAlerts == nil || len(c.client.consoles) == 1:
		return nil
	case state == foreign:
		return state.asFailure()
	}
	if _, err := c.sessions.getOrLogOn(ctx, nil); err != nil { // the log-on fetches the group's name
		return err
	}
	// If no alert of ours is known, the console cannot be checked. It is admitted anyway, since
	// failover must remain possible.
	known := c.client.knownAlerts()
	if state == unchecked && (len(known) == 0 || c.reportsExpectedGroup()) {
		c.setAdmission(admitted)
		return nil
	}
	ours, err := c.returnsAnyAlert(ctx, known...)
	switch {
	case err != nil:
		return err
	case ours, c.wasAdmitted() && c.isLastResort():
		c.setAdmission(admitted)
	case c.allConsolesAgree(ctx):
		for _, con := range c.client.consoles {
			con.setAdmission(admitted)
		}
	default:
		c.setAdmission(unverified)
		return unverified.asFailure()
	}
	return nil
}

// reportsExpectedGroup reports whether the console has named the expected management group.
func (c *console) reportsExpectedGroup() bool {
	c.client.mu.Lock()
	defer c.client.mu.Unlock()
	return c.client.expectedGroup != "" && strings.EqualFold(c.client.expectedGroup, c.knownGroup())
}

// admissionKey returns, as whole, the key under which an admission is stored: a hash of the
// console's URL, followed by a hash of the management group that the console reports. It returns
// the hash of the URL alone as address.
func (c *console) admissionKey() (address, whole string) {
	short := func(s string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(strings.ToLower(s)))) }
	address = short(c.conf.URL)
	return address, address + short(c.knownGroup())
}

// Admissions returns the keys of the admitted consoles, which the caller should store and return
// from Config.Admissions. before is the list stored so far. Each key has 24 characters.
func (c *Client) Admissions(before []string) (keys []string) {
	for _, con := range c.consoles {
		address, whole := con.admissionKey()
		switch s := con.currentAdmission(); {
		case s == admitted && con.hasReturnedAlert(): // a console without alerts was admitted without proof
			keys = append(keys, whole)
		case s != foreign:
			keys = append(keys, slices.DeleteFunc(slices.Clone(before), func(old string) bool {
				return !strings.HasPrefix(old, address)
			})...)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// hasReturnedAlert reports whether the console has returned a sample alert, or was found to share
// an alert with the console in use.
func (c *console) hasReturnedAlert() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.alertsMatched || !c.sampleID.IsZero()
}

// wasAdmitted reports whether the stored admissions (Config.Admissions) include this console.
func (c *console) wasAdmitted() bool {
	_, whole := c.admissionKey()
	return c.client.cfg.Admissions != nil && slices.Contains(c.client.cfg.Admissions(), whole)
}

// isLastResort reports whether all other consoles are failing and not admitted. A stored admission
// of this console is trusted only in that case, because its URL may by now lead to another
// management group.
func (c *console) isLastResort() bool {
	return !slices.ContainsFunc(c.client.consoles, func(other *console) bool {
		return other != c && (other.currentAdmission() == admitted || !other.health.isFailing())
	})
}

// preferUnverifiedFault looks for a console that responds but is unverified, and returns that
// console's fault with the given fault appended. If there is none, it returns fault unchanged. An
// operator can end the outage by confirming the unverified console. The status must therefore keep
// giving that advice, even when the latest fault comes from a dead console.
func (c *Client) preferUnverifiedFault(fault *alert.Fault) *alert.Fault {
	for _, con := range c.consoles {
		s := con.status()
		if s.State == StateFailing && s.Cause == alert.CauseManagementGroupUnverified &&
			con.currentAdmission() == unverified {
			combined := *fault
			combined.Cause = s.Cause
			combined.Console = s.Name
			combined.Summary = s.BriefError + "; " + fault.Console + " " + fault.Summary
			combined.Err = fmt.Errorf("%s; %w", s.LastError, fault)
			return &combined
		}
	}
	return fault
}

// knownAlerts returns alerts of our management group: open alerts that were delivered, and, since
// there may be none, a sample from each admitted console.
func (c *Client) knownAlerts() []alert.ID {
	known := c.cfg.OpenAlerts(maxKnownAlerts)
	for _, con := range c.consoles {
		con.mu.Lock()
		if con.admissionState == admitted && !con.sampleID.IsZero() && len(known) < alert.MaxQueryIDs {
			known = append(known, con.sampleID)
		}
		con.mu.Unlock()
	}
	return known
}

// allConsolesAgree reports whether all other consoles also lack the known alerts, and have the same
// alerts as this console. In that case no console belongs to the wrong management group: SCOM has
// simply deleted the known alerts, for example while the connector was stopped for long.
func (c *console) allConsolesAgree(ctx context.Context) bool {
	return !slices.ContainsFunc(c.client.consoles, func(other *console) bool {
		if other == c {
			return false
		}
		if other.currentAdmission() != unverified || !other.usable() {
			return true
		}
		comparison, err := compareAlerts(ctx, c, other)
		return err != nil || comparison != SameAlerts && comparison != BothEmpty
	})
}

// asFailure returns the failure that explains why an unverified or foreign console is not used.
func (s admissionState) asFailure() *rest.Failure {
	f := &rest.Failure{Class: alert.FaultTransport, Down: true, Lasting: true}
	if s == foreign {
		f.Cause = alert.CauseOtherManagementGroup
		f.Brief = "seems to belong to another management group"
		f.Err = errors.New("this console seems to belong to another management group, or its account has another scope: " +
			"it shows other alerts than those that this connector reads, and is not used")
		return f
	}
	f.Cause = alert.CauseManagementGroupUnverified
	f.Brief = "shows none of this connector's alerts, and may belong to another management group"
	f.Err = errors.New("this console shows none of this connector's alerts: it may belong to another management group, and is not used")
	return f
}

// ConfirmGroup admits the unverified console with the highest priority. It is called when an
// operator has confirmed that missing alerts were deleted from SCOM. It does nothing while another
// console works, because the confirmation is then about alerts that the working console lacks, and
// says nothing about the unverified console.
func (c *Client) ConfirmGroup() {
	c.mu.Lock()
	down := c.allDown()
	c.mu.Unlock()
	i := slices.IndexFunc(c.consoles, func(con *console) bool { return con.currentAdmission() == unverified })
	if down && i >= 0 {
		c.log.Warn("a console that shows none of the delivered alerts is used, as confirmed",
			"console", c.consoles[i].conf.Name)
		c.consoles[i].setAdmission(admitted)
		c.RetryNow(false)
	}
}
