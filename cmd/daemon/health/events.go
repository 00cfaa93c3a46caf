package health

import (
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
)

// This file handles the pipelines of SCOM's events. Events page nobody, so a fault that affects
// only events degrades the status, and the verdict stays about alerts.

// splitByStream separates the main pipelines, which determine whether the node counts as
// delivering, from the pipelines of events. If only events are polled, their pipelines are the main
// ones.
func splitByStream(all []pipeline.Status) (main, events []pipeline.Status) {
	events = lists.Filter(all, func(p pipeline.Status) bool { return p.Stream == pipeline.StreamEvents })
	if len(events) == 0 || len(events) == len(all) {
		return all, nil
	}
	return lists.Filter(all, func(p pipeline.Status) bool { return p.Stream != pipeline.StreamEvents }), events
}

// mainPipelines returns the running main pipelines, as splitByStream defines them.
func (in *Snapshot) mainPipelines() []Pipeline {
	isMain := func(p Pipeline) bool { return p.Stream != pipeline.StreamEvents }
	if count := lists.Count(in.Pipelines, isMain); count == 0 || count == len(in.Pipelines) {
		return in.Pipelines
	}
	return lists.Filter(in.Pipelines, isMain)
}

// destinationOf returns the name of a pipeline's destination.
func destinationOf(pipeline string) string {
	_, name, _ := strings.Cut(pipeline, "/")
	return name
}

// eventFindings reports the faults of the pipelines of events. It omits an outage or a missing
// group that the destination's pipeline of alerts reports.
func eventFindings(events, alerts []pipeline.Status) []finding {
	var out []finding
	for _, p := range events {
		ofAlerts, hasAlerts := lists.Find(alerts, func(a pipeline.Status) bool { return destinationOf(a.Name) == destinationOf(p.Name) })
		if p.Faults.Destination().IsActive() && !ofAlerts.Faults.Destination().IsActive() {
			f := destinationDownFinding(p)
			f.Cause = alert.CauseEventsUndelivered
			f.level = v1.Degraded
			f.stillDelivering = true
			out = append(out, f.withWording(wording.Facts{Detail: human.Sentence(f.text)}))
		}

		if !hasAlerts {
			out = append(out, missingGroupFindings(p)...)
		}

		if p.Blocked != "" {
			f := minorFinding(Key{Area: AreaOther, Cause: alert.CauseEventsBlocked, Subject: p.Name})
			f.reason = p.BlockedCause
			out = append(out, f.withWording(wording.Facts{Detail: human.Sentence(p.Blocked), Advice: p.BlockedRemedy}))
		}

		if p.Faults.Poll.IsActive() {
			f := faultFinding(Key{Area: AreaSCOM, Cause: alert.CauseEventsUnread, Subject: p.Name}, p.Faults.Poll, p.SCOMTries)
			f.level = v1.Degraded
			if f.reason == alert.CauseNoEvents { // unrelated to an outage of SCOM
				f.Area = AreaOther
			}
			f.stillDelivering = true
			out = append(out, f.withWording(wording.Facts{Detail: human.Sentence(p.Faults.Poll.Summary)}))
		}
	}
	return out
}

// eventsAlarmKind is part of the alarm's signature.
const eventsAlarmKind = "events-outage"

// EventsAlarms returns the alarm that a destination's events cannot be read although its alerts
// can. It also clears the alarm if events are not polled. An empty result leaves the alarm
// unchanged.
func EventsAlarms(name string, running []pipeline.Status, cfg *settings.Cluster) []alarms.Alarm {
	row := alert.CauseEventsUnread.Wording()
	alarm := alarms.Alarm{
		Kind:        eventsAlarmKind,
		Headline:    alert.CauseEventsUnread.Headline("", ""),
		ClearedText: row.AlarmCleared.Fill(wording.Facts{}),
	}
	receiver := statusOf(name, running)
	events := statusOf(pipeline.StreamEvents+"/"+destinationOf(name), running)
	poll := events.Faults.Poll
	switch {
	case receiver.Name == "":
		return nil
	case events.Name == "", events.SCOMTries == 0 && !events.LastPoll.IsZero():
		return []alarms.Alarm{alarm}
	case events.SCOMTries == 0, poll.Lasted < cfg.OutageAlertAfter:
		return nil
		// An outage of all of SCOM has its own alarm.
	case receiver.SCOMTries > 0, poll.LastTry.Before(receiver.SCOMRecovered):
		return nil
	}

	alarm.Raised = true
	alarm.Headline = alert.CauseEventsUnread.Headline(poll.Cause, poll.Server)
	alarm.LastTry = poll.LastTry
	// Only destinations of events get this alarm. If none of them takes general alarms, it must go
	// to the affected destination itself, as an alarm about its Groups does.
	alarm.DestinationOnly = poll.Cause.IsAboutGroups() ||
		!slices.ContainsFunc(cfg.EventPipelines(), settings.Destination.GetsAlarms)
	alarm.Text = row.Alarm.Fill(wording.Facts{
		Time:   human.UTC(poll.Since),
		Detail: human.Sentence(poll.Summary), Advice: ConsoleRemedy(poll.Cause),
	})
	return []alarms.Alarm{alarm}
}

// eventsLagText returns a sentence to append if events are catching up, or "".
func eventsLagText(events []pipeline.Status) string {
	for _, p := range events {
		if p.Phase == pipeline.PhaseCatchingUp {
			return " " + wording.EventsFollow.Fill(wording.Facts{Detail: p.Phase + " " + p.Progress})
		}
	}
	return ""
}
