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

	"scomconnector/cmd/daemon/rpc"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/scom"
	"scomconnector/publisher"
)

// Ability is what a node could do as leader: whether it reaches SCOM, and a LAM of each destination. A refused log-on is
// never a lack: after a handover for that reason two nodes would lock one account. Nodes send it to each other as JSON.
type Ability struct {
	Version uint64 `json:"version"` // of the settings that it is about; 0: the node knows none
	Lines   []Line `json:"lines"`
	// Missing is a secret, a file or the SDK that the settings need and the node lacks, even if other servers would do.
	Missing string `json:"missing,omitempty"`
}

// Line is the Ability for one pipeline.
type Line struct {
	Pipeline string `json:"pipeline"`
	Lacks    string `json:"lacks"` // in an operator's words; empty: the node could deliver
	local    bool   // see localFault; known only of this node
}

// localFault is a lack that no waiting ends: this node cannot use its settings, or a secret or file that they name.
type localFault struct{ error }

func (a Ability) lacksLocally() bool {
	return slices.ContainsFunc(a.Lines, func(l Line) bool { return l.Lacks != "" && l.local })
}

// Can reports whether the node could deliver to the pipeline.
func (a Ability) Can(pipeline string) bool {
	return slices.ContainsFunc(a.Lines, func(l Line) bool { return l.Pipeline == pipeline && l.Lacks == "" })
}

// Any reports whether the node could deliver to at least one destination, or there is none yet: adding one needs a leader.
func (a Ability) Any() bool {
	return a.Version > 0 && len(a.Lines) == 0 || slices.ContainsFunc(a.Lines, func(l Line) bool { return l.Lacks == "" })
}

// Lacks says why the node cannot deliver everything; empty: it can.
func (a Ability) Lacks() string {
	if a.Version == 0 {
		return "it has no settings yet"
	}
	var all []string
	for _, l := range a.Lines {
		if l.Lacks != "" && !slices.Contains(all, l.Lacks) {
			all = append(all, l.Lacks)
		}
	}
	return strings.Join(all, "; ")
}

// covers reports whether this node, with the same settings, could do all that the other one can.
func (a Ability) covers(other Ability) bool {
	return a.Version == other.Version && a.Version > 0 && !slices.ContainsFunc(other.Lines, func(l Line) bool { return l.Lacks == "" && !a.Can(l.Pipeline) })
}

// exceeds reports whether this node could do all that the other one can, and more.
func (a Ability) exceeds(other Ability) bool {
	return a.covers(other) && slices.ContainsFunc(a.Lines, func(l Line) bool { return l.Lacks == "" && !other.Can(l.Pipeline) })
}

const (
	// ProbeTime bounds a probe, which tries everything at once.
	ProbeTime = 4 * time.Second
	// probeAgain is how long the answer holds: several may ask at the same time.
	probeAgain = 10 * time.Second
)

// AbilityCall asks a member whether it could deliver as leader. The daemon serves it, since only it knows whether the node is ready.
const AbilityCall rpc.Call[AbilityQuestion, Ability] = "work"

// AbilityQuestion is the question of AbilityCall.
type AbilityQuestion struct {
	// MaxAge marks a routine question, for which any probe of that age will do. Without it, the answer decides on a failover.
	MaxAge time.Duration `json:"maxAge,omitempty"`
}

// prober remembers the last Ability. busy has one slot, which a probe takes.
type prober struct {
	busy    chan struct{}
	last    Ability
	at      time.Time
	routine bool // a decision does not use it, or it would mostly get an old one
}

// holds reports whether the last probe answers the question.
func (p *prober) holds(q AbilityQuestion) bool {
	switch age := time.Since(p.at); {
	case q.MaxAge == 0:
		return age < probeAgain && !p.routine
	case p.last.Lacks() != "":
		return age < lackHolds
	default:
		return age < q.MaxAge
	}
}

func (c *Controller) version() uint64 { return c.cfg.Cluster.View().State.ConfigNumber() }

// Ability finds out what this node could do with the settings in use.
func (c *Controller) Ability(ctx context.Context) Ability { return c.Answer(ctx, AbilityQuestion{}) }

// Answer is this node's answer to AbilityCall.
func (c *Controller) Answer(ctx context.Context, q AbilityQuestion) Ability {
	a := c.abilityWith(ctx, q, c.version(), c.cfg.Settings.Of)
	if cfg, err := c.cfg.Settings.Of(a.Version); a.Version > 0 && err == nil {
		if missing := cmp.Or(cfg.Unreadable(), cfg.LacksSDK(c.cfg.Node)); missing != nil {
			a.Missing = missing.Error()
		}
	}
	return a
}

