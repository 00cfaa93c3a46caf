package health

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/wording"
)

const (
	// logDelay is how long a finding must last before it is logged. The status shows it at once.
	logDelay = 3 * time.Second
	// maxLogDelay is how long a line may be postponed while the fault's variant keeps changing.
	maxLogDelay = 15 * time.Second
	// maxLinesPerBurst is how many lines about one fault are logged without a quiet period. After
	// that the fault is logged as flapping, once per repeatInterval.
	maxLinesPerBurst = 4
	repeatInterval   = 30 * time.Minute
	// minStableTime is how long a flapping fault must stay in one state to be logged normally
	// again. The state must also last twice as long as it did before. After quietPeriod in one
	// state, the count of lines resets. quietPeriod doubles with each burst of flapping, up to
	// repeatInterval, because some faults come in bursts minutes apart.
	minStableTime = time.Minute
	quietPeriod   = 5 * time.Minute
	// maxProofDelay is how long the line about a fault's end waits for proof; see
	// Assessment.recovered. A new term's first query to a hung console may take a minute.
	maxProofDelay = 2 * time.Minute
	// maxLoggedVariants limits the variants that are remembered for one fault.
	maxLoggedVariants = 100
)

// Assessment holds the findings behind the latest status. The worst finding decides the status's
// verdict.
type Assessment struct {
	Key     Key    // identifies the worst finding
	FaultID string // identifies the worst finding's fault; constant while that fault lasts
	// Headline is the verdict in a few words. It has no tense, so it can also describe a past
	// fault.
	Headline        string
	text            string // of the verdict, without the time
	onlyDestination string // set if the worst finding stops delivery to just this destination
	leading         bool
	leader          string
	healthy         finding // the state to log if nothing is wrong
	findings        []finding
	// recovered has an entry for each fault whose end needs proof, and reports whether there is
	// proof. Any other fault ends when it is not found.
	recovered map[Key]bool
	inherited []finding // outages that stopped delivery under the previous leader
}

// FindingLogger logs one line when a fault begins, one when its cause changes, and one when it
// ends, with its duration and the number of attempts. Repeated failures of the same kind are not
// logged. The leader logs all its findings. The other nodes log their own faults, and which node
// they follow.
//
// It is not safe for concurrent use.
type FindingLogger struct {
	log          hclog.Logger
	filterLogger filterLogger
	faults       map[Key]*trackedFault // by Key.logKey
	leading      bool
	healthy      healthyState
}

// healthyState tracks the logging of the states in which nothing is wrong.
type healthyState struct {
	cause       Key // the current state
	since       time.Time
	loggedCause Key // the state in the last line; zero to log it again
	loggedAt    time.Time
	lines       int // logged without a quiet period between them
}

// lineKind is the state of a fault that a log line reports.
type lineKind uint8

const (
	lineEnded lineKind = iota // also used before the first line
	lineActive
	lineFlapping
)

// NewFindingLogger returns a FindingLogger that writes to log.
func NewFindingLogger(log hclog.Logger) *FindingLogger { return &FindingLogger{log: log} }

// Assessment returns the findings behind the latest status.
func (m *Monitor) Assessment() Assessment {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.assessment
}

// Observe logs the changes since the previous assessment. Call it once a second.
func (l *FindingLogger) Observe(now time.Time, assessment Assessment) {
	if l.faults == nil {
		l.faults = map[Key]*trackedFault{}
	}
	if l.leading && !assessment.leading {
		l.healthy.loggedCause = Key{}
	}
	if !assessment.leading && assessment.leader != "" {
		l.dropLeaderFaults()
	}
	if assessment.leading && !l.leading {
		l.inherit(now, assessment.inherited)
	}
	l.leading = assessment.leading

	for _, fault := range l.faults {
		fault.seen = false
	}
	findings := findingsToLog(assessment)
	for _, f := range findings {
		l.track(now, f)
	}

	for _, key := range l.sortedKeys() {
		fault := l.faults[key]
		if !fault.seen && !assessment.leading && fault.Area != AreaNode {
			continue // there is no leader, and this node may lead again
		}
		if !fault.seen {
			fault.setActive(now, false)
		}
		recovered, needsProof := assessment.recovered[key]
		switch {
		case fault.active || recovered || !needsProof:
			l.logIfChanged(now, fault, assessment)
		case now.Sub(fault.changedAt) >= maxProofDelay: // no proof has come; log the current state instead
			if fault.lastLine != lineEnded {
				l.healthy.loggedCause = Key{}
			}
			delete(l.faults, key)
		}
		if !fault.active && fault.lastLine == lineEnded && fault.occurrences == 0 &&
			now.Sub(fault.loggedAt) >= repeatInterval {
			delete(l.faults, key)
		}
	}
	l.observeHealthy(now, assessment, len(findings))
}

