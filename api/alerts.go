package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/gorilla/mux"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// Alerts gives access to the open alerts. Only the leader knows them. It must be safe for concurrent use.
type Alerts interface {
	// List does not wait for SCOM. A node that knows no alerts says so in the list.
	List(q v1.AlertQuery) v1.AlertList
	// Detail may wait a few seconds for SCOM. Its error may wrap ErrAlertNotFound, ErrAlertUnknown or
	// ErrSummaryOver.
	Detail(ctx context.Context, id alert.ID) (v1.AlertDetail, error)
	// Held returns the alerts that a summary holds.
	Held(summary alert.ID) []alert.ID
	// Refresh makes the next List and Detail show these alerts as SCOM has them now.
	Refresh(ctx context.Context, ids []alert.ID)
}

// Errors of Alerts.Detail.
var (
	ErrAlertUnknown = newStatusError(http.StatusServiceUnavailable, "the alert's present state is unknown",
		"retry in a few seconds, or use SCOM's console")
	ErrSummaryOver = newStatusError(http.StatusNotFound, "this summary has ended, or a newer one has replaced it",
		"its alerts may still be open, so look at the Alerts page")
)

const (
	alertsPath = "/api/v1/alerts"
	// detailTimeout allows for reading an alert and its article from SCOM.
	detailTimeout = 5 * time.Second
)

// parseAlertQuery reads the filters of the open alerts from a URL's query.
func parseAlertQuery(form url.Values) (v1.AlertQuery, error) {
	q := v1.AlertQuery{
		Text:        strings.TrimSpace(form.Get("text")),
		Destination: form.Get("destination"),
		State:       strings.ToLower(form.Get("state")),
		Name:        form.Get("name"),
		Summary:     form.Get("summary"),
	}
	states := append(lists.Map(v1.Standings, func(s v1.Standing) string { return string(s) }), v1.StateAcknowledged, v1.StateMuted)
	var pageErr, severityErr error
	q.Page, pageErr = strconv.Atoi(cmp.Or(form.Get("page"), "1"))
	q.Severity, severityErr = parseSeverity(form.Get("severity"))
	switch {
	case utf8.RuneCountInString(q.Text) > maxQueryLength:
		return v1.AlertQuery{}, fmt.Errorf("%w: text may have %d characters", errBadRequest, maxQueryLength)
	case q.State != "" && !slices.Contains(states, q.State):
		return v1.AlertQuery{}, fmt.Errorf("%w: state must be one of %s", errBadRequest, strings.Join(states, ", "))
	case pageErr != nil || q.Page < 1:
		return v1.AlertQuery{}, fmt.Errorf("%w: page must be a number from 1", errBadRequest)
	}
	return q, severityErr
}

// parseSeverity returns one of v1.Severities, or "" for none. It also accepts the word that people read.
func parseSeverity(typed string) (string, error) {
	severity, found := lists.Find(v1.Severities, func(s string) bool {
		return strings.EqualFold(typed, s) || strings.EqualFold(typed, v1.SeverityWord(s))
	})
	if !found && typed != "" {
		return "", fmt.Errorf("%w: severity must be one of %s, not %q", ErrInvalidQuery, strings.Join(v1.Severities, ", "), human.Clip(typed, 40))
	}
	return severity, nil
}

// listAlerts runs on the leader.
func (s *server) listAlerts(r *http.Request, _ string) (writeResult, error) {
	q, err := parseAlertQuery(r.URL.Query())
	if err != nil {
		return writeResult{}, err
	}
	return writeResult{body: s.deps.Alerts.List(q)}, nil
}

// describeAlert runs on the leader.
func (s *server) describeAlert(r *http.Request, _ string) (writeResult, error) {
	id, err := parseAlertID(mux.Vars(r)["id"])
	if err != nil {
		return writeResult{}, err
	}
	detail, err := s.deps.Alerts.Detail(r.Context(), id)
	return writeResult{body: detail}, err
}

// alertList returns the leader's list. If the leader is out of reach, the list is empty and says so.
func (s *server) alertList(ctx context.Context, q v1.AlertQuery) v1.AlertList {
	list, err := readFromLeader[v1.AlertList](ctx, s, alertsPath+"?"+q.Values().Encode(), leaderReadTimeout)
	if err != nil {
		return v1.AlertList{Incomplete: human.Sentence("The open alerts are unknown here: " + err.Error()), Page: 1, Pages: 1}
	}
	return list
}

func (s *server) alertDetail(ctx context.Context, id string) (v1.AlertDetail, error) {
	return readFromLeader[v1.AlertDetail](ctx, s, alertsPath+"/"+url.PathEscape(id), detailTimeout)
}

func (s *server) openAlerts(w http.ResponseWriter, r *http.Request) {
	q, err := parseAlertQuery(r.URL.Query())
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, s.alertList(r.Context(), q))
}

func (s *server) openAlert(w http.ResponseWriter, r *http.Request) {
	detail, err := s.alertDetail(r.Context(), mux.Vars(r)["id"])
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, detail)
}

