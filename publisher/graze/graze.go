package graze

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/redact"
	"scomconnector/poller/kit/retry"
	"scomconnector/publisher"
)

const (
	// OpenSCOMAlertsFilter selects the open alerts of a SCOM connector. Moogsoft's script that
	// sends close requests (the moobot) recognises them by the same agent.
	OpenSCOMAlertsFilter = scomAlertsFilter + ` and state != 9`
	// Single quotes: users copy this into --moogsoft-filter, and PowerShell 5.1 drops double quotes.
	scomAlertsFilter = `agent = 'SCOM'`

	// idsPerOpenAlert is how many IDs are listed for each wanted alert if Graze cannot filter out
	// the closed alerts. Each ID costs a request.
	idsPerOpenAlert = 10

	stateClosed = 9
	// detailsDelay precedes each request for an alert's details, which limits them to 20 a second.
	detailsDelay   = 50 * time.Millisecond
	requestTimeout = 15 * time.Second
	// maxResponseBytes is far more than one alert needs, whose event has at most 64,000 bytes.
	maxResponseBytes = 1 << 20
	maxQuoteLength   = 200
)

// Config holds the address of Graze and the credentials.
type Config struct {
	URL            *url.URL // from ParseURL
	User, Password string
	CAFile         string // a CA certificate, or the server's certificate to pin; see New for the default
}

// ParseURL accepts the address of Moogsoft's web interface, with or without Graze's path.
func ParseURL(text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	isWebAddress := err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
	switch {
	case !isWebAddress:
		return nil, errors.New("expected the address of Moogsoft's web interface, such as https://moog.contoso.com")
	case u.User != nil || u.RawQuery != "":
		return nil, errors.New("the address must have no user, password or query")
	}
	prefix, _, _ := strings.Cut(u.Path+"/", "/graze/")
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimRight(prefix, "/")}, nil
}

// Client reads from one Moogsoft. It is safe for concurrent use.
type Client struct {
	cfg       Config
	transport *http.Transport
	secrets   redact.Set
}

// New returns a Client that connects like the destination's LAM. If a LAM has the same host and
// port as Graze, the client uses its proxy and certificates. Otherwise it uses the first LAM's
// proxy.
func New(cfg Config, destination publisher.Config) (*Client, error) {
	if cfg.CAFile != "" { // check it here, because publisher's error would call it MoogPublicKey
		if _, err := certfile.Certificates(cfg.CAFile); err != nil {
			return nil, fmt.Errorf("--moogsoft-ca: %w", err)
		}
	}

	endpoint := publisher.EndpointConfig{URL: cfg.URL.String(), PublicKeyFile: cfg.CAFile}
	// A LAM's mapping may copy the token into an alert.
	secrets := destination.Secrets()
	secrets.Logins = append(secrets.Logins, redact.Login{User: cfg.User, Password: cfg.Password})

	proxySource := destination.Endpoints[0]
	for _, lam := range destination.Endpoints {
		if u, err := lam.Target(); err == nil && strings.EqualFold(u.Host, cfg.URL.Host) {
			proxySource = lam
			endpoint.PublicKeyFile = cmp.Or(cfg.CAFile, lam.PublicKeyFile)
			endpoint.ClientCertFile = lam.ClientCertFile
			endpoint.ClientKeyFile = lam.ClientKeyFile
			break
		}
	}

	tlsConfig, err := publisher.TLSConfig(publisher.Config{Kind: destination.Kind, Endpoints: []publisher.EndpointConfig{endpoint}})
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{DialContext: destination.Dial, TLSClientConfig: tlsConfig, MaxResponseHeaderBytes: 64 << 10}
	if proxySource.ProxyURL != "" {
		proxy := &url.URL{Scheme: "http", Host: proxySource.ProxyURL}
		if proxySource.ProxyUsername != "" {
			proxy.User = url.UserPassword(proxySource.ProxyUsername, proxySource.ProxyPassword)
		}
		transport.Proxy = http.ProxyURL(proxy)
	}
	return &Client{cfg: cfg, transport: transport, secrets: secrets}, nil
}

// Close closes the client's idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Redact removes secrets from a text from Moogsoft, and shortens it for display.
func (c *Client) Redact(text string) string { return human.Clip(c.secrets.Hide(text), maxQuoteLength) }

// Error is the reason why Graze returned no usable response.
type Error struct {
	Summary string
	Remedy  string

	// rejected is set if Graze has accepted the logon and the path, but failed the request. It
	// covers several statuses, because the reference specifies none for an unusable filter.
	rejected bool
}

func (e *Error) Error() string { return e.Summary }

// SearchAlerts returns at most one alert that contains word. It searches three fields, because a
// LAM's mapping may drop or move any of them. Only the ASCII letters and digits of word are used,
// because it becomes part of a regular expression. An error is an *Error.
func (c *Client) SearchAlerts(ctx context.Context, word string) ([]Alert, error) {
	word = strings.Map(func(r rune) rune {
		isLetter := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z')
		isDigit := '0' <= r && r <= '9'
		if isLetter || isDigit {
			return r
		}
		return -1
	}, word)
	inDescription := fmt.Sprintf(`description matches "%s"`, word)
	found, _, err := c.Alerts(ctx,
		fmt.Sprintf(`external_id matches "%[1]s" or source matches "%[1]s" or %[2]s`, word, inDescription), 1)
	if isRejection(err) { // the reference does not document "or"
		found, _, err = c.Alerts(ctx, inDescription, 1)
	}
	return found, err
}

