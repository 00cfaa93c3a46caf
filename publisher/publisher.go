package publisher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/retry"
)

// Config describes one destination. A zero duration or size selects the default.
type Config struct {
	Name      string
	Kind      Kind
	Endpoints []EndpointConfig // in order of preference; at least one
	// SecretKeys are only for redaction: the keys in the addresses, and those of all of the vendor's
	// APIs, because one API may echo another's key.
	SecretKeys      []string
	MaxPayloadBytes int           // hard cap on a request body; default 1 MiB
	ConnectTimeout  time.Duration // TCP, proxy and TLS together; default 5 s
	ResponseTimeout time.Duration // longest time without upload progress or a response; default 30 s
	ProbeInterval   time.Duration // between two connection tests of an idle endpoint; default 10 s
	// MaxRequestsPerMinute limits the requests with events, provided that Paces, which holds the
	// rate limiter of each destination, is set. Publish waits for the limit through its option
	// Wait.
	MaxRequestsPerMinute int
	Paces                *retry.RateLimiters
	// Lockout pauses the requests with a rejected password or key. It may be nil.
	Lockout *lockout.Guard
	// TendsRecipients is for a Destination that lasts. It then tests and retries a Courier's recipients.
	TendsRecipients bool
	// Dial replaces the network in tests.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// EndpointConfig describes one address of a destination of any Kind.
type EndpointConfig struct {
	Name string // display name; defaults to the address
	URL  string // http, https, smtp or smtps; credentials in the URL are used for Basic authentication, and never shown
	// URLSecret is the secret remainder of the address, which is never shown: a path, a query, or
	// both. It may also be a full address that begins with URL.
	URLSecret string
	// PublicKeyFile holds certificates in PEM or DER. A leaf certificate is pinned, and a CA is
	// used to verify the name and the chain. Without the file, the system's roots are used.
	PublicKeyFile                string
	ProxyURL                     string // "host:port", or empty for a direct connection; the environment is ignored
	ProxyUsername, ProxyPassword string
	Username, Password           string // for Basic authentication
	ClientCertFile               string // PEM or DER
	ClientKeyFile                string // PEM; may be the same file as ClientCertFile
}

const (
	defaultMaxPayload     = 1 << 20 // nginx rejects larger bodies by default
	defaultConnectTimeout = 5 * time.Second
	// A LAM normally responds on receipt, but its slow modes take up to 20 s
	// (rpc_response_timeout).
	defaultResponseTimeout = 30 * time.Second
	defaultProbeInterval   = 10 * time.Second
)

func (c *Config) setDefaults() {
	c.MaxPayloadBytes = cmp.Or(c.MaxPayloadBytes, defaultMaxPayload)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, defaultConnectTimeout)
	c.ResponseTimeout = cmp.Or(c.ResponseTimeout, defaultResponseTimeout)
	c.ProbeInterval = cmp.Or(c.ProbeInterval, defaultProbeInterval)
	if c.Dial == nil {
		c.Dial = (&net.Dialer{KeepAlive: 15 * time.Second}).DialContext
	}
}

// Destination delivers events to one destination. It is safe for concurrent use, but calls of
// Publish may overlap only with OneEventPerRequest. Close it when it is no longer needed.
type Destination struct {
	cfg               Config
	log               hclog.Logger
	metrics           *Metrics
	format            RequestFormat
	endpoints         []*endpoint
	conns             *connSet // every open connection
	pace              *retry.RateLimiter
	pauseEndRequested atomic.Bool // EndPause was called since the last request
	turn              turn
	window            requestWindow

	mu        sync.Mutex    // guards inUse and recovered
	inUse     int           // index of the endpoint that last accepted a request
	recovered chan struct{} // closed and replaced when an unreachable endpoint becomes reachable

	stopProbes context.CancelFunc
	probes     sync.WaitGroup
}

