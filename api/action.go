package api

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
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
	do func(s *server, r *http.Request, by string, f formValues) (writeResult, error)
	writeRoute
	// leaderPath, if set, makes do run on the leader. It is the action's path between the nodes.
	leaderPath string
	// outlastsCode is set for the buttons of an alert's page, which stays open while somebody investigates, or
	// their phone changes networks. If the browser names this node as the form's origin, the code may be outdated.
	outlastsCode bool

	title  string // of the page
	button string // the label of the submit button
	// targetFields name the fields that identify the action's target, in the URL and in the form.
	targetFields []string
	// requiredField, if set, returns the input for a target field that must be filled in before a
	// plan is possible.
	requiredField func(s *server, f formValues, zone *time.Location) page.Choice
	// preview, if set, is an action that shows what the entered values select, and changes nothing.
	preview *operatorAction
	// choices, if set, returns further inputs of the form.
	choices func(view page.Frame, f formValues) []page.Choice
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
	"new-mute":       muteAction,
	"end-mute":       endMuteAction,
	"extend-mute":    extendMuteAction,
}

// commandActions are the actions that have a plan, but no page.
var commandActions = map[string]operatorAction{"add-person": addPersonAction, "remove-person": removePersonAction}

// plan serves the plan of the order in the URL. A refusal is part of the plan, so 404 means only
// that this node does not know the action.
func (s *server) plan(w http.ResponseWriter, r *http.Request) {
	action, found := allActions()[mux.Vars(r)["name"]]
	if !found {
		writeError(w, errNoRoute)
		return
	}

	effects, err := s.planOrder(r.Context(), action, firstOfEach(r.URL.Query()))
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

// allActions returns the actions that have a plan, by name.
func allActions() map[string]operatorAction {
	all := maps.Clone(pageActions)
	maps.Copy(all, maintenanceActions)
	maps.Copy(all, commandActions)
	return all
}

// handleActionsOnLeader registers the actions that have a leaderPath.
func (s *server) handleActionsOnLeader() {
	all := slices.AppendSeq(slices.Collect(maps.Values(allActions())), maps.Values(alertActions))
	for _, action := range append(all, previewMuteAction) {
		if action.leaderPath == "" {
			continue
		}
		s.handleOnLeader(http.MethodPost, action.leaderPath, action.writeRoute, func(r *http.Request, by string) (writeResult, error) {
			if err := r.ParseForm(); err != nil {
				return writeResult{}, fmt.Errorf("%w: %w", errBadRequest, err)
			}
			return action.do(s, r, by, firstOfEach(r.PostForm))
		})
	}
}

// perform carries out an authorised order, here or on the leader.
func (s *server) perform(r *http.Request, by string, action operatorAction, f formValues) (writeResult, error) {
	if action.leaderPath == "" {
		return action.do(s, r, by, f)
	}
	order := url.Values{}
	for name, value := range f {
		if name != "token" {
			order.Set(name, value)
		}
	}
	toLeader, err := http.NewRequestWithContext(r.Context(), http.MethodPost, action.leaderPath, strings.NewReader(order.Encode()))
	if err != nil {
		return writeResult{}, err
	}
	toLeader.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	toLeader.RemoteAddr = r.RemoteAddr
	return s.askLeader(toLeader, by)
}

// urlValues returns the parameters of the URL's query and path.
func urlValues(r *http.Request) formValues {
	f := firstOfEach(r.URL.Query())
	maps.Copy(f, mux.Vars(r))
	return f
}

func firstOfEach(all url.Values) formValues {
	f := formValues{}
	for name, values := range all {
		f[name] = values[0]
	}
	return f
}
