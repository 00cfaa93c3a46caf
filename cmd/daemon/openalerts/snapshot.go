// Package openalerts lists the open alerts on the leader, with who was told of each. It joins the mirror's
// cache with the pipelines' entries in a snapshot (snapshot.go), which all viewers share. list.go filters
// and groups that, and detail.go describes one alert.
//
// It evaluates no Filter. So its cost grows with the alerts and the entries, and not with their product.
package openalerts

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/ledger"
	"scomconnector/poller/mirror"
	"scomconnector/poller/pipeline"
)

// A snapshot is shared for minSnapshotAge, plus snapshotCostFactor times as long as it took to build. So
// open pages cost at most 3 % of a core.
const (
	minSnapshotAge     = 500 * time.Millisecond
	snapshotCostFactor = 33
)

// Delivery gives access to the leader's mirror and pipelines; see delivery.Runner.
type Delivery interface {
	Session() (delivery.Session, error)
	AcquirePipelines() (all []*pipeline.Pipeline, done func())
	MutedAlerts() []alert.ID
	UntoldAlerts() []alert.ID
	MuteList() []v1.Mute
	CommonMutes() *mute.Set
}

// Alerts implements api.Alerts. It is safe for concurrent use.
type Alerts struct {
	delivery Delivery
	// reads limits the queries to SCOM that viewers can cause, for alerts and articles that are not cached.
	reads *rate.Limiter

	mu     sync.Mutex // guards the fields below, and is held while a snapshot is built
	latest *snapshot  // nil once it has expired, so that an idle node keeps no rows alive
	expiry *time.Timer
}

// New returns the Alerts of a node.
func New(d Delivery) *Alerts {
	return &Alerts{delivery: d, reads: rate.NewLimiter(rate.Every(2*time.Second), 10)}
}

// snapshot holds the open alerts at one moment. It never changes.
type snapshot struct {
	session     delivery.Session
	incomplete  string
	teams       []string // the destinations, pagers first; a teamSet refers to them
	pagers      teamSet  // page for each alert that they get
	mayPage     teamSet  // also those that page by rules of their own, such as Moogsoft
	items       []*item  // the most urgent first
	byID        map[alert.ID]*item
	groups      int             // item.group is below this
	searchTexts func() []string // by item.index; made when a filter first needs them
}

// teamSet has a bit for each index of snapshot.teams. There are at most state.MaxPipelines.
type teamSet uint64

// item is one open alert.
type item struct {
	index    int
	row      *mirror.Row
	name     string
	raisedAt alert.Millis
	severity alert.Severity

	told, waiting, parked teamSet
	isMuted, isUntold     bool
	rank                  int // the index of its standing in v1.Standings
	group                 int // equal for the alerts that share a row
}

func (it *item) standing() v1.Standing { return v1.Standings[it.rank] }

// current returns a recent snapshot. It fails unless this node polls alerts.
func (a *Alerts) current() (*snapshot, error) {
	session, err := a.delivery.Session()
	if err != nil {
		return nil, err
	}
	if session.Alerts.Mirror == nil {
		return nil, errors.New("no destination gets alerts, so none are read from SCOM")
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	if a.latest != nil {
		return a.latest, nil
	}
	began := time.Now()
	s, err := a.build(session)
	if err == nil {
		a.latest = s
		a.expiry = time.AfterFunc(minSnapshotAge+snapshotCostFactor*time.Since(began), a.forget)
	}
	return s, err
}

func (a *Alerts) forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.latest != nil {
		a.expiry.Stop()
		a.latest = nil
	}
}

var coverageNotes = map[mirror.Coverage]string{
	mirror.CoversSome:     "The leader is still comparing it with SCOM, as in its first two minutes, or cannot read SCOM.",
	mirror.CoversCritical: "More alerts are open than the leader caches. Critical and newer ones are preferred.",
}

func (a *Alerts) build(session delivery.Session) (*snapshot, error) {
	cfg, err := session.Settings.Get()
	if err != nil {
		return nil, err
	}
	open, coverage := session.Alerts.Mirror.OpenRows()
	rows := slices.Collect(open)
	s := &snapshot{session: session, incomplete: coverageNotes[coverage], byID: make(map[alert.ID]*item, len(rows))}
	items := make([]item, len(rows))
	s.items = make([]*item, len(rows))
	var unpacked alert.Alert
	mutes, now := a.delivery.CommonMutes(), time.Now()
	for i, row := range rows {
		row.Unpack(&unpacked)
		items[i] = item{index: i, row: row, name: unpacked.Name, raisedAt: alert.MillisOf(unpacked.TimeAdded), severity: unpacked.Severity}
		items[i].isMuted = mutes != nil && mutes.LastPeriod(&unpacked, now).End.After(now)
		s.items[i] = &items[i]
		s.byID[row.ID] = &items[i]
	}

	running, done := a.delivery.AcquirePipelines()
	defer done()
	s.addTeams(cfg, running)
	s.mark(a.delivery.MutedAlerts(), func(it *item) { it.isMuted = true }) // also by a mute of one destination
	s.mark(a.delivery.UntoldAlerts(), func(it *item) { it.isUntold = true })
	s.sortAndGroup()
	s.searchTexts = sync.OnceValue(s.makeSearchTexts)
	return s, nil
}

