package page

import (
	"cmp"
	"html/template"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Frame is the input that every page needs: the status, and the user's display preferences.
type Frame struct {
	v1.Status
	Zone   *time.Location // zone of all displayed and typed times; never nil
	Paused bool           // the user has turned off automatic updates
	Update bool           // render only the live part, to refresh a page that is already open
}

// layout holds a page's options for the surrounding layout.html.
type layout struct {
	Page  string // name of the page's template, and of its entry in the navigation
	Title string // empty for the Overview
	Live  bool   // the content refreshes itself; otherwise at most the line with the overall state does
	Form  bool   // the page may have an input for the operator token, and therefore has no script
	Typed string // the text in the search box
}

// layoutView is the data for layout.html.
type layoutView struct {
	Frame
	layout
	Main template.HTML // the page's rendered content
}

// StateLine renders only the state line, to refresh a page whose content is not live. f.Update must
// be set.
func (p *Pages) StateLine(f Frame) (string, error) { return p.render(f, layout{}, nil) }

// NotFound renders the page for an unknown URL.
func (p *Pages) NotFound(f Frame) (string, error) {
	return p.render(f, layout{Page: "not-found", Title: "Page not found"}, f)
}

// tab is an entry of the navigation bar.
type tab struct{ Page, URL, Label string }

// Tabs returns the entries of the navigation bar.
func (layoutView) Tabs() []tab {
	return []tab{
		{"overview", "/", "Overview"},
		{"alerts", "/alerts", "Alerts"},
		{"mutes", "/mutes", "Mutes"},
		{"history", "/history", "History"},
		{"destinations", "/destinations", "Destinations"},
		{"scom", "/scom", "SCOM"},
		{"cluster", "/cluster", "Cluster"},
		{"settings", "/settings", "Settings"},
		{"help", "/help", "Help"},
	}
}

// Group returns the management group if the console in use reports it, and otherwise the
// connector's name.
func (f layoutView) Group() string {
	for _, c := range f.SCOM {
		if c.InUse && c.Features != nil {
			return cmp.Or(c.Features.Group, f.Cluster)
		}
	}
	return f.Cluster
}

// TabTitle returns the text that the browser's tab shows after the level.
func (f layoutView) TabTitle() string {
	return human.Join(" · ", f.Title, f.Group(), f.Node, "scomconnector")
}

// Others returns the other members, to which the page links when this node becomes unreachable.
func (f layoutView) Others() []v1.Member {
	return slices.DeleteFunc(slices.Clone(f.Members), func(m v1.Member) bool { return m.Node == f.Node || m.URL == "" })
}

// Headline returns the overall state in a few words.
func (f Frame) Headline() string { return human.Clip(cmp.Or(f.Verdict.Headline, f.Verdict.Text), 100) }

// NodeLabel returns a node's name with its host.
func (f Frame) NodeLabel(node string) string { return f.Member(node).Label() }

// DestinationLabel returns a destination's display name.
func (f Frame) DestinationLabel(name string) string {
	if i := slices.IndexFunc(f.Destinations, func(d v1.Destination) bool { return d.Name == name }); i >= 0 {
		return f.Destinations[i].Label()
	}
	return name
}
