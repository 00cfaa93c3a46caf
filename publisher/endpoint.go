package publisher

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/redact"
)

// endpoint is one address of a destination, such as a LAM, with its connection settings and its
// state.
type endpoint struct {
	name              string // unique within the destination
	target            *url.URL
	displayURL        string // target without credentials and query; only a LAM's has the path
	user, password    string
	proxy             *url.URL // nil for a direct connection
	tokenServer       *url.URL // an OAuth2 token endpoint on another host; may be nil
	certs             *certStore
	conns             *connSet
	transport         *Transport
	connectTimeout    time.Duration
	responseTimeout   time.Duration
	configuredSecrets redact.Set
	// sessionSecrets are the session's secrets as of its last Sign. They are kept because Classify
	// may discard a token that the response repeats.
	sessionSecrets []string
	session        Session
	courier        Courier // the session, if it does not speak HTTP
	isLAM          bool    // see RequestFormat.IsLAM

	guard        *lockout.Guard
	destination  string // its name
	key          string // all configured secrets but passwords, so that a change ends their pause; may be empty
	hasSecretURL bool

	acceptedRequests atomic.Uint64

	// The fields from here to failedURLStatus are used only by Publish, and so need no lock but turn.
	turn             turn
	blanketRejection blanketRejection
	invalidAlerts    []alert.ID // open alerts rejected since the last accepted request; at most minRejectedAlerts
	progress         composeProgress
	slowStart        slowStart
	lastResult       result // of the latest post
	// failedURLStatus is the HTTP status of the last request to the main address (the setting Url),
	// if that request failed and no request to CloseUrl has failed with the same status since.
	// Otherwise it is 0. Rate-limited requests are ignored.
	failedURLStatus int

	mu             sync.Mutex // guards all below
	health         health
	learnedLimit   int       // size of the largest request to try; 0 if unknown
	tooLargeStatus int       // HTTP status that larger requests got; 0 if they got no response
	learnedUntil   time.Time // when learnedLimit expires
}

const (
	// learnedLimitMaxAge is how long a learned limit is kept. An administrator may raise the real
	// limit at any time, and finding that out costs only one request.
	learnedLimitMaxAge = 10 * time.Minute
	// idleTimeout is short enough that an idle connection is usually closed here before the server
	// closes it.
	idleTimeout = 30 * time.Second
)

func newEndpoint(cfg EndpointConfig, destCfg Config, conns *connSet) (*endpoint, error) {
	target, err := cfg.Target()
	if err != nil {
		return nil, fmt.Errorf("server %q: %w", cfg.Name, err)
	}
	publicURL, _ := parseTarget(cfg.URL) // Target has already checked it
	ep := &endpoint{
		name:            cfg.Name,
		user:            cfg.Username,
		password:        cfg.Password,
		conns:           conns,
		progress:        composeProgress{},
		isLAM:           destCfg.Kind.RequestFormat().IsLAM,
		connectTimeout:  destCfg.ConnectTimeout,
		responseTimeout: destCfg.ResponseTimeout,
		guard:           destCfg.Lockout,
		destination:     destCfg.Name,
		hasSecretURL:    cfg.URLSecret != "",
	}
	if u := target.User; u != nil && ep.user == "" {
		ep.user = u.Username()
		ep.password, _ = u.Password()
	}
	target.User = nil
	ep.target = target
	ep.displayURL = displayURL(publicURL)
	if !ep.isLAM {
		ep.displayURL = Origin(cfg.URL)
	}
	ep.name = cmp.Or(ep.name, ep.displayURL)

	if cfg.ProxyURL != "" {
		if _, _, err := net.SplitHostPort(cfg.ProxyURL); err != nil {
			return nil, fmt.Errorf("server %q: proxy %q is not HOST:PORT", cfg.Name, cfg.ProxyURL)
		}
		ep.proxy = &url.URL{Scheme: "http", Host: cfg.ProxyURL}
		if cfg.ProxyUsername != "" {
			ep.proxy.User = url.UserPassword(cfg.ProxyUsername, cfg.ProxyPassword)
		}
	}

	ep.configuredSecrets = destCfg.Secrets()
	ep.certs = newCertStore(cfg, destCfg.Kind)
	ep.certs.host = target.Hostname()
	_, _ = ep.certs.refresh() // for a request without a delivery, such as a test; a delivery reports any error
	ep.transport = ep.newTransport(destCfg, target.Hostname())

	ep.session, err = destCfg.Kind.Open(SessionConfig{
		URL:          target,
		NewTransport: func(host string) *Transport { return ep.newTransport(destCfg, host) },
		Dial:         conns.dial,
		TLS:          ep.transport.TLSClientConfig,
		Secrets:      ep.configuredSecrets,
	})
	if err != nil {
		return nil, err
	}
	ep.courier, _ = ep.session.(Courier)
	keys := slices.Concat(ep.session.Secrets(), cfg.secretsIn(target), destCfg.SecretKeys, []string{ep.user})
	slices.Sort(keys)
	ep.key = strings.Join(keys, "")
	if s, ok := ep.session.(*oauthSession); ok && s.tokenURL.Hostname() != target.Hostname() {
		ep.tokenServer = s.tokenURL
	}
	return ep, nil
}

