package health

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

const (
	// fewHeld is how many alerts a Filter may hold back, without one that passes, before that is a finding.
	fewHeld = 20
	// takenUp is how long pipelines may take to start with changed settings.
	takenUp = 2 * time.Minute
)

// FlagNewFilter is raised for a pipeline from a change of its Filter, Groups or Computers until an alert has passed them.
const FlagNewFilter = poller.FlagPrefix + "new-filter"

// filterUse says since when the Filter is in use, and which kept version has another one.
type filterUse struct {
	version uint64 // of the settings in use
	text    string // of all selections; empty: everything is sent
	cfg     *settings.Cluster
	since   time.Time
	before  uint64 // 0: none is kept
}

// of is what selects alerts for one pipeline.
func (u filterUse) of(pipeline string) string {
	for _, d := range u.cfg.Pipelines() {
		if d.Pipeline() == pipeline {
			return d.Selection()
		}
	}
	return ""
}

// selections are those of all destinations as one text, empty if all are.
func selections(cfg *settings.Cluster) string {
	var all []string
	for _, d := range cfg.Pipelines() {
		if s := d.Selection(); s != "" {
			all = append(all, d.Pipeline()+": "+s)
		}
	}
	return strings.Join(all, "\n")
}

// filterInUse reads the kept settings once for each version.
func (m *Monitor) filterInUse(dir string, cfg *settings.Cluster, st *state.State) filterUse {
	version := st.ConfigNumber()
	if cfg == nil {
		return filterUse{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.filter.version == version && m.filter.cfg == cfg { // another text under the same number comes with another cfg
		return m.filter
	}
	all := st.ConfigHistory()
	if len(all) == 0 {
		return filterUse{}
	}
	use := filterUse{version: all[0].Version, text: selections(cfg), cfg: cfg}
	use.since, use.before = since(all, func(c state.ConfigVersion) bool {
		old, _ := settings.ParseCluster(settings.InUse, c.Text, settings.Options{Dir: dir})
		return old != nil && selections(old) == use.text
	})
	m.filter = use
	return use
}

// since returns the time of the first version in a row that is like the newest one, and the version before that; 0: none.
func since(newestFirst []state.ConfigVersion, same func(state.ConfigVersion) bool) (at time.Time, before uint64) {
	for _, c := range newestFirst {
		if !at.IsZero() && !same(c) {
			return at, c.Version
		}
		at = c.At
	}
	return at, 0
}

// filtered adds up the counts of one Filter for a pipeline, which starts again with each term and each change that affects it.
type filtered struct {
	text  string // of the Filter
	run   time.Time
	until v1.Filtered // when the present pipeline began
	now   v1.Filtered
	// uncounted: the destination had accepted alerts before this node began to count, for example before a restart.
	uncounted bool
}

// count takes what the present pipeline has counted. Each new pipeline counts the alerts that are held back again, and not those
// that have passed.
func (f *filtered) count(text string, c poller.Filter) v1.Filtered {
	if f.text != text || f.now.Since.IsZero() {
		*f = filtered{text: text, now: v1.Filtered{Since: c.Since}}
	}
	if !f.run.Equal(c.Since) {
		f.run, f.until = c.Since, f.now
	}
	f.now.Passed, f.now.Held = f.until.Passed+c.Passed, max(f.until.Held, c.Held)
	return f.now
}

// countFiltered puts these numbers into the status of a leader, and remembers those of another leader.
func (m *Monitor) countFiltered(s *v1.Status, use filterUse, pipes []poller.Status) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.filters == nil {
		m.filters = map[string]*filtered{}
	}
	for i := range s.Pipelines {
		p := &s.Pipelines[i]
		f := m.filters[p.Name]
		if f == nil {
			f = &filtered{}
			m.filters[p.Name] = f
		}
		if use.text == "" {
			continue
		}
		text := use.of(p.Name)
		if !p.Filter.Since.IsZero() { // from the leader
			*f = filtered{text: text, now: p.Filter, uncounted: p.Sent > 0}
		}
		for _, running := range pipes {
			if running.Name == p.Name && text != "" {
				begins := f.text != text || f.now.Since.IsZero()
				if p.Filter = f.count(text, running.Filter); begins {
					f.uncounted = p.Sent > 0
				}
			}
		}
	}
}

// filterFinding is for a Filter that lets nothing through: everything else works then, and nobody would notice. The counts begin again
// after a restart, when a reconcile shows only the alerts that are filtered out. So earlier deliveries count as passed, unless the Filter
// has changed since. m.mu is held.
func (m *Monitor) filterFinding(s *v1.Status, use filterUse, st *state.State) []finding {
	if use.text == "" {
		return nil
	}
	counts := map[string]v1.Filtered{} // by Filter: several destinations may share one
	name := map[string]string{}
	for _, p := range s.Pipelines {
		if p.OfEvents() { // to want none is nothing unusual
			continue
		}
		text := use.of(p.Name)
		all, known := counts[text]
		all.Passed, all.Held = all.Passed+p.Filter.Passed, max(all.Held, p.Filter.Held)
		if f := m.filters[p.Name]; f != nil && f.uncounted && !st.Raised(p.Name, FlagNewFilter) {
			all.Passed++
		}
		if !known || p.Filter.Since.Before(all.Since) {
			all.Since = p.Filter.Since
		}
		counts[text], name[text] = all, destinationOf(p.Name)
	}
	var out []finding
	for _, text := range slices.Sorted(maps.Keys(counts)) {
		all, destination := counts[text], ""
		if text == "" || all.Passed > 0 || all.Held < fewHeld {
			continue
		}
		if len(counts) > 1 {
			destination = name[text]
		}
		out = append(out, use.finding(destination, all))
	}
	return out
}

// finding is that this Filter has let nothing through. destination is empty if all have the same Filter.
func (u filterUse) finding(destination string, all v1.Filtered) finding {
	with := wording.Facts{Count: all.Held, Time: clockTime(all.Since), Version: u.before, More: u.before+1 < u.version}
	if all.Since.Sub(u.since) < takenUp {
		with.Fresh, with.Time = true, clockTime(u.since)
	}
	f := degraded(Key{AreaOther, alert.CauseAllFiltered, destination}, with)
	f.since, f.facts = all.Since, []any{"held", all.Held, "since", all.Since.UTC().Format(time.RFC3339)}
	return f
}

// heldLog writes now and then how many alerts the Filter holds back.
type heldLog struct {
	at   time.Time
	held int
}

// heldAgain is how often, if the number has changed.
const heldAgain = time.Hour

func (l *heldLog) note(now time.Time, log hclog.Logger, pipelines []v1.Pipeline) {
	var most v1.Filtered
	for _, p := range pipelines {
		if p.Filter.Held > most.Held && !p.OfEvents() {
			most = p.Filter
		}
	}
	if most.Held == l.held || most.Held == 0 || now.Sub(most.Since) < time.Minute || now.Sub(l.at) < heldAgain {
		return
	}
	l.at, l.held = now, most.Held
	log.Info("alerts were filtered out", "held", most.Held, "passed", most.Passed, "since", most.Since.UTC().Format(time.RFC3339))
}
