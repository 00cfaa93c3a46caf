package rest

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"scomconnector/poller/alert"
)

// rowDecoder converts one row's JSON into an alert. It reuses its buffers, so that a row costs only
// three allocations, even in a storm of 100,000 alerts. It is not safe for concurrent use.
type rowDecoder struct {
	alert    alert.Alert
	valueErr error // the first error in the row's values
	stateErr error // an UnknownStateError, unless the row has a known resolution state
	// text collects the row's unescaped text columns, which finishTexts converts to a single
	// string. spans has the position of each column in text. A value that is the same as in an
	// earlier row is taken from lastTexts instead, since category, domain or site hardly ever
	// change.
	text      []byte
	spans     [numTextColumns]span
	lastTexts [numTextColumns]string
	// textTargets holds, for each text column, a pointer to the struct field that receives its
	// value.
	textTargets      [numTextColumns]*string
	collectedColumns []column // the columns of this row whose values are in rowDecoder.text

	times     timeColumns
	timeBytes []byte // holds the texts in times

	scratch []byte // reused by the method unquote
	// cachedNames maps JSON member names to columns, in the order in which the rows have them.
	cachedNames   []cachedName
	nextNameIndex int // the index in cachedNames at which this row's next name is expected

	states        StateNames
	utcOnly       bool           // read lastmodified only from its UTC column
	decodesEvents bool           // the rows are events
	logEntry      alert.LogEntry // the fields of the current row that only events have
	lastState     struct {       // caches the last parsed resolution state, which most rows of a response share
		text  string
		state uint8
	}
}

// span is a range of bytes in rowDecoder.text.
type span struct{ from, to int32 }

// cachedName is a JSON member name together with the column that it stands for.
type cachedName struct {
	quotedName string // as it was received
	col        column
}

// maxCachedNames limits the length of rowDecoder.cachedNames. SCOM has some 50 columns.
const maxCachedNames = 128

var (
	errNotObject = errors.New("the row is not a JSON object")
	errNoID      = errors.New("the row has no id")
	errNoTime    = errors.New("the row has no lastmodified")
)

// readColumns reads the next row from dec, and fails only if dec does. It continues after an invalid
// value, so that the id is found in any position. finishRow returns the result.
func (d *rowDecoder) readColumns(dec *jsontext.Decoder) error {
	d.beginRow()
	if dec.PeekKind() != '{' {
		d.valueErr = errNotObject
		_, err := dec.ReadValue()
		return err
	}
	if _, err := dec.ReadToken(); err != nil {
		return err
	}

	for dec.PeekKind() != '}' {
		name, err := dec.ReadValue()
		if err != nil {
			return err
		}
		col := d.lookUpColumn(name)
		value, err := dec.ReadValue()
		if err != nil {
			return err
		}
		if col == colUnknown {
			continue
		}
		if err := d.setColumn(col, value); err != nil && d.valueErr == nil {
			d.valueErr = err
		}
	}
	_, err := dec.ReadToken()
	return err
}

// beginRow clears the state of the previous row.
func (d *rowDecoder) beginRow() {
	d.alert = alert.Alert{}
	d.times = timeColumns{}
	d.timeBytes = d.timeBytes[:0]
	d.valueErr = nil
	d.text = d.text[:0]
	d.collectedColumns = d.collectedColumns[:0]
	d.nextNameIndex = 0
	d.stateErr = UnknownStateError("")
	if d.decodesEvents {
		d.beginEvent()
	}
}

// finishRow returns the row that readColumns has read, whose JSON is raw. The result is valid until
// the next row is read. If the only problem is an unknown resolution state, the result has both an
// alert and an UnknownStateError.
func (d *rowDecoder) finishRow(raw []byte) alert.Row {
	row := alert.Row{ID: d.alert.ID}
	err := d.valueErr
	if err == nil {
		err = d.finishTimes()
	}
	if err == nil && row.ID.IsZero() {
		err = errNoID
	}
	if err == nil && d.alert.LastModified.IsZero() {
		err = errNoTime
	}
	if err != nil {
		row.Raw = raw
		row.Err = err
		return row
	}

	d.finishTexts()
	row.Alert = &d.alert
	if d.stateErr != nil {
		row.Raw = raw
		row.Err = d.stateErr
	}
	return row
}

