package convergence

import (
	"slices"
	"testing"
	"time"

	"scomconnector/test/testmain"
)

const (
	// prompt is how long a healthy receiver may be left idle while it lacks a new alert: MinPollCycleTime, and some commits.
	prompt = pollEvery + 2*time.Second
	// recovery is how long a fault may be felt after its end: the longest pause between tries, or the rest after a slow answer.
	recovery = time.Minute
	// chatPause is how long nothing is posted to a chat that has answered with a web page, or with 404.
	chatPause = 5 * time.Minute
)

// probe is an alert that nothing changes, raised to see how long it takes.
type probe struct {
	alert  *alert
	raised time.Time
	to     []destination // by the settings in use then
}

// drawNeighbours leaves some destinations slow or failing for the whole history, next to at least one that is not.
func (s *site) drawNeighbours(all []destination) {
	spared := s.rand.IntN(len(all))
	for i, d := range all {
		if i != spared && s.oneIn(2) {
			s.setUsual(d, pick(s, slow, slow, sluggish, sluggish, pick(s, faults...)))
		}
	}
}

// setUsual sets how a receiver behaves from now on, between other faults.
func (s *site) setUsual(d destination, f fault) {
	if d.usual != f {
		d.usual = f
		s.setFault(d, f)
	}
}

func (s *site) setFault(d destination, f fault) {
	now := time.Now()
	d.change(func() {
		if d.fault != healthy {
			d.excused = append(d.excused, span{d.faultSince, now.Add(recovery)})
		}
		if (d.fault == webPage || d.fault == notFound) && d.isChatType() {
			s.chatsResume = now.Add(chatPause)
		}
		d.fault, d.faultSince = f, now
	})
	s.note("", "%s %s", d.host, f)
}

// excuse notes an order that may delay this destination, and no other.
func (r *receiver) excuse() { r.change(func() { r.excused.add(recovery) }) }

// noteTerm excuses the time around a change of leader, which may also be a fail-back long after a fault.
func (s *site) noteTerm(began time.Time) {
	if around := (span{began.Add(-moment), began.Add(moment)}); !slices.Contains(s.excused, around) {
		s.excused = append(s.excused, around)
	}
}

func (s *site) probe() {
	leader := s.whole()
	if leader == nil {
		return
	}
	if c, version := s.settingsAt(leader, 0); version != 0 {
		a := s.raise(selectedByAll)
		a.untouched = true
		s.probes = append(s.probes, probe{a, time.Now(), c.active()})
		s.drawSlowRequests(a, c.active())
	}
}

// checkPromptness looks for a healthy destination that had to wait while nothing was wrong but other destinations. The time in which
// it worked on its own requests does not count. It returns how many deliveries it could judge.
func (s *site) checkPromptness() (judged int) {
	for _, p := range s.probes {
		for _, d := range p.to {
			wait := span{p.raised, time.Now()}
			if _, events := d.state(d.key(p.alert)); len(events) > 0 {
				wait.to = events[0].at
			}
			due, excused := time.Time{}, false
			d.change(func() {
				due = d.busy.idleFor(p.raised, prompt)
				excused = d.excused.overlap(span{p.raised, due}) || d.fault != healthy && d.faultSince.Before(due)
			})
			hidden := s.lags.overlap(span{p.raised, due}) || s.steppedIn(span{p.raised.Add(-moment), due})
			muted := s.mayHaveBeenMuted(p.alert, d.receiver, span{p.raised, due})
			if excused || hidden || muted || d.delays() || s.excused.overlap(span{p.raised, due}) {
				continue
			}
			if judged++; wait.to.After(due) {
				s.fail(p.alert.name, "%s is healthy, and had %s only at %s instead of %s", d.host, p.alert.name, clock(wait.to), clock(due))
			}
		}
	}
	return judged
}

// idleFor is when so much time since from has been outside all spans. They are ordered by their beginning.
func (all spans) idleFor(from time.Time, idle time.Duration) time.Time {
	for _, s := range all {
		gap := max(0, s.from.Sub(from))
		if gap >= idle {
			break
		}
		if s.to.After(from) {
			from, idle = s.to, idle-gap
		}
	}
	return from.Add(idle)
}

// Random histories have so many faults that they excuse most delays. Here nothing is wrong but one neighbour, which a storm leaves behind,
// and the settings change meanwhile.
func TestNoNeighbourDelaysAHealthyDestination(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const probes = 12
	for _, f := range []fault{slow, throttled, unavailable, mute} {
		t.Run(string(f), func(t *testing.T) {
			story(t, []*dialect{pager, lam}, func(s *site, to []destination) {
				s.pass(moment)
				s.setUsual(to[0], f)
				for range 100 {
					s.raise(selectedByAll)
				}
				for i := range probes {
					s.after(time.Duration(i)*7*time.Second, s.probe)
				}
				s.after(20*time.Second, func() { apply(func(_ *site, d *destination) { d.filter = onlyErrors })(s) })
				s.pass(100 * time.Second)
				if judged := s.checkPromptness(); judged != probes {
					s.t.Errorf("%d deliveries were judged, want %d", judged, probes)
				}
				s.setUsual(to[0], healthy)
				s.pass(time.Minute)
				if all := s.differences(s.shown()); len(all) > 0 {
					s.fail(all[0].alert.name, "%s", all[0])
				}
			})
		})
	}
}
