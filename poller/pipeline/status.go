package pipeline

import (
	"cmp"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/poller/rejections"
)

// The values of Status.Phase, which are displayed to operators.
const (
	PhaseIdle            = "idle"
	PhasePolling         = "polling"
	PhaseFirstRead       = "first read"
	PhaseCatchingUp      = "catching up"
	PhaseReconciling     = "reconciling"
	PhaseSCOMDown        = "waiting for SCOM"
	PhaseDestinationDown = "waiting for the LAM"
	PhaseClusterDown     = "waiting for the cluster"
	PhaseRateLimited     = "rate-limited"
	PhaseBlocked         = "blocked"
	PhaseStopped         = "stopped"
)

// Status is a snapshot of a pipeline's state. A zero time means that the event has never happened,
// or that the condition does not apply.
type Status struct {
	Name     string
	Stream   string
	Receiver string // the destination's name; empty for Moogsoft

	// Starting is true until SCOM has been read up to the present, and all those changes are
	// delivered. Until then, nothing is known about older changes. A destination that was down under
	// the previous pipeline must also have been tried.
	Starting bool
	// BehindAt and OverdueAt are deadlines. After BehindAt a change may be late, and after
	// OverdueAt it may have waited for a minute. Both move forward whenever SCOM has been read up
	// to the present and those changes are delivered. While Starting is true, OverdueAt counts from
	// the pipeline's creation.
	BehindAt, OverdueAt time.Time
	// ReconcileFails is set if BehindAt and OverdueAt do not advance because no reconcile (the
	// periodic check of all open alerts) has succeeded for too long.
	ReconcileFails bool
	// Faults lists the outages of SCOM and of the destination, under this pipeline and earlier ones.
	// The status, the log and the alarms read it. Poll is active as soon as no other console is left
	// to try, even if a smaller query may still succeed.
	Faults ledger.Faults
	// Uptime is the age of this pipeline.
	Uptime time.Duration

	// Cursor is the time, by SCOM's clock, up to which all changes are delivered.
	Cursor alert.Millis
	// Lag is the age, by SCOM's clock, of the oldest undelivered change. While SCOM is unreadable
	// or the reader is catching up, it is the age of the point up to which SCOM has been read.
	// Before the pipeline's first response, SCOM's clock is unknown, and this node's is used.
	Lag time.Duration
	// LagKnown is set once SCOM has been read completely for the first time, or a change is waiting
	// for the destination.
	LagKnown bool
	LastPoll time.Time // when the last response from SCOM was completely read
	LastSent time.Time // when the destination last accepted an event
	// LastAlert is when the destination last accepted a change of an alert.
	LastAlert time.Time

	Phase     string
	Progress  string           // progress of the phase, such as "03:15-03:30, 12 slices left"
	LastError string           // in plain words, an error that persists; empty if there is none
	SCOMFault alert.FaultClass // the class of Faults.Poll.Error
	// SCOMTries counts the consecutive failed queries to SCOM, and DestinationTries the consecutive
	// posts that no endpoint accepted.
	SCOMTries, DestinationTries int
	DestinationLogOn            int // see alert.Outage.LogOn
	// SCOMNextTry and DestinationNextTry are when the backoff after the last failure ends, or zero
	// if there is none.
	SCOMNextTry, DestinationNextTry time.Time
	SCOMRecovered                   time.Time // when a poll last succeeded after a failure

	// ConsolesDown is set once this pipeline's own failed polls count as an outage: every console
	// has failed, polls have failed for scomDownDelay, or the alarm is due. One failed poll is an
	// error, but not an outage, if another console is left.
	ConsolesDown bool
	// RateLimitedBy names the destination or endpoint whose rate limit delays the undelivered
	// changes. RateLimitedSince is when that delay began.
	RateLimitedBy    string
	RateLimitedSince time.Time
	Paced            bool // the rate limit is the configured one (Deps.Pace), not an HTTP 429
	Undelivered      int  // changes that were read, but are neither committed nor dropped yet
	// MoreWaiting is set if SCOM is not being read up to the present, so that more changes may be
	// waiting than Undelivered counts.
	MoreWaiting bool
	Retrying    int // undelivered changes that were rejected and are being retried
	// Rejected lists up to maxListed of the alerts whose changes Retrying counts, oldest first.
	Rejected      []rejections.Alert
	Blocked       string // why new alerts, or some of them, are not sent; empty if not blocked
	BlockedRemedy string // how the operator can unblock the pipeline
	BlockedCause  alert.Cause
	// Vanished counts the sent alerts that SCOM no longer returns. It is set only if there are so
	// many that closing them needs ConfirmVanished.
	Vanished int
	// VanishedConfirmed counts the vanished alerts that an operator has confirmed as gone, until
	// their closes are committed.
	VanishedConfirmed int
	// Skipped counts the open alerts that were not sent because of FirstStartNow. It is known from
	// the pipeline's first reconcile on.
	Skipped int
	// Acknowledged counts the open alerts that were not sent to a pager because they are
	// Acknowledged or Scheduled in SCOM. It is known from the pipeline's first reconcile on.
	Acknowledged int
	// Summaries stand for the alerts that are held back.
	Summaries []SummaryStatus
	// OnHold counts the alerts that are not sent until the delay Config.Hold has passed.
	OnHold int
	// Lookups describes the changes that wait for details of their alert's rule or monitor.
	Lookups LookupStatus
	// MissingGroups names the configured SCOM groups that SCOM could not identify in the last poll.
	MissingGroups          string
	MissingGroupsChangedAt time.Time // when MissingGroups last changed
	// HostStatus says how well the last poll could determine the server that each alert is about.
	// Its ListFault is empty unless Config.UsesHost is set.
	HostStatus alert.HostStatus
	// RereadInterval is how often maintenance mode or group membership is read again for the alerts
	// that depend on it. It is zero if there are no such alerts.
	RereadInterval time.Duration
	// Unrepeated is for a destination that forgets open alerts unless they are sent again
	// regularly. It counts the alerts that are not sent again, because they did not fit into the
	// cache or were rejected.
	Unrepeated int
	// Lateness is the longest delay that this pipeline has seen from a change until SCOM returned
	// it, excluding the time in which SCOM was not polled.
	Lateness time.Duration
	Warnings []string
	Flow     FlowCounts
	Filter   FilterCounts
}

