package health

import (
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
)

// backlogFindings reports changes that are late, or may be, although nothing has failed. It also
// updates m.overdueAt. m.mu must be held.
func (m *Monitor) backlogFindings(in verdictInput) []finding {
	if !in.View.Leading {
		return nil
	}

	now := time.Now()
	inherited := m.overdueAt
	m.overdueAt = map[string]time.Time{}
	var out []finding
	for _, p := range in.expectedPipelines() {
		deadline := p.OverdueAt
		if p.Starting { // the deadline of the previous pipeline, here or on the last leader, still applies
			deadline = inherited[p.Name]
		}
		if !deadline.IsZero() {
			m.overdueAt[p.Name] = deadline
		}

		// The configured rate limit delays changes routinely, so it is a finding only once a change
		// is overdue.
		throttled := !p.Paced && now.Sub(p.RateLimitedSince) >= maxRoutineDelay
		isOverdue := hasPassed(deadline) || hasPassed(p.OverdueAt)
		switch {
		case p.RateLimitedBy != "" && (throttled || isOverdue):
			f := minorFinding(Key{Area: AreaOther, Cause: rateLimitCause(p), Subject: p.Name})
			f.server = p.RateLimitedBy
			f.destination = destinationLabel(p)
			out = append(out, f.withWording(wording.Facts{Detail: backlogText(p)}))
		case p.Retrying > 0 || len(pipelineFindings(p)) > 0: // other findings name the cause
		case p.Starting && !p.ReconcileFails && !now.Before(deadline) && !isPastDeadline(p.OverdueAt, now):
			out = append(out, firstReadFinding(p))
		case hasPassed(deadline), p.Starting && deadline.IsZero():
			f := minorFinding(Key{Area: AreaOther, Cause: alert.CauseOverdue, Subject: p.Name})
			f.destination = destinationLabel(p)
			out = append(out, f.withWording(wording.Facts{Detail: delayText(p)}))
		}
	}
	return out
}

// firstReadFinding reports that a pipeline is in its first read. It is not logged, because every
// start includes a first read.
func firstReadFinding(p pipeline.Status) finding {
	f := finding{
		Key:             Key{Cause: alert.CauseFirstRead},
		level:           v1.Degraded,
		loggedElsewhere: true,
		destination:     destinationLabel(p),
	}
	return f.withWording(wording.Facts{Subject: p.Name, Detail: delayText(p)})
}

// IsStarting reports whether the verdict is only that the first read is in progress.
func (a Assessment) IsStarting() bool {
	return a.Key.faultKey() == startingKey || a.Key == relayedKey(alert.CauseLeaderReports, a.leader, startingKey.encode())
}

func hasPassed(deadline time.Time) bool { return isPastDeadline(deadline, time.Now()) }

// isPastDeadline reports whether deadline is set and now has reached it.
func isPastDeadline(deadline, now time.Time) bool { return !deadline.IsZero() && !now.Before(deadline) }

// expectedPipelines returns the running pipelines or, while none runs, those that are about to
// start.
func (in verdictInput) expectedPipelines() []pipeline.Status {
	all := slices.Concat(in.main, in.events)
	if len(all) > 0 || in.Settings == nil {
		return all
	}
	for _, d := range in.Settings.Pipelines() {
		if d.Stream == settings.StreamEvents || in.Settings.IsActiveAlertPolling {
			p := pipeline.Status{Name: d.Pipeline(), Stream: d.Stream, Starting: true, Phase: pipeline.PhaseStopped}
			if d.Type != settings.TypeLAM {
				p.Receiver = d.Name
			}
			all = append(all, p)
		}
	}
	return all
}

// rateLimitCause distinguishes the configured rate limit from one that the destination imposes.
func rateLimitCause(p pipeline.Status) alert.Cause {
	if p.Paced {
		return alert.CausePaced
	}
	return alert.CauseRateLimited
}

// maxRoutineQueue is how many changes may wait for MaxRequestsPerMinute while the destination still
// counts as up to date. Overdue changes are a finding regardless.
const maxRoutineQueue = 20

// routinelyQueued counts the changes that wait only for the configured spacing of requests.
func routinelyQueued(p pipeline.Status) int {
	if !p.Paced || p.Starting || p.Undelivered > maxRoutineQueue {
		return 0
	}
	return p.Undelivered
}

// withheldText describes the alerts that pass the Filter but that the settings keep from a
// destination. It returns "" if there are none.
func withheldText(pipes []pipeline.Status) string {
	describe := func(phrase wording.Phrase, count func(pipeline.Status) int) string {
		highest := 0
		sum := 0
		for _, p := range pipes {
			highest = max(highest, count(p))
			sum += count(p)
		}
		if sum == 0 {
			return ""
		}
		// Several destinations may count the same alerts.
		return phrase.Fill(wording.Facts{Count: highest, More: sum > highest})
	}
	return human.Join(", and ",
		describe(wording.ExceptQueued, routinelyQueued),
		describe(wording.ExceptOnHold, func(p pipeline.Status) int { return p.OnHold }),
		describe(wording.ExceptSummarised, heldInSummaries),
		describe(wording.ExceptSkipped, func(p pipeline.Status) int { return p.Skipped }),
		describe(wording.ExceptAcknowledged, func(p pipeline.Status) int { return p.Acknowledged }))
}

func heldInSummaries(p pipeline.Status) (held int) {
	for _, s := range p.Summaries {
		held += s.Held
	}
	return held
}

func backlogText(p pipeline.Status) string {
	return wording.Backlog.Fill(wording.Facts{Count: p.Undelivered, More: p.MoreWaiting})
}

// delayText describes why the pipeline is delayed.
func delayText(p pipeline.Status) string {
	switch {
	case p.Phase == pipeline.PhaseStopped:
		return wording.WaitsForPipelines.Fill(wording.Facts{})
	case p.Phase == pipeline.PhaseClusterDown:
		return p.Phase
	case p.Undelivered > 0:
		return wording.WaitsForDestination.Fill(wording.Facts{Detail: backlogText(p)})
	case p.Progress != "" && !p.LastPoll.IsZero():
		return p.Phase + " " + p.Progress
	case p.ReconcileFails:
		return wording.WaitsForReconcile.Fill(wording.Facts{})
	}
	return wording.WaitsForSCOM.Fill(wording.Facts{})
}
