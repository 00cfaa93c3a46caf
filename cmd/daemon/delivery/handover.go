package delivery

import (
	"slices"
	"sync"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/publisher/normalise"
)

// A new pager skips the alerts that are older than it, and a catch-all leaves an alert to the team
// that was sent it. So an alert that moves to such a pager keeps its reminders at the previous one.
// An alert that no other pager selects has not moved: the operator wants to be rid of it.

// maxSCOMClockLead is how far an alert's TimeAdded may be ahead of the dates of the settings.
const maxSCOMClockLead = time.Hour

// Handovers implements decide.Handovers for one pager, and for one version of the settings. It is
// safe for concurrent use.
type Handovers struct {
	state  *state.State
	others []otherPager
	own    []pastSelection // newest first
}

// otherPager is a pager to which alerts may move.
type otherPager struct {
	pipelineLedger
	groups  []string
	reminds bool
	selects func(*alert.Alert) bool // by all of its selection but Groups
}

// pastSelection is the pager's Filter and Computers in one version of the settings.
type pastSelection struct {
	replacedAt time.Time // zero for the newest version
	selects    func(*alert.Alert) bool
}

// NewHandovers returns the Handovers of d, which is a destination in the newest version of history.
func NewHandovers(st *state.State, history settings.History, d settings.Destination, group string) *Handovers {
	h := &Handovers{state: st}
	cfg := history[0].Settings()
	origins := history.Origins(st.Pipelines())
	for _, other := range cfg.AlertPipelines() {
		if other.Pipeline() == d.Pipeline() || !other.LifeCycle().IsPager() {
			continue
		}
		h.others = append(h.others, otherPager{
			pipelineLedger: newPipelineLedger(cfg, other, origins),
			groups:         other.Groups,
			reminds:        cfg.SendPolicy(other).Remind > 0,
			selects: lazySelection(normalise.Config{
				ManagementGroup: group,
				Filter:          other.Filter,
				GlobalFilter:    other.GlobalFilter,
				Computers:       other.Computers,
				Unless:          other.TeamSelections(),
			}),
		})
	}
	if len(h.others) == 0 {
		return h
	}

	names := append(history.OtherNames(d.Pipeline()), d.Pipeline())
	var replacedAt time.Time
	for _, version := range history {
		for _, past := range version.Settings().AlertPipelines() {
			if slices.Contains(names, past.Pipeline()) {
				selects := lazySelection(normalise.Config{ManagementGroup: group, Filter: past.Filter, Computers: past.Computers})
				h.own = append(h.own, pastSelection{replacedAt: replacedAt, selects: selects})
			}
		}
		replacedAt = version.At
	}
	if history[len(history)-1].Number > 1 { // a version that is not kept may have selected any alert
		h.own = append(h.own, pastSelection{replacedAt: replacedAt, selects: func(*alert.Alert) bool { return true }})
	}
	return h
}

// lazySelection compiles a selection at its first use, because few pagers ever lose an alert.
func lazySelection(cfg normalise.Config) func(*alert.Alert) bool {
	compile := sync.OnceValues(func() (*normalise.Normaliser, error) { return normalise.Compile(cfg) })
	return func(a *alert.Alert) bool {
		selection, err := compile()
		return err != nil || selection.Wants(a)
	}
}

// AwaitsHandover reports whether the alert has moved to a pager that does not have it yet. It is false
// once any other pager has the alert and reminds people of it.
func (h *Handovers) AwaitsHandover(a *alert.Alert) bool {
	if !h.wasSelected(a) {
		return false
	}
	hasMoved := false
	for _, other := range h.others {
		entry := other.entry(h.state, a.ID)
		// Only a pager's own pipeline reads its groups, and it has an entry of each alert that it skips.
		mayBeInGroups := a.Groups.IsSelectedBy(other.groups) || entry != ledger.Entry{}
		if !mayBeInGroups || !other.selects(a) {
			continue
		}
		isHeld := entry.Baseline.HeldBy != 0 && entry.Baseline.HeldBy != ledger.EndedWhileHeld
		hasAlert := isHeld || other.lifeCycle.IsOpen(entry.Last)
		if hasAlert && other.reminds {
			return false
		}
		hasMoved = hasMoved || !hasAlert
	}
	return hasMoved
}

// wasSelected reports whether some settings in the alert's lifetime select it for this pager, as it
// is now. Otherwise the alert has changed and not its team, as after a fall in severity.
func (h *Handovers) wasSelected(a *alert.Alert) bool {
	return slices.ContainsFunc(h.own, func(past pastSelection) bool {
		predatesAlert := !past.replacedAt.IsZero() && a.TimeAdded.Sub(past.replacedAt) > maxSCOMClockLead
		return !predatesAlert && past.selects(a)
	})
}

// currentHandovers returns a function that gives a pipeline's Handovers for the newest settings. The
// pipeline keeps running when other pagers are added or changed.
func (r *Runner) currentHandovers(d settings.Destination) func() *Handovers {
	var (
		mu      sync.Mutex
		version uint64
		current *Handovers
	)
	return func() *Handovers {
		mu.Lock()
		defer mu.Unlock()
		if current == nil || version != r.state.ConfigVersionNumber() {
			history := r.Settings.History()
			version = history[0].Number
			current = NewHandovers(r.state, history, d, r.state.ManagementGroup())
		}
		return current
	}
}
