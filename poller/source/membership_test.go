package source

import (
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
)

// halfInGroup is a SCOM whose alerts with an even number are in every group.
type halfInGroup struct {
	alerts       int
	groupErr     error
	groupHangs   bool
	groupQueries int
}

func isEven(id alert.ID) bool { return id[3]%2 == 0 }

func (s *halfInGroup) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	ids := q.IDs
	if len(ids) == 0 {
		ids = make([]alert.ID, s.alerts)
		for i := range ids {
			binary.BigEndian.PutUint32(ids[i][:], uint32(i))
		}
	}
	if q.Group != "" {
		s.groupQueries++
		if s.groupHangs {
			<-ctx.Done()
			return alert.Response{}, ctx.Err()
		}
		if s.groupErr != nil {
			return alert.Response{}, s.groupErr
		}
	}
	for _, id := range ids {
		if q.Group != "" && !isEven(id) {
			continue
		}
		if err := row(alert.Row{ID: id, Alert: &alert.Alert{ID: id, LastModified: time.Now()}}); err != nil {
			return alert.Response{}, err
		}
	}
	return alert.Response{}, nil
}

func membershipOf(scom *halfInGroup) *Membership {
	return &Membership{Source: scom, Groups: []string{"SQL"}, Matters: func(*alert.Alert) bool { return true }}
}

// countMembers polls once, and counts all rows and those in the group.
func countMembers(t *testing.T, s *Membership) (rows, members int, response alert.Response) {
	t.Helper()
	response, err := s.Poll(t.Context(), alert.Query{Open: true}, func(r alert.Row) error {
		rows++
		if r.Alert.Groups.Has("SQL") {
			members++
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return rows, members, response
}

func TestAStormBeyondThePostponedRowsGetsItsGroupsInOnePoll(t *testing.T) {
	const alerts = maxPostponedRows + 1000
	rows, members, response := countMembers(t, membershipOf(&halfInGroup{alerts: alerts}))
	if rows != alerts || members != alerts/2 || response.Incomplete {
		t.Errorf("got %d rows, %d members and %+v, want %d and half of them", rows, members, response, alerts)
	}
}

func TestAlertsThatDoNotMatterCostNoQueryForAGroup(t *testing.T) {
	scom := &halfInGroup{alerts: 10}
	s := membershipOf(scom)
	s.Matters = func(*alert.Alert) bool { return false }
	if rows, _, _ := countMembers(t, s); rows != 10 || scom.groupQueries != 0 {
		t.Errorf("got %d rows after %d queries for the group, want 10 after none", rows, scom.groupQueries)
	}
}

func TestAShortFaultOfAGroupOnlyDelaysAlerts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scom := &halfInGroup{alerts: 10, groupErr: errors.New("500")}
		s := membershipOf(scom)
		for range 2 {
			if rows, _, response := countMembers(t, s); rows != 0 || !response.Incomplete {
				t.Fatalf("got %d rows and %+v, want an incomplete response without rows", rows, response)
			}
			synctest.Sleep(groupFaultDelay / 2)
		}
		scom.groupErr = nil
		if rows, members, _ := countMembers(t, s); rows != 10 || members != 5 {
			t.Errorf("got %d rows and %d members, want 10 and 5", rows, members)
		}
	})
}

func TestAGroupThatHangsKeepsOnlyItsKnownAlerts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scom := &halfInGroup{alerts: 10}
		s := membershipOf(scom)
		countMembers(t, s)
		synctest.Sleep(membershipMaxAge)

		scom.alerts = 20
		scom.groupHangs = true
		countMembers(t, s)
		rows, members, response := countMembers(t, s)
		if rows != 20 || members != 5 || response.HostStatus.TeamGroupFault == "" {
			t.Errorf("got %d rows, %d members and %+v, want 20, 5 and the fault", rows, members, response)
		}
	})
}

// sourceFunc is a source that consists of its Poll.
type sourceFunc func(context.Context, alert.Query, func(alert.Row) error) (alert.Response, error)

func (f sourceFunc) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	return f(ctx, q, row)
}

var listing = alert.Query{Open: true, Slow: true}

func skipRow(alert.Row) error { return nil }

// The poll runs inside each step of the listing, so it would deadlock if that step held a lock.
func TestAPollOfACatchAllWaitsForNoStepOfAListing(t *testing.T) {
	for _, step := range []string{"query", "query for the group", "callback"} {
		scom := &halfInGroup{alerts: 10}
		s := membershipOf(scom)
		hasPolled := false
		pollAt := func(current string) {
			if current != step || hasPolled {
				return
			}
			hasPolled = true
			if rows, members, _ := countMembers(t, s); rows != 10 || members != 5 {
				t.Errorf("during the %s: got %d rows and %d members, want 10 and 5", step, rows, members)
			}
		}
		s.Source = sourceFunc(func(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
			if q.Group != "" {
				pollAt("query for the group")
			}
			pollAt("query")
			return scom.Poll(ctx, q, row)
		})
		_, err := s.Poll(t.Context(), listing, func(alert.Row) error {
			pollAt("callback")
			return nil
		})
		if err != nil || !hasPolled {
			t.Errorf("during the %s: got %v, and polled: %v", step, err, hasPolled)
		}
	}
}

func TestASlowListingKeepsTheNewerGroupsOfAPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scom := &halfInGroup{alerts: 10}
		s := membershipOf(scom)
		s.Source = sourceFunc(func(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
			if q.Group == "" {
				return scom.Poll(ctx, q, row)
			}
			time.Sleep(time.Second) // the group was empty, and gets its members meanwhile
			s.Source = scom
			countMembers(t, s)
			return alert.Response{}, nil
		})
		if _, members, _ := countMembers(t, s); members != 5 {
			t.Errorf("got %d members, want 5", members)
		}
	})
}

func TestFailingListingsDoNotProlongTheWaitForAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scom := &halfInGroup{alerts: 10, groupErr: errors.New("500")}
		s := membershipOf(scom)
		s.Source = sourceFunc(func(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
			if q.Slow {
				return alert.Response{}, errors.New("too large")
			}
			return scom.Poll(ctx, q, row)
		})
		countMembers(t, s)
		synctest.Sleep(groupFaultDelay)
		if _, err := s.Poll(t.Context(), listing, skipRow); err == nil {
			t.Error("the listing succeeded")
		}
		if rows, _, _ := countMembers(t, s); rows != 10 {
			t.Errorf("got %d rows, want 10", rows)
		}
	})
}

func TestOneFailureAtTheEndOfALongListingIsAShortFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scom := &halfInGroup{alerts: 5 * alert.MaxQueryIDs}
		s := membershipOf(scom)
		s.Source = sourceFunc(func(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
			time.Sleep(groupFaultDelay / 3)
			if scom.groupQueries == 4 {
				return alert.Response{}, errors.New("500")
			}
			return scom.Poll(ctx, q, row)
		})
		if rows, _, response := countMembers(t, s); rows != 0 || !response.Incomplete {
			t.Errorf("got %d rows and %+v, want an incomplete response without rows", rows, response)
		}
	})
}
