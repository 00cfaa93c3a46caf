package scom

import (
	"context"
	"reflect"
	"slices"
	"time"

	"scomconnector/poller/kit/lockout"
)

// The methods in this file support a dry run of new settings, which has a Client of its own.
// Indexes and errors are as in diagnose.go.

// Consoles returns the client's consoles with defaults filled in, in the order of Status.
func (c *Client) Consoles() []Console { return c.cfg.Consoles }

// AccountNameAt returns the name of the account used at console i.
func (c *Client) AccountNameAt(i int) string { return c.consoles[i].account.Name }

// HasLogOn reports whether the client logs on at the same address, and in the same way, as other.
// other comes from another client's Consoles.
func (c *Client) HasLogOn(other Console) bool {
	theirs := other.credentials()
	return slices.ContainsFunc(c.cfg.Consoles, func(own Console) bool {
		ours := own.credentials()
		return own.URL == other.URL && own.ProxyURL == other.ProxyURL && ours.Key() == theirs.Key()
	})
}

// RetryChangedLogOns permits a logon at each console whose address or method differs from those of
// the previous client. That change may have cured the rejections of an unchanged password.
func (c *Client) RetryChangedLogOns(previous *Client) {
	for _, con := range c.consoles {
		samePassword := func(old Console) bool { return old.Password == con.conf.Password }
		if !previous.HasLogOn(con.conf) && slices.ContainsFunc(previous.cfg.Consoles, samePassword) {
			con.account.Logon.Permit()
		}
	}
}

// HasConsole reports whether the client has a console with the same settings as other, apart from
// name and priority. other comes from another client's Consoles.
func (c *Client) HasConsole(other Console) bool {
	for _, own := range c.cfg.Consoles {
		own.Name = other.Name
		own.Priority = other.Priority
		if reflect.DeepEqual(own, other) {
			return true
		}
	}
	return false
}

// IsUserRejected reports whether the client logs on as this user, and the last log-on has failed
// with each password that the client has for the user. user is a result of lockout.UserWithoutDomain.
func (c *Client) IsUserRejected(user string) (rejected bool) {
	for _, con := range c.consoles {
		if lockout.UserWithoutDomain(con.account.Name) != user {
			continue
		}
		rejected = con.account.LastRejection().Count > 0
		if !rejected {
			return false
		}
	}
	return rejected
}

// LastOK returns the time of the last successful poll at the named console, or zero.
func (c *Client) LastOK(name string) time.Time {
	for _, con := range c.consoles {
		if con.conf.Name == name {
			return con.status().LastOK
		}
	}
	return time.Time{}
}

// CheckReachableAt checks that console i responds. It sends no credentials.
func (c *Client) CheckReachableAt(ctx context.Context, i int) error {
	return c.consoles[i].recordAsFault(c.consoles[i].queryAuthMode(ctx))
}

// TestLogOnAt logs on at console i at most once, and checks that the account may read alerts. With
// retryRejected, the password is tried even while its log-ons are paused.
func (c *Client) TestLogOnAt(ctx context.Context, i int, retryRejected bool) error {
	con := c.consoles[i]
	if retryRejected {
		con.account.Logon.Permit()
	}
	s, err := con.sessions.getOrLogOn(ctx, nil)
	if err == nil {
		err = con.checkReadAccess(ctx, s)
	}
	return con.recordAsFault(err)
}
