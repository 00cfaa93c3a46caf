package pipeline

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/ledger"
	"scomconnector/poller/mirror"
)

// liveStatus is the mutable state from which Pipeline.Status makes its snapshots. It is safe for
// concurrent use: mu guards all fields that are not atomic.
type liveStatus struct {
	queueFull atomic.Bool // the reader is waiting for the sender, so SCOM has more changes than Status.Undelivered counts
	waiting   waitingRows

	mu       sync.Mutex
	status   Status       // the fields that Pipeline.Status does not compute
	inFlight *inFlight    // versions that were read but are not committed; nil before Run
	readUpTo alert.Millis // how far SCOM has been read; zero if up to the present
	// countedUntil is until when no change can be waiting that the reader has not counted.
	countedUntil time.Time
	// faultsCountedAt is when faultsLocked last updated the durations of the faults.
	faultsCountedAt time.Time
	// The current run of failed polls, which Status.SCOMTries counts.
	unreadableUntil   time.Time // SCOM is known to be unreadable up to this time
	allQueriesFailed  bool      // every console has failed, and no smaller query is left to try
	allConsolesFailed bool      // at some point, no other console was left to try

	readOnce    bool                       // a poll of this pipeline has succeeded
	commitError string                     // why the last commit failed; empty if it succeeded
	rateLimit   rateLimit                  // the latest period of waiting for a rate limit
	warnings    map[string]string          // by the keys in warningKeys
	blockages   [numBlockageSlots]blockage // why new alerts are not sent; one slot per kind of reason

	read, posted, accepted atomic.Uint64              // for Status.Flow; updated for each alert
	passed, filtered       atomic.Int64               // for Status.Filter
	skipped                atomic.Int64               // for Status.Skipped
	onHold                 atomic.Pointer[[]alert.ID] // nil stands for none
	acknowledged           atomic.Int64               // for Status.Acknowledged
	deferredEnds           atomic.Int64               // a pager's closes and resolves that the reader has left in SCOM for later
	rereadInterval         atomic.Int64               // for Status.RereadInterval
}

// set calls change with the lock held.
func (live *liveStatus) set(change func(*Status)) {
	live.mu.Lock()
	defer live.mu.Unlock()
	change(&live.status)
}

// reportRereadInterval sets Status.RereadInterval: the time between the last two checks of the
// alerts' maintenance mode or group membership.
func (live *liveStatus) reportRereadInterval(d time.Duration) {
	live.rereadInterval.Store(int64(max(d, watchInterval)))
}

// setCommitError reports why a commit has failed. An empty text clears the error.
func (live *liveStatus) setCommitError(text string) {
	live.mu.Lock()
	defer live.mu.Unlock()
	live.commitError = text
}

// scomDownDelay is how long polls may fail before that counts as an outage, even if smaller queries
// are left to try. A query that times out is retried with half its time span, so with a hanging web
// console it would take very long to try all sizes. The alarm has its own delay,
// Config.OutageAlertAfter.
const scomDownDelay = time.Minute

// onPollFailed reports a failed poll in the status. The argument narrowed says that a smaller query
// is left to try. isNew is true if the error differs from the previous one.
func (live *liveStatus) onPollFailed(
	f *alert.Fault, startedAt time.Time, readUpTo alert.Millis, narrowed bool,
) (isNew bool) {
	text := faultText(f)
	live.mu.Lock()
	defer live.mu.Unlock()
	live.status.SCOMFault = f.Class
	failure := ledger.Fault{
		Since:        startedAt,
		Cause:        f.Cause,
		LastTry:      startedAt,
		Server:       f.Console,
		Summary:      text,
		ResponseText: f.Err.Error(),
		Error:        text,
	}
	if f.Summary != "" {
		failure.Summary = "SCOM console " + f.Console + " " + f.Summary
	}
	isNew = live.status.Faults.Poll.Error != text
	recordFailure(&live.faultsLocked().Poll, failure)

	live.status.SCOMTries++
	live.unreadableUntil = time.Now()
	if f.RetryAfter > scomDownDelay {
		// The alarm normally waits for one more failed poll. The next poll is too far off for that,
		// so assume that SCOM stays unreadable until then.
		live.unreadableUntil = live.unreadableUntil.Add(f.RetryAfter)
	}
	live.allConsolesFailed = live.allConsolesFailed || f.AllConsolesFailed
	live.allQueriesFailed = live.allQueriesFailed || f.AllConsolesFailed && !narrowed
	live.readUpTo = readUpTo
	live.countedUntil = time.Time{}
	return isNew
}

