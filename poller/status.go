package poller

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/refusals"
)

// Phases that a person is shown.
const (
	PhaseIdle        = "idle"
	PhasePolling     = "polling"
	PhaseFirst       = "first read"
	PhaseCatchingUp  = "catching up"
	PhaseReconciling = "reconciling"
	PhaseAwaySCOM    = "waiting for SCOM"
	PhaseAwayLAM     = "waiting for the LAM"
	PhaseAwayLedger  = "waiting for the cluster"
	PhaseRateLimited = "rate-limited"
	PhaseBlocked     = "blocked"
	PhaseStopped     = "stopped"
)

// Status is what a pipeline knows of itself. Zero times mean never, or "not the case".
type Status struct {
	Name     string
	Stream   string
	Receiver string // see Config

	// Starting: no read up to the present was delivered yet, so nothing is known of older changes.
	Starting bool
	// From BehindAt on a change may be late, and from OverdueAt on it may have waited for a minute. Each read up to the present
	// moves both forward once it is delivered. While Starting, OverdueAt counts from the pipeline's creation.
	BehindAt, OverdueAt time.Time

	Cursor alert.Millis
	// Lag is the age, by SCOM's clock, of the oldest change that is not delivered; while SCOM cannot
	// be read, or is being caught up with, the age of the point up to which it has been read. Before
	// the term's first answer SCOM's clock is not known, and this node's is used.
	Lag time.Duration
	// LagKnown is set once SCOM was read to its end for the first time, or a change waits for the LAM.
	LagKnown bool
	LastPoll time.Time // when the last answer was completely read
	LastSent time.Time // when a LAM last took something

	Phase     string
	Progress  string // of the phase: "03:15-03:30, 12 slices left"
	LastError string // in plain words, the newest error that persists; empty if there is none
	SCOMError string // of those, why SCOM did not answer the last question
	// SCOMFault is the class of that, SCOMBrief the same in a few words, SCOMConsole the console that
	// was asked, and SCOMSaid its own words, or how the question ended.
	SCOMFault                        alert.FaultClass
	SCOMCause                        alert.Cause // decides what a person can do about it
	SCOMBrief, SCOMConsole, SCOMSaid string
	// LAMBrief is why the destination takes nothing, in a few words,
	// LAMName the LAM that was asked last, and LAMSaid its answer, or how the request ended. LAMCause and
	// LAMSaid are empty if they are not known.
	LAMBrief, LAMName, LAMSaid string
	LAMCause                   alert.Cause
	LAMHTTPStatus              int // of that answer; 0 without one
	// SCOMTries counts the questions to SCOM in a row that were not answered, LAMTries the posts in a
	// row that no LAM took.
	SCOMTries, LAMTries int
	// SCOMNextTry and LAMNextTry are when the pause after the last failure ends; zero: there is none.
	SCOMNextTry, LAMNextTry time.Time

	// ConsolesDownSince is when polls began to fail. It is set once every console has failed, none has
	// answered for downAfter, or the self-alert is due. One failed poll is an error, but no outage, if
	// another console is left.
	ConsolesDownSince time.Time
	// UnansweredSince is when polls began to fail. It is set at the first failure with no other
	// console left to ask, even if the next question asks for less.
	UnansweredSince time.Time
	LAMAwaySince    time.Time
	// RateLimitedBy names the receiver whose rate limit the undelivered changes wait for, since RateLimitedSince.
	RateLimitedBy    string
	RateLimitedSince time.Time
	Paced            bool // that limit is the pipeline's Pace, not a 429
	Undelivered      int  // read, but not yet delivered
	// MoreWaiting: SCOM is not being read up to the present, so more may wait than Undelivered counts.
	MoreWaiting bool
	SetAside    int // of those, refused by a LAM and tried again
	// Refused are the alerts that SetAside counts, the oldest first, at most maxShown of them.
	Refused   []refusals.Alert
	Blocked   string // why nothing new is read; otherwise empty
	BlockedDo string // what to do about it
	BlockedBy alert.Cause
	// Vanished counts alerts that SCOM no longer shows, if there are too many to close them without
	// ConfirmVanished.
	Vanished int
	// Confirmed counts the alerts that ConfirmVanished has covered, until their closes are recorded.
	Confirmed int
	// Skipped counts the open alerts that FirstNow has left out, from the term's first reconcile on.
	Skipped int
	// OnHold counts the alerts that wait for Config.Hold.
	OnHold int
	// RereadEvery is how often maintenance or groups are read for the alerts that depend on them; zero: there are none.
	RereadEvery time.Duration
	// Unrepeated counts the open alerts that the destination will forget: beyond the limit of those that are repeated, or refused.
	Unrepeated int
	// Lateness is the longest time in this term from a change until SCOM showed it, without the time
	// in which we did not ask.
	Lateness time.Duration
	Warnings []string
	Flow     Flow
	Filter   Filter
}

// maxShown bounds lists that are made for people.
const maxShown = 20

