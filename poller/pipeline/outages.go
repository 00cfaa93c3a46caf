package pipeline

import (
	"cmp"
	"time"
)

// An outage raises an alarm only after Config.OutageAlertAfter. A restart, a failover and new
// settings each start a new pipeline, which must not restart that wait. Otherwise a night of
// patching, with a restart every few minutes, would hide an outage of any length. So each pipeline
// adds the time that the outage had lasted under the previous one.

// EarlierOutages says how long the current outages had lasted under previous pipelines.
type EarlierOutages struct {
	SCOM        time.Duration // reset by the first successful poll
	Destination time.Duration // reset when the destination's outage ends
}

// SCOMDownFor returns how long the current outage of SCOM has lasted, under this pipeline and
// previous ones. It is zero if there is no outage.
func (s Status) SCOMDownFor() time.Duration {
	return s.EarlierOutages.SCOM + elapsed(cmp.Or(s.ConsolesDownSince, s.PollsFailingSince))
}

// DestinationDownFor returns how long the current outage of the destination has lasted, under this
// pipeline and previous ones. It is zero if there is no outage.
func (s Status) DestinationDownFor() time.Duration {
	return s.EarlierOutages.Destination + elapsed(s.DestinationDownSince)
}

// AlarmsMutedUntil returns until when an operator has muted the alarms of the pipeline's
// destination, or zero if never. The time may be in the past. Mutes that have not begun are
// ignored. It is safe to call at any time.
func (p *Pipeline) AlarmsMutedUntil(now time.Time) time.Time {
	if mutes := p.mutes(); mutes != nil {
		return mutes.AlarmsMutedUntil(now)
	}
	return time.Time{}
}

// elapsed is like time.Since, but returns 0 for the zero time and for a future time.
func elapsed(since time.Time) time.Duration {
	if since.IsZero() {
		return 0
	}
	return max(0, time.Since(since))
}

// scomDownSinceLocked returns the time from which SCOM's outage counts towards its alarm, or zero
// if the last poll did not fail. The outage under previous pipelines counts only once all of SCOM's
// web consoles have failed, because this node may reach a console that the last leader could not.
// The caller must hold live.mu.
func (live *liveStatus) scomDownSinceLocked() time.Time {
	if !live.allConsolesFailed {
		return live.firstFailureAt
	}
	return live.firstFailureAt.Add(-live.status.EarlierOutages.SCOM)
}