// finishTimes sets the alert's times after all members have been read.
func (d *rowDecoder) finishTimes() error {
	if d.decodesEvents {
		// An event is never modified, so the time when it was added serves as lastmodified.
		d.times.base[modifiedIndex] = d.times.base[addedIndex]
		d.times.base[addedIndex] = timeText{}
	}
	return d.times.applyTo(&d.alert, d.utcOnly && !d.decodesEvents)
}

// lookUpColumn returns the column for a member's name. A server prints the members of all rows in
// the same order and omits empty ones, so the name is usually among the next few in d.cachedNames.
func (d *rowDecoder) lookUpColumn(name jsontext.Value) column {
	for i := d.nextNameIndex; i < len(d.cachedNames); i++ {
		if d.cachedNames[i].quotedName == string(name) {
			d.nextNameIndex = i + 1
			return d.cachedNames[i].col
		}
	}

	names := columnNames
	if d.decodesEvents {
		names = eventColumnNames
	}
	col, ok := names[strings.ToLower(string(d.unquote(name)))]
	if !ok {
		col = colUnknown
	}

	if len(d.cachedNames) == maxCachedNames { // the server has changed its order, or there are two servers
		d.cachedNames = d.cachedNames[:0]
		d.nextNameIndex = 0
	}
	d.cachedNames = slices.Insert(d.cachedNames, d.nextNameIndex, cachedName{quotedName: string(name), col: col})
	d.nextNameIndex++
	return col
}

// timeColumns collects the unparsed times of a row, from the base columns (such as lastmodified)
// and their UTC variants (lastmodifiedutc). A valid UTC variant wins, wherever it is in the row. An
// invalid time matters only if it is the one that is used.
type timeColumns struct {
	utc, base [3]timeText
}

// The indexes of a row's three times in timeColumns.
const (
	modifiedIndex = iota
	addedIndex
	resolvedIndex
)

// timeText is the unparsed value of one time column.
type timeText struct {
	text []byte // nil if the column is missing or null
}

// applyTo sets the alert's times. utcOnly means that the base columns (those without the suffix
// utc) have not been verified to be in UTC. The modification time must then come from
// lastmodifiedutc. If the row's lastmodified and lastmodifiedutc differ, the base columns are
// evidently in another time zone, and all of them are ignored.
func (t *timeColumns) applyTo(a *alert.Alert, utcOnly bool) error {
	a.LastModified = t.utc[modifiedIndex].parse()
	if a.LastModified.IsZero() && !utcOnly {
		a.LastModified = t.base[modifiedIndex].parse()
	}
	if a.LastModified.IsZero() {
		text := t.utc[modifiedIndex].text
		if !utcOnly && len(t.base[modifiedIndex].text) > 0 {
			text = t.base[modifiedIndex].text
		}
		if len(text) == 0 {
			return nil
		}
		return fmt.Errorf("lastmodified %q is not a time", Clip(string(text)))
	}

	timeAt := func(i int) time.Time {
		at := t.utc[i].parse()
		if !at.IsZero() || len(t.base[i].text) == 0 {
			return at
		}
		if !utcOnly || len(t.base[modifiedIndex].text) == 0 || t.base[modifiedIndex].parse().Equal(a.LastModified) {
			return t.base[i].parse()
		}
		return at
	}
	a.TimeAdded = timeAt(addedIndex)
	a.TimeResolved = timeAt(resolvedIndex)
	return nil
}

// parse returns the zero time if the text is not a time after the Unix epoch. That includes
// 0001-01-01, which means "never" in .NET.
func (t timeText) parse() time.Time {
	if len(t.text) == 0 {
		return time.Time{}
	}
	if at, ok := parseTime(t.text); ok && at.UnixMilli() > 0 {
		return at
	}
	return time.Time{}
}

