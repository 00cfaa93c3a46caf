package daemon

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/history"
	"scomconnector/cmd/daemon/trace"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/normalise"
	"scomconnector/poller/record"
)

const (
	// copyPastEvery is how often the other nodes are asked how their last minutes went.
	copyPastEvery = 30 * time.Second
	// shownDays is how far back a page goes: 7 days, and the part of one that a midnight elsewhere needs.
	shownDays = 8
	slot      = 15 * time.Minute
)

// openHistory opens this node's history, which a witness has, too. It is next to the record.
func openHistory(opts Options) *history.Book {
	dir := opts.recordDir()
	if dir != "" {
		dir = filepath.Join(dir, "minutes")
	}
	return history.Open(dir, opts.Node.NodeID, opts.Log.Named("history"))
}

// counting is the way into the history where there is no record. It is a poller.Record.
type counting struct {
	past  *history.Book
	first *firstRead
}

// Facts implements poller.Record.
func (counting) Facts(*alert.Alert) alert.Facts { return alert.Facts{} }

// Note implements poller.Record.
func (c counting) Note(change alert.Change) { count(c.past, c.first, &change) }

var _ poller.Record = counting{}

// firstRead is how a pipeline begins: with all alerts that were open before. None of these is late, however old it is.
type firstRead struct {
	began   alert.Millis
	started func() bool // the pipeline has finished it
	over    atomic.Bool // started has said so: it is asked for each alert
}

// has reports whether the change is part of it.
func (f *firstRead) has(c *alert.Change) bool {
	if !f.over.Load() && f.started() {
		f.over.Store(true)
	}
	return !f.over.Load() && c.LastModified < f.began
}

func count(past *history.Book, first *firstRead, c *alert.Change) {
	if c.Fate != alert.FateDelivered || c.Status == http.StatusNotFound {
		return
	}
	delay := c.Delay
	c.First = first.has(c)
	if c.Gone || c.First { // the time of one that is gone is that of its last change, and not of its close
		delay = 0
	}
	past.Delivered(c.LastModified.Time(), delay)
}

const noLeaderLed = "No node led"

// remember adds a second to the history. leaderless is how many seconds in a row there was no leader.
func (n *node) remember(s *v1.Status, found health.Found, leaderless int) {
	if len(s.Changes) == 0 {
		return // the cluster is not formed yet
	}
	second := history.Second{Level: history.OK, Leader: s.Leader, Settings: s.Config.Version, Key: found.Cause}
	switch {
	case s.Leader == "" && leaderless > 1: // a handover takes less
		second.Level, second.Cause, second.Key = history.Stopped, noLeaderLed, noLeaderLed
	case s.Leader == "", found.Starting():
	case s.Verdict.Level == v1.Stopped:
		second.Level = history.Stopped
	case s.Verdict.Level == v1.Degraded:
		second.Level = history.Degraded
	}
	if second.Level != history.OK && second.Cause == "" {
		second.Cause = trace.Past(v1.OneLine(found.Text))
	}
	n.past.See(time.Now(), second)
}

// copyPast keeps copies of how each minute went on the other nodes.
func (n *node) copyPast(ctx context.Context) {
	tick := time.NewTicker(copyPastEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for _, m := range n.coord.View().Members {
			for more := m.NodeID != n.opts.Node.NodeID && m.Present(); more && ctx.Err() == nil; {
				s, err := ask[history.Share](ctx, n, m.NodeID, question{Ask: askPast, After: uint64(n.past.Newest(m.NodeID))})
				if err == nil {
					err = n.past.Take(m.NodeID, s, time.Now())
				}
				if more = s.More; err != nil { // out of contact, or of an older version
					n.log.Debug("no copy of a history", "member", m.NodeID, "error", err)
					break
				}
			}
		}
	}
}

// pastShown is the last answer to history, which is made once a minute. The zero value is ready.
type pastShown struct {
	mu     sync.Mutex // guards what follows, and is held while it is made
	minute int64
	shown  v1.History
}

// history is how the last 8 days went.
func (n *node) history(ctx context.Context) v1.History {
	p := &n.pastShown
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now().UTC()
	if minute := now.Unix() / 60; p.minute != minute {
		p.shown = n.makeHistory(context.WithoutCancel(ctx), now) // which others are shown, too
		p.minute = minute
	}
	return p.shown
}

func (n *node) makeHistory(ctx context.Context, now time.Time) v1.History {
	h := v1.History{Time: now, Since: n.past.Since(), Spans: []v1.HistorySpan{}, Slots: []v1.HistorySlot{}, Faults: []v1.HistoryFault{}, Hour: n.lastHour(ctx, now)}
	if h.Since.IsZero() {
		return h
	}
	from := now.Add(-shownDays * 24 * time.Hour)
	if h.Since.After(from) {
		from = h.Since
	}
	minutes := n.past.Minutes(from, now.Add(time.Minute))
	if last := len(minutes) - 1; last >= 0 && minutes[last].Level == history.Unknown { // it has only begun
		minutes = minutes[:last]
	}
	h.Spans = spansOf(minutes)
	day := now.Truncate(slot).Add(slot - 24*time.Hour)
	for at := day; at.Before(now); at = at.Add(slot) {
		h.Slots = append(h.Slots, slotOf(at, minutes))
	}
	behind, level, end := n.behindSince(), n.past.Level(), time.Time{}
	if len(minutes) > 0 {
		end = minutes[len(minutes)-1].At.Add(time.Minute)
	}
	for _, f := range history.Faults(minutes) {
		one := v1.HistoryFault{
			From: f.From, To: f.To, Level: levelOf(f.Level), Seconds: f.Seconds, Why: f.Cause, Late: f.Late, DelaySeconds: f.Delay.Seconds(),
			Now: f.To.Equal(end) && f.Level == level, CaughtUp: behind.After(f.To),
		}
		switch {
		case f.Level == history.Unknown:
			one.Why = "No node ran"
		case f.Cause == noLeaderLed:
			one.Why += n.whyLeaderless(f)
		}
		h.Faults = append(h.Faults, one)
	}
	return h
}

