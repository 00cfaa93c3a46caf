package pipeline

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
	"scomconnector/poller/summary"
)

// Forecast predicts how a pipeline that starts now would treat open alerts. It applies the rules of
// the pipeline itself.
type Forecast struct {
	policy decide.Policy
	times  decide.Times
	entry  func(alert.ID) ledger.Entry
	mutes  muteView
	// summaries counts the predicted alerts, so a storm among them is held back.
	summaries *summary.Tracker
	known     decide.Known // Predict reuses it, because a preview calls that for each alert and destination
	form      alert.Alert  // a buffer for DependsOnMaintenance, for the same reason
}

// NewForecast returns the Forecast for a pipeline that continues progress, which it only reads. mutes
// may be nil.
func NewForecast(cfg Config, encoder Encoder, progress Ledger, mutes Mutes) *Forecast {
	now := time.Now()
	pos := progress.Position()
	// Pretend that the pipeline starts a day from now. Every alert is then older than the start,
	// and its HoldSeconds delay is over, even if SCOM's clock is ahead.
	start := alert.MillisOf(now.Add(24 * time.Hour))
	if !pos.Started && cfg.FirstStart == FirstStartNow {
		pos.Floor = start
	}
	f := &Forecast{policy: cfg.Policy(encoder), entry: progress.Entry}
	f.policy.FollowsDataLoss = progress.Flags().Restored
	limits := summary.Config{Limit: cfg.SummariseAfter, Policy: &f.policy, Route: encoder.Route}
	f.summaries = summary.NewTracker(limits, progress.Flags().Summaries)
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
	// Summarised is set if the alert would be held back now, because it is part of a storm.
	Summarised bool
	// FailsAgain is set if the alert would be sent again because its SCOM rule has fired again.
	// Such a repeat can still be unsent because a mute has postponed it, for example.
	FailsAgain bool
}

// Predict returns the prediction for one alert. inGroups is whether the alert belongs to one of the
// SCOM groups that the pipeline is limited to.
func (f *Forecast) Predict(a *alert.Alert, inGroups bool) Prediction {
	if a.Closed() {
		return Prediction{}
	}
	known := &f.known
	*known = decide.Known{Entry: f.entry(a.ID), MayBeOutsideGroups: !inGroups, DroppedByMute: f.mutes.dropsRuleAlert(a)}
	a = f.policy.ReopenIfFailed(a, *known, &f.times)
	if f.policy.IsEndState(a.ResolutionState) {
		return Prediction{}
	}
	if known.Entry == (ledger.Entry{}) && !f.policy.Filter.Wants(a) { // with many teams, most alerts
		return Prediction{}
	}
	f.mutes.addInputs(a, known)
	decision, _ := f.policy.Decide(a, *known, &f.times)
	if f.summaries.Concerns(&known.Baseline) {
		row := summary.Row{Alert: a, Known: known, Committed: known.Last, Times: &f.times, Now: f.mutes.scomNow}
		decision, _ = f.summaries.Decide(row, decision)
	}
	return Prediction{
		Summarised: decision.Outcome == alert.OutcomeSummarised,
		Open:       f.policy.IsOpen(known.Last),
		WouldSend:  decision.Action == decide.Send,
		Muted:      decision.Outcome == alert.OutcomeMuted,
		FailsAgain: decision.Reminder.IsSent(),
	}
}

// DependsOnMaintenance reports whether maintenance mode decides if the open alert would be sent now.
// Unlike Predict, it does not count the alert towards a storm.
func (f *Forecast) DependsOnMaintenance(a *alert.Alert, inGroups bool) bool {
	known := decide.Known{Entry: f.entry(a.ID), MayBeOutsideGroups: !inGroups}
	f.mutes.addInputs(a, &known)
	wouldSend := func(inMaintenance bool) bool {
		f.form = *a
		f.form.InMaintenance = inMaintenance
		decision, _ := f.policy.Decide(&f.form, known, &f.times)
		return decision.Action == decide.Send
	}
	return wouldSend(true) != wouldSend(false)
}

// MustBePredictedLast reports whether the alert must follow all others, as it does in a pipeline.
func (f *Forecast) MustBePredictedLast(a *alert.Alert) bool { return f.summaries.MustBeDecidedLast(a) }

// CountSentByName returns how many of the alerts that were predicted as Summarised are too few for a
// summary. They are sent by name after a short wait.
func (f *Forecast) CountSentByName() int { return f.summaries.CountSentByName() }

// Reminds reports whether the alert would be sent again as a reminder, even if it does not change.
func (f *Forecast) Reminds(a *alert.Alert, inGroups bool) bool {
	known := decide.Known{Entry: f.entry(a.ID), MayBeOutsideGroups: !inGroups, ReminderGranted: true}
	decision, _ := f.policy.Decide(a, known, &f.times)
	return a.IsMonitorAlert && decision.Reminder.IsSent()
}
