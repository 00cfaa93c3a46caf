package journal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/typedtime"
)

// Query is a parsed v1.JournalQuery.
type Query struct {
	From, To    alert.Millis
	Zone        *time.Location
	Destination string
	OutOfReach  []string // the nodes whose missing entries the caller reports

	words [][]byte // in lower case
	limit int
	// The page begins at startAt, after the first skipped entries of that millisecond.
	startAt alert.Millis
	skipped int
}

const (
	defaultLimit = 500
	// cursorFormat keeps the period in v1.Journal.Next, so that "the last hour" does not move between pages.
	cursorFormat = "%d.%d.%d.%d"
)

// ParseQuery parses a query. now is in the reader's zone. Without a beginning, the period lasts
// defaultLength, or for a search as long as the journal, and does not begin before the journal.
func (j *Journal) ParseQuery(raw v1.JournalQuery, now time.Time, defaultLength time.Duration) (Query, error) {
	q := Query{Zone: now.Location(), Destination: strings.TrimSpace(raw.Destination), limit: cmp.Or(raw.Limit, defaultLimit)}
	q.words = bytes.FieldsFunc(appendLower(nil, raw.Text), func(r rune) bool { return unicode.IsSpace(r) || r == '*' || r == '"' })
	if raw.After != "" {
		if _, err := fmt.Sscanf(raw.After, cursorFormat, &q.From, &q.To, &q.startAt, &q.skipped); err != nil {
			return q, errors.New("after must be the value of next in the previous page")
		}
		return q, nil
	}

	from, to, err := typedtime.Period(raw.From, raw.To, raw.Month, now)
	if err != nil {
		return q, err
	}
	if from.After(now) {
		return q, errors.New("the period has not begun yet")
	}
	if to.IsZero() || to.After(now) {
		to = now.Add(time.Millisecond)
	}
	if from.IsZero() {
		from = to.Add(-defaultLength)
		since := j.messages.Since()
		if since.Before(to) && (since.After(from) || len(q.words) > 0) {
			from = since
		}
	}
	q.To = alert.MillisOf(to)
	q.From = alert.MillisOf(from)
	q.From = max(q.From, q.To.Add(-2*Retention)) // limits the days of a report
	q.startAt = q.From
	return q, nil
}

// List returns a page of the entries that the query selects.
func (j *Journal) List(ctx context.Context, q Query) (v1.Journal, error) {
	timeline, err := j.Timeline(ctx)
	if err != nil {
		return v1.Journal{}, err
	}
	actions := timeline.actionsIn(&q)

	page := pageBuilder{Query: q, timeline: timeline, entries: []v1.JournalEntry{}, lastAt: q.startAt, titles: map[alert.ID]title{}}
	addActionsUntil := func(at alert.Millis) {
		for ; len(actions) > 0 && actions[0].At <= at; actions = actions[1:] {
			page.add(&actions[0])
		}
	}
	shelves := []*record.Record{j.alerts, j.messages} // a request comes before its effect
	corrupt, err := record.InOrder(ctx, shelves, q.startAt, q.To, func(stored *record.Entry, node string) bool {
		addActionsUntil(stored.At)
		e := decode(stored, node)
		if stored.Outcome == alert.OutcomeGap && stored.Detail == record.GapAfterLoss {
			e.Kind = v1.KindGap
			e.From = 0
			e.Text = "Node " + node + ": " + e.Text + "."
		}
		page.add(&e)
		return page.next == ""
	})
	addActionsUntil(q.To)

	return v1.Journal{
		From:    q.From.Time(),
		To:      q.To.Time(),
		Missing: j.gapsIn(&q, timeline, corrupt),
		Entries: page.entries,
		Next:    page.next,
	}, err
}

