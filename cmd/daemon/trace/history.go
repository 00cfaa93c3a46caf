package trace

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/trace/history"
	"scomconnector/poller/kit/human"
)

const (
	// historyDays is how far back the summary goes: 7 days, plus one so that they begin at midnight
	// in any time zone.
	historyDays = 8
	slotLength  = 15 * time.Minute
	slotsPerDay = 96
)

// storedNoLeaderCause is stored in the history, so its text must not change. It is
// displayed as "No leader".
const storedNoLeaderCause = "No node led"

// Observe adds one second's status to the history and the journal. leaderlessSeconds is how long there has been no
// leader.
func (r *Recorder) Observe(status *v1.Status, assessment health.Assessment, leaderlessSeconds int) {
	if len(status.Changes) == 0 {
		return // the cluster is not formed yet
	}

	r.passToJournal(status, assessment)

	sample := history.Sample{
		Level:           history.OK,
		Leader:          status.Leader,
		SettingsVersion: status.Config.Version,
		CauseKey:        assessment.FaultID,
	}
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
	mu      sync.Mutex // guards the fields below, and is held while they are rebuilt
	history v1.History
	sample  history.Sample // the latest sample when history was built
}

// History implements api.Records, and summarises the last 8 days. A change of state shows at once.
func (r *Recorder) History() v1.History {
	cache := &r.historyCache
	cache.mu.Lock()
	defer cache.mu.Unlock()
	now := time.Now().UTC()
	// A long history is costly to build, so it is cached longer: a second for each hour, up to ten.
	maxAge := min(max(now.Sub(cache.history.Since)/time.Hour, 1), 10) * time.Second
	if last := r.history.LastSample(); last != cache.sample || now.Sub(cache.history.Time).Abs() >= maxAge {
		cache.history = r.buildHistory(now, last.Level)
		cache.sample = last
	}
	return cache.history
}

func (r *Recorder) buildHistory(now time.Time, currentLevel history.Level) v1.History {
	summary := v1.History{
		Time:   now,
		Since:  r.history.Since(),
		Spans:  []v1.HistorySpan{},
		Slots:  []v1.HistorySlot{},
		Faults: []v1.HistoryFault{},
	}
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
	// While the history is shorter than 16 hours, it also gets finer slots, of the shortest length
	// at which slotsPerDay of them cover it.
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
			From:         f.From,
			To:           f.To,
			Level:        levelOf(f.Level),
			Seconds:      f.Seconds,
			Late:         f.Late,
			DelaySeconds: f.MaxDelay.Seconds(),
			Now:          f.To.Equal(end) && f.Level == currentLevel,
			CaughtUp:     deliveredUntil.After(f.To),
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

// leaderlessReason returns ": " and the reason for the change of leader that ended the leaderless
// period between from and to, or "". It ignores a failback, which can follow soon after a takeover.
func (r *Recorder) leaderlessReason(from, to time.Time) string {
	for _, c := range r.state.LeaderChanges() {
		if !c.At.Before(from) && c.At.Before(to.Add(time.Minute)) && c.Reason != "" &&
			c.Cause != string(cluster.CauseFailback) {
			return ": " + v1.OneLine(c.Reason)
		}
	}
	return ""
}

func levelOf(l history.Level) v1.Level {
	return map[history.Level]v1.Level{
		history.Unknown:  v1.NoNode,
		history.OK:       v1.OK,
		history.Degraded: v1.Degraded,
		history.Stopped:  v1.Stopped,
	}[l]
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
		spans = append(spans, v1.HistorySpan{
			From:    m.At,
			To:      m.At.Add(time.Minute),
			Level:   level,
			Leaders: append([]string{}, m.Leaders...),
		})
	}
	return spans
}

// slotsOf summarises minutes in slots of the given length. The first slot begins at from, and the
// last is the slot in which to falls.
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
				StoppedSeconds:  m.StoppedSeconds,
				DegradedSeconds: m.DegradedSeconds,
				Leaders:         m.Leaders,
				Why:             strings.ReplaceAll(m.Cause, storedNoLeaderCause, "No leader"),
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
