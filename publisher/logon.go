package publisher

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
)

// logon is one request's use of a password or key, which package lockout may pause.
type logon struct {
	lockout.Logon
	end func()
}

// beginLogon returns the headers of a request, whose result must be passed to finish. If the request
// is paused or cannot be signed, header is nil, and out has the reason. only is the request's event,
// or nil unless it has exactly one.
func (ep *endpoint) beginLogon(
	ctx context.Context, method string, only *alert.Event, timeout time.Duration,
) (header http.Header, l logon, out result) {
	server := ep.destination + "/" + ep.name + " (" + method + ")"
	l = logon{Logon: ep.guard.KeyLogon(ep.key, ep.destination, server), end: func() {}}
	if only != nil { // a key can also spare a try for an alert's close, and for each kind of alarm
		l.Logon = l.WithSubject(fmt.Sprint(only.Kind, only.ID, only.State))
	}
	if pause := l.Pause(); pause != nil { // before sign, which may send a client secret
		return nil, l, ep.explainPause(pause)
	}
	header, out, ok := ep.sign(ctx, timeout)
	if !ok {
		return nil, l, l.finish(out, false)
	}

	signed := &http.Request{Header: header}
	if ep.user != "" {
		signed.SetBasicAuth(ep.user, ep.password)
	}
	if user, password, _ := signed.BasicAuth(); password != "" { // without a password, the user name is a key
		l.Logon = ep.guard.Logon(user, password, ep.destination, server)
		if only != nil && !only.ID.IsZero() {
			l.Logon = l.WithSubject(only.ID.String())
		}
	}
	var pause *lockout.PausedError
	ep.turn.release() // Begin may wait for the result of an overlapping request
	l.end, pause = l.Begin(ctx)
	ep.turn.take()
	if pause != nil {
		return nil, l, ep.explainPause(pause)
	}
	return header, l, result{}
}

// finish counts the request's result, and returns it with the pause that it begins, if any. A
// rejection does not count if the request is repeated with a new access token.
func (l logon) finish(out result, isRepeated bool) result {
	defer l.end()
	switch {
	case out.class == classAccepted, out.status/100 == 2: // any other status may come from a proxy or firewall
		l.Accept()
	case out.refusal == RefusesLogon:
		if pause := l.Reject("SMTP", &rejectedLogon{result: out}); pause != nil {
			return out.withPause(pause)
		}
	case out.rejectsLogon && !isRepeated:
		if pause := l.RejectRequest(out.status, &rejectedLogon{result: out}); pause != nil {
			return out.withPause(pause)
		}
	}
	return out
}

// rejectedLogon keeps a rejection, so that the paused requests name the same cause.
type rejectedLogon struct{ result result }

func (r *rejectedLogon) Error() string { return r.result.summary }

// explainPause returns the result of a request that is not sent.
func (ep *endpoint) explainPause(pause *lockout.PausedError) result {
	if rejected, ok := errors.AsType[*rejectedLogon](pause.Err); ok {
		return rejected.result.withPause(pause)
	}
	out, _ := ep.classifyResponse(&http.Response{StatusCode: http.StatusUnauthorized}, nil, nil) // rejected elsewhere
	return out.withPause(pause)
}

func (r result) withPause(pause *lockout.PausedError) result {
	r.class = classDown
	r.paused = true
	r.retryAfter = time.Until(pause.Until)
	r.unsent = !pause.Sent
	r.logonPause = pause
	r.summary += pause.Suffix()
	return r
}
