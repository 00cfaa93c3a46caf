package scom

import (
	"context"
	"errors"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// noGroup is the id of a group that no SCOM has.
const noGroup = "6f1d5c5e-6a0e-4b5c-9f57-3d1f8c9a2b71"

// pollGroup asks the other consoles about a group, since con does not know groups, which is f. That console is good enough
// for all other questions, so it stays in use.
func (c *Client) pollGroup(ctx context.Context, con *console, f *rest.Failure, q alert.Query, row func(alert.Row) error) (alert.Answer, error) {
	for _, other := range c.consoles {
		if other == con || !other.usable(time.Now()) {
			continue
		}
		answer, err := other.pollIfOurs(ctx, q, row)
		if _, failed := errors.AsType[*rest.Failure](err); !failed {
			return answer, err
		}
	}
	fault := con.fault(f)
	fault.All = true
	return alert.Answer{}, fault
}

// learnGroups makes sure that the console limits its answers to q's group, if it has one. Consoles
// before 2022 ignore the wish without a word: a destination would be sent what it must not have. So an
// alert that exists is asked for in a group that does not. Where SCOM has no alert, none can be shown.
func (c *console) learnGroups(ctx context.Context, s *session, q alert.Query) error {
	s.mu.Lock()
	known, groupless := q.Group == "" || s.groups || s.sdk != "", s.groupless
	s.mu.Unlock()
	switch {
	case known:
		return nil
	case groupless:
		return noGroups()
	}
	one, err := c.sample(ctx, s, q.Slow)
	if err != nil || one.id.IsZero() {
		return err
	}
	shown := false
	_, err = c.query(ctx, s, alert.Query{IDs: []alert.ID{one.id}, Group: noGroup}, func(alert.Row) error {
		shown = true
		return nil
	})
	if shown {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.groupless = true
		return noGroups()
	}
	if f, said := errors.AsType[*rest.Failure](err); said && (f.Class == alert.FaultCriteria || f.Cause == alert.CauseServer) {
		err = nil // the same question without a group was answered: it is the group that is refused
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.groups = true
	return nil
}

func noGroups() *rest.Failure {
	f := rest.Failf(alert.CauseGroups, "it returns alerts of all groups when it is queried for one")
	f.Plain = "does not support SCOM's groups"
	return f
}
