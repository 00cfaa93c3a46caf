package lockout

import "time"

// An account's rejections are counted over all servers, because one directory may be behind them
// all. Many directories lock an account at the fifth failure, and forget failures after half an
// hour without one. So at most four logons fail before a pause that is longer than that.
//
// While only one server rejects the account, that server may be at fault. The other servers are
// then not paused, unless their logon would be the fifth.

// pauses has the pause after the first rejection, the second, and so on. The last one repeats.
var pauses = [...]time.Duration{20 * time.Second, time.Minute, 10 * time.Minute, longestPause}

const (
	longestPause = 35 * time.Minute
	// LongPauseCount is the first count whose pause is longer than a minute.
	LongPauseCount = 3
	// staggerDelay staggers the servers' logons after a pause. Otherwise a server that always
	// rejects the account could go first each time, and start a new pause for the others.
	staggerDelay = 20 * time.Second
	// maxProofAge is how long an accepted logon is taken as proof that the password is right.
	maxProofAge = 10 * time.Second
)

// Rejection is the last of consecutive rejected logons.
type Rejection struct {
	Count       int
	At          time.Time
	PausedUntil time.Time // no server is tried before this time; zero if only Server is paused
	Server      string
	Reason      string
}

// NextTry returns the end of the pause at the server that has rejected the logon.
func (r Rejection) NextTry() time.Time {
	if r.Count == 0 {
		return time.Time{}
	}
	return r.At.Add(pauses[min(r.Count, len(pauses))-1])
}

// tally counts the rejections of one Account.
type tally struct {
	last       Rejection // counted over all servers, since any of them accepted the account
	stored     Rejection // as last loaded from the Store
	acceptedAt time.Time
	servers    map[string]*server
	inFlight   chan struct{} // closed when the running logon ends; nil if there is none
	lifted     chan struct{} // see PausedError.Lifted
}

// server is one server's part of a tally.
type server struct {
	name, owner string
	last        Rejection // counted at this server, since it accepted the account
	err         error     // the response to that logon; nil if it is unknown
	until       time.Time // the end of this server's own pause
	subject     string    // the alert of the last rejection, or ""
	heldUntil   time.Time // the end of the pause of that alert alone
	permitted   bool      // the next logon ignores the pause
	// isAtFault means that another server has accepted the password since this server began to
	// reject it. Its further rejections then pause only this server.
	isAtFault   bool
	recoveredAt time.Time // when it last accepted the account right after a rejection
	// rejectedSubjects has the time of each alert's first rejection; see subject.go.
	rejectedSubjects map[string]time.Time
	newSubjects      int // alerts that got their first rejection since it accepted the account
}

func newTally() *tally { return &tally{servers: map[string]*server{}, lifted: make(chan struct{})} }

func (t *tally) server(name string) *server {
	if t.servers[name] == nil {
		t.servers[name] = &server{name: name, rejectedSubjects: map[string]time.Time{}}
	}
	return t.servers[name]
}

// nextTry returns the time before which no logon may be made at s.
func (t *tally) nextTry(s *server) time.Time {
	if s.permitted {
		return time.Time{}
	}
	next := t.last.PausedUntil
	for _, other := range t.servers {
		if !next.IsZero() && other.last.At.Before(s.last.At) {
			next = next.Add(staggerDelay)
		}
	}
	if s.until.After(next) {
		return s.until
	}
	return next
}

// reject counts a rejection at s, and reports whether it also counts for the other servers.
func (t *tally) reject(s *server, reason, subject string) (isCounted bool) {
	now := time.Now().UTC()
	if !now.After(t.last.At) { // the Store ignores a rejection that is no newer than the last
		now = t.last.At.Add(time.Nanosecond)
	}
	s.last = Rejection{Count: s.last.Count + 1, At: now, Server: s.name, Reason: reason}
	s.until = s.last.NextTry()
	s.permitted = false
	isRepeat := subject != "" && subject == s.subject
	s.subject = subject
	s.heldUntil = time.Time{}
	if s.isAtFault && t.last.Count == 0 {
		if isRepeat && s.last.Count >= LongPauseCount {
			t.hold(subject, now)
		}
		return false
	}

	if isRepeat && t.last.Count >= LongPauseCount && now.Sub(t.last.At) >= longestPause {
		// The directory has forgotten the earlier failures, so another alert can still have its try.
		t.last.Count = LongPauseCount
		t.last.At = now
		t.hold(subject, now)
		return false
	}

	t.last = Rejection{Count: t.last.Count + 1, At: now, Server: s.name, Reason: reason}
	rejectedElsewhere := t.last.Count > s.last.Count
	if rejectedElsewhere || t.last.Count == len(pauses) {
		t.last.PausedUntil = t.last.NextTry()
	}
	if isRepeat && t.last.Count == LongPauseCount {
		t.hold(subject, now)
	}
	for _, other := range t.servers {
		other.permitted = false
	}
	if time.Since(s.recoveredAt) < maxProofAge && s.last.Count < LongPauseCount {
		// A server that alternates so quickly rejects certain requests, and not the password. The
		// search for the event at fault needs its tries without a pause.
		s.until = time.Time{}
	}
	return true
}

// accept resets the count. Each other server that has rejected the account may be tried once more
// at once, because the account may have been unlocked.
func (t *tally) accept(s *server) {
	t.acceptedAt = time.Now()
	if s.last.Count > 0 {
		s.recoveredAt = t.acceptedAt
	}
	s.forget()
	if t.last.Count == 0 {
		return
	}

	t.last = Rejection{}
	for _, other := range t.servers {
		if other.last.Count > 0 && !other.isAtFault {
			other.isAtFault = true
			other.permitted = true
		}
	}
	t.lift()
}

// lift wakes those who wait for the end of a pause.
func (t *tally) lift() {
	close(t.lifted)
	t.lifted = make(chan struct{})
}

func (t *tally) reset() {
	t.last = Rejection{}
	for _, s := range t.servers {
		s.forget()
	}
	t.lift()
}

func (s *server) forget() {
	*s = server{name: s.name, owner: s.owner, recoveredAt: s.recoveredAt, rejectedSubjects: s.rejectedSubjects}
}

// adopt takes over the Store's rejection if another node has changed it. It detects a change by
// comparison and not by age, because the nodes' clocks differ.
func (t *tally) adopt(stored Rejection) {
	isKnown := func(r Rejection) bool { return r.At.Equal(stored.At) && r.Count >= stored.Count }
	isNew := !isKnown(t.stored) && !isKnown(t.last)
	t.stored = stored
	if !isNew {
		return
	}

	t.reset()
	if stored.Count > 0 {
		t.last = stored
		s := t.server(stored.Server)
		s.last = stored
		s.until = stored.NextTry()
		if !stored.PausedUntil.IsZero() { // the earlier rejections may have been other servers'
			s.last.Count = 1
		}
	}
}
