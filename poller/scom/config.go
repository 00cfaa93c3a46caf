package scom

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/capture"
)

// Config lists the web consoles, and the timeouts for querying them. A zero number or duration
// takes its value from Defaults.
type Config struct {
	Consoles []Console
	// MaxPollRetryAttempt is how many consecutive polls may get a broken response, or have their
	// query rejected, before the client switches to the next console. After other failures, such as
	// no response or a server error, it switches at once.
	MaxPollRetryAttempt int
	// DateForm is the format of times in query criteria: "iso" (2026-01-02T03:04:05Z) or "space"
	// (2026-01-02 03:04:05), for a console that does not understand the first.
	DateForm string
	// SDKLanguage is the language of names that come through SCOM's SDK, such as DEU. The default
	// is English.
	SDKLanguage string

	ConnectTimeout time.Duration // time limit for DNS, TCP, proxy and TLS together
	// FirstByteTimeout limits the time from connecting until the response header arrives. It must
	// cover the whole query, because SCOM collects all rows before it responds.
	FirstByteTimeout time.Duration
	HedgeDelay       time.Duration // after this long without a response, a read also goes to a second console
	StallTimeout     time.Duration // a response body that stalls for this long is abandoned

	// OneOff is set if the client serves a single command that tests each console. In such a
	// client, an unrecognised log-on error does not pause further log-ons.
	OneOff bool
	// Lockout counts the rejected logons at the consoles and their proxies. If it is nil, the client
	// counts only its own, and with OneOff it stops at the first.
	Lockout *lockout.Guard
	// OpenAlerts returns up to limit delivered alerts that are still open. A console that returns
	// one of them belongs to our management group. It may be called concurrently. If it is nil,
	// only the management group's name tells consoles apart.
	OpenAlerts func(limit int) []alert.ID
	// Admissions returns the result of Client.Admissions that the caller has stored, possibly from
	// an earlier client. It may be nil, and may be called concurrently.
	Admissions func() []string

	OutageProbeInterval time.Duration // time between probes while no console works
	// ProbeInterval is the time between probes of consoles that have failed, or have a higher
	// priority than the console in use.
	ProbeInterval time.Duration
	// FailbackDelay is how long a console with a higher priority must pass its probes before it is
	// used again.
	FailbackDelay time.Duration

	// Capture, if not nil, is a diagnostic log that receives every response from the consoles.
	Capture *capture.Log

	// LookUpHost resolves a host as Dial does, within a time limit. It is used to notice that a
	// console's address has changed. If it is nil, connections to the old address stay open.
	LookUpHost func(ctx context.Context, host string) ([]netip.Addr, error)
	// Dial replaces net.Dialer, for in-memory networks. If it is nil, TCP is used.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// DialSDK serves consoles with an sdk:// URL. It connects to the in-process handler that talks
	// to a management server through SCOM's SDK, and fails if this machine has no SDK. If it is
	// nil, such consoles cannot be used.
	DialSDK func(ctx context.Context, server string) (net.Conn, error)
}

// Console is one web console and the account used there.
type Console struct {
	Name string // as the operator wrote it; the URL's host if empty
	// URL is like https://HOST/OperationsManager, or sdk://HOST for a management server (see
	// Config.DialSDK).
	URL      string
	Priority int // 1 is queried first; consoles of equal priority keep their order
	// Auth is "network" (the default), "windows" or "kerberos".
	Auth     string
	Domain   string // optional, except with kerberos, where it is the realm
	User     string
	Password string
	Keytab   []byte // replaces the password; only with kerberos
	Krb5Conf string // contents of a krb5.conf; if empty, the realm's servers are looked up in DNS
	// ServicePrincipalName is the console's Kerberos name. The default is HTTP/ followed by the
	// host of URL.
	ServicePrincipalName string
	// UseCurrentUser uses the account that this program runs under. It needs Windows, and Auth
	// windows or kerberos.
	UseCurrentUser bool
	// LoginForm replaces the prefix "(Network)" before the account in the log-on request, for a
	// server that requires another spelling. The client never tries several forms, because each
	// attempt counts as a log-on. With Auth windows, the request contains account and password only
	// if LoginForm is set.
	LoginForm string
	// CAFile holds the console's own certificate or CA certificates, in PEM or DER. It is read
	// again when it changes. If it is empty, the system's CAs are trusted.
	CAFile             string
	InsecureSkipVerify bool
	// ProxyURL may carry user:password. Without it no proxy is used; the environment is ignored.
	ProxyURL string
}

