package api

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
)

// access decides who may read, who may change things, and who may close alerts.
type access struct {
	readToken      token
	operatorToken  token
	callbackToken  token
	muteToken      token
	noTokenFrom    []netip.Prefix
	localAddresses func() ([]net.Addr, error) // the IP addresses of this machine
	hostNames      func() []string            // the host names of this cluster's nodes, and of ConnectorUrl
}

// authorizeReader checks that a request has read access. Every token but the callback token gives it, so
// that the command line needs only one.
func (s *server) authorizeReader(r *http.Request) error {
	if s.isListed(r) {
		return nil
	}
	viewer, err := s.viewerOf(r)
	switch {
	case viewer.may(rightRead):
		return nil
	case s.readToken.isUnusable():
		return fmt.Errorf("Auth.ReadTokenFile: %w", errTokenFile)
	case s.readToken.isConfigured():
		return cmp.Or(err, errReadToken)
	case s.checkLocal(r) != nil:
		return cmp.Or(err, errReadNotLocal)
	}
	return nil
}

// viewerOf returns who has sent a read request: by the browser's logon, or else by its token.
func (s *server) viewerOf(r *http.Request) (caller, error) {
	if c := s.loggedOn(r); c.may(rightRead) {
		return c, nil
	}
	return s.holderOf(r, bearerOrBasicToken(r))
}

func (s *server) mayRead(r *http.Request) bool { return s.authorizeReader(r) == nil }

