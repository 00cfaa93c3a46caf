package publisher

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/netfault"
)

// EndpointStatus is the state of one endpoint. It contains no secret.
type EndpointStatus struct {
	Name  string
	Label string // Name with its kind: "LAM moog1", "destination hook"
	URL   string // without credentials and query; only a LAM's has the path
	InUse bool
	// State is "ok", "failing", "unknown" or "reachable". A reachable endpoint has failed and was
	// replaced by another, but accepts connections again.
	State   string
	LastOK  time.Time     // when the endpoint last accepted events; zero if it never has
	Latency time.Duration // of the last accepted request
	// LastError is worded for an operator. It stays until the endpoint works again, or until
	// ForgetFailure clears a delivery's error.
	LastError string
	// ShortError is LastError in a few words that follow the endpoint's name. ResponseText is the
	// server's response, or the network error. Either is empty if unknown.
	ShortError, ResponseText      string
	Cause                         alert.Cause
	HTTPStatus                    int
	LastFailed                    time.Time
	Certificate, TokenCertificate netfault.Expiry
	TokenServer                   string // host of an OAuth2 token endpoint, if it is not the endpoint's own
	// Connects is set if the last probe has succeeded, and no delivery has failed since.
	Connects bool
	// UnreachableSince is set once the probes have failed for long enough to count as an outage.
	UnreachableSince                time.Time
	seemsRecovered, onlyProbeFailed bool
	// Warning describes a problem that should be fixed, but does not stop delivery.
	Warning string
	// ObservedWarning is the part of Warning that does not follow from the endpoint's address
	// alone.
	ObservedWarning string
	// RejectedRecipients describes each recipient that a mail server leaves out, while it accepts others.
	RejectedRecipients []string
}

// Status returns the state of the endpoints, in order of preference.
func (d *Destination) Status() []EndpointStatus {
	d.mu.Lock()
	inUse := d.inUse
	d.mu.Unlock()

	now := time.Now()
	statuses := lists.Map(d.endpoints, func(ep *endpoint) EndpointStatus { return ep.status(now) })

	// If the endpoint in use is failing, the destination counts as down. One failed probe is not
	// enough evidence for that.
	if used := &statuses[inUse]; used.onlyProbeFailed {
		if used.UnreachableSince.IsZero() {
			used.State = "unknown"
		} else if spare := slices.IndexFunc(statuses, func(l EndpointStatus) bool {
			return l.State == "ok" || l.seemsRecovered
		}); spare >= 0 {
			// The next event will go to the spare.
			inUse = spare
			statuses[spare].State = "ok"
		}
	}
	statuses[inUse].InUse = true

	// A spare gets no events until it is needed, so a successful probe is all that can be known
	// about it. An endpoint before the one in use gets a trial instead.
	for i := inUse + 1; i < len(statuses); i++ {
		if statuses[i].seemsRecovered && statuses[inUse].State == "ok" {
			statuses[i].State = "reachable"
		}
	}
	return statuses
}

func (ep *endpoint) status(now time.Time) EndpointStatus {
	ep.mu.Lock()
	health := ep.health
	learnedLimit := ep.learnedLimit
	tooLargeStatus := ep.tooLargeStatus
	if !now.Before(ep.learnedUntil) {
		tooLargeStatus = 0
	}
	ep.mu.Unlock()

	status := EndpointStatus{
		Name:      ep.name,
		Label:     ep.displayName(),
		URL:       ep.displayURL,
		State:     health.state(),
		LastOK:    health.lastOK,
		Latency:   health.latency,
		LastError: health.err,
	}
	status.LastFailed = health.failedAt
	status.seemsRecovered = health.seemsRecovered(now)
	status.RejectedRecipients = ep.rejectedRecipients()
	mayOfferTLS := ep.courier != nil && !health.probeSucceeded
	status.Certificate = ep.certs.serverCert.Expiry(ep.target.Scheme == "https" || mayOfferTLS)
	if ep.tokenServer != nil {
		status.TokenServer = ep.tokenServer.Hostname()
		status.TokenCertificate = ep.certs.tokenCert.Expiry(ep.tokenServer.Scheme == "https")
	}
	status.Connects = health.probeSucceeded
	status.UnreachableSince = health.unreachableSince(now)
	status.onlyProbeFailed = !health.breakerOpen && health.probeErr != ""

	failure := health.failure
	if status.LastError == "" {
		status.LastError = health.probeErr
		failure = health.probeFailure
	}
	status.ShortError = failure.summary
	status.Cause = failure.cause
	status.HTTPStatus = failure.status
	status.ResponseText = failure.responseOrError()

	var clearTextWarning string
	if ep.target.Scheme == "http" {
		clearTextWarning = "events and credentials are sent in clear text: use https"
	}
	if tooLargeStatus != 0 {
		cause := alert.CauseEndpointSizeLimit
		if tooLargeStatus != http.StatusRequestEntityTooLarge {
			cause = alert.CauseEndpointHiddenLimit
		}
		status.ObservedWarning = fmt.Sprintf("returned HTTP %s to requests of more than %d KiB: %s",
			statusText(tooLargeStatus), learnedLimit>>10, ep.cause(cause).Remedy())
	}
	status.Warning = human.Join("; ", clearTextWarning, status.ObservedWarning)
	return status
}