// Alerts returns up to limit alerts that match the filter. more reports that there may be others.
// An error is an *Error.
func (c *Client) Alerts(ctx context.Context, filter string, limit int) (alerts []Alert, more bool, err error) {
	ids, more, err := c.listIDs(ctx, filter, limit)
	filterLocally := filter == OpenSCOMAlertsFilter && isRejection(err) // the reference documents no filter by state
	if filterLocally {
		ids, more, err = c.listIDs(ctx, scomAlertsFilter, limit*idsPerOpenAlert)
		slices.Sort(ids)
		slices.Reverse(ids) // the newest are the most likely to be open
	}
	if err != nil {
		return nil, false, err
	}

	var lastRejection error
	for _, id := range ids {
		if len(alerts) == limit {
			return alerts, true, nil
		}
		a, err := c.Alert(ctx, id)
		switch {
		case isRejection(err): // the alert may have been archived since it was listed
			lastRejection = err
			more = true
		case err != nil:
			return nil, false, err
		case !filterLocally || !a.isClosed():
			alerts = append(alerts, a)
		}
	}
	if len(alerts) == 0 && lastRejection != nil {
		return nil, false, lastRejection
	}
	return alerts, more, nil
}

func (c *Client) listIDs(ctx context.Context, filter string, limit int) (ids []int64, more bool, err error) {
	var list struct {
		Total *int    `json:"total_alerts"`
		IDs   []int64 `json:"alert_ids"`
	}
	// Request one extra ID to detect more results. In the reference's example, total_alerts counts
	// only the returned IDs.
	if err := c.get(ctx, "getAlertIds", url.Values{
		"query": {filter},
		"limit": {strconv.Itoa(limit + 1)},
	}, &list); err != nil {
		return nil, false, err
	}
	if list.Total == nil {
		return nil, false, c.notGrazeError("its response has no total_alerts")
	}
	ids = list.IDs[:min(len(list.IDs), limit)]
	return ids, max(len(list.IDs), *list.Total) > len(ids), nil
}

func isRejection(err error) bool {
	grazeErr, ok := errors.AsType[*Error](err)
	return ok && grazeErr.rejected
}

// Alert returns one alert. An error is an *Error.
func (c *Client) Alert(ctx context.Context, id int64) (Alert, error) {
	retry.Sleep(ctx, detailsDelay) // the request reports a cancellation
	var details json.RawMessage
	if err := c.get(ctx, "getAlertDetails", url.Values{"alert_id": {strconv.FormatInt(id, 10)}}, &details); err != nil {
		return Alert{}, err
	}
	a := Alert{ID: id, Fields: FieldsOf(details)}
	if _, has := a.Fields["signature"]; !has {
		return Alert{}, c.notGrazeError(fmt.Sprintf("its alert %d has no signature", id))
	}
	return a, nil
}

func (c *Client) get(ctx context.Context, endpoint string, query url.Values, into any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	target := c.cfg.URL.JoinPath("graze", "v1", endpoint)
	target.RawQuery = query.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return c.unreachableError(err)
	}
	req.SetBasicAuth(c.cfg.User, c.cfg.Password)

	res, err := netfault.RoundTrip(c.transport, req) // follows no redirect, which could send the password elsewhere
	if err != nil {
		return c.unreachableError(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxResponseBytes+1))
	switch {
	case err != nil:
		return c.unreachableError(err)
	case res.StatusCode != http.StatusOK:
		return c.rejectionError(endpoint, res.StatusCode, body)
	case len(body) > maxResponseBytes:
		return c.notGrazeError("its response is larger than " + human.Size(maxResponseBytes))
	case json.Unmarshal(body, into) != nil:
		return c.notGrazeError("its response is not the expected JSON; a wrong path gets the login page")
	}
	return nil
}

func (c *Client) unreachableError(err error) *Error {
	return &Error{
		Summary: fmt.Sprintf("Graze at %s is unreachable: %s", c.cfg.URL, c.Redact(err.Error())),
		Remedy:  "check the address in --moogsoft; if the certificate is not trusted, --moogsoft-ca FILE names it or its CA certificate",
	}
}

func (c *Client) notGrazeError(reason string) *Error {
	return &Error{Summary: fmt.Sprintf("%s is not Moogsoft's Graze API: %s", c.cfg.URL, reason),
		Remedy: "--moogsoft takes the address of Moogsoft's web interface, not of a LAM"}
}

func (c *Client) rejectionError(endpoint string, status int, body []byte) *Error {
	response := "HTTP " + strconv.Itoa(status)
	body = bytes.TrimSpace(body)
	if len(body) > 0 && body[0] != '<' {
		response += ": " + c.Redact(string(body))
	}
	switch {
	case status == http.StatusUnauthorized:
		return &Error{Summary: fmt.Sprintf("authentication of %s at Graze failed (%s)", c.cfg.User, response),
			Remedy: "check --moogsoft-user and the password; the user needs the role Grazer"}
	case status == http.StatusForbidden:
		return &Error{
			Summary: fmt.Sprintf("%s may not use Graze (%s)", c.cfg.User, response),
			Remedy:  "give that user the role Grazer in Moogsoft",
		}
	case status == http.StatusProxyAuthRequired:
		return &Error{
			Summary: fmt.Sprintf("the proxy rejects the request to Graze (%s)", response),
			Remedy:  "check the LAM's ProxyUsername and ProxyPassword",
		}
	case status < http.StatusBadRequest || status == http.StatusNotFound || status == http.StatusMethodNotAllowed:
		return c.notGrazeError(endpoint + " gets " + response)
	case status == http.StatusBadRequest:
		return &Error{Summary: fmt.Sprintf("Graze rejects %s (%s)", endpoint, response), rejected: true,
			Remedy: "if it rejects the filter, give simulate another one with --moogsoft-filter"}
	}
	return &Error{Summary: fmt.Sprintf("Graze fails at %s (%s)", endpoint, response), rejected: true,
		Remedy: "try again later, or look at the log of Moogsoft's Tomcat"}
}
