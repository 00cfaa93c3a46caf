package lockout

import "time"

// A token or key locks no account. But a server such as ntfy locks out a client address after too
// many failures, and so also the valid tokens of other destinations. Each node therefore counts for
// itself, and for each server separately. Requests may overlap, and go at full speed until the pause.

const (
	keyRejections = 3 // before the first pause
	// KeyPause is the time between the later tries.
	KeyPause = 5 * time.Minute
	// keyBurst is the time within which rejections count once. Otherwise a failure of one moment
	// would begin the pause, if it met overlapping requests or the search for a bad event.
	keyBurst = time.Second
	// A web firewall may forbid some alerts and pass the others. So a pause that began with
	// forbiddenReason leaves each new alert its first try, until maxForbiddenAlerts have failed.
	forbiddenReason    = "HTTP 403"
	maxForbiddenAlerts = 10
)

// KeyLogon returns the Logon of a token or key, as Guard.Logon does for a password. An empty key is
// never paused.
func (g *Guard) KeyLogon(key, owner, serverName string) Logon {
	return g.logon(Account{User: serverName, isKey: true}, key, owner, serverName)
}

// AllowKeys permits one request for each paused key of the owner.
func (g *Guard) AllowKeys(owner string) {
	for _, l := range g.logonsOf(owner) {
		if l.account.isKey {
			l.Permit()
		}
	}
}

func (t *tally) rejectKey(s *server, reason string) {
	now := time.Now()
	if now.Sub(s.last.At) >= keyBurst {
		s.last.Count++
		s.last.At = now
	}
	s.last.Reason = reason
	s.permitted = false
	t.last = s.last
}

func (l Logon) keyPauseLocked() *PausedError {
	s := l.server
	until := s.last.At.Add(KeyPause)
	if s.last.Count < keyRejections || !time.Now().Before(until) || s.permitted || l.guard.neverPauses {
		return nil
	}

	p := l.pausedUntil(until)
	p.IsKey = true
	p.HoldsOneAlert = s.last.Reason == forbiddenReason && s.newSubjects < maxForbiddenAlerts
	if _, wasRejected := s.rejectedSubjects[l.subject]; p.HoldsOneAlert && l.subject != "" && !wasRejected {
		return nil
	}
	return p
}
