package page

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// Alert is the content of the page of one alert or summary.
type Alert struct {
	Frame
	ID      string
	Outcome *Outcome // the result of the button that was pressed; may be nil

	Detail   *v1.AlertDetail // the present state; nil if it is unknown
	NoDetail *Outcome        // why it is unknown
	Members  v1.AlertList    // a summary's alerts; once it has ended, all of its name
	// IsSuccessor is set if the reader has asked for an earlier summary of the same storm.
	IsSuccessor bool
	Trace       v1.Trace
	NoTrace     *Outcome // why the record was not searched

	MayMute, MayClose bool
	Codes             map[string]string // the one-time code of each action
}

// alertView is the data for alert.html.
type alertView struct {
	Alert
	explanations
	Head    v1.AlertRow // from the record if Detail is nil; its Name is empty if the alert is unknown
	Link    string
	Text    string // the description
	Missing *v1.TracedAlert
}

// Alert renders the page of one alert or summary.
func (p *Pages) Alert(a Alert) (string, error) {
	view := alertView{Alert: a, Missing: missingIn(a.Trace)}
	if lines := a.Trace.ByAlert(); view.Missing == nil && len(lines) > 0 {
		view.explanations = a.explain(lines[0])
		first := lines[0][0]
		view.Head = v1.AlertRow{Name: first.Name, Host: first.Host, Object: first.Object, Severity: first.Severity}
		view.Link = first.Link
		view.Text = first.Description
	}
	if d := a.Detail; d != nil {
		view.Head = d.AlertRow
		view.Link = d.Link
		view.Text = d.Description
	}
	title := a.Outcome.prefixTitle(cmp.Or(view.Head.Name, "Alert"))
	return p.render(a.Frame, layout{Page: "alert", Tab: "alerts", Title: title}, view)
}

// State returns SCOM's state and owner, or a summary's counts. Detail must not be nil.
func (v alertView) State() string {
	if !v.Detail.IsSummary {
		return alertStatus(v.Head)
	}
	return human.Join(" · ", "Summary of "+human.Count(v.Head.Count, "open alert", "open alerts"), groupStatus(v.Head))
}

// toldLine says when a destination was told, or why it was not.
type toldLine struct {
	Fate, Word string
	At         time.Time
}

// Told returns a line for each destination that selects the alert. The record has the times. Without it,
// the leader's counts say who has the alert.
func (v alertView) Told() []toldLine {
	if len(v.Lines) == 0 {
		return lists.Map(v.teamMarks(v.Head), func(m teamMark) toldLine { return toldLine{Fate: m.Fate, Word: m.Word} })
	}
	return lists.Map(v.Selecting(), func(l outcomeLine) toldLine {
		if at := l.Traced.ToldAt; !at.IsZero() {
			return toldLine{Fate: v1.TracedDelivered, Word: "Told " + l.Label, At: at}
		}
		return toldLine{Fate: l.Fate, Word: l.Label + ": " + l.Word}
	})
}

// Requests returns the recent requests to change this alert, newest first. It leaves out those that
// SCOM already satisfied.
func (v alertView) Requests() []v1.SettledEntry {
	return lists.Filter(v.Outbox.Settled, func(e v1.SettledEntry) bool {
		return e.Alert == v.ID && e.State >= 0 && !strings.HasPrefix(e.Status, "already_")
	})
}

// Muting returns the active mutes that cover the alert.
func (v alertView) Muting() []muteRow { return v.muteRows(cmp.Or(v.Detail, new(v1.AlertDetail)).Mutes) }

// Pending returns the requests to change this alert that wait for SCOM.
func (v alertView) Pending() []v1.OutboxEntry {
	return lists.Filter(v.Outbox.Entries, func(e v1.OutboxEntry) bool { return e.Alert == v.ID })
}

// CanAcknowledge reports whether an acknowledgement would change anything in SCOM.
func (v alertView) CanAcknowledge() bool { return v.CanClose() && alert.CanAcknowledge(v.Head.State) }

// CanClose reports whether the alert is open, or the summary holds an open alert.
func (v alertView) CanClose() bool { return v.Head.Count > 0 && v.Head.State != alert.StateClosed }

// Subject names what the buttons change.
func (v alertView) Subject() string {
	if v.Detail.IsSummary {
		return "its " + human.Count(v.Head.Count, "alert", "alerts")
	}
	return "the alert"
}

// maxLinkedHosts keeps the address of the mute form within the limit of a request's headers.
const maxLinkedHosts = 200

// MuteLink returns the link to the full mute form, filled in for this alert as far as possible.
func (v alertView) MuteLink() link {
	m := v.Detail.Mute
	if m == nil || len(m.HostNames()) > maxLinkedHosts {
		return link{Text: "Mute this name on every host…", URL: "/act/mute?" + url.Values{"alert": {v.Head.Name}}.Encode()}
	}
	form := url.Values{"alert": {m.Alert}, "host": {strings.Join(m.HostNames(), "\n")}, "object": {m.Object}}
	return link{Text: "Another mute…", URL: "/act/mute?" + form.Encode()}
}

// NameURL returns the address of the open alerts with the same name.
func (v alertView) NameURL() string { return alertsURL(v1.AlertQuery{Name: v.Head.Name}) }

// MemberRows returns the first page of a summary's alerts.
func (v alertView) MemberRows() []alertRow { return v.alertRows(v.Members.Rows, v1.AlertQuery{}) }
