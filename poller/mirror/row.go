package mirror

import (
	"encoding/binary"
	"hash/maphash"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// Row is one row of a response, in half the memory of an alert.Alert. It never changes, so all feeds
// and the Store share it.
type Row struct {
	id                                    alert.ID
	lastModified, timeAdded, timeResolved time.Time
	repeatCount                           int64
	state                                 uint8
	severity                              alert.Severity
	priority                              alert.Priority
	isMonitorAlert, inMaintenance         bool
	noComputerList                        bool

	texts       string // the fields of textsOf, each after its length
	checksum    uint64
	logEntry    *alert.LogEntry
	undecodable *alert.Row // if it is set, only the ID is too
}

// rowOverhead is about how many bytes a Row takes without its texts, with its place in the Store.
const rowOverhead = 220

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

// packer makes Rows, and reuses its buffer.
type packer struct{ buf []byte }

func (p *packer) pack(row alert.Row) *Row {
	a := row.Alert
	if a == nil {
		return &Row{id: row.ID, undecodable: &alert.Row{ID: row.ID, Raw: slices.Clone(row.Raw), Err: row.Err}}
	}

	p.buf = p.buf[:0]
	for _, text := range textsOf(a) {
		p.buf = binary.AppendUvarint(p.buf, uint64(len(*text)))
		p.buf = append(p.buf, *text...)
	}
	r := &Row{
		id:             a.ID,
		lastModified:   a.LastModified,
		timeAdded:      a.TimeAdded,
		timeResolved:   a.TimeResolved,
		repeatCount:    a.RepeatCount,
		state:          a.ResolutionState,
		severity:       a.Severity,
		priority:       a.Priority,
		isMonitorAlert: a.IsMonitorAlert,
		inMaintenance:  a.InMaintenance,
		noComputerList: a.NoComputerList,
		texts:          string(p.buf),
	}
	if a.LogEntry != nil {
		r.logEntry = new(*a.LogEntry)
	}
	if !a.Closed() {
		r.checksum = maphash.Comparable(checksumSeed, *r)
	}
	return r
}

// Unpack returns the row as its Source has returned it. The result's Alert is into, unless the row
// is undecodable.
func (r *Row) Unpack(into *alert.Alert) alert.Row {
	if r.undecodable != nil {
		return *r.undecodable
	}
	*into = alert.Alert{
		ID:              r.id,
		LastModified:    r.lastModified,
		TimeAdded:       r.timeAdded,
		TimeResolved:    r.timeResolved,
		RepeatCount:     r.repeatCount,
		ResolutionState: r.state,
		Severity:        r.severity,
		Priority:        r.priority,
		IsMonitorAlert:  r.isMonitorAlert,
		InMaintenance:   r.inMaintenance,
		NoComputerList:  r.noComputerList,
		LogEntry:        r.logEntry,
	}
	rest := r.texts
	for _, text := range textsOf(into) {
		length, width := binary.Uvarint([]byte(rest)) // the conversion does not copy
		rest = rest[width:]
		*text = rest[:length]
		rest = rest[length:]
	}
	return alert.Row{Alert: into, ID: r.id, Checksum: r.checksum}
}

// ID returns the ID of the alert, or zero if it cannot be decoded.
func (r *Row) ID() alert.ID { return r.id }

func (r *Row) version() alert.Version {
	return alert.Version{ID: r.id, LastModified: alert.MillisOf(r.lastModified), State: r.state}
}

// size returns about how many bytes the row takes.
func (r *Row) size() int {
	switch {
	case r.undecodable != nil:
		return rowOverhead + len(r.undecodable.Raw)
	case r.logEntry != nil:
		return rowOverhead + len(r.texts) + len(r.logEntry.Data)
	}
	return rowOverhead + len(r.texts)
}
