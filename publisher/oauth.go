package publisher

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/redact"
)

// The causes of a failed OAuth2 logon.
const (
	CauseOAuthClient alert.Cause = "OAuth2: client"
	CauseOAuthServer alert.Cause = "OAuth2: server"
	CauseOAuthToken  alert.Cause = "OAuth2: token"
)

// renewalMargin is how long before its expiry a token is renewed, but at most half of its lifetime.
const renewalMargin = 5 * time.Minute

// minRenewalInterval is the minimum time between two renewals that are caused by failures other
// than 401. Such failures seldom concern the token.
const minRenewalInterval = time.Minute

// clientAuth is one method of sending the client ID and secret to the token endpoint.
type clientAuth struct {
	style     oauth2.AuthStyle
	unencoded bool // for servers that do not decode the percent-encoding that RFC 6749 requires in Basic credentials
}

// OAuth2 wraps a Kind, and adds a bearer token to its requests. It gets the token with the client
// credentials grant.
type OAuth2 struct {
	Kind
	TokenURL               string // a full URL, or a path on the destination's server
	ClientID, ClientSecret string
	Scope                  string // separated by spaces; may be empty
	Audience, Resource     string // further fields of the token request; may be empty
	// CredentialsInForm sends the ID and the secret as form fields. Otherwise Basic credentials are
	// tried first, and the method that works is kept.
	CredentialsInForm bool
}

// Open implements Kind.
func (o OAuth2) Open(cfg SessionConfig) (Session, error) {
	tokenURL, err := cfg.URL.Parse(o.TokenURL)
	if err != nil {
		return nil, errors.New("TokenUrl is not a URL")
	}
	s := &oauthSession{
		client: clientcredentials.Config{
			TokenURL:     tokenURL.String(),
			ClientID:     o.ClientID,
			ClientSecret: o.ClientSecret,
			Scopes:       strings.Fields(o.Scope),
		},
		tokenURL:  tokenURL,
		transport: cfg.NewTransport(tokenURL.Hostname()),
		secrets:   cfg.Secrets,
		auths:     o.clientAuths(),
	}
	s.client.EndpointParams = url.Values{"audience": {o.Audience}, "resource": {o.Resource}}
	maps.DeleteFunc(s.client.EndpointParams, func(_ string, values []string) bool { return values[0] == "" })
	s.Session, err = o.Kind.Open(cfg)
	return s, err
}

func (o OAuth2) clientAuths() []clientAuth {
	if o.CredentialsInForm {
		return []clientAuth{{style: oauth2.AuthStyleInParams}}
	}
	auths := []clientAuth{{style: oauth2.AuthStyleInHeader}, {style: oauth2.AuthStyleInParams}}
	if credentials := o.ClientID + o.ClientSecret; url.QueryEscape(credentials) != credentials {
		auths = append(auths, clientAuth{style: oauth2.AuthStyleInHeader, unencoded: true})
	}
	return auths
}

// oauthSession is the Session of OAuth2. It caches the token itself, because the library's cache
// cannot be invalidated after a rejection, and drops a token that is still usable.
type oauthSession struct {
	Session
	client                 clientcredentials.Config
	tokenURL               *url.URL
	transport              *Transport
	secrets                redact.Set
	auths                  []clientAuth // the methods to try, in order; after a logon, only the method that worked
	currentAuth            clientAuth   // method of the token request in progress
	token                  Token
	previousToken          string    // a response may still quote it
	wasRejected            bool      // the last response was 401
	lastSpeculativeRenewal time.Time // when a failure other than 401 last caused a renewal
}

func (s *oauthSession) Sign(ctx context.Context, h http.Header) error {
	if err := s.Session.Sign(ctx, h); err != nil {
		return err
	}
	return s.token.Sign(h, func() (Token, error) {
		s.previousToken = cmp.Or(s.token.Value, s.previousToken)
		return s.logOn(ctx)
	})
}

func (s *oauthSession) Secrets() []string {
	basic := base64.StdEncoding.EncodeToString(
		[]byte(url.QueryEscape(s.client.ClientID) + ":" + url.QueryEscape(s.client.ClientSecret)))
	unencoded := base64.StdEncoding.EncodeToString([]byte(s.client.ClientID + ":" + s.client.ClientSecret))
	return append([]string{s.client.ClientSecret, basic, unencoded, s.token.Value, s.previousToken},
		s.Session.Secrets()...)
}

