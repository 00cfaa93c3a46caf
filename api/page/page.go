// Package page makes a node's pages: a status goes in, HTML comes out.
//
// It is pure. One template makes the status page and the part of it that is sent when something changes,
// so that the two never say different things.
package page

import (
	"bytes"
	"crypto/sha256"
	_ "embed" // the files below
	"encoding/base64"
	"html/template"
	"strings"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
)

var (
	//go:embed page.html
	statusHTML string
	//go:embed maintenance.html
	maintenanceHTML string
	//go:embed act.html
	actHTML string
	//go:embed settings.html
	settingsHTML string
	//go:embed page.css
	css string
	// Script keeps an open status page up to date.
	//go:embed page.js
	Script string
	// ZoneScript loads the search and history pages in the browser's time zone.
	//go:embed zone.js
	ZoneScript string
)

// style is css as a browser sees it: a checkout on Windows may hold CRLF, which browsers turn into LF
// before they hash.
var style = strings.ReplaceAll(css, "\r\n", "\n")

// Policy allows a page its own style and icon and nothing else: no script, no form, no frame. All
// answers have it but two kinds: a page with a form may send it to its own node, and the status,
// search and history pages also have one script, a file of this node that may ask this node.
var (
	Policy     = "default-src 'none'; style-src 'sha256-" + styleHash() + "'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	FormPolicy = strings.Replace(Policy, "form-action 'none'", "form-action 'self'", 1)
	LivePolicy = FormPolicy + "; script-src 'self'; connect-src 'self'"
)

func styleHash() string {
	sum := sha256.Sum256([]byte(style))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// Pages are the templates of a node's pages, with the time zone that they show next to UTC.
type Pages struct {
	zone                                             *time.Location
	status, maintenance, act, settings, search, past func() *template.Template
}

// New returns the pages; a nil zone is the machine's. Each template is parsed when it is first shown: on most nodes most never are.
func New(zone *time.Location) *Pages {
	if zone == nil {
		zone = time.Local
	}
	p := &Pages{zone: zone}
	parse := func(name, text string) *template.Template {
		return template.Must(template.New(name).Funcs(p.words()).Parse(text))
	}
	later := func(name, text string) func() *template.Template {
		return sync.OnceValue(func() *template.Template { return parse(name, text) })
	}
	p.maintenance, p.act, p.settings = later("maintenance", maintenanceHTML), later("act", actHTML), later("settings", settingsHTML)
	p.search, p.past = later("alerts", alertsHTML), later("history", pastHTML)
	p.status = sync.OnceValue(func() *template.Template {
		t := parse("status", statusHTML)
		template.Must(t.AddParseTree("past", parse("history", pastHTML).Lookup("past").Tree)) // a tree of its own, since escaping changes it
		return t
	})
	return p
}

// Status is the status page. With refresh a browser without JavaScript reloads it every few seconds.
func (p *Pages) Status(s v1.Status, past Past, refresh bool) (string, error) {
	v := newView(s, refresh)
	v.Past = past
	v.Past.Time = s.Time
	return render(p.status, "status", v)
}

// Live is the part of the status page that changes, without the drawings of the past: the page's script asks for these
// once a minute.
func (p *Pages) Live(s v1.Status) (string, error) {
	v := newView(s, true)
	v.Past = p.Past(v1.History{Time: s.Time}, nil, false)
	return render(p.status, "live", v)
}

// Outcome is the result of a form, or of an address that asks for something that does not exist.
type Outcome struct {
	Refused    bool
	Away       bool // it was tried and did not work
	Text, Next string
}

// Choice is a field of a form: one of several, a box to tick, or a text.
type Choice struct {
	Name, Label string
	Options     []string // none: a box, or a text
	Selected    string
	Hint        string // of a text
	Required    bool   // of a box: it must be ticked
}

// Form is what the page of one action shows.
type Form struct {
	v1.Status
	Title     string
	Outcome   *Outcome // nil: nothing was sent yet
	Outlook   []string // what would happen
	Hidden    map[string]string
	Ask       *Choice // what has to be known first
	Choices   []Choice
	Button    string // empty: there is nothing to press
	Barred    string // why the form would be refused from where it is read
	AsksToken bool
	Code      string
	Path      string
}

// Form is the page of one action.
func (p *Pages) Form(f Form) (string, error) { return render(p.act, "act", f) }

// Settings is what the page of the settings shows. Their text has the secrets hidden already.
type Settings struct {
	v1.Status
	Outcome  *Outcome // why there is nothing to show
	Shown    v1.Settings
	Versions []v1.SettingsVersion
}

// Settings is the page of the settings in use, or of an earlier version.
func (p *Pages) Settings(s Settings) (string, error) { return render(p.settings, "settings", s) }

func render(t func() *template.Template, part string, view any) (string, error) {
	var out bytes.Buffer
	err := t().ExecuteTemplate(&out, part, view)
	return unturn.Replace(out.String()), err
}

// unturn removes the characters that change the direction of text: one of them in an alert's name
// would turn the rest of its line around.
var unturn = strings.NewReplacer("\u202a", "\uFFFD", "\u202b", "\uFFFD", "\u202c", "\uFFFD", "\u202d", "\uFFFD", "\u202e", "\uFFFD",
	"\u2066", "\uFFFD", "\u2067", "\uFFFD", "\u2068", "\uFFFD", "\u2069", "\uFFFD")
