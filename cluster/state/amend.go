package state

import (
	"errors"
	"slices"

	"scomconnector/poller/alert"
)

// Amend exists because a Commit only moves times forward, and cannot record a severity. An amended
// pipeline is stored in the third format (see doc.go).

// Amend makes the changes to a pipeline that a Commit cannot make. It ignores alerts that are not
// in the delivered map.
type Amend struct {
	Pipeline string
	Rewinds  uint64 // as in Commit
	// SetBack lowers the cursor and the floor to this time, unless it is zero.
	SetBack alert.Millis
	// Replaced overwrite the recorded versions, even newer ones.
	Replaced []alert.Version
	// Severities replace the recorded ones. Later Commits keep them.
	Severities []alert.SeverityUpdate
}

// MaxAmendEntries limits the length of each list of an Amend, so that it fits into a command.
const MaxAmendEntries = 1000

// Downgrade removes all severities and password marks. Nothing proposes it, but a stored log can
// contain it.
type Downgrade struct{}

// Severity returns the highest severity that was sent since the alert opened, if the pipeline
// records severities.
func (s *State) Severity(pipeline string, id alert.ID) alert.Severity {
	s.mu.RLock()
	defer s.mu.RUnlock()
	e, _ := s.pipelines.get(pipeline).delivered.entry(id)
	return e.severity()
}

func (ps pipelines) amend(op *Amend) (Result, Parts) {
	p, known := ps[op.Pipeline]
	switch {
	case !known:
		return reject(ErrNotFound)
	case op.Rewinds != p.rewinds:
		return reject(ErrRewound)
	}

	if op.SetBack != 0 {
		p.cursor = min(p.cursor, op.SetBack)
		p.floor = min(p.floor, op.SetBack)
	}

	p.amended = true
	p.delivered.amend(op.Replaced, op.Severities)
	return Result{}, partsOf(Part{Kind: PartPipeline, Pipeline: op.Pipeline}, Part{Kind: PartDelta, Pipeline: op.Pipeline})
}

func (s *State) downgrade() (Result, Parts) {
	var parts []Part
	if len(s.passwordMarks) > 0 {
		s.passwordMarks = nil
		parts = append(parts, Part{Kind: PartPasswordMarks})
	}

	for name, p := range s.pipelines {
		if p.amended {
			p.amended = false
			p.delivered.forgetSeverities()
			parts = append(parts, Part{Kind: PartPipeline, Pipeline: name}, Part{Kind: PartBase, Pipeline: name})
		}
	}
	return Result{}, partsOf(parts...)
}

func (d *deliveredMap) amend(replaced []alert.Version, severities []alert.SeverityUpdate) {
	for _, v := range replaced {
		d.update(v.ID, func(e deliveredEntry) deliveredEntry { return e.withVersion(v) })
	}
	for _, r := range severities {
		d.update(r.ID, func(e deliveredEntry) deliveredEntry { return e.withSeverity(r.Severity) })
	}
}

// update replaces the entry for id by the result of transform. It ignores an unknown id.
func (d *deliveredMap) update(id alert.ID, transform func(deliveredEntry) deliveredEntry) {
	s := sliceOf(id)
	i, known := searchEntries(d.shards.slice(s), id)
	if !known {
		return
	}
	list := d.writable(s)
	list[i] = transform(list[i])
	if list[i].isClosed() {
		d.indexClosed(list[i].version())
	}
}

func (d *deliveredMap) forgetSeverities() {
	for s, list := range d.shards.all {
		for i, e := range list {
			if e.severity() != alert.SeverityUnknown {
				d.writable(s)[i] = e.withSeverity(alert.SeverityUnknown)
			}
		}
	}
}

func validateAmend(op *Amend) error {
	errs := []error{checkName("pipeline", op.Pipeline), checkMillis("cursor", op.SetBack)}
	for _, v := range op.Replaced {
		errs = append(errs, checkMillis("last modified", v.LastModified))
	}
	if slices.ContainsFunc(op.Severities, func(r alert.SeverityUpdate) bool { return r.Severity > alert.Error }) {
		errs = append(errs, errors.New("a severity is out of range"))
	}
	return errors.Join(errs...)
}

func (f *codec) amend(x *Amend) {
	f.string(&x.Pipeline)
	f.number(&x.Rewinds)
	f.millis(&x.SetBack)
	f.amendments(x)
}

// amendments codes the fields of an Amend that change the delivered map.
func (f *codec) amendments(x *Amend) {
	f.versions(&x.Replaced)
	codeList(f, &x.Severities, len(alert.ID{})+1, func(f *codec, r *alert.SeverityUpdate) {
		f.id(&r.ID)
		codeField(f, &r.Severity, appendByte, (*reader).severity)
	})
}

func (r *reader) severity() alert.Severity {
	s := alert.Severity(r.byte())
	if s > alert.Error {
		r.fail(errNumber)
		return alert.SeverityUnknown
	}
	return s
}
