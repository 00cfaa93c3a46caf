// Package receiving serves the demo's web page, which shows what people would see in the simulated
// Moogsoft, PagerDuty, Slack and mailbox. Only package demo uses it. Read receiving.go first.
//
// The page shows only what the simulators have received, and never changes SCOM itself. When a
// visitor closes an alert, the close reaches SCOM as it does in production: Moogsoft sends a close
// request to a node, or the leader polls PagerDuty and finds the resolved incident (SyncBack).
package receiving

import (
	"bytes"
	"embed"
	"html/template"
	"net/http"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// ConsolePath stands in for SCOM's web console. If WebConsoleUrl points to it, the link in a
// message opens its alert on this page.
const ConsolePath = "/scom"

//go:embed page.html page.css page.js
var assets embed.FS

// Options holds the simulators that the page shows. They must not have received any events yet.
type Options struct {
	SCOM  *scomtest.Group
	LAM   *publishertest.Receiver
	Pager *publishertest.PagerDuty
	Chat  *publishertest.Slack
	Mail  *publishertest.MailServer
	Node  string // URL of a node, for close requests and for a link to its pages
}

// Page is the HTTP handler of the page. It is safe for concurrent use.
type Page struct {
	http.Handler
	Moogsoft *Moogsoft

	scom     *scomtest.Group
	pager    pager
	slack    *slackChannel
	mail     *publishertest.MailServer
	nodeURL  string
	template *template.Template
}

// New returns a Page, which starts to observe the simulators.
func New(o Options) *Page {
	p := &Page{
		Moogsoft: newMoogsoft(o.LAM, o.Node),
		scom:     o.SCOM,
		pager:    pager{account: o.Pager},
		slack:    newSlackChannel(o.Chat),
		mail:     o.Mail,
		nodeURL:  o.Node,
		template: template.Must(template.ParseFS(assets, "page.html")),
	}

	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", p.servePage)
	mux.HandleFunc("GET "+ConsolePath+"/{$}", p.servePage)
	mux.HandleFunc("GET /mail", p.serveMail)
	mux.Handle("GET /page.css", serveAsset("page.css", "text/css"))
	mux.Handle("GET /page.js", serveAsset("page.js", "text/javascript"))
	mux.HandleFunc("POST /moogsoft/close", p.closeInMoogsoft)
	mux.HandleFunc("POST /pagerduty/resolve", p.resolveInPager)
	p.Handler = protectFromOtherSites(mux)
	return p
}

// serveAsset returns a handler for an embedded file. It sets the content type explicitly, because
// the Windows registry may have a wrong type for the extension.
func serveAsset(name, contentType string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", contentType+"; charset=utf-8")
		http.ServeFileFS(w, r, assets, name)
	}
}

// pageData is the input of the page's template.
type pageData struct {
	Node      string       // URL of a node
	Problem   string       // error message to display; may be empty
	Followed  *alertDetail // the selected alert; nil if there is none
	Moogsoft  entryList
	PagerDuty entryList
	Slack     []message
	Mails     []publishertest.Mail
}

func (p *Page) servePage(w http.ResponseWriter, r *http.Request) {
	p.render(w, http.StatusOK, r.FormValue("alert"), "")
}

func (p *Page) render(w http.ResponseWriter, status int, alertID, problem string) {
	v := pageData{
		Node:      p.nodeURL,
		Problem:   problem,
		Moogsoft:  p.Moogsoft.list(),
		PagerDuty: p.pager.list(),
		Slack:     p.slack.newestFirst(),
		Mails:     p.newestMails(),
	}
	if id, err := alert.ParseID(alertID); err == nil {
		v.Followed = p.detailOf(id.String())
	}
	var page bytes.Buffer
	if err := p.template.Execute(&page, v); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	w.Write(page.Bytes())
}

func (p *Page) closeInMoogsoft(w http.ResponseWriter, r *http.Request) {
	p.handleAlertForm(w, r, func(id string) error { return p.Moogsoft.Close(r.Context(), id) })
}

func (p *Page) resolveInPager(w http.ResponseWriter, r *http.Request) {
	p.handleAlertForm(w, r, func(id string) error {
		p.pager.resolve(id)
		return nil
	})
}

// handleAlertForm calls do with the alert ID of the posted form. It then redirects to that alert,
// so that the visitor sees the change reach the other systems.
func (p *Page) handleAlertForm(w http.ResponseWriter, r *http.Request, do func(id string) error) {
	id, err := alert.ParseID(r.PostFormValue("alert"))
	if err != nil {
		p.render(w, http.StatusBadRequest, "", "The form names no alert.")
		return
	}
	if err := do(id.String()); err != nil {
		p.render(w, http.StatusBadGateway, id.String(), "The alert stays open: "+err.Error())
		return
	}
	http.Redirect(w, r, "/?alert="+id.String(), http.StatusSeeOther)
}
