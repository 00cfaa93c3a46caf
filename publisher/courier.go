package publisher

import (
	"context"
	"errors"
	"net/url"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// Courier is implemented by a Session whose receiver does not speak HTTP, and so has no statuses. It
// makes its own connections, and takes one event at a time. The rules for strict receivers apply. Its
// own methods are safe for concurrent use. Their errors are a *Refusal, or a failure of the network.
type Courier interface {
	// Greet tests the connection, without credentials.
	Greet(ctx context.Context) error
	// Deliver sends an event, and succeeds if any recipient has it. If event is nil, it sends the backlog
	// instead. If there is no backlog either, it tests the logon, the sender and the recipients.
	Deliver(ctx context.Context, event *alert.Event) error
	// HasBacklog reports whether a recipient still lacks events that the others have.
	HasBacklog() bool
	// RejectedRecipients describes each recipient that the receiver has left out, while it accepts others.
	RejectedRecipients() []string
	// Close ends the idle connections.
	Close()
}

// ErrUnconfirmed is wrapped in a Courier's error if the event may have arrived.
var ErrUnconfirmed = errors.New("no confirmation")

// Refusal is a negative reply to a Courier.
type Refusal struct {
	Scope   RefusalScope
	Summary string // a few words that follow the destination's name
	Cause   alert.Cause
	Reply   string // not redacted
}

func (r *Refusal) Error() string { return r.Summary }

// RefusalScope is the extent and the duration of a refusal.
type RefusalScope uint8

// The values of RefusalScope. Zero means that there is no refusal.
const (
	RefusesAll   RefusalScope = iota + 1 // until somebody changes the settings or the receiver
	RefusesLogon                         // counts towards a pause; see logon.go
	RefusesEvent                         // a retry would not help
	DefersAll                            // the receiver has a passing fault
	DefersEither                         // a passing fault, or a fault of this event
	LimitsRate
)

const (
	// courierProbeInterval replaces a shorter ProbeInterval, because a mail server logs each connection.
	courierProbeInterval = time.Minute
	// courierRetryAfter is the pause after LimitsRate. A mail server counts by the minute, and names no pause.
	courierRetryAfter = 15 * time.Second
)

// IsMailAddress reports whether the URL is that of a mail server.
func IsMailAddress(u *url.URL) bool { return u.Scheme == "smtp" || u.Scheme == "smtps" }

// sendByCourier is postOnce for an endpoint with a Courier. event may be nil.
func (ep *endpoint) sendByCourier(ctx context.Context, event *alert.Event, timeout time.Duration) result {
	// The logon precedes the event, so the event never causes its rejection.
	header, logon, out := ep.beginLogon(ctx, "SMTP", nil, timeout)
	if header == nil {
		return out
	}

	limited, cancel := ep.withCourierTimeout(ctx, timeout)
	defer cancel()
	ep.turn.release()
	err := ep.courier.Deliver(limited, event)
	ep.turn.take()

	switch {
	case err == nil:
		out = result{class: classAccepted, label: labelAccepted}
	case ctx.Err() != nil:
		out = result{label: labelCancelled, summary: "cancelled by the connector", err: ctx.Err()}
	default:
		out = ep.explainError(err)
		out.err = ep.secrets().HideError(out.err)
		if errors.Is(err, ErrUnconfirmed) {
			out.class = classLost
		}
	}
	return logon.finish(out, false)
}

// withCourierTimeout limits one call of a Courier. It allows two slow responses, because a mail server
// may delay both its greeting and its confirmation.
func (ep *endpoint) withCourierTimeout(
	ctx context.Context, timeout time.Duration,
) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, ep.connectTimeout+2*timeout, errNoResponse)
}

// explainRefusal returns the result of a request that a Courier's receiver has refused.
func (ep *endpoint) explainRefusal(r *Refusal) result {
	out := result{
		class:        classDown,
		label:        labelServerError,
		refusal:      r.Scope,
		summary:      r.Summary,
		cause:        r.Cause,
		responseText: quoteResponse([]byte(r.Reply), false, 0, ep.configuredSecrets),
		endpointName: ep.name,
	}
	switch r.Scope {
	case RefusesAll:
		out.label = labelRejected
	case RefusesLogon:
		out.label = labelAuth
		out.rejectsLogon = true
	case RefusesEvent:
		out.class = classUnclear
		out.label = labelRejected
	case DefersEither:
		out.class = classUnclear
	case LimitsRate:
		out.label = labelBusy
		out.retryAfter = courierRetryAfter
	case DefersAll:
	}
	return out
}

// rejectedRecipients returns the Courier's list without secrets, or nil if there is no Courier.
func (ep *endpoint) rejectedRecipients() (described []string) {
	if ep.courier == nil {
		return nil
	}
	for _, text := range ep.courier.RejectedRecipients() {
		described = append(described, quoteResponse([]byte(text), false, 0, ep.configuredSecrets))
	}
	return described
}

// tendRecipients has a Courier send its backlog, until ctx ends. It begins with a test, or the status
// would not show the rejected recipients between a failover and the next event.
func (d *Destination) tendRecipients(ctx context.Context, ep *endpoint) {
	for isDue := true; ctx.Err() == nil; isDue = ep.courier.HasBacklog() {
		if isDue {
			d.turn.take()
			ep.post(ctx, &d.format, nil, nil, d.cfg.ResponseTimeout) // a delivery reports any other fault
			d.turn.release()
		}
		retry.Sleep(ctx, courierProbeInterval, nil)
	}
}

// close ends the endpoint's idle connections.
func (ep *endpoint) close() {
	ep.transport.CloseIdleConnections()
	if ep.courier != nil {
		ep.courier.Close()
	}
}
