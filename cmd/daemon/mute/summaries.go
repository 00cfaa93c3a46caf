package mute

import (
	"cmp"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

// Summaries returns the mutes that have not ended: active ones first, then by their end. The result
// is never nil. heldBack has the number of muted alerts by mute ID, or is nil if that is unknown.
func (l *List) Summaries(now time.Time, heldBack map[string]int) []v1.Mute {
	all := make([]v1.Mute, 0, len(l.Rules))
	for i := range l.Rules {
		r := &l.Rules[i]
		p, exists := r.Period(now)
		if !exists {
			continue
		}
		m := v1.Mute{
			ID:            r.ID,
			MuteSelection: v1.MuteSelection(r.MuteSelection),
			From:          p.From.UTC(),
			Until:         p.Until.UTC(),
			Active:        r.IsActive(now),
			Schedule:      r.Schedule,
			By:            r.By,
			Comment:       r.Comment,
		}
		if r.AtEnd == settings.AtEndMonitors {
			m.AtEnd = v1.AtEndMonitors
		}
		if r.week != nil {
			m.NextException = v1.DateOf(r.week.NextException(now))
		}
		if heldBack != nil {
			m.HeldBack = new(heldBack[r.ID])
		}
		all = append(all, m)
	}

	slices.SortFunc(all, func(a, b v1.Mute) int {
		switch {
		case a.Active && !b.Active:
			return -1
		case b.Active && !a.Active:
			return 1
		}
		return cmp.Or(a.Until.Compare(b.Until), cmp.Compare(a.ID, b.ID))
	})
	return all
}