// isListed reports whether a request comes from an address that needs no read or callback token. A
// listed proxy does not lend that right to its clients: the addresses that it reports must be
// listed too.
func (a *access) isListed(r *http.Request) bool {
	hosts := []string{hostOf(r.RemoteAddr)}
	if isForwarded(r) { // without X-Forwarded-For this adds an empty host, which is never listed
		hosts = append(hosts, strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")...)
	}
	for _, host := range hosts {
		ip, err := netip.ParseAddr(strings.TrimSpace(host))
		ip = ip.Unmap().WithZone("")
		if err != nil || !slices.ContainsFunc(a.noTokenFrom, func(p netip.Prefix) bool { return p.Contains(ip) }) {
			return false
		}
	}
	return true
}

// isOperator reports whether a read request comes from a client that may also write.
func (s *server) isOperator(r *http.Request) bool {
	if !s.operatorToken.isConfigured() {
		return s.checkLocal(r) == nil
	}
	viewer, _ := s.viewerOf(r) // after an error, it has no rights
	return viewer.may(rightOperate)
}

// bearerOrBasicToken returns the Bearer token, or else the password of Basic authentication.
func bearerOrBasicToken(r *http.Request) string {
	_, password, _ := r.BasicAuth()
	return cmp.Or(bearerToken(r), password)
}

func bearerToken(r *http.Request) string {
	scheme, given, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(given)
}

// token is a secret that requests must carry. It is compared by its hash, so that timing reveals
// neither its content nor its length.
type token struct{ load TokenFunc }

func (t token) isConfigured() bool { return t.load != nil }

func (t token) isUnusable() bool { return t.load != nil && t.load() == "" }

func (t token) matches(given string) bool { return t.matchingLine(given) >= 0 }

// matchingLine returns which line of t.load's result equals given: 0 for the current token, 1 for
// the old token that is still accepted after a rotation, or -1 for neither.
func (t token) matchingLine(given string) int {
	if t.load == nil || given == "" {
		return -1
	}
	givenHash := sha256.Sum256([]byte(given))
	return slices.IndexFunc(strings.Split(t.load(), "\n"), func(valid string) bool {
		validHash := sha256.Sum256([]byte(valid))
		return subtle.ConstantTimeCompare(givenHash[:], validHash[:]) == 1
	})
}

// checkToken reports whether given is valid for t. It logs clients that still send the old token,
// since they will be locked out when that token is removed.
func (s *server) checkToken(r *http.Request, kind string, t token, given string) bool {
	line := t.matchingLine(given)
	if line > 0 && s.audit.claimLogEntry(attemptKey{host: hostOf(r.RemoteAddr), action: kind}) {
		s.audit.log.Warn("old token used", "kind", kind, "from", r.RemoteAddr, "what",
			r.Method+" "+human.Clip(r.URL.EscapedPath(), 200))
	}
	return line >= 0
}

// credentials are what a write offers as proof of its rights.
type credentials struct {
	token string
	// isForm lets the browser's logon count. Only a form has a one-time code against forged requests.
	isForm bool
}

// authorizeWriter checks that a request has the needed rights, and returns its caller.
//
// If no operator token is configured, a request from this machine has all rights. Three kinds of remote
// request can appear to be local, and each is recognised by a header: a request through a local proxy
// (X-Forwarded-For and similar), a request from another site's page in a local browser (Origin), and a
// request to a foreign host name that resolves to this machine (Host).
func (s *server) authorizeWriter(r *http.Request, given credentials, needed rights) (caller, error) {
	holder, err := s.holderOf(r, given.token)
	// A browser stays logged on for weeks, so an operator's actions ask for the token again.
	if given.isForm && given.token == "" && needed != rightOperate {
		holder = s.loggedOn(r)
	}

	notLocalErr := s.checkLocal(r)
	switch {
	case holder.IsPerson && holder.may(needed):
		return holder, nil
	case !s.operatorToken.isConfigured() && notLocalErr == nil:
		return caller{Name: operatorLabel(r.Header.Get(operatorHeader), LocalOperator), Rights: operatorRights}, nil
	case holder.may(needed), err != nil:
		return holder, err
	case holder.IsPerson:
		return caller{}, errPersonOnly
	case holder.may(rightMuteServers):
		return caller{}, errMuteTokenOnly
	case needed == rightMuteServers && given.token != "" && s.muteToken.isUnusable():
		return caller{}, fmt.Errorf("Auth.MuteTokenFile: %w", errTokenFile)
	case s.operatorToken.isUnusable():
		return caller{}, fmt.Errorf("Auth.OperatorTokenFile: %w", errTokenFile)
	case !s.operatorToken.isConfigured():
		return caller{}, notLocalErr
	case given.token == "":
		return caller{}, errNoToken
	}
	return caller{}, errWrongToken
}

// checkLocal returns an error unless the request comes directly from this machine and is addressed
// to a name that isLocalName accepts.
func (a *access) checkLocal(r *http.Request) error {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !peer.Addr().Unmap().IsLoopback() {
		return errNotLocal
	}
	if isForwarded(r) {
		return errForwarded
	}
	if !a.isLocalName(r.Host) {
		return errForeignHost
	}
	return nil
}

// operatorHeader may carry the name of the person who uses a shared token. The name is not
// verified. It appears in the audit log and in the history of the settings.
const operatorHeader = "X-Operator-Name"

// maxOperatorName limits the name that a caller gives, in bytes.
const maxOperatorName = 64

// operatorLabel combines a client's unverified name with the way in which the client was
// authorised, as in "alice (operator token)". The name may be empty.
func operatorLabel(name, authorization string) string {
	name = strings.Map(func(c rune) rune {
		if c < ' ' || c == 0x7f || c == '"' {
			return -1
		}
		return c
	}, name)
	name = human.Truncate(name, maxOperatorName)
	if name == "" {
		return authorization
	}
	return name + " (" + authorization + ")"
}

// isCrossOrigin reports whether a browser sent the request on behalf of another site's page. The
// command line sends none of the headers that are checked.
func isCrossOrigin(r *http.Request) bool {
	// The check passes every GET, but a form's preview makes the node query SCOM.
	asPost := &http.Request{Method: http.MethodPost, Host: r.Host, URL: r.URL, Header: r.Header}
	return new(http.CrossOriginProtection).Check(asPost) != nil
}

// isForwarded reports whether the request has a header that proxies add.
func isForwarded(r *http.Request) bool {
	for name := range r.Header {
		if strings.HasPrefix(name, "X-Forwarded-") || name == "Forwarded" || name == "X-Real-Ip" || name == "Via" {
			return true
		}
	}
	return false
}

// isLocalName reports whether a Host header is a loopback name, an IP address of this machine, or
// one of the cluster's host names in the settings.
func (a *access) isLocalName(hostPort string) bool {
	host := strings.ToLower(strings.TrimSuffix(strings.Trim(hostOf(hostPort), "[]"), "."))
	if host == "localhost" {
		return true
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().IsLoopback() || a.isLocalAddress(ip.Unmap())
	}
	return host != "" && slices.ContainsFunc(a.hostNames(), func(name string) bool {
		return strings.EqualFold(name, host)
	})
}

func (a *access) isLocalAddress(ip netip.Addr) bool {
	addresses, err := a.localAddresses()
	if err != nil {
		return false
	}
	return slices.ContainsFunc(addresses, func(a net.Addr) bool {
		prefix, err := netip.ParsePrefix(a.String())
		return err == nil && prefix.Addr().Unmap() == ip
	})
}

// authorizeCloseSender checks that a client may send close requests, and returns a description of
// the client: its host, preceded by the user name of Basic authentication if there is one.
func (s *server) authorizeCloseSender(r *http.Request) (string, error) {
	if isCrossOrigin(r) {
		return "", errForeignPage
	}
	if err := s.checkCallbackAccess(r); err != nil {
		return "", err
	}

	name, _, _ := r.BasicAuth()
	if s.callbackToken.matches(name) { // the name appears in the status and the log, so it must not be the token
		name = ""
	}
	host := hostOf(r.RemoteAddr)
	name = human.Truncate(withoutControls(name), 64)
	if name != "" {
		return name + " from " + host, nil
	}
	return host, nil
}

// checkCallbackAccess returns an error unless the request has the callback token, or needs none.
func (s *server) checkCallbackAccess(r *http.Request) error {
	given := bearerOrBasicToken(r)
	switch {
	case s.isListed(r), s.checkToken(r, "callback", s.callbackToken, given):
		return nil
	case s.callbackToken.isUnusable():
		return fmt.Errorf("Auth.CallbackTokenFile: %w", errTokenFile)
	case s.callbackToken.isConfigured() && given == "":
		return errNoCallbackToken
	case s.callbackToken.isConfigured():
		return errWrongCallbackToken
	case s.checkLocal(r) != nil:
		return errCloseNotLocal
	}
	return nil
}

// formDeniedReason returns why this client could not submit any form: no operator token is
// configured, and the client is not local. Otherwise it returns "".
func (a *access) formDeniedReason(r *http.Request) string {
	if a.operatorToken.isConfigured() {
		return ""
	}
	err := a.checkLocal(r)
	if err == nil {
		return ""
	}
	_, hint := classifyError(err)
	return err.Error() + ": " + hint
}

// LocalOperator is recorded as the author of a change that needed no token because it came from the
// node's own machine.
const LocalOperator = "somebody on this machine"

// requireReader wraps h so that it serves only clients with read access.
func (s *server) requireReader(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.authorizeReader(r); err != nil {
			s.refuseReader(w, r, err)
			return
		}
		h.ServeHTTP(w, r)
	})
}
