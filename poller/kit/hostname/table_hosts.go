package hostname

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"scomconnector/poller/kit/human"
)

var (
	// plainWord matches a cell that may be a heading or a total, as well as a host. The headings of
	// Configuration Manager end in 0.
	plainWord = regexp.MustCompile(`^[\pL\pM_]+0?$`)
	// numberedName matches the usual part of a server's name that no word has, as in web01 or web-01.
	numberedName = regexp.MustCompile(`\pL-?\d`)
)

// maxNamedLines limits the warning about rows without a host to a few lines.
const maxNamedLines = 10

// Selection is the result of Table.Hosts.
type Selection struct {
	Hosts   []string
	Heading string // of the column that has the hosts; empty if there is none
	// Warning names the lines that have no host, if any. It is written to follow the name of the list
	// in a sentence.
	Warning string
}

// Hosts returns the hosts that the table is about. heading chooses their column, and may be empty.
// listComputers returns SCOM's computers, or none if they cannot be read. It is called at most once,
// and not for an ordinary plain list. The error's text is written like Selection.Warning.
func (t Table) Hosts(heading string, listComputers func() []string) (Selection, error) {
	known := computers(sync.OnceValue(func() map[string]string { return indexComputers(listComputers()) }))
	if heading != "" {
		return t.hostsBelow(heading, known)
	}

	first := t.titleCount()
	headings := t[first]
	body := t.below(first)
	if len(headings.cells) > 1 {
		heading, cells, err := chooseColumn(headings, body, known)
		if err != nil {
			return Selection{}, err
		}
		return body.selectHosts(heading, cells, len(headings.cells), known)
	}

	if isStrayWord(headings.cells[0], t[first:].column(0), known) {
		return body.selectHosts(headings.cells[0], body.column(0), 1, known)
	}
	return t.selectHosts("", t.column(0), 1, known)
}

func (t Table) hostsBelow(heading string, known computers) (Selection, error) {
	for i, r := range t {
		index := slices.IndexFunc(r.cells, func(cell string) bool { return strings.EqualFold(cell, heading) })
		if index >= 0 {
			body := t.below(i)
			return body.selectHosts(r.cells[index], body.column(index), len(r.cells), known)
		}
	}
	return Selection{}, fmt.Errorf("has no column %q, only %s", heading, quotedList(t[t.titleCount()].cells))
}

// selectHosts returns the hosts among the cells, of which each row has one. width is the number of
// headings.
func (t Table) selectHosts(heading string, cells []string, width int, known computers) (Selection, error) {
	selection := Selection{Heading: heading}
	var omitted []string
	for i, cell := range cells {
		isTotal := i == len(cells)-1 && isStrayWord(cell, cells, known)
		if isRemark(cell) || isTotal {
			omitted = append(omitted, fmt.Sprintf("%d (%q)", t[i].line, clipCell(strings.Join(t[i].cells, " "))))
			continue
		}
		if len(t[i].cells) > width {
			return Selection{}, fmt.Errorf("has %d columns in line %d, and no heading for each", len(t[i].cells), t[i].line)
		}
		if err := Check(cell); err != nil {
			return Selection{}, fmt.Errorf("has %q in line %d, which %w", clipCell(cell), t[i].line, err)
		}
		selection.Hosts = append(selection.Hosts, known.complete(cell))
	}
	selection.Hosts = Distinct(selection.Hosts)

	if len(omitted) > 0 {
		selection.Warning = fmt.Sprintf("has no host in %s %s",
			human.Plural(len(omitted), "line", "lines"), Summary(omitted, maxNamedLines))
	}
	switch {
	case len(selection.Hosts) > 0:
		return selection, nil
	case len(omitted) > 0:
		return Selection{}, errors.New(selection.Warning)
	}
	return Selection{}, errNoHost
}

// isRemark reports whether a cell is empty, a number, or a text such as "Wave 2" or "Total:". A
// mistyped host is no remark, so that Check rejects it.
func isRemark(cell string) bool {
	if _, err := netip.ParseAddr(cell); err == nil || numberedName.MatchString(cell) {
		return false
	}
	hasName := strings.ContainsFunc(cell, unicode.IsLetter) || strings.Contains(cell, "*")
	return !hasName || strings.ContainsFunc(cell, unicode.IsSpace) || strings.HasSuffix(cell, ":")
}

// isStrayWord reports whether the first or last cell of a column is a heading or a total: a plain
// word that SCOM does not list, among names of another form. In doubt it is a host, because a
// needless host mutes nothing, while a missing one pages.
func isStrayWord(cell string, column []string, known computers) bool {
	isOtherName := func(other string) bool { return !plainWord.MatchString(other) && !isRemark(other) }
	if !plainWord.MatchString(cell) || !slices.ContainsFunc(column, isOtherName) {
		return false
	}
	inner := column[1 : len(column)-1]
	isOtherWord := func(other string) bool { return other != cell && plainWord.MatchString(other) }
	return !slices.ContainsFunc(inner, isOtherWord) && len(known()) > 0 && !known.has(cell)
}

func clipCell(cell string) string { return human.Clip(strings.TrimSpace(cell), 60) }

// netbiosLength is the length to which Windows shortens the name of a computer.
const netbiosLength = 15

// computers returns the result of indexComputers.
type computers func() map[string]string

// indexComputers maps the shortName of each computer to "". It maps a shortened NetBIOS name to the
// computer's shortName, unless several computers begin alike.
func indexComputers(names []string) map[string]string {
	index := make(map[string]string, len(names))
	for _, name := range names {
		name = shortName(name)
		if len(name) > netbiosLength {
			netbios := name[:netbiosLength]
			if other, isTaken := index[netbios]; isTaken && other != name {
				index[netbios] = ""
			} else {
				index[netbios] = name
			}
		}
		index[name] = ""
	}
	return index
}

func (c computers) has(cell string) bool {
	_, isListed := c()[shortName(cell)]
	return isListed && strings.ContainsFunc(cell, unicode.IsLetter)
}

// complete returns the whole name for a shortened one, which not every alert of a computer has.
func (c computers) complete(host string) string {
	if len(host) == netbiosLength && !strings.Contains(host, ".") && c()[shortName(host)] != "" {
		return c()[shortName(host)]
	}
	return host
}

// shortName returns the name in lower case, and without its domain.
func shortName(host string) string {
	name, _, _ := strings.Cut(strings.ToLower(host), ".")
	return name
}
