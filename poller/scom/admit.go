package scom

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Before 2022 a console does not name its management group, and two groups may have the same name. But the consoles of a group share one
// database, and two groups share no alert. So a console is used only once it has shown an alert that is known to be ours.

// standing is what is known about the management group of a console.
type standing int

const (
	unchecked standing = iota
	admitted           // it may be used
	doubted            // it shows none of our alerts; they may have been removed, or it may just be starting
	foreign            // it and a console in use both have alerts, and neither shows the other's
)

// mostKnown is how many delivered alerts a console is asked for. One that it shows is enough.
const mostKnown = 50

func (c *console) stands() standing {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.standing
}

func (c *console) setStanding(s standing) {
	c.mu.Lock()
	c.standing = s
	c.mu.Unlock()
	if s == admitted {
		c.health.acquit()
	}
}

func (c *console) noteSample(id alert.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sampled = id
}

// pollIfOurs is poll for answers that count: they move cursors, and make alerts count as vanished.
func (c *console) pollIfOurs(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Answer, error) {
	if err := c.admit(ctx); err != nil {
		return alert.Answer{}, err
	}
	return c.poll(ctx, q, row)
}

// admit returns nil if the console may be used. Errors are as poll's.
func (c *console) admit(ctx context.Context) error {
	was := c.stands()
	switch {
	case was == admitted || c.client.cfg.OpenAlerts == nil || len(c.client.consoles) == 1:
		return nil
	case was == foreign:
		return was.failure()
	}
	if _, err := c.sessions.current(ctx, nil); err != nil { // the log-on asks for the group's name
		return err
	}
	// With no alert to recognise it by, a failover must still be possible.
	known := c.client.knownAlerts()
	if was == unchecked && (len(known) == 0 || c.namesBoundGroup()) {
		c.setStanding(admitted)
		return nil
	}
	ours, err := c.showsAny(ctx, known...)
	switch {
	case err != nil:
		return err
	case ours:
		c.setStanding(admitted)
	case c.allAgree(ctx):
		for _, con := range c.client.consoles {
			con.setStanding(admitted)
		}
	default:
		c.setStanding(doubted)
		return doubted.failure()
	}
	return nil
}

func (c *console) namesBoundGroup() bool {
	c.client.mu.Lock()
	defer c.client.mu.Unlock()
	return c.client.bound && strings.EqualFold(c.client.group, c.knownGroup())
}

// knownAlerts are alerts of our management group: delivered ones, and one of each admitted console, since none may be open.
func (c *Client) knownAlerts() []alert.ID {
	known := c.cfg.OpenAlerts(mostKnown)
	for _, con := range c.consoles {
		con.mu.Lock()
		if con.standing == admitted && !con.sampled.IsZero() && len(known) < alert.MaxQueryIDs {
			known = append(known, con.sampled)
		}
		con.mu.Unlock()
	}
	return known
}

// allAgree reports whether all other consoles lack the known alerts too, and show the same as this one. Then these alerts are gone, as
// after a long stop, and no console is the wrong one.
func (c *console) allAgree(ctx context.Context) bool {
	return !slices.ContainsFunc(c.client.consoles, func(other *console) bool {
		if other == c {
			return false
		}
		if other.stands() != doubted || !other.usable(time.Now()) {
			return true
		}
		likeness, err := compareAlerts(ctx, c, other)
		return err != nil || likeness != SameAlerts && likeness != BothEmpty
	})
}

// failure is why a console that is doubted or foreign is not used.
func (s standing) failure() *rest.Failure {
	f := &rest.Failure{Class: alert.FaultTransport, Away: true, Lasting: true}
	if s == foreign {
		f.Cause, f.Plain = alert.CauseOtherGroup, "seems to belong to another management group"
		f.Err = errors.New("this console seems to belong to another management group, or its account has another scope: " +
			"it shows other alerts than those that this connector reads, and is not used")
		return f
	}
	f.Cause, f.Plain = alert.CauseGroupInDoubt, "shows none of this connector's alerts, and may belong to another management group"
	f.Err = errors.New("this console shows none of this connector's alerts: it may belong to another management group, and is not used")
	return f
}

// ConfirmGroup admits the best console that is in doubt, since a person says that the alerts which it lacks are really gone. It does nothing
// while another console works: then the confirmation is about that one's answers.
func (c *Client) ConfirmGroup() {
	c.mu.Lock()
	down := c.allDown(time.Now())
	c.mu.Unlock()
	if i := slices.IndexFunc(c.consoles, func(con *console) bool { return con.stands() == doubted }); down && i >= 0 {
		c.log.Warn("a console that shows none of the delivered alerts is used, as confirmed", "console", c.consoles[i].conf.Name)
		c.consoles[i].setStanding(admitted)
		c.Try(false)
	}
}
