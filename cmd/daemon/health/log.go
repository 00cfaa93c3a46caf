package health

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

const (
	// logDelay is how long a state must last before it is logged. The status shows it at once.
	logDelay = 3 * time.Second
	// maxProofDelay is how long the line about a fault's end waits for proof; see
	// Assessment.recovered. A new term's first query to a hung console may take a minute.
	maxProofDelay = 2 * time.Minute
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
}

// Assessment returns the findings behind the latest status.
func (m *Monitor) Assessment() Assessment {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.assessment
}

// FindingLogger logs one line when a fault begins, one when its cause changes, and one when it
// ends, with its duration and the number of attempts. Package logging counts the lines of a fault
// that keeps returning. The leader logs all its findings. The other nodes log their own faults, and
// which node they follow.
//
// It is not safe for concurrent use.
type FindingLogger struct {
	log          hclog.Logger
	filterLogger filterLogger
	faults       map[Key]*trackedFault // by Key.logKey

	// The state in which nothing is wrong, such as following a certain leader.
	healthy       Key
	healthySince  time.Time
	loggedHealthy Key // zero to log the state again
}

// trackedFault is a current fault, or one whose end has not been logged yet.
type trackedFault struct {
	finding     // as last seen
	firstSeenAt time.Time
	lastSeenAt  time.Time
	logged      faultVariant // zero before the first line
}

// faultVariant holds the details of a fault that a line reports. A new variant gets a new line.
type faultVariant struct {
	level v1.Level
	cause alert.Cause
	dedupKey
}

// NewFindingLogger returns a FindingLogger that writes to log.
func NewFindingLogger(log hclog.Logger) *FindingLogger {
	return &FindingLogger{log: log, faults: map[Key]*trackedFault{}}
}

// Observe logs the changes since the previous assessment. Call it once a second.
func (l *FindingLogger) Observe(now time.Time, assessment Assessment) {
	if !assessment.leading && l.loggedHealthy == deliveringKey {
		l.loggedHealthy = Key{}
	}
	if !assessment.leading && assessment.leader != "" { // the new leader logs these if they persist
		maps.DeleteFunc(l.faults, func(_ Key, fault *trackedFault) bool { return fault.Area != AreaNode })
	}

	findings := findingsToLog(assessment)
	for _, f := range findings {
		l.track(now, f)
	}
	worstFirst := func(a, b Key) int {
		return cmp.Or(levelRank[l.faults[b].level]-levelRank[l.faults[a].level], cmp.Compare(a.encode(), b.encode()))
	}
	for _, key := range slices.SortedFunc(maps.Keys(l.faults), worstFirst) {
		l.logIfEnded(now, key, assessment)
	}
	for _, f := range findings {
		l.logIfChanged(now, l.faults[f.logKey()], assessment)
	}
	l.logHealthy(now, assessment)
}

// ObserveFiltered periodically logs how many alerts a Filter excludes.
func (l *FindingLogger) ObserveFiltered(now time.Time, pipelines []v1.Pipeline) {
	l.filterLogger.observe(now, l.log, pipelines)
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

func isStopped(assessment Assessment) bool {
	return slices.ContainsFunc(findingsToLog(assessment), func(f finding) bool { return f.level == v1.Stopped })
}

// track updates the fault that a current finding belongs to.
func (l *FindingLogger) track(now time.Time, f finding) {
	fault := l.faults[f.logKey()]
	if fault == nil {
		fault = &trackedFault{finding: f, firstSeenAt: now}
		l.faults[f.logKey()] = fault
	}
	f.since = earlier(f.since, fault.since) // a gap that was too short to log does not divide the fault
	fault.finding = f
	fault.lastSeenAt = now
}

// logIfChanged logs a fault that is new, or whose variant has changed since its last line.
func (l *FindingLogger) logIfChanged(now time.Time, fault *trackedFault, assessment Assessment) {
	variant := faultVariant{level: fault.level, cause: fault.Cause, dedupKey: fault.dedupKey}
	if variant == fault.logged || now.Sub(fault.firstSeenAt) < logDelay {
		return
	}
	fault.logged = variant

	f := fault.finding
	if f.logText != "" {
		f.text = f.logText
		f.remedy = ""
	}
	// The line must not claim that alerts are delivered while another fault stops delivery.
	if !isStopped(assessment) {
		f.text = f.explanation()
	}
	f.stillDelivering = false
	l.write(f.level, v1.Verdict{Text: verdictText(f), Do: f.remedy}.Sentence(), f.logFields)
}

// logIfEnded logs the end of a fault that is no longer found, and forgets the fault.
func (l *FindingLogger) logIfEnded(now time.Time, key Key, assessment Assessment) {
	fault := l.faults[key]
	absence := now.Sub(fault.lastSeenAt)
	mayLeadAgain := !assessment.leading && fault.Area != AreaNode
	recovered, needsProof := assessment.recovered[key]
	lacksProof := needsProof && !recovered
	awaitsProof := lacksProof && absence < maxProofDelay
	if absence <= logDelay || mayLeadAgain || awaitsProof {
		return
	}

	delete(l.faults, key)
	recovery := cmp.Or(fault.endedLogText, wording.Over.Fill(wording.Facts{Detail: trimPeriod(fault.text)}))
	switch {
	case lacksProof: // the current state is logged instead
		l.loggedHealthy = Key{}
	case fault.logged != faultVariant{}:
		l.write(v1.OK, l.recoveryLine(fault, recovery, assessment), nil)
	case fault.tries > 0: // attempts have failed, but too briefly for a line
		text := wording.Brief.Fill(wording.Facts{Subject: trimPeriod(fault.text), Detail: recovery})
		l.write(v1.Degraded, text, fault.logFields)
	}
}

// recoveryLine returns the log line for the end of a fault. If that line also reports the healthy
// state, it marks the state as logged.
func (l *FindingLogger) recoveryLine(fault *trackedFault, recovery string, assessment Assessment) string {
	const observeInterval = time.Second // the fault has ended by the next observation
	lasted := (fault.lastSeenAt.Sub(fault.since) + observeInterval).Round(time.Second).String()
	if fault.Key == noLeaderKey {
		if !assessment.leading {
			l.loggedHealthy = assessment.healthy.faultKey() // the line also names the leader
		}
		return fault.Cause.Wording().OverLog.Fill(wording.Facts{
			Leading:  assessment.leading,
			Leader:   assessment.leader,
			Duration: lasted,
		})
	}

	text := wording.Ended.Fill(wording.Facts{Detail: recovery, Duration: lasted, Count: fault.tries})
	if fault.level != v1.Stopped || !assessment.leading {
		return text + "."
	}
	if isStopped(assessment) {
		return wording.StillStopped.Fill(wording.Facts{Detail: text})
	}
	if assessment.healthy.faultKey() == deliveringKey {
		l.loggedHealthy = deliveringKey
	}
	return wording.DeliveringAgain.Fill(wording.Facts{Detail: text})
}

// logHealthy logs the state in which nothing is wrong, once the end of every fault is logged.
func (l *FindingLogger) logHealthy(now time.Time, assessment Assessment) {
	state := assessment.healthy.faultKey()
	if state == leaderChangingKey {
		return // a brief state; the next one is logged
	}
	if state != l.healthy {
		l.healthy = state
		l.healthySince = now
	}

	followsLeader := !assessment.leading && assessment.leader != ""
	hasOwnFault := len(l.faults) > 0 && !followsLeader
	if hasOwnFault || state == l.loggedHealthy || now.Sub(l.healthySince) < logDelay {
		return
	}
	l.loggedHealthy = state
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