// Filter counts alerts that were never sent before by the decision of the operator's Filter, since
// Since. An alert that is shown again is not counted again.
type Filter struct {
	Since        time.Time // when this pipeline began; a change of settings begins another one
	Passed, Held int
}

// Flow counts alerts since the term began, without our own events.
type Flow struct {
	Polls    uint64 // answers that were read to their end
	Read     uint64 // changes in them that had to go out
	Posted   uint64 // given to the Sink; each try counts
	Accepted uint64
}

// board holds what Status shows.
type board struct {
	queueFull atomic.Bool // the reader waits for the sender, so more changes wait than are counted

	mu       sync.Mutex
	status   Status // without what Status computes
	inFlight *inFlight
	clock    *clock
	behind   alert.Millis // SCOM has been read up to here; zero: up to now
	failures int          // polls that failed in a row
	failing  time.Time    // when the first of those failed, with its monotonic reading
	allDown  bool         // during those, every console has failed and no smaller question is left
	noOther  bool         // during those, no console was left to ask
	readOnce bool         // a poll has succeeded in this term
	errors   [errorSources]string
	newest   int // of errors
	limit    rateLimit
	warned   map[string]string
	blocks   [blockCauses]blockage

	read, posted, accepted atomic.Uint64 // of Flow; counted for each alert
	passed, filtered       atomic.Int64  // of Filter
	skipped, onHold        atomic.Int64  // of Skipped and OnHold
	resolves               atomic.Int64  // a pager's ends that wait in SCOM
	rereadEvery            atomic.Int64  // of RereadEvery
}

func (b *board) set(change func(*Status)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change(&b.status)
}

func (b *board) phase(phase, progress string) {
	b.set(func(s *Status) { s.Phase, s.Progress = phase, progress })
}

// showInterval shows how long ago maintenance or groups were read before.
func (b *board) showInterval(d time.Duration) {
	b.rereadEvery.Store(int64(max(d, watchEvery)))
}

// Sources of errors.
const (
	errorOfSCOM = iota
	errorOfLAM
	errorOfLedger
	errorSources
)

// setError shows a source's error until it is replaced or, with an empty text, has passed.
func (b *board) setError(source int, text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.setErrorLocked(source, text)
}

func (b *board) setErrorLocked(source int, text string) {
	if b.errors[source] = text; text != "" {
		b.newest = source
	}
	s := &b.status
	s.SCOMTries = b.failures
	s.SCOMError, s.LastError = b.errors[errorOfSCOM], b.errors[b.newest]
	for _, older := range b.errors {
		s.LastError = cmp.Or(s.LastError, older)
	}
}

// downAfter is how long polls fail before that is an outage, even if smaller questions are left to
// try: if a console hangs, each question can be halved many times. The self-alert has its own time.
const downAfter = time.Minute

// failed records a poll that was begun at asked and failed with f, and reports whether the fault is
// a new one. narrowed says that a smaller question is left to try.
func (b *board) failed(f *alert.Fault, asked time.Time, behind alert.Millis, narrowed bool) (isNew bool) {
	text := faultText(f)
	b.mu.Lock()
	defer b.mu.Unlock()
	s := &b.status
	s.SCOMFault, s.SCOMCause, s.SCOMConsole, s.SCOMSaid, s.SCOMBrief = f.Class, f.Cause, f.Console, f.Err.Error(), text
	if f.What != "" {
		s.SCOMBrief = "SCOM console " + f.Console + " " + f.What
	}
	if b.failures++; b.failures == 1 {
		b.failing = asked
	}
	b.noOther = b.noOther || f.All
	b.allDown = b.allDown || f.All && !narrowed
	b.behind = behind
	isNew = b.errors[errorOfSCOM] != text
	b.setErrorLocked(errorOfSCOM, text)
	return isNew
}

// answered records an answer that was read to its end. It returns since when there had been none,
// or zero.
func (b *board) answered(now time.Time) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	since := b.failing
	b.failures, b.failing, b.allDown, b.noOther, b.readOnce = 0, time.Time{}, false, false, true
	b.status.LastPoll = now.UTC()
	b.status.Flow.Polls++
	b.setErrorLocked(errorOfSCOM, "")
	return since
}

func (b *board) progress(behind alert.Millis) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.behind = behind
}

// outage returns what decides about a self-alert: since when no poll has succeeded, zero if the
// last one has, and whether the alert is due.
func (b *board) outage(cfg Config, now time.Time) (since time.Time, due, readOnce bool, text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failing, b.due(cfg, now), b.readOnce, b.errors[errorOfSCOM]
}

// due reports whether polls have failed for long enough, or often enough, for a self-alert. b.mu is
// held.
func (b *board) due(cfg Config, now time.Time) bool {
	return b.failures > 0 &&
		(cfg.AmountOfTimeouts > 0 && b.failures >= cfg.AmountOfTimeouts || now.Sub(b.failing) >= cfg.OutageAlertAfter)
}

