package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// setDeliveryStatus sets whether the alert and its latest version were delivered, and the sentence
// that states this. If a delivery is unconfirmed, it returns the reason.
func (s *alertTrace) setDeliveryStatus(line *v1.TracedAlert) (uncertainty string) {
	latestUncertainty := ""
	line.LatestDelivery = v1.DeliveryConfirmed
	if !s.hasReceipt(s.latest) {
		latestUncertainty = cmp.Or(s.unconfirmedReason(s.latest.LastModified, s.latest.LastModified), s.refreshUncertainty())
		line.LatestDelivery = statusWithoutReceipt(latestUncertainty)
	}

	if s.firstReceipt == nil {
		uncertainty = s.unconfirmedReason(min(s.raisedAt, s.latest.LastModified), 0)
		receiver := s.sentenceObject(s.dest.Pipeline)
		line.Delivery = statusWithoutReceipt(uncertainty)
		switch {
		case uncertainty != "" && s.reason != "":
			line.Answer = strings.ToUpper(s.reason[:1]) + s.reason[1:] + "."
			return "Delivery to " + receiver + " is unconfirmed. " + uncertainty
		case uncertainty != "":
			line.Answer = "Delivery to " + receiver + " is unconfirmed: no acceptance is recorded."
		case line.Fate == v1.TracedWaiting:
			line.Answer = withReason("Not delivered to "+receiver+" yet", s.reason) + "."
		case s.excluded:
			line.Answer = withReason("Not sent to "+receiver, s.reason) + "."
		default:
			line.Answer = withReason("Not delivered to "+receiver, s.reason) + "."
		}
		return uncertainty
	}

	line.Delivery = v1.DeliveryConfirmed
	line.Delivered = tracedVersion(s.newestReceipt.Version)
	line.Answer = s.describeFirstReceipt()
	switch {
	case line.LatestDelivery == v1.DeliveryUnconfirmed:
		line.Answer += " Its last change is unconfirmed."
		// For TracedQuiet, Why already explains this.
	case line.LatestDelivery == v1.DeliveryNone && line.Fate != v1.TracedQuiet:
		line.Answer += " Its last change has not been delivered."
	}
	return latestUncertainty
}

// refreshUncertainty returns why a withheld change may have been delivered anyway, at a destination
// whose open alerts are sent again regularly. Otherwise it returns "".
func (s *alertTrace) refreshUncertainty() string {
	withheld := func(e record.Entry) bool {
		return e.Version == s.latest &&
			(e.Outcome == alert.OutcomeUnchanged || e.Outcome == alert.OutcomeRepeat || e.Outcome == alert.OutcomeEcho)
	}
	if !s.dest.NeedsRefresh || s.latest.State == alert.StateClosed || !slices.ContainsFunc(s.entries, withheld) {
		return ""
	}
	return "The regular repeats of open alerts include that change, but are not recorded."
}

// describeFirstReceipt returns the sentence about the first receipt, with its delay if that is
// meaningful.
func (s *alertTrace) describeFirstReceipt() string {
	first := s.firstReceipt
	receiver := s.sentenceSubject(s.dest.Pipeline)
	switch {
	case s.stream == streamAlerts && s.newestReceipt.State == alert.StateClosed && first.State == alert.StateClosed:
		return fmt.Sprintf("%s accepted its close at %s; no earlier delivery is recorded.", receiver, s.formatTime(first.At))
	case s.stream == streamAlerts && s.newestReceipt.State >= alert.StateResolved && first.State == alert.StateResolved:
		return fmt.Sprintf("%s accepted it as Resolved at %s; no earlier delivery is recorded.",
			receiver, s.formatTime(first.At))
	case first.Reminder:
		return fmt.Sprintf("%s accepted a reminder at %s; no earlier delivery is recorded.", receiver, s.formatTime(first.At))
	case s.lastDecision.IsNotFound() || s.dest.removed,
		first.LastModified < s.dest.Floor && s.lastWait() == nil: // its Delay counts from the destination's first start
		return fmt.Sprintf("%s accepted it at %s.", receiver, s.formatTime(first.At))
	}

	delay := first.Delay
	reference := "its change"
	if age := first.LastModified.Sub(s.raisedAt); s.wasSentAfterMute() {
		reference = "its mute ended"
	} else if wait := s.lastWait(); wait != nil && wait.Outcome == alert.OutcomeSummarised {
		reference = "it was no longer held back"
	} else if wait != nil {
		reference = "its hold expired"
	} else if s.raisedAt != 0 && age >= 0 && age <= lateThreshold {
		delay += age
		reference = "it was raised"
	}

	took := human.Duration(delay)
	if delay < time.Second {
		took = "less than 1 s"
	}
	return fmt.Sprintf("%s accepted it at %s, %s after %s.", receiver, s.formatTime(first.At), took, reference)
}

