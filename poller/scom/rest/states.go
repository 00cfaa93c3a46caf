package rest

import (
	"encoding/json/v2"
	"fmt"
	"maps"
	"strings"

	"scomconnector/poller/alert"
)

// PathStateList lists the resolution states.
const PathStateList = "/resources/alertResolutionStates" // in all SCOM versions

// StateNames maps the lower-case names of resolution states to their numbers. A nil map stands for
// SCOM's predefined states.
type StateNames map[string]int

// ambiguousState is the value in StateNames for a name that several states share.
const ambiguousState = -1

// builtInStates are SCOM's predefined resolution states, for a server that does not list them.
var builtInStates = StateNames(alert.StandardStates)

// With returns a copy of the map in which the given name stands for the given state. It adds
// nothing and returns false if the name is empty or already known.
func (n StateNames) With(name string, state uint8) (StateNames, bool) {
	if n == nil {
		n = builtInStates
	}
	if _, known := n[strings.ToLower(name)]; known || name == "" {
		return n, false
	}
	n = maps.Clone(n)
	n.add(name, int(state))
	return n, true
}

// add maps name to state, or to ambiguousState if the name already stands for another state.
func (n StateNames) add(name string, state int) {
	name = strings.ToLower(strings.TrimSpace(name))
	if old, known := n[name]; known && old != state {
		state = ambiguousState
	}
	n[name] = state
}

// ParseStateNames parses a response of PathStateList, and adds the predefined states that it omits.
// It returns nil if the body is not such a list.
func ParseStateNames(body []byte) StateNames {
	var list []struct {
		Name  string `json:"name"`
		Value any    `json:"value"` // a number, which may be quoted
	}
	if json.Unmarshal(body, &list, lenientJSON) != nil {
		return nil
	}
	names := StateNames{}
	for _, s := range list {
		if n, ok := parseInt([]byte(fmt.Sprint(s.Value))); ok && n >= 0 && n <= 255 && strings.TrimSpace(s.Name) != "" {
			names.add(s.Name, int(n))
		}
	}
	for name, n := range builtInStates {
		if _, listed := names[name]; !listed {
			names[name] = n
		}
	}
	return names
}

// UnknownStateError holds the unknown name of a row's resolution state. It is empty if the row has
// no resolution state.
type UnknownStateError string

func (e UnknownStateError) Error() string {
	if e == "" {
		return "the row has no resolutionstate"
	}
	return fmt.Sprintf("resolutionstate %q is none that SCOM lists", Clip(string(e)))
}

// parseState returns the resolution state that v gives by number or by name.
func (n StateNames) parseState(v []byte) (uint8, error) {
	if n == nil {
		n = builtInStates
	}
	text := strings.TrimSpace(string(v))
	if number, ok := parseInt([]byte(text)); ok && number >= 0 && number <= 255 {
		return uint8(number), nil
	}
	if number, ok := n[strings.ToLower(text)]; ok && number != ambiguousState {
		return uint8(number), nil
	}
	return 0, UnknownStateError(text)
}
