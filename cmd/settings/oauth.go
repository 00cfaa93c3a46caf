package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"scomconnector/publisher"
)

func (e *DestinationEntry) clientIDKey() key { return textKey("ClientId", &e.ClientId, 100) }

func (e *DestinationEntry) clientSecretKey() key {
	return secretKey("ClientSecret", &e.ClientSecret)
}

// oauthKeys returns the keys for OAuth2's client credentials flow.
func (e *DestinationEntry) oauthKeys() []key {
	return []key{
		linkKey("TokenUrl", &e.TokenUrl), e.clientIDKey(), e.clientSecretKey(), textKey("Scope", &e.Scope, 1024),
		textKey("Audience", &e.Audience, 1024), textKey("Resource", &e.Resource, 1024),
	}
}

func (e *DestinationEntry) usesOAuth() bool {
	return e.TokenUrl != "" || e.ClientId != "" || !e.ClientSecret.IsZero() || e.Scope != "" || e.Audience != "" ||
		e.Resource != ""
}

// checkOAuth checks the OAuth2 keys, if any of them is set. needsURL means that TokenUrl has no
// default.
func (e *DestinationEntry) checkOAuth(r *reader, path string, needsURL bool) {
	if !e.usesOAuth() {
		return
	}

	require := func(key, accepted string, isSet bool) {
		if !isSet && !r.hasFault(path+"."+key) {
			r.addFault(path+"."+key, accepted, "is missing: OAuth2 needs it")
		}
	}
	require("TokenUrl", "the address of the token endpoint", e.TokenUrl != "" || !needsURL)
	require("ClientId", "the client's id", e.ClientId != "")
	require("ClientSecret", AcceptedSecretForms, !e.ClientSecret.IsZero())

	if strings.HasPrefix(e.TokenUrl, "http://") && !isLoopbackLink(e.TokenUrl) {
		r.warn(path+".TokenUrl", "is not encrypted: others on the network can read the secret and the token")
	}
	isAuthorization := func(name string) bool { return strings.EqualFold(name, "Authorization") }
	if e.Username != "" || slices.ContainsFunc(slices.Collect(maps.Keys(e.Headers)), isAuthorization) {
		r.addFault(path+".ClientId", "",
			"logs on with OAuth2, whose token needs the header Authorization: remove Username, or that header")
	}
}

// withOAuth wraps oauth.Kind in OAuth2 if the entry has client credentials, and otherwise returns
// oauth.Kind itself. The entry's TokenUrl overrides the default in oauth.
func (e *DestinationEntry) withOAuth(oauth publisher.OAuth2) (publisher.Kind, error) {
	if !e.usesOAuth() {
		return oauth.Kind, nil
	}
	secret, err := e.ClientSecret.Resolve()
	if err != nil {
		return nil, fmt.Errorf("its ClientSecret: %w", err)
	}
	oauth.TokenURL = cmp.Or(e.TokenUrl, oauth.TokenURL)
	oauth.ClientID = e.ClientId
	oauth.ClientSecret = secret
	oauth.Scope = e.Scope
	oauth.Audience = e.Audience
	oauth.Resource = e.Resource
	return oauth, nil
}
