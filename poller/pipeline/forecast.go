package pipeline

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// Forecast predicts how a pipeline that starts now would treat open alerts. It applies the rules of
// the pipeline itself.
type Forecast struct {
	policy decide.Policy
	times  decide.Times
	entry  func(alert.ID) ledger.Entry
	mutes  muteView
}

// NewForecast returns the Forecast for a pipeline that starts reading at pos. The function entry is
// that pipeline's Ledger.Entry. mutes may be nil.
func NewForecast(cfg Config, filter decide.Filter, pos Position, entry func(alert.ID) ledger.Entry, mutes Mutes) *Forecast {
	now := time.Now()
	// Pretend that the pipeline starts a day from now. Every alert is then older than the start,
	// and its HoldSeconds delay is over, even if SCOM's clock is ahead.
	start := alert.MillisOf(now.Add(24 * time.Hour))
	if !pos.Started && cfg.FirstStart == FirstStartNow {
		pos.Floor = start
	}
	f := &Forecast{policy: cfg.Policy(filter), entry: entry}
	f.times = decide.Times{
		QueryStart:    start,
		PipelineStart: start,
		Floor:         pos.Floor,
		EvaluatedUpTo: max(pos.Cursor, pos.EvaluatedUpTo),
	}
	f.mutes = muteView{mutes: mutes, policy: &f.policy, times: &f.times, now: now, scomNow: alert.MillisOf(now)}
	return f
}

// Prediction describes how a pipeline would treat an alert. It is the zero value for an alert that
// is closed or resolved.
type Prediction struct {
	Open      bool // the alert is open at the destination
	WouldSend bool // the alert would be sent now
	Muted     bool // the alert would be sent when its mute ends
	// FailsAgain is set if the alert would be sent again because its SCOM rule has fired again.
	// Such a repeat can still be unsent because a mute has postponed it, for example.
	FailsAgain bool
}

// Predict returns the prediction for one alert. inGroups is whether the alert belongs to one of the
// SCOM groups that the pipeline is limited to.
func (f *Forecast) Predict(a *alert.Alert, inGroups bool) Prediction {
	known := decide.Known{Entry: f.entry(a.ID), MayBeOutsideGroups: !inGroups, DroppedByMute: f.mutes.dropsRuleAlert(a)}
	a = f.policy.ReopenIfFailed(a, known, &f.times)
	if f.policy.IsEndState(a.ResolutionState) {
		return Prediction{}
	}
	f.mutes.addInputs(a, &known)
	decision, _ := f.policy.Decide(a, known, &f.times)
	return Prediction{
		Open:       f.policy.IsOpen(known.Last),
		WouldSend:  decision.Action == decide.Send,
		Muted:      decision.Outcome == alert.OutcomeMuted,
		FailsAgain: decision.Reminder.IsSent(),
	}
}

// Reminds reports whether the alert would be sent again as a reminder, even if it does not change.
func (f *Forecast) Reminds(a *alert.Alert, inGroups bool) bool {
	known := decide.Known{Entry: f.entry(a.ID), MayBeOutsideGroups: !inGroups, ReminderGranted: true}
	decision, _ := f.policy.Decide(a, known, &f.times)
	return a.IsMonitorAlert && decision.Reminder.IsSent()
}