// alertsPage shows the open alerts, or searches the record.
func (s *server) alertsPage(w http.ResponseWriter, r *http.Request) {
	form := r.URL.Query()
	if id, err := alert.ParseID(strings.TrimSpace(form.Get("q"))); err == nil {
		s.renderAlert(w, r, http.StatusOK, id.String(), nil)
		return
	}
	if strings.TrimSpace(form.Get("q"))+form.Get("what")+form.Get("from")+form.Get("to") != "" {
		s.searchPage(w, r)
		return
	}
	s.livePageHandler("alerts")(w, r)
}

// renderOpenAlerts renders the list with the filters in the frame's query.
func (s *server) renderOpenAlerts(ctx context.Context, frame page.Frame) (string, error) {
	view := page.OpenAlerts{Frame: frame}
	var err error
	if view.Filter, err = parseAlertQuery(frame.Query); err != nil {
		_, view.Outcome = errorOutcome(err)
	} else {
		view.List = s.alertList(ctx, view.Filter)
	}
	return s.pages.OpenAlerts(view)
}

// alertPage shows one alert or summary. It changes nothing, because chats and mail filters open links too.
func (s *server) alertPage(w http.ResponseWriter, r *http.Request) {
	id, err := alert.ParseID(mux.Vars(r)["id"])
	if err != nil {
		s.notFound(w, r)
		return
	}
	s.renderAlert(w, r, http.StatusOK, id.String(), nil)
}

// submitAlertForm performs the action of the button that was pressed on an alert's page.
func (s *server) submitAlertForm(w http.ResponseWriter, r *http.Request) {
	id, err := alert.ParseID(mux.Vars(r)["id"])
	if err != nil {
		writeError(w, errNoRoute)
		return
	}
	form, formErr := readForm(r, []string{"do", "for", "code", "token"})
	form["id"] = id.String()
	action, isKnown := alertActions[form["do"]]
	if !isKnown { // it is refused and audited like any other malformed form
		action = closeAction
		formErr = cmp.Or(formErr, fmt.Errorf("%w: do must be acknowledge, close or mute", errBadRequest))
	}
	if code, outcome := s.performForm(w, r, action, form, formErr); outcome != nil {
		s.renderAlert(w, r, code, id.String(), outcome)
	}
}

func (s *server) renderAlert(w http.ResponseWriter, r *http.Request, code int, id string, outcome *page.Outcome) {
	view := s.alertView(r, id, false)
	view.Outcome = outcome
	text, err := s.pages.Alert(view)
	writePage(w, code, text, err)
}

// alertView combines the alert's present state, from the leader, with its past, from the record. The page
// shows whichever of the two is known.
func (s *server) alertView(r *http.Request, id string, isSuccessor bool) page.Alert {
	view := page.Alert{
		Frame:       s.lenientFrame(r),
		ID:          id,
		IsSuccessor: isSuccessor,
		MayMute:     s.formAccess(r, rightMuteServers).LogonURL == "",
		MayClose:    s.formAccess(r, rightClose).LogonURL == "",
		Codes:       map[string]string{},
	}
	for name, action := range alertActions {
		view.Codes[name] = s.codes.issue(action.formID(formValues{"id": id}), r.RemoteAddr)
	}

	var search sync.WaitGroup
	query := inPageZone(v1.TraceQuery{Text: id, AllDestinations: true}, view.Frame)
	search.Go(func() {
		var err error
		if view.Trace, err = s.search(r.Context(), query); err != nil {
			_, view.NoTrace = errorOutcome(err)
		}
	})
	detail, err := s.alertDetail(r.Context(), id)
	var code int // the leader's errors arrive without their identity
	if err != nil {
		code, view.NoDetail = errorOutcome(err)
	} else {
		view.Detail = &detail
	}
	if detail.IsSummary {
		view.Members = s.alertList(r.Context(), v1.AlertQuery{Summary: id})
	}
	search.Wait()

	parsed, _ := alert.ParseID(id) // the callers have checked it
	if parsed.IsSummary() && code == http.StatusNotFound && len(view.Trace.Alerts) > 0 && !isSuccessor {
		ended := view.Trace.Alerts[0]
		if successor := successorOf(ended, view.Pipelines); successor != "" {
			return s.alertView(r, successor, true)
		}
		view.Members = s.alertList(r.Context(), v1.AlertQuery{Name: ended.Name})
	}
	return view
}

// successorOf returns the ID of the destination's present summary for a storm of the same name, or "" unless
// there is exactly one. A storm that grows gets a new summary for each page.
func successorOf(ended v1.TracedAlert, pipelines []v1.Pipeline) string {
	title := regexp.MustCompile("^" + regexp.QuoteMeta(ended.Name) + ` on [\d,]+ objects?$`)
	pipeline, _ := lists.Find(pipelines, func(p v1.Pipeline) bool { return p.Name == ended.Pipeline })
	storms := lists.Filter(pipeline.Summaries, func(s v1.Summary) bool { return s.Alert != ended.Alert && title.MatchString(s.Title) })
	if len(storms) != 1 {
		return ""
	}
	return storms[0].Alert
}
