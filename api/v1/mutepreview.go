package v1

import (
	"fmt"
	"time"

	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/human"
)

// MutePreview shows which alerts a MuteOrder would mute. It counts the alerts in SCOM, or those
// that the mute's destination selects.
type MutePreview struct {
	Mute   Mute        `json:"mute"`   // the mute that would be created, without an ID
	Open   int         `json:"open"`   // the open alerts that match
	Closed int         `json:"closed"` // the matching alerts that were closed within the last day
	Alerts []MuteMatch `json:"alerts"` // a sample of Open and Closed: open alerts first, then the newest
	// Group is set if the order has one.
	Group *MuteGroup `json:"group,omitempty"`
	// Unread is the reason why SCOM's alerts could not be read completely. If it is set, more
	// alerts may match.
	Unread string `json:"unread,omitempty"`
	// Missed counts the alerts that do not match only because the mute's host has a domain, and
	// SCOM names their host without one.
	Missed    int    `json:"missed,omitempty"`
	ShortHost string `json:"shortHost,omitempty"` // the host without its domain, which would match the Missed alerts too
	// HostListed is set if each of the mute's hosts matches a computer in SCOM's list of computers.
	// For a single host, the list is searched only if no alert matches.
	HostListed bool `json:"hostListed,omitempty"`
	// UnknownHosts are the entries of the mute's Hosts that match neither such a computer, nor the
	// host of an open or recent alert. It is empty if Unread is set.
	UnknownHosts []string `json:"unknownHosts,omitempty"`
	// HostsUnchecked is set instead of UnknownHosts if SCOM's list of computers cannot be read.
	HostsUnchecked bool `json:"hostsUnchecked,omitempty"`
	// Objects suggests objects that the user may have meant, the most similar first. It is set only
	// if no alert matches the mute's object.
	Objects []string `json:"objects,omitempty"`
}

// MuteGroup is a SCOM group with the computers that it has now.
type MuteGroup struct {
	Name      string   `json:"name"`
	Computers []string `json:"computers"`
}

// Count returns a sentence that counts the computers.
func (g MuteGroup) Count() string {
	return fmt.Sprintf("The group %q has %s. The mute does not follow later changes of the group.",
		g.Name, human.Count(len(g.Computers), "computer", "computers"))
}

// MuteMatch is an alert that a mute selects.
type MuteMatch struct {
	Alert    string    `json:"alert"` // the alert's ID
	Name     string    `json:"name"`
	Host     string    `json:"host,omitempty"`
	Object   string    `json:"object,omitempty"`
	Severity string    `json:"severity"`
	Open     bool      `json:"open"`
	Modified time.Time `json:"modified"`
}

// Title names the alert as AlertTitle does, followed by its object.
func (m MuteMatch) Title() string { return quotedTitle(m.Name, m.Host, m.Object, m.Alert) }

// Matches returns a sentence that gives the number of matching alerts. If no alert matches, it
// returns "", unless the mute is for a known server that simply has no alerts.
func (p MutePreview) Matches() string {
	var parts []string
	if p.Open > 0 {
		parts = append(parts, human.Count(p.Open, "open alert", "open alerts"))
	}
	if p.Closed > 0 {
		parts = append(parts, human.Count(p.Closed, "alert", "alerts")+" closed in the last 24 hours")
	}
	switch {
	case len(parts) > 0:
		return "It matches " + human.List(parts, "and") + "."
	case p.isQuietServer() && !p.Mute.Hosts.IsZero():
		return "SCOM lists these servers. They have no open alert" + p.forDestination() + ", and none that was closed in the last 24 hours."
	case p.isQuietServer():
		return "SCOM lists this server. It has no open alert" + p.forDestination() + ", and none that was closed in the last 24 hours."
	}
	return ""
}

func (p MutePreview) forDestination() string {
	if p.Mute.Destination == "" {
		return ""
	}
	return " for " + OneLine(p.Mute.Destination)
}

// isQuietServer reports whether the mute names only hosts, which SCOM lists and which have no
// alerts. That is the usual case before maintenance, so a warning would teach people to ignore
// warnings.
func (p MutePreview) isQuietServer() bool {
	selectsOnlyHost := p.Mute.Alert == "" && p.Mute.Object == ""
	hasNoAlerts := p.Open+p.Closed+p.Missed == 0 && p.Unread == ""
	return p.HostListed && selectsOnlyHost && hasNoAlerts
}

