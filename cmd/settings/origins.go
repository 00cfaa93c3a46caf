package settings

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster/state"
)

// Origin is the stored pipeline whose cursor and sent alerts a destination continues with.
type Origin struct {
	Pipeline     string
	Destination  Destination // as last configured; has only Name and Stream if LastSettings is nil
	LastSettings *Cluster    // the last settings with the destination; nil if they are no longer kept
	RemovedAt    time.Time   // zero unless an earlier change removed the destination
	removedIn    uint64      // the version that removed it; 0 if none or unknown
}

// Origins says which stored pipeline each destination continues. Both maps are keyed by the name of
// the destination's own pipeline.
type Origins struct {
	// ByPipeline has no entry for a new destination.
	ByPipeline map[string]Origin
	// Displaced holds new names for the removed pipelines whose name now belongs to another
	// destination.
	Displaced map[string]string
}

// displacedSeparator separates a displaced pipeline's name from the version that removed it. It
// cannot occur in a destination's name.
const displacedSeparator = "~"

func displacedName(pipeline string, version uint64) string {
	return fmt.Sprint(pipeline, displacedSeparator, version)
}

// Origins decides which stored pipeline each destination of the newest version continues. After the
// pipelines have been renamed accordingly, a second call requires no further changes, so a new
// leader can finish what another leader began.
func (h History) Origins(stored []state.PipelineInfo) Origins {
	origins := Origins{ByPipeline: map[string]Origin{}, Displaced: map[string]string{}}
	if len(h) == 0 {
		return origins
	}

	var unmatched []Destination
	previous := h.settingsAt(1).pipelinesByName()
	for _, d := range h[0].Settings().Pipelines() {
		p := findStored(stored, d.Pipeline())
		// A pipeline that has neither a cursor nor sent alerts may exist only because a rejoined
		// node has handed over other data for it. Its destination may still continue another
		// pipeline.
		hasData := p.Started || p.Remembered > 0
		isEstablished := !h.isRemoved(p) && hasData
		if before, had := previous[p.Name]; had && !h.isRemoved(p) {
			origins.ByPipeline[p.Name] = Origin{Pipeline: p.Name, Destination: before, LastSettings: h.settingsAt(1)}
		} else if isEstablished {
			origins.ByPipeline[p.Name] = Origin{Pipeline: p.Name, Destination: d, LastSettings: h.settingsAt(0)}
		}
		if !isEstablished {
			unmatched = append(unmatched, d)
		}
	}
	if len(unmatched) == 0 {
		return origins
	}

	removed := h.removedPipelines(stored)
	candidates := slices.DeleteFunc(slices.Clone(removed), func(r Origin) bool {
		return h.isRecreated(findStored(stored, r.Pipeline), r.removedIn)
	})
	h.matchRemoved(unmatched, candidates, origins.ByPipeline)

	for _, r := range removed {
		if _, reused := h.settingsAt(0).pipeline(r.Pipeline); !reused ||
			origins.ByPipeline[r.Pipeline].Pipeline == r.Pipeline {
			continue
		}
		name := displacedName(r.Pipeline, r.removedIn)
		if r.removedIn == 0 || slices.ContainsFunc(removed, func(other Origin) bool { return other.Pipeline == name }) {
			name = displacedName(r.Pipeline, h[0].Number) // this version removed no such pipeline, so nothing will continue it
		}
		origins.Displaced[r.Pipeline] = name
	}
	return origins
}

// isRecreated reports whether a removed pipeline exists only because a command for its name arrived
// after a rename. Such a pipeline has no cursor, and must not compete with the renamed pipeline.
func (h History) isRecreated(p state.PipelineInfo, removedIn uint64) bool {
	if p.Started || p.Accepted > 0 {
		return false
	}
	name, _, _ := strings.Cut(p.Name, displacedSeparator)
	renames, _ := h[1:].Lineage()
	return slices.ContainsFunc(renames, func(r Rename) bool { return r.From == name && r.SettingsVersion == removedIn })
}

// matchRemoved pairs the destinations in appeared with the pipelines in removed, which is sorted
// newest first, and stores the pairs in into. Each rule is tried on all destinations before the
// next rule.
func (h History) matchRemoved(appeared []Destination, removed []Origin, into map[string]Origin) {
	sameReceiver := func(d Destination, r Origin) bool {
		return d.Stream == r.Destination.Stream && d.SameReceiver(r.Destination)
	}
	renamed := func(d Destination, r Origin) bool {
		return d.Stream == r.Destination.Stream && slices.Contains(linkedNames(d, h[1:]), r.Destination.Name)
	}
	byName := func(d Destination, r Origin) bool {
		sameName := d.Name == r.Destination.Name || renamed(d, r)
		return sameName && sameReceiver(d, r)
	}
	// This rule also matches the rollback of a rename. The address may change with the name.
	byPreviousName := func(d Destination, r Origin) bool {
		mayBeRename := d.PreviousName != "" || r.removedIn == h[0].Number
		return mayBeRename && !strings.Contains(r.Pipeline, displacedSeparator) && renamed(d, r)
	}
	previous := h.settingsAt(1).pipelinesByName()
	// A destination that the previous version also has is listed in appeared until its first poll.
	// It does not compete with an added destination.
	competes := func(other, d Destination) bool {
		_, otherStays := previous[other.Pipeline()]
		_, stays := previous[d.Pipeline()]
		mayCompete := stays || !otherStays
		return other.Name != d.Name && mayCompete
	}
	byReceiver := func(d Destination, r Origin) bool {
		return sameReceiver(d, r) &&
			!slices.ContainsFunc(removed, func(other Origin) bool {
				return other.Pipeline != r.Pipeline && sameReceiver(d, other)
			}) &&
			!slices.ContainsFunc(appeared, func(other Destination) bool { return competes(other, d) && sameReceiver(other, r) })
	}

	for _, rule := range []func(Destination, Origin) bool{byName, byPreviousName, byReceiver} {
		var unmatched []Destination
		for _, d := range appeared {
			if i := slices.IndexFunc(removed, func(r Origin) bool { return rule(d, r) }); i >= 0 {
				into[d.Pipeline()] = removed[i]
				removed = slices.Delete(removed, i, i+1)
			} else {
				unmatched = append(unmatched, d)
			}
		}
		appeared = unmatched
	}
}

