package lockout

import (
	"net/http"
	"strconv"
	"time"
)

// Some servers reject a single alert as they would reject a password. If the retries of that alert
// counted, they would pause all other alerts. So a rejection does not count if the server has
// rejected the same alert before, and has accepted the password for another request in between.
//
// Until then, the alert's retries must not use up the tries. If it also causes the rejection that
// would begin the first long pause, only that alert is held, and the last try is left for another.

// maxSubjects limits a server's memory of rejected alerts. Beyond it, all rejections count.
const maxSubjects = 1000

// WithSubject returns the Logon of a request that holds only the event with this name.
func (l Logon) WithSubject(id string) Logon {
	l.subject = id
	return l
}

// RejectRequest is Reject for an HTTP response, unless the request's subject is at fault.
func (l Logon) RejectRequest(status int, err error) *PausedError {
	mayConcernSubject := !l.account.isKey || status == http.StatusForbidden
	if mayConcernSubject && l.blameSubject() {
		return nil
	}
	return l.Reject("HTTP "+strconv.Itoa(status), err)
}

// blameSubject notes that a request was rejected, and reports whether its subject is at fault
// instead of the password.
func (l Logon) blameSubject() bool {
	defer l.lock()()
	s := l.server
	firstAt, known := s.rejectedSubjects[l.subject]
	if !known && l.subject != "" {
		s.newSubjects++
		if len(s.rejectedSubjects) < maxSubjects {
			s.rejectedSubjects[l.subject] = time.Now()
		}
	}
	return known && !s.recoveredAt.Before(firstAt) && l.tally.last.Count == 0
}

// hold replaces the pause of the servers that have last rejected this alert by a pause of the alert
// alone. It lasts until the directory has forgotten the failures.
func (t *tally) hold(subject string, now time.Time) {
	t.last.PausedUntil = time.Time{}
	for _, s := range t.servers {
		if s.subject == subject {
			s.until = time.Time{}
			s.heldUntil = now.Add(longestPause)
		}
	}
}
