package health

import (
	"fmt"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
)

// backlogFindings are about changes that are late, or may be, although nothing has failed. m.mu is held.
func (m *Monitor) backlogFindings(in judged) []finding {
	if !in.View.Leading {
		return nil
	}
	now, inherited := time.Now(), m.overdueAt
	m.overdueAt = map[string]time.Time{}
	var out []finding
	for _, p := range in.expected() {
		deadline := p.OverdueAt
		if p.Starting { // the pipeline before it, here or on the last leader, vouches for a moment longer
			deadline = inherited[p.Name]
		}
		if !deadline.IsZero() {
			m.overdueAt[p.Name] = deadline
		}
		switch {
		case p.RateLimitedBy != "" && (now.Sub(p.RateLimitedSince) >= onTheWay || passed(deadline)):
			out = append(out, finding{
				level: v1.Degraded, but: true, cause: "rate limit " + p.Name, text: rateLimited(p), over: "Nothing waits for the rate limit of " + p.RateLimitedBy,
				line: p.RateLimitedBy + " is rate-limited (HTTP 429), and changes wait.", do: "if this lasts, raise the receiver's limit, or send it less with a Filter",
			})
		case p.SetAside > 0 || len(pipelineFindings(p)) > 0: // these name the cause
		case p.Starting && !now.Before(deadline) && (p.OverdueAt.IsZero() || now.Before(p.OverdueAt)):
			// Every start passes through this state, so the log leaves it out.
			out = append(out, finding{
				level: v1.Degraded, cause: starting, heard: true, do: "nothing yet: this ends with the first complete read",
				text: fmt.Sprintf("Starting: %s is not up to date yet: %s.", p.Name, delayOf(p)),
			})
		case passed(deadline), p.Starting && deadline.IsZero():
			out = append(out, finding{
				level: v1.Degraded, but: true, cause: "overdue " + p.Name, over: "The delay of " + p.Name + " has ended",
				text: fmt.Sprintf("%s is a minute or more behind SCOM: %s.", p.Name, delayOf(p)), line: p.Name + " is a minute or more behind SCOM.",
				do: "if this lasts, look at the response times of SCOM and of the destination",
			})
		}
	}
	return out
}

// Starting reports whether the verdict says only that the first read is under way.
func (f Found) Starting() bool {
	return f.Cause == starting || f.Cause == "leader "+f.leader+" "+starting
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

// expected are the running pipelines or, while none runs, those that are about to.
func (in judged) expected() []poller.Status {
	all := slices.Concat(in.pipes, in.events)
	if len(all) > 0 || in.Settings == nil {
		return all
	}
	for _, d := range in.Settings.Pipelines() {
		if d.Stream == settings.StreamEvents || in.Settings.IsActiveAlertPolling {
			all = append(all, poller.Status{Name: d.Pipeline(), Starting: true, Phase: poller.PhaseStopped})
		}
	}
	return all
}

func rateLimited(p poller.Status) string {
	return fmt.Sprintf("%s is rate-limited (HTTP 429): %s.", p.RateLimitedBy, backlog(p))
}

func backlog(p poller.Status) string {
	text := fmt.Sprintf("%d %s", p.Undelivered, plural(p.Undelivered, "change waits", "changes wait"))
	if p.MoreWaiting {
		return "at least " + text
	}
	return text
}

// delayOf says what the pipeline is waiting for.
func delayOf(p poller.Status) string {
	switch {
	case p.Phase == poller.PhaseStopped:
		return "waiting for the pipelines to start"
	case p.Phase == poller.PhaseAwayLedger:
		return p.Phase
	case p.Undelivered > 0:
		return backlog(p) + " for the destination"
	case p.Progress != "" && !p.LastPoll.IsZero():
		return p.Phase + " " + p.Progress
	}
	return "waiting for SCOM's answer"
}
