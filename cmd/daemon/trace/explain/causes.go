package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/ledger"
	"scomconnector/publisher/normalise"
)

// explainOutcome sets the line's outcome (Fate), its label (Word), the explanation (Why) and the
// advice (Do). It also sets s.reason and s.excluded.
func (s *alertTrace) explainOutcome(line *v1.TracedAlert) {
	line.Fate = v1.TracedWaiting
	line.Word = "Waiting"
	wasRejected := s.lastDecision != nil && s.lastDecision.Outcome == alert.OutcomeRejected
	switch {
	case s.awaitsLookup:
		s.reason = "its rule is being looked up"
		line.Why = joinSentences(
			"It waits for SCOM to return its rule, management pack or article, which the Filter or Mapping uses.",
			s.blocker(s.dest))
		line.Do = "to send it now: " + code(s.sendCommand(line))
	case s.queued && !wasRejected:
		line.Why = joinSentences("It was read from SCOM, and is in this destination's queue.", s.blocker(s.dest))
	case s.sendRequest != nil:
		text := fmt.Sprintf("%s asked at %s to send it; no result is recorded.",
			cmp.Or(v1.OneLine(s.sendRequest.ChangedBy), "Somebody"), s.formatTime(s.sendRequest.LastModified))
		line.Why = joinSentences(text, s.blocker(s.dest))
	case !s.queued && s.hasUnreadChange():
		s.explainUnread(line)
	case s.lastDecision == nil:
		s.explainNoEntry(line)
	default:
		s.explainLastDecision(line)
		if s.hasOpenAlert() { // Word shows that the alert has arrived; Fate and Why describe its last change
			line.Word = s.deliveredWord()
		}
	}

	if s.dest.removed && line.Fate == v1.TracedWaiting {
		line.Fate = v1.TracedNone
		line.Word = "Removed"
	}
	if line.Fate == v1.TracedWaiting && s.reason == "" {
		s.reason, _ = s.describeBlocker(s.dest)
	}
}

// hasOpenAlert reports whether the destination has accepted the alert, and lacks only a minor update.
func (s *alertTrace) hasOpenAlert() bool {
	if !s.lastDecision.IsMinorUpdate() || s.newestReceipt == nil || s.newestReceipt.State >= alert.StateResolved {
		return false
	}
	_, parked := s.ParkedKey(s.dest.Pipeline, s.id)
	return !parked
}

// explainLastDecision explains the destination's last entry.
func (s *alertTrace) explainLastDecision(line *v1.TracedAlert) {
	switch e := s.lastDecision; {
	case e.IsReceipt():
		s.explainDelivered(line)
	case e.IsNotFound():
		line.Fate = v1.TracedQuiet
		line.Word = "Nothing to close"
		line.Why = "Its close was sent at " + s.formatTime(e.At) + ". The destination did not have the alert (HTTP 404)."
	case e.Outcome == alert.OutcomeFiltered:
		s.explainFiltered(line)
	case e.Outcome == alert.OutcomeMuted:
		s.explainMuted(line)
	case e.Outcome == alert.OutcomeAwaitsFailure:
		s.explainAwaitsFailure(line)
	case e.IsMinorUpdate() && s.unsentRepeat() != nil:
		s.explainUnsentRepeat(line, s.unsentRepeat())
	case e.Outcome == alert.OutcomeOverCapacity:
		s.reason = "too many alerts are open"
		line.Why = "At " + s.formatTime(e.At) + " the limit of open alerts was reached."
		line.Do = "close alerts in SCOM, or narrow the Filter. It is then sent automatically."
	case e.Outcome == alert.OutcomeRejected:
		s.reason = "it was rejected"
		line.Why = human.Sentence(fmt.Sprintf("It was rejected at %s: %s", s.formatTime(e.At), s.rejectionText(e)))
		if s.queued {
			line.Word = "Retrying"
			line.Why += " It is retried automatically."
		}
	case e.Outcome == alert.OutcomeParked:
		s.explainParked(line)
	case e.Outcome == alert.OutcomeRepeat:
		s.explainRepeatCount(line)
	case e.Outcome == alert.OutcomeEcho:
		line.Fate = v1.TracedQuiet
		line.Word = "Nothing new"
		line.Why = "Its change of " + s.formatTime(e.LastModified) +
			" was the connector's own write to SCOM, and was not sent to this destination."
	case e.Outcome == alert.OutcomeUnchanged, e.Outcome == alert.OutcomeClosedBeforeStart,
		e.Outcome == alert.OutcomeOnHold, e.Outcome == alert.OutcomeSummarised,
		e.Outcome == alert.OutcomeClosedInHold,
		e.Outcome == alert.OutcomeNotNew, e.Outcome == alert.OutcomeNeverOpened, e.Outcome == alert.OutcomeAcknowledged,
		e.Outcome == alert.OutcomeCloseOmitted:
		s.explainWithheld(line)
	default:
		line.Fate = v1.TracedNone
		line.Word = "Unknown"
		line.Why = "Its last entry is of a kind that this release does not know."
	}
}

