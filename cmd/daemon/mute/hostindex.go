package mute

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

// maxCachedHosts limits the memory of a hostIndex to about 1 MB. SCOM supports 15,000 agents.
const maxCachedHosts = 20_000

// hostIndex finds the rules that select an alert's host, at a cost that is independent of the
// number of muted hosts. All destinations share one hostIndex. It is safe for concurrent use.
type hostIndex struct {
	// Each host of a rule about alerts is in one of these three.
	anyHost  []hostEntry            // rules without hosts
	byName   map[string][]hostEntry // by exact host name, in lower case
	patterns []hostEntry            // hosts that have a wildcard, or cannot be a key of byName

	mu            sync.Mutex             // guards entriesByHost
	entriesByHost map[uint64][]hostEntry // by the hash of the host's names, which is faster to compare
}

var hostSeed = maphash.MakeSeed()

// hostEntry is one host of a rule.
type hostEntry struct {
	rule     *Rule
	position int // in rule.hosts
}

func newHostIndex(rules []Rule) *hostIndex {
	index := &hostIndex{byName: map[string][]hostEntry{}, entriesByHost: map[uint64][]hostEntry{}}
	for i := range rules {
		if rules[i].MutesAlerts() {
			index.add(&rules[i])
		}
	}
	return index
}

func (x *hostIndex) add(r *Rule) {
	if len(r.hosts) == 0 {
		x.anyHost = append(x.anyHost, hostEntry{rule: r})
	}
	for i, name := range r.HostNames() {
		entry := hostEntry{rule: r, position: i}
		key, ascii := appendLower(nil, strings.TrimSpace(name))
		if r.hosts[i].IsExactName() && ascii {
			x.byName[string(key)] = append(x.byName[string(key)], entry)
		} else {
			x.patterns = append(x.patterns, entry)
		}
	}
}

// entriesFor returns the entries that select the alert's host. The result is read-only, and may have
// a rule twice.
//
// The patterns are tried only once for each host, because every destination reads every alert, and
// a host has many alerts.
func (x *hostIndex) entriesFor(a *alert.Alert) []hostEntry {
	names := normalise.ComputerNamesOf(a)
	if len(x.patterns) == 0 {
		return x.findEntries(names)
	}

	key := maphash.Comparable(hostSeed, names)
	x.mu.Lock()
	defer x.mu.Unlock()
	entries, cached := x.entriesByHost[key]
	if cached {
		return entries
	}

	entries = x.findEntries(names)
	if len(x.entriesByHost) >= maxCachedHosts {
		clear(x.entriesByHost)
	}
	x.entriesByHost[key] = entries
	return entries
}

// findEntries is entriesFor without the cache.
func (x *hostIndex) findEntries(names normalise.ComputerNames) []hostEntry {
	entries := slices.Clip(x.anyHost) // so that append copies it
	addMatching := func(candidates []hostEntry) {
		for _, entry := range candidates {
			if entry.rule.hosts[entry.position].MatchesAnyName(names) {
				entries = append(entries, entry)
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
	return entries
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
