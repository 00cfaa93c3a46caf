package scomtest

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Shape selects the JSON format of responses, in the points where servers, releases and scripts are
// known to differ, or that are not documented. The zero value matches the documentation's samples.
type Shape struct {
	OnlyNeeded       bool // the server knows no column but id, lastmodified and resolutionstate
	NumbersAsStrings bool // "priority":"1"
	BooleansAsText   bool // "ismonitoralert":"True"
	NumericSeverity  bool // "severity":2
	Critical         bool // "severity":"Critical", as in the console's own widget
	PriorityAsText   bool // "priority":"Normal", as in the route alertDetails
	State            StateStyle
	UpperCaseKeys    bool // "ID", "SEVERITY"; also Rows and TableColumns
	RowsFirst        bool // rows before tableColumns
	Wrapped          bool // the whole response is wrapped in an array
	Dates            DateStyle
	// LocalOffset shifts the times of the columns without "utc" in their names. How lastmodified and
	// lastmodifiedutc differ is not documented.
	LocalOffset time.Duration
	// LocalZone prints the columns without "utc" in the local time of a zone such as Europe/Berlin,
	// including daylight saving time.
	LocalZone string
	// NoUTC removes all columns with "utc" in their names.
	NoUTC bool
	// EmptyUTC lists the columns with "utc" in their names, but returns null in them.
	EmptyUTC bool
	// DisplayUTC is a human-readable time layout, such as DisplayUS, for the columns with "utc" in
	// their names. DisplayPlain is the layout for the other times, and DisplayAddedUTC for
	// timeaddedutc alone.
	DisplayUTC, DisplayPlain, DisplayAddedUTC string
	// Languages returns each row this many times, as the database's view does, once for each installed
	// language.
	Languages int
}

// Human-readable time layouts. SCOM's REST API prints the times of knowledge articles as DisplayUS.
const (
	DisplayUS     = "1/2/2006 3:04:05 PM"
	DisplayGerman = "02.01.2006 15:04:05"
)

// StateStyle is how the column resolutionstate is printed. No sample is public, but severity, which is
// in the same table, is printed as a name.
type StateStyle int

// The styles that existing clients understand.
const (
	StateName    StateStyle = iota // "Closed"; null for a state without a name, such as a deleted state
	StateText                      // "255"
	StateNumber                    // 255
	StateMissing                   // rows omit the column
)

// DateStyle is how times are printed.
type DateStyle int

// The styles seen in samples and logs.
const (
	DatesSevenDigits DateStyle = iota // 2022-05-17T03:29:36.7330000Z
	DatesShort                        // 2022-05-17T03:29:36.733Z
	DatesSpaced                       // 2022-05-17T03: 29: 36.7330000Z
	DatesNoZone                       // 2022-05-17T03:29:36.7330000, which is still UTC
	DatesMicrosoft                    // /Date(1652758176733)/
	DatesOffset                       // 2022-05-17T05:29:36.7330000+02:00
)

const wireTimeLayout = "2006-01-02T15:04:05.0000000Z"

// rowEncoder encodes rows for one list of columns and one Shape.
type rowEncoder struct {
	shape            Shape
	fields           []encoderField
	states           map[int]string // the names of resolution states
	hasAge           bool           // a column depends on the current time, so rows cannot be cached
	tableColumnsJSON []byte         // the encoded key and value of tableColumns
	rowsKey          []byte         // the encoded key "rows", with its colon
}

type encoderField struct {
	col   *column // nil for the extra column ageinmilliseconds
	index int     // position in the row
	name  []byte  // the encoded key, such as `"severity":`
}

// maxEncoders limits the cache of encoders. Clients request only one or two lists of columns.
const maxEncoders = 64

// encoderFor returns the encoder for the requested columns. The caller holds mu.
func (g *Group) encoderFor(requested []string) *rowEncoder {
	key := strings.Join(requested, "\x00") + "\x00" + string(mustJSON(g.shape))
	if enc := g.encoders[key]; enc != nil {
		return enc
	}
	if len(g.encoders) == maxEncoders {
		clear(g.encoders)
	}
	h := fnv.New64a()
	h.Write([]byte(key))
	enc := newRowEncoder(requested, g.shape, rand.New(rand.NewPCG(g.opt.Seed, h.Sum64())))
	enc.states = maps.Clone(g.states)
	g.encoders[key] = enc
	return enc
}

