package logging

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Limits for lines that repeat.
const (
	// maxWrites is how often a line is written before it is only counted.
	maxWrites = 4
	// minCountDelay is how long a line is first counted before its count is written. The delay
	// doubles up to maxCountDelay, so a line that repeats only a few more times is not reported
	// half an hour late.
	minCountDelay = time.Minute
	// burstInterval is the time within which an identical line, with no other line in between, is
	// not written again.
	burstInterval = time.Second
	// maxCountDelay is the longest delay of a count, and also how long a line must be absent to be
	// forgotten.
	maxCountDelay = 30 * time.Minute
	// maxTrackedLines limits the number of distinct lines that are counted. Further lines are
	// always written.
	maxTrackedLines = 1000
)

// repeatLimiter keeps the log readable when something flaps. A SCOM server that fails every third
// poll would otherwise write a line a second, and bury the important lines. Lines that differ only
// in their digits count as the same. The last suppressed line is written with the count, so that
// the log has the newest state. It is safe for concurrent use.
type repeatLimiter struct {
	writeCount func(r *repeatedLine) // logs the count of a suppressed line
	// flushMu keeps counts in order while they are written. mu cannot, because the logger holds its
	// own lock when it calls suppress.
	flushMu sync.Mutex

	mu     sync.Mutex               // guards the fields below
	lines  map[string]*repeatedLine // keyed by the line without its digits
	closed bool

	previousLine string // the most recent tracked line
	previousAt   time.Time
}

// repeatedLine counts the occurrences of one line.
type repeatedLine struct {
	level      hclog.Level
	lastText   string        // text of the last suppressed occurrence
	lastAt     time.Time     // time of the last occurrence
	written    int           // occurrences that were written
	suppressed int           // occurrences suppressed since the last count was written
	countDelay time.Duration // delay before the next count is written
	countDueAt time.Time     // when that delay ends
	timer      *time.Timer
}

// summary returns the log line that reports the suppressed occurrences. A single occurrence keeps
// its original text.
func (r *repeatedLine) summary() (msg string, args []any) {
	said := r.lastAt.UTC().Format(time.RFC3339)
	if r.suppressed == 1 {
		return r.lastText, []any{"said", said}
	}
	return "line repeated", []any{"times", r.suppressed, "last", r.lastText, "said", said}
}

// milestone is implemented by log arguments whose lines are never suppressed. For example, the log
// must not end with "this node leads" after the node has stopped leading. Lines without such an
// argument can use Milestones.
type milestone interface {
	Milestone()
}

func hasMilestone(args []any) bool {
	return slices.ContainsFunc(args, func(a any) bool { _, ok := a.(milestone); return ok })
}

// suppress records an occurrence of a line, and reports whether it should be dropped because it has
// been written often enough.
func (r *repeatLimiter) suppress(level hclog.Level, msg string, args []any) bool {
	if hasMilestone(args) {
		return false
	}

	line := formatLine(msg, args)
	key := withoutDigits(line)

	r.mu.Lock()
	defer r.mu.Unlock()
	entry := r.lines[key]
	if entry == nil {
		if len(r.lines) >= maxTrackedLines || r.closed {
			return false
		}
		entry = &repeatedLine{level: level, countDelay: minCountDelay}
		entry.timer = time.AfterFunc(maxCountDelay, func() { r.flushCount(key, entry) })
		r.lines[key] = entry
	}

	now := time.Now()
	isBurst := entry.written > 0 && line == r.previousLine && now.Sub(r.previousAt) < burstInterval
	r.previousLine = line
	r.previousAt = now
	pause := now.Sub(entry.lastAt)
	entry.lastAt = now
	if entry.written < maxWrites && !isBurst {
		entry.written++
		return false
	}

	if entry.suppressed == 0 {
		entry.countDueAt = now.Add(entry.countDelay)
	}
	// A line that has stopped recurring may describe a state that lasts, so its count comes early.
	entry.timer.Reset(min(entry.countDueAt.Sub(now), max(minCountDelay, 2*pause)))
	entry.suppressed++
	entry.lastText = line
	return true
}

// flushCount writes a line's count when its timer fires, or forgets the line if it has not
// recurred.
func (r *repeatLimiter) flushCount(key string, entry *repeatedLine) {
	r.flushMu.Lock()
	defer r.flushMu.Unlock()
	r.mu.Lock()
	var counts []repeatedLine
	if entry.suppressed == 0 {
		delete(r.lines, key)
	} else {
		counts = r.takeCounts(entry.lastAt)
	}
	r.mu.Unlock()

	for i := range counts {
		r.writeCount(&counts[i])
	}
}

// takeCounts returns and resets the counts of all lines that last occurred up to this time, oldest
// first. In that order, a fault's end cannot be written after its return. The caller holds r.mu.
func (r *repeatLimiter) takeCounts(upTo time.Time) (counts []repeatedLine) {
	for _, entry := range r.lines {
		if entry.suppressed == 0 || entry.lastAt.After(upTo) {
			continue
		}
		counts = append(counts, *entry)
		entry.suppressed = 0
		entry.countDelay = min(2*entry.countDelay, maxCountDelay)
		entry.timer.Reset(maxCountDelay)
	}
	slices.SortFunc(counts, func(a, b repeatedLine) int { return a.lastAt.Compare(b.lastAt) })
	return counts
}

// close stops the timers and writes the pending counts.
func (r *repeatLimiter) close() {
	r.flushMu.Lock()
	defer r.flushMu.Unlock()
	r.mu.Lock()
	counts := r.takeCounts(time.Now())
	for _, entry := range r.lines {
		entry.timer.Stop()
	}
	r.closed = true
	r.lines = nil
	r.mu.Unlock()

	for i := range counts {
		r.writeCount(&counts[i])
	}
}

// formatLine formats a message and its arguments as text.
func formatLine(msg string, args []any) string {
	var b strings.Builder
	b.WriteString(msg)
	for i := 0; i+1 < len(args); i += 2 {
		fmt.Fprintf(&b, " %v=%v", args[i], args[i+1])
	}
	return b.String()
}

func withoutDigits(s string) string {
	return strings.Map(func(c rune) rune {
		if '0' <= c && c <= '9' {
			return -1
		}
		return c
	}, s)
}
