package computers_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/source/computers"
)

// site is a SCOM with one list.
type site struct {
	*computers.Lists
	began time.Time

	mu    sync.Mutex // guards the fields below
	names []string
	err   error
	hangs bool
	asked []int // the minute of each request
}

func (s *site) Computers(ctx context.Context, _ string) ([]string, error) {
	s.mu.Lock()
	s.asked = append(s.asked, int(time.Since(s.began).Minutes()))
	names, err, hangs := s.names, s.err, s.hangs
	s.mu.Unlock()
	if hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return names, err
}

func (s *site) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// poll renews the list each second for the duration d.
func (s *site) poll(d time.Duration) computers.State {
	for range d / time.Second {
		s.Renew(computers.AllComputers)
		<-time.After(time.Second)
	}
	synctest.Wait()
	return s.Renew(computers.AllComputers)
}

func atSite(t *testing.T, test func(*testing.T, *site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{began: time.Now(), names: []string{"SQL07.contoso.corp", "web1"}}
		s.Lists = computers.New(s, hclog.NewNullLogger())
		defer s.Close()
		test(t, s)
	})
}

func (s *site) expectRequests(t *testing.T, minutes ...int) {
	t.Helper()
	s.set(func() {
		if !slices.Equal(s.asked, minutes) {
			t.Errorf("got requests in the minutes %v, want %v", s.asked, minutes)
		}
	})
}

func TestAListIsReadOnceItIsWantedAndThenEveryTenMinutes(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		s.poll(time.Hour)
		s.expectRequests(t)
		s.Await(t.Context(), computers.AllComputers, time.Minute)
		if !s.Has(computers.AllComputers, "sql07.CONTOSO.corp") || s.Has(computers.AllComputers, "sql07") {
			t.Error("the list does not have just the names that SCOM gave")
		}
		s.poll(59 * time.Minute)
		s.expectRequests(t, 60, 70, 80, 90, 100, 110)
	})
}

func TestAfterAFailureTheLastListStaysAndTheRetriesSlowDown(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		s.Await(t.Context(), computers.AllComputers, time.Minute)
		s.set(func() { s.err = errors.New("refused") })
		if state := s.poll(59 * time.Minute); state.Fault != nil || !s.Has(computers.AllComputers, "web1") {
			t.Errorf("the list is gone: %+v", state)
		}
		s.expectRequests(t, 0, 10, 11, 13, 17, 25, 41, 57)
		if state := s.poll(2 * time.Minute); state.Fault == nil || !s.Has(computers.AllComputers, "web1") {
			t.Errorf("got %+v, want the old list and a fault", state)
		}
		s.set(func() { s.err = nil })
		if state := s.poll(17 * time.Minute); state.Fault != nil {
			t.Errorf("the fault stays: %v", state.Fault)
		}
	})
}

func TestOnlyTheFirstReadIsWaitedForAndNotForLong(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		s.hangs = true
		if !s.StartFirstRead(computers.AllComputers) {
			t.Error("the first read is not pending")
		}
		if state := s.poll(computers.FirstReadTimeout); state.Pending || state.Fault == nil || s.StartFirstRead(computers.AllComputers) {
			t.Errorf("got %+v, want a fault and no wait", state)
		}
		s.set(func() { s.hangs = false })
		if state := s.poll(22 * time.Minute); state.Computers != 2 {
			t.Errorf("got %+v: a read that hangs is not tried again", state)
		}
	})
}

func TestOnlyAChangeOfANameThatWasAskedForIsARevision(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		s.Await(t.Context(), computers.AllComputers, time.Minute)
		s.Has(computers.AllComputers, "sql08.contoso.corp")
		s.set(func() { s.names = []string{"web2"} })
		if got := s.poll(11 * time.Minute).Revision; got != 0 {
			t.Errorf("got revision %d after other computers have changed", got)
		}
		s.set(func() { s.names = []string{"web2", "sql08.contoso.corp"} })
		if got := s.poll(30 * time.Minute).Revision; got != 1 {
			t.Errorf("got revision %d, want 1", got)
		}
	})
}

func TestASearchUsesAWantedListAndStartsNoRenewals(t *testing.T) {
	atSite(t, func(t *testing.T, s *site) {
		isSQL07 := func(name string) bool { return name == "sql07.contoso.corp" }
		if !slices.ContainsFunc(s.Names(t.Context()), isSQL07) {
			t.Error("the search missed a listed computer")
		}
		s.poll(time.Hour)
		s.expectRequests(t, 0)

		s.Await(t.Context(), computers.AllComputers, time.Minute)
		if !slices.ContainsFunc(s.Names(t.Context()), isSQL07) {
			t.Error("the search missed a computer of the wanted list")
		}
		s.expectRequests(t, 0, 60)
	})
}
