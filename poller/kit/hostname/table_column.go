package hostname

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"scomconnector/poller/kit/lists"
)

// ErrSeveralColumns means that the user must choose the column. The wrapping error names the
// candidates.
var ErrSeveralColumns = errors.New("has several columns that could be the hosts")

// usualName matches the names that servers have, but no date, address, GUID or SID.
var usualName = sync.OnceValue(func() *regexp.Regexp { // compiling it would delay every command
	return regexp.MustCompile(`^\pL[\pL\pM\d_*-]{0,30}(\.[\pL\pM\d_*.-]*)?$`)
})

// idOrTime matches the beginning of a GUID, a SID or a date.
var idOrTime = regexp.MustCompile(`^(\{?[[:xdigit:]]{8}-[[:xdigit:]]{4}-|S-1-|\d+[-/.]\d+[-/.]\d)`)

// chooseColumn returns the heading and the cells of the column that the table is about. Headings
// cannot decide that: Host is a server in a patch plan, but a hypervisor in a list of virtual machines.
func chooseColumn(headings row, body Table, known computers) (heading string, cells []string, err error) {
	best, mostListed, mostNames := 0, 0, 0
	for i := range headings.cells {
		column := body.column(i)
		listed := countDistinct(column, known.has)
		names := countDistinct(column, usualName().MatchString)
		if cmp.Or(cmp.Compare(listed, mostListed), cmp.Compare(names, mostNames)) > 0 {
			best, mostListed, mostNames = i, listed, names
		}
	}
	heading = headings.cells[best]
	if known.has(heading) || strings.ContainsAny(heading, "123456789.") {
		return "", nil, fmt.Errorf("has %d columns in line %d, and no headings: add them, or give one host on each line",
			len(headings.cells), headings.line)
	}

	cells = body.column(best)
	candidates := []string{heading}
	for i, otherHeading := range headings.cells {
		other := body.column(i)
		if i != best && !mergeNames(cells, other) && isRival(other, cells, i < best, known) {
			candidates = append(candidates, otherHeading)
		}
	}
	switch {
	case len(candidates) == 1:
		return heading, cells, nil
	case len(known()) == 0:
		return "", nil, fmt.Errorf("%w, %s, and SCOM's list of computers cannot be read", ErrSeveralColumns, quotedList(candidates))
	}
	return "", nil, fmt.Errorf("%w, %s", ErrSeveralColumns, quotedList(candidates))
}

// isRival reports whether the table may be about the other column instead of the chosen one. isEarlier
// means that the other column is further left.
func isRival(other, chosen []string, isEarlier bool, known computers) bool {
	beginsWithListed := func(cell string) bool {
		word, _, _ := strings.Cut(cell, " ") // as in "web01 (prod)"
		return known.has(word)
	}
	if slices.ContainsFunc(other, beginsWithListed) {
		return true
	}
	isNoWord := func(cell string) bool { return usualName().MatchString(cell) && !plainWord.MatchString(cell) }
	if !slices.ContainsFunc(chosen, known.has) { // only the spelling is left to judge by
		hasOnlyWords := !slices.ContainsFunc(chosen, isNoWord)
		isSimilar := hasOnlyWords && 2*countDistinct(other, usualName().MatchString) > countDistinct(chosen, usualName().MatchString)
		if isSimilar || slices.ContainsFunc(other, isNoWord) {
			return true
		}
	}

	// SCOM may list the hypervisors, and none of their virtual machines. The machines' column then tells
	// more rows apart. Or it tells as many apart and comes first, as the subject of a list does.
	var servers, neighbours []string
	for i, cell := range chosen {
		if !known.has(cell) && !isNoWord(cell) {
			continue
		}
		servers = append(servers, cell)
		repeatsServer := strings.Contains(strings.ToLower(other[i]), shortName(cell)) // as a distinguished name does
		if !repeatsServer && !idOrTime.MatchString(other[i]) {
			neighbours = append(neighbours, other[i])
		}
	}
	hasLetter := func(cell string) bool { return strings.ContainsFunc(cell, unicode.IsLetter) }
	surplus := countDistinct(neighbours, hasLetter) - max(countDistinct(servers, hasLetter), 1)
	if isEarlier {
		return surplus >= 0
	}
	return surplus > 0
}

// mergeNames reports whether both columns name the same servers, as Name and DNSHostName do. If so,
// it copies the longer names into chosen, because they select the fewest servers.
func mergeNames(chosen, other []string) bool {
	shared := 0
	for i, name := range other {
		if !usualName().MatchString(name) || isRemark(chosen[i]) {
			continue
		}
		if !isShortFor(name, chosen[i]) && !isShortFor(chosen[i], name) {
			return false
		}
		shared++
	}
	if shared == 0 {
		return false
	}

	for i, name := range other {
		isBetter := isRemark(chosen[i]) || len(name) > len(chosen[i])
		if usualName().MatchString(name) && isBetter {
			chosen[i] = name
		}
	}
	return true
}

// isShortFor reports whether short is the full name, that name without its domain, or its NetBIOS name.
func isShortFor(short, full string) bool {
	rest, isPrefix := strings.CutPrefix(strings.ToLower(full), strings.ToLower(short))
	return isPrefix && (rest == "" || rest[0] == '.' || len(short) == netbiosLength)
}

func countDistinct(cells []string, counts func(string) bool) int {
	return len(Distinct(lists.Filter(cells, counts)))
}

// maxNamedColumns limits a message about an export of all properties.
const maxNamedColumns = 20

func quotedList(headings []string) string {
	return Summary(lists.Map(headings, func(heading string) string { return strconv.Quote(clipCell(heading)) }), maxNamedColumns)
}
