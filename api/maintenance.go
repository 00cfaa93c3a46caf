package api

import (
	"cmp"
	"fmt"
	"net/http"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
)

func (s *server) maintenance(w http.ResponseWriter, _ *http.Request) {
	status := s.deps.Status()
	leadership := v1.Leadership{Leader: status.Leader, Maintenance: status.Maintenance}
	ensureNonNil(&leadership.Maintenance)
	writeJSON(w, http.StatusOK, leadership)
}

// maintenancePage shows the leader, the effects of maintenance, and the form. It changes nothing.
func (s *server) maintenancePage(w http.ResponseWriter, r *http.Request) {
	request := maintenanceRequest{node: r.URL.Query().Get("node"), action: r.URL.Query().Get("action")}
	s.renderMaintenance(w, r, http.StatusOK, request, nil)
}

// maintenanceRequest is the content of the form on the maintenance page.
type maintenanceRequest struct {
	node, action  string // action is "enter", "leave" or "takeover"
	force, sticky bool
	code, token   string // the form's one-time code, and the operator token
}

// formID identifies the form that has this action. A one-time code is valid for a single formID.
func (m maintenanceRequest) formID() string {
	if m.action == "takeover" {
		return "takeover"
	}
	return "maintenance"
}

// submitMaintenanceForm performs the submitted action, which is authorised and audited like any
// other write.
func (s *server) submitMaintenanceForm(w http.ResponseWriter, r *http.Request) {
	f, formErr := readForm(r, []string{"node", "action", "force", "sticky", "code", "token"})
	request, formErr := f.maintenanceRequest(formErr)
	timeout := writeTimeout
	if request.action == "takeover" {
		timeout = takeoverTimeout
	}

	written, err := s.executeWrite(r, request.token, request.token != "", timeout,
		func(r *http.Request, by string) (writeResult, error) {
			if formErr != nil {
				return writeResult{}, formErr
			}
			if err := s.codes.redeem(request.code, request.formID(), r.RemoteAddr); err != nil {
				return writeResult{}, err
			}
			if request.action == "takeover" {
				return s.takeOver(r, by, v1.TakeoverOrder{Force: request.force})
			}
			return s.maintain(r, by, v1.MaintenanceOrder{
				Node:   request.node,
				Action: request.action,
				Force:  request.force,
				Sticky: request.sticky && request.action == "enter",
			})
		})
	if err != nil {
		s.rejectForm(w, r, request.token, err, func(code int, outcome *page.Outcome) {
			s.renderMaintenance(w, r, code, request, outcome)
		})
		return
	}

	result := written.body.(v1.Leadership)
	outcome := page.Outcome{Warning: result.Warning}
	outcome.Text, outcome.Next = page.MaintenanceResult(request.action, request.node, request.sticky,
		result, s.deps.Status())
	// Without an action, the form offers to undo the change.
	s.renderMaintenance(w, r, http.StatusOK, maintenanceRequest{node: request.node}, &outcome)
}

// maintenanceRequest converts as much of the form as it can. It returns readErr if that is set, and
// otherwise any error in a checkbox.
func (f formValues) maintenanceRequest(readErr error) (maintenanceRequest, error) {
	request := maintenanceRequest{node: f["node"], action: f["action"], code: f["code"], token: f["token"]}
	var forceErr, stickyErr error
	request.force, forceErr = f.checkbox("force")
	request.sticky, stickyErr = f.checkbox("sticky")
	return request, cmp.Or(readErr, forceErr, stickyErr)
}

// checkbox reports whether the named checkbox is ticked. Browsers omit a checkbox that is not.
func (f formValues) checkbox(name string) (bool, error) {
	switch v := f[name]; v {
	case "true", "on", "1":
		return true, nil
	case "", "false", "off", "0":
		return false, nil
	default:
		return false, fmt.Errorf("%w: %s must be true or false, not %.40q", errBadRequest, name, v)
	}
}

func (s *server) renderMaintenance(
	w http.ResponseWriter, r *http.Request, code int, request maintenanceRequest, outcome *page.Outcome,
) {
	text, err := s.pages.Maintenance(page.Maintenance{
		Frame:        s.lenientFrame(r),
		Outcome:      outcome,
		Node:         request.node,
		Action:       request.action,
		Sticky:       outcome != nil && outcome.Refused && request.sticky,
		Access:       s.formAccess(r),
		Code:         s.codes.issue("maintenance", r.RemoteAddr),
		TakeoverCode: s.codes.issue("takeover", r.RemoteAddr),
	})
	writeFormPage(w, code, text, err)
}