func statusWithoutReceipt(uncertainty string) string {
	if uncertainty == "" {
		return v1.DeliveryNone
	}
	return v1.DeliveryUnconfirmed
}

func tracedVersion(v alert.Version) v1.TracedVersion {
	return v1.TracedVersion{LastModified: v.LastModified.Time(), State: v.State}
}

// hasReceipt reports whether a receipt for the version is recorded.
func (s *alertTrace) hasReceipt(v alert.Version) bool {
	return slices.ContainsFunc(s.entries, func(e record.Entry) bool { return e.Version == v && e.IsReceipt() })
}

// hasResponse is like hasReceipt, but is also true for a close that got HTTP 404.
func (s *alertTrace) hasResponse(v alert.Version) bool {
	return slices.ContainsFunc(s.entries, func(e record.Entry) bool {
		return e.Version == v && e.Outcome == alert.OutcomeDelivered
	})
}

// unconfirmedReason returns why the destination may have received a version whose LastModified is
// oldest or later, although no receipt is recorded. It returns "" if that can be ruled out. began
// is SCOM's time before which no such version existed, or zero if that is unknown.
func (s *alertTrace) unconfirmedReason(began, oldest alert.Millis) string {
	if reason := s.postUncertainty(oldest); reason != "" {
		return reason
	}

	// from becomes the earliest time at which a delivery could have happened.
	from := began.Add(-s.SCOMAhead)
	if v := s.Entry(s.dest.Pipeline, s.id).Last; len(s.entries) == 0 && v.IsConfirmed() &&
		v.LastModified >= oldest {
		from = 0 // an entry is missing, regardless of the times
	}
	for i := range s.allEntries {
		e := &s.allEntries[i]
		if e.LastModified < oldest {
			continue
		}
		if e.IsReceipt() && e.Pipeline != s.dest.Pipeline && !s.isConfigured(e.Pipeline) {
			return sentToRemoved(e.Pipeline)
		}
		from = min(from, e.At)
	}
	if s.found.StoppedAt != 0 || s.found.CorruptBlocks > 0 {
		return "Part of the record was not searched."
	}

	// An unreachable node of a pair may lead too, with a state of its own.
	mayHaveSecondLeader := s.IsPair && slices.ContainsFunc(s.Gaps, func(g Gap) bool { return g.Until.IsZero() })
	if s.excludedFromTheStart() && !s.endedUnrecorded() && !mayHaveSecondLeader && !s.changedUnrecorded() {
		return ""
	}

	if !s.existedEarlier() {
		from = max(from, s.dest.AddedAt.Add(time.Millisecond))
	}
	return s.gapUncertainty(from)
}

// postUncertainty returns why a post that the record lacks may have delivered a version whose
// LastModified is oldest or later. It returns "" if there is no such post.
func (s *alertTrace) postUncertainty(oldest alert.Millis) string {
	for _, p := range s.Posts {
		if p.Version.ID != s.id || p.Version.LastModified < oldest {
			continue
		}
		// A post does not say which version of the settings named its pipeline, so both an unknown
		// version (0) and the earliest (1) are tried.
		switch name := s.currentName(p.Pipeline, 0); {
		case name != s.dest.Pipeline && s.currentName(p.Pipeline, 1) != s.dest.Pipeline:
			if !s.isConfigured(name) {
				return sentToRemoved(name)
			}
		case !p.InLastBatch:
			return "A request that contained it got no clear response, so it may have arrived."
		case !s.hasReceipt(p.Version):
			return "It is in the batch that is being sent."
		}
	}
	return ""
}

