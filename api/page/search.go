package page

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Search is the result of a search of the record. Frame.Query has its parameters.
type Search struct {
	Frame
	Typed    string   // the text in the search box
	Outcome  *Outcome // set if the search failed
	NoRecord bool     // this node keeps no record of alerts, although other nodes may
	Trace    v1.Trace
}

// Search renders a search result. It is not refreshed, so that it does not move while the user reads it.
func (p *Pages) Search(a Search) (string, error) {
	return p.render(a.Frame, layout{Page: "search", Tab: "alerts", Title: human.Join(": ", a.Typed, "Alerts"), Typed: a.Typed}, a)
}

// foundAlert is one alert of a search result.
type foundAlert struct {
	v1.TracedAlert // at any of its destinations
	explanations
	Changed time.Time
	State   string // empty if it is unknown
}

// Found groups the result, which has a line for each alert and destination, by alert.
func (a Search) Found() (all []foundAlert) {
	if a.Missing() != nil {
		return nil
	}
	for _, lines := range a.Trace.ByAlert() {
		found := foundAlert{TracedAlert: lines[0], explanations: a.explain(lines)}
		newest := slices.MaxFunc(lines, func(a, b v1.TracedAlert) int { return a.Latest.LastModified.Compare(b.Latest.LastModified) })
		found.Changed = newest.Latest.LastModified
		if strings.HasPrefix(newest.Pipeline, "events/") {
			found.State = "Event"
		} else if !found.Changed.IsZero() {
			found.State = v1.StateName(newest.Latest.State)
		}
		all = append(all, found)
	}
	return all
}

// Missing returns the explanation of a search that found nothing, or nil.
func (a Search) Missing() *v1.TracedAlert { return missingIn(a.Trace) }

func missingIn(trace v1.Trace) *v1.TracedAlert {
	if len(trace.Alerts) == 1 && trace.Alerts[0].Pipeline == "" {
		return &trace.Alerts[0]
	}
	return nil
}

// OtherNodeLinks returns links to this page on the other nodes that can keep a record of alerts.
func (a Search) OtherNodeLinks() []link {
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
func (a Search) JSON() string {
	form := maps.Clone(a.Query)
	name, offset := a.ZoneName()
	form.Set("zone", name)
	form.Set("offset", strconv.Itoa(offset))
	return "/api/v1/trace?" + form.Encode()
}

// shellSafeWords matches words that need no quoting in any shell, and that do not look like flags.
var shellSafeWords = regexp.MustCompile(`^[\p{L}\p{N}._:][\p{L}\p{N}._:-]*( +[\p{L}\p{N}._:][\p{L}\p{N}._:-]*)*$`)

// Command returns the command line for the same search. It returns "" if the search needs flags, or
// if a shell could misinterpret the search text.
func (a Search) Command() string {
	hasLimit := slices.ContainsFunc([]string{"what", "destination", "severity", "open", "from", "to"}, a.Query.Has)
	if hasLimit || !shellSafeWords.MatchString(a.Typed) {
		return ""
	}
	return "scomconnector trace " + a.Typed
}
