package writeback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// writeFields writes the alert fields that a request sets, unless they have been written already.
// The result stop is true if the caller must not write the resolution state now, because the
// request is complete or must wait.
func (w *Writer) writeFields(
	ctx context.Context, req Request, snap snapshot,
) (results []RequestResult, stop bool, err error) {
	p := w.progressOf(req.ID)
	a := snap.alerts[req.Alert]
	// Check this first, because the alert's row in the snapshot counts as stale once the fields are
	// written.
	staysClosed := a != nil && a.ResolutionState != req.State && req.needsNoStateChange(a) && !w.isStale(a)
	if len(req.Fields) > 0 && !p.fieldsDone {
		state := req.State
		if req.KeepState && a != nil || staysClosed {
			state = a.ResolutionState
		}
		w.echoes.begin(snap, req, state, w.target.Account())
		written, err := w.target.SetFields(ctx, req.Alert, req.Fields)
		unsupported := errors.Is(err, alert.ErrUnsupported)
		if err != nil && !unsupported {
			if written, err = w.handleWriteError([]Request{req}, snap, err); err != nil {
				return nil, true, err
			}
		}
		rejection, rejected := written.Rejections[req.Alert]
		if written.Unattributed != nil {
			rejection = *written.Unattributed
			rejected = true
		}
		if unsupported || rejected || written.Unchanged {
			w.echoes.forget(req.Alert)
		} else {
			p.changedSCOM = true
			w.echoes.finish(req.Alert, snap)
		}
		stopsRequest := rejection.Kind == alert.RejectionTransient ||
			rejection.Kind == alert.RejectionNoAlert || req.KeepState

		switch {
		case unsupported:
			p.fieldsFailure = "this version of SCOM's web console cannot change " + fieldNames(req.Fields) +
				" (SCOM 2022 and later can)"
		case rejected && stopsRequest:
			s, err := w.handleRejection(ctx, req, rejection, snap)
			return s, true, err
		case rejected:
			p.fieldsFailure = "SCOM does not change " + fieldNames(req.Fields) + ": " + rejection.Text
		}
		p.fieldsDone = true
		p.failedCalls = 0
		p.writeInDoubt = false
		p.fieldsInDoubt = false
	}

	if req.Conditional && p.changedSCOM && w.overwroteState(ctx, a, snap) {
		return []RequestResult{{ID: req.ID, Outcome: RequestDone, Reason: reasonStateOverwritten}}, true, nil
	}
	needsNoState := !req.KeepState && staysClosed
	hasState := !req.KeepState && !staysClosed && a != nil && a.ResolutionState == req.State && !w.isStale(a)
	onlyFields := req.KeepState && req.Comment == ""
	if onlyFields || needsNoState || hasState {
		return []RequestResult{p.finalResult(req)}, true, nil
	}
	return nil, false, nil
}

// hasFieldsConflict reports whether the fields of a request must be left to a person. That can
// happen after a write of the fields whose outcome is unknown. There is a conflict if the alert has
// changed since that write, but lacks the requested values. Either the write never arrived, or
// someone has changed the fields again; the alert's history does not show which. A retry, perhaps
// hours later, could undo that person's change. A Conditional request never conflicts, because it
// only fills an empty field.
func (p *requestProgress) hasFieldsConflict(q Request, a *alert.Alert) bool {
	if a == nil || q.Conditional || len(q.Fields) == 0 || p.fieldsDone || !p.fieldsInDoubt {
		return false
	}
	return q.SeenModified != 0 && alert.MillisOf(a.LastModified) != q.SeenModified && withFields(a, q.Fields) != *a
}

// fieldsInDoubtReason tells the operator that it is unknown whether the fields were written.
func fieldsInDoubtReason(q Request, a *alert.Alert) string {
	return fmt.Sprintf("it is not known whether SCOM has changed %s: the response was lost, and %s has changed the alert since; check it, "+
		"and retry this if it is still wanted",
		fieldNames(q.Fields), cmp.Or(a.LastModifiedBy, "somebody"))
}

func fieldNames(fields []alert.Field) string {
	list := lists.Map(fields, func(f alert.Field) string { return f.Name })
	return strings.Join(list, ", ")
}
