package hostname

import (
	"encoding/csv"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// separators are the characters between columns: Excel saves commas or, in much of Europe,
// semicolons, and it copies tabs.
const separators = ",;\t"

var (
	// hostHeading matches the headings that people, and PowerShell's commands for SCOM and Active
	// Directory, give to a column of hosts.
	hostHeading = regexp.MustCompile(
		`(?i)^((host|server|computer|machine)(s|[ _-]?names?)?|(dns[ _]?host|principal|display)?[ _]?name|fqdn)$`)
	// decoration matches Excel's line that names the separator, and the line that PowerShell prints
	// below a heading.
	decoration = regexp.MustCompile(`(?im)^("?sep=."?|-[- ]*)$`)

	lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")
)

// Parse returns the hosts in a file or a pasted text. The text has one host on each line, or all
// hosts on one line, or it is a table with a heading above the hosts. Lines that begin with # are
// comments. Parse does not Check the hosts. The error's text is written to follow the name of the
// list in a sentence.
func Parse(text string) ([]string, error) {
	if strings.ContainsRune(text, 0) {
		return nil, errors.New(`is not text in UTF-8: in Excel, save it as "CSV UTF-8"`)
	}
	text = lineEnds.Replace(strings.TrimPrefix(text, "\ufeff"))
	text = decoration.ReplaceAllString(text, "")

	hosts, err := findHosts(text)
	if err != nil {
		return nil, err
	}
	if len(hosts) == 0 {
		return nil, errors.New("names no host")
	}
	return Distinct(hosts), nil
}

// findHosts uses the separator that reveals a heading, or else the one that gives the most cells.
func findHosts(text string) ([]string, error) {
	var finest table
	for _, separator := range separators {
		rows := readTable(text, separator)
		if i := rows.headingIndex(); i >= 0 {
			return rows[i+1:].hostsBelow(rows[i])
		}
		if rows.cellCount() > finest.cellCount() {
			finest = rows
		}
	}
	return finest.hostsWithoutHeading()
}

// table holds the rows that are not empty.
type table []row

type row struct {
	line  int
	cells []string // trimmed, and without empty cells at the end
}

func readTable(text string, separator rune) (rows table) {
	reader := csv.NewReader(strings.NewReader(text))
	reader.Comma = separator
	reader.Comment = '#'
	reader.FieldsPerRecord = -1
	reader.LazyQuotes = true
	reader.TrimLeadingSpace = separator != '\t' // it would take the tab of an empty cell for a space

	for {
		cells, err := reader.Read()
		if err != nil { // with these options, the only error is the end of the text
			return rows
		}
		width := 0
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
			if cells[i] != "" {
				width = i + 1
			}
		}
		if width > 0 {
			line, _ := reader.FieldPos(0)
			rows = append(rows, row{line: line, cells: cells[:width]})
		}
	}
}

func (r row) filledCells() []string {
	return slices.DeleteFunc(slices.Clone(r.cells), func(cell string) bool { return cell == "" })
}

func (t table) cellCount() (count int) {
	for _, r := range t {
		count += len(r.cells)
	}
	return count
}

// headingIndex returns the index of the row of headings, or -1. Only titles may precede that row,
// so that a server named "server" does not hide the servers above it.
func (t table) headingIndex() int {
	i := slices.IndexFunc(t, func(r row) bool { return slices.ContainsFunc(r.cells, hostHeading.MatchString) })
	for _, above := range t[:max(i, 0)] {
		cells := above.filledCells()
		isTitle := len(cells) < len(t[i].filledCells()) || strings.Contains(cells[0], " ")
		if !isTitle {
			return -1
		}
	}
	return i
}

func (t table) hostsBelow(heading row) (hosts []string, err error) {
	for _, r := range t {
		if slices.Equal(r.cells, heading.cells) { // two exports were joined
			continue
		}
		host, err := r.hostBelow(heading)
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, host)
	}
	return hosts, nil
}

// hostBelow returns the row's host. PowerShell exports several columns that name it, with and
// without its domain. The longest name is used, because it selects the fewest servers.
func (r row) hostBelow(heading row) (string, error) {
	if len(r.cells) > len(heading.cells) {
		return "", fmt.Errorf("has more columns in line %d than headings in line %d", r.line, heading.line)
	}

	var host, hostColumn string
	for i, cell := range r.cells {
		column := heading.cells[i]
		if cell == "" || !hostHeading.MatchString(column) {
			continue
		}
		if host != "" && !strings.EqualFold(withoutDomain(host), withoutDomain(cell)) {
			return "", fmt.Errorf("has different hosts in the columns %s and %s of line %d: keep only one of these columns",
				hostColumn, column, r.line)
		}
		if len(cell) > len(host) {
			host = cell
			hostColumn = column
		}
	}
	if host == "" {
		return "", fmt.Errorf("has no host in line %d", r.line)
	}
	return host, nil
}

func withoutDomain(host string) string {
	name, _, _ := strings.Cut(host, ".")
	return name
}

func (t table) hostsWithoutHeading() (hosts []string, err error) {
	for _, r := range t {
		cells := r.filledCells()
		if len(cells) > 1 && len(t) > 1 {
			return nil, fmt.Errorf(
				"has %d columns in line %d, and no heading says which has the hosts: head it Host, or give one host on each line",
				len(cells), r.line)
		}
		hosts = append(hosts, cells...)
	}
	return hosts, nil
}