// gapUncertainty describes a gap in a node's record that could hide a delivery since from, or
// returns "".
func (s *alertTrace) gapUncertainty(from alert.Millis) string {
	for _, g := range s.Gaps {
		if g.Until.IsZero() {
			return "The current record of " + g.Node + " is not available."
		}
		if until := alert.MillisOf(g.Until); from <= until {
			text := fmt.Sprintf("The record of %s is complete only since %s, so an earlier delivery cannot be ruled out.",
				g.Node, s.formatTime(until))
			if s.lookupResult != nil && s.lookupResult.FailureReason != "" {
				text += " " + human.Sentence(withReason("SCOM could not be checked", s.lookupResult.FailureReason))
			}
			return text
		}
	}
	return ""
}

// existedEarlier reports whether the destination is known to be older than the settings indicate,
// as after a loss of data.
func (s *alertTrace) existedEarlier() bool {
	// lateThreshold allows for a difference between the nodes' clocks.
	hasEarlierEntry := len(s.entries) > 0 && s.entries[0].At.Add(lateThreshold) < s.dest.AddedAt
	return s.dest.Restored || hasEarlierEntry
}

// excludedFromTheStart reports whether an open alert is excluded, has not changed since before the
// destination was added, and was not sent according to the cluster state. Unlike the record, that
// state has no gaps from restarts and failovers. But it forgets closed alerts, so it proves nothing
// about an alert that has changed.
//
// A change goes unnoticed if SCOM's clock was set back to before the destination was added, and a
// crash has lost the entries of the earlier versions.
func (s *alertTrace) excludedFromTheStart() bool {
	// After SCOM's clock was set back, the latest version may look the oldest.
	newest := max(s.raisedAt, s.latest.LastModified)
	for i := range s.allEntries {
		newest = max(newest, s.allEntries[i].LastModified)
	}

	// An Acknowledged alert was New before, and may have paged then.
	acknowledged := s.lastDecision != nil && s.lastDecision.Outcome == alert.OutcomeAcknowledged
	unchanged := s.latest.State != alert.StateClosed && !acknowledged && newest < max(s.dest.AddedAt, s.dest.Floor)
	handled := s.Entry(s.dest.Pipeline, s.id).Last.Exists()
	return s.excluded && s.stream == streamAlerts && unchanged && !handled && !s.Leaderless && !s.existedEarlier()
}

// endedUnrecorded reports whether a destination has accepted the latest version, but the cluster
// state no longer lists the alert for it. The state forgets closed alerts, so it then proves
// nothing about the other destinations either.
func (s *alertTrace) endedUnrecorded() bool {
	return slices.ContainsFunc(s.allEntries, func(e record.Entry) bool {
		return e.IsReceipt() && e.Version == s.latest && !s.Entry(e.Pipeline, s.id).Last.Exists()
	})
}

// changedUnrecorded reports whether SCOM may have a version that a gap in the record hides. It
// queries SCOM, and thus only checks when the search found a single alert.
func (s *alertTrace) changedUnrecorded() bool {
	if len(s.found.Alerts) != 1 || len(s.allEntries) == 0 || s.id.IsSummary() ||
		!slices.ContainsFunc(s.Gaps, func(g Gap) bool { return g.Until.After(s.allEntries[0].At.Time()) }) {
		return false
	}
	lookup := s.lookupOnce(s.id)
	return !lookup.Responded || lookup.Version != s.latest
}

func sentToRemoved(pipeline string) string {
	return "It was sent to the removed destination " + destinationName(pipeline) + ", which may be the same receiver."
}