// maxListed is the maximum length of lists that are displayed to operators.
const maxListed = 20

// FilterCounts counts how the operator's Filter has decided about alerts that had never been sent.
// An alert that SCOM returns again is not counted again.
type FilterCounts struct {
	Since            time.Time // when this pipeline began; a change of the settings starts a new one
	Passed, Filtered int
}

// FlowCounts counts the traffic since the pipeline began, excluding the connector's own alarms and
// heartbeats.
type FlowCounts struct {
	Polls    uint64 // responses from SCOM that were read completely
	Read     uint64 // changes in those responses that had to be sent
	Posted   uint64 // changes passed to the Sink; each try counts
	Accepted uint64 // changes that the destination has accepted
}

// Status returns a snapshot of the pipeline's state. It is safe to call at any time, even before
// and after Run.
func (p *Pipeline) Status() Status {
	live := &p.live
	live.mu.Lock()
	live.faultsLocked()
	s := live.status
	for _, key := range warningKeys {
		if text := live.warnings[key]; text != "" {
			s.Warnings = append(s.Warnings, text)
		}
	}
	live.reportOutage(&s, p.cfg)
	versions := live.inFlight
	readUpTo := live.readUpTo
	commitError := live.commitError
	limit := live.rateLimit
	s.MoreWaiting = live.queueFull.Load() || readUpTo != 0 || time.Now().After(live.countedUntil) || s.Blocked != ""
	live.mu.Unlock()

	if s.Phase != PhaseStopped {
		activity := p.feed.Activity()
		s.Phase, s.Progress = p.phaseOf(activity)
		s.SCOMNextTry = activity.NextTry
	}

	s.Name = p.cfg.Name
	s.Stream = p.cfg.Stream
	s.Receiver = p.cfg.Receiver
	s.LastError = cmp.Or(commitError, newestError(s.Faults))
	// The counters grow while they are loaded. Load them in the reverse order of a change's path,
	// so that none appears to be ahead of the step before it.
	s.Flow.Accepted = live.accepted.Load()
	s.Flow.Posted = live.posted.Load()
	s.Flow.Read = live.read.Load()
	s.Filter.Passed = int(live.passed.Load())
	s.Filter.Filtered = int(live.filtered.Load())
	var oldest alert.Millis
	if versions != nil {
		oldest, s.Undelivered = versions.oldest()
	}
	undecided, isPartial := live.waiting.count()
	s.Undelivered += undecided
	s.MoreWaiting = s.MoreWaiting || isPartial
	p.reportRateLimit(&s, limit)
	s.Skipped = int(live.skipped.Load())
	s.Acknowledged = int(live.acknowledged.Load())
	s.Summaries = p.summaryStatuses()
	if onHold := live.onHold.Load(); onHold != nil {
		s.OnHold = len(*onHold)
	}
	s.RereadInterval = time.Duration(live.rereadInterval.Load())

	s.overridePhase(commitError != "")
	s.Cursor = p.ledger.Position().Cursor
	if versions == nil {
		return s
	}
	s.setLag(p.mirror.Clock().Now(), oldest, readUpTo)
	return s
}

