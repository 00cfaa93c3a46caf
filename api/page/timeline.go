package page

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// timeline is a v1.History prepared for the charts. It is trimmed to the period that has data, and
// extended to the time of the status, which may be a few seconds newer.
type timeline struct {
	now   time.Time // in the page's zone
	level v1.Level  // the current level
	since time.Time // the beginning of the history

	bars     []v1.HistorySlot // at least one; together they cover about 24 hours at most
	step     time.Duration    // the duration of a bar
	from, to time.Time        // the edges of the charts; the last bar ends after now

	spans  []v1.HistorySpan
	faults []v1.HistoryFault // newest first

	nodeLabel    func(node string) string
	isSingleNode bool
}

// newTimeline returns nil if there is no history yet.
func newTimeline(f Frame, h v1.History) *timeline {
	t := &timeline{
		now:       f.Time.In(f.Zone),
		level:     f.Verdict.Level,
		since:     h.Since,
		bars:      h.Slots,
		step:      15 * time.Minute,
		nodeLabel: f.NodeLabel,
	}
	t.isSingleNode = IsSingleNode(f.Status)
	if len(h.FineSlots) > 0 {
		t.bars = h.FineSlots
		t.step = time.Duration(h.FineMinutes) * time.Minute
	}

	first := slices.IndexFunc(t.bars, func(s v1.HistorySlot) bool { return s.From.Add(t.step).After(h.Since) })
	if first < 0 || len(h.Spans) == 0 {
		return nil
	}

	t.bars = t.bars[first:]
	t.from = t.bars[0].From
	t.to = t.bars[len(t.bars)-1].From.Add(t.step)
	if n := len(f.Changes); n > 0 && f.Changes[n-1].At.Truncate(time.Minute).Equal(h.Since) {
		t.since = f.Changes[n-1].At // the seconds before the first leader do not count as uptime
	}
	t.extendToNow(h, f)
	return t
}

// extendToNow copies the faults and spans from the history, and adjusts their ends to agree with
// the current status.
func (t *timeline) extendToNow(h v1.History, f Frame) {
	t.faults = slices.Clone(h.Faults)
	historyHasLevel := t.level == v1.OK // OK needs no entry in faults
	levelSince := latest(cmp.Or(f.Verdict.Since, f.Time), t.since)
	for i := range t.faults {
		fault := &t.faults[i]
		fault.Now = fault.Now && fault.Level == t.level
		if fault.Now {
			historyHasLevel = true
			fault.To = latest(fault.To, t.now)
			fault.Seconds += int(max(t.now.Sub(h.Time), 0).Seconds())
		}
		if fault.Level == t.level {
			levelSince = latest(levelSince, earliest(fault.To, t.now))
		}
	}

	// The current state gets the right edge of the chart, even if the same minute had a worse
	// state.
	presentFrom := earliest(t.now, t.to.Add(-time.Duration(2*minFaultWidth*float64(t.to.Sub(t.from)))),
		h.Spans[len(h.Spans)-1].To)
	if !historyHasLevel {
		seconds := max(int(t.now.Sub(levelSince).Seconds()), 1)
		t.faults = append(t.faults, v1.HistoryFault{
			From:    levelSince,
			To:      t.now.Add(time.Second),
			Level:   t.level,
			Seconds: seconds,
			Why:     f.Headline(),
			Now:     true,
		})
		presentFrom = earliest(presentFrom, levelSince)
	}
	slices.SortStableFunc(t.faults, func(a, b v1.HistoryFault) int { return b.From.Compare(a.From) })

	for _, s := range h.Spans {
		if s.From.Before(presentFrom) {
			s.To = earliest(s.To, presentFrom)
			t.spans = append(t.spans, s)
		}
	}
	present := v1.HistorySpan{From: presentFrom, To: t.to, Level: t.level}
	if f.Leader != "" {
		present.Leaders = []string{f.Leader}
	}
	t.spans = append(t.spans, present)
}

func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// lengthText formats the period that the charts cover. It rounds up, so that no outage appears
// longer than the period.
func (t *timeline) lengthText() string {
	d := t.now.Sub(latest(t.from, t.since))
	switch {
	case t.to.Sub(t.from) >= 24*time.Hour:
		return "24 hours"
	case d <= time.Minute:
		return "minute"
	}
	return human.Duration((d + time.Minute - 1).Truncate(time.Minute))
}

// formatTime formats a time for the charts, as hours and minutes in the page's zone.
func (t *timeline) formatTime(at time.Time) string { return at.In(t.now.Location()).Format("15:04") }

// availability summarises the faults of a period. An outage is a time in which delivery was stopped
// or no node was running.
type availability struct {
	total, down, degraded time.Duration
	outages               []v1.HistoryFault // newest first
}

// availability returns the availability of the part of a period that the history covers.
func (t *timeline) availability(from, to time.Time) availability {
	from = latest(from, t.since)
	a := availability{total: earliest(to, t.now).Sub(from)}
	for _, f := range t.faults {
		overlap := min(time.Duration(f.Seconds)*time.Second, earliest(f.To, to).Sub(latest(f.From, from)))
		switch {
		case overlap <= 0:
		case f.Level == v1.Degraded:
			a.degraded += overlap
		default:
			a.down += overlap
			a.outages = append(a.outages, f)
		}
	}
	return a
}

// uptime formats the uptime as a percentage. It rounds down, so that it is never 100 % after an
// outage.
func (a availability) uptime() string {
	if a.down == 0 {
		return "100 %"
	}
	percent := 100 * float64(max(a.total-a.down, 0)) / float64(max(a.total, a.down))
	if percent < 90 {
		return fmt.Sprintf("%.0f %%", math.Floor(percent))
	}
	return fmt.Sprintf("%.1f %%", math.Floor(percent*10)/10)
}