// setColumn stores the value of one column. Strings, numbers, booleans and nulls are
// interchangeable, since SCOM's versions and even its endpoints differ in the types that they send.
// An object or array is an error.
func (d *rowDecoder) setColumn(col column, src jsontext.Value) error {
	switch src[0] {
	case '{', '[':
		return fmt.Errorf("column %s holds %s where a plain value belongs", columnName(col), Clip(string(src)))
	case 'n':
		return nil
	}
	v := d.unquote(src)
	if col < numTextColumns {
		d.setText(col, v)
		return nil
	}

	a := &d.alert
	switch col {
	case colID:
		id, err := alert.ParseID(string(v))
		if err != nil {
			return err
		}
		a.ID = id
	case colLastModified, colTimeAdded, colTimeResolved:
		d.times.base[(col-colLastModified)/2] = d.keepTime(v)
	case colLastModifiedUTC, colTimeAddedUTC, colTimeResolvedUTC:
		d.times.utc[(col-colLastModifiedUTC)/2] = d.keepTime(v)
	case colState:
		d.setState(v)
	case colSeverity:
		a.Severity = parseSeverity(v)
	case colPriority:
		a.Priority = parsePriority(v)
	case colRepeatCount:
		a.RepeatCount, _ = parseInt(v)
	case colIsMonitorAlert:
		a.IsMonitorAlert = parseBool(v)
	case colInMaintenance:
		a.InMaintenance = parseBool(v)
	default:
		d.setEventColumn(col, v)
	}
	return nil
}

// setState parses the resolution state. On failure it sets d.stateErr.
func (d *rowDecoder) setState(v []byte) {
	if len(v) == 0 || d.lastState.text != string(v) {
		state, err := d.states.parseState(v)
		if err != nil {
			d.stateErr = err
			return
		}
		d.lastState.text = string(v)
		d.lastState.state = state
	}
	d.alert.ResolutionState = d.lastState.state
	d.stateErr = nil
}

// keepTime copies the value of a time column, which is parsed only at the end of the row.
func (d *rowDecoder) keepTime(v []byte) timeText {
	from := len(d.timeBytes)
	d.timeBytes = append(d.timeBytes, v...)
	return timeText{text: d.timeBytes[from:]}
}

// setText stores one text column. A value that differs from the previous row's is usually only
// appended to d.text, and finishTexts assigns it later.
func (d *rowDecoder) setText(col column, v []byte) {
	switch {
	case d.lastTexts[col] == string(v):
		*d.textTargets[col] = d.lastTexts[col]
	case len(v) == 0:
	case col == colDescription:
		// The description gets a string of its own. The other texts are substrings of one shared
		// string, and the connector's local record of alerts keeps some of them for a while. If the
		// long description were part of that string, it would stay in memory too.
		*d.textTargets[col] = string(v)
	default:
		from := len(d.text)
		d.text = append(d.text, v...)
		d.spans[col] = span{from: int32(from), to: int32(len(d.text))}
		d.collectedColumns = append(d.collectedColumns, col)
	}
}

// finishTexts converts d.text to a single string, and sets each collected column to its substring.
func (d *rowDecoder) finishTexts() {
	all := string(d.text)
	for _, col := range d.collectedColumns {
		s := all[d.spans[col].from:d.spans[col].to]
		*d.textTargets[col] = s
		d.lastTexts[col] = s
	}
}

// textFields returns pointers to the alert's fields, indexed by text column.
func textFields(a *alert.Alert) [numTextColumns]*string {
	all := [numTextColumns]*string{
		colName: &a.Name, colDescription: &a.Description, colCategory: &a.Category,
		colOwner: &a.Owner, colTicketID: &a.TicketID, colResolvedBy: &a.ResolvedBy,
		colLastModifiedBy: &a.LastModifiedBy, colMonitorName: &a.MonitorName, colSource: &a.Source,
		colObjectID: &a.ObjectID, colObjectName: &a.ObjectName,
		colObjectDisplayName: &a.ObjectDisplayName, colObjectPath: &a.ObjectPath,
		colNetbiosComputer: &a.NetbiosComputer, colNetbiosDomain: &a.NetbiosDomain,
		colPrincipalName: &a.PrincipalName, colSiteName: &a.SiteName,
	}
	for i := range a.CustomFields {
		all[int(colCustom1)+i] = &a.CustomFields[i]
	}
	return all
}

// unquote returns the text of a string, or any other value as it was received. The result is valid
// until the next call, or until the JSON decoder reads on.
func (d *rowDecoder) unquote(v jsontext.Value) []byte {
	if v[0] != '"' {
		return v
	}
	// Most strings need no change, and these two checks are much faster than AppendUnquote.
	if bytes.IndexByte(v, '\\') < 0 && utf8.Valid(v) {
		return v[1 : len(v)-1]
	}
	// The only possible error is invalid UTF-8, which AppendUnquote replaces.
	d.scratch, _ = jsontext.AppendUnquote(d.scratch[:0], v)
	return d.scratch
}
