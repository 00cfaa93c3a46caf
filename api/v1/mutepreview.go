package v1

import (
	"fmt"
	"time"

	"scomconnector/poller/kit/human"
)

// MutePreview is what a MuteOrder would mute. It counts SCOM's alerts whatever a destination's Filter says.
type MutePreview struct {
	Mute   Mute        `json:"mute"`   // as it would be now, without an ID
	Open   int         `json:"open"`   // the open alerts that match
	Closed int         `json:"closed"` // the matching alerts that were closed within the last day
	Alerts []MuteMatch `json:"alerts"` // some of both: the open ones first, then the newest
	// Unread says why SCOM's alerts were not read to their end. More may then match.
	Unread string `json:"unread,omitempty"`
	// Missed counts the alerts that do not match because they name the host without a domain. ShortHost would match them.
	Missed    int    `json:"missed,omitempty"`
	ShortHost string `json:"shortHost,omitempty"`
	// HostListed is set if SCOM's list of computers has a computer that the mute's host matches.
	HostListed bool `json:"hostListed,omitempty"`
}

// MuteMatch is an alert that a mute selects.
type MuteMatch struct {
	Alert    string    `json:"alert"` // its id
	Name     string    `json:"name"`
	Host     string    `json:"host,omitempty"`
	Object   string    `json:"object,omitempty"`
	Severity string    `json:"severity"`
	Open     bool      `json:"open"`
	Modified time.Time `json:"modified"`
}

// Title is AlertTitle, followed by the object.
func (m MuteMatch) Title() string { return quotedTitle(m.Name, m.Host, m.Object, m.Alert) }

// Matches says in a sentence how many alerts match. It is empty if none does.
func (p MutePreview) Matches() string {
	var parts []string
	if p.Open > 0 {
		parts = append(parts, human.Count(p.Open, "open alert", "open alerts"))
	}
	if p.Closed > 0 {
		parts = append(parts, human.Count(p.Closed, "alert", "alerts")+" closed in the last 24 hours")
	}
	if len(parts) == 0 {
		return ""
	}
	return "It matches " + human.List(parts, "and") + "."
}

// Warnings are sentences about why the mute may not select what its author means.
func (p MutePreview) Warnings() (all []string) {
	none := p.Open+p.Closed == 0
	switch {
	case !p.Mute.MutesAlerts():
	case p.Unread != "" && none:
		all = append(all, "It is not known which alerts match: "+human.Sentence(OneLine(p.Unread))+" The mute works all the same.")
	case p.Unread != "":
		all = append(all, "More alerts may match: "+human.Sentence(OneLine(p.Unread)))
	case none:
		all = append(all, "No alert matches, neither an open one nor one closed in the last 24 hours."+p.spellingAdvice())
	}
	if p.Missed > 0 {
		all = append(all, fmt.Sprintf("The mute misses %s that SCOM has only under the name %s, without a domain. To include %s, give the host as %[2]s.",
			human.Count(p.Missed, "alert", "alerts"), OneLine(p.ShortHost), human.Plural(p.Missed, "it", "them")))
	}
	return all
}

func (p MutePreview) spellingAdvice() string {
	switch {
	case p.Missed > 0:
		return ""
	case p.Mute.Alert != "":
		return " Check the spelling: an alert's name must be given in full, and has no wildcards."
	case p.Mute.Host != "":
		return " Check the spelling of the host."
	}
	return ""
}

// Effects are sentences about what the mute does, and what it does not.
func (p MutePreview) Effects() (all []string) {
	if p.Mute.MutesAlerts() {
		all = append(all,
			"A muted alert is not sent. If it is still open when the mute ends, it is sent then.",
			"Alerts already sent stay open, and are still updated and closed. A mute does not withdraw a page that was made.",
			"Alerts that are already queued for a slow destination are still sent, except to PagerDuty.")
	}
	if p.Mute.Alarms {
		all = append(all, "The alarms scom-outage, scom-logon and noleader are not sent. If the fault outlasts the mute, its alarm is sent then.")
	}
	return all
}