// onPollSucceeded reports a response that was read completely. It returns when the preceding run of
// failed polls began, or zero if there was none.
func (live *liveStatus) onPollSucceeded(now time.Time) (since time.Time) {
	live.mu.Lock()
	defer live.mu.Unlock()
	last := live.faultsLocked().Poll
	if live.status.SCOMTries > 0 {
		since = live.ownStartLocked(last)
		live.status.SCOMRecovered = now
	}
	live.status.SCOMTries = 0
	live.allQueriesFailed = false
	live.allConsolesFailed = false
	live.readOnce = true
	// The details remain for the texts about the recovery.
	live.status.Faults.Poll = ledger.Fault{Cause: last.Cause, Server: last.Server, Summary: last.Summary}
	live.status.LastPoll = now.UTC()
	live.status.Flow.Polls++
	return since
}

func (live *liveStatus) setReadUpTo(readUpTo alert.Millis) {
	live.mu.Lock()
	defer live.mu.Unlock()
	live.readUpTo = readUpTo
}

// isSCOMAlarmDue reports whether polls have failed for long enough, or often enough, to raise the
// alarm. The caller must hold live.mu.
func (live *liveStatus) isSCOMAlarmDue(cfg Config, now time.Time) bool {
	tooOften := cfg.AmountOfTimeouts > 0 && live.status.SCOMTries >= cfg.AmountOfTimeouts
	tooLong := live.status.SCOMTries > 0 && now.Sub(live.scomDownSinceLocked()) >= cfg.OutageAlertAfter
	return tooOften || tooLong
}

// reportOutage decides whether the failed polls count as an outage. The caller must hold live.mu.
func (live *liveStatus) reportOutage(s *Status, cfg Config) {
	if live.status.SCOMTries == 0 {
		return
	}
	s.ConsolesDown = live.allQueriesFailed || s.OwnPart(s.Faults.Poll) >= scomDownDelay ||
		live.isSCOMAlarmDue(cfg, time.Now())
	if !live.allConsolesFailed && !s.IsSCOMDown() { // another console may still respond
		s.Faults.Poll.Lasted = 0
	}
}

// The kinds of reasons why new alerts are not sent, which index liveStatus.blockages. The status
// reports the first one that is set.
const (
	blockMapFull     = iota // the ledger's map of delivered alerts is full
	blockParkingFull        // no more events can be parked (set aside for an operator)
	blockAllRejected        // the destination rejects all events
	numBlockageSlots
)

// blockage is a reason why the pipeline sends no new alerts, or only those of severity error, with
// the remedy for the operator. The zero value means that the pipeline is not blocked.
type blockage struct {
	cause       alert.Cause
	why, remedy string
}

// blockedBy returns the blockage for a cause, with the facts filled into its texts.
func blockedBy(cause alert.Cause, facts wording.Facts) blockage {
	row := cause.Wording()
	return blockage{cause: cause, why: row.Explanation.Fill(facts), remedy: row.Action.Fill(facts)}
}

// text returns the reason and the remedy in one line.
func (b blockage) text() string { return human.Join("; ", b.why, b.remedy) }

