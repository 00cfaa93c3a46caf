package state

import (
	"cmp"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// Releases up to 0.7.0 stored an alert's baseline and its repeats as closed alerts that do not exist,
// with times in the future. The ID of each is the alert's, XORed with one of these phrases. Nothing
// tells such an entry from a real one, so they cannot be converted in one pass. Instead they are
// looked up when their alert's entry is read. The pipeline then commits that entry in the present
// format, and the old ones expire within 35 days.
const (
	oldBaselinePhrase       = "baseline of this"
	oldBaselineRepeatPhrase = "last repeat time"
	oldSentRepeatPhrase     = "repeat when sent"
)

// oldEvaluatedUpToID is the ID of the closed alert whose time was PipelineInfo.EvaluatedUpTo.
var oldEvaluatedUpToID = alert.ID([]byte("filtered-through"))

// currentEvaluatedUpTo returns the pipeline's own time, or else that of an earlier release. The first
// command in the present format copies the latter, so that it can be set back.
func (p *pipeline) currentEvaluatedUpTo() alert.Millis {
	return cmp.Or(p.evaluatedUpTo, p.delivered.get(oldEvaluatedUpToID).Last.LastModified)
}

func oldID(id alert.ID, phrase string) alert.ID {
	for i := range id {
		id[i] ^= phrase[i]
	}
	return id
}

// withOldFacts returns the alert's entry, completed from the entries of an earlier release.
func (p *pipeline) withOldFacts(id alert.ID) ledger.Entry {
	const day = 24 * time.Hour
	e := p.delivered.get(id)
	if p.delivered.newestClose <= p.cursor.Add(day) { // spares the lookups once those entries have expired
		return e
	}
	timeOf := func(phrase string) alert.Millis { return p.delivered.get(oldID(id, phrase)).Last.LastModified }

	if at := timeOf(oldSentRepeatPhrase); at != 0 && e.Last.Exists() && !e.Last.Repeat.IsCounted {
		// Only the lowest six bits of the count were kept, so it is not IsCounted yet.
		e.Last.Repeat.At = at.Add(-35 * day)
		e.Last.Repeat.Count = uint32(at >> 4 & 63)
	}
	if bits := timeOf(oldBaselinePhrase); bits != 0 && e.Baseline.Kind == ledger.NoBaseline {
		e.Baseline = oldBaseline(bits)
		// The time may be left over from an earlier baseline, if this one has no repeat count.
		knowsRepeats := e.Baseline.Kind == ledger.BaselineOlder || e.Baseline.Repeats != 0
		if at := timeOf(oldBaselineRepeatPhrase); at != 0 && knowsRepeats {
			e.Baseline.RepeatedAt = at.Add(-7 * day)
		}
	}
	return e
}

// oldBaseline extracts a baseline from the low bits of a time. It has no ExpiresAt, so that the
// pipeline renews it at once.
func oldBaseline(bits alert.Millis) ledger.Baseline {
	b := ledger.Baseline{
		Kind:     ledger.BaselineKind(bits >> 16 & 3),
		Severity: alert.Severity(bits >> 14 & 3),
		Repeats:  uint8(bits >> 6),
	}
	if b.Kind == ledger.NoBaseline {
		b.Kind = ledger.BaselineDropped
	}
	return b
}

// removeOldBaseline frees the entries that the alert's new baseline replaces.
func (d *deliveredMap) removeOldBaseline(id alert.ID) {
	for _, phrase := range []string{oldBaselinePhrase, oldBaselineRepeatPhrase} {
		d.update(oldID(id, phrase), func(ledger.Entry) ledger.Entry { return ledger.Entry{} })
	}
}
