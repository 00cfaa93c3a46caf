package pipeline

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

const (
	// minAbsence is how long a sent alert must be missing from SCOM before it counts as vanished.
	// Two reconciles (checks of all open alerts) must miss it at least
	// this far apart.
	minAbsence = 10 * time.Minute
	// It is suspicious if more than maxVanishedCount alerts vanish, and they are also more than
	// 1/vanishedShareDivisor of the open alerts. SCOM's grooming (its deletion of old alerts) is then an
	// unlikely cause. More likely, the account has lost permissions or a response was incomplete.
	maxVanishedCount     = 20
	vanishedShareDivisor = 20 // 1/20 = 5 %
	// minVanishedMajority sets a second limit: it is also suspicious if at least this many alerts
	// vanish, and they are more than half of a destination's open alerts.
	minVanishedMajority = 5
	// If a pipeline stops while it waits for an operator to confirm its vanished alerts, it still
	// counts as waiting for restartGracePeriod. That gives its successor time for a first reconcile.
	restartGracePeriod = 5 * time.Minute
	// titleSearchTimeout limits a search for the names of vanished alerts. It is shorter than the
	// usual time between two reconciles.
	titleSearchTimeout = 30 * time.Second
)

// absence records since when SCOM has not returned an alert, neither among the open alerts nor by
// ID. It is kept only in memory, so a restart or a failover restarts the wait.
type absence struct {
	since   time.Time
	version alert.Version // the version that was sent
}

// tooManyVanished reports whether so many of the open alerts have vanished that an operator must
// confirm it before they are closed.
func tooManyVanished(vanished, open int) bool {
	isMajority := vanished >= minVanishedMajority && vanished > open/2
	return vanished > max(maxVanishedCount, open/vanishedShareDivisor) || isMajority
}

// sharedVanishedState coordinates the pipelines' handling of vanished alerts, because they share
// one SCOM account: if it loses permissions, alerts vanish for all of them. The zero value is
// ready, and safe for concurrent use.
type sharedVanishedState struct {
	mu               sync.Mutex
	lastNewAbsenceAt time.Time // start of the last reconcile that missed an alert for the first time
	// awaitingConfirmation has the names of the pipelines that wait for an operator's confirmation.
	// The value is when the entry expires, or zero while the pipeline runs.
	awaitingConfirmation map[string]time.Time
}

// recordNewAbsence notes that a reconcile, which began at the given time, has missed an alert for the
// first time.
func (v *sharedVanishedState) recordNewAbsence(at time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if at.After(v.lastNewAbsenceAt) {
		v.lastNewAbsenceAt = at
	}
}

// hasNewAbsenceSince reports whether a reconcile that began after t has found an alert missing for the
// first time. A pipeline whose last reconcile began at t must then run a reconcile too, before another
// pipeline closes anything. Reconciles that began within a second count as one.
func (v *sharedVanishedState) hasNewAbsenceSince(t time.Time) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.lastNewAbsenceAt.Sub(t) > time.Second
}

// setAwaitsConfirmation sets whether a pipeline waits for an operator's confirmation, and reports
// whether any pipeline does.
func (v *sharedVanishedState) setAwaitsConfirmation(pipeline string, waits bool) (anyWaits bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.awaitingConfirmation == nil {
		v.awaitingConfirmation = map[string]time.Time{}
	}
	v.awaitingConfirmation[pipeline] = time.Time{}
	maps.DeleteFunc(v.awaitingConfirmation, func(name string, until time.Time) bool {
		stopsWaiting := name == pipeline && !waits
		expired := !until.IsZero() && time.Now().After(until)
		return stopsWaiting || expired
	})
	return len(v.awaitingConfirmation) > 0
}

// onPipelineStopped lets the pipeline's wait for a confirmation expire after restartGracePeriod.
func (v *sharedVanishedState) onPipelineStopped(pipeline string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if until, waits := v.awaitingConfirmation[pipeline]; waits && until.IsZero() {
		v.awaitingConfirmation[pipeline] = time.Now().Add(restartGracePeriod)
	}
}