// newRowEncoder drops the columns that the server does not know, and shuffles the rest. It adds id,
// which every row has, and ageinmilliseconds if age is requested.
func newRowEncoder(requested []string, shape Shape, r *rand.Rand) *rowEncoder {
	enc := &rowEncoder{shape: shape}
	seen := map[string]bool{}
	for _, id := range requested {
		id = strings.ToLower(id)
		c := columnByID[id]
		if !shape.hasColumn(c) || seen[id] {
			continue
		}
		seen[id] = true
		enc.fields = append(enc.fields, encoderField{col: c})
		enc.hasAge = enc.hasAge || c.since != nil
		if id == "age" {
			enc.fields = append(enc.fields, encoderField{})
		}
	}
	r.Shuffle(len(enc.fields), func(i, j int) { enc.fields[i], enc.fields[j] = enc.fields[j], enc.fields[i] })
	if !seen["id"] {
		enc.fields = slices.Insert(enc.fields, 0, encoderField{col: columnByID["id"]})
	}
	type tableColumn struct {
		Field  string  `json:"field"`
		Header string  `json:"header"`
		Type   *string `json:"type"`
		Hidden bool    `json:"hidden"`
	}
	table := make([]tableColumn, len(enc.fields))
	for i := range enc.fields {
		f := &enc.fields[i]
		t := tableColumn{Field: "ageinmilliseconds", Hidden: true}
		if f.col != nil {
			t = tableColumn{Field: f.col.id, Header: f.col.header, Hidden: f.col.id == "id"}
		}
		f.index = i
		f.name = append(strconv.AppendQuote(nil, shape.key(t.Field)), ':')
		table[i] = t
	}
	enc.tableColumnsJSON = append(append(strconv.AppendQuote(nil, shape.key("tableColumns")), ':'), mustJSON(table)...)
	enc.rowsKey = append(strconv.AppendQuote(nil, shape.key("rows")), ':')
	return enc
}

func (s Shape) key(k string) string {
	if s.UpperCaseKeys {
		return strings.ToUpper(k)
	}
	return k
}

func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // the simulator marshals only plain data
	}
	return b
}

// appendRow appends the alert as a JSON row.
func (enc *rowEncoder) appendRow(dst []byte, a *Alert, now time.Time) []byte {
	if a.Broken == NotAnObject {
		return append(dst, `"row"`...)
	}
	dst = append(dst, '{')
	first := true
	for i := range enc.fields {
		f := &enc.fields[i]
		n := len(dst)
		if !first {
			dst = append(dst, ',')
		}
		dst = append(dst, f.name...)
		var ok bool
		if f.col == nil {
			dst = strconv.AppendFloat(dst, float64(now.Sub(a.TimeAdded).Microseconds())/1e3, 'f', -1, 64)
			ok = true
		} else {
			dst, ok = enc.appendField(dst, f, a, now)
		}
		if !ok {
			dst = dst[:n]
			continue
		}
		first = false
	}
	return append(dst, '}')
}

// appendField appends a column's value. ok is false if the row omits the column.
func (enc *rowEncoder) appendField(dst []byte, f *encoderField, a *Alert, now time.Time) (_ []byte, ok bool) {
	c := f.col
	if a.Broken != NotBroken {
		if a.Broken == NoID && c.id == "id" {
			return dst, false
		}
		if corrupt, affected := brokenValue(c, a.Broken); affected {
			return append(dst, corrupt...), true
		}
	}
	s := &enc.shape
	switch {
	case c.since != nil:
		return appendText(dst, formatAge(now.Sub(c.since(a)))), true
	case c.id == "severity":
		return appendSeverity(dst, a.Severity, s), true
	case c.id == "priority" && s.PriorityAsText:
		return appendText(dst, [...]string{"Low", "Normal", "High"}[min(2, max(0, a.Priority))]), true
	case c.id == "resolutionstate":
		return enc.appendState(dst, a.ResolutionState)
	case c.number != nil:
		if s.NumbersAsStrings {
			return append(strconv.AppendInt(append(dst, '"'), c.number(a), 10), '"'), true
		}
		return strconv.AppendInt(dst, c.number(a), 10), true
	case c.boolean != nil:
		return appendBool(dst, c.boolean(a), s), true
	case c.instant != nil && s.EmptyUTC && !c.local:
		return append(dst, "null"...), true
	case c.instant != nil:
		if t := c.instant(a); !t.IsZero() {
			return s.appendTime(dst, c, t), true
		}
		return appendNull(dst, f, a, false)
	}
	if t := c.text(a); t != "" {
		return appendText(dst, t), true
	}
	return appendNull(dst, f, a, true)
}