// isOfListOnly reports whether the mute selects by a list of hosts, and by no name or object.
func (p MutePreview) isOfListOnly() bool {
	return !p.Mute.Hosts.IsZero() && p.Mute.Alert == "" && p.Mute.Object == ""
}

// maxNamedUnknownHosts limits a warning to a few lines. With more unknown hosts, the whole list is wrong.
const maxNamedUnknownHosts = 50

// Warnings returns sentences that explain why the mute may not select what the user intends.
func (p MutePreview) Warnings() (warnings []string) {
	noMatches := p.Open+p.Closed == 0
	switch {
	case !p.Mute.MutesAlerts(), p.isQuietServer():
	case p.Unread != "" && noMatches:
		warnings = append(warnings,
			"It is not known which alerts match: "+human.Sentence(OneLine(p.Unread))+" The mute works all the same.")
	case p.Unread != "":
		warnings = append(warnings, "More alerts may match: "+human.Sentence(OneLine(p.Unread)))
	case noMatches && p.isOfListOnly(): // UnknownHosts says what is wrong
	case noMatches:
		warnings = append(warnings,
			"No alert"+p.forDestination()+" matches, neither an open one nor one closed in the last 24 hours."+p.spellingAdvice())
	}
	if p.HostsUnchecked {
		warnings = append(warnings, "The hosts' spelling was not checked, because SCOM's list of computers cannot be read.")
	}
	if len(p.UnknownHosts) > 0 {
		warnings = append(warnings, fmt.Sprintf("SCOM does not list %s of the %s hosts: %s. Check the spelling.",
			human.Number(len(p.UnknownHosts)), human.Number(p.Mute.Hosts.Len()),
			OneLine(hostname.Summary(p.UnknownHosts, maxNamedUnknownHosts))))
	}
	if p.Missed > 0 && !p.Mute.Hosts.IsZero() {
		warnings = append(warnings,
			fmt.Sprintf("The mute misses %s that SCOM has only under a name without a domain, such as %s. Give such hosts without their domain.",
				human.Count(p.Missed, "alert", "alerts"), OneLine(p.ShortHost)))
	} else if p.Missed > 0 {
		warnings = append(warnings,
			fmt.Sprintf("The mute misses %s that SCOM has only under the name %s, without a domain. To include %s, give the host as %[2]s.",
				human.Count(p.Missed, "alert", "alerts"), OneLine(p.ShortHost), human.Plural(p.Missed, "it", "them")))
	}
	return warnings
}

// spellingAdvice suggests what to check when no alert matches. Each sentence begins with a space.
func (p MutePreview) spellingAdvice() string {
	if p.Missed > 0 {
		return ""
	}
	if len(p.Objects) > 0 { // these objects have alerts with the mute's host and name
		var quoted []string
		for _, object := range p.Objects {
			quoted = append(quoted, `"`+OneLine(object)+`"`)
		}
		return " Give the object in full, as an alert's title shows it. Did you mean " + human.List(quoted, "or") + "?"
	}

	advice := ""
	if p.Mute.Host != "" && !p.HostListed {
		advice += " Check the spelling of the host."
	}
	if p.Mute.Alert != "" {
		advice += " An alert's name must be given in full, and has no wildcards."
	}
	if p.Mute.Object != "" {
		advice += " An object must be given as an alert's title shows it, with any part in brackets, and has no wildcards."
	}
	return advice
}

// MutedAlertEffects returns sentences on the effects that any mute of alerts has while it lasts.
func MutedAlertEffects() []string {
	return []string{
		"A muted alert is not sent.",
		"Alerts already sent get no reminders, but are still updated and closed. A mute does not withdraw a page that was made.",
		RepeatsNote,
		"Alerts that are already queued for a slow destination are still sent, except to a pager.",
	}
}

// Effects returns sentences on the effects and the limits of the mute.
func (p MutePreview) Effects() (effects []string) {
	if p.Mute.MutesAlerts() {
		effects = append(MutedAlertEffects(), p.Mute.AtEnd.Effect())
	}
	if p.Mute.MutesAlerts() && p.Mute.Destination != "" {
		effects = append(effects, "No other destination gets the muted alerts instead, not even a catch-all.")
	}
	if p.Mute.Alarms {
		effects = append(effects,
			"The alarms scom-outage, scom-logon and noleader are not sent, nor the alarm about a destination's outage, except a pager's.",
			"If the fault outlasts the mute, its alarm is sent then.")
	}
	return effects
}