// hasUnreadChange reports whether the pipeline has not read the latest version yet, and may send it
// once it has.
func (s *alertTrace) hasUnreadChange() bool {
	modified := s.latest.LastModified
	if s.dest.removed || modified <= s.dest.Cursor || modified < s.dest.Floor {
		return false
	}
	if s.Entry(s.dest.Pipeline, s.id).Last.Is(s.latest) {
		return false
	}
	if s.lastDecision != nil {
		return s.lastDecision.Outcome != alert.OutcomeFiltered && s.lastDecision.LastModified < modified
	}

	// An alert outside the destination's Groups leaves no entry, and the cursor always trails a
	// little. So with Groups, the change counts as unread only if something blocks the pipeline.
	if s.filteredAtSimilarDestination() {
		return false
	}
	return len(s.dest.Groups) == 0 || s.blocker(s.dest) != ""
}

// filteredAtSimilarDestination reports whether a destination with the same selection has filtered
// out the latest version.
func (s *alertTrace) filteredAtSimilarDestination() bool {
	return s.dest.Selection != "" && slices.ContainsFunc(s.allEntries, func(e record.Entry) bool {
		return e.Outcome == alert.OutcomeFiltered && e.Version == s.latest &&
			slices.ContainsFunc(s.Destinations, func(d Destination) bool {
				return d.Pipeline == e.Pipeline && d.Selection == s.dest.Selection
			})
	})
}

func (s *alertTrace) explainUnread(line *v1.TracedAlert) {
	line.Why = joinSentences("This destination's cursor has not reached its change of "+
		s.formatTime(s.latest.LastModified)+
		".", s.blocker(s.dest))
	if s.firstReceipt == nil && s.dest.Selection != "" {
		line.Why += " It is sent only if the destination's settings select it."
	}
}

// explainNoEntry explains an alert that has no entry at the destination, from the cluster state and
// the settings.
func (s *alertTrace) explainNoEntry(line *v1.TracedAlert) {
	line.Fate = v1.TracedNone
	line.Word = "Not recorded"
	line.Why = "The record has no entry for it at this destination."

	key, parked := s.ParkedKey(s.dest.Pipeline, s.id)
	version := s.Entry(s.dest.Pipeline, s.id).Last
	modified := s.latest.LastModified
	predatesFloor := modified != 0 && modified < s.dest.Floor
	isSkippable := !s.dest.SendsSkipped || s.latest.State == alert.StateClosed
	switch {
	case parked:
		line.Fate = v1.TracedParked
		line.Word = "Parked"
		line.Do = "look for " + code(key) + " in `scomconnector parked list`"
	case version.Delivery == ledger.Attempted:
		line.Why += " The cluster state shows that its change of " + s.formatTime(version.LastModified) +
			" was about to be sent, but not the result."
	case version.LastModified != 0:
		line.Why += " The cluster state shows its change of " + s.formatTime(version.LastModified) +
			" as handled: delivered, parked or skipped."
	case predatesFloor && isSkippable:
		s.explainSkipped(line)
		line.Why = "It was last changed before " + s.formatTime(s.dest.Floor) +
			", and `FirstStart` selects only later changes."
		if s.dest.InterruptsPeople && s.latest.State != alert.StateClosed {
			line.Why += " " + s.describeOlderAlertRule()
		}
	case len(s.dest.Groups) > 0:
		line.Fate = v1.TracedHeld
		if s.isOutsideGroups() {
			line.Word = "Other groups"
		}
		line.Why += " The destination gets only the `Groups` " + v1.OneLine(strings.Join(s.dest.Groups, ", ")) +
			"; other alerts are not recorded."
	}
}

func (s *alertTrace) explainFiltered(line *v1.TracedAlert) {
	line.Fate = v1.TracedHeld
	line.Word = "Filtered out"
	line.Settings = s.lastDecision.SettingsVersion
	s.excluded = true
	if s.omitsDetails {
		return
	}

	byComputers, conditions := parseFilterReason(s.lastDecision)
	if team := teamIn(conditions); team != "" {
		s.reason = "it belongs to a team"
		line.Why = "`Unless` leaves it to destination " + v1.OneLine(team) + "."
		line.Do = "to send it here too: " + code(s.sendCommand(line))
		return
	}

	s.reason = "it was excluded by " + s.filterNames(s.lastDecision)
	if byComputers {
		line.Why = "Its host did not match `Computers`."
	}
	for _, key := range s.filterKeys(conditions) {
		var why []string
		for _, f := range conditions {
			if s.filterKey(f) == key {
				why = append(why, describeFailedCondition(f))
			}
		}
		line.Why = joinSentences(line.Why, "It did not match the "+key+": "+strings.Join(why, "; ")+".")
	}
	line.Why = cmp.Or(line.Why, "It was filtered out; the setting responsible is not recorded.")

	send := s.sendCommand(line)
	switch {
	case s.stream == streamEvents:
		line.Do = "to send such events, change " + s.filterNames(s.lastDecision) + "."
	case s.latest.LastModified < s.dest.Floor && !s.dest.SendsSkipped && !s.dest.InterruptsPeople &&
		s.latest.State != alert.StateClosed:
		line.Why += " It has not changed since the destination's first start, so `FirstStart` skips it, too."
		line.Do = "to send it now: " + code(send)
	case !byComputers && onlyMaintenance(conditions) && s.latest.State != alert.StateClosed:
		line.Do = "stop maintenance mode in SCOM; the alert is then sent within two minutes. To send it now: " + code(send)
	default:
		line.Do = "to send such alerts, change " + s.filterNames(s.lastDecision) +
			"; `scomconnector simulate new.json` previews the effect. To send this one now: " + code(send)
	}
}