// vanishedTracker tracks the sent alerts that a pipeline's reconciles do not find in SCOM,
// until they are closed or reappear. The reader's goroutine owns it.
type vanishedTracker struct {
	pipeline *Pipeline
	log      hclog.Logger
	inFlight *inFlight

	absent map[alert.ID]absence // alerts that the last reconcile did not find, even by ID
	// manualCloses lists the alerts that an operator must close by hand at the destination. The
	// map's key identifies the parked entry (a stored notice for the operator) that lists them.
	manualCloses map[alert.ID][]alert.Version
	// missed are the alerts that the last reconcile found absent or did not query. It is nil until the
	// first reconcile has ended.
	missed map[alert.ID]alert.Version
	// confirmed are the alerts that an operator has confirmed as gone. They stay until their closes
	// are committed or they reappear.
	confirmed map[alert.ID]alert.Version
	// inheritedCount is the number of vanished alerts that still awaited an operator's confirmation
	// when the previous pipeline stopped. While it is not zero, even a few vanished alerts need a
	// confirmation. It is reset when an operator confirms, or no alert is missing.
	inheritedCount int

	searchedIDs map[alert.ID]bool // the missed alerts whose names were last searched for; read only
	titles      atomic.Value      // map[alert.ID]alert.Facts: result of the last finished search
	searches    sync.WaitGroup    // running searches, which the reader waits for when it stops
}

func newVanishedTracker(p *Pipeline, log hclog.Logger, versions *inFlight) *vanishedTracker {
	return &vanishedTracker{
		pipeline:       p,
		log:            log,
		inFlight:       versions,
		manualCloses:   map[alert.ID][]alert.Version{},
		confirmed:      map[alert.ID]alert.Version{},
		inheritedCount: p.Status().Vanished,
	}
}

// selectForClosing processes the result of a reconcile, and returns the alerts that may be closed: they
// have been absent for long enough, and need no further confirmation.
func (c *vanishedTracker) selectForClosing(p *reconcile) []alert.Version {
	if p.groupMissing { // the alerts may be absent only because a configured SCOM group is missing
		p.absent = nil
		p.unqueried = nil
	}
	c.rememberMissed(p)
	gone := c.updateAbsences(p, time.Now())

	unconfirmed := 0
	for id := range c.missed {
		if _, confirmed := c.confirmed[id]; !confirmed {
			unconfirmed++
		}
	}
	needsConfirmation := c.inheritedCount != 0 || tooManyVanished(unconfirmed, p.sentCount)
	if unconfirmed == 0 || !needsConfirmation {
		unconfirmed = 0
		c.inheritedCount = 0
	}
	anyWaits := c.reportUnconfirmed(unconfirmed, p.sentCount)
	return slices.DeleteFunc(gone, func(v alert.Version) bool {
		awaitsConfirmation := anyWaits && c.confirmed[v.ID] != v
		return awaitsConfirmation || c.hasManualCloseNotice(v)
	})
}

// hasManualCloseNotice reports whether an operator is already being asked to close v by hand.
func (c *vanishedTracker) hasManualCloseNotice(v alert.Version) bool {
	for _, list := range c.manualCloses {
		if slices.Contains(list, v) {
			return true
		}
	}
	return false
}

// queryPriority returns a sort key that puts alerts first if an earlier reconcile found them absent. A
// reconcile thus finishes the work that the earlier reconcile began.
func (c *vanishedTracker) queryPriority(id alert.ID) int {
	if _, ok := c.absent[id]; ok {
		return 0
	}
	return 1
}