// actionsIn returns the actions of the query's period, oldest first. It adds the mutes and faults that
// last into the period, and the ends of the mutes that nobody has ended early.
func (t *Timeline) actionsIn(q *Query) (actions []Entry) {
	for _, e := range t.actions {
		if e.At < q.From || e.At >= q.To {
			continue
		}
		if e.Kind == v1.KindFailover {
			t.describeTerm(&e)
		}
		actions = append(actions, e)
	}

	before, open := t.openAt(q.From), t.openAt(q.To)
	var ongoing []Entry
	for _, subject := range slices.Sorted(maps.Keys(before)) {
		if e := before[subject]; e.Kind == v1.KindFault || e.Until > q.From && e.From < q.To {
			t.rename(&e)
			e.At = q.From
			e.Why = v1.WhyOngoing
			ongoing = append(ongoing, e)
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(open)) {
		if e := open[subject]; e.Kind == v1.KindMute && q.From < e.Until && e.Until < q.To {
			t.rename(&e)
			e.At = e.Until
			e.Why = v1.WhyExpired
			e.By = ""
			actions = append(actions, e)
		}
	}
	actions = append(ongoing, actions...)
	slices.SortStableFunc(actions, func(a, b Entry) int { return cmp.Compare(a.At, b.At) })
	return actions
}

// pageBuilder collects the selected entries of one page, which must arrive in order.
type pageBuilder struct {
	Query
	timeline *Timeline
	titles   map[alert.ID]title // of the page's alerts
	entries  []v1.JournalEntry
	next     string // set once the page is full, and a further entry is selected

	lastAt     alert.Millis
	sameTime   int    // the selected entries at lastAt, including those of earlier pages
	searchable []byte // a buffer
}

type title struct{ name, host, object string }

func (p *pageBuilder) add(e *Entry) {
	p.timeline.rename(e)
	if e.Name == "" && !e.Alert.IsZero() { // SCOM no longer had the alert
		known := p.titles[e.Alert]
		e.Name, e.Host, e.Object = known.name, known.host, known.object
	}
	if p.next != "" || e.At < p.startAt || !p.selects(e) {
		return
	}
	p.titles[e.Alert] = title{name: e.Name, host: e.Host, object: e.Object}
	if e.At != p.lastAt {
		p.lastAt = e.At
		p.sameTime = 0
	}
	switch {
	case len(p.entries) == p.limit:
		p.next = fmt.Sprintf(cursorFormat, p.From, p.To, e.At, p.sameTime)
	case e.At > p.startAt || p.sameTime >= p.skipped:
		if len(p.entries) == defaultLimit { // an export, whose page is likely to become full
			p.entries = slices.Grow(p.entries, p.limit-defaultLimit)
		}
		p.entries = append(p.entries, e.shown())
	}
	p.sameTime++
}

func (p *pageBuilder) selects(e *Entry) bool {
	switch {
	case e.Kind == "" || !p.concerns(e):
		return false
	case len(p.words) == 0:
		return e.Kind != v1.KindHeld && e.Kind != v1.KindSeen
	}

	p.searchable = p.searchable[:0]
	for _, text := range [...]string{string(e.Kind), e.Why, e.Result, e.Destination, e.By, e.Name, e.Host, e.Object, e.Text} {
		p.searchable = append(appendLower(p.searchable, text), ' ')
	}
	if e.Kind == v1.KindMute {
		id, _, _ := strings.Cut(e.Subject, periodSeparator)
		p.searchable = append(appendLower(p.searchable, id), ' ')
	}
	if e.Alert.IsZero() {
		p.searchable = appendLower(p.searchable, e.Lines)
	}
	for _, word := range p.words {
		// A short word such as dc01 occurs in many IDs by chance.
		isInID := len(word) >= minIDPart && !e.Alert.IsZero() && isHex(word[0]) && strings.Contains(e.Alert.String(), string(word))
		if !isInID && !bytes.Contains(p.searchable, word) {
			return false
		}
	}
	return true
}

// minIDPart is the fewest characters that are looked for in an alert's ID.
const minIDPart = 8

func isHex(c byte) bool { return '0' <= c && c <= '9' || 'a' <= c && c <= 'f' }

func appendLower(b []byte, text string) []byte {
	for _, r := range text {
		if r >= 'a' && r < utf8.RuneSelf { // most are, and a search converts a year of entries
			b = append(b, byte(r))
		} else {
			b = utf8.AppendRune(b, unicode.ToLower(r))
		}
	}
	return b
}

// concerns reports whether the entry is about the query's destination, or about all destinations.
func (q *Query) concerns(e *Entry) bool {
	isSelected := func(name string) bool { return strings.EqualFold(name, q.Destination) }
	switch {
	case q.Destination == "":
		return true
	case e.Destination != "":
		return isSelected(e.Destination)
	}
	return e.Alert.IsZero() || slices.ContainsFunc(strings.Split(e.Lines, "\n"), isSelected)
}

// gapsIn returns the parts of the query's period that this node's journal does not cover.
func (j *Journal) gapsIn(q *Query, timeline *Timeline, corruptBlocks int) []v1.JournalGap {
	gaps := []v1.JournalGap{}
	since := j.messages.Since()
	gaps = q.AppendGap(gaps, time.Time{}, since, "The journal begins at "+q.Format(since)+".")
	for _, shelf := range []struct {
		*record.Record
		content string
	}{{j.actions, "Mutes, settings and faults"}, {j.alerts, "Close requests and the details of the report"}} {
		if shelf.MayBeFull() {
			text := shelf.content + " from before " + q.Format(shelf.Since()) + " were deleted for lack of space."
			gaps = q.AppendGap(gaps, since, shelf.Since(), text)
		}
	}
	if corruptBlocks+timeline.corrupt > 0 {
		gaps = q.AppendGap(gaps, time.Time{}, q.To.Time(), "Damaged parts of the journal could not be read. Try another node.")
	}
	return timeline.appendGaps(gaps, q, since)
}

// AppendGap appends the part of a gap that lies in the query's period, if there is one.
func (q *Query) AppendGap(gaps []v1.JournalGap, from, to time.Time, text string) []v1.JournalGap {
	begin, end := max(alert.MillisOf(from), q.From), min(alert.MillisOf(to), q.To)
	if begin >= end {
		return gaps
	}
	return append(gaps, v1.JournalGap{From: begin.Time(), To: end.Time(), Text: text})
}

// Format formats a time for the reader.
func (q *Query) Format(t time.Time) string { return t.In(q.Zone).Format(time.DateTime) }
