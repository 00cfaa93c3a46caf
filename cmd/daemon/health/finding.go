package health

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

// Key identifies a finding. Decisions use the key and the finding's other typed fields, never its
// text.
type Key struct {
	Area    Area
	Cause   alert.Cause
	Subject string // the pipeline, server, node or account; empty if there is only one
}

// Area is the part of the system that a finding belongs to. During an outage of SCOM or a
// destination, the lesser findings of that area are not logged.
type Area string

// The areas.
const (
	AreaSCOM        Area = "scom"
	AreaDestination Area = "lam"
	AreaNode        Area = "node" // this node, not the leader
	AreaOther       Area = ""
)

// faultKey returns the key that stays the same for as long as the fault lasts. For example, the
// cause "scom: last poll" is a variant of the fault "scom".
func (k Key) faultKey() Key {
	family, _, _ := strings.Cut(string(k.Cause), ": ")
	k.Cause = alert.Cause(family)
	return k
}

// logKey returns the key under which the fault is logged. An outage of SCOM is logged once for all
// pipelines.
func (k Key) logKey() Key {
	switch fault := k.faultKey(); {
	case fault.Cause == alert.CauseSCOMDown, k.Cause == alert.CauseSCOMDownAtStart:
		return scomKey("")
	case k.Cause == alert.CauseEventsUnread:
		return eventsLogKey
	default:
		return fault
	}
}

var eventsLogKey = Key{Area: AreaSCOM, Cause: alert.CauseEventsUnread}

func scomKey(pipeline string) Key {
	return Key{Area: AreaSCOM, Cause: alert.CauseSCOMDown, Subject: pipeline}
}

func destinationKey(pipeline string) Key {
	return Key{Area: AreaDestination, Cause: alert.CauseDestinationDown, Subject: pipeline}
}

// encode returns the fault as a Report.Cause.
func (k Key) encode() string { return strings.TrimSpace(string(k.faultKey().Cause) + " " + k.Subject) }

// relayedKey returns the key under which this node shows a finding of the leader.
func relayedKey(cause alert.Cause, leader, encodedKey string) Key {
	return Key{Area: AreaOther, Cause: cause, Subject: leader + " " + encodedKey}
}

// finding is one problem. The worst finding becomes the verdict.
type finding struct {
	Key
	dedupKey
	level           v1.Level
	since           time.Time     // if it is zero, firstSeen sets it
	grace           time.Duration // how long the finding must last before it counts
	stillDelivering bool          // alerts are delivered nevertheless
	loggedElsewhere bool          // FindingLogger skips it, usually because another line or node reports it
	onlyLogged      bool          // the status leaves it out
	alsoWarning     bool          // show it as a warning if another finding is the verdict
	tries           int           // failed attempts so far
	logFields       []any         // keys and values for the log, such as a server's response

	destination string // named by the headline, in place of a server or a pipeline
	stops       string // the name of the only destination that gets nothing, whatever the level is

	// withWording sets these texts from the cause's wording.Row.
	headline, text, remedy, logText, endedLogText string
	topic                                         string // name of the most specific cause's row

	notReadyReason string // why this node could not lead, if the finding implies that
}

// firstSeen dates the findings that only this process observes, such as a full disk. The outages of
// SCOM and of the destinations have their dates from ledger.Faults.
type firstSeen struct {
	at        map[Key]time.Time // by Key.faultKey
	updatedAt time.Time
}

// maxVerdictGap is the longest pause between two verdicts across which a finding counts as
// continuous. A suspended process has no data for that time.
const maxVerdictGap = 10 * time.Second

