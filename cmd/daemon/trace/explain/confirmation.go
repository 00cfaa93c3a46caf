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
// oldest or later, although no receipt is recorded. It returns "" if no reason is known. began is
// SCOM's time before which no such version existed, or zero if that is unknown.
func (s *alertTrace) unconfirmedReason(began, oldest alert.Millis) string {
	from := began // the earliest time at which a delivery could have happened
	if v := s.Entry(s.dest.Pipeline, s.id).Last; len(s.entries) == 0 && v.IsConfirmed() && v.LastModified >= oldest {
		from = 0 // an entry is missing, regardless of the times
	}
	for i := range s.allEntries {
		switch e := &s.allEntries[i]; {
		case e.LastModified < oldest:
		case e.Outcome == alert.OutcomeUnanswered && e.Pipeline == s.dest.Pipeline:
			return "A request that contained it got no clear response, so it may have arrived."
		case e.IsReceipt() && e.Pipeline != s.dest.Pipeline && !s.isConfigured(e.Pipeline):
			return "It was sent to the removed destination " + destinationName(e.Pipeline) + ", which may be the same system."
		default:
			from = min(from, e.At) // SCOM's clock may be ahead
		}
	}
	if !s.existedEarlier() {
		from = max(from, s.dest.AddedAt.Add(time.Millisecond))
	}

	switch coverage := &s.found.Coverage; {
	case s.found.StoppedAt != 0 || s.found.CorruptBlocks > 0:
		return "Part of the record was not searched."
	case len(s.Missing) > 0:
		return "The current record of " + s.Missing[0].Node + " is not available."
	case coverage.LastGap.At != 0 && from <= coverage.LastGap.At:
		gap := &coverage.LastGap
		return fmt.Sprintf("The record of %s has a gap before %s: %s.", gap.Node, s.formatTime(gap.At), gap.Detail)
	case from <= alert.MillisOf(coverage.Since):
		return "The record begins only at " + s.formatTime(alert.MillisOf(coverage.Since)) + "."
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
