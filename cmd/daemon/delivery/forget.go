package delivery

import (
	"context"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/retry"
)

// wanted names the pipelines of the feed, and those that they continue after a rename or its rollback.
// What else the state has is forgotten some time after it was last named.
func (r *Runner) wanted(f *feed) state.SetPipelines {
	op := state.SetPipelines{At: time.Now().UTC(), Carry: map[string]string{}}
	for _, l := range f.lines {
		op.Names = append(op.Names, l.name)
	}
	earlier := sync.OnceValue(r.Settings.Earlier) // most terms need none
	for _, l := range f.lines {
		if hasPosition(r.state, l.name) {
			continue
		}
		for _, name := range settings.OtherNames(l.destination, earlier()) {
			previous := settings.Destination{Name: name, Stream: l.destination.Stream}.Pipeline()
			if _, known := r.state.Pipeline(previous); !known || slices.Contains(op.Names, previous) {
				continue
			}
			if op.Carry[l.name] = previous; hasPosition(r.state, previous) {
				break
			}
		}
	}
	return op
}

// OtherNames are the names that a pipeline has in other versions of the settings; see raftnode.Config.
func OtherNames(history []state.ConfigVersion, pipeline string) (names []string) {
	var versions []*settings.Cluster
	for _, c := range history {
		cfg, _ := settings.ParseCluster(settings.InUse, c.Text, settings.Options{}) // faults do not hide the names
		versions = append(versions, cfg)
	}
	for _, cfg := range versions {
		for _, d := range cfg.Pipelines() {
			if d.Pipeline() != pipeline {
				continue
			}
			for _, name := range settings.OtherNames(d, versions) {
				names = append(names, settings.Destination{Name: name, Stream: d.Stream}.Pipeline())
			}
			return names
		}
	}
	return nil
}

// hasPosition is false for a pipeline that is not there, or has only what a node that rejoined has handed over.
func hasPosition(st *state.State, pipeline string) bool {
	p, _ := st.Pipeline(pipeline)
	return p.Started || p.Remembered > 0
}

// forgetEvery is how often a leader looks for pipelines that can be forgotten.
const forgetEvery = 10 * time.Minute

// forget has the cluster forget removed pipelines in time, also if no term begins and no settings change for weeks.
func (r *Runner) forget(ctx context.Context, term cluster.Term, f *feed) {
	for range retry.Every(ctx, forgetEvery) {
		for _, p := range r.state.Pipelines() {
			if p.RemovedAt.IsZero() || time.Since(p.RemovedAt) < state.KeepRemoved {
				continue
			}
			if _, err := term.Propose(ctx, r.wanted(f)); err != nil {
				r.Log.Debug("a removed pipeline is not forgotten yet", "pipeline", p.Name, "error", err)
			}
			break
		}
	}
}
