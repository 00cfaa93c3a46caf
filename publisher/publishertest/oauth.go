package publishertest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

// OAuth simulates a server that issues tokens for client credentials (RFC 6749, 4.4), in front of a
// receiver that requires them. Its errors quote the request's secrets, as careless servers do. It
// is safe for concurrent use.
type OAuth struct {
	Path               string // of the token endpoint
	ClientID, Secret   string
	Scope              string        // the request's scope must equal this
	Audience, Resource string        // the request's audience and resource must equal these
	UnencodedBasic     bool          // do not URL-decode Basic credentials, contrary to the RFC
	RespondsForbidden  bool          // reject an invalid token with 403 instead of 401
	CredentialsInForm  bool          // accept id and secret only as form fields, instead of only as Basic credentials
	TokenLife          time.Duration // if 0, no expiry is stated, and a token lasts until it is revoked

	mu         sync.Mutex // guards the fields below
	failStatus int
	issued     int
	tokens     map[string]time.Time // when each was issued
}

// SetFailStatus makes the token endpoint respond with this status. 0 restores normal operation.
func (o *OAuth) SetFailStatus(status int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failStatus = status
}

// RevokeTokens invalidates all tokens issued so far.
func (o *OAuth) RevokeTokens() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.tokens = nil
}

// IssuedCount returns how many tokens have been issued. Each begins with "simulated-token-".
func (o *OAuth) IssuedCount() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.issued
}

// RequireOAuth makes the receiver require tokens from o. Call it before Serve.
func (recv *Receiver) RequireOAuth(o *OAuth) { recv.server.Handler = o.Guard(recv) }

// Guard serves the token endpoint, and passes other requests on if they have a valid token.
func (o *OAuth) Guard(receiver http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := http.StatusUnauthorized
		response := oauthError("invalid_token", r.Header.Get("Authorization"))
		if r.URL.Path == o.Path {
			status, response = o.grantToken(r)
		} else if o.hasValidToken(r) {
			receiver.ServeHTTP(w, r)
			return
		} else if o.RespondsForbidden {
			status = http.StatusForbidden
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(response)
	})
}

func oauthError(code, sent string) map[string]any {
	return map[string]any{"error": code, "error_description": "not accepted: " + sent}
}

func (o *OAuth) hasValidToken(r *http.Request) bool {
	token, isBearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	o.mu.Lock()
	defer o.mu.Unlock()
	issued, known := o.tokens[token]
	isUnexpired := o.TokenLife == 0 || time.Since(issued) < o.TokenLife
	return isBearer && known && isUnexpired
}

func (o *OAuth) grantToken(r *http.Request) (status int, response map[string]any) {
	id := r.PostFormValue("client_id")
	secret := r.PostFormValue("client_secret")
	sent := r.Header.Get("Authorization") + " " + secret
	if o.UnencodedBasic {
		id, secret, _ = r.BasicAuth()
	} else if !o.CredentialsInForm {
		user, password, _ := r.BasicAuth()
		id, _ = url.QueryUnescape(user)
		secret, _ = url.QueryUnescape(password)
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.failStatus != 0:
		return o.failStatus, map[string]any{}
	case r.Method != http.MethodPost || r.PostFormValue("grant_type") != "client_credentials":
		return http.StatusBadRequest, oauthError("unsupported_grant_type", r.PostFormValue("grant_type"))
	case id != o.ClientID || secret != o.Secret:
		return http.StatusUnauthorized, oauthError("invalid_client", sent)
	case r.PostFormValue("scope") != o.Scope:
		return http.StatusBadRequest, oauthError("invalid_scope", r.PostFormValue("scope"))
	case r.PostFormValue("audience") != o.Audience, r.PostFormValue("resource") != o.Resource:
		return http.StatusBadRequest, oauthError("invalid_target", r.PostFormValue("audience")+r.PostFormValue("resource"))
	}

	o.issued++
	token := fmt.Sprintf("simulated-token-%06d", o.issued)
	if o.tokens == nil {
		o.tokens = map[string]time.Time{}
	}
	o.tokens[token] = time.Now()
	response = map[string]any{"access_token": token, "token_type": "Bearer"}
	if o.TokenLife > 0 {
		response["expires_in"] = int(o.TokenLife.Seconds())
	}
	return http.StatusOK, response
}
