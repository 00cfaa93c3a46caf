package poller

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
)

const (
	// goneAfter is the time between two passes that do not find an alert before it counts as gone.
	goneAfter = 10 * time.Minute
	// vanishedAlways and vanishedShare: if more alerts vanish than the greater of the two, the reason
	// is more likely a change of the account's scope or an incomplete answer than grooming.
	vanishedAlways = 20
	vanishedShare  = 20 // 1/20 = 5 %
	// vanishedMost is from how many on it is also suspicious if they are most of a destination's alerts.
	vanishedMost = 5
	// restartTime is how long a pipeline's alarm outlasts it: until its successor has had its first pass.
	restartTime = 5 * time.Minute
)

// absence is since when SCOM has not shown an alert, neither open nor by its id.
type absence struct {
	since time.Time
	v     alert.Version // as sent
}

// tooMany reports whether so many of all alerts must not be closed before a person confirms it.
func tooMany(vanished, all int) bool {
	return vanished > max(vanishedAlways, all/vanishedShare) || vanished >= vanishedMost && vanished > all/2
}

// vanishing is what all pipelines know of vanished alerts: an account that has lost its scope has lost it for each of them. The zero
// value is ready, and safe for concurrent use.
type vanishing struct {
	mu      sync.Mutex
	noticed time.Time            // when the last pass began that missed an alert for the first time
	alarms  map[string]time.Time // by pipeline: until when it counts; zero: while the pipeline runs
}

func (v *vanishing) notice(at time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if at.After(v.noticed) {
		v.noticed = at
	}
}

// noticedAfter reports whether a pipeline whose last pass began then must look, too, before another one closes anything. Passes that
// were shared begin within a second.
func (v *vanishing) noticedAfter(t time.Time) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.noticed.Sub(t) > time.Second
}

// set says whether a pipeline waits for a confirmation, and reports whether any does.
func (v *vanishing) set(pipeline string, waits bool) (anyWaits bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.alarms == nil {
		v.alarms = map[string]time.Time{}
	}
	v.alarms[pipeline] = time.Time{}
	maps.DeleteFunc(v.alarms, func(name string, until time.Time) bool {
		return name == pipeline && !waits || !until.IsZero() && time.Now().After(until)
	})
	return len(v.alarms) > 0
}

func (v *vanishing) leave(pipeline string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if until, waits := v.alarms[pipeline]; waits && until.IsZero() {
		v.alarms[pipeline] = time.Now().Add(restartTime)
	}
}

// vanished closes what this pass did not find and what was gone long enough before.
func (r *reader) vanished(ctx context.Context, p *pass) error {
	if r.p.cfg.Reconcile == 0 { // no later pass would end a finding
		return nil
	}
	c := &r.recon
	r.noteMissed(p)
	gone := r.absentTwice(p, time.Now())
	n := 0
	for id := range c.missed {
		if _, confirmed := c.confirmed[id]; !confirmed {
			n++
		}
	}
	if n == 0 || c.inherited == 0 && !tooMany(n, len(p.sent)) {
		n, c.inherited = 0, 0
	}
	if r.alarm(n, len(p.sent)); r.p.shared.vanishing.set(r.p.cfg.Name, n > 0) {
		gone = slices.DeleteFunc(gone, func(v alert.Version) bool { return c.confirmed[v.ID] != v })
	}
	var byHand []alert.Version
	for _, v := range gone {
		if r.recon.toldByHand(v) {
			continue
		}
		closed, err := r.closeGone(ctx, v)
		if err != nil {
			return err
		}
		if !closed {
			byHand = append(byHand, v)
		}
		delete(r.recon.gone, v.ID)
	}
	return r.toCloseByHand(ctx, byHand)
}

// noteMissed remembers what a pass has missed. A confirmation that came during the pass is about the pass before.
func (r *reader) noteMissed(p *pass) {
	c := &r.recon
	r.takeConfirmation()
	first := c.missed == nil
	c.missed = make(map[alert.ID]alert.Version, len(p.absent)+len(p.unasked))
	for _, v := range slices.Concat(p.absent, p.unasked) {
		c.missed[v.ID] = v
	}
	if first && len(c.missed) > c.inherited { // more than the status has shown
		r.p.confirm.Store(false)
	}
	maps.DeleteFunc(c.confirmed, func(id alert.ID, v alert.Version) bool { return c.missed[id] != v && r.current(v) })
	if first {
		r.takeConfirmation()
	}
}

// takeConfirmation applies a new confirmation to the alerts that the last pass has missed, and reports whether there is one. Before the
// first pass has ended, it stays pending. It also updates Status.Confirmed.
func (r *reader) takeConfirmation() (is bool) {
	c := &r.recon
	if is = c.missed != nil && r.p.confirm.CompareAndSwap(true, false); is {
		maps.Copy(c.confirmed, c.missed)
		c.inherited = 0
	}
	maps.DeleteFunc(c.confirmed, func(id alert.ID, v alert.Version) bool {
		recorded, _ := r.p.ledger.Sent(id)
		return recorded != v
	})
	r.p.board.set(func(s *Status) { s.Confirmed = len(c.confirmed) })
	return is
}

