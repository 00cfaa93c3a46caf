package mute

import (
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
)

// Matcher compares alerts with one selection, whatever the time and the destination. It is safe for
// concurrent use.
type Matcher struct {
	hosts *hostIndex
}

// NewMatcher compiles the selection.
func NewMatcher(s settings.MuteSelection) *Matcher {
	return &Matcher{hosts: newHostIndex([]Rule{NewRule(s)})}
}

// Matches reports whether the selection covers the alert.
func (m *Matcher) Matches(a *alert.Alert) bool {
	found := m.hosts.entriesFor(a)
	return len(found) > 0 && found[0].rule.selectsNameAndObject(&candidate{alert: a})
}

// MarkHosts sets isMatched[i] if entry i of the selection's HostNames matches the alert's host.
func (m *Matcher) MarkHosts(a *alert.Alert, isMatched []bool) {
	if len(isMatched) == 0 {
		return
	}
	for _, entry := range m.hosts.entriesFor(a) {
		isMatched[entry.position] = true
	}
}