// showOutage sets since when SCOM is not read. b.mu is held.
func (b *board) showOutage(s *Status, cfg Config, now time.Time) {
	if b.failures == 0 {
		return
	}
	if b.allDown || now.Sub(b.failing) >= downAfter || b.due(cfg, now) {
		s.ConsolesDownSince = b.failing.UTC()
	}
	if b.noOther {
		s.UnansweredSince = b.failing.UTC()
	}
}

// Causes of blocking, in the order in which they are shown.
const (
	blockFull    = iota // the delivered map
	blockParked         // the parked entries
	blockRefused        // a LAM refuses everything
	blockCauses
)

// blockage is why nothing new is read; the zero value is none.
type blockage struct {
	cause   alert.Cause
	why, do string
}

func blockedBy(cause alert.Cause, with wording.Facts) blockage {
	row := cause.Wording()
	return blockage{cause, row.Explanation.Fill(with), row.Action.Fill(with)}
}

func (b blockage) text() string { return human.Join("; ", b.why, b.do) }

// block sets or removes a blockage, and reports whether its cause has changed.
func (b *board) block(slot int, why blockage) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	changed := b.blocks[slot].cause != why.cause
	b.blocks[slot] = why
	first := cmp.Or(b.blocks[:]...)
	b.status.Blocked, b.status.BlockedDo, b.status.BlockedBy = first.why, first.do, first.cause
	return changed
}

func (b *board) blockedText() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return cmp.Or(b.blocks[:]...).text()
}

// warn shows text under the key until it is replaced or, with an empty text, removed. It reports
// whether it has changed, which is when the log gets a line.
func (b *board) warn(key, text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.warned[key] == text {
		return false
	}
	if b.warned == nil {
		b.warned = make(map[string]string)
	}
	if text == "" {
		delete(b.warned, key)
	} else {
		b.warned[key] = text
	}
	return true
}

// Status is safe to call at any time, also before and after Run.
func (p *Pipeline) Status() Status {
	b := &p.board
	b.mu.Lock()
	s := b.status
	for _, key := range warningKeys {
		if text := b.warned[key]; text != "" {
			s.Warnings = append(s.Warnings, text)
		}
	}
	b.showOutage(&s, p.cfg, time.Now())
	f, c, behind, unrecorded := b.inFlight, b.clock, b.behind, b.errors[errorOfLedger]
	limit := b.limit
	s.MoreWaiting = b.queueFull.Load() || !b.readOnce || behind != 0 || !s.LAMAwaySince.IsZero() || s.Blocked != ""
	b.mu.Unlock()

	s.Name, s.Stream, s.Receiver = p.cfg.Name, p.cfg.Stream, p.cfg.Receiver
	s.Flow.Accepted, s.Flow.Posted, s.Flow.Read = b.accepted.Load(), b.posted.Load(), b.read.Load() // in this order, so that no count is ahead of its source
	s.Filter.Passed, s.Filter.Held = int(b.passed.Load()), int(b.filtered.Load())
	var oldest alert.Millis
	if f != nil {
		oldest, s.Undelivered = f.oldest()
	}
	p.showRateLimit(&s, limit)
	s.Skipped, s.OnHold, s.RereadEvery = int(b.skipped.Load()), int(b.onHold.Load()), time.Duration(b.rereadEvery.Load())
	s.MoreWaiting = s.MoreWaiting || !s.BehindAt.IsZero() && time.Now().After(s.BehindAt) || s.Starting && s.Undelivered > s.SetAside
	// What keeps the pipeline from working comes before what it would be doing.
	switch {
	case s.Phase == PhaseStopped:
	case unrecorded != "":
		s.Phase, s.Progress = PhaseAwayLedger, ""
	case !s.LAMAwaySince.IsZero():
		s.Phase, s.Progress = PhaseAwayLAM, ""
	case s.Blocked != "":
		s.Phase, s.Progress = PhaseBlocked, ""
	case !s.ConsolesDownSince.IsZero():
		s.Phase, s.Progress = PhaseAwaySCOM, ""
	case s.RateLimitedBy != "":
		s.Phase, s.Progress = PhaseRateLimited, ""
	}
	s.Cursor = p.ledger.Position().Cursor
	if f == nil {
		return s
	}
	now := c.now()
	if now == 0 { // no answer yet in this term: SCOM has been read up to the cursor
		now, behind = alert.MillisOf(time.Now()), s.Cursor
	}
	if behind != 0 && (oldest == 0 || behind < oldest) {
		oldest = behind
	}
	s.LagKnown = oldest != 0 || s.Cursor != 0
	if oldest != 0 && now > oldest {
		s.Lag = now.Sub(oldest)
	}
	return s
}

// warningKeys is the closed set of warnings, in the order in which they are shown.
var warningKeys = []string{warnNoDate, warnLate, warnVanished, warnRefused, warnParked, warnUnread, warnReconcile}

const (
	warnNoDate    = "no-date"
	warnLate      = "late"
	warnVanished  = "vanished"
	warnRefused   = "refused"
	warnParked    = "parked"
	warnUnread    = "unread"
	warnReconcile = "reconcile"
)
