package health

import (
	"cmp"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

// trackedFault is the logging state of one current or recent fault.
type trackedFault struct {
	finding        // as last seen
	seen      bool // found by the current call of Observe
	active    bool
	lastLine  lineKind
	changedAt time.Time // when active last changed
	// Longest completed period for each value of active, since the last quiet period.
	maxDuration       map[bool]time.Duration
	occurrences       int       // since the last line
	lines             int       // since the last quiet period
	bursts            int       // times logged as flapping, since a state last held for repeatInterval
	loggedAt          time.Time // time of the last line
	variant           faultVariant
	variantSince      time.Time
	loggedVariants    map[faultVariant]time.Time // when each was logged
	lastLoggedVariant faultVariant
	// inherited means that the previous leader logged the fault's beginning.
	inherited bool
}

// faultVariant holds the details of a fault that a line reports. A new variant gets a new line.
type faultVariant struct {
	level v1.Level
	cause alert.Cause
	dedupKey
}

// setActive records whether the fault is present.
func (t *trackedFault) setActive(now time.Time, active bool) {
	if t.active != active {
		if t.maxDuration == nil {
			t.maxDuration = map[bool]time.Duration{}
		}
		if t.lines > 0 {
			t.maxDuration[t.active] = max(t.maxDuration[t.active], now.Sub(t.changedAt))
		}
		t.active = active
		t.changedAt = now
	}
}

// loggedRecently reports whether the fault's current variant needs no new line. Some faults
// alternate between variants, so an earlier variant is logged again only once it has lasted for
// quietPeriod, or its line is older than repeatInterval.
func (t *trackedFault) loggedRecently(now time.Time) bool {
	at, ok := t.loggedVariants[t.variant]
	isAlternating := ok && now.Sub(t.variantSince) < quietPeriod && now.Sub(at) < repeatInterval
	return t.lastLoggedVariant == t.variant || isAlternating || len(t.loggedVariants) >= maxLoggedVariants
}

// activeLine returns the log line for an active fault, worded like the verdict.
func (t *trackedFault) activeLine(assessment Assessment) string {
	f := t.forLog(assessment)
	return v1.Verdict{Text: verdictText(f), Do: f.remedy}.Sentence()
}

// flappingLine returns the log line for a fault that keeps recurring.
func (t *trackedFault) flappingLine(assessment Assessment) string {
	f := t.forLog(assessment)
	text := wording.Recurring.Fill(wording.Facts{Detail: trimPeriod(f.text)})
	if f.level == v1.Stopped {
		text = wording.NotDeliveringAtTimes.Fill(wording.Facts{Subject: f.onlyDestination, Detail: text})
	}
	return v1.Verdict{Text: text, Do: f.remedy}.Sentence()
}

// forLog returns the finding with its text for the log. The text does not claim that alerts are
// delivered while another fault stops delivery.
func (t *trackedFault) forLog(assessment Assessment) finding {
	f := t.finding
	if f.logText != "" {
		f.text = f.logText
		f.remedy = ""
	}
	if !isStopped(assessment) {
		f.text = f.explanation()
	}
	f.stillDelivering = false
	return f
}

func (t *trackedFault) recoveryText() string {
	return cmp.Or(t.endedLogText, wording.Over.Fill(wording.Facts{Detail: trimPeriod(t.text)}))
}
