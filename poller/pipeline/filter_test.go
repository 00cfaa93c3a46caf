package pipeline

import (
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/test/testmain"
)

func TestTheFilterIsCountedByAlertAndNotByRow(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 10 * time.Minute })
		r.enc.wants = func(a *alert.Alert) bool { return a.Owner == "" }
		put := func(n int, owner string, state uint8) {
			r.scom.put(alert.Alert{ID: id(n), LastModified: r.scom.now(), ResolutionState: state, Owner: owner}, 0)
		}
		check := func(when string, passed, filteredOut int) {
			t.Helper()
			if f := r.p.Status().Filter; f.Passed != passed || f.Filtered != filteredOut || f.Since.IsZero() {
				t.Errorf("%s: %+v, want %d passed and %d filtered out", when, f, passed, filteredOut)
			}
		}
		for n := range 10 {
			put(n, "anna", 0)
		}
		r.begin()
		r.pass(time.Minute)
		check("first read", 0, 10)
		for n := 10; n < 15; n++ {
			put(n, "", 0)
		}
		put(15, "anna", 0)
		r.pass(5 * time.Second)
		check("new alerts", 5, 11)
		r.pass(3 * time.Hour)
		check("after many polls and reconciles", 5, 11)
		put(0, "", 0)     // passes after all
		put(1, "anna", 0) // repeats
		put(2, "anna", 255)
		put(10, "anna", 0) // was sent: the Filter is not asked
		put(11, "", 255)
		r.pass(3 * time.Hour)
		check("after changes", 6, 10)
		r.end()
		r.begin()
		r.pass(3 * time.Minute) // a reconcile, too
		check("in another term", 0, 10)
		r.end()
	})
}

func TestTheFiltersMemoryForgetsWhatSCOMShowsNoLonger(t *testing.T) {
	bubble(t, func(t *testing.T) {
		p := New(Defaults(), Deps{Mirror: idleMirror(), Ledger: newState().ledger(), Encoder: &fakeEncoder{}})
		watches := &newTerm(p).reader.watched
		filter := func(w *watch) {
			w.seenAt = alert.MillisOf(time.Now())
			w.filtered = true
		}
		for n := range 1000 {
			watches.edit(id(n), filter)
			watches.edit(id(0), filter) // shown again and again
			watches.dropUnseen()
			<-time.After(time.Minute)
		}
		if counted := p.Status().Filter.Filtered; len(watches.onlyFiltered) > 300 || counted != 1000 {
			t.Errorf("%d remembered, %d counted; want few, and all", len(watches.onlyFiltered), counted)
		}
	})
}

func TestAReconcileEvaluatesAFilteredRowAgainOnlyIfItDiffers(t *testing.T) {
	testmain.SkipUnlessReal(t)
	bubble(t, func(t *testing.T) {
		s := newSite(t, 2)
		var evaluated atomic.Int64
		s.enc.wants = func(a *alert.Alert) bool {
			evaluated.Add(1)
			return a.ObjectDisplayName == "renamed"
		}
		s.old(50)
		s.each((*rig).begin)
		s.pass(time.Hour)

		evaluated.Store(0)
		s.pass(3 * time.Hour)
		if n := evaluated.Load(); n != 0 {
			t.Errorf("reconciles have evaluated %d unchanged rows", n)
		}

		s.scom.mu.Lock()
		s.scom.alerts[id(7)][0].a.ObjectDisplayName = "renamed" // SCOM keeps the alert's LastModified
		s.scom.mu.Unlock()
		s.pass(time.Hour)
		if f := s.p.Status().Filter; f.Passed != 1 || f.Filtered != 49 {
			t.Errorf("got %+v, want the renamed alert passed, and the others still counted", f)
		}
		s.each((*rig).end)
	})
}
