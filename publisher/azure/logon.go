package azure

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	azcloud "github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/netfault"
	"scomconnector/publisher"
)

// logOn makes one attempt to get a token. The retries and the cache of Microsoft's library are not
// used, because only the caller can decide whether a retry is worth its time, and because the
// certificate may have been renewed.
func (s *session) logOn(ctx context.Context) (publisher.Token, error) {
	recorder := &responseRecorder{next: s.cfg.IdentityTransport}
	if recorder.next == nil {
		// The identity service is never behind a proxy.
		recorder.next = &http.Transport{DialContext: s.sessionConfig.Dial, DisableKeepAlives: true}
		if !s.cfg.ManagedIdentity {
			u, err := url.Parse(s.cloud.authority)
			if err != nil {
				return publisher.Token{}, &publisher.SignError{
					Summary: "the token endpoint's address is not a URL",
					Cause:   CauseLogOn,
				}
			}
			t := s.sessionConfig.NewTransport(u.Hostname())
			defer t.CloseIdleConnections()
			recorder.next = t
		}
	}

	credential, err := s.newCredential(recorder)
	if err != nil {
		return publisher.Token{}, &publisher.SignError{Summary: "cannot log on: " + err.Error(), Cause: CauseLogOn}
	}
	// Claims make a managed identity bypass the library's cache, which would return a rejected
	// token again.
	options := policy.TokenRequestOptions{Scopes: []string{s.cloud.scope}}
	if s.cfg.ManagedIdentity {
		options.Claims = "{}"
	}

	now := time.Now()
	issued, err := credential.GetToken(ctx, options)
	if err != nil {
		return publisher.Token{}, s.explainLogOnFailure(recorder, err)
	}
	s.tokenRequestedAt = now
	token := publisher.Token{
		Value:     issued.Token,
		ExpiresAt: issued.ExpiresOn,
		RenewAt:   issued.ExpiresOn.Add(-renewalMargin),
	}
	if refreshOn := issued.RefreshOn; !refreshOn.IsZero() && refreshOn.Before(token.RenewAt) {
		token.RenewAt = refreshOn
	}
	return token, nil
}

// newCredential returns the configured kind of credential, without connecting.
func (s *session) newCredential(recorder *responseRecorder) (azcore.TokenCredential, error) {
	options := azcore.ClientOptions{
		Cloud:     azcloud.Configuration{ActiveDirectoryAuthorityHost: s.cloud.authority},
		Retry:     policy.RetryOptions{MaxRetries: -1},
		Telemetry: policy.TelemetryOptions{Disabled: true},
		Transport: &http.Client{
			Transport:     recorder,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
	switch c := s.cfg; {
	case c.ManagedIdentity:
		o := &azidentity.ManagedIdentityCredentialOptions{ClientOptions: options}
		if c.ClientID != "" {
			o.ID = azidentity.ClientID(c.ClientID)
		}
		return azidentity.NewManagedIdentityCredential(o)
	case c.ClientCertFile != "":
		certs, key, err := LoadCertificate(c.ClientCertFile)
		if err != nil {
			return nil, fmt.Errorf("ClientCertFile: %w", err)
		}
		// Instance discovery is not needed, because the settings determine the logon server.
		return azidentity.NewClientCertificateCredential(c.TenantID, c.ClientID, certs, key,
			&azidentity.ClientCertificateCredentialOptions{
				ClientOptions:            options,
				DisableInstanceDiscovery: true,
				SendCertificateChain:     true,
			})
	default:
		return azidentity.NewClientSecretCredential(c.TenantID, c.ClientID, c.ClientSecret,
			&azidentity.ClientSecretCredentialOptions{ClientOptions: options, DisableInstanceDiscovery: true})
	}
}

// LoadCertificate reads the certificate and key with which an application logs on. The key's own
// certificate is first in chain.
func LoadCertificate(path string) (chain []*x509.Certificate, key *rsa.PrivateKey, err error) {
	data, err := certfile.Read(path)
	if err != nil {
		return nil, nil, err
	}
	chain, anyKey, err := azidentity.ParseCertificates(data, nil)
	if key, isRSA := anyKey.(*rsa.PrivateKey); isRSA {
		if i := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return key.PublicKey.Equal(c.PublicKey) }); i >= 0 {
			return slices.Concat(chain[i:i+1], chain[:i], chain[i+1:]), key, nil
		}
	}
	err = cmp.Or(err, errors.New("it has no RSA key that belongs to a certificate in it"))
	return nil, nil, fmt.Errorf("%s cannot be used: %w; it must be PEM with certificate and RSA key, "+
		"or PFX without a password in the legacy format (openssl pkcs12 -legacy)", path, err)
}

