package alarm

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster/datadir"
	"scomconnector/cmd/daemon/trace/journal"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

const (
	critical = 5 // the severity of every alarm; a clear has 0

	repeatInterval = 15 * time.Minute
	retryDelay     = 30 * time.Second // from the start of a failed post
	postTimeout    = time.Minute
	// maxAbsence is how long a node may be down, and still assume that its alarm is open. Later,
	// another node may have cleared the alarm, and silence would hide a new outage.
	maxAbsence = time.Hour
)

// SenderConfig holds the dependencies for posting and saving alarms without a pipeline.
type SenderConfig struct {
	Node    *settings.Node
	File    func(name string) datadir.JSONFile // returns a file in DataDir
	Dial    func(ctx context.Context, network, addr string) (net.Conn, error)
	Lockout *lockout.Guard
	Metrics *publisher.Metrics
	Journal *journal.Journal // may be nil
	Log     hclog.Logger
}

// Settings tell where alarms go, and under which name.
type Settings struct {
	Cluster         *settings.Cluster // nil if none are usable; only the status and the log then report a fault
	ManagementGroup string
}

// alarm is an event that the destinations should get. With severity 0, it clears the alarm.
type alarm struct {
	alert.SelfEvent
	node     string                        // the event's source; empty for this node
	cluster  string                        // the name to raise the alarm under; empty for the current name
	isUrgent bool                          // there is no later chance, so the post waits for no earlier one
	isMuted  func(destination string) bool // may be nil
}

// open identifies an alarm that may be open. Cluster and Kind are part of the signature, by which the
// destination identifies the alarm.
type open struct {
	Destination string `json:"destination"` // empty for every destination
	Cluster     string `json:"cluster"`     // empty for the current name
	Kind        string `json:"kind"`
}

// isAt reports whether the alarm may be open at d, which may have been renamed since.
func (o open) isAt(d settings.Destination) bool {
	if o.Destination == "" {
		return d.AcceptsSelfEvents()
	}
	return o.Destination == d.Name || o.Destination == d.PreviousName
}

// progress is how far an alarm has been raised or cleared at one destination.
type progress struct {
	raisedAt   time.Time // zero if only attempted
	isClearing bool      // a clear may have arrived
	inFlight   int       // posts
	retryAt    time.Time
}

func (p *progress) mayPost() bool { return p.inFlight == 0 && !time.Now().Before(p.retryAt) }

// post is one event for one destination.
type post struct {
	alarm    alarm
	key      open
	to       settings.Destination
	progress *progress
}

// sender knows which alarms may be open, and posts over connections of its own. It is safe for
// concurrent use.
type sender struct {
	SenderConfig
	mu   sync.Mutex // guards open and its values; never held during I/O
	open map[open]*progress
}

func newSender(cfg SenderConfig) *sender {
	return &sender{SenderConfig: cfg, open: map[open]*progress{}}
}

// add remembers alarms that may be open.
func (s *sender) add(entries ...entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		s.reopen(e.open).raisedAt = e.RaisedAt
	}
}

// reopen marks an alarm as possibly open. An earlier clear no longer counts, even one that is still in
// flight. The caller holds s.mu.
func (s *sender) reopen(key open) *progress {
	if p := s.open[key]; p == nil || p.isClearing {
		s.open[key] = &progress{}
	}
	return s.open[key]
}

// entries returns the alarms that may be open, in a stable order.
func (s *sender) entries() (all []entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, p := range s.open {
		all = append(all, entry{open: key, RaisedAt: p.raisedAt})
	}
	slices.SortFunc(all, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Destination, b.Destination))
	})
	return all
}

func (s *sender) clusterName(in Settings) string {
	return in.Cluster.ClusterName(in.ManagementGroup, s.Node.Primary())
}

// plan returns the posts that are due, which the caller must pass to send. An alarm that is not
// listed stays as it is.
func (s *sender) plan(in Settings, wanted []alarm) (posts []post) {
	if in.Cluster == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range wanted {
		if a.Severity == 0 {
			posts = append(posts, s.planClear(in, a)...)
		} else {
			posts = append(posts, s.planRaise(in, a)...)
		}
	}
	return posts
}

func (s *sender) planRaise(in Settings, a alarm) (posts []post) {
	for _, d := range in.Cluster.AllDestinations() {
		if !d.GetsAlarms() {
			continue
		}
		key := open{Destination: d.Name, Cluster: cmp.Or(a.cluster, s.clusterName(in)), Kind: a.Kind}
		if p := s.open[key]; p != nil && !p.isClearing {
			age := time.Since(p.raisedAt)
			isRepeatDue := a.isUrgent || (age >= repeatInterval && p.mayPost())
			if !isRepeatDue {
				continue
			}
			// A repeat would be a new incident or message. It counts as sent, so that the age
			// grows only while this node is down, and then waits for OutageAlertAfter.
			if !d.IgnoresRepeatedAlarms() && age < maxAbsence+in.Cluster.OutageAlertAfter {
				p.raisedAt = time.Now().UTC()
				continue
			}
		}
		if a.isMuted != nil && a.isMuted(d.Name) {
			continue
		}

		p := s.reopen(key)
		p.inFlight++
		posts = append(posts, post{alarm: a, key: key, to: d, progress: p})
	}
	return posts
}

