package sdk

import (
	"cmp"
	"encoding/base64"
	"net/http"
	"strings"
	"time"

	"scomconnector/poller/scom/rest"
)

// authenticate logs on to SCOM with the credentials in the request, and sets a session cookie, as
// SCOM's web console does.
func (g *Gateway) authenticate(w http.ResponseWriter, r *request) {
	var encoded string
	if !decodeBody(w, r, &encoded) {
		return
	}
	text, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		writeError(w, http.StatusBadRequest, "The request is invalid: it is no base64.")
		return
	}
	c, ok := parseCredentials(string(text))
	switch {
	case !ok:
		writeError(w, http.StatusBadRequest, `The request is invalid: (Network):DOMAIN\user:password is expected.`)
		return
	case c.useCurrentUser && !g.cfg.AllowCurrentUser:
		// The message must not sound like a rejected password. The client recognises such words,
		// and would then pause the account's log-ons to avoid a lockout.
		writeError(w, http.StatusUnsupportedMediaType,
			`This gateway needs the account itself, not a Windows handshake: set "Auth" of this server to network, without WinAuthOverride.`)
		return
	}

	switch {
	case r.Header.Get(rest.HeaderListings) != "":
		c.purpose = forListings
	case r.Header.Get(rest.HeaderEvents) != "":
		c.purpose = forEvents
	case r.Header.Get(rest.HeaderComputers) != "":
		c.purpose = forComputers
	}
	c.language = cmp.Or(r.Header.Get(rest.HeaderLanguage), rest.DefaultLanguage)
	if !rest.IsLanguage(c.language) {
		writeError(w, http.StatusBadRequest, "The request is invalid: a language has three capitals, such as DEU.")
		return
	}

	conn, err := g.logOn(r.Context(), c)
	if err != nil {
		g.writeErrorResponse(w, logOnErrorResponse(err))
		return
	}

	cookie, expires := g.newSession(g.accountKeyFor(c))
	http.SetCookie(w, &http.Cookie{
		Name:     rest.CookieSession,
		Value:    cookie,
		Path:     "/",
		HttpOnly: true,
		Secure:   r.TLS != nil,
		SameSite: http.SameSiteStrictMode,
	})
	name := c.name()
	if c.useCurrentUser {
		name = conn.logOnInfo.User
	}
	writeJSON(w, map[string]string{
		"name":       name,
		"expiryTime": expires.UTC().Format(time.RFC3339),
		"sdkVersion": conn.logOnInfo.Version,
	})
}

// parseCredentials parses either the word Windows, which selects this program's own account, or
// FORM:DOMAIN\user:password, where FORM is an ignored prefix such as "(Network)". The password may
// contain colons.
func parseCredentials(text string) (c credentials, ok bool) {
	if text == "Windows" {
		return credentials{useCurrentUser: true}, true
	}
	_, account, ok := strings.Cut(text, ":")
	if !ok {
		return c, false
	}
	name, password, ok := strings.Cut(account, ":")
	c.password = password
	if domain, user, both := strings.Cut(name, `\`); both {
		c.domain = domain
		c.user = user
	} else {
		c.user = name
	}
	return c, ok && c.user != ""
}
