package recorder

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/recorder/history"
	"scomconnector/cmd/daemon/recorder/record"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher/normalise"
)

const (
	// historyDays is how far back the summary goes: 7 days, plus one so that they begin at midnight
	// in any time zone.
	historyDays = 8
	slotLength  = 15 * time.Minute
	slotsPerDay = 96
)

// storedNoLeaderCause is stored in the history, and earlier releases match its text. It is
// displayed as "No leader".
const storedNoLeaderCause = "No node led"

// Observe adds one second's status to the history. leaderlessSeconds is how long there has been no
// leader.
func (r *Recorder) Observe(status *v1.Status, assessment health.Assessment, leaderlessSeconds int) {
	if len(status.Changes) == 0 {
		return // the cluster is not formed yet
	}

	sample := history.Sample{Level: history.OK, Leader: status.Leader, SettingsVersion: status.Config.Version, CauseKey: assessment.FaultID}
	switch {
	case status.Leader == "" && leaderlessSeconds > 1: // a handover takes less
		sample.Level = history.Stopped
		sample.Cause = storedNoLeaderCause
		sample.CauseKey = storedNoLeaderCause
	case status.Leader == "", assessment.IsStarting(): // counts as OK
	case status.Verdict.Level == v1.Stopped:
		sample.Level = history.Stopped
	case status.Verdict.Level == v1.Degraded:
		sample.Level = history.Degraded
	}
	if sample.Level != history.OK && sample.Cause == "" {
		sample.Cause = assessment.Headline
	}
	r.history.Observe(time.Now(), sample)
}

// historyCache holds the last result of History, which an open page requests every second. The zero
// value is ready to use.
type historyCache struct {
	mu          sync.Mutex // guards the fields below, and is held while they are rebuilt
	history     v1.History
	sample      history.Sample // the latest sample when history was built
	hour        v1.HistoryHour
	hourBuiltAt time.Time
}

// History implements api.Records, and summarises the last 8 days. A change of state shows at once.
// Otherwise each part of the result is cached for between a second and a minute, the longer the
// more it costs to build.
func (r *Recorder) History(ctx context.Context) v1.History {
	cache := &r.historyCache
	cache.mu.Lock()
	defer cache.mu.Unlock()
	now := time.Now().UTC()
	isStale := func(builtAt time.Time, maxAge time.Duration) bool {
		return now.Sub(builtAt).Abs() >= min(max(maxAge, time.Second), time.Minute)
	}

	hourMaxAge := time.Duration(cache.hour.Read) * time.Second / 100
	if isStale(cache.hourBuiltAt, hourMaxAge) {
		cache.hour = r.lastHour(context.WithoutCancel(ctx), now) // other callers share the result
		cache.hourBuiltAt = now
	}

	historyMaxAge := min(now.Sub(cache.history.Since)/time.Hour, 10) * time.Second
	if last := r.history.LastSample(); last != cache.sample || isStale(cache.history.Time, historyMaxAge) {
		cache.history = r.buildHistory(now, last.Level)
		cache.sample = last
	}
	cache.history.Hour = cache.hour
	return cache.history
}

func (r *Recorder) buildHistory(now time.Time, currentLevel history.Level) v1.History {
	summary := v1.History{Time: now, Since: r.history.Since(), Spans: []v1.HistorySpan{}, Slots: []v1.HistorySlot{}, Faults: []v1.HistoryFault{}}
	if summary.Since.IsZero() {
		return summary
	}

	from := now.Add(-historyDays * 24 * time.Hour)
	if summary.Since.After(from) {
		from = summary.Since
	}
	minutes := r.history.Minutes(from, now.Add(time.Minute))
	if last := len(minutes) - 1; last >= 0 && minutes[last].Level == history.Unknown { // the current minute has only begun
		minutes = minutes[:last]
	}

	summary.Spans = spansOf(minutes)
	summary.Slots = slotsOf(minutes, now.Truncate(slotLength).Add(slotLength-24*time.Hour), now, slotLength)
	for _, n := range []int{1, 2, 5, 10} {
		if length := time.Duration(n) * time.Minute; now.Sub(summary.Since.Truncate(length)) < slotsPerDay*length {
			summary.FineSlots = slotsOf(minutes, summary.Since.Truncate(length), now, length)
			summary.FineMinutes = n
			break
		}
	}

	summary.Faults = r.listFaults(minutes, currentLevel)
	return summary
}

