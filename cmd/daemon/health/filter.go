package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
)

// minFilteredToWarn is how many alerts a Filter must exclude, without passing any, to cause a
// warning.
const minFilteredToWarn = 20

// filterTexts holds the text of each pipeline's selection, by pipeline. It omits the pipelines that
// are sent everything.
type filterTexts map[string]string

func filterTextsOf(cfg *settings.Cluster) filterTexts {
	if cfg == nil {
		return nil
	}
	all := filterTexts{}
	for _, d := range cfg.Pipelines() {
		if s := d.SelectionText(); s != "" {
			all[d.Pipeline()] = s
		}
	}
	return all
}

// filterTotals adds up a Filter's counts across restarts of its pipeline. A pipeline restarts with
// each term, and with each change of the settings that affects it.
type filterTotals struct {
	text     string      // of the Filter
	runSince time.Time   // when the current pipeline began counting
	earlier  v1.Filtered // totals when the current pipeline began
	current  v1.Filtered
}

// update adds the counts of the current pipeline, and returns the totals. A new pipeline counts the
// excluded alerts again, but not the alerts that have passed.
func (f *filterTotals) update(text string, c pipeline.FilterCounts) v1.Filtered {
	if f.text != text || f.current.Since.IsZero() {
		*f = filterTotals{text: text, current: v1.Filtered{Since: c.Since}}
	}
	if !f.runSince.Equal(c.Since) {
		f.runSince = c.Since
		f.earlier = f.current
	}
	f.current.Passed = f.earlier.Passed + c.Passed
	f.current.Held = max(f.earlier.Held, c.Filtered)
	return f.current
}

// updateFilterTotals sets the Filter counts in a leader's status. On another node it stores the
// leader's counts, to continue them after a failover.
func (m *Monitor) updateFilterTotals(s *v1.Status, selected filterTexts, pipes []pipeline.Status) {
	m.mu.Lock()
	defer m.mu.Unlock()

	before := m.filters
	m.filters = map[string]*filterTotals{}
	for i := range s.Pipelines {
		p := &s.Pipelines[i]
		text := selected[p.Name]
		f := cmp.Or(before[p.Name], &filterTotals{})
		if text == "" {
			continue
		}
		m.filters[p.Name] = f
		if !p.Filter.Since.IsZero() { // from the leader
			*f = filterTotals{text: text, current: p.Filter}
		}
		for _, running := range pipes {
			if running.Name == p.Name {
				p.Filter = f.update(text, running.Filter)
			}
		}
	}
}

// filterWarnings warns of each Filter that has excluded many alerts, and passed none, since
// counting began. That is not a fault, because a team may have no alerts. A catch-all is meant to
// have none, so it causes no warning. cfg may be nil.
func filterWarnings(pipelines []v1.Pipeline, cfg *settings.Cluster) (all []string) {
	for _, p := range pipelines {
		passesNothing := p.Filter.Passed == 0 && p.Filter.Held >= minFilteredToWarn
		if passesNothing && !p.OfEvents() && !isCatchAll(cfg, p.Destination()) { // excluding all events is common
			all = append(all, wording.AllFiltered.Fill(wording.Facts{
				Subject: p.Destination(),
				Count:   p.Filter.Held,
				Time:    clockTime(p.Filter.Since),
			}))
		}
	}
	return all
}

func isCatchAll(cfg *settings.Cluster, name string) bool {
	return cfg != nil && slices.ContainsFunc(cfg.Destinations, func(e settings.DestinationEntry) bool {
		return e.Name == name && len(e.Unless) > 0
	})
}

// filterLogger periodically logs how many alerts a Filter excludes.
type filterLogger struct {
	loggedAt    time.Time
	loggedCount int
}

// filteredLogInterval is the minimum time between two lines of a filterLogger.
const filteredLogInterval = time.Hour

func (l *filterLogger) observe(now time.Time, log hclog.Logger, pipelines []v1.Pipeline) {
	var highest v1.Filtered
	for _, p := range pipelines {
		if p.Filter.Held > highest.Held && !p.OfEvents() {
			highest = p.Filter
		}
	}

	if highest.Held == l.loggedCount || highest.Held == 0 || now.Sub(highest.Since) < time.Minute ||
		now.Sub(l.loggedAt) < filteredLogInterval {
		return
	}
	l.loggedAt = now
	l.loggedCount = highest.Held
	log.Info("alerts were filtered out",
		"filtered", highest.Held, "passed", highest.Passed, "since", highest.Since.UTC().Format(time.RFC3339))
}