// rememberMissed stores the alerts that the reconcile did not find. An operator's confirmation that
// arrived during the reconcile applies only to the alerts that the previous reconcile missed. After a
// pipeline's first reconcile it applies to the alerts of that reconcile, unless there are more than
// inheritedCount.
func (c *vanishedTracker) rememberMissed(p *reconcile) {
	c.applyConfirmation()
	first := c.missed == nil
	c.missed = make(map[alert.ID]alert.Version, len(p.absent)+len(p.unqueried))
	for _, v := range slices.Concat(p.absent, p.unqueried) {
		c.missed[v.ID] = v
	}
	if first && len(c.missed) > c.inheritedCount { // the operator has confirmed fewer alerts than are missing
		c.pipeline.vanishedConfirmed.Store(false)
	}
	maps.DeleteFunc(c.confirmed, func(id alert.ID, v alert.Version) bool { return c.missed[id] != v && c.isCurrent(v) })
	if first {
		c.applyConfirmation()
	}
}

// applyConfirmation applies an operator's new confirmation to the alerts that the last reconcile has
// missed, and reports whether there was one. A confirmation stays pending until the first reconcile has
// ended. It also updates Status.VanishedConfirmed.
func (c *vanishedTracker) applyConfirmation() (applied bool) {
	applied = c.missed != nil && c.pipeline.vanishedConfirmed.CompareAndSwap(true, false)
	if applied {
		maps.Copy(c.confirmed, c.missed)
		c.inheritedCount = 0
	}
	maps.DeleteFunc(c.confirmed, func(id alert.ID, v alert.Version) bool {
		return c.pipeline.ledger.Entry(id).Last.Version != v
	})
	c.pipeline.live.set(func(s *Status) { s.VanishedConfirmed = len(c.confirmed) })
	return applied
}

// isCurrent reports whether v is still the last committed version of its alert, and no version of
// the alert is in flight.
func (c *vanishedTracker) isCurrent(v alert.Version) bool {
	if _, pending := c.inFlight.newest(v.ID); pending {
		return false
	}
	return c.pipeline.ledger.Entry(v.ID).Last.Version == v
}

// updateAbsences stores the alerts that the reconcile found absent. It returns the alerts that have been
// absent in the same version for minAbsence, or are confirmed as gone.
func (c *vanishedTracker) updateAbsences(p *reconcile, now time.Time) (gone []alert.Version) {
	before := c.absent
	c.absent = make(map[alert.ID]absence, len(p.absent))
	for _, v := range p.absent {
		entry := before[v.ID]
		if entry.version != v {
			entry = absence{since: now, version: v}
			c.pipeline.shared.vanishing.recordNewAbsence(p.startedAt)
		}
		c.absent[v.ID] = entry
		if now.Sub(entry.since) >= minAbsence || c.confirmed[v.ID] == v {
			gone = append(gone, v)
		}
	}
	return gone
}

// reportUnconfirmed shows in the status how many of the open alerts (count out of open) have
// vanished and await an operator's confirmation. A count of zero clears the warning. It reports
// whether any pipeline awaits a confirmation.
func (c *vanishedTracker) reportUnconfirmed(count, open int) (anyWaits bool) {
	text := ""
	if count > 0 {
		text = fmt.Sprintf("%d of %d open alerts have vanished from SCOM. Nothing is closed: check whether the connector's account still sees all of SCOM. "+
			"If they were deleted: scomconnector reconcile confirm", count, open)
	}
	if c.pipeline.live.setWarning(warnVanished, text) && count > 0 {
		c.log.Error("too many alerts have vanished from SCOM; nothing is closed", "vanished", count, "open", open)
	}
	c.pipeline.live.set(func(s *Status) { s.Vanished = count })
	return c.pipeline.shared.vanishing.setAwaitsConfirmation(c.pipeline.cfg.Name, count > 0)
}