// date sets the beginning of each current finding, and returns those that have outlasted their grace.
func (seen *firstSeen) date(now time.Time, current []finding) (out []finding) {
	now = now.UTC().Round(0) // the monotonic clock may have been suspended
	before := seen.at
	if gap := now.Sub(seen.updatedAt); gap < 0 || gap > maxVerdictGap {
		before = nil
	}
	*seen = firstSeen{at: map[Key]time.Time{}, updatedAt: now}
	for _, f := range current {
		seen.at[f.faultKey()] = cmp.Or(before[f.faultKey()], now)
		f.since = cmp.Or(f.since.UTC(), seen.at[f.faultKey()])
		if f.grace == 0 || now.Sub(f.since) >= f.grace {
			out = append(out, f)
		}
	}
	return out
}

// dedupKey holds the details of a fault whose change deserves a new log line. It excludes the
// number of attempts and times.
type dedupKey struct {
	reason          alert.Cause // the underlying cause, from a lower layer
	server          string
	onlyDestination string // set if a Stopped finding affects just this destination
	httpStatus      int
	impasse         cluster.Impasse // why no leader delivers
	absentNodes     string          // unreachable, or in maintenance
	alarms          cluster.AlarmCounts
	link            cluster.LinkCause
}

// withWording returns f with its texts filled in from the wording table. Facts that are not given
// default to the fields of f.
func (f finding) withWording(facts wording.Facts) finding {
	facts.Subject = cmp.Or(facts.Subject, f.Subject)
	facts.Server = cmp.Or(facts.Server, f.server)
	facts.Reason = f.reason.Wording().Headline.Fill(facts)
	facts.Advice = cmp.Or(facts.Advice, f.reason.RemedyAt(cmp.Or(facts.Server, facts.Receiver, facts.Subject)))

	row := f.Cause.Wording()
	f.headline = row.Headline.Fill(facts)
	f.text = row.Explanation.Fill(facts)
	f.remedy = row.Action.Fill(facts)
	f.logText = row.Log.Fill(facts)
	f.topic = cmp.Or(f.reason.Wording().Name, f.impasse.Cause().Wording().Name, row.Name)
	f.endedLogText = cmp.Or(row.OverLog.Fill(facts), f.faultKey().Cause.Wording().OverLog.Fill(facts))

	if about := cmp.Or(facts.Alert, f.destination, facts.Server, facts.Node, facts.Subject); about != "" {
		f.headline += ": " + about
	}
	if f.httpStatus != 0 {
		f.headline += fmt.Sprintf(" (HTTP %d)", f.httpStatus)
	}
	return f
}

// degradedFinding returns a worded finding of level Degraded.
func degradedFinding(key Key, facts wording.Facts) finding {
	return finding{Key: key, level: v1.Degraded}.withWording(facts)
}

// minorFinding returns a finding of level Degraded that does not stop delivery, without its texts.
func minorFinding(key Key) finding {
	return finding{Key: key, level: v1.Degraded, stillDelivering: true}
}

// explanation returns the finding's text. It adds the headline if the level is OK, or a note if
// alerts are still delivered.
func (f finding) explanation() string {
	switch {
	case f.level == v1.OK:
		return f.headline + ": " + f.text
	case f.stillDelivering:
		return wording.DeliveringBut.Fill(wording.Facts{Detail: f.text})
	}
	return f.text
}

// explain returns the explanation of a cause.
func explain(c alert.Cause, facts wording.Facts) string { return c.Wording().Explanation.Fill(facts) }

// trimPeriod removes the final period, which a text from another program may or may not have.
func trimPeriod(text string) string { return strings.TrimRight(text, ". ") }

// responseLogFields returns a server's response as a key and value for the log.
func responseLogFields(response string) []any {
	if response == "" {
		return nil
	}
	return []any{"said", response}
}

// clockTime formats t for a sentence, with the date if t is over 12 hours ago. It returns "" for
// the zero time.
func clockTime(t time.Time) string {
	switch {
	case t.IsZero():
		return ""
	case time.Since(t) > 12*time.Hour:
		return t.UTC().Format("2006-01-02 15:04 UTC")
	}
	return t.UTC().Format("15:04 UTC")
}
