// Package page renders a node's web pages from its status. Package api serves the pages, and the
// command line reuses some of their wording. Start with page.go and layout.go, then read
// overview.go as an example of a page.
//
// A page typically consists of three files. NAME.html defines the template NAME, which is the
// content of <main>. NAME.go has a method that calls render with a Frame, a layout and the
// template's data. NAME.css is optional, and is appended to page.css. The header, the line with the
// overall state (the "state line") and the footer are in layout.html. The template functions are
// listed in funcs.go.
//
// A live page refreshes itself, and must also be listed in package api. The same template renders
// the page and its updates, so that the two cannot differ. The script preserves the focus and open
// <details> across updates, provided that rows and sections have a data-key or an id.
package page

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"html/template"
	"io/fs"
	"slices"
	"strings"
	"sync"
)

var (
	//go:embed *.html *.css
	files embed.FS
	// Script keeps an open page up to date.
	//go:embed page.js
	Script string
	// ZoneScript reports the browser's time zone to the node.
	//go:embed zone.js
	ZoneScript string
)

var stylesheet = joinStylesheets()

// joinStylesheets returns page.css followed by the other CSS files. It converts the CRLF of a
// Windows checkout to LF, as browsers do before they check the stylesheet's hash.
func joinStylesheets() string {
	const base = "page.css"
	names, _ := fs.Glob(files, "*.css") // the pattern is valid
	names = slices.DeleteFunc(names, func(name string) bool { return name == base })
	var all strings.Builder
	for _, name := range slices.Insert(names, 0, base) {
		text, _ := files.ReadFile(name) // an embedded file is always readable
		all.Write(text)
	}
	return strings.ReplaceAll(all.String(), "\r\n", "\n")
}

// The Content Security Policies of the pages. StaticPolicy allows only the page's own stylesheet
// and icon. FormPolicy, for pages that take the operator token, also allows forms that submit to
// this node, but no script. LivePolicy also allows this node's scripts, which may query this node.
var (
	StaticPolicy = "default-src 'none'; style-src 'sha256-" + styleHash() +
		"'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	FormPolicy = strings.Replace(StaticPolicy, "form-action 'none'", "form-action 'self'", 1)
	LivePolicy = FormPolicy + "; script-src 'self'; connect-src 'self'"
)

func styleHash() string {
	sum := sha256.Sum256([]byte(stylesheet))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// Pages renders a node's pages. The zero value is ready to use, and it is safe for concurrent use.
type Pages struct {
	// mu guards the fields below, and is held while a template runs. Template functions cannot
	// access the page's data, so they read the zone and the time from clock.
	mu        sync.Mutex
	clock     clock
	templates *template.Template // parsed on first use, because most nodes never show a page
}

// render returns a whole page, or only its live part if f.Update is set.
func (p *Pages) render(f Frame, l layout, view any) (string, error) {
	page := layoutView{Frame: f, layout: l}
	if view != nil {
		main, err := p.execute(f, l.Page, view)
		if err != nil {
			return "", err
		}
		page.Main = template.HTML(main) // already escaped by its template
	}
	if f.Update {
		return p.execute(f, "live", page)
	}
	return p.execute(f, "layout", page)
}

// execute renders one template, with times in the frame's zone.
func (p *Pages) execute(f Frame, name string, view any) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.templates == nil {
		p.templates = template.Must(template.New("").Funcs(templateFuncs(&p.clock)).ParseFS(files, "*.html"))
	}
	p.clock = f.clock()
	var out bytes.Buffer
	err := p.templates.ExecuteTemplate(&out, name, view)
	return bidiReplacer.Replace(out.String()), err
}

// bidiReplacer replaces the characters that change the direction of text. In an alert's name, such
// a character would reverse the rest of the line.
var bidiReplacer = strings.NewReplacer("\u202a", "\uFFFD", "\u202b", "\uFFFD", "\u202c", "\uFFFD", "\u202d",
	"\uFFFD", "\u202e", "\uFFFD",
	"\u2066", "\uFFFD", "\u2067", "\uFFFD", "\u2068", "\uFFFD", "\u2069", "\uFFFD")
