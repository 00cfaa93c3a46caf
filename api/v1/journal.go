package v1

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// JournalQuery selects a part of the journal, or the period of a report.
type JournalQuery struct {
	// From, To and Month are as people type them: 02:00, 2026-01-31, 7d, or 2026-01 and "last".
	From, To, Month string
	Destination     string // leaves out the entries that concern only other destinations
	Text            string // words that an entry must all contain
	After           string // the Next of the previous page
	Limit           int    // of the entries on one page; 0 selects the default
	// Zone and Offset are as in TraceQuery.
	Zone   string
	Offset int
}

// MaxJournalLimit is the most entries that one page can have.
const MaxJournalLimit = 10_000

// Values returns the query as the parameters of a URL.
func (q JournalQuery) Values() url.Values {
	values := url.Values{}
	for name, text := range map[string]string{
		"from": q.From, "to": q.To, "month": q.Month, "destination": q.Destination, "q": q.Text, "after": q.After, "zone": q.Zone,
	} {
		if text != "" {
			values.Set(name, text)
		}
	}
	if q.Limit != 0 {
		values.Set("limit", strconv.Itoa(q.Limit))
	}
	if q.Zone != "" {
		values.Set("offset", strconv.Itoa(q.Offset))
	}
	return values
}

// Journal is one page of the list of who was told what, and who changed what.
type Journal struct {
	From    time.Time      `json:"from"`
	To      time.Time      `json:"to"`
	Missing []JournalGap   `json:"missing"`
	Entries []JournalEntry `json:"entries"`        // oldest first
	Next    string         `json:"next,omitempty"` // for JournalQuery.After; empty on the last page
}

// JournalGap is a part of the requested period for which entries may be missing.
type JournalGap struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	Text string    `json:"text"`
}

// JournalKind is the type of an entry of the journal. The values are stored.
type JournalKind string

// The kinds. The first three were sent to a pager, a chat or a ticket system.
const (
	KindPage        JournalKind = "page"
	KindMessage     JournalKind = "message"
	KindTicket      JournalKind = "ticket"
	KindAcknowledge JournalKind = "acknowledge" // a request that has passed through the connector
	KindClose       JournalKind = "close"
	KindState       JournalKind = "state" // a request for any other resolution state
	KindSend        JournalKind = "send"  // somebody has asked to send alerts, or to send them again
	KindMute        JournalKind = "mute"
	KindSettings    JournalKind = "settings"
	KindPerson      JournalKind = "person"
	KindFailover    JournalKind = "failover"
	KindFault       JournalKind = "fault"
	KindGap         JournalKind = "gap" // entries of a node may be missing just before this one

	// The report needs these two. Only a search lists them, because a storm has thousands.
	KindHeld JournalKind = "held" // a mute or a summary has kept an alert from a pager
	KindSeen JournalKind = "seen" // SCOM shows that somebody has dealt with an alert, and no message says so
)

// The values of JournalEntry.Why, besides those of alert.Purpose. They are stored.
const (
	WhySet      = "set"
	WhyExtended = "extended"
	WhyExpired  = "expired"
	WhyBegan    = "began"
	WhyEnded    = "ended"
	WhyOngoing  = "ongoing" // the mute or fault dates from before the period, at whose start it is listed
	WhyRenamed  = "renamed"
	WhyAdded    = "added"
	WhyRemoved  = "removed"
	WhyMute     = "mute" // with KindHeld, as is alert.PurposeSummary
)

// The values of JournalEntry.Result. They are stored.
const (
	ResultParked     = "parked"     // the destination or SCOM has rejected it
	ResultUnanswered = "unanswered" // it may have arrived, and is normally sent again
	ResultUnneeded   = "unneeded"   // the request has changed nothing in SCOM, or the mute has saved no page
	ResultSkipped    = "skipped"    // the request was not carried out, for the reason in Text
	ResultOutage     = "outage"     // the fault has stopped delivery
)

// JournalEntry is one thing that has happened.
type JournalEntry struct {
	Time        time.Time   `json:"time"`
	Kind        JournalKind `json:"kind"`
	Why         string      `json:"why,omitempty"`
	Result      string      `json:"result,omitempty"`      // empty if nothing went wrong
	Destination string      `json:"destination,omitempty"` // its latest name
	By          string      `json:"by,omitempty"`
	Alert       string      `json:"alert,omitempty"` // the ID of the alert or summary
	Name        string      `json:"name,omitempty"`
	Host        string      `json:"host,omitempty"`
	Object      string      `json:"object,omitempty"`
	Severity    string      `json:"severity,omitempty"`
	Mute        string      `json:"mute,omitempty"` // its ID
	// From and Until are the period of a mute or a fault, or the time without a leader before a failover.
	From    time.Time `json:"from,omitzero"`
	Until   time.Time `json:"until,omitzero"`
	Text    string    `json:"text,omitempty"`
	Details []string  `json:"details,omitempty"` // all hosts of a mute, or the changed values of the settings
	Node    string    `json:"node"`              // the node that has made the entry
}