// behindSince is up to when all pipelines have delivered.
func (n *node) behindSince() time.Time {
	var oldest time.Time
	for _, p := range n.live.Pipelines() {
		if at := p.Cursor.Time(); p.RemovedAt.IsZero() && (oldest.IsZero() || at.Before(oldest)) {
			oldest = at
		}
	}
	return oldest
}

// whyLeaderless is the reason of the change of leaders that ended it.
func (n *node) whyLeaderless(f history.Fault) string {
	for _, c := range n.live.Changes() {
		if !c.At.Before(f.From) && c.At.Before(f.To.Add(time.Minute)) && c.Reason != "" {
			return ": " + v1.OneLine(c.Reason)
		}
	}
	return ""
}

func levelOf(l history.Level) v1.Level {
	return map[history.Level]v1.Level{history.Unknown: v1.NoNode, history.OK: v1.OK, history.Degraded: v1.Degraded, history.Stopped: v1.Stopped}[l]
}

func spansOf(minutes []history.Minute) []v1.HistorySpan {
	all := []v1.HistorySpan{}
	for _, m := range minutes {
		level := levelOf(m.Level)
		if last := len(all) - 1; last >= 0 && all[last].Level == level && slices.Equal(all[last].Leaders, m.Leaders) {
			all[last].To = m.At.Add(time.Minute)
			continue
		}
		all = append(all, v1.HistorySpan{From: m.At, To: m.At.Add(time.Minute), Level: level, Leaders: append([]string{}, m.Leaders...)})
	}
	return all
}

func slotOf(at time.Time, minutes []history.Minute) v1.HistorySlot {
	s := v1.HistorySlot{From: at, Level: v1.NoNode}
	worst := history.Unknown
	first, _ := slices.BinarySearchFunc(minutes, at, func(m history.Minute, at time.Time) int { return m.At.Compare(at) })
	for _, m := range minutes[first:] {
		if !m.At.Before(at.Add(slot)) {
			break
		}
		worst = max(worst, m.Level)
		s.Delivered += m.Delivered
		s.HeldBack += m.Held
		s.Late += m.Late
		s.DelaySeconds = max(s.DelaySeconds, m.Delay.Seconds())
		s.Settings = cmp.Or(int(m.Settings), s.Settings)
	}
	s.Level = levelOf(worst)
	return s
}

// minutes calls each for all 32 days, oldest first.
func (n *node) minutes(each func(v1.HistoryMinute) error) error {
	now, since := time.Now().UTC(), n.past.Since()
	if since.IsZero() {
		return nil
	}
	for at := since; at.Before(now); at = at.Add(24 * time.Hour) { // a day at a time, since they take memory
		end := at.Add(24 * time.Hour)
		if end.After(now) {
			end = now
		}
		for _, m := range n.past.Minutes(at, end) {
			err := each(v1.HistoryMinute{
				HistorySlot: v1.HistorySlot{
					From: m.At, Level: levelOf(m.Level), Delivered: m.Delivered, HeldBack: m.Held, Late: m.Late, DelaySeconds: m.Delay.Seconds(), Settings: int(m.Settings),
				},
				StoppedSeconds: m.Stopped, DegradedSeconds: m.Degraded, Leaders: m.Leaders, Why: m.Cause,
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// lastHour counts what became of the last hour's changes.
func (n *node) lastHour(ctx context.Context, now time.Time) v1.HistoryHour {
	h := v1.HistoryHour{Known: n.record != nil}
	began := alert.MillisOf(n.past.Since()) // what changed before was not late by this connector
	to, by, quiet := map[string]int{}, map[string]int{}, map[string]int{}
	h.More = h.Known && !n.record.Latest(ctx, alert.MillisOf(now.Add(-time.Hour)), func(e *record.Entry) {
		stream, destination, _ := strings.Cut(e.Pipeline, "/")
		if stream == poller.StreamEvents {
			return
		}
		h.Read++
		if e.NotFound() {
			h.NothingNew++
			quiet["closes of alerts that the destination did not have"]++
			return
		}
		switch e.Fate {
		case alert.FateDelivered:
			h.Delivered++
			if e.LAM == destination { // which has no LAMs
				to[e.LAM]++
			} else {
				to[e.LAM+" ("+destination+")"]++
			}
			if e.Delay > history.Late && e.LastModified >= began && !e.First {
				h.Late++
			}
		case alert.FateHeld:
			h.HeldBack++
			first, _, _ := strings.Cut(e.Why, "\n")
			by[cmp.Or(normalise.ReadFalse(first).Part, "the settings")]++
		case alert.FateRepeat:
			h.NothingNew++
			quiet["only the repeat count"]++
		case alert.FateEcho:
			h.NothingNew++
			quiet["our own changes"]++
		case alert.FateParked:
			h.Parked++
		default:
			h.Waiting++
		}
	})
	h.To, h.By, h.Quiet = countsOf(to), countsOf(by), countsOf(quiet)
	return h
}

// maxCounts are listed; the rest is summed up.
const maxCounts = 8

func countsOf(all map[string]int) []v1.HistoryCount {
	list := []v1.HistoryCount{}
	for _, what := range slices.Sorted(maps.Keys(all)) {
		list = append(list, v1.HistoryCount{What: v1.OneLine(what), Count: all[what]})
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
