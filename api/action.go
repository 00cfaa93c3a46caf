package api

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"time"

	"github.com/gorilla/mux"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
)

// operatorAction is an operation that an operator can order on a page, with a command or through
// the API. All three show its plan, and reach the handler that do calls, so no client needs rules
// of its own.
type operatorAction struct {
	// plan returns sentences on the action's effects. Its error is the reason why the order would
	// be rejected, and comes from the checks that do makes too. It changes nothing and calls no
	// other node. Call it through planOrder, which checks that there is a leader.
	plan               func(s *server, now v1.Status, f formValues) ([]string, error)
	worksWithoutLeader bool
	// do performs the action. by names the operator.
	do      func(s *server, r *http.Request, by string, f formValues) (writeResult, error)
	timeout time.Duration // for do; 0 means writeTimeout
	// If muteToken allows that token, do must call checkMuteScope before it mutes anything.
	muteToken muteTokenPolicy

	title  string // of the page
	button string // the label of the submit button
	// targetFields name the fields that identify the action's target, in the URL and in the form.
	targetFields []string
	// requiredField, if set, returns the input for a target field that must be filled in before a
	// plan is possible.
	requiredField func(s *server, f formValues, zone *time.Location) page.Choice
	// details, if set, returns the description of a mute that is shown above the plan. The call
	// may take some seconds.
	details func(s *server, r *http.Request, f formValues) (*page.MuteForm, error)
	// detailFields name the form fields that details adds. Unlike targetFields, the user may change
	// them.
	detailFields []string
	// choices, if set, returns further inputs of the form.
	choices func(now v1.Status, f formValues) []page.Choice
}

// formValues holds the fields of a form or of a URL, by name.
type formValues map[string]string

// pageActions maps the NAME in /act/NAME to its action.
var pageActions = map[string]operatorAction{
	"try":            tryAction,
	"send":           sendAction,
	"rewind":         rewindAction,
	"transfer":       transferAction,
	"retry-alert":    retryAlertAction,
	"remove-alert":   removeAlertAction,
	"retry-request":  retryRequestAction,
	"remove-request": removeRequestAction,
	"mute":           muteAction,
	"new-mute":       newMuteAction,
	"end-mute":       endMuteAction,
	"extend-mute":    extendMuteAction,
}

// plan serves the plan of the order in the URL. A refusal is part of the plan, so 404 means only
// that this node does not know the action.
func (s *server) plan(w http.ResponseWriter, r *http.Request) {
	name := mux.Vars(r)["name"]
	action, found := pageActions[name]
	if !found {
		action, found = maintenanceActions[name]
	}
	if !found {
		writeError(w, errNoRoute)
		return
	}

	effects, err := s.planOrder(r.Context(), action, urlValues(r))
	plan := v1.Plan{Effects: effects}
	if err != nil {
		plan.Refusal = new(errorBody(err))
	}
	writeJSON(w, http.StatusOK, plan)
}

// planOrder returns the effects of an order, and the reason why it would be rejected. It waits
// briefly for a leader, because an order does not fail for an election in progress either.
func (s *server) planOrder(ctx context.Context, action operatorAction, f formValues) ([]string, error) {
	if !action.worksWithoutLeader {
		if err := s.deps.Leadership.AwaitLeader(ctx); err != nil {
			return nil, err
		}
	}
	return action.plan(s, s.deps.Status(), f)
}

// actionRoute returns the API's handler for an action whose order is in the URL.
func (s *server) actionRoute(action operatorAction) http.Handler {
	timeout := cmp.Or(action.timeout, writeTimeout)
	return s.requireWriter(action.muteToken, timeout, func(r *http.Request, by string) (writeResult, error) {
		return action.do(s, r, by, urlValues(r))
	})
}

// urlValues returns the parameters of the URL's query and path.
func urlValues(r *http.Request) formValues {
	f := formValues{}
	for name, values := range r.URL.Query() {
		f[name] = values[0]
	}
	maps.Copy(f, mux.Vars(r))
	return f
}
