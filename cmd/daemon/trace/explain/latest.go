package explain

import (
	"context"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
)

// maxLatestAlerts is how many alerts Latest lists.
const maxLatestAlerts = 50

// ReadRecent reads the entries that Latest needs from the record.
func ReadRecent(ctx context.Context, r *record.Record) record.SearchResult {
	return r.Recent(ctx, maxLatestAlerts, streamAlerts+"/")
}

// Latest lists the alerts that SCOM changed last, newest first, with the outcome of that change at
// each destination. Its lines have no explanations or steps, and neither confirm nor deny a
// delivery, because that would need each alert's earlier entries.
func Latest(q Query, inputs Inputs, recent record.SearchResult) v1.Trace {
	t := &tracer{Query: q, Inputs: inputs, found: recent}
	result := v1.Trace{Now: t.describeBlockers(), Searched: t.describeGaps()}
	for _, a := range t.latestAlerts() {
		traces := t.tracesFor(a, LookupResult{})
		// Only earlier entries could show whether an alert that has ended had a pager.
		noPager := hasNoPager(traces) && !traces[0].isNotOpen()
		for _, s := range traces {
			line := s.heading()
			line.NoPager = noPager
			explained := v1.TracedAlert{}
			s.explainOutcome(&explained)
			line.Fate = explained.Fate
			line.Word = explained.Word

			// An alert is late only by its first delivery.
			if line.Fate == v1.TracedLate && s.latest.LastModified.Sub(s.raisedAt) > lateThreshold {
				line.Fate = v1.TracedDelivered
				line.Word = s.deliveredWord()
			}
			// Only earlier entries could show whether a trigger preceded it.
			if s.dest.IsPager && s.latest.State >= alert.StateResolved {
				line.Word = strings.Replace(line.Word, "Delivered", "Resolve sent", 1)
			}
			if line.Fate == v1.TracedDelivered && !s.hasReceipt(s.latest) { // the receipt is for an earlier change
				line.LatestDelivery = v1.DeliveryUnconfirmed
			}
			result.Alerts = append(result.Alerts, line)
		}
	}
	return result
}

// latestAlerts merges the recorded alerts with the queued alerts that have no entry yet.
func (t *tracer) latestAlerts() []record.Alert {
	alerts := slices.Clone(t.found.Alerts)
	for _, queued := range t.Waiting {
		if streamOf(queued.Pipeline) != streamAlerts {
			continue
		}
		i := slices.IndexFunc(alerts, func(a record.Alert) bool { return a.ID == queued.Version.ID })
		if i < 0 {
			i = len(alerts)
			alerts = append(alerts, record.Alert{ID: queued.Version.ID})
		}
		if queued.Version.LastModified > alerts[i].Match.LastModified {
			alerts[i].Match.Version = queued.Version
		}
	}
	slices.SortFunc(alerts, func(a, b record.Alert) int { return record.NewestFirst(a.Match.Version, b.Match.Version) })
	return alerts[:min(len(alerts), maxLatestAlerts)]
}