// current reports whether v is still the newest version of its alert, and nothing of it is in
// flight.
func (r *reader) current(v alert.Version) bool {
	if _, pending := r.inFlight.newest(v.ID); pending {
		return false
	}
	now, ok := r.p.ledger.Sent(v.ID)
	return ok && now == v
}

// absentTwice remembers the absent alerts and returns those that were absent, in the same version,
// long enough ago, or are confirmed as gone.
func (r *reader) absentTwice(p *pass, now time.Time) (gone []alert.Version) {
	before := r.recon.gone
	r.recon.gone = make(map[alert.ID]absence, len(p.absent))
	for _, v := range p.absent {
		a := before[v.ID]
		if a.v != v {
			a = absence{since: now, v: v}
			r.p.shared.vanishing.notice(p.began)
		}
		r.recon.gone[v.ID] = a
		if now.Sub(a.since) >= goneAfter || r.recon.confirmed[v.ID] == v {
			gone = append(gone, v)
		}
	}
	return gone
}

// alarm shows how many vanished alerts wait for a person; zero ends it.
func (r *reader) alarm(n, all int) {
	text := ""
	if n > 0 {
		text = fmt.Sprintf("%d of %d open alerts have vanished from SCOM. Nothing is closed: check whether the connector's account still sees all of SCOM. "+
			"If they were deleted: scomconnector reconcile confirm", n, all)
	}
	if r.p.board.warn(warnVanished, text) && n > 0 {
		r.log.Error("too many alerts have vanished from SCOM; nothing is closed", "vanished", n, "open", all)
	}
	r.p.board.set(func(s *Status) { s.Vanished = n })
}

// groomed is the name of an alert whose own is not known any more.
const groomed = "closed in SCOM (groomed)"

// removed is the close that SCOM never showed. It has the last lastModified, so that the alert is
// sent again if it returns.
func removed(v alert.Version) *alert.Alert {
	return &alert.Alert{
		ID: v.ID, LastModified: v.Modified().Time(), ResolutionState: alert.StateClosed,
		Name: groomed, Description: "SCOM no longer shows this alert, neither open nor closed.",
	}
}

// closeGone sends the close of an alert that SCOM no longer shows. It returns false if the alert's
// key at the destination is not known: the close would miss it and create another alert.
func (r *reader) closeGone(ctx context.Context, v alert.Version) (bool, error) {
	if !r.current(v) {
		return true, nil
	}
	if err := r.acquire(ctx); err != nil {
		return false, err
	}
	a := removed(v)
	start := len(r.b.buf)
	buf, known := r.p.encoder.AppendVanished(r.b.buf, a, r.identities.of[v.ID])
	if !known {
		return false, nil
	}
	r.log.Info("closing an alert that SCOM no longer shows", "alert", v.ID.String(), "modified", v.Modified().String())
	defer r.identities.forget(v.ID)
	r.repeats.forget(v.ID)
	return true, r.push(ctx, buf, start, a)
}

// toCloseByHand parks an entry that names alerts which a person must close at the destination.
func (r *reader) toCloseByHand(ctx context.Context, gone []alert.Version) error {
	if len(gone) == 0 {
		return nil
	}
	type item struct {
		ID           string `json:"external_id"`
		LastModified string `json:"lastModified"`
	}
	var list []item
	h := sha256.New()
	for _, v := range gone {
		h.Write(v.ID[:])
		list = append(list, item{v.ID.String(), v.Modified().String()})
	}
	payload, err := json.Marshal(list)
	if err != nil {
		return err
	}
	which := "alert " + list[0].ID + ", last modified " + list[0].LastModified + ","
	if len(gone) > 1 {
		which = fmt.Sprintf("%d alerts, listed in this entry,", len(gone))
	}
	key := alert.ID(h.Sum(nil)[:16])
	r.recon.byHand[key] = gone
	return r.park(ctx, r.count.parked, Parked{
		Key: key, Version: alert.Version{ID: gone[0].ID}, Payload: payload,
		Reason: "close by hand at the destination: " + which + " which SCOM no longer shows. Mapping makes the key from more than the id, " +
			"and this node does not know what was sent",
	})
}

// recordToldByHand records alerts as closed once the parked entry about them exists, so that there
// is only one.
func (r *reader) recordToldByHand(ctx context.Context) error {
	for key, gone := range r.recon.byHand {
		if !r.p.ledger.Parked(key) {
			continue
		}
		delete(r.recon.byHand, key)
		for _, v := range gone {
			if err := r.handled(ctx, removed(v).Version()); err != nil {
				return err
			}
		}
	}
	return nil
}