// mark calls set for those of the alerts that are open.
func (s *snapshot) mark(ids []alert.ID, set func(*item)) {
	for _, id := range ids {
		if it := s.byID[id]; it != nil {
			set(it)
		}
	}
}

func (s *snapshot) addTeams(cfg *settings.Cluster, running []*pipeline.Pipeline) {
	byName := map[string]*pipeline.Pipeline{}
	for _, p := range running {
		byName[p.Status().Name] = p
	}
	var stopped []string
	all := cfg.AlertPipelines()
	isPager := func(d settings.Destination) bool { return d.LifeCycle().IsPager() }
	for i, d := range slices.Concat(lists.Filter(all, isPager), slices.DeleteFunc(slices.Clone(all), isPager)) {
		team := teamSet(1) << i
		s.teams = append(s.teams, d.Name)
		if isPager(d) {
			s.pagers |= team
		}
		if d.Pages() {
			s.mayPage |= team
		}
		// The waiting alerts come first. One that is delivered in between then has both marks, and not none.
		if p := byName[d.Pipeline()]; p != nil {
			s.mark(p.WaitingIDs(), func(it *item) { it.waiting |= team })
		} else {
			stopped = append(stopped, d.Name)
		}
		s.addEntries(d, team)
	}
	if len(stopped) > 0 {
		s.incomplete = human.Join(" ", s.incomplete, "It is unknown which alerts wait for "+human.List(stopped, "or")+".")
	}
}

// addEntries marks the alerts that the destination has, has rejected, or will get in a summary.
func (s *snapshot) addEntries(d settings.Destination, team teamSet) {
	st := s.session.State
	lifeCycle := d.LifeCycle()
	isParked := map[alert.Version]bool{}
	for _, parked := range st.ParkedList(d.Pipeline()) {
		isParked[parked.Version] = true
	}
	// For each summary, the entry that says whether people have it.
	summaries := map[alert.SummaryNumber]ledger.Last{}
	info, _ := st.Pipeline(d.Pipeline())
	for _, summary := range info.Flags.Summaries {
		summaries[summary.Number] = st.Entry(d.Pipeline(), summary.Number.ID()).Last
	}

	for id, entry := range st.Entries(d.Pipeline()) {
		it := s.byID[id]
		if it == nil {
			continue
		}
		last := entry.Last
		heldBy := entry.Baseline.HeldBy
		isInSummary := false
		if heldBy != 0 && !lifeCycle.IsOpen(last) {
			last, isInSummary = summaries[heldBy]
		}
		switch isOpen := lifeCycle.IsOpen(last); {
		case isOpen && len(isParked) > 0 && isParked[last.Version]:
			it.parked |= team
		case isOpen, heldBy == ledger.HeldByFirstAlert:
			it.told |= team
		case isInSummary:
			it.waiting |= team
		}
	}
}

func (s *snapshot) standingOf(it *item) v1.Standing {
	const allTeams = ^teamSet(0)
	pagers := cmp.Or(s.pagers, s.mayPage, allTeams)
	if it.severity == alert.Error { // as for the alarm that nobody was told
		pagers |= s.mayPage
	}
	deciding := pagers // the teams whose delay or rejection matters
	if it.told == 0 {
		deciding = allTeams
	}
	isPaged := it.told&pagers != 0
	switch {
	case it.isUntold && !isPaged:
		return v1.StandingUntold
	case it.waiting&deciding != 0:
		return v1.StandingWaiting
	case isPaged:
		return v1.StandingPaged
	case it.parked&deciding != 0:
		return v1.StandingUntold
	}
	return v1.StandingOther
}

// sortAndGroup keeps the alerts that page nobody out of the other groups. Otherwise one page among 500
// warnings of the same name would look like a storm.
func (s *snapshot) sortAndGroup() {
	type groupKey struct {
		name    string
		isOther bool
	}
	groups := map[groupKey]int{}
	for _, it := range s.items {
		it.waiting &^= it.told | it.parked // only an update waits there
		standing := s.standingOf(it)
		it.rank = slices.Index(v1.Standings, standing)

		key := groupKey{name: it.name, isOther: standing == v1.StandingOther}
		group, isKnown := groups[key]
		if !isKnown {
			group = len(groups)
			groups[key] = group
		}
		it.group = group
	}
	s.groups = len(groups)

	slices.SortFunc(s.items, func(a, b *item) int {
		if order := cmp.Or(a.rank-b.rank, int(b.severity)-int(a.severity), cmp.Compare(b.raisedAt, a.raisedAt)); order != 0 {
			return order
		}
		return slices.Compare(a.row.ID[:], b.row.ID[:])
	})
}