// planClear first adapts the open alarms to the settings: it follows a destination's new name, and
// forgets a destination that was removed.
func (s *sender) planClear(in Settings, a alarm) (posts []post) {
	destinations := in.Cluster.AllDestinations()
	for key, p := range maps.Clone(s.open) {
		isNamed := func(d settings.Destination) bool { return d.Name == key.Destination }
		isCurrent := key.Cluster != "" && slices.ContainsFunc(destinations, isNamed)
		if key.Kind != a.Kind || isCurrent {
			continue
		}
		delete(s.open, key)
		isPrecaution := key.Destination == "" && p.raisedAt.IsZero() // see saveWithStopAlarm
		for _, d := range destinations {
			disturbsPeople := isPrecaution && d.LifeCycle().PeopleReadEnds()
			if key.isAt(d) && !disturbsPeople {
				s.reopen(open{Destination: d.Name, Cluster: cmp.Or(key.Cluster, s.clusterName(in)), Kind: a.Kind})
			}
		}
	}

	for _, d := range destinations {
		for key, p := range s.open {
			if key.Kind == a.Kind && key.Destination == d.Name && p.mayPost() {
				*p = progress{isClearing: true, inFlight: 1}
				posts = append(posts, post{alarm: a, key: key, to: d, progress: p})
			}
		}
	}
	return posts
}

// send makes the posts concurrently, and returns the error of each. It abandons a post at the timeout,
// because the post may be reading secrets from a hung disk.
func (s *sender) send(ctx context.Context, timeout time.Duration, in Settings, posts []post) []error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	began := time.Now()
	errs := make([]error, len(posts))
	var wg sync.WaitGroup
	for i, p := range posts {
		result := make(chan error, 1)
		go func() { result <- s.publish(ctx, in, p) }()
		wg.Go(func() {
			select {
			case errs[i] = <-result:
			case <-ctx.Done():
				errs[i] = ctx.Err()
			}
			s.recordResult(p, began, errs[i])
		})
	}
	wg.Wait()
	return errs
}

func (s *sender) publish(ctx context.Context, in Settings, p post) error {
	publisherCfg, err := in.Cluster.ReadablePublisherConfig(p.to)
	if err != nil && len(publisherCfg.Endpoints) == 0 {
		return err
	}
	publisherCfg.Dial = s.Dial
	publisherCfg.Lockout = s.Lockout

	origin := normalise.Config{
		ManagementGroup:  in.ManagementGroup,
		Cluster:          p.key.Cluster,
		Node:             cmp.Or(p.alarm.node, s.Node.NodeID),
		ConnectorAddress: s.Node.AdvertiseUrl,
	}
	event := p.alarm.SelfEvent
	event.Class = "connector"
	event.At = time.Now().UTC()
	switch result, err := p.to.PostSelfEvent(ctx, publisherCfg, origin, event, s.Metrics); {
	case err != nil:
		return err
	case len(result.Rejections) > 0 && result.Rejections[0].Unproven && event.Severity == 0:
		return nil // a webhook that rejects the clear of an unknown alarm would do so forever
	case len(result.Rejections) > 0:
		r := result.Rejections[0]
		return fmt.Errorf("%s rejects it with %d (%s)", r.Endpoint, r.Status, r.ResponseText)
	case result.Err != nil:
		return result.Err
	}
	return nil
}

func (s *sender) recordResult(p post, began time.Time, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.progress.inFlight--
	if err == nil {
		s.Journal.AddChange(p.to.Name, p.to.LifeCycle().Audience, new(p.alarm.Delivered(!p.progress.raisedAt.IsZero())))
	}
	switch {
	case err != nil:
		p.progress.retryAt = began.Add(retryDelay)
	case p.alarm.Severity > 0:
		p.progress.raisedAt = time.Now().UTC()
	case s.open[p.key] == p.progress: // otherwise it was raised again meanwhile
		delete(s.open, p.key)
	}
}

// logResults is separate from send, because a write to the log file may hang.
func (s *sender) logResults(ctx context.Context, posts []post, errs []error) {
	for i, p := range posts {
		switch {
		case errs[i] == nil && p.alarm.Severity > 0:
			s.Log.Warn("sent an alarm to a destination", "kind", p.key.Kind, "destination", p.to.Name)
		case errs[i] != nil && ctx.Err() == nil:
			s.Log.Warn("an alarm or its clear was not delivered to a destination",
				"kind", p.key.Kind, "destination", p.to.Name, "error", errs[i])
		}
	}
}