// Defaults returns the values that replace zero fields of a Config.
func Defaults() Config {
	return Config{
		MaxPollRetryAttempt: 3,
		DateForm:            "iso",
		ConnectTimeout:      5 * time.Second,
		FirstByteTimeout:    60 * time.Second,
		HedgeDelay:          10 * time.Second,
		StallTimeout:        10 * time.Second,
		OutageProbeInterval: 5 * time.Second,
		ProbeInterval:       15 * time.Second,
		FailbackDelay:       5 * time.Minute,
	}
}

// complete fills in defaults, sorts the consoles by priority, and returns all validation errors together.
func (cfg Config) complete() (Config, error) {
	def := Defaults()
	cfg.MaxPollRetryAttempt = cmp.Or(cfg.MaxPollRetryAttempt, def.MaxPollRetryAttempt)
	cfg.DateForm = cmp.Or(cfg.DateForm, def.DateForm)
	cfg.ConnectTimeout = cmp.Or(cfg.ConnectTimeout, def.ConnectTimeout)
	cfg.FirstByteTimeout = cmp.Or(cfg.FirstByteTimeout, def.FirstByteTimeout)
	cfg.HedgeDelay = cmp.Or(cfg.HedgeDelay, def.HedgeDelay)
	cfg.StallTimeout = cmp.Or(cfg.StallTimeout, def.StallTimeout)
	cfg.Lockout = cmp.Or(cfg.Lockout, &lockout.Guard{StopAtFirstRejection: cfg.OneOff})
	cfg.OutageProbeInterval = cmp.Or(cfg.OutageProbeInterval, def.OutageProbeInterval)
	cfg.ProbeInterval = cmp.Or(cfg.ProbeInterval, def.ProbeInterval)
	cfg.FailbackDelay = cmp.Or(cfg.FailbackDelay, def.FailbackDelay)

	var errs []error
	if len(cfg.Consoles) == 0 {
		errs = append(errs, errors.New("no web console is configured"))
	}
	if cfg.DateForm != "iso" && cfg.DateForm != "space" {
		errs = append(errs, fmt.Errorf(`date form %q: must be "iso" or "space"`, cfg.DateForm))
	}
	if cfg.MaxPollRetryAttempt < 1 {
		errs = append(errs, fmt.Errorf("poll retry attempts %d: must be 1 or more", cfg.MaxPollRetryAttempt))
	}
	durations := []time.Duration{cfg.ConnectTimeout, cfg.FirstByteTimeout, cfg.HedgeDelay, cfg.StallTimeout,
		cfg.OutageProbeInterval, cfg.ProbeInterval, cfg.FailbackDelay}
	for _, d := range durations {
		if d < 0 {
			errs = append(errs, fmt.Errorf("duration %v: must be positive", d))
		}
	}
	cfg.Consoles = slices.Clone(cfg.Consoles)
	for i := range cfg.Consoles {
		if err := cfg.Consoles[i].complete(); err != nil {
			errs = append(errs, err)
		}
	}
	slices.SortStableFunc(cfg.Consoles, func(a, b Console) int { return a.Priority - b.Priority })
	return cfg, errors.Join(errs...)
}

