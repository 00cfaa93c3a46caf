package decide

import (
	"fmt"
	"hash/maphash"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/test/testmain"
)

// depth is the number of steps of a history. A step is a change in SCOM, a poll with one of its outcomes, or an operator's order.
// Each further step takes several times as long, so the sixth is left to CI.
func depth() int {
	if testmain.Real() {
		return 6
	}
	return 5
}

const (
	raised = alert.Millis(1_700_000_000_000)
	tick   = 10 * time.Minute
	hold   = 15 * time.Minute
)

// receivers are the life cycles of the types of destinations. ReadsEnds counts only if changes are left out.
var receivers = map[string]LifeCycle{
	"moogsoft":   {},
	"webhook":    {ReadsEnds: true},
	"pager":      {EndsAt: alert.StateResolved, OnlyNews: true, SilentEnds: true, Escalates: true},
	"chat":       {OnlyNews: true, ReadsEnds: true, Escalates: true},
	"servicenow": {EndsAt: alert.StateResolved, Escalates: true},
}

type filterFunc func(*alert.Alert) bool

func (f filterFunc) Wants(a *alert.Alert) bool { return f(a) }

var filters = map[string]filterFunc{
	"none":        func(*alert.Alert) bool { return true },
	"new":         func(a *alert.Alert) bool { return a.ResolutionState == alert.StateNew },
	"errors":      func(a *alert.Alert) bool { return a.Severity == alert.Error },
	"maintenance": func(a *alert.Alert) bool { return !a.InMaintenance },
}

// site is one policy, and when its destination first started.
type site struct {
	Policy
	filter string
	old    bool        // the alert was raised before a first start with FirstStart "now"
	shown  alert.Alert // reused, since it is large
}

func TestEveryHistoryConverges(t *testing.T) {
	for receiver, lifeCycle := range receivers {
		for _, changes := range []Changes{ChangesAll, ChangesState, ChangesOpenClose} {
			for filter, wants := range filters {
				for _, start := range []string{"plain", "hold", "old"} {
					s := &site{Policy: Policy{LifeCycle: lifeCycle, Filter: wants, Changes: changes, Lookback: 24 * time.Hour}, filter: filter}
					if s.old = start == "old"; start == "hold" {
						s.Hold = hold
					}
					s.ReadsEnds, s.Selective = s.ReadsEnds && changes.Partial(), filter != "none" || changes.Partial() || s.Hold > 0
					t.Run(fmt.Sprint(receiver, "/", changes, "/", filter, "/", start), func(t *testing.T) {
						t.Parallel()
						s.explore(t)
					})
				}
			}
		}
	}
}

// step is something that can happen.
type step struct {
	name string
	do   func(*world)
}

func (s *site) steps() (all []step) {
	for _, state := range []uint8{alert.StateNew, alert.StateAcknowledged, alert.StateResolved, alert.StateClosed} {
		all = append(all, step{fmt.Sprint("state ", state), func(w *world) { w.change(state) }})
	}
	if s.Escalates || s.filter == "errors" {
		all = append(all, step{"other severity", func(w *world) {
			w.change(w.state)
			w.severity = alert.Warning + alert.Error - w.severity
		}})
	}
	if s.filter == "maintenance" {
		all = append(all, step{"maintenance begins or ends", func(w *world) { w.maintenance = !w.maintenance }})
	}
	for _, o := range []outcome{accepted, waits, crashBeforePost, crashBeforeCommit, crashInStorm, parked} {
		all = append(all, step{"poll, " + string(o), func(w *world) { s.poll(w, o) }})
	}
	return append(all, step{"clock set back", (*world).setBack}, step{"rewind", s.rewind}, step{"forget", (*world).forget})
}

// explore visits every world that the steps can reach, and lets each of them settle.
func (s *site) explore(t *testing.T) {
	first := world{now: raised, modified: raised, severity: alert.Warning, recovered: raised - 1, maintenance: s.filter == "maintenance"}
	if s.old {
		first.now, first.floor = raised.Add(tick/2), raised.Add(tick/2)
	}
	steps, seed := s.steps(), maphash.MakeSeed()
	left := map[uint64]int{} // by the world's hash: the most steps that were left when it was visited
	var history []string
	var visit func(w world, n int)
	visit = func(w world, n int) {
		key := maphash.Comparable(seed, w)
		before, seen := left[key]
		if seen && before >= n {
			return
		}
		if left[key] = n; !seen {
			if fault := s.settle(w); fault != "" {
				t.Fatalf("%s after: %s", fault, strings.Join(history, "; "))
			}
		}
		for i := 0; i < len(steps) && n > 0; i++ {
			next := w
			steps[i].do(&next)
			history = append(history, steps[i].name)
			visit(next, n-1)
			history = history[:len(history)-1]
		}
	}
	visit(first, depth())
	t.Log(len(left), "states")
}

// settle lets the pipeline work without faults, and says what is wrong then.
func (s *site) settle(w world) (fault string) {
	for range 3 { // a row may be verified, then held, then sent
		if s.poll(&w, accepted); !w.reread {
			break
		}
		w.now = w.now.Add(2 * hold)
		if w.watched {
			break
		}
	}
	a, ended := s.row(&w), s.Ends(w.state)
	news := !s.OnlyNews || w.state != alert.StateResolved && (!s.old || w.state == alert.StateNew)
	switch {
	case w.fault != "":
		return w.fault
	case w.parked != alert.Version{}: // the status shows it
	case ended && w.open:
		return "it stays open"
	case !ended && !w.open && s.Filter.Wants(a) && news && w.modified >= w.floor:
		return "it is not opened"
	case w.entry.IsAttempt() && !s.Filter.Wants(a): // nobody knows whether it arrived, so the Filter still decides
	case w.open && !s.SilentEnds && s.Changes != ChangesOpenClose && w.shownState != w.state:
		return "it has an outdated state"
	case w.open && s.Escalates && w.shownSeverity < w.severity:
		return "it has too low a severity"
	}
	return ""
}
