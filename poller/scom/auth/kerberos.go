package auth

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-krb5/krb5/client"
	"github.com/go-krb5/krb5/config"
	"github.com/go-krb5/krb5/iana/nametype"
	"github.com/go-krb5/krb5/keytab"
	"github.com/go-krb5/krb5/messages"
	"github.com/go-krb5/krb5/spnego"
	"github.com/go-krb5/krb5/types"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// kerberosTransport sends a Kerberos ticket with each request, which needs no state on the
// connection. It is safe for concurrent use.
//
// The sessions of the library krb5 are not used. They log on again in the background, and twice
// if the first try fails, but this package must count every logon to avoid a lockout. So the
// ticket-granting ticket and the service ticket are fetched explicitly, and renewed when a sixth of
// their lifetime is left.
type kerberosTransport struct {
	target      Target
	credentials Credentials
	account     *Account
	krb5Config  *config.Config
	realm       string
	keytab      *keytab.Keytab // nil if the password is used
	tokenClient *client.Client // only supplies the user's name for tokens, and never connects

	renewing  atomic.Bool   // a ticket that is still valid is being replaced
	fetchLock chan struct{} // a semaphore that is held during fetchTicket

	mu             sync.Mutex // guards the fields below
	grantingTicket ticket     // the ticket-granting ticket; fetching it is the logon
	serviceTicket  ticket     // the service ticket for SCOM's web console
}

// ticket is a Kerberos ticket with its session key and lifetime. The zero value means no ticket.
type ticket struct {
	messages.Ticket
	sessionKey           types.EncryptionKey
	fetchedAt, expiresAt time.Time
}

// isFresh reports whether more than a sixth of the ticket's lifetime is left.
func (t ticket) isFresh(now time.Time) bool {
	return t.expiresAt.Sub(now) > t.expiresAt.Sub(t.fetchedAt)/6
}

// isValid reports whether the ticket has not expired yet.
func (t ticket) isValid(now time.Time) bool { return now.Before(t.expiresAt) }

func newTicket(t messages.Ticket, d messages.EncKDCRepPart, now time.Time) ticket {
	return ticket{Ticket: t, sessionKey: d.Key, fetchedAt: now, expiresAt: d.EndTime}
}

// krb5Defaults is prepended to krb5.conf. It enables finding the KDC through DNS. The krb5.conf
// files of Linux distributions rely on that default of MIT Kerberos, but the library does not have it.
// The section [ignored] absorbs any lines before the file's first section.
const krb5Defaults = "[libdefaults]\ndns_lookup_kdc = true\n[ignored]\n"

var (
	// unusedKrb5Entries matches valid krb5.conf entries that no logon needs, and that the library
	// sometimes fails to parse. They are removed before parsing. Include directives are among them,
	// so included files are not read.
	unusedKrb5Entries = regexp.MustCompile(`(?m)^\s*((dns_canonicalize_hostname|forwardable|include|includedir)\b.*|auth_to_local_names\s*=\s*\{[^}]*\})`)
	// encryptionTypes matches krb5.conf's lists of encryption types, which the library can read only in
	// lower case and without commas.
	encryptionTypes = regexp.MustCompile(`_enctypes\s*=.*`)
)

// parseKrb5 parses the text of a krb5.conf, after adapting it to the limits of the library.
func parseKrb5(text string) (_ *config.Config, err error) {
	defer func() {
		if recover() != nil { // the library panics at braces that it does not expect
			err = errors.New("cannot read [realms]: end the line after each {, and do not nest braces")
		}
	}()
	text = encryptionTypes.ReplaceAllStringFunc(text, func(list string) string {
		return strings.ToLower(strings.ReplaceAll(list, ",", " "))
	})
	return config.NewFromString(krb5Defaults + unusedKrb5Entries.ReplaceAllString(text, ""))
}

func newKerberosTransport(to Target, c Credentials, a *Account) (*kerberosTransport, error) {
	krb, err := parseKrb5(c.Krb5Conf)
	// Unsupported directives, such as those of Kerberos 4, are ignored.
	if _, isUnsupported := errors.AsType[config.UnsupportedDirective](err); err != nil && !isUnsupported {
		return nil, fmt.Errorf("krb5.conf: %w", err)
	}
	// Use only TCP, since the ticket of a user in many Active Directory groups is too long for UDP.
	krb.LibDefaults.UDPPreferenceLimit = 1
	// A web console that runs on its own server must forward the ticket to SCOM's management
	// server. The KDC allows that only if the ticket is forwardable.
	krb.LibDefaults.Forwardable = true

	t := &kerberosTransport{
		target:      to,
		credentials: c,
		account:     a,
		krb5Config:  krb,
		realm:       realmForDomain(krb, c.Domain),
		fetchLock:   make(chan struct{}, 1),
	}
	krb.LibDefaults.DefaultRealm = t.realm
	if len(c.Keytab) > 0 {
		t.keytab = keytab.New()
		if err := t.keytab.Unmarshal(c.Keytab); err != nil {
			return nil, fmt.Errorf("keytab: %w", err)
		}
		// The KDC chooses the strongest of the requested types, whatever the keytab has.
		requested := krb.LibDefaults.DefaultTktEnctypeIDs
		if first := slices.IndexFunc(requested, t.hasKey); first > 0 {
			krb.LibDefaults.DefaultTktEnctypeIDs = requested[first:]
		}
	}
	t.tokenClient = t.newClient()
	return t, nil
}