// Label names the event in a few words.
func (e JournalEntry) Label() string {
	label := human.Join(": ", string(e.Kind), e.Why)
	if e.Result != "" {
		label += " (" + e.Result + ")"
	}
	return label
}

// Title returns the title of the entry's alert or alarm, or "".
func (e JournalEntry) Title() string {
	return OneLine(alert.Title(cmp.Or(e.Name, e.Alert), e.Host, e.Object))
}

// Description returns the entry's Text, with the ID and the period of a mute or fault.
func (e JournalEntry) Description(zone *time.Location) string {
	const layout = "2006-01-02 15:04"
	text := e.Text
	switch {
	case e.Kind == KindMute:
		text = "Mute " + e.Mute + ", from " + e.From.In(zone).Format(layout) + " to " + e.Until.In(zone).Format(layout) + ": " + text
	case e.Why == WhyOngoing:
		text = "Since " + e.From.In(zone).Format(layout) + ": " + text
	case e.Kind == KindFault && e.Why == WhyEnded:
		text = "Over after " + human.Duration(e.Until.Sub(e.From)) + ": " + text
	}
	return OneLine(strings.TrimSpace(text))
}

// ExtraDetails returns the Details, unless the Text of a mute already names all its hosts.
func (e JournalEntry) ExtraDetails() []string {
	if e.Kind == KindMute && strings.Contains(e.Text, human.List(e.Details, "and")) {
		return nil
	}
	return e.Details
}

// Report sums the journal for a period. Its days, nights and weekends are those of the reader's zone.
type Report struct {
	From    time.Time    `json:"from"`
	To      time.Time    `json:"to"`
	Missing []JournalGap `json:"missing"`
	Days    []string     `json:"days"` // each date of the period
	// Total sums the teams that are of the same Kind as the first. Its Destination is empty.
	Total  TeamReport   `json:"total"`
	ByTeam []TeamReport `json:"teams"` // the pagers first, and then by name
}

// The night lasts from NightBegins to NightEnds o'clock.
const NightBegins, NightEnds = 22, 7

// TeamReport sums the entries of one destination. For a chat or a ticket system, a page is a message
// or a ticket, and only the numbers up to Parked, the top lists and UndeliveredSeconds are set.
type TeamReport struct {
	Destination string      `json:"destination"`
	Kind        JournalKind `json:"kind"`
	Pages       int         `json:"pages"` // see alert.Purpose.IsNews; also a reminder after a known resolve
	AtNight     int         `json:"atNight"`
	AtWeekends  int         `json:"atWeekends"`
	OutOfHours  int         `json:"outOfHours"` // at night, at weekends, or both
	// Reminders counts the reminders and resent alerts that are not known to have paged. They have, if
	// somebody had resolved the incident.
	Reminders           int `json:"reminders"`
	RemindersOutOfHours int `json:"remindersOutOfHours"`
	Parked              int `json:"parked"`

	Acknowledged ResponseTime `json:"acknowledged"`
	Closed       ResponseTime `json:"closed"`
	// These count the alerts that were held back, and neither have paged nor wait to. The summaries' own pages are subtracted.
	SavedBySummaries int `json:"savedBySummaries"`
	SavedByMutes     int `json:"savedByMutes"`

	UndeliveredSeconds int         `json:"undeliveredSeconds"` // in which the destination could get nothing
	TopAlerts          []PageCount `json:"topAlerts"`
	TopServers         []PageCount `json:"topServers"`
	PagesByDay         []int       `json:"pagesByDay"` // for each of Report.Days
}

// ResponseTime is how long after its first page SCOM showed an alert in a state.
type ResponseTime struct {
	Alerts        int `json:"alerts"` // that have reached the state
	MedianSeconds int `json:"medianSeconds"`
}

// String returns the median, or a dash if there is none.
func (r ResponseTime) String() string {
	if r.Alerts == 0 {
		return "-"
	}
	return human.Duration(time.Duration(r.MedianSeconds) * time.Second)
}

// Undelivered returns UndeliveredSeconds in words, such as "0 s".
func (t TeamReport) Undelivered() string {
	return human.Duration(time.Duration(t.UndeliveredSeconds) * time.Second)
}

// PageCount is the number of pages for an alert's name, or for a server.
type PageCount struct {
	Name  string `json:"name"`
	Pages int    `json:"pages"`
}

// Period describes the report's period in the zone.
func (r Report) Period(zone *time.Location) string {
	from, to := r.From.In(zone), r.To.In(zone)
	month := time.Date(from.Year(), from.Month(), 1, 0, 0, 0, 0, zone)
	if from.Equal(month) && to.Equal(month.AddDate(0, 1, 0)) {
		return from.Format("January 2006")
	}
	return from.Format("2 January 2006, 15:04") + " to " + to.Format("2 January 2006, 15:04")
}
