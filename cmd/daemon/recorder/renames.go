package recorder

import (
	"slices"
	"sync"

	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/recorder/trace"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
)

// renames finds renamed and added destinations in the kept versions of the settings. The zero value is ready.
type renames struct {
	mu sync.Mutex // guards parsed
	// parsed are the pipelines of each text, by its sum: parsing compiles every expression.
	parsed map[uint64][]pipelineNames
}

// pipelineNames are a pipeline's name and, if it has one, its previous name.
type pipelineNames struct{ name, previous string }

// in lists the renames, oldest first. A rollback of a rename is one, too. added is when each pipeline first appeared, under any name;
// zero if that may have been in a version that is not kept or cannot be read.
func (r *renames) in(history []state.ConfigVersion, dir string) (all []trace.Rename, added map[string]alert.Millis) {
	r.mu.Lock()
	defer r.mu.Unlock()
	parsed := map[uint64][]pipelineNames{}
	added = map[string]alert.Millis{}
	var lastRead uint64 // the version of before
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
			if _, seen := added[p.name]; !seen {
				if added[p.name] = 0; c.Version == lastRead+1 {
					added[p.name] = alert.MillisOf(c.At)
				}
			}
			if p.previous != "" && !has(before, p.name) {
				all = append(all, trace.Rename{From: p.previous, To: p.name, Settings: c.Version})
			}
		}
		for _, p := range before {
			if !has(now, p.name) && has(now, p.previous) {
				all = append(all, trace.Rename{From: p.name, To: p.previous, Settings: c.Version})
			}
		}
		before, lastRead = now, c.Version
	}
	for _, rename := range all {
		added[rename.To] = min(added[rename.To], added[rename.From])
	}
	r.parsed = parsed
	return all, added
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