// hasKey reports whether the keytab has the account's key of this encryption type.
func (t *kerberosTransport) hasKey(encryptionType int32) bool {
	const anyVersion = 0
	account := types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, t.credentials.User)
	_, _, err := t.keytab.GetEncryptionKey(account, t.realm, anyVersion, encryptionType)
	return err == nil
}

// realmForDomain returns the realm as krb5.conf spells it. A realm that the file does not list is
// returned in upper case, as is usual for Windows domains.
func realmForDomain(krb *config.Config, domain string) string {
	for _, r := range krb.Realms {
		if strings.EqualFold(r.Realm, domain) {
			return r.Realm
		}
	}
	return strings.ToUpper(domain)
}

func (t *kerberosTransport) newClient(options ...func(*client.Settings)) *client.Client {
	options = append(options, client.DisablePAFXFAST(true)) // Active Directory does not know this extension
	if t.keytab != nil {
		return client.NewWithKeytab(t.credentials.User, t.realm, t.keytab, t.krb5Config, options...)
	}
	return client.NewWithPassword(t.credentials.User, t.realm, t.credentials.Password, t.krb5Config, options...)
}

// CloseIdleConnections closes the connections that no request is using.
func (t *kerberosTransport) CloseIdleConnections() { t.target.Transport.CloseIdleConnections() }

// RoundTrip sends a request with a ticket. If the console rejects a ticket that is over a minute
// old, it retries once with a new ticket, because the console's key may have changed.
func (t *kerberosTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	for isRetry := false; ; isRetry = true {
		fetchedAt, resp, err := t.sendWithTicket(req, isRetry)
		if err != nil || !isTicketRejected(resp) {
			return resp, err
		}
		if !isRetry && time.Since(fetchedAt) > time.Minute {
			continue
		}
		if err := t.diagnoseUnauthorized(req); err != nil {
			resp.Body.Close()
			return nil, err
		}
		return resp, nil
	}
}

// isTicketRejected reports whether the web server in front of SCOM has rejected the ticket. The
// response may have a token, in which IIS reports the Kerberos error.
func isTicketRejected(resp *http.Response) bool {
	_, negotiates := parseAuthHeaders(resp).token("Negotiate")
	return negotiates && !isFromSCOM(resp)
}

// diagnoseUnauthorized sends a probe to find out whether a 401 was about the ticket. It returns nil
// if the 401 came from SCOM itself, and the web server (IIS) only added its WWW-Authenticate
// headers.
func (t *kerberosTransport) diagnoseUnauthorized(req *http.Request) error {
	probe, err := t.target.NewProbeRequest(req.Context())
	if err != nil {
		return err
	}
	_, resp, err := t.sendWithTicket(probe, false)
	if err != nil {
		return err
	}
	resp.Body.Close()
	if !isTicketRejected(resp) {
		return nil
	}
	return logOnFailure(alert.CauseServicePrincipal,
		"the console rejects the ticket for %s: does this name belong to the account that the web console runs under (setspn -L), "+
			"and are the clocks within five minutes? If not, set ServicePrincipalName",
		t.target.ServicePrincipalName)
}

// sendWithTicket sends req with a ticket, a new one if renew is set. It also returns when that
// ticket was fetched.
func (t *kerberosTransport) sendWithTicket(req *http.Request, renew bool) (time.Time, *http.Response, error) {
	serviceTicket, err := t.consoleTicket(req.Context(), renew)
	if err != nil {
		return time.Time{}, nil, err
	}
	token, err := t.newToken(serviceTicket)
	if err != nil {
		return serviceTicket.fetchedAt, nil, logOnFailure(alert.CauseKerberosRealm, "%w", err)
	}

	r, err := cloneRequest(req.Context(), req)
	if err != nil {
		return serviceTicket.fetchedAt, nil, err
	}
	r.Header.Set("Authorization", "Negotiate "+base64.StdEncoding.EncodeToString(token))
	resp, err := t.target.Transport.RoundTrip(r)
	if err == nil && resp.StatusCode == http.StatusUnauthorized {
		err = bufferBody(resp)
	}
	return serviceTicket.fetchedAt, resp, err
}

