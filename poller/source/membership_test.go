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
