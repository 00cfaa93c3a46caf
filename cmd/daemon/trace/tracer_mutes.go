package trace

import (
	"slices"
	"strings"
	"sync"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/cmd/settings"
)

// muteResolver finds the mutes that entries of the record refer to. It is safe for concurrent use.
type muteResolver struct {
	list    *mute.List
	history settings.History
	windows sync.Map // caches a *mute.List by version of the settings
}

// find returns the mute that an entry names, if that is still known. It serves as
// trace.Inputs.MuteOf.
func (m *muteResolver) find(e *record.Entry) (_ v1.Mute, known bool) {
	rules := m.list.Rules
	if strings.HasPrefix(e.Detail, mute.WindowPrefix) {
		rules = m.windowsOf(e.SettingsVersion)
	}
	i := slices.IndexFunc(rules, func(r mute.Rule) bool { return r.ID == e.Detail })
	if i < 0 {
		return v1.Mute{}, false
	}

	rule := &rules[i]
	found := v1.Mute{
		ID:            rule.ID,
		MuteSelection: v1.MuteSelection(rule.MuteSelection),
		Until:         rule.Until,
		Schedule:      rule.Schedule,
		By:            rule.By,
		Comment:       rule.Comment,
	}
	if at := e.At.Time(); rule.Schedule != "" && rule.IsActive(at) {
		period, _ := rule.Period(at)
		found.Until = period.Until
	}
	return found, true
}

// windowsOf returns the weekly windows, numbered as in the given version of the settings.
func (m *muteResolver) windowsOf(version uint64) []mute.Rule {
	list, cached := m.windows.Load(version)
	if !cached {
		list, _ = m.windows.LoadOrStore(version, mute.NewList(nil, m.history.UpTo(version)))
	}
	return list.(*mute.List).Rules
}
