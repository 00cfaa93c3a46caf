package state

import (
	"encoding/binary"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// This file defines the format of the types of package ledger.

// mapChanges codes the fields of a Commit that change the delivered map. A shard of the map has the
// same format, as the Commit that would create it.
func (f *codec) mapChanges(x *Commit) {
	f.millis(&x.Forget)
	f.bool(&x.Overwrites)
	f.lasts(&x.Sent)
	f.lasts(&x.Handled)
	codeList(f, &x.Baselines, len(alert.ID{})+6, (*codec).baseline)
}

// maxEntryBytes is the longest encoding of a ledger.Last, and of a ledger.BaselineUpdate.
const maxEntryBytes = 16 + 3*binary.MaxVarintLen64

// lasts codes each version in about 20 bytes, unless it has a Repeat.
func (f *codec) lasts(list *[]ledger.Last) {
	var prev alert.Millis
	codeList(f, list, minVersionBytes+1, func(f *codec, x *ledger.Last) {
		hasRepeat := x.Repeat != alert.Repeat{}
		if f.in == nil {
			f.out = appendVersion(f.out, x.Version, prev)
			f.out = append(f.out, byte(x.Delivery)<<3|byte(x.Severity)<<1)
			if hasRepeat {
				f.out[len(f.out)-1] |= 1
			}
		} else {
			x.Version = f.in.version(prev)
			bits := f.in.byte()
			x.Delivery = ledger.Delivery(bits >> 3)
			x.Severity = alert.Severity(bits >> 1 & 3)
			hasRepeat = bits&1 != 0
		}
		if hasRepeat {
			f.repeat(&x.Repeat)
		}
		if f.in != nil && !isValidLast(x) {
			f.in.fail(errNumber)
		}
		prev = x.LastModified
	})
}

func (f *codec) repeat(x *alert.Repeat) {
	f.millis(&x.At)
	codeUnsigned(f, &x.Count)
	f.bool(&x.IsCounted, &x.Unreported, &x.Postponed)
}

func (f *codec) baseline(x *ledger.BaselineUpdate) {
	f.id(&x.ID)
	codeUnsigned(f, &x.Kind)
	codeUnsigned(f, &x.Severity)
	f.byte(&x.Repeats)
	codeUnsigned(f, &x.HeldBy)
	f.millis(&x.RepeatedAt, &x.ExpiresAt)
	if f.in != nil && !isValidBaseline(&x.Baseline) {
		f.in.fail(errNumber)
	}
}

func isValidLast(x *ledger.Last) bool {
	return x.Exists() && x.Delivery <= ledger.Moved && x.Severity <= alert.Error
}

func isValidBaseline(x *ledger.Baseline) bool {
	return x.Kind != ledger.NoBaseline && x.Kind <= ledger.BaselineUndecodable && x.Severity <= alert.Error
}

func (f *codec) flags(x *ledger.Flags) {
	f.bool(&x.Replay, &x.NewFilter, &x.ReconcileFails, &x.Restored)
	f.size(&x.Vanished, &x.Skipped, &x.SelectionChecksum)
	f.time(&x.ClosesSince)
	f.id(&x.KnownAlert)
	f.strings(&x.Consoles, &x.Receivers)
	for _, fault := range x.Faults.All() {
		f.time(&fault.Since)
		codeUnsigned(f, &fault.Lasted)
		f.string((*string)(&fault.Cause))
		f.size(&fault.HTTPStatus, &fault.URLStatus)
		codeUnsigned(f, &fault.Settings)
	}
	f.id(&x.Faults.Page.OnlyAlert)
	codeList(f, &x.Summaries, minSummaryBytes, (*codec).summary)
}

const minSummaryBytes = 8

func (f *codec) summary(x *ledger.Summary) {
	codeUnsigned(f, &x.Number)
	f.number(&x.Kind)
	f.bool(&x.Flaps, &x.HasNews)
	f.string(&x.TemplateJSON, &x.Route)
	f.size(&x.Held, &x.HeldAtOpening)
	f.millis(&x.BeganAt, &x.WaitsUntil)
}

func (f *codec) flagEdit(x **ledger.FlagEdit) {
	present := *x != nil
	f.bool(&present)
	if !present {
		return
	}
	if f.in != nil {
		*x = new(ledger.FlagEdit)
	}
	f.flags(&(*x).From)
	f.flags(&(*x).To)
}