// listFaults returns the periods among minutes in which delivery was not OK.
func (r *Recorder) listFaults(minutes []history.Minute, currentLevel history.Level) []v1.HistoryFault {
	deliveredUntil := r.oldestCursor()
	end := time.Time{}
	if len(minutes) > 0 {
		end = minutes[len(minutes)-1].At.Add(time.Minute)
	}

	faults := []v1.HistoryFault{}
	for _, f := range history.FindFaults(minutes) {
		fault := v1.HistoryFault{
			From: f.From, To: f.To, Level: levelOf(f.Level), Seconds: f.Seconds, Late: f.Late, DelaySeconds: f.MaxDelay.Seconds(),
			Now: f.To.Equal(end) && f.Level == currentLevel, CaughtUp: deliveredUntil.After(f.To),
		}
		for _, cause := range f.Causes {
			switch {
			case f.Level == history.Unknown:
				cause.Text = "No node was running"
			case cause.Text == storedNoLeaderCause:
				cause.Text = "No leader" + r.leaderlessReason(cause.From, f.To)
			}
			fault.Causes = append(fault.Causes, v1.HistoryCause{From: cause.From, Why: cause.Text})
			fault.Why = human.Join(history.CauseSeparator, fault.Why, cause.Text)
		}
		faults = append(faults, fault)
	}
	return faults
}

// oldestCursor returns the time up to which all pipelines have delivered.
func (r *Recorder) oldestCursor() time.Time {
	var oldest time.Time
	for _, p := range r.state.Pipelines() {
		at := p.Cursor.Time()
		isOldest := oldest.IsZero() || at.Before(oldest)
		if p.RemovedAt.IsZero() && isOldest {
			oldest = at
		}
	}
	return oldest
}

// leaderlessReason returns ": " and the reason for the change of leader that ended a period without
// one, or "". It ignores a failback, which can follow soon after a takeover.
func (r *Recorder) leaderlessReason(from, to time.Time) string {
	for _, c := range r.state.LeaderChanges() {
		if !c.At.Before(from) && c.At.Before(to.Add(time.Minute)) && c.Reason != "" && c.Cause != string(cluster.CauseFailback) {
			return ": " + v1.OneLine(c.Reason)
		}
	}
	return ""
}

func levelOf(l history.Level) v1.Level {
	return map[history.Level]v1.Level{history.Unknown: v1.NoNode, history.OK: v1.OK, history.Degraded: v1.Degraded, history.Stopped: v1.Stopped}[l]
}

// spansOf merges consecutive minutes that have the same level and leaders.
func spansOf(minutes []history.Minute) []v1.HistorySpan {
	spans := []v1.HistorySpan{}
	for _, m := range minutes {
		level := levelOf(m.Level)
		if last := len(spans) - 1; last >= 0 && spans[last].Level == level && slices.Equal(spans[last].Leaders, m.Leaders) {
			spans[last].To = m.At.Add(time.Minute)
			continue
		}
		spans = append(spans, v1.HistorySpan{From: m.At, To: m.At.Add(time.Minute), Level: level, Leaders: append([]string{}, m.Leaders...)})
	}
	return spans
}

// slotsOf summarises minutes in slots of the given length. The last slot contains the time to.
func slotsOf(minutes []history.Minute, from, to time.Time, length time.Duration) []v1.HistorySlot {
	var slots []v1.HistorySlot
	for at := from; !at.After(to); at = at.Add(length) {
		slots = append(slots, slotOf(minutes, at, length))
	}
	return slots
}

func slotOf(minutes []history.Minute, at time.Time, length time.Duration) v1.HistorySlot {
	result := v1.HistorySlot{From: at, Level: v1.NoNode}
	worst := history.Unknown
	first, _ := slices.BinarySearchFunc(minutes, at, func(m history.Minute, at time.Time) int { return m.At.Compare(at) })
	for _, m := range minutes[first:] {
		if !m.At.Before(at.Add(length)) {
			break
		}
		worst = max(worst, m.Level)
		result.Delivered += m.Delivered
		result.HeldBack += m.Filtered
		result.Late += m.Late
		result.DelaySeconds = max(result.DelaySeconds, m.MaxDelay.Seconds())
		result.Settings = cmp.Or(int(m.SettingsVersion), result.Settings)
	}
	result.Level = levelOf(worst)
	return result
}

// Minutes implements api.Records, and covers all 32 days of the history.
func (r *Recorder) Minutes(each func(v1.HistoryMinute) error) error {
	now := time.Now().UTC()
	since := r.history.Since()
	if since.IsZero() {
		return nil
	}
	for at := since; at.Before(now); at = at.Add(24 * time.Hour) { // a day at a time, to save memory
		end := at.Add(24 * time.Hour)
		if end.After(now) {
			end = now
		}
		for _, m := range r.history.Minutes(at, end) {
			err := each(v1.HistoryMinute{
				HistorySlot: v1.HistorySlot{
					From: m.At, Level: levelOf(m.Level), Delivered: m.Delivered, HeldBack: m.Filtered, Late: m.Late,
					DelaySeconds: m.MaxDelay.Seconds(), Settings: int(m.SettingsVersion),
				},
				StoppedSeconds: m.StoppedSeconds, DegradedSeconds: m.DegradedSeconds, Leaders: m.Leaders, Why: strings.ReplaceAll(m.Cause, storedNoLeaderCause, "No leader"),
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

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
	if stream == poller.StreamEvents {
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
		c.countUnsent("Acknowledged before they paged")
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