func findStored(stored []state.PipelineInfo, name string) state.PipelineInfo {
	if i := slices.IndexFunc(stored, func(p state.PipelineInfo) bool { return p.Name == name }); i >= 0 {
		return stored[i]
	}
	return state.PipelineInfo{Name: name}
}

// isRemoved reports whether a change of the settings has removed the pipeline. It is false for a
// pipeline that a rejoining node handed over before the settings that name it arrived.
func (h History) isRemoved(p state.PipelineInfo) bool {
	if p.RemovedAt.IsZero() {
		return false
	}
	return !p.RemovedAt.After(h[0].At) || h.originOfRemoved(p).LastSettings != nil
}

// removedPipelines returns the stored pipelines that some version has removed, most recently
// removed first.
func (h History) removedPipelines(stored []state.PipelineInfo) (all []Origin) {
	configured := h.settingsAt(0).pipelinesByName()
	for _, p := range stored {
		if _, inSettings := configured[p.Name]; !inSettings || h.isRemoved(p) {
			all = append(all, h.originOfRemoved(p))
		}
	}
	slices.SortStableFunc(all, func(a, b Origin) int { return cmp.Compare(b.removedIn, a.removedIn) })
	return all
}

// originOfRemoved finds the destination that a removed pipeline belonged to. If no kept version has
// that destination, its receiver is unknown, so an entry that is added again counts as a new
// destination.
func (h History) originOfRemoved(p state.PipelineInfo) Origin {
	name, _, displaced := strings.Cut(p.Name, displacedSeparator)
	for i, v := range h {
		d, had := h.settingsAt(i + 1).pipeline(name)
		_, has := h.settingsAt(i).pipeline(name)
		matchesVersion := !displaced || p.Name == displacedName(name, v.Number)
		if had && !has && matchesVersion {
			o := Origin{Pipeline: p.Name, Destination: d, LastSettings: h.settingsAt(i + 1), removedIn: v.Number}
			if i > 0 {
				o.RemovedAt = v.At
			}
			return o
		}
	}

	d := Destination{Name: strings.TrimPrefix(name, StreamAlerts+"/")}
	if destination, isEvents := strings.CutPrefix(name, StreamEvents+"/"); isEvents {
		d = Destination{Name: destination, Stream: StreamEvents}
	}
	return Origin{Pipeline: p.Name, Destination: d, RemovedAt: p.RemovedAt}
}

// OriginsOf returns the Origins for a change from c to next, ignoring pipelines that were removed
// earlier.
func (c *Cluster) OriginsOf(next *Cluster) Origins {
	var stored []state.PipelineInfo
	for _, d := range c.Pipelines() {
		stored = append(stored, state.PipelineInfo{Name: d.Pipeline(), Started: true})
	}
	return History{}.With(c).With(next).Origins(stored)
}

// Notes describes which destinations of next are new or continue another pipeline, and which
// destinations of inUse are removed.
func (o Origins) Notes(inUse, next *Cluster) (notes []string) {
	addNote := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
	continued := map[string]bool{}
	for _, d := range next.AlertPipelines() {
		from, known := o.ByPipeline[d.Pipeline()]
		_, stays := inUse.pipeline(d.Pipeline())
		continued[from.Pipeline] = true
		continued[d.Pipeline()] = true
		switch {
		case stays: // its origin differs only while a request from before an earlier change is still finishing
		case !known:
			addNote("destination %s is new and starts with %s", d.Name, next.describeFirstStart(d))
		case !from.RemovedAt.IsZero():
			addNote("destination %s continues from the cursor of %s, which was removed at %s, and gets the changes and closes since then",
				d.Name, from.Destination.Name, from.RemovedAt.UTC().Format("2006-01-02 15:04 UTC"))
		case from.Pipeline != d.Pipeline():
			addNote("destination %s continues from the cursor of %s", d.Name, from.Destination.Name)
		}
	}

	for _, d := range inUse.AlertPipelines() {
		if !continued[d.Pipeline()] {
			addNote("destination %s no longer receives alerts, and its open alerts stay open there; its cursor is kept for 7 days. "+
				"If you are renaming it, give this name in PreviousName", d.Name)
		}
	}
	return notes
}
