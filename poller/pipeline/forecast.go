package pipeline

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// Forecast predicts how a pipeline that starts now would treat open alerts.
type Forecast struct {
	policy decide.Policy
	times  decide.Times
	sent   func(alert.ID) (alert.Version, bool) // returns an alert's last delivered version
	mutes  Mutes                                // may be nil
}

// NewForecast returns the Forecast for a pipeline that starts reading at pos. The function sent
// returns the last version of an alert that the pipeline has delivered. mutes may be nil.
func NewForecast(
	cfg Config, filter decide.Filter, pos Position, sent func(alert.ID) (alert.Version, bool), mutes Mutes,
) *Forecast {
	// Pretend that the pipeline starts a day from now. Every alert is then older than the start,
	// and its HoldSeconds delay is over, even if SCOM's clock is ahead.
	start := alert.MillisOf(time.Now().Add(24 * time.Hour))
	if !pos.Started && cfg.FirstStart == FirstStartNow {
		pos.Floor = start
	}
	evaluated, _ := sent(ledger.EvaluatedUpToKey)
	times := decide.Times{
		QueryStart:    start,
		PipelineStart: start,
		Floor:         pos.Floor,
		EvaluatedUpTo: max(pos.Cursor, evaluated.LastModified),
	}
	return &Forecast{policy: cfg.Policy(filter), times: times, sent: sent, mutes: mutes}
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
	known := decide.Known{Baseline: ledger.ReadBaseline(a.ID, f.sent), MayBeOutsideGroups: !inGroups}
	known.Last, known.HasLast = f.sent(a.ID)
	if now := time.Now(); f.mutes != nil {
		known.Muted = f.mutes.LastPeriod(a, now).End.After(now)
		known.DroppedByMute = f.policy.IsPager && dropsRuleAlert(f.mutes, a, a.LastModified)
	}
	a = f.policy.ReopenIfFailed(a, known, &f.times)
	if f.policy.IsEndState(a.ResolutionState) {
		return Prediction{}
	}
	decision := f.policy.DecideRow(a, known, &f.times)
	if f.policy.IsOpen(known) && f.sendsRepeat(a, known) {
		return Prediction{Open: true, WouldSend: true, FailsAgain: true}
	}
	return Prediction{
		Open:      f.policy.IsOpen(known),
		WouldSend: decision.Action == decide.Send,
		Muted:     decision.Outcome == alert.OutcomeMuted,
	}
}

// sendsRepeat reports whether the alert's rule has fired again, and the pipeline would still send
// that repeat.
func (f *Forecast) sendsRepeat(a *alert.Alert, known decide.Known) bool {
	if f.policy.RemindInterval == 0 || !f.policy.MayRemind(a, known, &f.times) {
		return false
	}
	now := time.Now()
	if f.mutes != nil && (known.DroppedByMute || operatorDropsRepeat(f.mutes, a, a.LastModified, now)) {
		return false
	}
	lastSeen := initialLastSeen(&f.policy, a, known, alert.MillisOf(now), f.sent)
	return f.policy.FailureOf(a, lastSeen, alert.MillisOf(now)) == decide.FailsAgain
}

// Reminds reports whether the alert would be sent again as a reminder, even if it does not change.
func (f *Forecast) Reminds(a *alert.Alert, inGroups bool) bool {
	known := decide.Known{MayBeOutsideGroups: !inGroups}
	known.Last, known.HasLast = f.sent(a.ID)
	return f.policy.RemindInterval > 0 && a.IsMonitorAlert && f.policy.MayRemind(a, known, &f.times)
}