// ObserveFiltered periodically logs how many alerts a Filter excludes.
func (l *FindingLogger) ObserveFiltered(now time.Time, pipelines []v1.Pipeline) {
	l.filterLogger.observe(now, l.log, pipelines)
}

// inherit adopts the previous leader's outages, so that this node logs their end.
func (l *FindingLogger) inherit(now time.Time, outages []finding) {
	for _, f := range outages {
		if l.faults[f.logKey()] == nil {
			l.faults[f.logKey()] = &trackedFault{
				finding:        f,
				active:         true,
				lastLine:       lineActive,
				changedAt:      now,
				loggedAt:       now,
				loggedVariants: map[faultVariant]time.Time{},
				inherited:      true,
			}
		}
	}
}

// findingsToLog returns the findings that this node logs, worst first, with one for each log key.
func findingsToLog(assessment Assessment) []finding {
	var all []finding
	stopped := map[Area]bool{}
	for _, f := range assessment.findings {
		isLoggedByLeader := !assessment.leading && f.Area != AreaNode
		if f.loggedElsewhere || isLoggedByLeader {
			continue
		}
		all = append(all, f)
		stopped[f.Area] = stopped[f.Area] || f.stopsAll()
	}

	slices.SortStableFunc(all, func(a, b finding) int { return levelRank[b.level] - levelRank[a.level] })
	seen := map[Key]bool{}
	return slices.DeleteFunc(all, func(f finding) bool {
		isDuplicate := seen[f.logKey()]
		isHiddenByOutage := f.level != v1.Stopped && f.Area != AreaOther && f.Area != AreaNode && stopped[f.Area]
		seen[f.logKey()] = true
		return isDuplicate || isHiddenByOutage
	})
}

// dropLeaderFaults drops the faults that the next leader will log if they persist.
func (l *FindingLogger) dropLeaderFaults() {
	maps.DeleteFunc(l.faults, func(_ Key, m *trackedFault) bool { return m.Area != AreaNode })
}

// sortedKeys returns the faults in the order of logging: first the ended ones, then the worst.
func (l *FindingLogger) sortedKeys() []Key {
	return slices.SortedFunc(maps.Keys(l.faults), func(a, b Key) int {
		x := l.faults[a]
		y := l.faults[b]
		if x.seen != y.seen {
			if y.seen {
				return -1
			}
			return 1
		}
		return cmp.Or(levelRank[y.level]-levelRank[x.level], cmp.Compare(a.encode(), b.encode()))
	})
}

// track updates the fault that a current finding belongs to.
func (l *FindingLogger) track(now time.Time, f finding) {
	fault := l.faults[f.logKey()]
	if fault == nil {
		fault = &trackedFault{loggedVariants: map[faultVariant]time.Time{}}
		l.faults[f.logKey()] = fault
	}

	if !fault.active {
		fault.occurrences++
	}
	fault.setActive(now, true)
	if fault.lastLine == lineActive { // a gap that was too short to log does not divide the fault
		f.since = earlier(f.since, fault.since)
	}

	if variant := (faultVariant{level: f.level, cause: f.Cause, dedupKey: f.dedupKey}); variant != fault.variant {
		fault.variant = variant
		fault.variantSince = now
	}
	fault.finding = f
	fault.seen = true
}

// logIfChanged logs a line about the fault if the last line is outdated.
func (l *FindingLogger) logIfChanged(now time.Time, fault *trackedFault, assessment Assessment) {
	stateAge := now.Sub(fault.changedAt)
	if stateAge < logDelay {
		return
	}

	isStable := stateAge >= min(max(minStableTime, 2*fault.maxDuration[fault.active]), repeatInterval)
	if isStable && stateAge >= min(quietPeriod<<min(fault.bursts, 8), repeatInterval) {
		fault.lines = 0
		clear(fault.maxDuration)
	}
	if stateAge >= repeatInterval {
		fault.bursts = 0
	}

	nothingToReport := fault.occurrences == 0 || fault.tries == 0 // no recurrence, or no failed attempt
	switch {
	case fault.lastLine == lineFlapping && !isStable:
		if fault.occurrences > 0 && now.Sub(fault.loggedAt) >= repeatInterval {
			l.logFault(now, fault, lineFlapping, assessment)
		}
		// The variant may change again in a moment.
	case fault.active && now.Sub(fault.variantSince) < logDelay && stateAge < maxLogDelay:
	case fault.active && fault.lastLine == lineActive:
		if !fault.loggedRecently(now) {
			l.logFault(now, fault, lineActive, assessment)
		}
	case !fault.active && fault.lastLine == lineEnded && nothingToReport:
		fault.occurrences = 0
	case fault.lines >= maxLinesPerBurst && fault.lastLine != lineFlapping:
		l.logFault(now, fault, lineFlapping, assessment)
	case fault.active:
		l.logFault(now, fault, lineActive, assessment)
	default:
		l.logFault(now, fault, lineEnded, assessment)
	}
}

