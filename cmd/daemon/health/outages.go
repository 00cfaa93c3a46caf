package health

import (
	"cmp"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
)

// maxOutageGap is how long an outage may go unobserved, during a change of leader or settings, and
// still count as the same outage. A new term's first query to a hung console may take a minute.
const maxOutageGap = 2 * time.Minute

// outageHistory records when the outages of SCOM and of the destinations began. A pipeline restarts
// with each term, and with each change of the settings that affects it, so an outage may be older.
type outageHistory map[Key]outage // by Key.faultKey

type outage struct {
	since, lastSeen time.Time
	finding         finding // as last seen
}

// applyLeaderReport replaces the history with the fault in the leader's report. It does nothing if
// there is no report, or if that leader has only just started.
func (o outageHistory) applyLeaderReport(r Report) {
	key := decodeKey(r.Cause)
	if r.from == "" || key == startingKey {
		return
	}
	clear(o)
	if r.Level == v1.OK || r.Since.IsZero() {
		return
	}

	var facts wording.Facts
	name := destinationOf(key.Subject)
	if slices.ContainsFunc(r.Endpoints, func(l v1.LAM) bool {
		return l.Destination == name && l.Type != settings.TypeLAM
	}) {
		facts.Receiver = name
	}
	f := finding{Key: key, level: r.Level, since: r.Since}.withWording(facts)
	f.text = r.Text
	f.remedy = r.Remedy
	f.onlyDestination = r.OnlyDestination
	// The key lacks the underlying cause, so prefer the leader's wording.
	f.headline = cmp.Or(r.Headline, f.headline)
	f.topic = cmp.Or(r.Topic, f.topic)
	o[key] = outage{since: r.Since, lastSeen: r.receivedAt, finding: f}
}

// stoppingFindings returns the recent outages that stop delivery. It omits AreaOther, for which the
// next leader makes its own findings. The result is never nil.
func (o outageHistory) stoppingFindings(now time.Time) []finding {
	out := []finding{}
	for _, old := range o {
		if old.finding.level == v1.Stopped && old.finding.Area != AreaOther && now.Sub(old.lastSeen) < maxOutageGap {
			f := old.finding
			f.since = old.since
			out = append(out, f)
		}
	}
	return out
}

// recordAndBackdate stores f in the history. If f continues a recent outage, it moves f.since back
// to that outage's beginning.
func (o outageHistory) recordAndBackdate(f *finding, now time.Time) {
	if f.since.IsZero() {
		return
	}
	if old, ok := o[f.faultKey()]; ok && now.Sub(old.lastSeen) < maxOutageGap && old.since.Before(f.since) {
		f.since = old.since
	}
	o[f.faultKey()] = outage{since: f.since, lastSeen: now, finding: *f}
}

// dropEnded drops the outages that the pipeline shows to have ended.
func (o outageHistory) dropEnded(p pipeline.Status) {
	if p.ConsolesDownSince.IsZero() && p.PollsFailingSince.IsZero() && !p.LastPoll.IsZero() {
		delete(o, scomKey(p.Name))
	}
	if p.DestinationDownSince.IsZero() && !p.LastSent.IsZero() {
		delete(o, destinationKey(p.Name))
	}
}

// recoveredFaults reports, for each fault whose end needs proof, whether a pipeline or server has
// provided it. After a restart of the pipelines, the mere absence of a fault proves nothing. Nor
// does a spare server's fault end just because the server comes into use.
func recoveredFaults(s *v1.Status, pipes, events []pipeline.Status) map[Key]bool {
	recovered := map[Key]bool{}
	for _, c := range s.SCOM {
		recovered[Key{Area: AreaSCOM, Cause: alert.CauseSpareConsoleDown, Subject: c.Name}] = isWorkingState(c.State)
	}
	for _, l := range s.LAMs {
		recovered[Key{Area: AreaDestination, Cause: alert.CauseSpareEndpointDown, Subject: l.Name}] = isWorkingState(l.State)
	}

	allRead := len(pipes) > 0
	for _, p := range pipes {
		allRead = allRead && p.ConsolesDownSince.IsZero() && p.PollsFailingSince.IsZero() && !p.LastPoll.IsZero()
		recovered[destinationKey(p.Name)] = p.DestinationDownSince.IsZero() && !p.LastSent.IsZero()
	}
	recovered[scomKey("")] = allRead
	if len(events) > 0 {
		recovered[eventsLogKey] = !slices.ContainsFunc(events, func(p pipeline.Status) bool {
			return !eventsUnreadSince(p).IsZero() || p.LastPoll.IsZero()
		})
	}
	return recovered
}

// isWorkingState reports whether a server's state shows a successful request or connection test.
func isWorkingState(state string) bool { return state == "ok" || state == "reachable" }