// setBlockage sets or removes a blockage, and reports whether its cause has changed.
func (live *liveStatus) setBlockage(slot int, why blockage) bool {
	live.mu.Lock()
	defer live.mu.Unlock()
	changed := live.blockages[slot].cause != why.cause
	live.blockages[slot] = why
	first := cmp.Or(live.blockages[:]...)
	live.status.Blocked = first.why
	live.status.BlockedRemedy = first.remedy
	live.status.BlockedCause = first.cause
	return changed
}

// alarmInput returns a consistent snapshot of the facts that decide the alarms. logonRejected
// reports whether the last failed poll failed to log on.
func (live *liveStatus) alarmInput(cfg Config, now time.Time) (in alarms.Input, logonRejected bool) {
	live.mu.Lock()
	defer live.mu.Unlock()
	s := &live.status
	poll := s.Faults.Poll
	advice := "delivery resumes when a web console responds. Check the web consoles and the connector's account"
	if poll.Cause.IsAboutGroups() {
		advice = poll.Cause.Remedy()
	}
	in = alarms.Input{
		Now:             now,
		SCOMFails:       s.SCOMTries > 0,
		SCOMDownTooLong: live.isSCOMAlarmDue(cfg, now),
		ReadOnce:        live.readOnce,
	}
	in.SCOMDownConfirmed = live.isSCOMAlarmDue(cfg, live.unreadableUntil.Add(mirror.LastRetryMargin))
	in.SCOMDown = alarms.Alarm{
		Kind:     alarms.KindSCOMOutage,
		Headline: alert.CauseSCOMDown.Headline(poll.Cause, poll.Server),
		LastTry:  poll.LastTry,
		Text: fmt.Sprintf("SCOM cannot be read since %s. No alert is lost: %s. Last error: %s",
			human.UTC(poll.Since), advice, poll.Error),
		ClearedText: "SCOM can be read again; the backlog is being delivered.",
	}
	in.Logon = alarms.Alarm{
		Kind:        alarms.KindSCOMLogon,
		ClearedText: alert.CauseAccountRejected.Wording().AlarmCleared.Fill(wording.Facts{}),
	}
	// If the fault is in the SCOM groups that this pipeline selects, other pipelines still work, so
	// only this destination gets the alarm.
	in.SCOMDown.DestinationOnly = poll.Cause.IsAboutGroups()

	why := cmp.Or(live.blockages[:]...).text()
	in.Blocked = alarms.Alarm{
		Kind:            alarms.KindFull,
		Raised:          why != "",
		DestinationOnly: true,
		Headline:        alert.CauseBlocked.Headline(s.BlockedCause, cfg.Name),
		Text:            "The connector delivers nothing new: " + why,
		ClearedText:     "The connector delivers again.",
	}
	return in, s.SCOMFault == alert.FaultAuth
}

// warningKeys lists the keys of all warnings, in the order in which they are displayed.
var warningKeys = []string{
	warnNoDate, warnLate, warnVanished, warnRejected, warnParked, warnSCOMUnreadable, warnReconcile,
}

const (
	warnNoDate         = "no-date"   // a web console's response has no usable date
	warnLate           = "late"      // SCOM returns changes late
	warnVanished       = "vanished"  // too many sent alerts have vanished from SCOM
	warnRejected       = "refused"   // the destination rejects an alert
	warnParked         = "parked"    // no more events can be parked (set aside for an operator)
	warnSCOMUnreadable = "unread"    // a time range was skipped because SCOM's queries for it fail
	warnReconcile      = "reconcile" // the check of all open alerts fails, or cannot query some alerts
)

// setWarning sets the warning with this key. An empty text removes it. It reports whether the
// warning has changed, so that the caller logs only changes.
func (live *liveStatus) setWarning(key, text string) bool {
	live.mu.Lock()
	defer live.mu.Unlock()
	if live.warnings[key] == text {
		return false
	}
	if live.warnings == nil {
		live.warnings = make(map[string]string)
	}
	if text == "" {
		delete(live.warnings, key)
	} else {
		live.warnings[key] = text
	}
	return true
}
