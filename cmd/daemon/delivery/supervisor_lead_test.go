package delivery

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/poller/scom/scomtest"
)

func TestAHandoverFinishesTheBatchInFlightAndRepeatsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "")
		handOver := s.lead()
		s.pass(time.Minute)
		s.beginSlowPost(2 * time.Second)
		handOver()
		if got := s.state.Totals().Accepted; got != 1 {
			t.Errorf("%d alerts were committed when the term ended, want 1", got)
		}
		if running, _ := s.Statuses(); len(running) > 0 {
			t.Errorf("%d pipelines run after the term", len(running))
		}
		defer s.lead()()
		s.pass(time.Minute)
		if got := s.lam.Counts(); s.lam.IDCount() != 1 || got.Duplicates != 0 {
			t.Errorf("the LAM has %d alerts and %d duplicates, want 1 and 0", s.lam.IDCount(), got.Duplicates)
		}
	})
}

func TestAHandoverDoesNotWaitForADestinationThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "")
		handOver := s.lead()
		s.pass(time.Minute)
		s.beginSlowPost(time.Hour)
		began := time.Now()
		handOver()
		if took, committed := time.Since(began), s.state.Totals().Accepted; took != cluster.FinishTimeout || committed != 0 {
			t.Errorf("the term ended after %v with %d alerts committed, want %v and 0", took, committed, cluster.FinishTimeout)
		}
	})
}

func TestATermDoesNotEndWhileItsPipelinesAreHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "")
		handOver := s.lead()
		s.pass(time.Minute)
		held, release := s.AcquirePipelines()
		var ended atomic.Bool
		go func() { handOver(); ended.Store(true) }()
		if s.pass(time.Minute); len(held) != 1 || ended.Load() {
			t.Errorf("%d pipelines are held, and the term has ended: %v; want 1 and false", len(held), ended.Load())
		}
		release()
		s.await("the end of the term", ended.Load)
	})
}

// The change is in the log that leaves out no repeated lines.
func TestChangedSettingsAreUsedWithinTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "")
		defer s.lead()()
		s.pass(time.Minute)
		s.configure(`"Filter": "severity == 'Error'",`)
		s.pass(time.Minute)
		s.group.Raise(scomtest.Alert{Severity: scomtest.Warning})
		s.group.Raise(scomtest.Alert{Severity: scomtest.Error})
		s.pass(time.Minute)
		if got := s.lam.IDCount(); got != 1 {
			t.Errorf("the LAM has %d alerts, want the one that passes the new Filter", got)
		}
		if got := s.changes.String(); strings.Count(got, "version=2 was=1") != 1 {
			t.Errorf("the log of changes has %q, want one line with both versions", got)
		}
	})
}
