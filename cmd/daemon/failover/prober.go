package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster/rpc"
	"scomconnector/cmd/settings"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
	"scomconnector/publisher"
)

const (
	// probeTimeout bounds a whole probe. It must be shorter than rpc.Timeout.
	probeTimeout = 4 * time.Second
	// maxDecisionProbeAge is how long a failover decision reuses a probe.
	maxDecisionProbeAge = 10 * time.Second
	// maxHealthyProbeAge is how long routine monitoring reuses a probe that found no problem.
	// It is long because each probe connects to SCOM and to every destination.
	maxHealthyProbeAge = 30 * time.Second
	// maxFailedProbeAge is how long routine monitoring reuses a probe that found a problem.
	maxFailedProbeAge = 5 * time.Second
	// probeInterval is how often the leader repeats a check that needs a probe.
	probeInterval = maxDecisionProbeAge
)

// ReadinessCall queries a member's Readiness. Package daemon registers the handler, because the
// call must fail on a node that is cut off from the leader.
const ReadinessCall rpc.Call[ReadinessRequest, Readiness] = "work"

// ReadinessRequest is the request of ReadinessCall.
type ReadinessRequest struct {
	// MaxAge, if set, marks the request as routine monitoring, which accepts a cached result
	// up to this age. For a result with a problem, maxFailedProbeAge applies instead.
	MaxAge time.Duration `json:"maxAge,omitempty"`
}

// decisionRequest requests a result that is fresh enough for a failover decision.
var decisionRequest = ReadinessRequest{MaxAge: 0}

// Prober determines which pipelines a node could serve as leader. It probes SCOM and the
// destinations from this node, and caches the result. It is safe for concurrent use.
type Prober struct {
	cfg   Config
	cache probeCache
}

func newProber(cfg Config) *Prober {
	return &Prober{cfg: cfg, cache: probeCache{lock: make(chan struct{}, 1)}}
}

// ProbeReadiness returns this node's Readiness, fresh enough for a failover decision.
func (p *Prober) ProbeReadiness(ctx context.Context) Readiness {
	return p.ReportReadiness(ctx, decisionRequest)
}

// ReportReadiness returns this node's Readiness. It probes unless the cached result satisfies req.
func (p *Prober) ReportReadiness(ctx context.Context, req ReadinessRequest) Readiness {
	readiness := p.probeUnlessCached(ctx, req, p.cfg.settingsVersion(), p.cfg.Settings.AtVersion)

	cfg, err := p.cfg.Settings.AtVersion(readiness.SettingsVersion)
	if readiness.SettingsVersion > 0 && err == nil {
		if missing := cmp.Or(cfg.CheckReadable(), cfg.CheckSDK(p.cfg.Node)); missing != nil {
			readiness.MissingResource = missing.Error()
		}
	}
	return readiness
}

// queryReadiness returns the Readiness of any member, including this node.
func (p *Prober) queryReadiness(ctx context.Context, id string, req ReadinessRequest) (Readiness, error) {
	if id == p.cfg.Node.NodeID {
		return p.ReportReadiness(ctx, req), nil
	}
	return ReadinessCall.Request(ctx, p.cfg.Peers, id, req)
}

// probeLeader returns the leader's own Readiness during an outage. If Delivery reports neither a
// stop nor a pipeline with an outage, it returns false without probing.
//
// A running pipeline without an outage counts as ready. The probe alone decides about the others,
// as on a standby, so that a console that fails for every client causes no handover. The exception
// is queries that hang, which no probe can see.
func (p *Prober) probeLeader(ctx context.Context) (readiness Readiness, inOutage bool) {
	running, stopped := p.cfg.Delivery.Statuses()
	if !stopped && !slices.ContainsFunc(running, hasOutage) {
		return Readiness{}, false
	}

	isWorking := func(s pipeline.Status) bool { return !hasOutage(s) }
	readiness = p.ProbeReadiness(ctx).withReady(running, isWorking)
	if queriesHang(running) {
		for i := range readiness.Pipelines {
			problem := &readiness.Pipelines[i].Problem
			*problem = cmp.Or(*problem, p.cfg.Node.NodeID+" "+hangProblem)
		}
	}
	return readiness, true
}

// hasOutage reports whether the pipeline's consoles or its destination are down.
func hasOutage(s pipeline.Status) bool {
	return s.ConsolesDown || s.RetriesPosts()
}

// probeCache holds the result of this node's latest probe, and lets only one probe run at
// a time.
type probeCache struct {
	// lock guards the other fields, and is held during a probe. It is a channel of capacity
	// 1 so that a waiting caller can give up when its context is canceled.
	lock       chan struct{}
	result     Readiness
	finishedAt time.Time
	// isRoutine means that the probe was run for monitoring. A failover decision does not reuse
	// such a result, because monitoring probes constantly and the decision would rarely get a new
	// one.
	isRoutine bool
}

// isFreshFor reports whether the cached result is recent enough for req.
func (cache *probeCache) isFreshFor(req ReadinessRequest) bool {
	switch age := time.Since(cache.finishedAt); {
	case req.MaxAge == 0:
		return age < maxDecisionProbeAge && !cache.isRoutine
	case cache.result.Problems() != "":
		return age < maxFailedProbeAge
	default:
		return age < req.MaxAge
	}
}

