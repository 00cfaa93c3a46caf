package auth

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Credentials identify an account, and say how it logs on.
type Credentials struct {
	Auth                   string // Network, Windows or Kerberos
	Domain, User, Password string
	Keytab                 []byte // used instead of Password, if set
	Krb5Conf               string // the content of the Kerberos configuration file, krb5.conf
	ServicePrincipalName   string // the web console's Kerberos service name, if configured
	UseCurrentUser         bool   // log on as the account that this program runs under
	// LoginForm replaces the prefix "(Network)" in the body of the logon request. If Auth is
	// Windows, that body normally has no password, but setting LoginForm adds the password.
	LoginForm string
}

// displayName returns the account's name for messages.
func (c *Credentials) displayName() string {
	switch {
	case c.UseCurrentUser:
		return "the service's own account"
	case c.Auth == Kerberos:
		return c.User + "@" + c.Domain
	}
	return c.windowsName()
}

// windowsName returns DOMAIN\user, or only the user if there is no domain.
func (c *Credentials) windowsName() string {
	if c.Domain != "" {
		return c.Domain + `\` + c.User
	}
	return c.User
}

// Key returns a string that identifies the credentials by all values that affect a logon at Active
// Directory. Domain and user are in lower case, because Windows ignores their case.
func (c *Credentials) Key() string {
	return fmt.Sprintf("%q", []string{c.Auth, strings.ToLower(c.Domain), strings.ToLower(c.User), c.Password, c.LoginForm,
		c.ServicePrincipalName, c.Krb5Conf, string(c.Keytab), strconv.FormatBool(c.UseCurrentUser)})
}

// SendsPassword reports whether LogOnBody contains the password. The password may be sent even
// after an NTLM handshake: a web console that runs on its own server can then log on to SCOM
// without Kerberos delegation.
func (c *Credentials) SendsPassword() bool {
	afterNTLM := c.Auth == Windows && c.LoginForm != "" && !c.UseCurrentUser
	return c.Auth == Network || afterNTLM
}

// LogOnBody returns the body of the logon request to SCOM. It is a JSON string with the base64
// encoding of either "FORM:DOMAIN\user:password" or "Windows".
func (c *Credentials) LogOnBody() []byte {
	text := "Windows"
	if c.SendsPassword() {
		text = cmp.Or(c.LoginForm, "(Network)") + ":" + c.windowsName() + ":" + c.Password
	}
	return []byte(`"` + base64.StdEncoding.EncodeToString([]byte(text)) + `"`)
}

// Target is the SCOM web console to which a Transport sends its requests.
type Target struct {
	Name                 string
	ServicePrincipalName string          // the console's Kerberos service name
	Transport            *http.Transport // the underlying transport, without authentication
	Log                  hclog.Logger
	MaxWait              time.Duration // limits the wait for a free connection, and a handshake under WithOptional
	// NewProbeRequest returns a request that has no side effects and needs no session.
	NewProbeRequest func(context.Context) (*http.Request, error)
	// Redact removes secrets from a server's text, so that it can be displayed.
	Redact func(string) string
	// PauseTimeout suspends a request's timeout while the request waits for something other than
	// the console.
	PauseTimeout func(context.Context)
	// StartBackground runs a function that may outlive its caller. It fails if the client is
	// closed.
	StartBackground func(func(context.Context)) error
}

// NewTransport returns the Transport that authenticates requests to the target with the
// credentials.
func NewTransport(target Target, c Credentials, a *Account) (Transport, error) {
	switch {
	case c.UseCurrentUser:
		user, err := newCurrentUser(target.ServicePrincipalName)
		if err != nil {
			return nil, err
		}
		return newConnPool(target, user, a), nil
	case c.Auth == Windows:
		return newConnPool(target, &ntlm{user: c.windowsName(), password: c.Password}, a), nil
	case c.Auth == Kerberos:
		return newKerberosTransport(target, c, a)
	}
	return target.Transport, nil
}
