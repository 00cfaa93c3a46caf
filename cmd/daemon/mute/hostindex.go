package mute

import (
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"scomconnector/poller/alert"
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

	mu          sync.Mutex // guards rulesByHost
	rulesByHost map[normalise.ComputerNames][]*Rule
}

func newHostIndex(rules []Rule) *hostIndex {
	index := &hostIndex{byName: map[string][]*Rule{}, rulesByHost: map[normalise.ComputerNames][]*Rule{}}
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

// rulesFor returns the rules that select the alert's host. The result is read-only, and may have
// a rule twice.
//
// The patterns are tried only once for each host, because every destination reads every alert, and
// a host has many alerts.
func (x *hostIndex) rulesFor(a *alert.Alert) []*Rule {
	names := normalise.ComputerNamesOf(a)
	if len(x.patterns) == 0 {
		return x.findRules(names)
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	rules, cached := x.rulesByHost[names]
	if cached {
		return rules
	}

	rules = x.findRules(names)
	if len(x.rulesByHost) >= maxCachedHosts {
		clear(x.rulesByHost)
	}
	for i, name := range names {
		names[i] = strings.Clone(name) // so that no row stays in memory
	}
	x.rulesByHost[names] = rules
	return rules
}

// findRules is rulesFor without the cache.
func (x *hostIndex) findRules(names normalise.ComputerNames) []*Rule {
	rules := slices.Clip(x.anyHost) // so that append copies it
	addMatching := func(candidates []*Rule) {
		for _, r := range candidates {
			if r.host.MatchesAnyName(names) {
				rules = append(rules, r)
			}
		}
	}

	addMatching(x.patterns)
	var buffer [64]byte
	for _, name := range names {
		if key, ascii := appendLower(buffer[:0], name); ascii && name != "" {
			addMatching(x.byName[string(key)])
		}
	}
	return rules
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
