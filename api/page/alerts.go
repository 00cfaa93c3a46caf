package page

import (
	"html/template"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// Alerts is the content of the Alerts page: the latest alerts, or the result of a search.
type Alerts struct {
	Frame
	Query    url.Values // parameters of the search; nil for the latest alerts
	Typed    string     // the text in the search box
	Outcome  *Outcome   // set if the search failed
	NoRecord bool       // this node keeps no record of alerts, although other nodes may
	Trace    v1.Trace
}

// Alerts renders the Alerts page. A search result is not refreshed, so that it does not move while
// the user reads it.
func (p *Pages) Alerts(a Alerts) (string, error) {
	return p.render(a.Frame, layout{
		Page:  "alerts",
		Title: human.Join(": ", a.Typed, "Alerts"),
		Typed: a.Typed,
		Live:  a.Query == nil,
	}, a)
}

// filterLink is a link to the same search with one limit changed.
type filterLink struct {
	link
	Current bool
}

// Filters returns the links that filter the alerts by outcome.
func (a Alerts) Filters() []filterLink {
	return []filterLink{
		a.filterBy("what", "", "All"),
		a.filterBy("what", v1.TracedNoPager, "No pager"),
		a.filterBy("what", v1.TracedDelivered, "Delivered"),
		a.filterBy("what", v1.TracedLate, "Delivered late"),
		a.filterBy("what", v1.TracedWaiting, "Waiting"),
		a.filterBy("what", v1.TracedParked, "Parked"),
		a.filterBy("what", v1.TracedMuted, "Muted"),
		a.filterBy("what", v1.TracedSummarised, "In a summary"),
		a.filterBy("what", v1.TracedHeld, "Filtered out"),
		a.filterBy("what", v1.TracedQuiet, "Nothing new"),
	}
}

// StateFilters returns the links that switch between all alerts and open alerts.
func (a Alerts) StateFilters() []filterLink {
	return []filterLink{a.filterBy("open", "", "Any"), a.filterBy("open", "true", "Open")}
}

// SeverityFilters returns the links that filter the alerts by severity.
func (a Alerts) SeverityFilters() []filterLink {
	links := []filterLink{a.filterBy("severity", "", "Any")}
	for _, severity := range v1.Severities {
		links = append(links, a.filterBy("severity", severity, severity))
	}
	return links
}

// DestinationFilters returns the links that filter the alerts by destination, or nil if there is no
// choice.
func (a Alerts) DestinationFilters() []filterLink {
	if len(a.Destinations) < 2 {
		return nil
	}
	links := []filterLink{a.filterBy("destination", "", "Any")}
	for _, d := range a.Destinations {
		links = append(links, a.filterBy("destination", d.Name, a.DestinationLabel(d.Name)))
	}
	return links
}

// filterBy returns a link to the current search with one parameter changed. An empty value removes
// the parameter.
func (a Alerts) filterBy(name, value, text string) filterLink {
	form := url.Values{}
	maps.Copy(form, a.Query)
	form.Set(name, value)
	if value == "" {
		form.Del(name)
	}
	return filterLink{
		link:    link{URL: human.Join("?", "/alerts", form.Encode()), Text: text},
		Current: value == a.Query.Get(name),
	}
}

// OtherNodeLinks returns links to this page on the other nodes that can keep a record of alerts.
func (a Alerts) OtherNodeLinks() []link {
	var links []link
	for _, m := range a.Members {
		if m.Node != a.Node && m.URL != "" && m.Role != "Witness" {
			links = append(links, link{
				URL:  human.Join("?", strings.TrimSuffix(m.URL, "/")+"/alerts", a.Query.Encode()),
				Text: m.Label(),
			})
		}
	}
	return links
}

// JSON returns the API URL of the same search.
func (a Alerts) JSON() string {
	form := maps.Clone(a.Query)
	name, offset := a.ZoneName()
	form.Set("zone", name)
	form.Set("offset", strconv.Itoa(offset))
	return "/api/v1/trace?" + form.Encode()
}

// ZoneName returns the page's time zone, for the Zone and Offset of a v1.TraceQuery.
func (a Alerts) ZoneName() (name string, offset int) {
	c := a.clock()
	name = a.Zone.String()
	if !strings.Contains(name, "/") {
		name = c.now.Format("MST")
	}
	return name, c.offset()
}

// shellSafeWords matches words that need no quoting in any shell, and that do not look like flags.
var shellSafeWords = regexp.MustCompile(`^[\p{L}\p{N}._:][\p{L}\p{N}._:-]*( +[\p{L}\p{N}._:][\p{L}\p{N}._:-]*)*$`)

// Command returns the command line for the same search. It returns "" if the search needs flags, or
// if a shell could misinterpret the search text.
func (a Alerts) Command() string {
	hasLimit := slices.ContainsFunc([]string{"what", "destination", "severity", "open", "from", "to"}, a.Query.Has)
	if hasLimit || !shellSafeWords.MatchString(a.Typed) {
		return ""
	}
	return "scomconnector trace " + a.Typed
}

// link is a hyperlink with its label.
type link struct{ URL, Text string }

// sendLink returns a link to the form that sends the alert. It returns nil if the alert cannot be
// sent by hand, for example because it is already waiting or its destination is unknown.
func sendLink(a v1.TracedAlert) *link {
	stream, destination, hasDestination := strings.Cut(a.Pipeline, "/")
	if !hasDestination || a.Alert == "" || a.Removed || stream == "events" || isSummary(a.Alert) {
		return nil
	}

	send := &link{URL: "/act/send?" + url.Values{"id": {a.Alert}, "destination": {destination}}.Encode()}
	lacksOpenAlert := a.Delivery != v1.DeliveryConfirmed && a.Latest.State != alert.StateClosed
	nothingSent := a.Fate == v1.TracedNone || a.Fate == v1.TracedQuiet
	switch {
	case a.Fate == v1.TracedHeld, a.Fate == v1.TracedSummarised, lacksOpenAlert && nothingSent:
		send.Text = "Send now…"
	case a.Fate == v1.TracedMuted && a.Latest.State < alert.StateResolved:
		send.Text = "Send now…"
	case a.Fate == v1.TracedDelivered, a.Fate == v1.TracedLate, a.Fate == v1.TracedQuiet:
		send.Text = "Send again…"
	default:
		return nil
	}
	return send
}

// outcomeIcon returns the shape that is shown next to an outcome, for users who cannot distinguish
// the colours.
func outcomeIcon(outcome string) template.HTML {
	shape := `M1 6H15V10H1z` // a dash
	switch outcome {
	case v1.TracedHeld, v1.TracedMuted, v1.TracedSummarised:
		shape = `M2 2H6V14H2zM10 2H14V14H10z`
	case v1.TracedLate, v1.TracedWaiting:
		shape = `M8 1 15 14H1z`
	case v1.TracedParked:
		shape = `M2 2H14V14H2z`
	case v1.TracedDelivered:
		shape = `M8 1A7 7 0 1 1 7.99 1z`
	}
	return template.HTML(`<svg viewBox="0 0 16 16" aria-hidden="true"><path d="` + shape + `"/></svg>`)
}