// displayName returns the endpoint's name, preceded by "LAM" or "destination".
func (ep *endpoint) displayName() string {
	if !ep.isLAM {
		return "destination " + ep.name
	}
	return "LAM " + ep.name
}

// recordFailure records a failed delivery, and logs it unless it repeats the previous failure.
func (ep *endpoint) recordFailure(log hclog.Logger, now time.Time, out result) {
	ep.mu.Lock()
	isNew := ep.health.recordFailure(now, out)
	ep.mu.Unlock()
	if isNew {
		log.Debug("server fails", "lam", ep.name, "error", out.asError())
	}
}

func (ep *endpoint) recordSuccess(log hclog.Logger, now time.Time, latency time.Duration) {
	ep.mu.Lock()
	recovered := ep.health.recordSuccess(now, latency)
	ep.mu.Unlock()
	if recovered {
		log.Debug("server works again", "lam", ep.name)
	}
}

// learnSizeLimit records that requests larger than limit are rejected. status is the HTTP status of
// the rejections, or 0 if they got no response.
func (ep *endpoint) learnSizeLimit(limit, status int, now time.Time) {
	ep.mu.Lock()
	defer ep.mu.Unlock()
	ep.learnedLimit = limit
	ep.tooLargeStatus = status
	ep.learnedUntil = now.Add(learnedLimitMaxAge)
}

// sizeLimit returns the size of the largest request to try.
func (ep *endpoint) sizeLimit(hardCap int, now time.Time) int {
	ep.mu.Lock()
	defer ep.mu.Unlock()
	if ep.learnedLimit == 0 || !now.Before(ep.learnedUntil) {
		return hardCap
	}
	return min(hardCap, ep.learnedLimit)
}

// Secrets returns the configured secrets of all endpoints. They are redacted from every server's
// responses, whichever server they were sent to. A Session adds its own secrets.
func (c Config) Secrets() redact.Set {
	secrets := redact.Set{Tokens: c.SecretKeys}
	for _, cfg := range c.Endpoints {
		secrets.Logins = append(secrets.Logins, redact.Login{
			User:     cfg.Username,
			Password: cfg.Password,
		}, redact.Login{User: cfg.ProxyUsername, Password: cfg.ProxyPassword})
		if target, err := cfg.Target(); err == nil {
			password, _ := target.User.Password()
			secrets.Logins = append(secrets.Logins, redact.Login{User: target.User.Username(), Password: password})
			secrets.Tokens = append(secrets.Tokens, cfg.secretsIn(target)...)
		}
	}
	// Add each encoded Basic credential as a token, so that an echoed Authorization header is
	// masked and the text around it is kept.
	for _, login := range secrets.Logins {
		if login.Password != "" {
			secrets.Tokens = append(secrets.Tokens,
				base64.StdEncoding.EncodeToString([]byte(login.User+":"+login.Password)),
				base64.StdEncoding.EncodeToString([]byte("\x00"+login.User+"\x00"+login.Password))) // SMTP's AUTH PLAIN
		}
	}
	return secrets
}

// secrets returns the configured secrets, and the session's secrets of the last request.
func (ep *endpoint) secrets() redact.Set { return ep.configuredSecrets.With(ep.sessionSecrets...) }