func (s *Shape) appendTime(dst []byte, c *column, t time.Time) []byte {
	display := s.DisplayUTC
	switch {
	case c.local:
		t = s.localTime(t)
		display = s.DisplayPlain
	case c.id == "timeaddedutc":
		display = cmp.Or(s.DisplayAddedUTC, display)
	}
	if display != "" {
		return appendText(dst, t.Format(display))
	}
	return s.Dates.append(dst, t)
}

// brokenValue returns the corrupt JSON value of a column. affected is false if the breakage does not
// affect this column.
func brokenValue(c *column, b Breakage) (_ string, affected bool) {
	modified := c.id == "lastmodified" || c.id == "lastmodifiedutc"
	switch {
	case b == BadID && c.id == "id":
		return `"not-a-guid"`, true
	case b == BadDate && modified:
		return `"yesterday"`, true
	case b == NoDate && modified:
		return `null`, true
	case b == ObjectAsText && (c.id == "name" || modified):
		return `{"value":["unexpected"]}`, true
	}
	return "", false
}

// appendNull appends one of SCOM's forms of NULL: null, an empty string, or (if ok is false) no column
// at all. The choice depends on the alert's id, so that a row looks the same each time.
func appendNull(dst []byte, f *encoderField, a *Alert, text bool) (_ []byte, ok bool) {
	choice := uint32(a.ID[0])*31 + uint32(a.ID[len(a.ID)-1]) + uint32(f.index)*7
	switch {
	case f.col.alwaysPresent || choice%3 == 0:
		return append(dst, "null"...), true
	case text && choice%3 == 1:
		return append(dst, `""`...), true
	}
	return dst, false
}

func appendSeverity(dst []byte, n int, s *Shape) []byte {
	switch {
	case s.NumericSeverity:
		return strconv.AppendInt(dst, int64(n), 10)
	case s.Critical && n == Error:
		return append(dst, `"Critical"`...)
	}
	return appendText(dst, severityName(n))
}

func (enc *rowEncoder) appendState(dst []byte, state int) (_ []byte, ok bool) {
	name, named := enc.states[state]
	switch {
	case enc.shape.State == StateNumber:
		return strconv.AppendInt(dst, int64(state), 10), true
	case enc.shape.State == StateText:
		return append(strconv.AppendInt(append(dst, '"'), int64(state), 10), '"'), true
	case enc.shape.State == StateMissing:
		return dst, false
	case !named:
		return append(dst, "null"...), true
	}
	return appendText(dst, name), true
}

func appendBool(dst []byte, b bool, s *Shape) []byte {
	if !s.BooleansAsText {
		return strconv.AppendBool(dst, b)
	}
	if b {
		return append(dst, `"True"`...)
	}
	return append(dst, `"False"`...)
}

func (d DateStyle) append(dst []byte, t time.Time) []byte {
	dst = append(dst, '"')
	switch d {
	case DatesShort:
		dst = t.AppendFormat(dst, "2006-01-02T15:04:05.999Z")
	case DatesSpaced:
		dst = t.AppendFormat(dst, "2006-01-02T15: 04: 05.0000000Z")
	case DatesNoZone:
		dst = t.AppendFormat(dst, "2006-01-02T15:04:05.0000000")
	case DatesOffset:
		dst = t.In(time.FixedZone("", 2*60*60)).AppendFormat(dst, "2006-01-02T15:04:05.0000000-07:00")
	case DatesMicrosoft:
		dst = append(strconv.AppendInt(append(dst, `\/Date(`...), t.UnixMilli(), 10), `)\/`...)
	default:
		dst = t.AppendFormat(dst, wireTimeLayout)
	}
	return append(dst, '"')
}

// formatAge formats a duration as SCOM does: "34 days, 9 hours".
func formatAge(d time.Duration) string {
	d = max(0, d)
	days := int(d.Hours()) / 24
	hours := int(d.Hours()) % 24
	minutes := int(d.Minutes()) % 60
	switch {
	case days > 0:
		return strconv.Itoa(days) + " days, " + strconv.Itoa(hours) + " hours"
	case hours > 0:
		return strconv.Itoa(hours) + " hours, " + strconv.Itoa(minutes) + " minutes"
	}
	return strconv.Itoa(minutes) + " minutes"
}

// appendText appends a JSON string. Invalid UTF-8 becomes U+FFFD, as in .NET.
func appendText(dst []byte, s string) []byte {
	dst, _ = jsontext.AppendQuote(dst, s) // the only possible error is the invalid UTF-8
	return dst
}
