package publisher

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
)

// fixedSession is a Session that adds the same headers to every request.
type fixedSession struct {
	headers  map[string]string
	classify func(Response) Classification
	secrets  []string
}

// publicHeaders are the headers whose values are not secret.
var publicHeaders = []string{"Accept", "Content-Type", "User-Agent"}

// NewSession returns a Session for a service that needs no logon. The values of headers are treated
// as secrets too, except for Accept, Content-Type and User-Agent.
func NewSession(classify func(Response) Classification, headers map[string]string, secrets ...string) Session {
	for name, value := range headers {
		if slices.Contains(publicHeaders, http.CanonicalHeaderKey(name)) {
			continue
		}
		// A server may echo just the KEY of "Bearer KEY" or "Token token=KEY".
		key := value[strings.LastIndexByte(value, ' ')+1:]
		_, afterEquals, _ := strings.Cut(key, "=")
		secrets = append(secrets, value, key, strings.Trim(afterEquals, `"`))
		if _, password, isBasic := (&http.Request{Header: http.Header{"Authorization": {value}}}).BasicAuth(); isBasic {
			secrets = append(secrets, password)
		}
	}
	return &fixedSession{headers: headers, classify: classify, secrets: secrets}
}

func (s *fixedSession) Sign(_ context.Context, h http.Header) error {
	for name, value := range s.headers {
		h.Set(name, value)
	}
	return nil
}

func (s *fixedSession) Classify(res Response) Classification { return s.classify(res) }
func (s *fixedSession) Secrets() []string                    { return s.secrets }

// SetDefaultPath sets the path of u, if u has none or only its first segments. Vendors publish such a
// beginning as the address of their API.
func SetDefaultPath(u *url.URL, path string) {
	if strings.HasPrefix(path, strings.TrimRight(u.Path, "/")+"/") {
		u.Path = path
	}
}

// CauseAPIKey is the cause of a failure for which the operator must enter another ApiKey.
const CauseAPIKey alert.Cause = "destination: API key"

// WrongAPIKey classifies a response which says that ApiKey is unknown, missing or not permitted.
var WrongAPIKey = Classification{RejectsAll: true, Summary: "does not accept the API key", Cause: CauseAPIKey}

// ClassifyWrongAddress classifies a response that is not a receipt, and that the vendor's own rules
// do not cover. A web firewall's page may concern a single alert, so that case is left to the
// search for a bad event (search.go).
func ClassifyWrongAddress(res Response, service string, cause alert.Cause) Classification {
	switch {
	case res.Status == http.StatusNotFound, res.Status == http.StatusGone:
		return Classification{RejectsAll: true, Summary: "accepts nothing at this address", Cause: cause}
	case res.Status/100 == 3:
		return Classification{RejectsAll: true, Summary: "redirects, which is not followed", Cause: cause}
	case res.Status/100 != 2:
		return Classification{}
	case res.IsHTML && isBlockPage(res.Body):
		return Classification{
			Summary: "returns a web page, probably a web firewall's, instead of a confirmation",
			Cause:   alert.CauseEndpointFirewall,
		}
	case res.IsHTML:
		return Classification{RejectsAll: true, Summary: "returns a web page instead of a confirmation", Cause: cause}
	}
	return Classification{
		RejectsAll: res.FailureMarker == "",
		Summary:    "does not confirm as " + service + " does",
		Cause:      cause,
	}
}

// DeniesAccess reports whether the service itself rejects the credentials. A web page with status
// 403 usually comes from a web firewall instead.
func (r Response) DeniesAccess() bool {
	forbiddenByService := r.Status == http.StatusForbidden && !r.IsHTML
	return r.Status == http.StatusUnauthorized || forbiddenByService
}

// TrackedDestination is a Destination whose Publish goes through its Tracker, if it has one. It
// lasts as long as one pipeline.
type TrackedDestination struct {
	*Destination
	publish PublishFunc
}

// Tracked returns the Destination for a new pipeline. If its Session is a Tracker, the tracking of
// its posts starts afresh.
func (d *Destination) Tracked() TrackedDestination {
	if tracker, ok := d.endpoints[0].session.(Tracker); ok {
		return TrackedDestination{Destination: d, publish: tracker.Track(d)}
	}
	return TrackedDestination{Destination: d, publish: d.Publish}
}

// Publish has the contract of Destination.Publish.
func (t TrackedDestination) Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	return t.publish(ctx, batch, o)
}

// Get sends a query to the first endpoint, and passes a 2xx response to read. read can call
// progress to restart the timeout.
func (d *Destination) Get(
	ctx context.Context,
	query url.Values,
	timeout time.Duration,
	read func(res *http.Response, progress func()) error,
) *alert.Outage {
	d.turn.take()
	defer d.turn.release()
	ep := d.endpoints[0]
	out, _ := ep.get(ctx, query, timeout, read)
	if out.class == classAccepted {
		return nil
	}
	d.log.Debug("a query fails", "error", out.asError())
	return ep.outage(out)
}
