package mirror

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// Row is one row of a response, in a third of the memory of an alert.Alert. It never changes, so all
// feeds and the Store share it.
type Row struct {
	alert.Version
	severity                      alert.Severity
	priority                      alert.Priority
	isMonitorAlert, inMaintenance bool
	noComputerList                bool

	hasText  uint32 // a bit for each text of textsOf that is not empty
	packed   string // the repeat count, timesOf, and the texts that are not empty
	checksum uint64
	rare     *rareFields // nil for an ordinary alert
}

type rareFields struct {
	logEntry    *alert.LogEntry
	undecodable *alert.Row // if it is set, the Row has only an ID
}

// rowOverhead is about how many bytes a Row takes beside Row.packed, with its place in the Store.
const rowOverhead = 150

var checksumSeed = maphash.MakeSeed()

// textsOf lists the texts that a Source sets.
func textsOf(a *alert.Alert) [31]*string {
	custom := &a.CustomFields
	return [...]*string{
		&a.Name, &a.Description, &a.Category, &a.Owner, &a.TicketID, &a.ResolvedBy, &a.LastModifiedBy,
		&a.ObjectID, &a.ObjectName, &a.ObjectDisplayName, &a.ObjectPath,
		&a.NetbiosComputer, &a.NetbiosDomain, &a.PrincipalName, &a.SiteName, &a.MonitorName, &a.Source,
		&custom[0], &custom[1], &custom[2], &custom[3], &custom[4],
		&custom[5], &custom[6], &custom[7], &custom[8], &custom[9],
		&a.Host, &a.HostRule, &a.Computer, (*string)(&a.Groups),
	}
}

func timesOf(a *alert.Alert) [3]*time.Time {
	return [...]*time.Time{&a.LastModified, &a.TimeAdded, &a.TimeResolved}
}

// packer makes Rows, and reuses its buffer.
type packer struct{ buf []byte }

func (p *packer) pack(row alert.Row) *Row {
	a := row.Alert
	if a == nil {
		return &Row{ID: row.ID, rare: &rareFields{undecodable: &alert.Row{ID: row.ID, Raw: slices.Clone(row.Raw), Err: row.Err}}}
	}

	p.buf = binary.AppendVarint(p.buf[:0], a.RepeatCount)
	for _, t := range timesOf(a) {
		p.buf = binary.AppendVarint(p.buf, t.Unix())
		p.buf = binary.AppendVarint(p.buf, int64(t.Nanosecond()))
	}
	// A text follows its length. Several fields often name the same host or object, so a negative number
	// refers to an earlier field instead.
	texts := textsOf(a)
	var hasText uint32
	for i, text := range texts {
		if *text == "" {
			continue
		}
		hasText |= 1 << i
		if same := slices.IndexFunc(texts[:i], func(earlier *string) bool { return *earlier == *text }); same >= 0 {
			p.buf = binary.AppendVarint(p.buf, int64(same-i))
			continue
		}
		p.buf = binary.AppendVarint(p.buf, int64(len(*text)))
		p.buf = append(p.buf, *text...)
	}

	r := &Row{
		Version:        a.Version(),
		severity:       a.Severity,
		priority:       a.Priority,
		isMonitorAlert: a.IsMonitorAlert,
		inMaintenance:  a.InMaintenance,
		noComputerList: a.NoComputerList,
		hasText:        hasText,
		packed:         string(p.buf),
	}
	if a.LogEntry != nil {
		r.rare = &rareFields{logEntry: new(*a.LogEntry)}
	}
	if !a.Closed() {
		r.checksum = maphash.Comparable(checksumSeed, *r)
	}
	return r
}

// Unpack returns the row as its Source has returned it. The result's Alert is into, unless the row
// is undecodable.
func (r *Row) Unpack(into *alert.Alert) alert.Row {
	if r.isUndecodable() {
		return *r.rare.undecodable
	}
	rest := r.packed
	nextNumber := func() int64 {
		n, width := binary.Varint([]byte(rest)) // the conversion does not copy
		rest = rest[width:]
		return n
	}

	*into = alert.Alert{
		ID:              r.ID,
		ResolutionState: r.State,
		RepeatCount:     nextNumber(),
		Severity:        r.severity,
		Priority:        r.priority,
		IsMonitorAlert:  r.isMonitorAlert,
		InMaintenance:   r.inMaintenance,
		NoComputerList:  r.noComputerList,
	}
	if r.rare != nil {
		into.LogEntry = r.rare.logEntry
	}
	for _, t := range timesOf(into) {
		seconds := nextNumber()
		*t = time.Unix(seconds, nextNumber()).UTC()
	}
	texts := textsOf(into)
	for left := r.hasText; left != 0; left &= left - 1 {
		i := bits.TrailingZeros32(left)
		if n := int(nextNumber()); n < 0 {
			*texts[i] = *texts[i+n]
		} else {
			*texts[i] = rest[:n]
			rest = rest[n:]
		}
	}
	return alert.Row{Alert: into, ID: r.ID}
}

// Checksum is equal for two rows only if all their fields are. It is zero unless the alert is open.
func (r *Row) Checksum() uint64 { return r.checksum }

func (r *Row) isUndecodable() bool { return r.rare != nil && r.rare.undecodable != nil }

// size returns about how many bytes the row takes.
func (r *Row) size() int {
	switch {
	case r.rare == nil:
		return rowOverhead + len(r.packed)
	case r.isUndecodable():
		return rowOverhead + len(r.rare.undecodable.Raw)
	}
	return rowOverhead + len(r.packed) + len(r.rare.logEntry.Data)
}
