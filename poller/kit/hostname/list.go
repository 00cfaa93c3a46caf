package hostname

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"scomconnector/poller/kit/human"
)

// Limits of a List.
const (
	MaxListed = 1000
	// MaxListBytes limits all names together, so that a mute fits into one request to the API, and
	// into one command of the replicated log.
	MaxListBytes = 50_000
)

// terminator follows each name in a List. It never occurs in valid UTF-8.
const terminator = "\xff"

// List is an immutable list of host names, which is an array in JSON. Unlike a slice it is
// comparable, so a mute that holds it can be compared and be a map's key. The zero value is empty.
type List struct{ names string }

// NewList returns a list of the names. It replaces invalid UTF-8, as a JSON decoder does.
func NewList(names ...string) List {
	var joined strings.Builder
	for _, name := range names {
		joined.WriteString(strings.ToValidUTF8(name, "\ufffd"))
		joined.WriteString(terminator)
	}
	return List{names: joined.String()}
}

// Names returns the names in a new slice, or nil if there are none.
func (l List) Names() []string {
	if l.IsZero() {
		return nil
	}
	return strings.Split(strings.TrimSuffix(l.names, terminator), terminator)
}

// IsZero reports whether the list is empty.
func (l List) IsZero() bool { return l.names == "" }

// Len returns the number of names.
func (l List) Len() int { return strings.Count(l.names, terminator) }

// CheckSize returns an error if the list exceeds a limit. The error's text is written to follow
// the list's name in a sentence.
func (l List) CheckSize() error {
	if l.Len() > MaxListed {
		return fmt.Errorf("has %s hosts, and may have %s: split it, or use * in a name",
			human.Number(l.Len()), human.Number(MaxListed))
	}
	if size := len(l.names) - l.Len(); size > MaxListBytes {
		return fmt.Errorf("has names of %s bytes in all, and may have %s: split it, or leave out the domains",
			human.Number(size), human.Number(MaxListBytes))
	}
	return nil
}

// MarshalJSON implements json.Marshaler.
func (l List) MarshalJSON() ([]byte, error) { return json.Marshal(l.Names()) }

// UnmarshalJSON implements json.Unmarshaler. It rejects null and an empty array, because a script
// whose query has found no server would otherwise select every server.
func (l *List) UnmarshalJSON(data []byte) error {
	var names []string
	if err := json.Unmarshal(data, &names); err != nil {
		return fmt.Errorf("read the list of hosts: %w", err)
	}
	if len(names) == 0 {
		return errors.New("the list of hosts is empty")
	}
	*l = NewList(names...)
	return nil
}

// Distinct trims the names, and drops each name that repeats an earlier one in any letter case.
func Distinct(names []string) (distinct []string) {
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		name = strings.TrimSpace(name)
		if key := strings.ToLower(name); !seen[key] {
			seen[key] = true
			distinct = append(distinct, name)
		}
	}
	return distinct
}

// Summary names the first hosts and counts the others, as in "web01, web02 and 118 more".
func Summary(names []string, maxNamed int) string {
	if len(names) <= maxNamed+1 {
		return human.List(names, "and")
	}
	return strings.Join(names[:maxNamed], ", ") + " and " + human.Number(len(names)-maxNamed) + " more"
}
