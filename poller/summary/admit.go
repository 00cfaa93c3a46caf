package summary

import (
	"slices"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/ledger"
)

// admit counts a new alert, and returns the batch or the summary of flapping that it joins, or nil. The
// alert may have ended before it was sent, and then counts only as flapping.
func (t *Tracker) admit(row Row) *Summary {
	if t.Limit == 0 {
		return nil
	}
	kind := kindsOf(row.Alert, t.Route(row.Alert))
	flaps := t.counts.addReturn(row.Alert, kind, row.Now, t.Policy.Hold)
	if t.admitting(kind.flap) != nil {
		return t.joinFlapping(row, kind)
	}
	if hasEnded(row.Alert) && !flaps {
		return nil
	}

	// A summary of flapping counts towards a storm too, or one flapping switch would open hundreds.
	exceedsLimit := t.counts.addDue(row.Alert, kind, row.Now, t.Limit)
	batch := t.admitting(kind.storm)
	switch inStorm := exceedsLimit || batch != nil; {
	case !inStorm && flaps:
		return t.joinFlapping(row, kind)
	case !inStorm, hasEnded(row.Alert):
		return nil
	case batch == nil:
		if batch = t.begin(row, ledger.Summary{Kind: kind.storm}); batch == nil {
			return nil
		}
		t.counts.beginBatch(kind.storm, row.Now)
	}
	batch.WaitsUntil = t.counts.addToBatch(batch, row.Now)
	return batch
}

// admitAsFlapping is admit for an alert that has already waited in a batch.
func (t *Tracker) admitAsFlapping(row Row) *Summary {
	kind := kindsOf(row.Alert, t.Route(row.Alert))
	if t.Limit == 0 || !t.counts.addReturn(row.Alert, kind, row.Now, t.Policy.Hold) {
		return nil
	}
	return t.joinFlapping(row, kind)
}

// joinFlapping returns the summary of the alert's monitor, which it begins if necessary, or nil.
func (t *Tracker) joinFlapping(row Row, kind kinds) *Summary {
	s := t.admitting(kind.flap)
	if s == nil {
		s = t.begin(row, ledger.Summary{Kind: kind.flap, Flaps: true})
	}
	if s == nil {
		return nil
	}
	s.noteChange(row.Now)
	s.hasRecovered = hasEnded(row.Alert)
	s.description = row.Description
	// A person may have resolved the incident. If not, another trigger with its key pages nobody.
	s.HasNews = s.HasNews || t.Policy.IsPager() && t.Policy.Ends == decide.EndsByKey
	return s
}

// flappingOf returns the summary that the next alert of this monitor on this object would join, or nil.
func (t *Tracker) flappingOf(a *alert.Alert) *Summary {
	if !slices.ContainsFunc(t.summaries, func(s *Summary) bool { return s.Flaps }) { // the kind is costly
		return nil
	}
	return t.admitting(kindsOf(a, t.Route(a)).flap)
}

// admitting returns the summary that new alerts of this kind join, or nil.
func (t *Tracker) admitting(kind uint64) *Summary {
	found, _ := lists.Find(t.summaries, func(s *Summary) bool { return s.Kind == kind && s.admits() })
	return found
}

// begin adds a summary whose events are modelled on the row. It returns nil if that cannot be stored.
func (t *Tracker) begin(row Row, record ledger.Summary) *Summary {
	template, err := encodeTemplate(row.Alert, record.Flaps)
	if err != nil {
		return nil
	}
	record.TemplateJSON = template
	record.Route = t.Route(row.Alert)
	record.BeganAt = row.Now
	return t.add(record)
}
