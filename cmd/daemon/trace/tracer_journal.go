package trace

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/explain"
	"scomconnector/cmd/daemon/trace/journal"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// ListJournal implements api.Records.
func (t *Tracer) ListJournal(ctx context.Context, raw v1.JournalQuery) (page v1.Journal, _ error) {
	q, gaps, done, err := t.beginReading(ctx, raw, 24*time.Hour)
	if err != nil {
		return page, err
	}
	defer done()
	page, err = t.Journal.List(ctx, q)
	isListed := slices.ContainsFunc(page.Entries, func(e v1.JournalEntry) bool { return e.Destination != "" })
	page.Missing = t.appendDestinationGap(append(page.Missing, gaps...), q, isListed)
	return page, err
}

// Report implements api.Records.
func (t *Tracer) Report(ctx context.Context, raw v1.JournalQuery) (report v1.Report, _ error) {
	raw.Text, raw.After = "", ""
	q, gaps, done, err := t.beginReading(ctx, raw, 30*24*time.Hour)
	if err != nil {
		return report, err
	}
	defer done()
	kinds := t.destinationKinds()
	maps.DeleteFunc(kinds, func(_ string, kind v1.JournalKind) bool { return kind == "" })
	report, err = t.Journal.Report(ctx, q, kinds)
	report.Missing = t.appendDestinationGap(append(report.Missing, gaps...), q, len(report.ByTeam) > 0)
	return report, err
}

// beginReading waits for its turn, brings the journal up to date, and parses the query. gaps names the
// nodes that are out of reach. Without an error, the caller must call done.
func (t *Tracer) beginReading(
	ctx context.Context, raw v1.JournalQuery, defaultLength time.Duration,
) (q journal.Query, gaps []v1.JournalGap, done func(), err error) {
	if err := t.checkKeepsRecord(); err != nil {
		return q, nil, nil, err
	}
	select {
	case t.journalReads <- struct{}{}:
	case <-time.After(maxJournalWait):
		return q, nil, nil, api.ErrTooManySearches
	}
	copyCtx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	missing := t.catchUp(copyCtx, nil)

	now := time.Now().In(explain.ZoneOf(raw.Zone, raw.Offset, time.Local))
	if q, err = t.Journal.ParseQuery(raw, now, defaultLength); err != nil {
		<-t.journalReads
		return q, nil, nil, fmt.Errorf("%w: %w", api.ErrInvalidPeriod, err)
	}
	for _, m := range missing {
		q.OutOfReach = append(q.OutOfReach, m.Node)
		since := ""
		if !m.After.IsZero() {
			since = " since " + q.Format(m.After)
		}
		gaps = q.AppendGap(gaps, m.After, q.To.Time(), "The entries of node "+m.Node+since+" are out of reach.")
	}
	return q, gaps, func() { <-t.journalReads }, nil
}

// maxJournalWait is how long a reader waits for its turn. An export would be cut off by an error.
const maxJournalWait = 5 * time.Second

// destinationKinds returns the kind of each configured destination's messages, which is empty for a program.
func (t *Tracer) destinationKinds() map[string]v1.JournalKind {
	kinds := map[string]v1.JournalKind{}
	if cfg, err := t.settings.Get(); err == nil {
		for _, d := range cfg.AllDestinations() {
			kinds[d.Name] = journal.KindOf(d.LifeCycle().Audience)
		}
	}
	return kinds
}

// appendDestinationGap explains why the query's destination has no messages, so that nobody concludes that
// it got none. It is not an error, because the journal outlives a destination's name and type.
func (t *Tracer) appendDestinationGap(gaps []v1.JournalGap, q journal.Query, hasEntries bool) []v1.JournalGap {
	kinds := t.destinationKinds()
	names := slices.Sorted(maps.Keys(kinds))
	name, isKnown := lists.Find(names, func(name string) bool { return strings.EqualFold(name, q.Destination) })
	text := "Only programs read destination " + name + ", so the journal leaves out its events. The command trace finds them."
	switch {
	case q.Destination == "", kinds[name] != "", !isKnown && hasEntries:
		return gaps
	case !isKnown:
		text = fmt.Sprintf("No destination is named %q now. The settings have %s.", q.Destination, human.List(names, "and"))
	}
	return q.AppendGap(gaps, time.Time{}, q.To.Time(), text)
}

// JournalResend implements api.Records.
func (r *Recorder) JournalResend(destination, by, text string) {
	r.Journal.Add(journal.Entry{At: alert.MillisOf(time.Now()), Kind: v1.KindSend, Destination: destination, By: by, Text: text})
}