// newToken returns the SPNEGO token that presents the ticket to the console. Each token is
// different.
func (t *kerberosTransport) newToken(serviceTicket ticket) ([]byte, error) {
	inner, err := spnego.NewNegTokenInitKRB5(t.tokenClient, serviceTicket.Ticket, serviceTicket.sessionKey)
	if err != nil {
		return nil, err
	}
	outer := spnego.SPNEGOToken{Init: true, NegTokenInit: inner}
	return outer.Marshal()
}

// consoleTicket returns the ticket for the console. It fetches a new one if there is no valid
// ticket, or if renew is set. A ticket that expires soon is renewed in the background.
func (t *kerberosTransport) consoleTicket(ctx context.Context, renew bool) (ticket, error) {
	t.mu.Lock()
	current := t.serviceTicket
	t.mu.Unlock()
	now := time.Now()
	if current.isValid(now) && !renew {
		if !current.isFresh(now) {
			t.renewInBackground(current)
		}
		return current, nil
	}

	// Fetch in a goroutine, since the library cannot be cancelled through a context.
	type fetched struct {
		ticket
		error
	}
	done := make(chan fetched, 1)
	if err := t.target.StartBackground(func(ctx context.Context) {
		got, err := t.fetchTicket(ctx, current)
		done <- fetched{ticket: got, error: err}
	}); err != nil {
		return ticket{}, err
	}
	select {
	case got := <-done:
		return got.ticket, got.error
	case <-ctx.Done():
		return ticket{}, ctx.Err()
	}
}

// renewInBackground replaces a ticket without blocking the current request. Each unreachable KDC
// would otherwise delay that request by seconds.
func (t *kerberosTransport) renewInBackground(old ticket) {
	if t.renewing.Swap(true) {
		return
	}
	_ = t.target.StartBackground(func(ctx context.Context) { // a closed client needs no ticket
		defer t.renewing.Store(false)
		if _, err := t.fetchTicket(ctx, old); err != nil {
			t.target.Log.Debug("cannot renew the Kerberos ticket", "console", t.target.Name, "error", err)
		}
	})
}