// logFault logs a line of the given kind.
func (l *FindingLogger) logFault(now time.Time, fault *trackedFault, kind lineKind, assessment Assessment) {
	switch {
	case kind == lineFlapping:
		if fault.lastLine != lineFlapping {
			fault.bursts++
		}
		l.write(fault.level, fault.flappingLine(assessment),
			append(fault.logFields, occurrenceLogFields(fault.occurrences)...))
	case kind == lineActive:
		if fault.lastLine != lineActive {
			clear(fault.loggedVariants)
		}
		fault.lastLoggedVariant = fault.variant
		fault.loggedVariants[fault.variant] = now
		l.write(fault.level, fault.activeLine(assessment), append(fault.logFields, occurrenceLogFields(fault.occurrences)...))
	case fault.lastLine == lineEnded: // its beginning was not logged
		l.write(v1.Degraded, wording.Brief.Fill(wording.Facts{
			Subject: trimPeriod(fault.text),
			Detail:  fault.recoveryText(),
		}), append(fault.logFields, occurrenceLogFields(fault.occurrences)...))
	default:
		fields := occurrenceLogFields(fault.occurrences)
		if fault.inherited {
			fields = append(fields, "since", fault.since.UTC().Format(time.RFC3339))
		}
		l.write(v1.OK, l.recoveryLine(fault, assessment), fields)
	}

	fault.inherited = false
	fault.lastLine = kind
	fault.occurrences = 0
	fault.loggedAt = now
	fault.lines++
}

func isStopped(assessment Assessment) bool {
	return slices.ContainsFunc(findingsToLog(assessment), func(f finding) bool { return f.level == v1.Stopped })
}

// recoveryLine returns the log line for the end of a fault. If that line also reports the healthy
// state, it marks the state as logged.
func (l *FindingLogger) recoveryLine(fault *trackedFault, assessment Assessment) string {
	lasted := fault.changedAt.Sub(fault.since).Round(time.Second).String()
	if fault.Key == noLeaderKey {
		if !assessment.leading {
			l.healthy.loggedCause = assessment.healthy.faultKey() // the line also names the leader
		}
		return fault.Cause.Wording().OverLog.Fill(wording.Facts{
			Leading:  assessment.leading,
			Leader:   assessment.leader,
			Duration: lasted,
		})
	}

	text := wording.Ended.Fill(wording.Facts{Detail: fault.recoveryText(), Duration: lasted, Count: fault.tries})
	if fault.level != v1.Stopped || !assessment.leading {
		return text + "."
	}
	if isStopped(assessment) {
		return wording.StillStopped.Fill(wording.Facts{Detail: text})
	}
	if assessment.healthy.faultKey() == deliveringKey {
		l.healthy.loggedCause = deliveringKey
	}
	return wording.DeliveringAgain.Fill(wording.Facts{Detail: text})
}

// observeHealthy logs the state in which nothing is wrong, such as which node this one follows.
func (l *FindingLogger) observeHealthy(now time.Time, assessment Assessment, numFindings int) {
	state := &l.healthy
	if assessment.healthy.faultKey() == leaderChangingKey {
		return // a brief state; the next one is logged
	}

	if assessment.healthy.faultKey() != state.cause {
		if now.Sub(state.since) >= quietPeriod {
			state.lines = 0
		}
		state.cause = assessment.healthy.faultKey()
		state.since = now
	}

	for _, other := range l.faults {
		if other.lastLine != lineEnded && assessment.leading {
			return // the fault's end must be logged first
		}
	}
	hasOwnFault := numFindings > 0 && (assessment.leading || assessment.leader == "")
	if hasOwnFault || state.loggedCause == state.cause || now.Sub(state.since) < logDelay {
		return
	}
	// A backlog that keeps recurring is logged only once per repeatInterval.
	if state.cause == catchingUpKey && state.lines > 1 && now.Sub(state.loggedAt) < repeatInterval {
		return
	}

	state.loggedCause = state.cause
	state.loggedAt = now
	state.lines++
	l.write(v1.OK, assessment.healthy.explanation(), assessment.healthy.logFields)
}

func (l *FindingLogger) write(level v1.Level, text string, fields []any) {
	write := l.log.Info
	switch level {
	case v1.Stopped:
		write = l.log.Error
	case v1.Degraded:
		write = l.log.Warn
	}
	if len(fields) > 0 {
		text = trimPeriod(text)
	}
	write(text, fields...)
}

// occurrenceLogFields returns how often a fault has begun since its last line, if more than once.
func occurrenceLogFields(times int) []any {
	if times < 2 {
		return nil
	}
	return []any{"times", times}
}