// abilityWith is Ability for a version of the settings that read returns.
func (c *Controller) abilityWith(ctx context.Context, q AbilityQuestion, version uint64, read func(version uint64) (*settings.Cluster, error)) Ability {
	if version == 0 {
		return Ability{}
	}
	p, asked := &c.prober, time.Now() // a probe that ends meanwhile is new enough, and there is no time for two
	select {
	case p.busy <- struct{}{}:
		defer func() { <-p.busy }()
	case <-ctx.Done():
		return Ability{}
	}
	if p.last.Version == version && (p.holds(q) || p.at.After(asked)) {
		return p.last
	}
	cfg, err := read(version)
	if err != nil {
		return Ability{Version: version, Lines: []Line{{Lacks: "the settings in use cannot be read by " + c.cfg.Node.NodeID + ": " + err.Error(), local: true}}}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ProbeTime) // the next one who asks gets the answer, too
	defer cancel()
	p.last, p.at, p.routine = c.probe(ctx, version, cfg), time.Now(), q.MaxAge > 0
	return p.last
}

// probe tries everything at once.
func (c *Controller) probe(ctx context.Context, version uint64, cfg *settings.Cluster) Ability {
	a := Ability{Version: version}
	all := cfg.Pipelines()
	lams := make([]error, len(all))
	var consoles error
	var wg sync.WaitGroup
	if cfg.IsActiveAlertPolling || cfg.IsActiveEventPolling {
		wg.Go(func() { consoles = c.reachSCOM(ctx, cfg) })
		for i, d := range all {
			wg.Go(func() { lams[i] = c.reachLAM(ctx, cfg, d) })
		}
	}
	wg.Wait()
	for i, d := range all {
		l := Line{Pipeline: d.Pipeline()}
		if err := errors.Join(consoles, lams[i]); err != nil {
			l.Lacks = c.cfg.Node.NodeID + " " + strings.ReplaceAll(err.Error(), "\n", ", and ")
			l.local = errors.As(err, new(localFault)) || cfg.LacksSDK(c.cfg.Node) != nil
		}
		a.Lines = append(a.Lines, l)
	}
	return a
}

// reachSCOM says why no console can be reached; nil: one can.
func (c *Controller) reachSCOM(ctx context.Context, cfg *settings.Cluster) error {
	consoles, err := cfg.ReadableScom()
	if err != nil && len(consoles.Consoles) == 0 {
		return localFault{fmt.Errorf("could not log on to SCOM: %w", err)}
	}
	consoles.Dial, consoles.SDK, consoles.Lockout = c.cfg.Dial, c.cfg.SDK, c.cfg.Lockout
	client, err := scom.New(consoles, hclog.NewNullLogger())
	if err != nil {
		return localFault{fmt.Errorf("cannot use the SCOM servers' settings: %w", err)}
	}
	defer client.Close()
	ctx, done := context.WithCancel(ctx)
	defer done()
	faults := make([]error, len(consoles.Consoles))
	var wg sync.WaitGroup
	for i := range faults {
		wg.Go(func() {
			if faults[i] = client.Ping(ctx, i); faults[i] == nil {
				done() // one is enough
			}
		})
	}
	wg.Wait()
	if len(faults) == 0 || slices.Contains(faults, nil) {
		return nil
	}
	if ctx.Err() != nil {
		return errors.New("cannot reach SCOM in time")
	}
	return fmt.Errorf("cannot reach SCOM (%w)", faults[0])
}

// reachLAM says why no LAM of the destination can be reached; nil: one can.
func (c *Controller) reachLAM(ctx context.Context, cfg *settings.Cluster, d settings.Destination) error {
	lams, err := cfg.ReadablePublisher(d)
	if err != nil && len(lams.LAMs) == 0 {
		return localFault{fmt.Errorf("could not post to destination %s: %w", d.Name, err)}
	}
	lams.Dial = c.cfg.Dial
	if err := publisher.Reach(ctx, lams); err != nil {
		return fmt.Errorf("cannot reach destination %s (%s)", d.Name, strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return nil
}

// present is what this node, which leads, can do now. A pipeline without an outage works; the others are judged as on any
// node. So a console that answers everybody with errors is no reason to hand over: the other node would hand it back.
func (c *Controller) present(ctx context.Context) (able Ability, outage bool) {
	running, stopped := c.cfg.Delivery.Statuses()
	if !stopped && !slices.ContainsFunc(running, down) {
		return Ability{}, false
	}
	able = c.Ability(ctx)
	able.Lines = slices.Clone(able.Lines)
	for i, l := range able.Lines {
		if slices.ContainsFunc(running, func(p poller.Status) bool { return p.Name == l.Pipeline && !down(p) }) {
			able.Lines[i].Lacks = ""
		}
	}
	return able, true
}

// down reports whether the pipeline's consoles or its destination are away, for any reason.
func down(p poller.Status) bool { return !p.ConsolesDownSince.IsZero() || !p.LAMAwaySince.IsZero() }
