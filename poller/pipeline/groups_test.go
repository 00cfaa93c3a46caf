package pipeline

import (
	"sync"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// setOutside puts only these alerts' objects outside the destination's Groups.
func (r *rig) setOutside(alerts ...int) {
	r.scom.change(func(s *fakeSCOM) {
		s.outside = map[alert.ID]bool{}
		for _, n := range alerts {
			s.outside[id(n)] = true
		}
	})
}

// A reconcile asks by id for both alerts, whatever their groups.
func TestOutsideItsGroupsAnAlertIsUpdatedButNotReopened(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) {
			c.HasGroups, c.Selective, c.LifeCycle = true, true, decide.LifeCycle{MinEndState: alert.StateResolved}
		})
		r.setRange(0, 2, alert.StateNew)
		r.begin()
		r.pass(5 * time.Second)
		r.scom.set(1, alert.StateResolved, 0)
		r.pass(5 * time.Second)
		r.setOutside(0, 1)
		r.setRange(0, 2, alert.StateAcknowledged)
		r.pass(3 * watchInterval)
		r.wantStates(0, 0, 249)
		r.wantStates(1, 0, 254)
		r.setOutside()
		r.pass(2 * watchInterval)
		r.end()
		r.wantStates(1, 0, 254, 249)
	})
}

func TestAnAlertInTheGroupsIsSentIfItsLookUpEndsDuringAQueryThatIgnoresThem(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.HasGroups, c.Selective = true, true })
		r.lookups = &fakeWorkflows{found: make(chan struct{})}
		r.lookups.known.Store(id(0), true)
		r.scom.perPoll = 100 * time.Millisecond
		r.scom.set(0, alert.StateNew, 0)
		r.scom.setAt(1, alert.StateNew, r.scom.now().Add(-time.Hour), 0) // no poll shows it
		r.setOutside(1)
		r.begin()
		r.pass(time.Minute)
		r.setOutside(0) // each reconcile now ends with a query for this one
		find := sync.OnceFunc(func() { close(r.lookups.found) })
		r.scom.setFault(func(q alert.Query) error {
			if len(q.IDs) > 0 && !q.InGroups {
				find()
			}
			return nil
		})
		<-r.lookups.found
		r.pass(5 * time.Second)
		r.end()
		r.wantStates(1, 0)
	})
}
