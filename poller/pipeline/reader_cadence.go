package pipeline

import (
	"time"

	"scomconnector/poller/share"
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
	// maxCatchUpWithoutQueuing is how much query time a reader may spend on catching up without
	// queuing. After that, its queries wait behind the long queries of other pipelines. The limit
	// is not zero, because a new leader always begins with a catch-up query, and new alerts wait
	// for that query.
	maxCatchUpWithoutQueuing = time.Second
	// maxInStepDelay is how long a destination may block its reader before the pipeline stops
	// sharing the polls of the others, and has to catch up by itself.
	maxInStepDelay = time.Second
)

// cadence holds the measurements from which a reader computes the pauses between its polls.
//
// The pause after a poll grows with the poll's duration. So the pause is long after the first read
// of all open alerts, and while polls keep rereading a recent storm of alerts. To keep that from
// delaying new alerts, "narrow" polls fill such a pause. A narrow poll queries only changes newer
// than the large response, and is paced by its own cost. All other polls are called "wide".
type cadence struct {
	interval          time.Duration // time from the last wide poll to the next
	otherLoad         share.Load    // other pipelines' load on SCOM at the last regular wide poll
	smallPollDuration time.Duration // how long a poll with few rows takes
	catchUpDuration   time.Duration // total query time since the pipeline was last caught up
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
// pipelines put on SCOM.
//
// Normally the interval between polls is ten times the query's cost, within MinCycle and Cycle, and
// the pause is at least as long as the query. So the load on SCOM sets the pace, and not the number
// of changes. If catchingUp is true, as it also is in an alert storm, the pause is shorter: it lets
// SCOM idle only for as long as SCOM has worked.
func pauseAfterQuery(cfg Config, catchingUp bool, took time.Duration, others share.Load) time.Duration {
	cost := others.Cost(took)
	if catchingUp {
		return 2*cost - took
	}
	interval := min(max(pollIntervalFactor*cost, cfg.MinCycle), cfg.Cycle)
	return max(interval-took, took)
}

// pauseAfterBacklog charges a query to the pipelines' shared budget for background load on SCOM,
// and returns the pause after the query. It is used for first reads, catching up, checks of all
// open alerts, and rereads by ID. The pause counts from the end of the response, so that pipelines
// that shared this query wake up together and can share the next one.
func (r *reader) pauseAfterBacklog(timing share.QueryTiming) time.Duration {
	r.cadence.catchUpDuration += timing.Took
	others := r.member.Charge(share.LaneBacklog, timing, func(l share.Load) time.Duration {
		return 2*l.Cost(timing.Took) + r.pipeline.cfg.MinCycle
	})
	return max(pauseAfterQuery(r.pipeline.cfg, true, timing.Took, others)-time.Since(timing.FinishedAt), 0)
}

// pauseAfterPoll charges a successful poll to the shared load budget, and returns the pause after
// it. rows is the size of the response, and newChanges counts the changes in it that were new.
func (r *reader) pauseAfterPoll(plan window.Plan, timing share.QueryTiming, rows int, newChanges uint64) time.Duration {
	cfg := r.pipeline.cfg
	c := &r.cadence
	c.observePoll(plan.Kind, rows, timing.Took)
	if rows >= minLargePollRows && r.upToDate() {
		r.window.NarrowPastNewest()
	}

	minPause := c.smallPollDuration
	switch {
	case plan.Kind == window.KindDate: // no alert has been read yet
		return 0
	case plan.Narrow:
		// SCOM idles at least as long as it has worked on narrow polls, however many alerts are
		// new.
		minPause = timing.Took
	case r.query.isLivePoll:
		c.otherLoad = r.member.Charge(r.pollLane(), timing, func(l share.Load) time.Duration {
			return 2 * pauseAfterQuery(cfg, false, timing.Took, l)
		})
		c.interval = min(timing.Took+pauseAfterQuery(cfg, false, timing.Took, c.otherLoad), cfg.Cycle)
		// Only a pipeline that has processed the response promptly takes the short pause of a
		// storm. A slower pipeline would wake up after the others, and read the storm again alone.
		// So it takes the normal pause, and joins the others' next wide poll.
		storm := newChanges >= minStormChanges && time.Since(timing.FinishedAt) < maxInStepDelay
		r.window.NarrowUntil(timing.FinishedAt.Add(pauseAfterQuery(cfg, storm, timing.Took, c.otherLoad)))
	default:
		c.interval = min(timing.Took+pauseAfterQuery(cfg, false, timing.Took, share.Load{}), cfg.Cycle)
		r.window.NarrowUntil(time.Now().Add(r.pauseAfterBacklog(timing)))
	}
	return r.pauseUntilNextPoll(plan, timing, minPause)
}

// pauseUntilNextPoll returns the pause until the next narrow poll, if there is time for one, and
// otherwise until the next wide poll. A pause before or after a narrow poll is at least minPause.
func (r *reader) pauseUntilNextPoll(plan window.Plan, timing share.QueryTiming, minPause time.Duration) time.Duration {
	cfg := r.pipeline.cfg
	c := &r.cadence
	wideAt, canNarrow := r.window.NarrowEnd()
	untilWide := time.Until(wideAt)
	interval := c.smallPollDuration + pauseAfterQuery(cfg, false, c.smallPollDuration, c.otherLoad)
	if untilNarrow := max(interval-timing.Took, minPause); r.upToDate() && canNarrow && untilNarrow+interval <= untilWide {
		return untilNarrow
	}
	if plan.Narrow {
		return max(untilWide, minPause)
	}
	return max(untilWide, 0)
}

// pollLane returns the part of the shared load budget (live or backlog) to which a regular poll is
// charged.
func (r *reader) pollLane() share.Lane {
	if r.inStep && r.pipeline.cfg.Stream == StreamAlerts {
		return share.LaneLive
	}
	return share.LaneBacklog
}

// requestFor returns the request for a planned query. The request says how the query may be shared
// with other pipelines, and whether it must queue with other long queries.
func (r *reader) requestFor(plan window.Plan) share.Request {
	req := share.Request{Query: plan.Query, Similarity: share.Similar, Lane: share.LaneBacklog}
	isLongCatchUp := plan.Query.Slow && r.cadence.catchUpDuration >= maxCatchUpWithoutQueuing
	req.Long = plan.Query.Open || isLongCatchUp
	// A web console must pass a test before its first use. Only a Provisional query may run while
	// that test is in progress. A probe (the empty query after a failed poll) is never Provisional.
	// Otherwise the probe could succeed on a console that fails the test, and the poll's failure
	// would be blamed on the poll's time range.
	req.Query.Provisional = r.start.resumed && r.window.Progress().ReadUpTo == 0 && plan.Kind != window.KindProbe
	// A DateOnly query reads only the console's clock, and succeeds even if SCOM's database is
	// down. So it is not used at the first start or during an outage, when a success must prove
	// that the database is up.
	req.Query.DateOnly = plan.Kind == window.KindDate && r.window.Position().Started && !r.retries.failing()

	switch {
	case r.retries.failing(), r.capacity.oldestOverflow != 0:
		req.Similarity = share.Identical
	case r.inStep && r.query.isLivePoll:
		req.Similarity = share.Recent
		req.Lane = r.pollLane()
	case r.window.Progress().HasRowLimit:
		req.Similarity = share.Identical
	}
	return req
}

// maxBurstDuration returns how long queries by ID may run back to back before the next poll.
func (c *cadence) maxBurstDuration() time.Duration { return max(c.interval/4, 250*time.Millisecond) }
