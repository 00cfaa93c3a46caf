package page

import (
	"html/template"
	"net/url"
	"regexp"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/human"
)

// Search is what the page of a search shows.
type Search struct {
	Frame
	Typed   string
	Outcome *Outcome // why there is no answer
	Trace   v1.Trace
}

// Search is the page that says what became of alerts.
func (p *Pages) Search(s Search) (string, error) {
	return p.render(s.Frame, layout{Page: "alerts", Title: human.Join(": ", s.Typed, "Alerts"), Typed: s.Typed}, s)
}

// Local is a time in the page's zone.
func (s Search) Local(t time.Time) time.Time { return t.In(s.Zone) }

// plainWords mean the same to every shell, and are no flags.
var plainWords = regexp.MustCompile(`^[\p{L}\p{N}._:][\p{L}\p{N}._:-]*( +[\p{L}\p{N}._:][\p{L}\p{N}._:-]*)*$`)

// Command asks the same on the command line; empty: a shell could take what was typed for something else.
func (s Search) Command() string {
	if !plainWords.MatchString(s.Typed) {
		return ""
	}
	return "scomconnector trace " + s.Typed
}

// link leads to another page.
type link struct{ URL, Text string }

// sending leads to the page that sends the alert; nil: it is on its way, or nobody knows where it belongs.
func sending(a v1.TracedAlert) *link {
	stream, destination, known := strings.Cut(a.Pipeline, "/")
	if !known || a.Alert == "" || a.Removed || stream == "events" {
		return nil
	}
	l := &link{URL: "/act/send?" + url.Values{"id": {a.Alert}, "destination": {destination}}.Encode()}
	switch a.Fate {
	case v1.TracedHeld:
		l.Text = "Send it now…"
		if destination != "default" {
			l.Text = "Send it to " + destination + " now…"
		}
	case v1.TracedDelivered, v1.TracedLate, v1.TracedQuiet:
		l.Text = "Send it again…"
	default:
		return nil
	}
	return l
}

// fateSign is a shape next to the word: colours alone do not tell everybody something.
func fateSign(fate string) template.HTML {
	shape := `M1 6H15V10H1z` // a dash
	switch fate {
	case v1.TracedHeld:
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
