package journal

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// This file works out who led when. That gives the time without a leader, and the periods of which
// the journal lacks a leader's entries.

// The values of Entry.Result for the beginning and the end of a term. They are stored, and not shown.
const (
	resultUnrecorded = "unrecorded" // a later leader has made the entry, so the node may have kept no journal
	resultCrashed    = "crashed"    // the node has made the entry at its next start, from its history of minutes
)

// TermEntry describes the beginning of a term. isOwn is set for the term of the calling node.
// predecessorSeen is when that node last saw the previous leader lead, or zero if it has not.
func TermEntry(change state.LeaderChange, isOwn bool, predecessorSeen time.Time) Entry {
	e := Entry{At: alert.MillisOf(change.At), Kind: v1.KindFailover, Subject: change.Node, Text: v1.OneLine(change.Reason)}
	if isOwn {
		e.From = min(alert.MillisOf(predecessorSeen), e.At)
	} else {
		e.Result = resultUnrecorded
	}
	return e
}

// EndTerm enters that this node has stopped leading.
func (j *Journal) EndTerm(node string, at time.Time) { j.Add(termEnd(node, alert.MillisOf(at))) }

func termEnd(node string, at alert.Millis) Entry {
	return Entry{At: at, Kind: v1.KindFailover, Why: v1.WhyEnded, Subject: node}
}

// EndCrashedTerm enters the end of the node's last term, if it has none. The node calls it at its start.
func (j *Journal) EndCrashedTerm(t *Timeline, node string, lastLed time.Time) {
	own := lists.Filter(t.terms, func(term term) bool { return term.node == node })
	if len(own) == 0 || lastLed.IsZero() || own[len(own)-1].ending != nil {
		return
	}
	afterLastEntry := j.lastEntryBefore(node, alert.MillisOf(lastLed).Add(crashUncertainty)) + 1
	e := termEnd(node, max(alert.MillisOf(lastLed), own[len(own)-1].from, afterLastEntry))
	e.Result = resultCrashed
	j.Add(e)
}

// lastEntryBefore returns the time of a node's last entry before a crash at about the given time, or zero.
func (j *Journal) lastEntryBefore(node string, at alert.Millis) alert.Millis {
	return max(j.messages.LastBefore(node, at), j.actions.LastBefore(node, at))
}

// term is a period in which one node led.
type term struct {
	node        string
	from, until alert.Millis
	beginning   *Entry
	ending      *Entry // nil if the node has not entered one
	// The node's entries may be missing in this period, which is zero after an orderly end.
	lostFrom, lostUntil alert.Millis
}

// findTerms sets t.terms.
func (t *Timeline) findTerms(j *Journal) {
	latest := map[string]int{} // each node's last position in t.terms
	for i := range t.actions {
		e := &t.actions[i]
		position, hasLed := latest[e.Subject]
		switch {
		case e.Kind != v1.KindFailover:
		case e.Why != v1.WhyEnded:
			latest[e.Subject] = len(t.terms)
			t.terms = append(t.terms, term{node: e.Subject, from: e.At, until: math.MaxInt64, beginning: e})
		case hasLed && t.terms[position].ending == nil:
			t.terms[position].ending = e
		}
	}

	for i := range t.terms {
		var next *Entry
		if i+1 < len(t.terms) {
			next = t.terms[i+1].beginning
		}
		t.terms[i].findEnd(j, next)
	}
}

// findEnd sets until and the lost period. next is the beginning of the next term, or nil.
func (t *term) findEnd(j *Journal, next *Entry) {
	switch {
	case t.ending != nil && t.ending.Result != resultCrashed:
		t.until = t.ending.At
		return
	case next != nil && next.From >= t.from: // the successor has seen it end
		t.until = next.From
	case t.ending != nil:
		t.until = t.ending.At
	case next != nil:
		t.until = next.At
	default:
		return
	}

	limit := t.until.Add(crashUncertainty)
	if next != nil {
		limit = min(limit, next.At)
	}
	t.lostFrom = t.from
	if t.beginning.Result != resultUnrecorded {
		t.lostFrom = max(t.from, j.lastEntryBefore(t.node, limit))
	}
	if t.ending != nil { // the node has kept its disk
		t.lostFrom = max(t.lostFrom, t.ending.At)
	}
	t.until = max(t.until, t.lostFrom)
	t.lostUntil = limit
}

// crashUncertainty is how far the history of minutes can lag behind a crash.
const crashUncertainty = 70 * time.Second

// describeTerm completes the entry of a term's beginning or end for the reader.
func (t *Timeline) describeTerm(e *Entry) {
	crashed := e.Result == resultCrashed
	e.Result = ""
	e.From = 0
	if e.Why == v1.WhyEnded {
		e.Text = e.Subject + " has stopped leading"
		if crashed {
			e.Text = e.Subject + " has crashed in about this minute"
		}
		return
	}

	lastEnd := alert.Millis(0)
	for _, earlier := range t.terms {
		if earlier.from < e.At {
			lastEnd = max(lastEnd, earlier.until)
		}
	}
	text := e.Subject + " leads"
	if lastEnd != 0 && e.At.Sub(lastEnd) >= time.Second {
		e.From = lastEnd
		e.Until = e.At
		text += ", after " + human.Duration(e.At.Sub(lastEnd)) + " without a leader"
	}
	e.Text = human.Join(": ", text, e.Text)
}

// appendGaps appends the periods in which a node led, but of which its entries are missing.
func (t *Timeline) appendGaps(gaps []v1.JournalGap, q *Query, since time.Time) []v1.JournalGap {
	for _, term := range t.terms {
		if term.lostFrom == 0 || slices.Contains(q.OutOfReach, term.node) {
			continue
		}
		from := max(term.lostFrom, alert.MillisOf(since)).Time()
		format := "Node %s led from %s to %s, but its entries of that time are lost, or it kept no journal."
		if term.ending != nil {
			format = "Node %s crashed between %s and %s, and may have lost its last seconds."
		}
		gaps = q.AppendGap(gaps, from, term.lostUntil.Time(), fmt.Sprintf(format, term.node, q.Format(from), q.Format(term.lostUntil.Time())))
	}
	return gaps
}

// undelivered returns the time of the query's period in which at least one of the destinations could
// get nothing. An outage does not count while two nodes lead, since the other may not have had it.
func (t *Timeline) undelivered(q *Query, destinations ...string) (total time.Duration) {
	if len(t.terms) == 0 {
		return 0
	}
	type step struct {
		at               alert.Millis
		leaders, outages int // the changes of their numbers
	}
	steps := []step{{at: q.To}}
	for _, term := range t.terms {
		steps = append(steps, step{at: term.from, leaders: 1}, step{at: term.until, leaders: -1})
	}
	open := openEntries{}
	for _, e := range t.actions {
		isRelevant := e.Destination == "" || slices.Contains(destinations, t.currentName(e.Destination, e.At))
		if e.Result == v1.ResultOutage && isRelevant {
			before := len(open)
			open.observe(e)
			steps = append(steps, step{at: e.At, outages: len(open) - before})
		}
	}
	slices.SortFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })

	current := step{at: t.terms[0].from}
	for _, next := range steps {
		from, until := max(current.at, q.From), min(next.at, q.To)
		hasOutage := current.leaders == 1 && current.outages > 0
		if from < until && (current.leaders == 0 || hasOutage) {
			total += until.Sub(from)
		}
		current = step{at: max(current.at, next.at), leaders: current.leaders + next.leaders, outages: current.outages + next.outages}
	}
	return total
}
