package pipeline

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
)

const (
	// refreshInterval is how often open alerts are sent again to a destination that forgets them.
	// It bounds how long a destination that has lost its alerts is without them.
	refreshInterval = time.Minute
	// The limits of the firingCache. Alerts that do not fit are sent only when they change, and the
	// status counts them.
	maxCachedEvents = 20_000
	maxCachedBytes  = 32 << 20

	// maxEndRefreshAge is how long the event that ends an alert keeps being sent again. The
	// destination could otherwise lose that event by restarting before it has notified anybody. A
	// failover stops these refreshes, since the ends are kept only in memory.
	maxEndRefreshAge = 5 * time.Minute

	// kindRefresh is the Kind of an event that refreshes an alert.
	kindRefresh = "repeat"
)

// firingCache holds the events of the open alerts for a destination that forgets alerts unless they
// are refreshed, such as Alertmanager. The reader fills it, and the sender refreshes the alerts
// from it, even while SCOM is down. A change that Config.Changes does not send by itself still
// arrives with the next refresh. A new pipeline fills the cache from a reconcile pass (a read of
// all open alerts), which it begins at once.
//
// The cache does not decide which alerts are open. An event is refreshed while the ledger has its
// alert as open, and no other version of the alert is on its way to the destination. A nil
// *firingCache refreshes nothing.
type firingCache struct {
	mu          sync.Mutex // guards the fields of this group
	alerts      map[alert.ID]cachedEvent
	bodyCount   int       // how many entries in the map above have a body
	bodyBytes   int       // total size of those bodies
	complete    bool      // the cache has all alerts that were open when the pipeline began
	nextRoundAt time.Time // when the next round (one refresh of each cached event) is due

	// Only the sender uses these fields.
	alarms           map[string]cachedEvent   // the last accepted event of each of the connector's own alarms
	ended            map[alert.ID]cachedEvent // recently accepted events that end an alert
	endedBytes       int                      // total size of the bodies in ended
	round            []alert.Event            // events that the current round has yet to refresh
	unrefreshedCount int                      // alerts that this round has left out, or that were rejected
	roundBegan       time.Time                // start of this round; zero if the cache was incomplete
	lastFullRound    time.Time                // start of the last round that refreshed everything; zero if none
}

// cachedEvent is the encoded event of an alert or alarm in the firingCache.
type cachedEvent struct {
	version  alert.Version
	workflow *alert.Workflow // the alert's rule or monitor, as known when body was encoded
	cachedAt time.Time
	body     []byte // nil if the cache was full
}

func newFiringCache(deps Deps) *firingCache {
	cache := &firingCache{
		alerts: map[alert.ID]cachedEvent{}, alarms: map[string]cachedEvent{}, ended: map[alert.ID]cachedEvent{},
		nextRoundAt: time.Now().Add(refreshInterval),
		complete:    !deps.Ledger.Position().Started || len(slices.Collect(deps.Ledger.Open())) == 0,
	}
	if cache.complete { // there is nothing to refresh
		cache.lastFullRound = time.Now()
	}
	return cache
}

// isIncomplete reports whether the cache still misses alerts that the previous pipeline has sent.
func (c *firingCache) isIncomplete() bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.complete
}

// onSweepFinished is called when a sweep has read all open alerts. After the first sweep,
// they are refreshed at once.
func (c *firingCache) onSweepFinished() {
	if c.isIncomplete() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.complete = true
		c.nextRoundAt = time.Time{}
	}
}

// onOutageEnded makes a refresh due at once, because the destination may have been restarted.
func (c *firingCache) onOutageEnded() {
	if c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.nextRoundAt = time.Time{}
	}
}

// remember caches the event of an alert that the destination has, or is about to get.
func (c *firingCache) remember(a *alert.Alert, encoder Encoder) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	v := a.Version()
	old := c.alerts[a.ID]
	sameWorkflow := a.Workflow == nil || a.Workflow == old.workflow
	needsNoBody := old.body != nil || c.bodyCount >= maxCachedEvents
	if old.version == v && sameWorkflow && needsNoBody {
		return
	}
	c.forget(a.ID)
	if a.Closed() {
		return
	}
	body, err := encoder.Append(nil, a)
	if err != nil || encoder.HasEnded(body) { // the reader sets aside an alert that cannot be encoded
		return
	}

	kept := cachedEvent{version: v, workflow: a.Workflow, cachedAt: time.Now()}
	if c.bodyCount < maxCachedEvents && c.bodyBytes+len(body) <= maxCachedBytes {
		kept.body = slices.Clone(body) // drop the spare capacity that Append has left
		c.bodyCount++
		c.bodyBytes += len(body)
	}
	c.alerts[a.ID] = kept
}

// forget removes an open alert from the cache. The caller must hold c.mu.
func (c *firingCache) forget(id alert.ID) {
	if body := c.alerts[id].body; body != nil {
		c.bodyCount--
		c.bodyBytes -= len(body)
	}
	delete(c.alerts, id)
}

// onAccepted caches an accepted event if it ends an alert that the destination may have had. Only
// the sender calls it.
func (c *firingCache) onAccepted(e *alert.Event, encoder Encoder) {
	if c == nil {
		return
	}
	c.forgetEnd(e.ID)
	if !e.Precaution && encoder.HasEnded(e.Body) &&
		len(c.ended) < maxCachedEvents && c.endedBytes+len(e.Body) <= maxCachedBytes {
		c.ended[e.ID] = cachedEvent{version: e.Version, cachedAt: time.Now(), body: slices.Clone(e.Body)}
		c.endedBytes += len(e.Body)
	}
}