// New validates cfg, and starts probing the endpoints. No endpoint needs to be up, and no
// certificate file needs to exist yet. Such faults are reported by deliveries.
func New(cfg Config, log hclog.Logger, m *Metrics) (*Destination, error) {
	cfg.setDefaults()
	format := newRequestFormat(cfg)
	if len(cfg.Endpoints) == 0 {
		return nil, errors.New("destination " + cfg.Name + ": no address is configured")
	}
	if format.capacity() < 2 {
		return nil, fmt.Errorf("destination %s: a request body of %d bytes has no room for an event; the least is %d",
			cfg.Name, format.MaxBytes, format.MaxBytes-format.capacity()+2)
	}

	d := &Destination{
		cfg:       cfg,
		log:       log.Named("publisher").With("destination", cfg.Name),
		metrics:   m,
		format:    format,
		turn:      make(turn, 1),
		recovered: make(chan struct{}),
	}
	d.conns = newConnSet(cfg.Dial, cfg.ConnectTimeout)
	d.pace = cfg.Paces.For(cfg.Name, cfg.MaxRequestsPerMinute)
	usedNames := map[string]bool{}
	for _, c := range cfg.Endpoints {
		ep, err := newEndpoint(c, cfg, d.conns)
		if err != nil {
			return nil, fmt.Errorf("destination %s: %w", cfg.Name, err)
		}
		ep.name = claimUniqueName(usedNames, ep.name)
		ep.turn = d.turn
		d.endpoints = append(d.endpoints, ep)
	}

	ctx, stop := context.WithCancel(context.Background())
	d.stopProbes = stop
	for _, ep := range d.endpoints {
		d.probes.Go(func() { d.runProbes(ctx, ep) })
		if ep.courier != nil && cfg.TendsRecipients {
			d.probes.Go(func() { d.tendRecipients(ctx, ep) })
		}
	}
	return d, nil
}

// claimUniqueName returns name, with a number if it is already in used, and adds the result to
// used. Names must be unique, because a rejection identifies its endpoint by name.
func claimUniqueName(used map[string]bool, name string) string {
	unique := name
	for n := 2; used[unique]; n++ {
		unique = name + " (" + strconv.Itoa(n) + ")"
	}
	used[unique] = true
	return unique
}

// Close stops the probes and closes every connection. No Publish may be running.
func (d *Destination) Close() {
	d.stopProbes()
	for _, ep := range d.endpoints {
		ep.close()
	}
	d.conns.close()
	d.probes.Wait()
}

// Capacity returns how many bytes of a request body are available for events. A batch is small
// enough for one request if the sum of len(Body)+1 is at most that. A larger batch is split. Other
// limits, such as MaxEvents, may split a smaller batch too.
func (d *Destination) Capacity() int { return d.format.capacity() }

// OneEventPerRequest reports whether each event needs a request of its own.
func (d *Destination) OneEventPerRequest() bool { return d.format.MaxEvents == 1 }

// Pace returns the rate limiter of the requests, or nil if there is none.
func (d *Destination) Pace() *retry.RateLimiter { return d.pace }

// MaxEvents returns the maximum number of events in a request, or math.MaxInt if there is no limit.
func (d *Destination) MaxEvents() int { return d.format.MaxEvents }

// Publish tries once to deliver the batch: to the most preferred endpoint that works and, if that
// fails, to the others in turn. An event that an endpoint rejects while it accepts others gets the
// result alert.EventRejected. An event that is still alert.EventPending may have arrived if a
// response was lost. The events keep their order.
//
// Publish never parks an event, and waits only through o.Wait. It returns when ctx ends, and each
// of its requests has a timeout. It keeps no reference to the batch. Unless the Kind is a Composer,
// it modifies the events whose response was lost: it sets MayNotBeOpen on closes, and clears
// NewToDestination.
func (d *Destination) Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	d.turn.take()
	defer d.turn.release()
	a := newAttempt(d, batch, o)
	a.run(ctx)
	return a.delivery(ctx)
}

// EndPause lets the next request pass despite a Classification.Pause or a rejected key.
func (d *Destination) EndPause() {
	d.pauseEndRequested.Store(true)
	d.cfg.Lockout.AllowKeys(d.cfg.Name)
}

// IsRejectionProven reports whether the endpoint of a rejection has accepted another request since,
// which proves that the event was at fault. It returns false for an unknown endpoint.
func (d *Destination) IsRejectionProven(r alert.Rejection) bool {
	for _, ep := range d.endpoints {
		if ep.name == r.Endpoint {
			return ep.acceptedRequests.Load() > r.AcceptedCount
		}
	}
	return false
}

// markInUse records that ep has accepted a request, and logs a change of endpoint.
func (d *Destination) markInUse(ep *endpoint) {
	d.mu.Lock()
	before := d.endpoints[d.inUse]
	d.inUse = slices.Index(d.endpoints, ep)
	d.mu.Unlock()
	if before != ep {
		d.log.Debug("delivering to another server", "lam", ep.name, "before", before.name)
	}
}
