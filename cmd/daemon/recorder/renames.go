package recorder

import (
	"slices"
	"sync"

	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/recorder/trace"
	"scomconnector/cmd/settings"
)

// renames finds renamed destinations in the kept versions of the settings. The zero value is ready.
type renames struct {
	mu sync.Mutex // guards parsed
	// parsed are the pipelines of each text, by its sum: parsing compiles every expression.
	parsed map[uint64][]pipelineNames
}

// pipelineNames are a pipeline's name and, if it has one, its previous name.
type pipelineNames struct{ name, previous string }

// in lists the renames, oldest first. A rollback of a rename is one, too.
func (r *renames) in(history []state.ConfigVersion, dir string) []trace.Rename {
	r.mu.Lock()
	defer r.mu.Unlock()
	parsed := map[uint64][]pipelineNames{}
	var all []trace.Rename
	var before []pipelineNames
	has := func(list []pipelineNames, name string) bool {
		return slices.ContainsFunc(list, func(p pipelineNames) bool { return p.name == name })
	}
	for _, c := range slices.Backward(history) {
		sum := c.Sum()
		now, known := r.parsed[sum]
		if !known {
			now = pipelinesIn(c.Text, dir)
		}
		if parsed[sum] = now; now == nil {
			continue
		}
		for _, p := range now {
			if p.previous != "" && !has(before, p.name) {
				all = append(all, trace.Rename{From: p.previous, To: p.name, Settings: c.Version})
			}
		}
		for _, p := range before {
			if !has(now, p.name) && has(now, p.previous) {
				all = append(all, trace.Rename{From: p.name, To: p.previous, Settings: c.Version})
			}
		}
		before = now
	}
	r.parsed = parsed
	return all
}

// pipelinesIn is nil for settings that this node cannot read.
func pipelinesIn(text []byte, dir string) []pipelineNames {
	cfg, faults := settings.ParseCluster(settings.InUse, text, settings.Options{Dir: dir})
	if faults.Err() != nil {
		return nil
	}
	var all []pipelineNames
	for _, d := range cfg.Pipelines() {
		p := pipelineNames{name: d.Pipeline()}
		if d.PreviousName != "" {
			p.previous = settings.Destination{Name: d.PreviousName, Stream: d.Stream}.Pipeline()
		}
		all = append(all, p)
	}
	return all
}
