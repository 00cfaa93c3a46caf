package health

import (
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
)

// setOpenCounts sets the number of open alerts, including parked alerts, in each pipeline of alerts.
// It uses the replicated state, so it needs no leader.
func setOpenCounts(pipelines []v1.Pipeline, st *state.State, cfg *settings.Cluster) {
	if cfg == nil {
		return
	}
	for _, d := range cfg.Pipelines() {
		name := d.Pipeline()
		i := slices.IndexFunc(pipelines, func(p v1.Pipeline) bool { return p.Name == name })
		if i >= 0 && !pipelines[i].OfEvents() {
			pipelines[i].Open = new(st.CountOpen(name, d.LifeCycle().FirstEndState()))
		}
	}
}
