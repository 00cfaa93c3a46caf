// Package wording holds the text of every finding (a problem that the status reports) in one table,
// table.txt. Each cause has a row with its headline, explanation and action. Code decides by the
// cause and only displays the text, so a row can be reworded freely: only the golden files in
// testdata change. Packages in api, cluster, cmd and poller use it. Read wording.go first.
//
// A row begins with its name in brackets, which is the value of an alert.Cause or of a Phrase. Each
// further line is "field: text", for a field of Row (Row.Fields has the names). A line that begins
// with # is the Help page's heading for the rows below it.
//
// A text is a text/template over Facts, with the delimiters { and }. Use only fields, "if", "with",
// "or" and "plural", because the Help page and package wordingtest derive their texts from these.
// The Help page shows the fallback of an "or", so give Detail a fallback that explains the cause.
package wording

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"
	"text/template"

	"scomconnector/poller/kit/human"
)

// Row is the wording of one cause. Fields that do not apply are empty.
type Row struct {
	Name         string
	Group        string // the row's heading on the Help page
	Headline     Text   // a few words without tense, because past faults are listed with them too
	Explanation  Text
	Action       Text
	NonLAMAction Text // replaces Action for a destination other than Moogsoft, because its settings differ
	Help         Text // replaces Action on the Help page if Action only quotes an underlying cause's action
	Log          Text // replaces Explanation and Action in the log if they have details that keep changing
	OverLog      Text // logged when the fault ends
	Alarm        Text // text of the alarm that is sent to destinations
	AlarmCleared Text // sent when the alarm clears
}

// Facts are the values that can be inserted into a text. Each row uses only a few.
type Facts struct {
	Subject string // the pipeline, server, node or account that the finding is about
	// Detail is a lower layer's description of the fault. Answer is the text of the server's
	// response.
	Detail, Answer string
	// Reason and Advice are the headline and the action of the underlying cause.
	Reason, Advice string

	Node, Leader, Away string // Away lists other nodes, usually those that are unreachable
	Server, Receiver   string // Receiver names the destination, unless it is a Moogsoft LAM
	Alert              string
	Time, Duration     string
	URL, File, Prefix  string
	Count, Sent        int

	More     bool // the real number is greater than Count
	Alone    bool // no other node would take over
	Leading  bool // this node leads
	Filtered bool // a Filter is in use
	OnlyNew  bool // FirstStart has skipped open alerts that the text does not count
	NotLAM   bool // some destination is not a Moogsoft LAM
}

// Text is a template for one field of a row. The zero value is empty.
type Text struct {
	Template func() *template.Template // parses on first use, because a node needs few of the texts
	literal  string                    // the whole text if it has no placeholders, and otherwise empty
}

// Fill renders the text with these facts. They are inserted without escaping.
func (t Text) Fill(f Facts) string {
	if t.Template == nil {
		return ""
	}
	if t.literal != "" {
		return t.literal
	}
	var b strings.Builder
	if err := t.Template().Execute(&b, f); err != nil {
		panic(err) // the golden test fills every text
	}
	return b.String()
}

// RowOf returns the row of a cause or a phrase. An unknown name, such as the empty cause, has an
// empty row.
func RowOf[Name ~string](name Name) Row {
	return table().byName[string(name)]
}

// Rows returns all rows in the order of the table. The rows without a headline are phrases.
func Rows() []Row { return slices.Clone(table().rows) }

//go:embed table.txt
var source string

var table = sync.OnceValue(func() parsedTable { return newParsedTable(source) })

// parsedTable holds the rows of table.txt, and an index of them.
type parsedTable struct {
	rows   []Row
	byName map[string]Row
}

func newParsedTable(source string) parsedTable {
	rows := parse(source)
	byName := make(map[string]Row, len(rows))
	for _, row := range rows {
		byName[row.Name] = row
	}
	return parsedTable{rows: rows, byName: byName}
}

// parse parses table.txt. It panics if the table is malformed, because the table is part of the
// program.
func parse(source string) []Row {
	var rows []Row
	var group string
	for line := range strings.Lines(source) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		if line[0] == '#' {
			group = strings.TrimSpace(line[1:])
			continue
		}
		if line[0] == '[' {
			rows = append(rows, Row{Name: strings.Trim(line, "[]"), Group: group})
			continue
		}
		r := &rows[len(rows)-1]
		field, text, _ := strings.Cut(line, ": ")
		target := r.Fields()[field]
		if target == nil {
			panic(fmt.Sprintf("table.txt: row %q has the unknown field %q", r.Name, field))
		}
		if !strings.Contains(text, "{") {
			target.literal = text
		}
		name := r.Name
		target.Template = sync.OnceValue(func() *template.Template {
			return template.Must(template.New(name).Delims("{", "}").Funcs(template.FuncMap{"plural": human.Plural[int]}).Parse(text))
		})
	}
	return rows
}

// Fields returns the texts of the row by their names in table.txt.
func (r *Row) Fields() map[string]*Text {
	return map[string]*Text{
		"headline": &r.Headline, "explanation": &r.Explanation, "action": &r.Action,
		"elsewhere": &r.NonLAMAction, "help": &r.Help,
		"log": &r.Log, "over": &r.OverLog, "alarm": &r.Alarm, "cleared": &r.AlarmCleared,
	}
}
