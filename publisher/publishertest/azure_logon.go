package publishertest

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// azureScope is the scope for which tokens are requested. It is also accepted with a double slash
// before ".default".
const azureScope = "https://monitor.azure.com/.default"

// serveOther serves the logon server, which shares the workspace's address.
func (a *AzureWorkspace) serveOther(w http.ResponseWriter, r *http.Request) bool {
	root := "/" + a.opts.TenantID
	isTenantMetadata := r.URL.Path == root+"/v2.0/.well-known/openid-configuration"
	if !isTenantMetadata && !strings.HasSuffix(r.URL.Path, "/oauth2/v2.0/token") &&
		!strings.HasSuffix(r.URL.Path, "/openid-configuration") {
		return false
	}

	faults := a.currentFaults()
	w.Header().Set("Date", time.Now().Add(faults.ClockAhead).UTC().Format(http.TimeFormat))
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	tenantURL := "https://" + r.Host + root
	switch {
	case faults.LogOnStatus != 0:
		w.WriteHeader(faults.LogOnStatus)
	case isTenantMetadata:
		json.NewEncoder(w).Encode(map[string]any{
			"issuer":                 tenantURL + "/v2.0",
			"token_endpoint":         tenantURL + "/oauth2/v2.0/token",
			"authorization_endpoint": tenantURL + "/oauth2/v2.0/authorize",
		})
	case r.URL.Path != root+"/oauth2/v2.0/token":
		rejectLogOn(w, http.StatusBadRequest, "invalid_tenant", "AADSTS90002: Tenant '"+strings.Split(r.URL.Path, "/")[1]+
			"' not found. Check to make sure you have the correct tenant ID.")
	default:
		a.logOn(w, r, tenantURL+"/oauth2/v2.0/token", time.Now().Add(faults.ClockAhead))
	}
	return true
}

func (a *AzureWorkspace) logOn(w http.ResponseWriter, r *http.Request, audience string, now time.Time) {
	r.Body = http.MaxBytesReader(w, r.Body, 64<<10)
	_ = r.ParseForm() // missing fields are rejected below
	credentialError := ""
	switch {
	case r.PostForm.Get("client_id") != a.opts.ClientID:
		rejectLogOn(w, http.StatusBadRequest, "unauthorized_client", "AADSTS700016: Application with identifier '"+
			r.PostForm.Get("client_id")+"' was not found in the directory.")
		return
	case !strings.HasPrefix(strings.Replace(r.PostForm.Get("scope"), "com//", "com/", 1), azureScope):
		rejectLogOn(w, http.StatusBadRequest, "invalid_scope",
			"AADSTS1002012: The provided value for scope "+r.PostForm.Get("scope")+" is not valid.")
		return
	case r.PostForm.Get("client_assertion") != "":
		credentialError = a.checkAssertion(r.PostForm.Get("client_assertion"), audience, now)
	case a.opts.Secret == "" || r.PostForm.Get("client_secret") != a.opts.Secret:
		credentialError = "AADSTS7000215: Invalid client secret provided. " +
			"Ensure the secret being sent in the request is the client secret value, " +
			"not the client secret ID, for a secret added to app '" +
			a.opts.ClientID + "'."
	}
	if credentialError != "" {
		rejectLogOn(w, http.StatusUnauthorized, "invalid_client", credentialError)
		return
	}
	json.NewEncoder(w).Encode(map[string]any{
		"token_type":   "Bearer",
		"expires_in":   int(a.opts.TokenLife.Seconds()),
		"access_token": a.issueToken(),
	})
}

func rejectLogOn(w http.ResponseWriter, status int, code, text string) {
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(map[string]any{
		"error":             code,
		"error_description": text + " Trace ID: 0 Correlation ID: 0 Timestamp: 2026-01-02 03:04:05Z",
	})
}

// azureClockTolerance is by how much the client's clock may differ from the logon server's.
const azureClockTolerance = 5 * time.Minute

// unknownCertificateError is the logon server's message for a certificate that is not registered
// for the application.
const unknownCertificateError = "AADSTS700027: The certificate with identifier used to sign the client assertion is not registered on application."

// checkAssertion verifies a JWT that is signed with the application's certificate. It returns the
// logon server's error message, or "" if the JWT is valid.
func (a *AzureWorkspace) checkAssertion(jwt, audience string, now time.Time) string {
	parts := strings.Split(jwt, ".")
	if len(parts) != 3 || a.opts.Key == nil {
		return unknownCertificateError
	}
	signature, _ := base64.RawURLEncoding.DecodeString(parts[2])
	sum := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	if err := rsa.VerifyPSS(a.opts.Key, crypto.SHA256, sum[:], signature, nil); err != nil {
		return unknownCertificateError
	}

	text, _ := base64.RawURLEncoding.DecodeString(parts[1])
	var claims struct {
		Aud, Iss, Sub string
		Nbf, Exp      int64
	}
	if err := json.Unmarshal(text, &claims); err != nil || claims.Aud != audience || claims.Iss != a.opts.ClientID ||
		claims.Sub != a.opts.ClientID {
		return "AADSTS50027: JWT token is invalid or malformed."
	}
	if now.Add(azureClockTolerance).Before(time.Unix(claims.Nbf, 0)) ||
		now.Add(-azureClockTolerance).After(time.Unix(claims.Exp, 0)) {
		return "AADSTS700024: Client assertion is not within its valid time range."
	}
	return ""
}

// IdentityTransport returns the managed identity service of an Azure virtual machine. It responds
// within the process, and opens no connection.
func (a *AzureWorkspace) IdentityTransport() http.RoundTripper { return identityService{a} }

type identityService struct{ workspace *AzureWorkspace }

func (s identityService) RoundTrip(r *http.Request) (*http.Response, error) {
	response := map[string]any{}
	status := http.StatusOK
	switch q := r.URL.Query(); {
	case r.Header.Get("Metadata") != "true" || q.Get("resource") != strings.TrimSuffix(azureScope, "/.default"):
		response["error"] = "invalid_request"
		status = http.StatusBadRequest
	case s.workspace.currentFaults().NoIdentity:
		response["error"] = "invalid_request"
		response["error_description"] = "Identity not found"
		status = http.StatusBadRequest
	default:
		life := int64(s.workspace.opts.TokenLife.Seconds())
		response = map[string]any{"access_token": s.workspace.issueToken(), "expires_in": strconv.FormatInt(life, 10),
			"expires_on": strconv.FormatInt(time.Now().Unix()+life, 10), "resource": q.Get("resource"), "token_type": "Bearer"}
	}

	body, err := json.Marshal(response)
	return &http.Response{
		Status:        http.StatusText(status),
		StatusCode:    status,
		Proto:         "HTTP/1.1",
		ProtoMajor:    1,
		ProtoMinor:    1,
		Request:       r,
		Header:        http.Header{"Content-Type": {"application/json"}},
		Body:          io.NopCloser(bytes.NewReader(body)),
		ContentLength: int64(len(body)),
	}, err
}
