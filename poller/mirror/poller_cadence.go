package mirror

import (
	"time"

	"scomconnector/poller/window"
)

const (
	// pollIntervalFactor is the interval between polls as a multiple of their cost. SCOM thus
	// spends a tenth of its time on polls, unless the interval would exceed Config.Cycle.
	pollIntervalFactor = 10
	// minStormChanges is the number of new changes in one response that indicates an alert storm.
	// More changes are then likely to follow at once, so the pause is shortened. The usual interval
	// would be ten times the duration of that large response.
	minStormChanges = 1000
	// minLargePollRows is the number of rows that is enough to explain a slow response.
	minLargePollRows = 100
	// maxCatchUpWithoutQueuing is how much query time a poller may spend on catching up without
	// queuing. After that, its queries wait behind the long queries of other pollers. The limit
	// is not zero, because a new leader always begins with a catch-up query, and new alerts wait
	// for that query.
	maxCatchUpWithoutQueuing = time.Second
)

// cadence holds the measurements from which a poller computes the pauses between its polls.
//
// The pause after a poll grows with the poll's duration. So the pause is long after the first read
// of all open alerts, and while polls keep rereading a recent storm of alerts. To keep that from
// delaying new alerts, "narrow" polls fill such a pause. A narrow poll queries only changes newer
// than the large response, and is paced by its own cost. All other polls are called "wide".
type cadence struct {
	interval          time.Duration // time from the last wide poll to the next
	otherLoad         load          // other pollers' load on SCOM at the last regular wide poll
	smallPollDuration time.Duration // how long a poll with few rows takes
	catchUpDuration   time.Duration // total query time since the poller was last caught up
}

// observePoll updates the estimate of how long a poll with few rows takes.
func (c *cadence) observePoll(kind window.Kind, rows int, took time.Duration) {
	isFastOrFirst := kind == window.KindFast || c.smallPollDuration == 0
	isSmallPoll := rows < minLargePollRows && isFastOrFirst
	if isSmallPoll || took < c.smallPollDuration {
		c.smallPollDuration = took
	}
}

// pauseAfterQuery returns the pause after a query of duration took, given the load that other
// pollers put on SCOM.
//
// Normally the interval between polls is ten times the query's cost, within MinCycle and Cycle, and
// the pause is at least as long as the query. So the load on SCOM sets the pace, and not the number
// of changes. If catchingUp is true, as it also is in an alert storm, the pause is shorter: it lets
// SCOM idle only for as long as SCOM has worked.
func (cfg Config) pauseAfterQuery(catchingUp bool, took time.Duration, others load) time.Duration {
	cost := others.cost(took)
	if catchingUp {
		return 2*cost - took
	}
	interval := min(max(pollIntervalFactor*cost, cfg.MinCycle), cfg.Cycle)
	return max(interval-took, took)
}

// pauseAfterPoll charges a successful poll to the Budget, and returns the pause after it. rows is the
// size of the response, and changes counts the rows in it that were new.
func (p *poller) pauseAfterPoll(plan window.Plan, took time.Duration, rows, changes int) time.Duration {
	m := p.mirror
	cfg := m.cfg
	c := &p.cadence
	c.observePoll(plan.Kind, rows, took)
	if rows >= minLargePollRows && p.window.Progress().UpToDate {
		p.window.NarrowPastNewest()
	}

	minPause := c.smallPollDuration
	switch {
	case plan.Kind == window.KindDate: // no alert has been read yet
		return 0
	case plan.Narrow:
		// SCOM idles at least as long as it has worked on narrow polls, however many alerts are
		// new.
		minPause = took
	case plan.Kind.IsRegular():
		own := account{owner: p, lane: laneLive}
		if cfg.Window.Events {
			own.lane = laneBacklog
		}
		c.otherLoad = m.Budget.charge(own, took, func(l load) time.Duration { return 2 * cfg.pauseAfterQuery(false, took, l) })
		c.interval = min(took+cfg.pauseAfterQuery(false, took, c.otherLoad), cfg.Cycle)
		p.window.NarrowUntil(time.Now().Add(cfg.pauseAfterQuery(changes >= minStormChanges, took, c.otherLoad)))
	default:
		c.catchUpDuration += took
		c.interval = min(took+cfg.pauseAfterQuery(false, took, load{}), cfg.Cycle)
		p.window.NarrowUntil(time.Now().Add(m.pauseAfterBacklog(p, took)))
	}
	return p.pauseUntilNextPoll(plan, took, minPause)
}

// pauseUntilNextPoll returns the pause until the next narrow poll, if there is time for one, and
// otherwise until the next wide poll. A pause before or after a narrow poll is at least minPause.
func (p *poller) pauseUntilNextPoll(plan window.Plan, took, minPause time.Duration) time.Duration {
	c := &p.cadence
	wideAt, canNarrow := p.window.NarrowEnd()
	untilWide := time.Until(wideAt)
	interval := c.smallPollDuration + p.mirror.cfg.pauseAfterQuery(false, c.smallPollDuration, c.otherLoad)
	untilNarrow := max(interval-took, minPause)
	if p.window.Progress().UpToDate && canNarrow && untilNarrow+interval <= untilWide {
		return untilNarrow
	}
	if plan.Narrow {
		return max(untilWide, minPause)
	}
	return max(untilWide, 0)
}