// fetchTicket fetches a new service ticket for the console, to replace the given one. Of several
// concurrent callers only the first fetches it, and the others use its result.
func (t *kerberosTransport) fetchTicket(ctx context.Context, old ticket) (ticket, error) {
	select {
	case t.fetchLock <- struct{}{}:
		defer func() { <-t.fetchLock }()
	case <-ctx.Done():
		return ticket{}, ctx.Err()
	}
	t.mu.Lock()
	current := t.serviceTicket
	grantingTicket := t.grantingTicket
	t.mu.Unlock()
	if current.expiresAt != old.expiresAt && current.isFresh(time.Now()) {
		return current, nil
	}

	krb := t.newClient()
	defer krb.Destroy()
	if !grantingTicket.isFresh(time.Now()) {
		var err error
		if grantingTicket, err = t.logOn(ctx); err != nil {
			return ticket{}, err
		}
		t.mu.Lock()
		t.grantingTicket = grantingTicket
		t.mu.Unlock()
	}
	now := time.Now()

	_, got, err := krb.TGSREQGenerateAndExchange(
		types.NewPrincipalName(nametype.KRB_NT_SRV_INST, t.target.ServicePrincipalName),
		t.realm, grantingTicket.Ticket, grantingTicket.sessionKey, false)
	if err != nil {
		t.mu.Lock()
		t.grantingTicket = ticket{} // discard it, since the realm's key may have changed
		t.mu.Unlock()
		return ticket{}, t.kdcFailure(err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.serviceTicket = newTicket(got.Ticket, got.DecryptedEncPart, now)
	return t.serviceTicket, nil
}

// logOn makes one attempt to get a ticket-granting ticket with the password or keytab.
func (t *kerberosTransport) logOn(ctx context.Context) (ticket, error) {
	// The library records in its settings whether a KDC has requested proof of the password.
	var settings *client.Settings
	krb := t.newClient(func(s *client.Settings) { settings = s })
	defer krb.Destroy()
	attempt, err := t.account.Begin(ctx)
	if err != nil {
		return ticket{}, err
	}
	defer attempt.Finish(ctx)
	now := time.Now()
	request, err := messages.NewASReqForTGT(t.realm, t.krb5Config, krb.Credentials.CName())
	if err != nil {
		attempt.Unchecked()
		return ticket{}, logOnFailure(alert.CauseKerberosRealm, "%w", err)
	}

	got, err := krb.ASExchange(t.realm, request, 0)
	if err != nil && isAccountRejected(err) {
		return ticket{}, attempt.Reject(alert.CauseLogonRejected, t.realm+": "+kdcReason(err))
	}
	if err != nil {
		if !settings.AssumePreAuthentication() || kdcErrorCode.MatchString(err.Error()) {
			// No proof of the password was sent, or the KDC's error is about something else.
			attempt.Unchecked()
		}
		return ticket{}, t.kdcFailure(err)
	}
	attempt.Accept()
	return newTicket(got.Ticket, got.DecryptedEncPart, now), nil
}

// kdcErrorCode matches the code in a KDC's error. The library returns that error only as text, such
// as "KRB Error: (24) KDC_ERR_PREAUTH_FAILED Pre-authentication information was invalid".
var kdcErrorCode = regexp.MustCompile(`K(?:DC|RB_AP)_ERR_[A-Z_]+`)

// libraryRejectionText is the library's own error for a wrong password, in a realm that does not
// require pre-authentication.
const libraryRejectionText = "client password/keytab incorrect"

// missingKeyVersion matches the library's error for a keytab that lacks the key version that Active
// Directory names. The standard tool kinit ignores the version, so the same keytab may work there.
var missingKeyVersion = regexp.MustCompile(`matching key not found in keytab.* kvno: ([1-9]\d*) etype: (\d+)`)

// kdcRejections maps the KDC's errors that are about the account to explanations for an operator.
var kdcRejections = map[string]string{
	"KDC_ERR_PREAUTH_FAILED":      "wrong password or key",
	"KDC_ERR_CLIENT_REVOKED":      "the account is locked, disabled or expired",
	"KDC_ERR_KEY_EXPIRED":         "the password has expired",
	"KDC_ERR_C_PRINCIPAL_UNKNOWN": "the realm has no such account",
	"KDC_ERR_POLICY":              "the account may not log on now",
	"KDC_ERR_NAME_EXP":            "the account has expired",
}

// isAccountRejected reports whether a logon's error is about the account or its password.
func isAccountRejected(err error) bool {
	return kdcRejections[kdcErrorCode.FindString(err.Error())] != "" || strings.Contains(err.Error(), libraryRejectionText)
}

// kdcReason explains to an operator an error for which isAccountRejected is true.
func kdcReason(err error) string {
	code := kdcErrorCode.FindString(err.Error())
	if words := kdcRejections[code]; words != "" {
		return words + " (" + code + ")"
	}
	if m := missingKeyVersion.FindStringSubmatch(err.Error()); m != nil {
		return fmt.Sprintf("the keytab lacks key version %s (write it again with that kvno, and encryption type %s)",
			m[1], m[2])
	}
	return "wrong password or key"
}

// kdcFailure returns the failure for a Kerberos error that is not about the account.
func (t *kerberosTransport) kdcFailure(err error) *rest.Failure {
	f := &rest.Failure{Class: alert.FaultTransport, Cause: alert.CauseKerberosRealm, Down: true, Unsent: true,
		Err: fmt.Errorf("logon: no ticket from %s: %s", t.realm, t.target.Redact(rest.Clip(err.Error())))}
	switch code := kdcErrorCode.FindString(err.Error()); code {
	case "KDC_ERR_S_PRINCIPAL_UNKNOWN":
		f = logOnFailure(alert.CauseServicePrincipal,
			"the realm %s knows no service %s (%s): register it (setspn -S), "+
				"or set ServicePrincipalName to the name under which the console is known",
			t.realm, t.target.ServicePrincipalName, code)
	case "KRB_AP_ERR_SKEW":
		f = logOnFailure(alert.CauseKerberosClock,
			"the clock of this machine and that of %s are more than five minutes apart (%s): set the clock",
			t.realm, code)
	case "KDC_ERR_ETYPE_NOSUPP":
		f = logOnFailure(alert.CauseKerberosEncryption,
			"%s offers no supported encryption type (%s): allow AES for the account, and in its keytab", t.realm, code)
	}
	return f
}

// CheckKerberos validates krb5.conf and the keytab for a logon to the realm, without logging on.
func CheckKerberos(realm, user string, keys []byte, krb5Conf string) error {
	t, err := newKerberosTransport(Target{},
		Credentials{Auth: Kerberos, Domain: realm, User: user, Keytab: keys, Krb5Conf: krb5Conf}, nil)
	if err != nil {
		return err
	}
	if t.keytab == nil || slices.ContainsFunc(t.krb5Config.LibDefaults.DefaultTktEnctypeIDs, t.hasKey) {
		return nil
	}

	var principals []string
	for _, e := range t.keytab.Entries {
		name := strings.Join(e.Principal.Components, "/") + "@" + e.Principal.Realm
		if name == user+"@"+t.realm {
			return fmt.Errorf("the keytab has no key of %s in a usable encryption type: write it again with AES-256", name)
		}
		if !slices.Contains(principals, name) {
			principals = append(principals, name)
		}
	}
	return fmt.Errorf("the keytab has no key of %s@%s, only of %s", user, t.realm, rest.Clip(strings.Join(principals, ", ")))
}