// firstPollFindings covers the time before a term's first response from SCOM, which may be minutes.
// It returns the previous term's outage, or else reports a slow first poll. m.mu must be held.
func (m *Monitor) firstPollFindings(p pipeline.Status, lastResponse, now time.Time) []finding {
	if !p.LastPoll.IsZero() || !p.LastSent.IsZero() || !p.ConsolesDownSince.IsZero() || !p.PollsFailingSince.IsZero() ||
		!p.DestinationDownSince.IsZero() || p.Blocked != "" {
		delete(m.firstQuerySince, p.Name)
		return nil
	}

	if m.firstQuerySince == nil {
		m.firstQuerySince = map[string]time.Time{}
	}
	began, ok := m.firstQuerySince[p.Name]
	if old, known := m.outages[scomKey(p.Name)]; !ok && known && now.Sub(old.lastSeen) < maxOutageGap {
		old.finding.since = old.since
		return []finding{old.finding}
	}
	if !ok {
		m.firstQuerySince[p.Name] = now
		return nil
	}

	f := finding{
		Key:   Key{Area: AreaSCOM, Cause: alert.CauseFirstPollSlow, Subject: p.Name},
		level: v1.Degraded,
		since: began,
	}
	switch waited := now.Sub(began); {
	case waited < gracePeriod:
		return nil
	case waited >= maxFirstPollTime && now.Sub(lastResponse) >= maxFirstPollTime:
		f.level = v1.Stopped
		f.Cause = alert.CauseFirstPollNoResponse
	}
	return []finding{f.withWording(wording.Facts{Advice: alert.CauseSlow.Remedy()})}
}

// inheritedDestinationOutage returns the previous term's outage of a destination, as long as this
// term may have something to post and has not posted yet. m.mu must be held.
func (m *Monitor) inheritedDestinationOutage(p pipeline.Status, now time.Time) []finding {
	old, known := m.outages[destinationKey(p.Name)]
	if !known || now.Sub(old.lastSeen) >= maxOutageGap {
		return nil
	}
	scomFails := !p.PollsFailingSince.IsZero() || !p.ConsolesDownSince.IsZero()
	hasTriedToPost := !p.DestinationDownSince.IsZero() || !p.LastSent.IsZero()
	hasNothingToPost := !p.LastPoll.IsZero() && p.Undelivered == 0
	if scomFails || hasTriedToPost || hasNothingToPost {
		return nil
	}

	old.finding.since = old.since
	return []finding{old.finding}
}

// maxFirstPollTime is how long the first poll may go without a result before that is an outage. The
// checks of the console and of Groups take several queries each, which may all be slow. A hung
// console fails the poll much sooner.
const maxFirstPollTime = 5 * time.Minute

func lastResponseAt(consoles []scom.ConsoleStatus) (last time.Time) {
	for _, c := range consoles {
		last = later(last, c.LastOK)
	}
	return last
}

// trackPipelineFindings returns the pipelines' findings, dated from their beginning in any term,
// and updates the history. lastResponse is when a console last completed a query. m.mu must be
// held.
func (m *Monitor) trackPipelineFindings(
	v cluster.View, leader Report, pipes []pipeline.Status, lastResponse time.Time,
) []finding {
	if m.outages == nil {
		m.outages = outageHistory{}
	}
	if !v.Leading {
		m.outages.applyLeaderReport(leader)
		m.firstQuerySince = nil
		m.inheritedOutages = nil
	} else if m.inheritedOutages == nil {
		m.inheritedOutages = m.outages.stoppingFindings(time.Now())
	}

	var out []finding
	for _, p := range pipes {
		m.outages.dropEnded(p)
		found := pipelineFindings(p)
		if v.Leading {
			found = append(found, m.firstPollFindings(p, lastResponse, time.Now())...)
			found = append(found, m.inheritedDestinationOutage(p, time.Now())...)
		}
		for _, f := range found {
			m.outages.recordAndBackdate(&f, time.Now())
			out = append(out, f)
		}
	}

	if !v.Leading && v.Leader != "" && leader.from == "" {
		out = append(out, m.outages.earlierOutageFindings(v.Leader, time.Now())...)
	}
	return out
}

// earlierOutageFindings reports the outages of earlier terms, until the current leader's report
// arrives.
func (o outageHistory) earlierOutageFindings(leader string, now time.Time) []finding {
	var out []finding
	for key, old := range o {
		if now.Sub(old.lastSeen) < maxOutageGap {
			f := finding{
				Key:             relayedKey(alert.CauseEarlierOutage, leader, key),
				level:           v1.Degraded,
				since:           old.since,
				loggedElsewhere: true,
			}
			out = append(out, f.withWording(wording.Facts{Node: leader, Detail: old.finding.text, Advice: old.finding.remedy}))
		}
	}
	slices.SortFunc(out, func(a, b finding) int { return strings.Compare(a.Subject, b.Subject) })
	return out
}
