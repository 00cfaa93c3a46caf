package pipeline

import (
	"time"

	"scomconnector/poller/alert"
)

// fakeMutes is one mute of all alerts.
type fakeMutes struct{ from, until time.Time }

func (m fakeMutes) LastPeriod(_ *alert.Alert, t time.Time) alert.MutePeriod {
	if t.Before(m.from) {
		return alert.MutePeriod{}
	}
	return alert.MutePeriod{ID: "mute", End: m.until}
}

func (fakeMutes) AlarmsMutedUntil(time.Time) time.Time { return time.Time{} }

func (m fakeMutes) NextChange(t time.Time) time.Time {
	if t.Before(m.until) {
		return m.until
	}
	return time.Time{}
}
