package mute

import (
	"iter"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher/normalise"
)

// maxCachedHosts limits the memory of a hostIndex to about 5 MB. SCOM supports 15,000 agents.
const maxCachedHosts = 20_000

// hostIndex finds the rules that select an alert's host, at a cost that is independent of the
// number of muted hosts. All destinations share one hostIndex. It is safe for concurrent use.
type hostIndex struct {
	// Each rule about alerts is in one of these three.
	anyHost  []*Rule
	byName   map[string][]*Rule // by exact host name, in lower case
	patterns []*Rule            // rules whose host has a wildcard, or cannot be a key of byName

	mu             sync.RWMutex // guards patternsByHost
	patternsByHost map[normalise.ComputerNames][]*Rule
}

func newHostIndex(rules []Rule) *hostIndex {
	index := &hostIndex{byName: map[string][]*Rule{}, patternsByHost: map[normalise.ComputerNames][]*Rule{}}
	for i := range rules {
		r := &rules[i]
		key, ascii := appendLower(nil, r.Host)
		switch {
		case !r.MutesAlerts():
		case r.host == nil:
			index.anyHost = append(index.anyHost, r)
		case r.host.IsExactName() && ascii:
			index.byName[string(key)] = append(index.byName[string(key)], r)
		default:
			index.patterns = append(index.patterns, r)
		}
	}
	return index
}

// rulesFor yields the rules that select the alert's host. It may yield a rule twice.
func (x *hostIndex) rulesFor(a *alert.Alert) iter.Seq[*Rule] {
	return func(yield func(*Rule) bool) {
		names := normalise.ComputerNamesOf(a)
		for _, rules := range [...][]*Rule{x.anyHost, x.matchingPatterns(names), x.matchingNames(names)} {
			for _, r := range rules {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// matchingPatterns tries the patterns only once for each host, because every destination reads
// every alert, and a host has many alerts.
func (x *hostIndex) matchingPatterns(names normalise.ComputerNames) []*Rule {
	if len(x.patterns) == 0 {
		return nil
	}
	x.mu.RLock()
	matching, cached := x.patternsByHost[names]
	x.mu.RUnlock()
	if cached {
		return matching
	}

	matching = lists.Filter(x.patterns, func(r *Rule) bool { return r.host.MatchesAnyName(names) })
	for i, name := range names {
		names[i] = strings.Clone(name) // so that no row stays in memory
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.patternsByHost) >= maxCachedHosts {
		clear(x.patternsByHost)
	}
	x.patternsByHost[names] = matching
	return matching
}

func (x *hostIndex) matchingNames(names normalise.ComputerNames) (matching []*Rule) {
	if len(x.byName) == 0 {
		return nil
	}
	var buffer [64]byte
	for i, name := range names {
		if name == "" || slices.Contains(names[:i], name) {
			continue
		}
		key, ascii := appendLower(buffer[:0], name)
		if !ascii {
			continue
		}
		for _, r := range x.byName[string(key)] {
			if r.host.MatchesAnyName(names) { // a host with a domain is not compared with every name
				matching = append(matching, r)
			}
		}
	}
	return matching
}

// appendLower appends name in lower case. It fails at a non-ASCII character, for which lower case
// does not decide equality.
func appendLower(b []byte, name string) (_ []byte, ascii bool) {
	for _, c := range []byte(name) {
		switch {
		case c >= utf8.RuneSelf:
			return b, false
		case 'A' <= c && c <= 'Z':
			c += 'a' - 'A'
		}
		b = append(b, c)
	}
	return b, true
}
