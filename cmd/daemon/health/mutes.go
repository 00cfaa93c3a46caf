package health

import (
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/wording"
)

// mutes returns the mutes, without counts until a pipeline has read SCOM. A new leader would
// otherwise report that ending a mute sends nothing.
func (in *Snapshot) mutes() []v1.Mute {
	all := append([]v1.Mute{}, in.Mutes...)
	hasCounts := func(p Pipeline) bool {
		awaitsDestination := p.Faults.Post.Inherited && p.Faults.Post.LastTry.IsZero() // this prolongs Starting
		return !p.Starting || awaitsDestination
	}
	if slices.ContainsFunc(in.mainPipelines(), hasCounts) {
		return all
	}
	for i := range all {
		all[i].HeldBack = nil
	}
	return all
}

// exceptMuted returns the exception to append to a healthy verdict while a mute of alerts is
// active, or "". It ignores the counts, because alerts that opened and closed during the mute have
// not arrived either.
func exceptMuted(mutes []v1.Mute) string {
	if !slices.ContainsFunc(mutes, func(m v1.Mute) bool { return m.Active && m.MutesAlerts() }) {
		return ""
	}
	return wording.ExceptMuted.Fill(wording.Facts{})
}

// mutedCounts returns the number of muted alerts by mute ID, where it is known.
func mutedCounts(mutes []v1.Mute) map[string]int {
	counts := map[string]int{}
	for _, m := range mutes {
		if m.HeldBack != nil {
			counts[m.ID] = *m.HeldBack
		}
	}
	return counts
}

// applyMutedCounts adds the leader's counts to this node's mutes. A mute that is newer than the
// report has none.
func (r Report) applyMutedCounts(mutes []v1.Mute) {
	for i := range mutes {
		if count, ok := r.MutedCounts[mutes[i].ID]; ok {
			mutes[i].HeldBack = &count
		}
	}
}