// searchTitles looks up, in the local history, the names of the alerts that the last reconcile did not
// find in SCOM. Some destinations need the name in order to close an alert. Alerts that have an
// identity need no search, and the same set of alerts is not searched for twice in a
// row.
//
// The search runs in the background. Nothing waits for it, because only a later reconcile closes these
// alerts.
func (c *vanishedTracker) searchTitles(ctx context.Context, watches *watched) {
	ids := map[alert.ID]bool{}
	for id := range c.missed {
		if w := watches.get(id); w.sentOrZero().identity == "" {
			ids[id] = true
		}
	}
	if c.pipeline.findTitles == nil || maps.Equal(ids, c.searchedIDs) {
		return
	}
	c.searchedIDs = ids
	c.searches.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, titleSearchTimeout)
		defer cancel()
		c.titles.Store(c.pipeline.findTitles(ctx, ids))
	})
}

// identityFromTitle returns the Encoder's Identity of an alert whose name a search has found, or ""
// otherwise.
func (c *vanishedTracker) identityFromTitle(v alert.Version) string {
	titles, _ := c.titles.Load().(map[alert.ID]alert.Facts)
	title, found := titles[v.ID]
	if !found {
		return ""
	}
	a := vanishedAlertClose(v)
	a.Name = title.Name
	a.Host = title.Host
	a.ObjectDisplayName = title.Object
	return c.pipeline.encoder.Identity(a)
}

// groomedAlertName replaces the name of a vanished alert, whose real name is unknown.
const groomedAlertName = "closed in SCOM (groomed)"

// vanishedAlertClose makes up the close that SCOM never returned. It keeps the LastModified of the
// sent version, so that the alert is sent again if it reappears.
func vanishedAlertClose(v alert.Version) *alert.Alert {
	return &alert.Alert{
		ID: v.ID, LastModified: v.LastModified.Time(), ResolutionState: alert.StateClosed,
		Name: groomedAlertName, Description: "SCOM no longer shows this alert, neither open nor closed.",
	}
}

// parkManualCloses parks an entry that lists alerts which an operator must close at the
// destination.
func (c *vanishedTracker) parkManualCloses(ctx context.Context, batches *batcher, gone []alert.Version) error {
	if len(gone) == 0 {
		return nil
	}
	type item struct {
		ID           string `json:"external_id"`
		LastModified string `json:"lastModified"`
	}
	var list []item
	hash := sha256.New()
	for _, v := range gone {
		hash.Write(v.ID[:])
		list = append(list, item{ID: v.ID.String(), LastModified: v.LastModified.String()})
	}
	payload, err := json.Marshal(list)
	if err != nil {
		return err
	}

	subject := "alert " + list[0].ID + ", last modified " + list[0].LastModified + ","
	if len(gone) > 1 {
		subject = fmt.Sprintf("%d alerts, listed in this entry,", len(gone))
	}
	key := alert.ID(hash.Sum(nil)[:16])
	c.manualCloses[key] = gone
	if c.pipeline.ledger.IsParked(key) {
		return nil
	}
	return batches.park(ctx, c.pipeline.metrics.rowCounters(c.pipeline.cfg.Stream).parked, ParkedEntry{
		Key: key, Version: alert.Version{ID: gone[0].ID}, Payload: payload,
		Reason: "close by hand at the destination: " + subject + " which SCOM no longer shows. Mapping makes the key from more than the id, " +
			"and this node does not know what was sent",
	})
}

// commitManualCloses commits as closed the alerts that an operator must close by hand. It does so
// only once the parked entry that lists them is stored. The commit keeps a later reconcile from parking
// a second entry for them.
func (c *vanishedTracker) commitManualCloses(ctx context.Context, batches *batcher) error {
	for key, gone := range c.manualCloses {
		if !c.pipeline.ledger.IsParked(key) {
			continue
		}
		delete(c.manualCloses, key)
		for _, v := range gone {
			if err := batches.addRecordOnly(ctx, ledger.Last{Version: vanishedAlertClose(v).Version(), Delivery: ledger.Sent}); err != nil {
				return err
			}
		}
	}
	return nil
}
