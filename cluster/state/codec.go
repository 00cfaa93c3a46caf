package state

import (
	"encoding/binary"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// codec encodes or decodes a value field by field, so that one function defines a type's format for
// both directions. These formats are stored in logs, snapshots and etcd, and must not change.
type codec struct {
	out []byte  // the encoded bytes, when encoding
	in  *reader // the source, when decoding; nil when encoding
}

// appendEncoded appends v to b, in the format that code defines.
func appendEncoded[T any](b []byte, v *T, code func(*codec, *T)) []byte {
	f := codec{out: b}
	code(&f, v)
	return f.out
}

// codeField encodes v with write, or decodes it with read.
func codeField[T any](f *codec, v *T, write func([]byte, T) []byte, read func(*reader) T) {
	if f.in == nil {
		f.out = write(f.out, *v)
	} else {
		*v = read(f.in)
	}
}

// codeList codes the length of list, and then each element with codeElem. An encoded element takes
// at least minBytes.
func codeList[T any](f *codec, list *[]T, minBytes int, codeElem func(*codec, *T)) {
	if f.in == nil {
		f.out = binary.AppendUvarint(f.out, uint64(len(*list)))
		for i := range *list {
			codeElem(f, &(*list)[i])
		}
		return
	}

	n := f.in.count(minBytes)
	*list = slices.Grow([]T(nil), min(n, 1000)) // a damaged count must not allocate much
	for range n {
		*list = append(*list, *new(T))
		codeElem(f, &(*list)[len(*list)-1])
		if f.in.err != nil {
			break
		}
	}
}

func (f *codec) string(all ...*string) {
	for _, v := range all {
		codeField(f, v, appendString[string], (*reader).string)
	}
}

func (f *codec) strings(all ...*[]string) {
	for _, v := range all {
		codeField(f, v, appendStrings, (*reader).strings)
	}
}

func (f *codec) bool(all ...*bool) {
	for _, v := range all {
		codeField(f, v, appendBool, (*reader).bool)
	}
}

// codeUnsigned codes a number that is never negative. It rejects one that T cannot hold.
func codeUnsigned[T ~uint8 | ~uint16 | ~uint32 | ~int | ~int64](f *codec, v *T) {
	if f.in == nil {
		f.out = binary.AppendUvarint(f.out, uint64(*v))
	} else if n := f.in.uvarint(); T(n) >= 0 && uint64(T(n)) == n {
		*v = T(n)
	} else {
		f.in.fail(errNumber)
	}
}

func (f *codec) number(all ...*uint64) {
	for _, v := range all {
		codeField(f, v, binary.AppendUvarint, (*reader).uvarint)
	}
}

func (f *codec) millis(all ...*alert.Millis) {
	for _, v := range all {
		codeField(f, v, appendMillis, (*reader).millis)
	}
}

// size codes limits from the settings, and counts of records. They are not bounded by the remaining
// bytes, so callers must not allocate by them.
func (f *codec) size(all ...*int) {
	for _, v := range all {
		codeUnsigned(f, v)
	}
}

func (f *codec) id(v *alert.ID)            { codeField(f, v, appendID, (*reader).id) }
func (f *codec) byte(v *byte)              { codeField(f, v, appendByte, (*reader).byte) }
func (f *codec) bytes(v *[]byte)           { codeField(f, v, appendString[[]byte], (*reader).bytes) }
func (f *codec) time(v *time.Time)         { codeField(f, v, appendTime, (*reader).time) }
func (f *codec) epoch(v *Epoch)            { codeField(f, v, appendEpoch, (*reader).epoch) }
func (f *codec) token(v *Token)            { codeField(f, v, appendToken, (*reader).token) }
func (f *codec) outcome(v *RequestOutcome) { codeField(f, v, appendByte, (*reader).outcome) }

// opCodecs defines the format of each kind of op.
var opCodecs = map[opKind]func(*codec, Op) Op{
	kindTermStart: opCodec(func(f *codec, x *TermStart) {
		f.string(&x.Node, &x.ClusterID, &x.Cause, &x.Reason)
		f.time(&x.At)
	}),
	kindCommit: opCodec((*codec).commit),
	kindSetConfig: opCodec(func(f *codec, x *SetConfig) {
		f.number(&x.ExpectedVersion)
		f.bytes(&x.Text)
		f.string(&x.Author)
		f.time(&x.At)
	}),
	kindSetManagementGroup: opCodec(func(f *codec, x *SetManagementGroup) {
		f.string(&x.Name)
		f.bool(&x.Force)
	}),
	kindRewind: opCodec((*codec).rewind),
	kindRewindKeeping: opCodec(func(f *codec, x *Rewind) {
		f.rewind(x)
		f.byte(&x.MinEndState)
		x.KeepDelivered = true
	}),
	kindUnpark: opCodec(func(f *codec, x *Unpark) {
		f.string(&x.Pipeline)
		codeList(f, &x.Keys, len(alert.ID{}), (*codec).id)
	}),
	kindSetPipelines: opCodec(func(f *codec, x *SetPipelines) {
		f.strings(&x.Names)
		codeField(f, &x.PreviousNames, appendPreviousNames, (*reader).previousNames)
		f.time(&x.At)
	}),
	kindSetMaintenance: opCodec(func(f *codec, x *SetMaintenance) {
		f.string(&x.Node)
		f.bool(&x.On)
		f.bool(&x.Sticky)
		f.number(&x.StartCount)
		f.strings(&x.UnlessInMaintenance)
		f.string(&x.Author)
		f.time(&x.At)
	}),
	kindAdoptPipeline: opCodec(func(f *codec, x *AdoptPipeline) {
		f.string(&x.Node)
		f.epoch(&x.Epoch)
		f.string(&x.Pipeline)
		f.strings(&x.Raised, &x.Unconfirmed)
		f.flags(&x.Flags)
		codeList(f, &x.Parked, minParkedBytes, (*codec).parked)
	}),
	kindAdoptSettings: opCodec(func(f *codec, x *AdoptSettings) {
		f.string(&x.Node)
		f.epoch(&x.Epoch)
		f.bytes(&x.Text)
		f.string(&x.Author)
		f.time(&x.At)
		codeList(f, &x.KnownVersions, 1+8, func(f *codec, k *ConfigSum) {
			f.number(&k.Version)
			codeField(f, &k.Sum, binary.BigEndian.AppendUint64, (*reader).uint64)
		})
	}),
	kindAdoptNote: opCodec(func(f *codec, x *AdoptNote) { f.note((*Note)(x)) }),
	kindAccept:    opCodec((*codec).accept),
	kindSettle: opCodec(func(f *codec, x *Settle) {
		f.time(&x.At)
		codeList(f, &x.Results, 3, (*codec).requestResult)
	}),
	kindRetry: opCodec(func(f *codec, x *Retry) {
		f.size(&x.MaxEntries, &x.MaxBytes)
		f.strings(&x.IDs)
	}),
	kindDiscard: opCodec(func(f *codec, x *Discard) { f.strings(&x.IDs) }),
	kindAdoptOutbox: opCodec(func(f *codec, x *AdoptOutbox) {
		f.string(&x.Node)
		f.epoch(&x.Epoch)
		codeList(f, &x.Requests, minRequestBytes, (*codec).request)
		codeList(f, &x.Parked, minRequestBytes+3, (*codec).parkedRequest)
	}),
	kindBegin: opCodec(func(f *codec, x *Begin) {
		codeList(f, &x.Requests, 2, func(f *codec, x *BegunRequest) {
			f.string(&x.ID)
			f.millis(&x.SeenModified)
		})
	}),
	kindNoteLogon: opCodec((*codec).noteLogon),
	kindSend: opCodec(func(f *codec, x *Send) {
		f.string(&x.Pipeline)
		f.sendRequest(&x.Request)
	}),
	kindCancelSend: opCodec(func(f *codec, x *CancelSend) {
		f.string(&x.Pipeline)
		codeList(f, &x.Alerts, len(alert.ID{}), (*codec).id)
	}),
	kindSetMute:   opCodec((*codec).setMute),
	kindSetRecord: opCodec((*codec).setRecord),
}

// opCodec adapts code for opCodecs. The result encodes the op that it is passed, or returns the
// decoded op.
func opCodec[T Op](code func(*codec, *T)) func(*codec, Op) Op {
	return func(f *codec, op Op) Op {
		v, _ := op.(T)
		code(f, &v)
		return v
	}
}

func (f *codec) commit(x *Commit) {
	f.string(&x.Pipeline)
	f.number(&x.Rewinds)
	f.bool(&x.Start)
	f.millis(&x.Cursor, &x.Floor, &x.EvaluatedUpTo, &x.SetBack)
	f.strings(&x.Raised, &x.Cleared, &x.Unconfirmed)
	f.flagEdit(&x.Flags)
	codeList(f, &x.Parked, minParkedBytes, (*codec).parked)
	f.mapChanges(x)
}

const minParkedBytes = 16 + minVersionBytes + 2 + 5

func (f *codec) parked(x *Parked) {
	f.id(&x.Key)
	codeField(f, &x.Version, appendSingleVersion, (*reader).singleVersion)
	f.time(&x.At)
	f.string(&x.Reason, &x.Endpoint)
	codeField(f, &x.Status, func(b []byte, n int) []byte {
		return binary.AppendVarint(b, int64(n))
	}, func(r *reader) int { return int(r.varint()) })
	f.string(&x.ResponseText)
	f.bytes(&x.Payload)
}

func (f *codec) noteLogon(x *NoteLogon) {
	f.string(&x.Account)
	codeUnsigned(f, &x.SecretHash)
	codeUnsigned(f, &x.Event)
	if f.in != nil && !x.Event.isValid() && x.Event != oldLogonBegun {
		f.in.fail(errNumber)
	}
	f.time(&x.At)
	f.time(&x.Until)
	f.string(&x.Reason, &x.Console, &x.Node)
}

func (f *codec) logon(x *LogonBlock) {
	f.string(&x.Account)
	codeUnsigned(f, &x.SecretHash)
	f.number(&x.Rejections)
	f.oldLogonAttempts(x)
	f.time(&x.At)
	f.time(&x.Until)
	f.string(&x.Reason, &x.Console, &x.Node)
}

const minRequestBytes = 2 + 16 + 2 + 2 + 2 + 3

// request codes a close request without SeenModified, which is valid only in the cluster that
// recorded it.
func (f *codec) request(x *CloseRequest) {
	f.requestSummary(x)
	f.bool(&x.InDoubt)
	f.string(&x.Comment)
	codeList(f, &x.Fields, 2, func(f *codec, x *Field) { f.string(&x.Name, &x.Value) })
}

// requestSummary codes the fields of a request that are kept after it has completed.
func (f *codec) requestSummary(x *CloseRequest) {
	f.string(&x.ID, &x.IdempotencyKey)
	f.id(&x.Alert)
	f.byte(&x.State)
	f.bool(&x.KeepState)
	f.string(&x.From, &x.Node)
	f.time(&x.At)
}

func (f *codec) pendingRequest(x *CloseRequest) {
	f.request(x)
	f.millis(&x.SeenModified)
}

func (f *codec) parkedRequest(x *ParkedRequest) {
	f.request(&x.Request)
	f.string(&x.Reason)
	f.time(&x.At)
}

func (f *codec) requestResult(x *RequestResult) {
	f.string(&x.ID)
	f.outcome(&x.Outcome)
	f.string(&x.Reason)
}

func (f *codec) completedRequest(x *CompletedRequest) {
	f.requestSummary(&x.Request)
	f.outcome(&x.Outcome)
	f.string(&x.Reason)
	f.time(&x.At)
}

func (f *codec) leaderChange(x *LeaderChange) {
	f.time(&x.At)
	f.string(&x.Node)
	f.token(&x.Token)
	f.string(&x.Cause, &x.Reason)
}

func (f *codec) maintenance(x *Maintenance) {
	f.string(&x.Node)
	f.bool(&x.Sticky)
	f.number(&x.StartCount)
	f.string(&x.Author)
	f.time(&x.At)
}

func (f *codec) note(x *Note) {
	f.string(&x.Node)
	f.epoch(&x.Epoch)
	f.string(&x.Text)
	f.time(&x.At)
}

func (f *codec) config(x *ConfigVersion) {
	f.number(&x.Version)
	f.bytes(&x.Text)
	f.string(&x.Author)
	f.time(&x.At)
}

func (f *codec) meta(x *contents) {
	f.token(&x.token)
	f.string(&x.leader, &x.clusterID, &x.managementGroup)
	f.number(&x.droppedTotals.Accepted, &x.droppedTotals.Parked)
}

// The formats of a pipeline. A release that knows only the first two takes the third for the data of
// a newer release, and stops.
const (
	pipelineWithVersions byte = iota
	pipelineWithSeverities
	pipelineWithEntries
)

// position codes a pipeline's small fields in a snapshot of the given version, and returns the
// pipeline's format. A stored part has the newest version, but may end before the format.
func (f *codec) position(x *position, version byte) (format byte) {
	f.bool(&x.started)
	f.millis(&x.cursor, &x.floor)
	if version > 1 {
		f.number(&x.rewinds)
	}
	f.number(&x.accepted, &x.parkedEver)
	f.strings(&x.raised)
	f.time(&x.removedAt)

	if f.in == nil {
		format = pipelineWithEntries
		f.byte(&format)
	} else if version > withSendRequests && len(f.in.unread) > 0 {
		f.byte(&format)
	}
	switch format {
	case pipelineWithVersions, pipelineWithSeverities:
		x.raised, x.unconfirmed, x.flags = splitOldSet(x.raised)
	case pipelineWithEntries:
		f.millis(&x.evaluatedUpTo)
		f.strings(&x.unconfirmed)
		f.flags(&x.flags)
	default:
		f.in.fail(ErrUnknownCommand)
	}
	return format
}

func (f *codec) accept(x *Accept) {
	f.size(&x.MaxEntries, &x.MaxBytes)
	f.request(&x.Request)
}

func (f *codec) rewind(x *Rewind) {
	f.string(&x.Pipeline)
	f.millis(&x.To)
	f.string(&x.Author)
	f.time(&x.At)
}
