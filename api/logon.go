package api

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/api/page"
	"scomconnector/poller/kit/lists"
)

// A logon is a cookie with three parts: the hash of a token, the end of the logon, and a signature of that
// end. The hash is the public half of a key that is derived from the token. So any node can check the
// cookie, even without a leader, and the logon ends with its token. Neither the cookie nor a stored hash
// reveals the token, or lets anybody make another cookie.

const (
	logonLifetime = 30 * 24 * time.Hour
	logonPath     = "/logon"
)

var errUnknownToken = newStatusError(http.StatusUnauthorized, "this token cannot log on here",
	"paste your own token, or the read, mute or operator token; scomconnector people add NAME makes one for you")

func signingKey(token string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte("scomconnector logon\x00" + token))
	return ed25519.NewKeyFromSeed(seed[:])
}

// TokenHash returns the one-way hash by which a person's token is stored. It must never change.
func TokenHash(token string) string {
	return hex.EncodeToString(signingKey(token).Public().(ed25519.PublicKey))
}

// logonCookie returns the cookie without a value. Its name has the port, because a browser shares
// cookies among all connectors on a machine.
func logonCookie(r *http.Request) *http.Cookie {
	_, port, _ := net.SplitHostPort(r.Host) // a default port is left out
	return &http.Cookie{
		Name:     "scomconnector_logon" + port,
		Path:     "/",
		HttpOnly: true,
		Secure:   r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https",
		SameSite: http.SameSiteLaxMode, // Strict would not apply to the link in a message
	}
}

// loggedOn returns the caller as whom the browser is logged on, or the zero value.
func (s *server) loggedOn(r *http.Request) caller {
	cookie, err := r.Cookie(logonCookie(r).Name)
	if err != nil {
		return caller{}
	}
	hash, rest, _ := strings.Cut(cookie.Value, ".")
	end, signature, _ := strings.Cut(rest, ".")
	if !isSigned(hash, end, signature) {
		return caller{}
	}

	for _, t := range s.sharedTokens() {
		if t.isConfigured() && !t.isUnusable() && slices.Contains(lists.Map(strings.Split(t.load(), "\n"), TokenHash), hash) {
			return t.holder(r)
		}
	}
	return s.personWith(hash)
}

// isSigned reports whether the parts of a cookie agree, and its end has not passed.
func isSigned(hash, end, signature string) bool {
	publicKey, keyErr := hex.DecodeString(hash)
	seconds, endErr := strconv.ParseInt(end, 10, 64)
	signatureBytes, signatureErr := hex.DecodeString(signature)
	isWellFormed := errors.Join(keyErr, endErr, signatureErr) == nil && len(publicKey) == ed25519.PublicKeySize
	return isWellFormed && time.Now().Unix() < seconds && ed25519.Verify(publicKey, []byte(end), signatureBytes)
}

func isBrowser(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Accept"), "text/html") || r.URL.Query().Get("as") == formatPage
}

// refuseReader responds to a request without read access. A browser gets the logon form, instead of a
// challenge that would open its own dialog.
func (s *server) refuseReader(w http.ResponseWriter, r *http.Request, err error) {
	if !isBrowser(r) {
		writeError(w, err)
		return
	}
	code, outcome := errorOutcome(err)
	if errors.Is(err, errReadToken) {
		outcome = nil
	}
	s.renderLogon(w, code, r.URL.RequestURI(), outcome)
}

func (s *server) logonPage(w http.ResponseWriter, r *http.Request) {
	s.renderLogon(w, http.StatusOK, r.URL.Query().Get("next"), nil)
}

func (s *server) renderLogon(w http.ResponseWriter, code int, next string, outcome *page.Outcome) {
	setErrorHeaders(w, code, nil)
	text, err := s.pages.Logon(page.Logon{Next: ownAddress(next), Outcome: outcome})
	writeFormPage(w, code, text, err)
}

// ownAddress returns the address if it is a path on this node, and otherwise the Overview's. Browsers
// take a backslash for a slash, and drop control characters.
func ownAddress(address string) string {
	isPath := strings.HasPrefix(address, "/") && !strings.HasPrefix(address, "//")
	if !isPath || strings.Contains(address, `\`) || withoutControls(address) != address {
		return "/"
	}
	return address
}

func (s *server) logOn(w http.ResponseWriter, r *http.Request) {
	form, err := readForm(r, []string{"token", "next"})
	var holder caller
	if isCrossOrigin(r) {
		err = errForeignPage
	} else if err == nil {
		holder, err = s.holderOf(r, form["token"])
	}
	if !holder.may(rightRead) {
		err = cmp.Or(err, errUnknownToken)
		s.audit.logRejectedWrite(r, err, s.invalidLimiter)
		code, outcome := errorOutcome(err)
		s.renderLogon(w, code, form["next"], outcome)
		return
	}

	end := strconv.FormatInt(time.Now().Add(logonLifetime).Unix(), 10)
	signature := ed25519.Sign(signingKey(form["token"]), []byte(end))
	cookie := logonCookie(r)
	cookie.Value = TokenHash(form["token"]) + "." + end + "." + hex.EncodeToString(signature)
	cookie.MaxAge = int(logonLifetime / time.Second)
	http.SetCookie(w, cookie)
	s.audit.log.Info("logon", "who", holder.Name, "from", r.RemoteAddr)

	// http.Redirect would clean the path, and so could turn it into the address of another site.
	w.Header().Set("Location", ownAddress(form["next"]))
	w.WriteHeader(http.StatusSeeOther)
}

func logOff(w http.ResponseWriter, r *http.Request) {
	if isCrossOrigin(r) {
		writeError(w, errForeignPage)
		return
	}
	cookie := logonCookie(r)
	cookie.MaxAge = -1
	http.SetCookie(w, cookie)
	http.Redirect(w, r, logonPath, http.StatusSeeOther)
}
