package decide

import (
	"time"

	"scomconnector/poller/alert"
)

// world is one alert in SCOM, in a pipeline, and at its destination. It is comparable, so that equal worlds are explored once.
type world struct {
	now alert.Millis // SCOM's clock

	// SCOM:
	state            uint8
	severity         alert.Severity
	maintenance      bool
	modified, closed alert.Millis

	// The replicated state:
	entry                             alert.Version
	found                             bool
	sentSeverity                      alert.Severity
	parked                            alert.Version
	cursor, floor, recovered, rewound alert.Millis

	// The pipeline's memory:
	queue           [2]queued
	queued          int
	reread, watched bool // it is read again by id; only because of maintenance
	down            bool // the next term begins with the next poll
	onHold          bool
	verifying       alert.Version // the entry when an older row was shown
	reconciles      bool          // it has just started, which takes a pass if the Filter asks for maintenance

	// The destination:
	open          bool
	shownState    uint8
	shownSeverity alert.Severity // the highest since it opened

	// For the checks:
	disturbed bool // something has happened that allows a second notice
	stepped   bool // SCOM's clock was set back
	mayBeOpen bool // since the destination last accepted an end, a version that the Filter wants was to be sent, or one was parked
	fault     string
}

// queued is an event, or a version that is only recorded.
type queued struct {
	alert.Version
	severity                        alert.Severity
	send                            bool
	untracked, precaution, doubtful bool
}

// outcome is what becomes of the first event after a poll.
type outcome string

const (
	accepted          outcome = "accepted"
	waits             outcome = "the event waits"
	crashBeforePost   outcome = "crash before the post"
	crashBeforeCommit outcome = "crash before the commit"
	crashInStorm      outcome = "crash in a storm"
	parked            outcome = "parked"
)

func (s *site) row(w *world) *alert.Alert {
	s.shown = alert.Alert{
		ID: alert.ID{1}, ResolutionState: w.state, Severity: w.severity, InMaintenance: w.maintenance,
		LastModified: w.modified.Time(), TimeAdded: raised.Time(), TimeResolved: w.closed.Time(),
	}
	return &s.shown
}

func (w *world) change(state uint8) {
	w.now = w.now.Add(tick)
	if state != alert.StateClosed {
		w.closed = 0
	} else if w.state != state {
		w.closed = w.now
	}
	w.state, w.modified = state, w.now
}

// setBack makes a step that leaves no two versions with the same time. The pipeline's times follow the clock.
func (w *world) setBack() {
	const step = 25*time.Minute + 7*time.Millisecond
	w.now, w.recovered, w.stepped = w.now.Add(-step), w.recovered.Add(-step), true
	if w.cursor, w.floor = min(w.cursor, w.now), min(w.floor, w.now); w.rewound != 0 {
		w.rewound = w.rewound.Add(-step)
	}
}

func (w *world) restart() {
	w.queue, w.queued, w.verifying = [2]queued{}, 0, alert.Version{}
	w.reconciles, w.reread, w.watched, w.onHold, w.disturbed = true, false, false, false, true
}

func (w *world) crash() {
	w.restart()
	w.down = true
}

func (s *site) rewind(w *world) {
	w.restart()
	if mark, needed := s.BeforeRewind(w.known()); needed {
		w.put(mark)
	}
	if w.rewound, w.cursor = w.now, 0; w.found && !w.entry.IsAttempt() {
		w.entry = w.entry.Due()
	}
}

// forget drops a closed entry that no poll shows again.
func (w *world) forget() {
	if w.found && w.entry.State == alert.StateClosed && w.entry.LastModified <= w.cursor {
		w.entry, w.found, w.sentSeverity = alert.Version{}, false, alert.SeverityUnknown
	}
}

// put is that of the delivered map.
func (w *world) put(v alert.Version) {
	if !w.found || v.Supersedes(w.entry) {
		w.entry, w.found = v, true
	}
}

func (w *world) known() Known {
	return Known{Last: w.entry, Found: w.found, Parked: w.found && w.parked == w.entry, Severity: w.sentSeverity}
}

// poll reads the alert if some query shows it, and works on the queue.
func (s *site) poll(w *world, o outcome) {
	if w.down {
		w.recovered, w.down = w.now, false
	}
	if w.queued == len(w.queue) {
		s.deliver(w, accepted)
	}
	if w.modified > w.cursor || w.reread || w.reconciles && s.filter == "maintenance" && w.state != alert.StateClosed {
		s.read(w)
	}
	if w.reconciles = false; o == waits && w.queued > 0 {
		return
	}
	if s.deliver(w, o) && (!w.reread || w.watched) {
		w.cursor = max(w.cursor, min(w.modified, w.now))
	}
}

