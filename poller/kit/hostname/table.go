package hostname

import (
	"encoding/csv"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
)

// separators are the characters between columns: Excel copies tabs, and saves semicolons in much of
// Europe and commas elsewhere. The first wins a tie, because cells more often contain the later ones.
const separators = "\t;,"

// Limits of a Table's memory. They allow for a report that has many rows or columns for each host.
const (
	maxRows  = 20 * MaxListed
	maxCells = 500 * MaxListed
)

var (
	// decoration matches Excel's line that names the separator, and the line that PowerShell prints
	// below a heading.
	decoration = regexp.MustCompile(`(?i)^(sep=.?|-+|#)$`)
	// printedColumns matches the line that PowerShell prints below several headings.
	printedColumns = regexp.MustCompile(`^-+( +-+)+$`)
	// noComment matches a row whose first cell is the heading #, a number such as #1, or Excel's error
	// such as #REF!. A row whose number was replaced with # is a comment, and has its host's digits.
	noComment = regexp.MustCompile(`(?m)^#( *[\t;,][^1-9\n]*$|(\d+|N/?[AV]|[A-Z/0]+[!?])[\t;,])`)

	lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

	errTooLong = fmt.Errorf("has more than %s rows or %s cells, but a mute may have only %s hosts: is it the right list?",
		human.Number(maxRows), human.Number(maxCells), human.Number(MaxListed))
	errNoHost = errors.New("names no host")
)

// Table holds the rows of a file or a pasted text that are not empty. A plain list has one column.
type Table []row

type row struct {
	line  int
	cells []string // trimmed, and without empty cells at the end
}

// ReadTable reads a text that has one host on each line, all hosts on one line, or columns with
// headings. Lines that begin with # are comments. The error's text is written to follow the name of
// the list in a sentence.
func ReadTable(text string) (Table, error) {
	if strings.ContainsRune(text, 0) {
		return nil, errors.New(`is not text in UTF-8: in Excel, save it as "CSV UTF-8"`)
	}
	text = lineEnds.Replace(strings.TrimPrefix(text, "\ufeff"))
	text = noComment.ReplaceAllString(text, " $0")

	var table Table
	mostSplit := -1
	for _, separator := range separators {
		rows, split, err := readRows(text, separator)
		if err != nil {
			return nil, err
		}
		if split > mostSplit {
			table = rows
			mostSplit = split
		}
	}

	switch len(table) {
	case 0:
		return nil, errNoHost
	case 1:
		return table[0].asColumn()
	}
	table.trimMargin()
	return table, nil
}

// readRows also counts the rows that the separator splits.
func readRows(text string, separator rune) (rows Table, split int, err error) {
	if strings.Count(text, string(separator)) > maxCells { // the reader holds a whole row, however long
		return nil, 0, errTooLong
	}
	reader := csv.NewReader(strings.NewReader(text))
	reader.Comma = separator
	reader.Comment = '#'
	reader.FieldsPerRecord = -1
	reader.LazyQuotes = true
	reader.TrimLeadingSpace = separator != '\t' // it would take the tab of an empty cell for a space

	maxWidth := 0
	for len(rows) <= maxRows && len(rows)*maxWidth <= maxCells {
		cells, err := reader.Read()
		if err != nil { // with these options, the only error is the end of the text
			return rows, split, nil //nolint:nilerr // as above
		}
		width := 0
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
			if cells[i] != "" {
				width = i + 1
			}
		}
		if printedColumns.MatchString(cells[0]) {
			return nil, 0, errors.New("is a table that PowerShell has printed, which cuts off long names: save it with Export-Csv")
		}
		isDecoration := width == 1 && decoration.MatchString(cells[0])
		if width == 0 || isDecoration {
			continue
		}

		line, _ := reader.FieldPos(0)
		rows = append(rows, row{line: line, cells: cells[:width]})
		maxWidth = max(maxWidth, width)
		if len(cells) > 1 {
			split++
		}
	}
	return nil, 0, errTooLong
}

func (r row) asColumn() (column Table, err error) {
	if len(r.cells) > maxRows {
		return nil, errTooLong
	}
	for _, cell := range r.cells {
		if cell != "" {
			column = append(column, row{line: r.line, cells: []string{cell}})
		}
	}
	return column, nil
}

// trimMargin removes the empty columns on the left.
func (t Table) trimMargin() {
	for !slices.ContainsFunc(t, func(r row) bool { return r.cells[0] != "" }) {
		for i := range t {
			t[i].cells = t[i].cells[1:]
		}
	}
}

// column returns the cell of each row.
func (t Table) column(index int) []string {
	cells := make([]string, len(t))
	for i, r := range t {
		if index < len(r.cells) {
			cells[i] = r.cells[index]
		}
	}
	return cells
}

// titleCount returns the number of rows above the headings or the first host. A title has fewer
// columns than most rows. In a plain list, it is no valid name.
func (t Table) titleCount() int {
	widths := make([]int, len(t))
	for i, r := range t {
		widths[i] = len(r.cells)
	}
	slices.Sort(widths)
	usualWidth := widths[(len(t)-1)/2]

	return max(0, slices.IndexFunc(t, func(r row) bool {
		if usualWidth > 1 {
			return len(r.cells) >= usualWidth
		}
		return slices.ContainsFunc(r.cells, func(cell string) bool { return Check(cell) == nil && !isRemark(cell) })
	}))
}

// below returns the rows after the headings in t[index], without the repeats of that row which
// joined exports have.
func (t Table) below(index int) Table {
	return slices.DeleteFunc(slices.Clone(t[index+1:]), func(r row) bool { return slices.Equal(r.cells, t[index].cells) })
}