// forgetEnd removes the cached event that ended the alert, if there is one.
func (c *firingCache) forgetEnd(id alert.ID) {
	c.endedBytes -= len(c.ended[id].body)
	delete(c.ended, id)
}

// rememberAlarm caches a self event that the destination has accepted.
func (c *firingCache) rememberAlarm(kind string, body []byte) {
	if c != nil {
		c.alarms[kind] = cachedEvent{cachedAt: time.Now(), body: body}
	}
}

// isAlarmMissing reports whether the cache has no event for an alarm. If the alarm is open
// nevertheless, an earlier pipeline has raised it. This pipeline must raise it again, to have an
// event to refresh.
func (c *firingCache) isAlarmMissing(kind string) bool { return c != nil && c.alarms[kind].body == nil }

// beginRefreshRound starts a round, in which each cached event is sent once, if a round is due. It
// lists the events to refresh, and removes expired ones from the cache.
func (s *sender) beginRefreshRound(cache *firingCache) (begun bool) {
	cache.mu.Lock()
	defer cache.mu.Unlock()
	now := time.Now()
	if now.Before(cache.nextRoundAt) {
		return false
	}
	cache.nextRoundAt = now.Add(refreshInterval - tickInterval)
	cache.unrefreshedCount = 0
	if cache.complete {
		cache.roundBegan = now
	}

	for _, kind := range slices.Sorted(maps.Keys(cache.alarms)) {
		cache.round = append(cache.round, alert.Event{Kind: kind})
	}
	for id, a := range cache.ended {
		if now.Sub(a.cachedAt) > maxEndRefreshAge {
			cache.forgetEnd(id)
		} else {
			cache.round = append(cache.round, alert.Event{Kind: kindRefresh, Version: alert.Version{ID: id}})
		}
	}
	for id, a := range cache.alerts {
		switch open, sending := s.alertState(id); {
		case open && a.body == nil:
			cache.unrefreshedCount++
		case open:
			cache.round = append(cache.round, alert.Event{Kind: kindRefresh, Version: alert.Version{ID: id}})
		case !sending && now.Sub(a.cachedAt) >= refreshInterval:
			// A younger entry stays, because its event may be about to enter a batch.
			cache.forget(id)
		}
	}
	return true
}

// alertState reports whether the alert is open at the destination, and whether a version of it is
// in flight.
func (s *sender) alertState(id alert.ID) (open, sending bool) {
	_, sending = s.inFlight.newest(id)
	return s.pipeline.isOpen(id), sending
}

// refreshBody returns the current body for an event of the round, or nil if the event must not be
// refreshed.
func (s *sender) refreshBody(cache *firingCache, e alert.Event) []byte {
	if e.Kind != kindRefresh {
		alarm := cache.alarms[e.Kind]
		justCleared := s.pipeline.encoder.HasEnded(alarm.body) && time.Since(alarm.cachedAt) <= maxEndRefreshAge
		raised, unconfirmed := s.pipeline.ledger.Alarm(e.Kind)
		isOver := !raised && !justCleared
		if isOver || unconfirmed {
			return nil
		}
		return alarm.body
	}

	open, sending := s.alertState(e.ID)
	if end, ok := cache.ended[e.ID]; ok && !sending {
		return end.body
	}
	cache.mu.Lock()
	a := cache.alerts[e.ID]
	cache.mu.Unlock()
	if !open || sending || s.pipeline.ledger.IsParked(versionKey(a.version)) {
		return nil
	}
	return a.body
}

// nextRefreshBatch pops one batch from the round, or a single event while the destination is down.
func (s *sender) nextRefreshBatch(cache *firingCache) (events []alert.Event) {
	for size := 0; len(cache.round) > 0 && len(events) < s.pipeline.cfg.MaxBatchEvents &&
		size < s.pipeline.cfg.MaxBatchBytes/2; {
		e := cache.round[0]
		cache.round = cache.round[1:]
		e.Body = s.refreshBody(cache, e)
		if e.Body != nil {
			events = append(events, e)
			size += len(e.Body)
		}
		if s.outage.isDown() && len(events) > 0 {
			break
		}
	}
	return events
}

// refreshFiring posts the events of the current round. If new changes are waiting, it leaves the
// rest of the round to the next tick.
func (s *sender) refreshFiring(ctx context.Context) error {
	cache := s.pipeline.firing
	if cache == nil || len(cache.round) == 0 && !s.beginRefreshRound(cache) {
		return nil
	}
	for events := s.nextRefreshBatch(cache); len(events) > 0; events = s.nextRefreshBatch(cache) {
		pending, delivery := s.post(ctx, events)
		cache.unrefreshedCount += len(delivery.Rejections)
		if len(pending) > 0 {
			cache.round = append(pending, cache.round...)
			s.selfEvents.retryPending = true
			return s.waitForDestination(ctx, delivery.Err)
		}
		if len(cache.round) > 0 && (len(s.pacer.ready) > 0 || s.isStopped(ctx)) {
			return nil
		}
	}
	cache.lastFullRound = cache.roundBegan
	s.pipeline.live.set(func(st *Status) { st.Unrepeated = cache.unrefreshedCount })
	return nil
}
