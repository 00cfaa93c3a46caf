package trace

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/history"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/pipeline"
	"scomconnector/publisher/normalise"
)

// lastHour counts the outcomes of the last hour's changes.
func (r *Recorder) lastHour(ctx context.Context, now time.Time) v1.HistoryHour {
	counter := newHourCounter(alert.MillisOf(r.history.Since()))
	if r.record != nil {
		counter.hour.Known = true
		isComplete := r.record.ForEachLatest(ctx, alert.MillisOf(now.Add(-time.Hour)), counter.add)
		counter.hour.More = !isComplete
	}
	return counter.result()
}

// hourCounter adds up entries of the record, which must arrive newest first.
type hourCounter struct {
	hour v1.HistoryHour
	// historyStart is when the history began. The connector is not to blame for the delay of an
	// earlier change.
	historyStart alert.Millis

	deliveredByEndpoint   map[string]int
	filteredByCondition   map[string]int
	filteredByDestination map[string]int
	unsentByReason        map[string]int

	seenAlerts seenAlerts
	changes    map[alert.Version]struct{}
	delays     []time.Duration // of the deliveries
}

func newHourCounter(historyStart alert.Millis) *hourCounter {
	return &hourCounter{
		historyStart:          historyStart,
		deliveredByEndpoint:   map[string]int{},
		filteredByCondition:   map[string]int{},
		filteredByDestination: map[string]int{},
		unsentByReason:        map[string]int{},
		seenAlerts:            seenAlerts{},
		changes:               map[alert.Version]struct{}{},
	}
}

// add counts the outcome of one change at one destination. It ignores SCOM's events.
func (c *hourCounter) add(e *record.Entry) {
	stream, destination, _ := strings.Cut(e.Pipeline, "/")
	if stream == pipeline.StreamEvents {
		return
	}
	c.hour.Read++
	c.changes[e.Version] = struct{}{}

	switch {
	case c.seenAlerts.markAndCheckSuperseded(e):
		c.countUnsent(withinHoldReason)
	case e.IsNotFound():
		c.countUnsent("closes of alerts that the destination did not have")
	case e.IsMinorUpdate() && e.RepeatCause != alert.NoRepeatCause:
		c.countUnsent("repeats that were not sent as a reminder")
	default:
		c.countOutcome(e, destination)
	}
}

func (c *hourCounter) countOutcome(e *record.Entry, destination string) {
	switch e.Outcome {
	case alert.OutcomeDelivered:
		c.countDelivered(e, destination)
	case alert.OutcomeFiltered:
		c.hour.HeldBack++
		c.filteredByDestination[destination]++
		first, _, _ := strings.Cut(e.FilterReason, "\n")
		c.filteredByCondition[cmp.Or(normalise.ParseFailedCondition(first).Label(), "the settings")]++
	case alert.OutcomeMuted, alert.OutcomeAwaitsFailure:
		c.hour.Muted++
	case alert.OutcomeSummarised:
		c.countUnsent("in a summary")
	case alert.OutcomeRepeat:
		c.countUnsent("only the repeat count changed")
	case alert.OutcomeEcho:
		c.countUnsent("made by the connector itself")
	case alert.OutcomeUnchanged, alert.OutcomeClosedBeforeStart:
		c.countUnsent("excluded by the setting Changes")
	case alert.OutcomeCloseOmitted:
		c.countUnsent("closes, with CloseUrl none")
	case alert.OutcomeClosedInHold:
		c.countUnsent(withinHoldReason)
	case alert.OutcomeNeverOpened, alert.OutcomeNotNew:
		c.countUnsent("already ended, or older than the destination")
	case alert.OutcomeAcknowledged:
		c.countUnsent("Acknowledged or Scheduled before they paged")
	case alert.OutcomeParked:
		c.hour.Parked++
	default:
		c.hour.Waiting++
	}
}

func (c *hourCounter) countDelivered(e *record.Entry, destination string) {
	c.hour.Delivered++
	if e.Endpoint == destination { // the destination has no named endpoints
		c.deliveredByEndpoint[e.Endpoint]++
	} else {
		c.deliveredByEndpoint[e.Endpoint+" ("+destination+")"]++
	}

	// A vanished alert carries the time of its last change, not that of its close.
	if e.LastModified >= c.historyStart && !e.InFirstRead && !e.Vanished {
		c.delays = append(c.delays, max(e.Delay, 0))
	}
}

// countUnsent counts a change that the destination did not need.
func (c *hourCounter) countUnsent(reason string) {
	c.hour.NothingNew++
	c.unsentByReason[reason]++
}

func (c *hourCounter) result() v1.HistoryHour {
	hour := c.hour
	hour.To = topCounts(c.deliveredByEndpoint)
	hour.By = topCounts(c.filteredByCondition)
	hour.HeldFrom = topCounts(c.filteredByDestination)
	hour.Quiet = topCounts(c.unsentByReason)
	hour.Changes = len(c.changes)

	if len(c.delays) > 0 {
		slices.Sort(c.delays)
		inTime, _ := slices.BinarySearch(c.delays, history.LateThreshold+1)
		hour.Late = len(c.delays) - inTime
		hour.MedianDelaySeconds = new(c.delays[len(c.delays)/2].Seconds())
	}
	return hour
}

const withinHoldReason = "changed or closed within HoldSeconds"

// seenAlerts holds the alerts of the entries visited so far, which arrive newest first.
type seenAlerts map[pipelineAlert]bool

type pipelineAlert struct {
	pipeline string
	id       alert.ID
}

// markAndCheckSuperseded adds the entry's alert to the set. It reports whether the entry is a
// change that was delayed by HoldSeconds and then superseded. Such a change gets no further entry.
func (seen seenAlerts) markAndCheckSuperseded(e *record.Entry) bool {
	key := pipelineAlert{pipeline: e.Pipeline, id: e.ID}
	replaced := seen[key] && e.Outcome == alert.OutcomeOnHold
	seen[key] = true
	return replaced
}

// maxCounts limits the length of a list of counts.
const maxCounts = 8

// topCounts lists the counts, largest first. If there are more than maxCounts, the last item sums
// up the rest.
func topCounts(counts map[string]int) []v1.HistoryCount {
	list := []v1.HistoryCount{}
	for _, label := range slices.Sorted(maps.Keys(counts)) {
		list = append(list, v1.HistoryCount{What: v1.OneLine(label), Count: counts[label]})
	}
	slices.SortStableFunc(list, func(a, b v1.HistoryCount) int { return b.Count - a.Count })
	if len(list) > maxCounts {
		rest := 0
		for _, c := range list[maxCounts-1:] {
			rest += c.Count
		}
		list = append(list[:maxCounts-1], v1.HistoryCount{What: "others", Count: rest})
	}
	return list
}
