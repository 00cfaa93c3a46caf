package health

import (
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
)

// deliveryFindings returns the findings of the main pipelines. While none runs on this node, and no
// leader reports, the stored faults stand in for them.
func (in verdictInput) deliveryFindings() (out []finding) {
	switch view := in.View; {
	case len(in.main) > 0:
		for _, p := range in.main {
			out = append(out, pipelineFindings(p)...)
			out = append(out, firstPollFindings(p, lastResponseAt(in.Consoles))...)
		}
	case view.Leading:
		return in.storedOutages()
	case view.Leader != "" && in.leaderReport.from == "":
		for _, old := range in.storedOutages() {
			f := finding{
				Key:             relayedKey(alert.CauseEarlierOutage, view.Leader, old.encode()),
				level:           v1.Degraded,
				since:           old.since,
				loggedElsewhere: true,
			}
			out = append(out, f.withWording(wording.Facts{Node: view.Leader, Detail: old.text, Advice: old.remedy}))
		}
	}
	return out
}

// storedOutages returns the outages that the replicated state has for the main pipelines.
func (in verdictInput) storedOutages() (out []finding) {
	main, _ := splitByStream(in.expectedPipelines())
	for _, p := range main {
		info, _ := in.View.State.Pipeline(p.Name)
		p.Faults = info.Flags.Faults.Inherit(time.Now())
		out = append(out, outageFindings(p)...)
	}
	return out
}

// outageFindings returns a finding for the pipeline's destination and for SCOM, if they have a fault.
func outageFindings(p pipeline.Status) (out []finding) {
	fault := p.Faults.Destination()
	isShownAsRetrying := !fault.OnlyAlert.IsZero() && p.Retrying > 0 // that finding names the alert
	if fault.IsActive() && !isShownAsRetrying {
		out = append(out, destinationDownFinding(p))
	}
	if poll := p.Faults.Poll; poll.IsActive() {
		f := faultFinding(scomKey(p.Name), poll, p.SCOMTries)
		if !p.IsSCOMDown() {
			f.Cause = alert.CauseLastPollFailed
			f.level = v1.Degraded
		}
		out = append(out, f.withWording(wording.Facts{Detail: poll.Summary}))
	}
	return out
}

// faultFinding returns a finding of level Stopped about a pipeline's fault, without its texts.
func faultFinding(key Key, fault ledger.Fault, tries int) finding {
	return finding{
		Key:       key,
		dedupKey:  dedupKey{reason: fault.Cause, server: fault.Server, httpStatus: fault.HTTPStatus},
		level:     v1.Stopped,
		since:     fault.Since,
		tries:     tries,
		logFields: responseLogFields(fault.ResponseText),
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

	isUnread := func(p pipeline.Status) bool { return p.Faults.Poll.IsActive() || p.LastPoll.IsZero() }
	recovered[scomKey("")] = len(pipes) > 0 && !slices.ContainsFunc(pipes, isUnread)
	if len(events) > 0 {
		recovered[eventsLogKey] = !slices.ContainsFunc(events, isUnread)
	}
	for _, p := range pipes {
		recovered[destinationKey(p.Name)] = !p.Faults.Destination().IsActive() && !p.LastSent.IsZero()
	}
	return recovered
}

// isWorkingState reports whether a server's state shows a successful request or connection test.
func isWorkingState(state string) bool { return state == "ok" || state == "reachable" }

// firstPollFindings reports that a pipeline has been waiting long for its first response from SCOM.
// lastResponse is when a console last completed a query.
func firstPollFindings(p pipeline.Status, lastResponse time.Time) []finding {
	began := p.Filter.Since
	hasResult := !p.LastPoll.IsZero() || !p.LastSent.IsZero() || p.Faults.Poll.IsActive() ||
		p.RetriesPosts() || p.Blocked != ""
	if hasResult || began.IsZero() {
		return nil
	}

	f := finding{
		Key:   Key{Area: AreaSCOM, Cause: alert.CauseFirstPollSlow, Subject: p.Name},
		level: v1.Degraded,
		since: began,
	}
	switch waited := time.Since(began); {
	case waited < gracePeriod:
		return nil
	case waited >= maxFirstPollTime && time.Since(lastResponse) >= maxFirstPollTime:
		f.level = v1.Stopped
		f.Cause = alert.CauseFirstPollNoResponse
	}
	return []finding{f.withWording(wording.Facts{Advice: alert.CauseSlow.Remedy()})}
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
