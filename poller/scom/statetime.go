package scom

import (
	"context"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// StateSetBetween reports whether the alert is in v's state, and got it in that span; a zero bound is none. It takes a query,
// because the column for that time holds an age in words. An error is an *alert.Fault or ctx's, and moves no poll to another console.
func (c *Client) StateSetBetween(ctx context.Context, v alert.Version, from, to alert.Millis) (found bool, err error) {
	con, err := c.choose(time.Now())
	if err != nil {
		return false, err
	}
	_, err = con.inSession(ctx, con.sessions, func(s *session) (alert.Answer, error) {
		if err := con.testIfDue(ctx, s, false); err != nil {
			return alert.Answer{}, err
		}
		u := con.querier(s)
		return u.byIDs(ctx, alert.Query{IDs: []alert.ID{v.ID}}, rest.StateCriteria(v.State, from, to, u.dates), func(r alert.Row) error {
			found = found || r.ID == v.ID
			return nil
		})
	})
	fault := con.faultOf(err)
	if f, is := alert.FaultOf(fault); is {
		f.All, f.Rejected = true, rest.Rejected(err) && !f.Cause.Outage()
	}
	return found, fault
}