// IsSCOMDown reports whether the fault of the polls counts as an outage.
func (s Status) IsSCOMDown() bool { return s.Faults.Poll.Inherited || s.ConsolesDown }

// RetriesPosts reports whether this pipeline's posts fail. Their fault may outlast the retries.
func (s Status) RetriesPosts() bool { return s.DestinationTries > 0 }

// OwnPart returns how long one of the Faults has lasted under this pipeline. Only that time can
// justify a failover, because an earlier pipeline may have run on another node.
func (s Status) OwnPart(fault ledger.Fault) time.Duration { return min(fault.Lasted, s.Uptime) }

// newestError returns the error of the poll or the post that has failed last.
func newestError(f ledger.Faults) string {
	if f.Poll.LastTry.After(f.Post.LastTry) {
		return f.Poll.Error
	}
	return cmp.Or(f.Post.Error, f.Poll.Error)
}

// overridePhase replaces the reader's phase if something keeps the pipeline from working.
func (s *Status) overridePhase(commitFails bool) {
	switch {
	case s.Phase == PhaseStopped:
	case commitFails:
		s.Phase = PhaseClusterDown
		s.Progress = ""
	case s.Faults.Delivery().IsConfirmed():
		s.Phase = PhaseDestinationDown
		s.Progress = ""
	case s.Blocked != "":
		s.Phase = PhaseBlocked
		s.Progress = ""
	case s.IsSCOMDown():
		s.Phase = PhaseSCOMDown
		s.Progress = ""
	case s.RateLimitedBy != "":
		s.Phase = PhaseRateLimited
		s.Progress = ""
	}
}

// setLag sets Lag and LagKnown. now is SCOM's time, and oldest is the time of the oldest version in
// flight. readUpTo is how far SCOM has been read, if the reader is behind. Each may be zero.
func (s *Status) setLag(now, oldest, readUpTo alert.Millis) {
	if now == 0 { // no response yet in this term, so SCOM has been read up to the cursor
		now = alert.MillisOf(time.Now())
		readUpTo = s.Cursor
	}
	if readUpTo != 0 && (oldest == 0 || readUpTo < oldest) {
		oldest = readUpTo
	}
	s.LagKnown = oldest != 0 || s.Cursor != 0
	if oldest != 0 && now > oldest {
		s.Lag = now.Sub(oldest)
	}
}
