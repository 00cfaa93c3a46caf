package page

import (
	"cmp"
	"html/template"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Frame is the input that every page needs: the status, and the user's display preferences.
type Frame struct {
	v1.Status
	Zone   *time.Location // zone of all displayed and typed times; never nil
	Query  url.Values     // of the page's address
	Update bool           // render only the live part, to refresh a page that is already open

	Viewer   string // who is logged on in this browser; empty if nobody is, and in an update
	IsPerson bool   // the viewer has a token of their own
}

// Paused reports whether the user has turned off automatic updates.
func (f Frame) Paused() bool { return f.Query.Get("refresh") == "off" }

// PauseURL returns the address that turns the updates off, or on again. It keeps the page's filters.
func (f Frame) PauseURL() string {
	query := url.Values{"refresh": {"off"}}
	maps.Copy(query, f.Query)
	if f.Paused() {
		query.Del("refresh")
	}
	return "?" + query.Encode()
}

// ZoneName returns the page's time zone, for the Zone and Offset of a v1.TraceQuery.
func (f Frame) ZoneName() (name string, offset int) {
	c := f.clock()
	name = f.Zone.String()
	if !strings.Contains(name, "/") {
		name = c.now.Format("MST")
	}
	return name, c.offset()
}

// layout holds a page's options for the surrounding layout.html.
type layout struct {
	Page  string // name of the page's template
	Tab   string // its entry in the navigation, if that is not Page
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
		{"system", "/system", "System"},
	}
}

// CurrentTab returns the Page of the entry that is marked.
func (f layoutView) CurrentTab() string { return cmp.Or(f.Tab, f.Page) }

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