// responseRecorder records the outcome of the last request, because the library's errors contain it
// only as text.
type responseRecorder struct {
	next   http.RoundTripper
	err    error
	status int
	header http.Header
	body   []byte
}

// maxResponseBytes limits how much of a logon server's response is read.
const maxResponseBytes = 1 << 20

func (r *responseRecorder) RoundTrip(req *http.Request) (*http.Response, error) {
	r.err = nil
	r.status = 0
	r.header = nil
	r.body = nil
	res, err := netfault.RoundTrip(r.next, req)
	if err != nil {
		r.err = err
		return nil, err
	}
	defer res.Body.Close()
	r.body, r.err = io.ReadAll(io.LimitReader(res.Body, maxResponseBytes))
	if r.err != nil {
		return nil, r.err
	}
	r.status = res.StatusCode
	r.header = res.Header
	res.Body = io.NopCloser(bytes.NewReader(r.body))
	return res, nil
}

// maxClockSkew is how far the clocks may differ for a logon with a certificate, which includes the
// time.
const maxClockSkew = 4 * time.Minute

// explainLogOnFailure returns the reason why there is no token, worded for an operator.
func (s *session) explainLogOnFailure(last *responseRecorder, err error) error {
	if last.err != nil && !s.cfg.ManagedIdentity {
		return last.err // package publisher explains network errors
	}
	serverErr := errors.New(s.errorMessage(last.body, err))
	date, dateErr := http.ParseTime(last.header.Get("Date"))
	switch skew := time.Until(date).Abs(); {
	case s.cfg.ClientCertFile != "" && dateErr == nil && skew > maxClockSkew:
		return &publisher.SignError{
			Summary: fmt.Sprintf("cannot log on: this machine's clock is off by %v", skew.Round(time.Minute)),
			Cause:   alert.CauseKerberosClock,
			Err:     serverErr,
		}
	case s.cfg.ManagedIdentity:
		return &publisher.SignError{
			Summary: "this machine's managed identity provides no token",
			Cause:   CauseManagedIdentity,
			Err:     serverErr,
		}
	case last.status >= 500 || last.status == http.StatusTooManyRequests:
		return &publisher.SignError{
			Summary:   fmt.Sprintf("cannot log on: the token endpoint is unavailable (HTTP %d)", last.status),
			Transient: true,
			Err:       serverErr,
		}
	}
	return &publisher.SignError{Summary: "cannot log on", Cause: CauseLogOn, Err: serverErr, IsRejected: true}
}

// errorMessage returns the first line of the logon server's error message, with secrets redacted.
// The rest holds only trace IDs for Microsoft's support.
func (s *session) errorMessage(body []byte, err error) string {
	var response struct {
		Error       string `json:"error"`
		Description string `json:"error_description"`
	}
	if json.Unmarshal(body, &response) != nil {
		response.Error = ""
	}
	text := cmp.Or(response.Description, response.Error, err.Error())
	// Redact first, because cutting could leave the start of a secret.
	text = s.sessionConfig.Secrets.With(s.Secrets()...).Hide(text)
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	line, _, _ = strings.Cut(line, " Trace ID:")
	return strings.TrimSpace(line)
}