// probeUnlessCached returns this node's Readiness under the given version of the settings, without
// MissingResource. The result is zero if version is 0, or if ctx ends during another caller's
// probe.
func (p *Prober) probeUnlessCached(
	ctx context.Context,
	req ReadinessRequest,
	version uint64,
	loadSettings func(version uint64) (*settings.Cluster, error),
) Readiness {
	if version == 0 {
		return Readiness{}
	}

	requestedAt := time.Now()
	cache := &p.cache
	select {
	case cache.lock <- struct{}{}:
		defer func() { <-cache.lock }()
	case <-ctx.Done():
		return Readiness{}
	}

	// Accept a probe that finished during the wait: a second would not fit within rpc.Timeout.
	isFresh := cache.isFreshFor(req) || cache.finishedAt.After(requestedAt)
	if isFresh && cache.result.SettingsVersion == version {
		return cache.result
	}

	cfg, err := loadSettings(version)
	if err != nil {
		// The pipelines are unknown, so a single entry without a name carries the problem.
		return Readiness{
			SettingsVersion: version,
			Pipelines: []PipelineReadiness{{
				Problem: "the settings in use cannot be read by " + p.cfg.Node.NodeID + ": " + err.Error(),
				isLocal: true,
			}},
		}
	}

	// Later callers reuse the result, so this caller's cancellation must not spoil it.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	defer cancel()
	cache.result = p.probe(ctx, version, cfg)
	cache.finishedAt = time.Now()
	cache.isRoutine = req.MaxAge > 0
	return cache.result
}

// probe connects to SCOM and to every destination concurrently. If polling is switched off, every
// pipeline counts as ready.
func (p *Prober) probe(ctx context.Context, version uint64, cfg *settings.Cluster) Readiness {
	destinations := cfg.Pipelines()
	destinationErrs := make([]error, len(destinations))
	var scomErr error
	var wg sync.WaitGroup
	if isPollingEnabled(cfg) {
		wg.Go(func() { scomErr = p.probeSCOM(ctx, cfg) })
		for i, dest := range destinations {
			wg.Go(func() { destinationErrs[i] = p.probeDestination(ctx, cfg, dest) })
		}
	}
	wg.Wait()

	// A pipeline needs both SCOM and its own destination.
	readiness := Readiness{SettingsVersion: version}
	for i, dest := range destinations {
		pipeline := PipelineReadiness{Name: dest.Pipeline()}
		if err := errors.Join(scomErr, destinationErrs[i]); err != nil {
			pipeline.Problem = p.cfg.Node.NodeID + " " + strings.ReplaceAll(err.Error(), "\n", ", and ")
			pipeline.isLocal = errors.As(err, new(localError)) || cfg.CheckSDK(p.cfg.Node) != nil
		}
		readiness.Pipelines = append(readiness.Pipelines, pipeline)
	}
	return readiness
}

func isPollingEnabled(cfg *settings.Cluster) bool {
	return cfg.IsActiveAlertPolling || cfg.IsActiveEventPolling
}

// localError marks a probe failure that waiting will not fix, such as an unreadable secret.
type localError struct{ error }

// probeSCOM returns nil if a console whose secrets are readable responds. The error's text is meant
// to follow a node ID.
func (p *Prober) probeSCOM(ctx context.Context, cfg *settings.Cluster) error {
	scomCfg, err := cfg.ReadableScomConfig()
	if err != nil && len(scomCfg.Consoles) == 0 {
		return localError{fmt.Errorf("could not log on to SCOM: %w", err)}
	}
	scomCfg.Dial = p.cfg.Dial
	scomCfg.DialSDK = p.cfg.SDK
	scomCfg.Lockout = p.cfg.Lockout

	client, err := scom.New(scomCfg, hclog.NewNullLogger())
	if err != nil {
		return localError{fmt.Errorf("cannot use the SCOM servers' settings: %w", err)}
	}
	defer client.Close()
	return pingConsoles(ctx, client, len(scomCfg.Consoles))
}

// pingConsoles pings the consoles concurrently, and returns nil as soon as one responds.
func pingConsoles(ctx context.Context, client *scom.Client, numConsoles int) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	errs := make([]error, numConsoles)
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() {
			errs[i] = client.Ping(ctx, i)
			if errs[i] == nil {
				cancel() // the other pings are not needed
			}
		})
	}
	wg.Wait()

	if len(errs) == 0 || slices.Contains(errs, nil) {
		return nil
	}
	if ctx.Err() != nil {
		return errors.New("cannot reach SCOM in time")
	}
	return fmt.Errorf("cannot reach SCOM (%w)", errs[0])
}

// probeDestination returns nil if an endpoint whose secrets are readable accepts a connection. The
// error's text is meant to follow a node ID.
func (p *Prober) probeDestination(
	ctx context.Context, cfg *settings.Cluster, dest settings.Destination,
) error {
	publisherCfg, err := cfg.ReadablePublisherConfig(dest)
	if err != nil && len(publisherCfg.Endpoints) == 0 {
		return localError{fmt.Errorf("could not post to destination %s: %w", dest.Name, err)}
	}
	publisherCfg.Dial = p.cfg.Dial
	if err := publisher.CheckReachable(ctx, publisherCfg); err != nil {
		return fmt.Errorf("cannot reach destination %s (%s)",
			dest.Name, strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return nil
}
