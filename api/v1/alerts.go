package v1

import (
	"cmp"
	"maps"
	"net/url"
	"strconv"
	"time"

	"scomconnector/poller/alert"
)

// Standing says how much attention an open alert needs.
type Standing string

// The standings, the most urgent first. If no destination pages, any destination counts as a pager.
const (
	// StandingUntold: the alert is Critical and falls between the pagers' selections, or it was rejected.
	StandingUntold  Standing = "untold"
	StandingWaiting Standing = "waiting" // it has yet to reach a pager, or its first destination
	StandingPaged   Standing = "paged"   // a pager has it, or its summary
	StandingOther   Standing = "other"   // it pages nobody, as the settings and the mutes say
)

// Standings lists the standings, the most urgent first.
var Standings = []Standing{StandingUntold, StandingWaiting, StandingPaged, StandingOther}

// These values of AlertQuery.State are no Standing.
const (
	StateAcknowledged = "acknowledged"
	StateMuted        = "muted"
)

// AlertQuery selects open alerts. An empty field selects all.
type AlertQuery struct {
	Text        string // words, of which each must be part of the name, host, object or owner
	Destination string // has the alert, waits for it, or has rejected it
	Severity    string // one of Severities
	State       string // a Standing, StateAcknowledged or StateMuted
	// Name and Summary select the alerts of one name, or those that a summary holds. They are not grouped.
	Name, Summary string
	Page          int // counts from 1; 0 stands for 1
}

// Values returns the query as the parameters of a URL.
func (q AlertQuery) Values() url.Values {
	values := url.Values{
		"text": {q.Text}, "destination": {q.Destination}, "severity": {q.Severity}, "state": {q.State},
		"name": {q.Name}, "summary": {q.Summary},
	}
	maps.DeleteFunc(values, func(_ string, v []string) bool { return v[0] == "" })
	if q.Page > 1 {
		values.Set("page", strconv.Itoa(q.Page))
	}
	return values
}

// AlertList is one page of the open alerts that match an AlertQuery.
type AlertList struct {
	// Incomplete says why alerts, or their standings, may be missing. It is empty if none are.
	Incomplete string `json:"incomplete"`
	// Counts covers all pages.
	Counts AlertCounts `json:"counts"`
	// Rows are sorted by standing, then by severity, and then newest first.
	Rows  []AlertRow `json:"rows"`
	Page  int        `json:"page"`
	Pages int        `json:"pages"`
}

// AlertCounts counts alerts, in all and by their standing.
type AlertCounts struct {
	Total         int `json:"total"`
	Untold        int `json:"untold"`
	Waiting       int `json:"waiting"`
	Paged         int `json:"paged"`
	Other         int `json:"other"`
	OtherCritical int `json:"otherCritical"` // the part of Other with severity Error
}

// AlertRow is one alert, or a group of alerts with the same name. The fields before Count describe the
// most urgent of them.
type AlertRow struct {
	Alert         string    `json:"alert"` // its ID
	Name          string    `json:"name"`
	Host          string    `json:"host"`
	Object        string    `json:"object,omitempty"`
	Severity      string    `json:"severity"`
	Raised        time.Time `json:"raised,omitzero"`
	State         uint8     `json:"state"` // SCOM's resolution state
	Owner         string    `json:"owner,omitempty"`
	InMaintenance bool      `json:"inMaintenance,omitempty"`
	Standing      Standing  `json:"standing"`

	Count        int `json:"count"`
	Acknowledged int `json:"acknowledged"`
	Muted        int `json:"muted"` // covered by an active mute
	// Destinations has only those that have one of the alerts, wait for one, or have rejected one.
	Destinations []AlertTeam `json:"destinations"`
}

// Title returns the alert's title as pagers and chats show it.
func (r AlertRow) Title() string { return alert.Title(r.Name, r.Host, r.Object) }

// AlertTeam counts a row's alerts at one destination.
type AlertTeam struct {
	Destination string `json:"destination"`
	Told        int    `json:"told"` // by name or in a summary
	Waiting     int    `json:"waiting"`
	Parked      int    `json:"parked"`
}

// AlertDetail is one alert in SCOM, which may be closed, or a summary. A summary's counts and teams are
// those of its alerts.
type AlertDetail struct {
	AlertRow
	IsSummary   bool   `json:"isSummary"`
	Description string `json:"description"`
	Knowledge   string `json:"knowledge"`      // the knowledge article as plain text; empty if none was read in time
	Link        string `json:"link,omitempty"` // the alert in SCOM's web console
	IsMonitor   bool   `json:"isMonitor"`
	Repeats     int64  `json:"repeats"`
	// Mute selects this alert and its like, as narrowly as possible. It is nil if no mute can.
	Mute  *MuteSelection `json:"mute,omitempty"`
	Mutes []Mute         `json:"mutes"` // the active mutes that cover the alert, or a summary's first alert
	// ResetsMonitor is set if a close resets an unhealthy monitor, instead of being refused.
	ResetsMonitor bool `json:"resetsMonitor"`
}

// AlertsChanged is the result of acknowledging or closing an alert, or the alerts of a summary.
type AlertsChanged struct {
	Done      int    `json:"done"`
	Unchanged int    `json:"unchanged"`        // these had the state already, or a later one
	Refused   int    `json:"refused"`          // SCOM has rejected these, or they have failed again meanwhile
	Pending   int    `json:"pending"`          // these wait in the outbox
	Reason    string `json:"reason,omitempty"` // of one refusal
}

// SeverityWord returns a severity as people read it. SCOM's console says Critical where its API says Error.
func SeverityWord(severity string) string {
	if severity == alert.Error.String() {
		return "Critical"
	}
	return severity
}

var stateNames = map[uint8]string{
	alert.StateNew: "New", 247: "Awaiting Evidence", 248: "Assigned to Engineering", alert.StateAcknowledged: "Acknowledged",
	alert.StateScheduled: "Scheduled", alert.StateResolved: "Resolved", alert.StateClosed: "Closed",
}

// StateName returns the name of one of SCOM's own resolution states, and the number of a site's.
func StateName(state uint8) string {
	return cmp.Or(stateNames[state], "State "+strconv.Itoa(int(state)))
}
