package api

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
)

// frame returns the data that all pages share. If the URL has an invalid time zone, the frame has
// the node's zone and an error is returned too.
func (s *server) frame(r *http.Request) (page.Frame, error) {
	zone, err := s.zoneOf(r)
	viewer := s.loggedOn(r)
	return page.Frame{
		Status:   s.deps.Status(),
		Zone:     zone,
		Query:    r.URL.Query(),
		Viewer:   viewer.Name,
		IsPerson: viewer.IsPerson,
	}, err
}

// lenientFrame is frame for a page that can ignore an invalid time zone. The page's footer names
// the zone in use.
func (s *server) lenientFrame(r *http.Request) page.Frame {
	f, _ := s.frame(r)
	return f
}

// renderLivePage renders the named page, if it is a page whose content follows the status. For any
// other name, it renders only the line that shows the cluster's state on each page.
func (s *server) renderLivePage(ctx context.Context, name string, frame page.Frame) (string, error) {
	switch name {
	case "", "overview":
		return s.pages.Overview(frame, s.deps.Records.History(), s.alertList(ctx, v1.AlertQuery{}))
	case "alerts":
		return s.renderOpenAlerts(ctx, frame)
	case "destinations":
		return s.pages.Destinations(frame, s.redactedSettingValues(frame.Config))
	case "mutes":
		return s.pages.Mutes(frame)
	case "system":
		return s.pages.System(frame)
	}
	return s.pages.StateLine(frame)
}

// parsedSettings caches the values of one version of the settings, because parsing them takes
// longer than rendering a page.
type parsedSettings struct {
	version   uint64
	appliedAt time.Time // nodes that led separately can each have made a version with this number
	values    []page.Setting
}

// redactedSettingValues returns the values of the settings in use, as a client without the operator
// token may see them. Operators get the same values, because all clients of the event stream share
// one rendering of a page.
func (s *server) redactedSettingValues(config v1.ConfigState) []page.Setting {
	cached := s.settingsCache.Load()
	if cached == nil || cached.version != config.Version || !cached.appliedAt.Equal(config.At) {
		inUse, _ := s.deps.Settings.Version(0) // without settings there are no values
		cached = &parsedSettings{
			version:   inUse.Version,
			appliedAt: inUse.At,
			values:    s.deps.Settings.Values(s.deps.Settings.Redact(inUse).Text),
		}
		s.settingsCache.Store(cached)
	}
	return slices.Clone(cached.values)
}

// livePageHandler returns a handler for the named page of renderLivePage.
func (s *server) livePageHandler(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		text, err := s.renderLivePage(r.Context(), name, s.lenientFrame(r))
		writePage(w, http.StatusOK, text, err)
	}
}

// overviewPage serves the Overview. With as=update it serves one update of any page instead, which
// the browser's script polls if the event stream does not work.
func (s *server) overviewPage(w http.ResponseWriter, r *http.Request) {
	frame := s.lenientFrame(r)
	name := "overview"
	if form := r.URL.Query(); form.Get("as") == "update" {
		frame.Update = true
		name = form.Get("page")
		frame.Query = filtersOf(form)
	}
	text, err := s.renderLivePage(r.Context(), name, frame)
	writePage(w, http.StatusOK, text, err)
}

// filtersOf returns the query of the page that requests an update.
func filtersOf(update url.Values) url.Values {
	filters, _ := url.ParseQuery(update.Get("filters")) // the page itself has ignored a malformed part too
	return filters
}

func scriptHandler(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		w.Write([]byte(text))
	}
}

// settingsPage shows the settings in use, or an earlier version.
func (s *server) settingsPage(w http.ResponseWriter, r *http.Request) {
	view := page.Settings{Frame: s.lenientFrame(r), Versions: s.deps.Settings.Versions()}
	var err error
	code := http.StatusOK
	view.Shown, err = s.requestedVersion(r)
	if err != nil {
		code, view.Outcome = errorOutcome(err)
	}
	view.Shown.Text = s.deps.Settings.HideInAddresses(view.Shown.Text) // even from an operator, whose screen others see

	view.Kept = map[uint64][]page.Setting{}
	for _, version := range view.Versions {
		// Fails if the version was dropped a moment ago.
		if kept, err := s.deps.Settings.Version(version.Version); err == nil {
			view.Kept[version.Version] = s.deps.Settings.Values(kept.Text)
		}
	}

	text, err := s.pages.Settings(view)
	writePage(w, code, text, err)
}

// errorOutcome returns the HTTP status for an error, and the error in the form that a page
// displays.
func errorOutcome(err error) (int, *page.Outcome) {
	code, hint := classifyError(err)
	return code, &page.Outcome{Refused: true, Text: err.Error(), Next: hint}
}

// writePage writes a page, or err if rendering the page failed.
func writePage(w http.ResponseWriter, code int, text string, err error) {
	sendHTML(w, page.LivePolicy, code, text, err)
}

// writeFormPage is writePage for a page that may take a token, and so runs no script.
func writeFormPage(w http.ResponseWriter, code int, text string, err error) {
	sendHTML(w, page.FormPolicy, code, text, err)
}

func sendHTML(w http.ResponseWriter, policy string, code int, text string, err error) {
	if err != nil {
		writeInternalError(w, "the page cannot be shown: "+err.Error(),
			"read /api/v1/status or use the command line instead, and report this as a bug")
		return
	}
	w.Header().Set("Content-Security-Policy", policy)
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(code)
	w.Write([]byte(text))
}
