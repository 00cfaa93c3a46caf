package journal

import (
	"cmp"
	"net/http"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/ledger"
	"scomconnector/poller/writeback"
)

// This file makes the entries about alerts.

// maxTextLength limits a text that another program has written, in characters.
const maxTextLength = 300

// KindOf returns the kind of a destination's messages, or "" if only a program reads them.
func KindOf(audience decide.Audience) v1.JournalKind {
	switch audience {
	case decide.Pager:
		return v1.KindPage
	case decide.Chat:
		return v1.KindMessage
	case decide.Tickets:
		return v1.KindTicket
	default:
		return ""
	}
}

// AddChange adds the outcome of a change at a destination, if the list or the report needs it.
func (j *Journal) AddChange(destination string, audience decide.Audience, c *alert.Change) {
	if j == nil || audience == decide.Programs {
		return
	}
	e := entryOf(c.ID, &c.Facts)
	e.At = c.At
	e.Kind = KindOf(audience)
	e.Why = string(c.Purpose)
	e.Destination = destination
	e.State = c.State
	if c.Vanished { // its title is a placeholder
		e.Name, e.Host, e.Object = "", "", ""
		e.Text = "no longer in SCOM"
	}
	isMuted := c.Outcome == alert.OutcomeMuted || c.Outcome == alert.OutcomeAwaitsFailure || c.RepeatCause.IsMute()
	if !c.Vanished && !isMuted { // otherwise Delay does not date the change
		e.From = c.At.Add(-c.Delay)
	}

	switch {
	case c.Outcome == alert.OutcomeDelivered && c.Status != http.StatusNotFound:
		if c.ID.IsZero() {
			e.Text = human.Clip(c.Detail, maxTextLength)
		}
		if c.Purpose.IsNews() {
			j.note(&e, "")
		}
	case c.Outcome == alert.OutcomeUnanswered:
		e.Result = v1.ResultUnanswered
	case c.Outcome == alert.OutcomeParked:
		e.Result = v1.ResultParked
		e.Text = human.Clip(c.Detail, maxTextLength)
	case c.Outcome == alert.OutcomeSendRequested:
		e.Kind = v1.KindSend
		e.By = c.ChangedBy
	case audience != decide.Pager || !describeUnsent(&e, c, isMuted) || !j.note(&e, e.Text):
		return
	}
	j.Add(e)
}

func entryOf(id alert.ID, facts *alert.Facts) Entry {
	return Entry{
		Alert:    id,
		Name:     human.Clip(facts.Name, alert.MaxTitleLength),
		Host:     human.Clip(facts.Host, alert.MaxTitleLength),
		Object:   human.Clip(facts.Object, alert.MaxTitleLength),
		Severity: facts.Severity,
	}
}

// describeUnsent completes the entry of a change that a pager is not sent, and reports whether the
// report needs it.
func describeUnsent(e *Entry, c *alert.Change, isMuted bool) bool {
	switch c.Outcome {
	case alert.OutcomeUnchanged, alert.OutcomeRepeat, alert.OutcomeEcho, alert.OutcomeCloseOmitted, alert.OutcomeDelivered:
		if isInHand(c.State) && !isMuted && !c.ID.IsSummary() {
			e.Kind = v1.KindSeen
			e.By = c.ChangedBy
			e.Text = v1.StateName(c.State) + " in SCOM"
			return true
		}
	}

	e.Kind = v1.KindHeld
	e.Why = string(alert.PurposeSummary)
	switch {
	case isMuted && c.IsBrief:
		e.Result = v1.ResultUnneeded
		e.Why = v1.WhyMute
		e.Text = "ended within HoldSeconds"
	case c.State >= alert.StateResolved || c.ID.IsSummary():
		return false
	case isMuted:
		e.Why = v1.WhyMute
		e.Text = "by mute " + c.Detail
		if c.Outcome == alert.OutcomeMuted || c.RepeatCause == alert.RepeatPostponed { // it is sent at the mute's end
			e.Until = c.LastModified.Add(c.Delay)
		}
	case c.Outcome != alert.OutcomeSummarised:
		return false
	case c.Detail == ledger.HeldByFirstAlert.ID().String():
		e.Text = "by its server's first alert"
	default:
		e.Text = "by summary " + c.Detail
	}
	return true
}

// firstStateInHand is Awaiting Evidence. It and SCOM's other standard states, such as Acknowledged
// and Closed, show that somebody has dealt with an alert. A custom state may only name a team.
const firstStateInHand = 247

func isInHand(state uint8) bool { return state >= firstStateInHand }

type teamAlert struct {
	destination string
	id          alert.ID
}

// maxNoted limits Journal.noted. Once it is cleared, an entry may be repeated, which the report ignores.
const maxNoted = 100_000

// note remembers the last text about an alert at a destination, and reports whether it is new. A
// rule's alert can repeat each second. An empty text forgets the alert.
func (j *Journal) note(e *Entry, text string) (isNew bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	key := teamAlert{destination: e.Destination, id: e.Alert}
	isNew = j.noted[key] != text
	if len(j.noted) >= maxNoted {
		clear(j.noted)
	}
	if text == "" {
		delete(j.noted, key)
	} else {
		j.noted[key] = text
	}
	return isNew
}

// RequestEntry describes a completed request to change an alert's state. It has the time of the
// request. destinations are those that have the alert.
func RequestEntry(r state.CloseRequest, result writeback.RequestResult, facts alert.Facts, destinations []string) Entry {
	e := entryOf(r.Alert, &facts)
	e.At = alert.MillisOf(r.At)
	e.By = cmp.Or(r.From, "somebody")
	e.State = r.State
	e.Lines = strings.Join(destinations, "\n")
	e.Text = human.Clip(human.Join("; ", result.Reason, r.Comment), maxTextLength)

	switch r.State {
	case alert.StateAcknowledged:
		e.Kind = v1.KindAcknowledge
	case alert.StateClosed:
		e.Kind = v1.KindClose
	default:
		e.Kind = v1.KindState
		e.Text = human.Join("; ", "to "+v1.StateName(r.State), e.Text)
	}
	switch result.Outcome {
	case writeback.RequestRejected:
		e.Result = v1.ResultParked
	case writeback.RequestSkipped:
		e.Result = v1.ResultSkipped
	case writeback.RequestAlreadyDone:
		e.Result = v1.ResultUnneeded
	}
	return e
}
