package page

import (
	"cmp"
	"html/template"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Frame is what every page needs: the status, and how the reader wants it shown.
type Frame struct {
	v1.Status
	Zone   *time.Location // of every time that is shown or typed; never nil
	Paused bool           // the page does not update itself
	Update bool           // only the live part is wanted, for a page that is open
}

// layout says how a page is framed.
type layout struct {
	Page  string // its template, and its entry in the navigation
	Title string // empty: the Overview
	Live  bool   // its content is updated; otherwise only the state line is
	Form  bool   // it may ask for the operator token, and therefore has no script
	Typed string // in the search box
}

// framed is the value of layout.html.
type framed struct {
	Frame
	layout
	Main template.HTML
}

// StateLine is the update of a page whose content is not live.
func (p *Pages) StateLine(f Frame) (string, error) { return p.render(f, layout{}, nil) }

// NotFound is the page for an unknown address.
func (p *Pages) NotFound(f Frame) (string, error) {
	return p.render(f, layout{Page: "not-found", Title: "Page not found"}, f)
}

type tab struct{ Page, URL, Label string }

// Tabs are the navigation.
func (framed) Tabs() []tab {
	return []tab{
		{"overview", "/", "Overview"}, {"alerts", "/alerts", "Alerts"}, {"mutes", "/mutes", "Mutes"}, {"history", "/history", "History"},
		{"destinations", "/destinations", "Destinations"}, {"scom", "/scom", "SCOM"}, {"cluster", "/cluster", "Cluster"},
		{"settings", "/settings", "Settings"}, {"help", "/help", "Help"},
	}
}

// Group is the management group where SCOM tells it, and otherwise the connector's name.
func (f framed) Group() string {
	for _, c := range f.SCOM {
		if c.InUse && c.Features != nil {
			return cmp.Or(c.Features.Group, f.Cluster)
		}
	}
	return f.Cluster
}

// TabTitle is what the browser's tab shows after the level.
func (f framed) TabTitle() string {
	return human.Join(" · ", f.Title, f.Group(), f.Node, "scomconnector")
}

// Others are the members to look at when this node is unreachable.
func (f framed) Others() []v1.Member {
	return slices.DeleteFunc(slices.Clone(f.Members), func(m v1.Member) bool { return m.Node == f.Node || m.URL == "" })
}

// Headline is the state in a few words.
func (f Frame) Headline() string { return human.Clip(cmp.Or(f.Verdict.Headline, f.Verdict.Text), 100) }

// NodeLabel is a node with its host.
func (f Frame) NodeLabel(node string) string { return f.Member(node).Label() }

// DestinationLabel is a destination's name for people.
func (f Frame) DestinationLabel(name string) string {
	if i := slices.IndexFunc(f.Destinations, func(d v1.Destination) bool { return d.Name == name }); i >= 0 {
		return f.Destinations[i].Label()
	}
	return name
}
