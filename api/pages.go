package api

import (
	"net/http"

	"scomconnector/api/page"
)

func (s *server) statusPage(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", page.LivePolicy)
	past := s.pages.Past(s.deps.Records.History(r.Context()), nil, false)
	text, err := s.pages.Status(s.deps.Status(), past, r.URL.Query().Get("refresh") != "off")
	showPage(w, http.StatusOK, text, err)
}

func script(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		w.Write([]byte(text))
	}
}

// settingsPage shows the settings in use, or an earlier version.
func (s *server) settingsPage(w http.ResponseWriter, r *http.Request) {
	v := page.Settings{Status: s.deps.Status(), Versions: s.deps.Settings.Versions()}
	var err error
	code := http.StatusOK
	if v.Shown, err = s.askedVersion(r); err != nil {
		code, v.Outcome = refusedOutcome(err)
	}
	text, err := s.pages.Settings(v)
	showPage(w, code, text, err)
}

// refusedOutcome is the status of an error, and the error as a page shows it.
func refusedOutcome(err error) (int, *page.Outcome) {
	code, hint := judged(err)
	return code, &page.Outcome{Refused: true, Text: err.Error(), Next: hint}
}

// showPage sends a whole page, or the error of making it.
func showPage(w http.ResponseWriter, code int, text string, err error) {
	if err != nil {
		w.Header().Set("Content-Security-Policy", page.Policy)
		fail(w, "the page cannot be shown: "+err.Error(), "read /api/v1/status or use the command line instead, and report this as a bug")
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(code)
	w.Write([]byte(text))
}

// showForm sends a page with a form, which the browser may send back.
func showForm(w http.ResponseWriter, code int, text string, err error) {
	w.Header().Set("Content-Security-Policy", page.FormPolicy)
	// With no-referrer browsers give "null" as the origin of a form, and that could be any page's.
	w.Header().Set("Referrer-Policy", "same-origin")
	showPage(w, code, text, err)
}