// complete fills in defaults, and validates the console's settings.
func (c *Console) complete() error {
	u, err := url.Parse(strings.TrimRight(strings.TrimSpace(c.URL), "/"))
	if err == nil && u.Scheme == "sdk" {
		return c.completeSDK(u)
	}
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		return fmt.Errorf("web console %s: URL %q: must look like https://HOST/OperationsManager", c.Name, c.URL)
	}
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return fmt.Errorf("web console %s: its URL must hold host and path only; the account has its own settings",
			c.Name)
	}
	c.URL = u.String()
	c.Name = cmp.Or(c.Name, u.Host)
	c.Auth = cmp.Or(c.Auth, auth.Network)
	if err := c.validateAuth(); err != nil {
		return err
	}
	if c.User == "" && !c.UseCurrentUser {
		return fmt.Errorf("web console %s: no user is set", c.Name)
	}
	if strings.ContainsAny(c.LoginForm, ":\r\n") {
		return fmt.Errorf("web console %s: the logon form must not contain a colon", c.Name)
	}
	if _, err := c.proxy(); err != nil {
		return err
	}
	if c.CAFile != "" {
		if _, err := certfile.Certificates(c.CAFile); err != nil {
			return fmt.Errorf("web console %s: CA file: %w", c.Name, err)
		}
	}
	return nil
}

// proxy returns the parsed ProxyURL, or nil if it is empty. Errors omit the URL, which may hold a
// password.
func (c *Console) proxy() (*url.URL, error) {
	if c.ProxyURL == "" {
		return nil, nil
	}
	u, err := url.Parse(c.ProxyURL)
	if err != nil || u.Hostname() == "" || !slices.Contains([]string{"http", "https", "socks5"}, u.Scheme) {
		return nil, fmt.Errorf("web console %s: the proxy's URL must look like http://HOST:PORT", c.Name)
	}
	return u, nil
}

// validateAuth checks that the authentication settings fit together.
func (c *Console) validateAuth() error {
	if !slices.Contains([]string{auth.Network, auth.Windows, auth.Kerberos}, c.Auth) {
		return fmt.Errorf("web console %s: auth %q: must be network, windows or kerberos", c.Name, c.Auth)
	}
	if c.UseCurrentUser && c.Auth == auth.Network {
		return fmt.Errorf("web console %s: network authentication needs user and password: the service's own account has no password to send",
			c.Name)
	}
	if c.Auth == auth.Kerberos && !c.UseCurrentUser && c.Domain == "" {
		return fmt.Errorf("web console %s: kerberos needs the realm as the account's domain", c.Name)
	}
	if len(c.Keytab) > 0 && c.Auth != auth.Kerberos {
		return fmt.Errorf("web console %s: a keytab is of use only with kerberos", c.Name)
	}
	return nil
}

// spn returns the console's Kerberos service principal name.
func (c *Console) spn() string {
	if c.ServicePrincipalName != "" {
		return c.ServicePrincipalName
	}
	u, err := url.Parse(c.URL)
	if err != nil {
		return "" // cannot happen: complete has validated the URL
	}
	return "HTTP/" + u.Hostname()
}

func (c *Console) credentials() auth.Credentials {
	return auth.Credentials{
		Auth: c.Auth, Domain: c.Domain, User: c.User, Password: c.Password, Keytab: c.Keytab, Krb5Conf: c.Krb5Conf,
		ServicePrincipalName: c.ServicePrincipalName, UseCurrentUser: c.UseCurrentUser, LoginForm: c.LoginForm,
	}
}

// securityWarning describes why the connection to this console is insecure, or returns "".
func (c *Console) securityWarning() string {
	switch credentials := c.credentials(); {
	case strings.HasPrefix(c.URL, "http://") && credentials.SendsPassword():
		return "http:// sends the password unencrypted over the network: use https://"
	case strings.HasPrefix(c.URL, "http://"):
		return "http:// sends alerts and the session unencrypted over the network: use https://"
	case c.InsecureSkipVerify:
		return "the certificate is not verified (InsecureSkipVerify): anyone in between can read the password; set CaFile instead"
	}
	return ""
}