// parseFilterReason returns whether Computers excluded an alert, and the conditions of a filter
// that were false.
func parseFilterReason(e *record.Entry) (byComputers bool, conditions []normalise.FailedCondition) {
	for line := range strings.SplitSeq(e.FilterReason, "\n") {
		switch f := normalise.ParseFailedCondition(line); f.Condition {
		case "":
		case normalise.ConditionComputers:
			byComputers = true
		default:
			conditions = append(conditions, f)
		}
	}
	return byComputers, conditions
}

// teamIn returns the destination to which a catch-all has left an alert, or "".
func teamIn(conditions []normalise.FailedCondition) string {
	if len(conditions) != 1 || conditions[0].Condition != normalise.UnlessKey || len(conditions[0].Values) == 0 {
		return ""
	}
	return conditions[0].Values[0].Value
}

// filterNames names the settings that excluded an alert.
func (s *alertTrace) filterNames(e *record.Entry) string {
	byComputers, conditions := parseFilterReason(e)
	var names []string
	if byComputers {
		names = append(names, "Computers")
	}
	for _, key := range s.filterKeys(conditions) {
		names = append(names, "the "+key)
	}
	return cmp.Or(human.List(names, "and"), "the settings")
}

// filterKeys returns the settings keys that the conditions belong to, without consecutive
// duplicates.
func (s *alertTrace) filterKeys(conditions []normalise.FailedCondition) []string {
	keys := lists.Map(conditions, s.filterKey)
	return slices.Compact(keys)
}

func (s *alertTrace) filterKey(f normalise.FailedCondition) string {
	switch {
	case s.stream == streamEvents:
		return "EventFilter"
	case f.Global:
		return normalise.GlobalFilterKey
	}
	return normalise.FilterKey
}

// rejectionText describes why an event was rejected or parked. It does not attribute the HTTP
// status to the destination, because a proxy or a limit on the request's size may have caused it.
func (s *alertTrace) rejectionText(e *record.Entry) string {
	if e.Endpoint == "" {
		return withReason("it could not be converted to an event", e.Detail)
	}
	receiver := s.sentenceObject(s.dest.Pipeline)
	if s.dest.IsLAM {
		receiver = "LAM " + v1.OneLine(e.Endpoint)
	}
	if reason, notSent := strings.CutPrefix(e.Detail, alert.NotSent); notSent && e.Status == 0 {
		return withReason("no request could be made", reason)
	}
	if strings.HasPrefix(e.Detail, alert.MailReply) && e.Status == 0 {
		return withReason(receiver+" did not take the mail", e.Detail)
	}
	if e.Status == 0 {
		return withReason(receiver+" did not respond", e.Detail)
	}
	return "the request to " + receiver + " failed with " + responseText(e.Status, e.Detail)
}

func (s *alertTrace) explainParked(line *v1.TracedAlert) {
	line.Fate = v1.TracedParked
	line.Word = "Parked"
	s.reason = "it was rejected"
	line.Why = human.Sentence(fmt.Sprintf("It was parked at %s: %s", s.formatTime(s.lastDecision.At),
		s.rejectionText(s.lastDecision)))
	key, ok := s.ParkedKey(s.dest.Pipeline, s.id)

	// The command names the pipeline, since each destination that rejects this version parks it
	// under the same key.
	retry := code("scomconnector parked retry " + s.dest.Pipeline + "/" + key)
	switch {
	case !ok:
		line.Why += " It is not in the parked list now."
	case s.lastDecision.Endpoint == "":
		line.Do = "check Mapping in the settings; then run " + retry
	default:
		line.Do = "check the destination, and Mapping in the settings; then run " + retry
	}
}

func (s *alertTrace) explainRepeatCount(line *v1.TracedAlert) {
	line.Fate = v1.TracedQuiet
	line.Word = "Nothing new"
	line.Why = fmt.Sprintf("At %s only its repeat count changed, to %d. That is not sent while `SendRepeatCounts` is off.",
		s.formatTime(s.lastDecision.LastModified), s.lastDecision.RepeatCount)
	if !s.dest.SendsRepeatCounts {
		line.Do = "to send each repeat, set `SendRepeatCounts` to true."
	}
}
