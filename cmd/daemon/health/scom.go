package health

import (
	"cmp"
	"errors"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
)

// ConsoleRemedy returns the remedy for a web console that failed with the given cause.
func ConsoleRemedy(c alert.Cause) string { return cmp.Or(c.Remedy(), alert.CauseUnreachable.Remedy()) }

// missingGroupFindings reports a pipeline that reads only some of its Groups.
func missingGroupFindings(p pipeline.Status) []finding {
	if p.MissingGroups == "" {
		return nil
	}
	facts := wording.Facts{Detail: p.MissingGroups, Receiver: destinationOf(p.Name)}
	return []finding{pipelineFinding(p, alert.CauseGroupsMissing, facts)}
}

// unknownHostFindings reports a pipeline that selects alerts by server or by group, and cannot
// determine that for some alerts.
func unknownHostFindings(p pipeline.Status) (out []finding) {
	add := func(cause alert.Cause, fault string) {
		if fault != "" {
			out = append(out, pipelineFinding(p, cause, wording.Facts{Detail: fault, Receiver: destinationOf(p.Name)}))
		}
	}
	add(alert.CauseNoWatchers, p.HostStatus.WatchersFault)
	add(alert.CauseTeamGroup, p.HostStatus.TeamGroupFault)
	add(alert.CauseNoComputers, p.HostStatus.ListFault)
	return out
}

// PipelineBlocker is a problem that stops or limits a leader's delivery. Either some or all
// pipelines do not run, or they run but a destination, endpoint or console (SCOM server) is
// unusable. The zero value means that there is no such problem.
type PipelineBlocker struct {
	Cause        alert.Cause
	Subject      string // the destination or console
	Err          error  // nil if Cause needs no detail
	OnlyDegrades bool   // not a stop of delivery, for example because it is configured; gradeOutages may still raise the level
}

// PipelineBlockerOf classifies an error that keeps the pipelines from starting.
func PipelineBlockerOf(err error) PipelineBlocker {
	if faults, ok := errors.AsType[settings.Faults](err); ok {
		return PipelineBlocker{Cause: alert.CauseNewerSettings, Err: errors.New(faults[0].String())}
	}
	if f, ok := alert.FaultOf(err); ok {
		return PipelineBlocker{Cause: alert.CauseSCOMDownAtStart, Subject: f.Console, Err: f}
	}
	return PipelineBlocker{Cause: alert.CauseNotStarted, Err: err}
}

func (b PipelineBlocker) finding() finding {
	f := finding{Key: Key{Area: AreaOther, Cause: b.Cause}, level: v1.Stopped}
	f.server = b.Subject
	if b.OnlyDegrades {
		f.level = v1.Degraded
	}
	facts := wording.Facts{Subject: b.Subject}
	if fault, ok := alert.FaultOf(b.Err); ok && b.Cause == alert.CauseSCOMDownAtStart {
		f.Area = AreaSCOM
		f.reason = fault.Cause
		f.logFields = responseLogFields(fault.Err.Error())
		facts.Detail = fault.Summary
		facts.Answer = fault.Err.Error()
	} else if b.Err != nil {
		facts.Detail = b.Err.Error()
	}
	return f.withWording(facts)
}

// localNotReadyFinding reports that this node lacks a file or program that it would need as leader.
func localNotReadyFinding(err error) finding {
	f := finding{
		Key:            Key{Area: AreaNode, Cause: alert.CauseLocalNotReady},
		level:          v1.Degraded,
		notReadyReason: err.Error(),
	}
	if _, ok := errors.AsType[*settings.NoSDKError](err); ok {
		f.reason = alert.CauseNoSDK
	}
	return f.withWording(wording.Facts{Detail: human.Sentence(err.Error())})
}

// LogonAlarm returns the alarm that SCOM rejects logons. A pipeline raises it instead of the alarm
// about an outage of SCOM. atOnce raises it without waiting for OutageAlertAfter, for when all
// logons are paused for long.
func LogonAlarm(rejected []scom.RejectedAccount, atOnce bool) alarms.Alarm {
	const cause = alert.CauseAccountRejected
	a := alarms.Alarm{
		Kind:        alarms.KindSCOMLogon,
		Raised:      atOnce,
		ClearedText: cause.Wording().AlarmCleared.Fill(wording.Facts{}),
	}
	var all []string
	for _, r := range rejected {
		if r.IsInconclusive() {
			continue
		}
		facts := wording.Facts{
			Subject: r.Account,
			Server:  r.Server,
			Detail:  r.Reason,
			Count:   r.Count,
			Time:    r.Until.UTC().Format("15:04:05 UTC"),
		}
		all = append(all, cause.Wording().Alarm.Fill(facts))
		a.Headline = cause.Headline(r.RemedyCause(), r.Server)
		a.Text = wording.WhatToDo.Fill(wording.Facts{
			Detail: strings.Join(all, " "),
			Advice: r.RemedyCause().RemedyAt(r.Server),
		})
	}
	return a
}

// logonFindings reports rejected logons. They need not stop delivery, because another account or an
// open session may still work.
func logonFindings(rejected []scom.RejectedAccount) []finding {
	var out []finding
	for _, r := range rejected {
		cause := alert.CauseAccountRejected
		if r.IsInconclusive() {
			cause = alert.CauseAccountNoResponse
		}
		f := finding{
			Key:   Key{Area: AreaSCOM, Cause: cause, Subject: r.Account},
			level: v1.Degraded,
			tries: r.Count,
		}
		facts := wording.Facts{
			Server: r.Server,
			Detail: r.Brief(),
			Time:   r.Until.UTC().Format("15:04 UTC"),
			Advice: r.RemedyCause().RemedyAt(r.Server),
		}
		out = append(out, f.withWording(facts))
	}
	return out
}

// noAlertsDelay is how long SCOM may return no alerts at all before that is a finding.
const noAlertsDelay = time.Minute

// noAlertsFindings reports an account to which SCOM shows no alerts at all, which would otherwise
// look healthy.
func noAlertsFindings(cfg *settings.Cluster, consoles []scom.ConsoleStatus) []finding {
	now := time.Now()
	for _, c := range consoles {
		if !c.InUse || c.NoAlertsSince.IsZero() || now.Sub(c.NoAlertsSince) < noAlertsDelay {
			continue
		}
		f := finding{
			Key:   Key{Area: AreaSCOM, Cause: alert.CauseNoAlertsVisible},
			level: v1.Degraded,
			since: c.NoAlertsSince.UTC(),
		}
		return []finding{f.withWording(wording.Facts{Detail: accountOf(cfg), Time: clockTime(f.since)})}
	}
	return nil
}

// accountOf returns the account that reads the first SCOM server, or "" for the account that runs
// this process.
func accountOf(cfg *settings.Cluster) string {
	if cfg == nil || len(cfg.ScomServers) == 0 || cfg.WinAuthOverride {
		return ""
	}
	return cfg.ScomServers[0].Account()
}
