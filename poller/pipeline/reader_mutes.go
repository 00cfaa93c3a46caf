package pipeline

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// This file applies mutes to rows. A muted row is not committed as handled, but the cursor (the
// reading position) moves past it. When the mute ends, a reconcile, the check of all open alerts,
// finds the alert again.

// Mutes are a destination's mutes, including mutes that have ended. Times are by this node's clock.
// An implementation must be comparable, immutable and safe for concurrent use, and must not block.
type Mutes interface {
	// LastPeriod returns the mute period that ends last, among those that apply to the alert and
	// had begun by t.
	LastPeriod(a *alert.Alert, t time.Time) alert.MutePeriod
	// AlarmsMutedUntil returns until when the connector's own alarms are muted, considering the
	// mutes that had begun by t.
	AlarmsMutedUntil(t time.Time) time.Time
	// NextChange returns the first time after t at which a mute of alerts begins or ends, or zero
	// if there is none.
	NextChange(t time.Time) time.Time
}

// timeConversionError is the maximum error of a time from SCOM, such as that of a close, after its
// conversion to this node's clock.
const timeConversionError = decide.MaxClockError + time.Second

// muteStamp detects changes of the mutes: two stamps differ if a mute was added, has begun or has
// ended between them. It is the zero value if there are no mutes.
type muteStamp struct {
	mutes      Mutes
	nextChange alert.Millis // when a mute next begins or ends
}

// muteStamp returns the stamp of the current mutes.
func (p *Pipeline) muteStamp() muteStamp {
	mutes := p.alertMutes()
	if mutes == nil {
		return muteStamp{}
	}
	return muteStamp{mutes: mutes, nextChange: alert.MillisOf(mutes.NextChange(time.Now()))}
}

// alertMutes returns the destination's mutes. It returns nil for a pipeline of SCOM's events,
// because events cannot be read again after a mute.
func (p *Pipeline) alertMutes() Mutes {
	if p.cfg.Stream != StreamAlerts {
		return nil
	}
	return p.mutes()
}

// lastMutePeriod is Mutes.LastPeriod, or the zero value if there are no mutes.
func (r *reader) lastMutePeriod(a *alert.Alert, t time.Time) alert.MutePeriod {
	if r.query.mutes == nil {
		return alert.MutePeriod{}
	}
	return r.query.mutes.LastPeriod(a, t)
}

// coveringMute returns the mute that covers the alert now. For a closed or resolved alert, it
// returns the mute that covered the alert when it ended, because polls keep returning the row after
// the mute.
func (r *reader) coveringMute(a *alert.Alert) (_ alert.MutePeriod, muted bool) {
	if r.query.mutes == nil {
		return alert.MutePeriod{}, false
	}
	earliest := r.query.start
	latest := r.query.start
	if r.pipeline.policy.IsEndState(a.ResolutionState) {
		ended := r.localTime(a.ClosedAt())
		earliest = ended.Add(-timeConversionError)
		latest = ended.Add(timeConversionError)
		// If an alert is already Resolved when its mute ends, it is never sent to a chat. Its later
		// close must not be sent either, so consider every mute since the alert was raised.
		if r.pipeline.policy.IsChat() && !r.query.times.MayBeForgotten(a) {
			earliest = r.localTime(alert.MillisOf(a.TimeAdded)).Add(-timeConversionError)
		}
	}
	m := r.query.mutes.LastPeriod(a, latest)
	return m, m.End.After(earliest)
}

func (r *reader) isMuted(a *alert.Alert) bool {
	_, muted := r.coveringMute(a)
	return muted
}

// postponeResendAfterMove keeps an open alert from the destination's new address or key while a mute
// or maintenance mode withholds it. Its mark stays in the delivered map, so it is sent afterwards.
func (r *reader) postponeResendAfterMove(a *alert.Alert, known decide.Known, decision decide.Decision) decide.Decision {
	policy := &r.pipeline.policy
	switch {
	case known.Last.State != alert.StateResend, decision.Action == decide.VerifyOlder,
		policy.IsEndState(a.ResolutionState), !r.pipeline.ledger.IsRaised(ledger.FlagMoved):
	case a.InMaintenance && !policy.Filter.Wants(a):
		return decide.Decision{Action: decide.WatchMaintenance}
	case r.isMuted(a):
		return decide.Decision{Action: decide.Ignore, Outcome: alert.OutcomeMuted}
	}
	return decision
}

// localTime converts a time of SCOM to this node's clock. The result is never after the start of
// the current query.
func (r *reader) localTime(m alert.Millis) time.Time {
	now := r.query.times.QueryStart
	if now == 0 {
		now = alert.MillisOf(r.query.start)
	}
	return r.query.start.Add(min(m.Sub(now), 0))
}

// muteEndedAt returns when the alert's last mute ended, by SCOM's clock. It returns zero if there
// was no mute, or it is still active.
func (r *reader) muteEndedAt(a *alert.Alert) alert.Millis {
	m := r.lastMutePeriod(a, r.query.start)
	if m.ID == "" || m.End.After(r.query.start) {
		return 0
	}
	return r.clock.at(m.End)
}

// recordMuted records that a mute has withheld the alert, and counts the alert as muted if it is
// open.
func (r *reader) recordMuted(a *alert.Alert, known decide.Known) {
	// An earlier attempt to post the alert may have succeeded. So remember how the destination
	// identifies the alert, in order to close it later.
	if known.Last.IsAttempt() || known.Last.State == alert.StateResend {
		r.identities.remember(a)
	}
	mute, _ := r.coveringMute(a)
	change := r.newChange(a, alert.OutcomeMuted)
	change.Detail = mute.ID
	change.Delay = r.clock.at(mute.End).Sub(change.LastModified)
	r.pipeline.record.AddChange(change)
	if !r.pipeline.policy.IsEndState(a.ResolutionState) {
		r.muted.add(a.ID, mute.ID, r.query.start)
	}
}

// mutedAlerts are the open alerts that mutes withhold from one destination. The periodic reads of
// all open alerts keep the set up to date.
type mutedAlerts struct {
	counts  *mutedCounts // totals by mute, shared with the other pipelines
	byAlert map[alert.ID]mutedEntry
}

// mutedEntry says which mute withholds an alert.
type mutedEntry struct {
	muteID   string
	lastSeen time.Time // when SCOM last returned the alert
}

func (m *mutedAlerts) add(id alert.ID, muteID string, seenAt time.Time) {
	if m.byAlert[id].muteID != muteID {
		m.remove(id)
		if len(m.byAlert) >= maxCountedAlerts {
			return
		}
		m.counts.add(mutedAlert{muteID: muteID, alertID: id})
	}
	m.byAlert[id] = mutedEntry{muteID: muteID, lastSeen: seenAt}
}

func (m *mutedAlerts) remove(id alert.ID) {
	if entry, found := m.byAlert[id]; found {
		delete(m.byAlert, id)
		m.counts.remove(mutedAlert{muteID: entry.muteID, alertID: id})
	}
}

// forgetUnseenSince forgets the alerts that SCOM has not returned since a reconcile pass began.
func (m *mutedAlerts) forgetUnseenSince(passStart time.Time) {
	for id, entry := range m.byAlert {
		if entry.lastSeen.Before(passStart) {
			m.remove(id)
		}
	}
}

func (m *mutedAlerts) clear() {
	for id := range m.byAlert {
		m.remove(id)
	}
}
