package settings

import (
	"maps"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/lists"
)

// Version is one version of the settings.
type Version struct {
	Number uint64
	Author string
	At     time.Time
	// Settings returns the parsed settings. It parses on the first call, because parsing compiles
	// every expression. Faults are ignored; names and addresses are available in spite of them.
	Settings func() *Cluster
}

// History lists the versions of the settings that a cluster keeps, newest first.
type History []Version

// HistoryOf converts stored versions into a History. dir is the folder of node.json.
func HistoryOf(stored []state.ConfigVersion, dir string) (h History) {
	for _, c := range stored {
		h = append(h, Version{
			Number: c.Version,
			Author: c.Author,
			At:     c.At,
			Settings: sync.OnceValue(func() *Cluster {
				cfg, _ := ParseCluster(InUseName, c.Text, Options{Dir: dir})
				return cfg
			}),
		})
	}
	return h
}

// With returns the history as it would be after next came into use.
func (h History) With(next *Cluster) History {
	v := Version{Number: 1, At: time.Now(), Settings: func() *Cluster { return next }}
	if len(h) > 0 {
		v.Number = h[0].Number + 1
	}
	return append(History{v}, h[:min(len(h), state.MaxConfigVersions-1)]...)
}

// Settings returns the parsed settings of each version.
func (h History) Settings() []*Cluster {
	return lists.Map(h, func(v Version) *Cluster { return v.Settings() })
}

// UpTo returns the history without the versions that are newer than the given version.
func (h History) UpTo(version uint64) History {
	return slices.DeleteFunc(slices.Clone(h), func(v Version) bool { return v.Number > version })
}

// settingsAt returns the settings of i changes ago, or empty settings if that version is not kept.
func (h History) settingsAt(i int) *Cluster {
	if i >= len(h) {
		return &Cluster{}
	}
	return h[i].Settings()
}

// Rename records that a version of the settings gave a pipeline another name.
type Rename struct {
	From, To        string
	SettingsVersion uint64
}

// Lineage replays how the leaders applied each version, and returns the renames, oldest first.
// added maps each pipeline to the version in which it first appeared, under any name. That
// version's Number is 0 if it is no longer kept.
func (h History) Lineage() (renames []Rename, added map[string]Version) {
	added = map[string]Version{}
	var stored []state.PipelineInfo
	for i, version := range slices.Backward(h) {
		stored = slices.DeleteFunc(stored, func(p state.PipelineInfo) bool {
			return !p.RemovedAt.IsZero() && version.At.Sub(p.RemovedAt) > state.RemovedPipelineRetention
		})
		rename := func(from, to string) {
			stored[slices.IndexFunc(stored, func(p state.PipelineInfo) bool { return p.Name == from })].Name = to
			renames = append(renames, Rename{From: from, To: to, SettingsVersion: version.Number})
			added[to] = added[from]
		}

		displaced := h[i:].Origins(stored).Displaced
		for _, name := range slices.Sorted(maps.Keys(displaced)) {
			rename(name, displaced[name])
		}

		origins := h[i:].Origins(stored)
		for _, d := range version.Settings().Pipelines() {
			from, known := origins.ByPipeline[d.Pipeline()]
			if !known {
				stored = append(stored, state.PipelineInfo{Name: d.Pipeline(), Started: true})
			}
			switch {
			case known && from.Pipeline != d.Pipeline():
				rename(from.Pipeline, d.Pipeline())
			case known:
			case i < len(h)-1 || version.Number == 1:
				added[d.Pipeline()] = version
			case d.PreviousName != "":
				renames = append(renames, Rename{
					From:            Destination{Name: d.PreviousName, Stream: d.Stream}.Pipeline(),
					To:              d.Pipeline(),
					SettingsVersion: version.Number,
				})
			}
		}

		configured := version.Settings().pipelinesByName()
		for j, p := range stored {
			if _, inSettings := configured[p.Name]; inSettings {
				stored[j].RemovedAt = time.Time{}
			} else if p.RemovedAt.IsZero() {
				stored[j].RemovedAt = version.At
			}
		}
	}
	return renames, added
}

// OtherNames returns the names that a pipeline has in other versions: first the earlier names, then
// the later names, each nearest first.
func (h History) OtherNames(pipeline string) (names []string) {
	renames, _ := h.Lineage()
	earlier := pipeline
	later := pipeline
	for _, r := range slices.Backward(renames) {
		if r.To == earlier {
			earlier = r.From
			names = append(names, r.From)
		}
	}
	for _, r := range renames {
		if r.From == later {
			later = r.To
			names = append(names, r.To)
		}
	}
	return names
}