func (s *site) read(w *world) {
	a, k := s.row(w), w.known()
	if w.queued > 0 {
		last := w.queue[w.queued-1]
		k = Known{Last: last.Version, Found: true, InFlight: true, Severity: max(last.severity, w.sentSeverity)}
	}
	k.OnHold = w.onHold
	t := &Times{Now: w.now, Floor: w.floor, Reach: w.cursor, Began: w.now, BeganReach: w.cursor, Recovered: w.recovered, Rewound: w.rewound}
	d := s.Row(a, k, t)
	if d.Action == Verify && w.verifying == k.Last && !k.InFlight {
		w.entry = Backdated(a.Version(), k)
		k = w.known()
		d = s.Row(a, k, t)
	}
	w.onHold, w.watched, w.verifying = d.Action == Hold, d.Action == Watch, alert.Version{}
	switch w.reread = w.onHold || w.watched || d.Action == Verify; d.Action {
	case Verify:
		w.verifying = k.Last
	case Record:
		w.queue[w.queued], w.queued = queued{Version: a.Version()}, w.queued+1
	case Send:
		if w.mayBeOpen = w.mayBeOpen || s.Filter.Wants(a); !w.mayBeOpen && !s.Ends(w.state) {
			w.fault = "it is opened although the Filter excludes it"
		}
		e := alert.Event{Version: a.Version()}
		MarkClose(&e, a, k, t)
		w.queue[w.queued] = queued{e.Version, a.Severity, true, s.MayBeUntracked(a, t), e.Precaution, e.Doubtful}
		w.queued++
	}
}

// deliver empties the queue, and reports whether the pipeline still runs.
func (s *site) deliver(w *world, o outcome) bool {
	queue := w.queue
	all := queue[:w.queued]
	w.queue, w.queued = [2]queued{}, 0
	for i, q := range all {
		e := alert.Event{Version: q.Version, Facts: alert.Facts{Severity: q.severity}, Untracked: q.untracked, Precaution: q.precaution, Doubtful: q.doubtful}
		switch {
		case q.send && s.Withdrawn(&e, i+1 < len(all) && s.Ends(all[i+1].State)):
		case !q.send, s.Needless(&e, w.known()):
			w.put(q.Version)
		case !s.post(w, &e, o):
			w.crash()
			return false
		default:
			o = accepted
		}
	}
	return true
}

// post reports whether the pipeline survives it.
func (s *site) post(w *world, e *alert.Event, o outcome) bool {
	if mark, needed := s.BeforePost(e, w.known()); needed && (o != crashInStorm || s.Selective || s.OnlyNews) {
		w.put(mark)
	}
	switch o {
	case crashBeforePost:
		return false
	case parked:
		w.put(e.Version)
		w.parked, w.disturbed, w.mayBeOpen = e.Version, true, true
		return true
	}
	s.receive(w, e)
	if o == crashBeforeCommit || o == crashInStorm {
		return false
	}
	if s.Escalates {
		w.sentSeverity = s.SeverityAfter(e, w.sentSeverity)
	}
	w.put(e.Version)
	w.parked, w.mayBeOpen = alert.Version{}, w.mayBeOpen && (!s.Ends(e.State) || e.Version != s.row(w).Version())
	return true
}

// receive is the destination's side, with what must never happen there.
func (s *site) receive(w *world, e *alert.Event) {
	ends, opens := s.Ends(e.State), !s.Ends(e.State) && !w.open
	switch {
	case e.State == alert.StateClosed && s.EndsAt == 0 && !w.open && !e.Precaution && !e.Doubtful && !w.stepped && w.parked == alert.Version{}:
		w.fault = "a close would be parked for a correct 404"
	case s.OnlyNews && w.open && !ends && !e.Follows && !w.disturbed:
		w.fault = "it is announced twice"
	case s.OnlyNews && opens && e.Follows:
		w.fault = "it is updated before it was announced"
	case opens && !w.stepped && w.now < raised.Add(s.Hold):
		w.fault = "it is opened during its hold"
	case s.OnlyNews && opens && e.State == alert.StateResolved && !w.disturbed:
		w.fault = "it is announced as Resolved"
	case s.OnlyNews && s.old && opens && e.State != alert.StateNew && !w.disturbed && !w.stepped:
		w.fault = "an old alert is announced although somebody works on it"
	case s.SilentEnds && ends && !w.found && !w.disturbed && !w.stepped && !s.old:
		w.fault = "an alert that was never posted costs a request"
	}
	// A pager learns a severity only from a trigger.
	if opens {
		w.shownSeverity = e.Facts.Severity
	} else if !s.SilentEnds || !e.Follows || e.Escalated || s.Changes == ChangesAll && e.State != alert.StateAcknowledged {
		w.shownSeverity = max(w.shownSeverity, e.Facts.Severity)
	}
	w.open, w.shownState = !ends, e.State
}
