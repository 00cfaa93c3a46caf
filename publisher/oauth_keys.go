package publisher

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// The keys for logging on with a client's credentials. ClientSecret goes to the server that
// TokenURL or Authority names, and the account is ClientID within TenantID.
var (
	TokenURL     = Key{Name: "TokenUrl", Form: FormURL, Accepted: "the address of the token endpoint"}
	ClientID     = Key{Name: "ClientId", MaxBytes: 100, Accepted: "the client's id", Label: "Client ID"}
	ClientSecret = Key{Name: "ClientSecret", Form: FormPassword, Label: "Client Secret"}
	Authority    = Key{Name: "Authority", Form: FormURL}
	TenantID     = Key{Name: "TenantId", MaxBytes: 256, Accepted: "the tenant's id or one of its domains"}

	scope    = Key{Name: "Scope", MaxBytes: 1024}
	audience = Key{Name: "Audience", MaxBytes: 1024}
	resource = Key{Name: "Resource", MaxBytes: 1024}

	// OAuthKeys are the keys of a type that calls CheckOAuth and WithOAuth.
	OAuthKeys = []Key{TokenURL, ClientID, ClientSecret, scope, audience, resource}
)

// UsesOAuth reports whether the entry sets any of OAuthKeys.
func (e Entry) UsesOAuth() bool { return slices.ContainsFunc(OAuthKeys, e.Has) }

// CheckOAuth checks OAuthKeys, if any of them is set. needsURL means that TokenUrl has no default.
func (c *Checker) CheckOAuth(needsURL bool) {
	if !c.UsesOAuth() {
		return
	}

	const missing = "is missing: OAuth2 needs it"
	if needsURL {
		c.Require(TokenURL, missing)
	}
	c.Require(ClientID, missing)
	c.Require(ClientSecret, missing)

	if IsUnencrypted(c.Text(TokenURL)) {
		c.Warn(TokenURL.Name, "is not encrypted: others on the network can read the secret and the token")
	}
	isAuthorization := func(name string) bool { return strings.EqualFold(name, "Authorization") }
	if c.Has(Username) || slices.ContainsFunc(slices.Collect(maps.Keys(c.Members(Headers))), isAuthorization) {
		c.Fault(ClientID.Name, "", "logs on with OAuth2, whose token needs the header Authorization: remove Username, or that header")
	}
}

// WithOAuth completes oauth with the entry's client credentials. It returns oauth.Kind alone if the
// entry has none. The entry's TokenUrl overrides the default in oauth.
func (e Entry) WithOAuth(oauth OAuth2) Kind {
	if !e.UsesOAuth() {
		return oauth.Kind
	}
	oauth.TokenURL = cmp.Or(e.Text(TokenURL), oauth.TokenURL)
	oauth.ClientID = e.Text(ClientID)
	oauth.ClientSecret = e.Text(ClientSecret)
	oauth.Scope = e.Text(scope)
	oauth.Audience = e.Text(audience)
	oauth.Resource = e.Text(resource)
	return oauth
}