// Classify interprets a response, and arranges for a rejected token to be replaced. Only the first
// of several consecutive rejections is retried at once.
func (s *oauthSession) Classify(res Response) Classification {
	class := s.Session.Classify(res)
	wasRejected := s.wasRejected
	// If an overlapping request has replaced the token meanwhile, the new token is not at fault.
	if res.DeniesAccess() && res.request != nil && res.request.Header.Get("Authorization") != "Bearer "+s.token.Value {
		class.CredentialsExpired = true
		return class
	}

	forbidden := res.Status == http.StatusForbidden
	// A token with an unknown lifetime may have expired, and some receivers respond to that with a
	// redirect or a 500. A token with a known lifetime is kept after such a response, because there
	// can be a quota on new tokens.
	mayHaveExpired := s.token.ExpiresAt.IsZero() && res.Status != http.StatusUnauthorized &&
		res.Status != http.StatusTooManyRequests
	shouldRenew := forbidden || mayHaveExpired
	if shouldRenew && !class.Accepted && time.Since(s.lastSpeculativeRenewal) >= minRenewalInterval {
		s.lastSpeculativeRenewal = time.Now()
		class.CredentialsExpired = forbidden
		// The token may well be valid, so keep using it if the logon fails.
		s.token.RenewAt = s.lastSpeculativeRenewal
		s.token.ExpiresAt = cmp.Or(s.token.ExpiresAt, s.lastSpeculativeRenewal.Add(24*time.Hour))
	}

	s.wasRejected = res.Status == http.StatusUnauthorized && !class.Accepted
	if !s.wasRejected {
		return class
	}
	s.previousToken = s.token.Value
	s.token = Token{}
	return Classification{
		CredentialsExpired: !wasRejected,
		RejectsAll:         true,
		Summary:            "does not accept the access token",
		Cause:              CauseOAuthToken,
	}
}

// RoundTrip sends the oauth2 library's requests. It reads the body itself, because the library
// would turn a timeout or a broken connection into an untyped error.
func (s *oauthSession) RoundTrip(req *http.Request) (*http.Response, error) {
	if s.currentAuth.unencoded {
		req = req.Clone(req.Context())
		req.SetBasicAuth(s.client.ClientID, s.client.ClientSecret)
	}
	res, err := netfault.RoundTrip(s.transport, req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, 1<<20)) // the library's own limit
	if err != nil {
		return nil, err
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
	return res, nil
}

// requestToken tries each method of client authentication until one works. It stops early if the
// scope or the target is rejected.
func (s *oauthSession) requestToken(ctx context.Context) (*oauth2.Token, error) {
	var failure error
	for _, auth := range s.auths {
		s.currentAuth = auth
		s.client.AuthStyle = auth.style
		token, err := s.client.Token(ctx)
		if err == nil {
			s.auths = []clientAuth{auth}
			return token, nil
		}
		rejection, isRejection := errors.AsType[*oauth2.RetrieveError](err)
		if isRejection && (rejection.ErrorCode == "invalid_scope" || rejection.ErrorCode == "invalid_target") {
			return nil, err
		}
		if failure == nil || !auth.unencoded { // the unencoded method is only a guess, so prefer another method's error
			failure = err
		}
	}
	return nil, failure
}

func (s *oauthSession) logOn(ctx context.Context) (Token, error) {
	defer s.transport.CloseIdleConnections()
	// Do not follow redirects, which would send the secret to an address that is not in the
	// settings.
	client := &http.Client{
		Transport:     s,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	issued, err := s.requestToken(context.WithValue(ctx, oauth2.HTTPClient, client))
	if netErr, ok := errors.AsType[*url.Error](err); ok {
		out := explainNetworkError(netErr.Err, s.transport.TLSHandshakeTimeout)
		if out.label == labelTLS || out.status != 0 { // the remedy for the destination's own TLS or proxy settings applies
			return Token{}, netErr.Err
		}
		return Token{}, &SignError{
			Summary:   "cannot log on: the server in TokenUrl " + out.summary,
			Cause:     CauseOAuthServer,
			Err:       out.err,
			Transient: true,
		}
	}
	if rejection, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return Token{}, s.explainRejection(rejection)
	}
	// Do not show the response: it may hold a token that cannot be redacted.
	if err != nil || !httpguts.ValidHeaderFieldValue(issued.AccessToken) {
		return Token{}, &SignError{Summary: "cannot log on: TokenUrl responds without a token", Cause: CauseOAuthServer}
	}

	token := Token{Value: issued.AccessToken, ExpiresAt: issued.Expiry}
	if !token.ExpiresAt.IsZero() {
		token.RenewAt = token.ExpiresAt.Add(-min(renewalMargin, time.Until(token.ExpiresAt)/2))
	}
	return token, nil
}

// explainRejection describes an error response of the token endpoint.
func (s *oauthSession) explainRejection(rejection *oauth2.RetrieveError) *SignError {
	status := rejection.Response.StatusCode
	signErr := &SignError{Cause: CauseOAuthServer}
	switch {
	case status >= 500, status == http.StatusTooManyRequests:
		signErr.Summary = "the token endpoint is unavailable"
		signErr.Transient = true
		signErr.retryAfter = parseRetryAfter(rejection.Response.Header, time.Now())
	case rejection.ErrorCode != "", status == http.StatusUnauthorized:
		signErr.Summary = "the client is rejected"
		signErr.Cause = CauseOAuthClient
		signErr.IsRejected = true
	default:
		signErr.Summary = "TokenUrl returns no token"
	}
	signErr.Summary = "cannot log on: " + signErr.Summary + " (HTTP " + statusText(status) + ")"
	if rejection.ErrorCode != "" {
		// Redact first, because clipping could leave part of a secret.
		message := s.secrets.With(s.Secrets()...).Hide(rejection.ErrorCode + " " + rejection.ErrorDescription)
		signErr.Err = errors.New(human.Clip(strings.Join(strings.Fields(message), " "), maxQuoteBytes))
	}
	return signErr
}
