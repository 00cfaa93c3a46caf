package api

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

func (s *server) maintenance(w http.ResponseWriter, _ *http.Request) {
	status := s.deps.Status()
	writeJSON(w, http.StatusOK, v1.Leadership{Leader: status.Leader, Maintenance: status.Maintenance})
}

// maintenanceActions are the actions of the page /maintenance, by the names of their plans.
var maintenanceActions = map[string]operatorAction{
	"maintenance": {
		title: "maintenance", plan: planMaintenance,
		do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
			return s.maintain(r, by, f.maintenanceOrder())
		},
	},
	"takeover": {
		title: "takeover", plan: planTakeover, writeRoute: writeRoute{timeout: takeoverTimeout}, worksWithoutLeader: true,
		do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
			return s.takeOver(r, by, v1.TakeoverOrder{Force: f.isTicked("force")})
		},
	},
}

func (f formValues) maintenanceOrder() v1.MaintenanceOrder {
	sticky := f.isTicked("sticky") && f["action"] == "enter"
	return v1.MaintenanceOrder{Node: f["node"], Action: f["action"], Force: f.isTicked("force"), Sticky: sticky}
}

// resolveMaintenance validates the order, and replaces its node with that member's NodeID.
func resolveMaintenance(status v1.Status, order *v1.MaintenanceOrder) error {
	if order.Action != "enter" && order.Action != "leave" {
		return fmt.Errorf(`%w: action must be "enter" or "leave", not %q`, errBadRequest, human.Clip(order.Action, 40))
	}
	order.Node = cmp.Or(order.Node, status.Node)
	return resolveNodeID(status, "node", &order.Node)
}

func planMaintenance(_ *server, status v1.Status, f formValues) ([]string, error) {
	order := f.maintenanceOrder()
	if err := resolveMaintenance(status, &order); err != nil {
		return nil, err
	}
	text, refused := page.MaintenancePreview(status, order)
	if refused {
		return nil, fmt.Errorf("%w: %s", ErrNodeUnfit, text)
	}
	return []string{text}, nil
}

// maintain puts a node into maintenance or takes it out.
func (s *server) maintain(r *http.Request, by string, order v1.MaintenanceOrder) (writeResult, error) {
	if err := resolveMaintenance(s.deps.Status(), &order); err != nil {
		return writeResult{}, err
	}
	l, err := s.deps.Leadership.SetMaintenance(r.Context(), order, by)
	flags := auditFlag(order.Force, "forced") + auditFlag(order.Action == "enter" && order.Sticky, "sticky")
	result := leadershipResult("maintenance: "+order.Action+" "+order.Node+flags, l, err)
	result.outcome.Text, result.outcome.Next = page.MaintenanceResult(order, l, s.deps.Status())
	return result, err
}

func planTakeover(_ *server, status v1.Status, f formValues) ([]string, error) {
	switch {
	case status.Leader != "":
		return nil, fmt.Errorf("%w: %s", ErrLeaderAlive, status.Leader)
	case !status.Takeover.Possible:
		return nil, fmt.Errorf("%w: %s cannot take over: %s", ErrNodeUnfit, status.Node, status.Takeover.Refusal)
	}

	effects := page.TakeoverEffects(status)
	for _, warning := range status.Takeover.Warnings {
		effects = append(effects, "Warning: "+warning)
	}
	if len(status.Takeover.Warnings) > 0 && !f.isTicked("force") {
		return effects, &HintedError{
			Err:  fmt.Errorf("%w: %s", ErrForceRequired, strings.Join(status.Takeover.Warnings, "; ")),
			Hint: "start the other node if you can: then nothing is lost; if not, accept the loss with --force",
		}
	}
	return effects, nil
}

func (s *server) takeOver(r *http.Request, by string, order v1.TakeoverOrder) (writeResult, error) {
	l, err := s.deps.Leadership.TakeOver(r.Context(), order, by)
	result := leadershipResult("takeover by "+s.deps.Status().Node+auditFlag(order.Force, "forced"), l, err)
	result.outcome.Text = page.LeaderText(l.Leader)
	result.outcome.Next = "When the other node returns, check on the System page what was merged from it."
	return result, err
}

// maintenancePage shows the leader, the effects of maintenance, and the form. It changes nothing.
func (s *server) maintenancePage(w http.ResponseWriter, r *http.Request) {
	s.renderMaintenance(w, r, http.StatusOK, urlValues(r), nil)
}

func (s *server) submitMaintenanceForm(w http.ResponseWriter, r *http.Request) {
	form, formErr := readForm(r, []string{"node", "action", "force", "sticky", "code", "token"})
	action := maintenanceActions["maintenance"]
	if form["action"] == "takeover" {
		action = maintenanceActions["takeover"]
	}

	code, outcome := s.performForm(w, r, action, form, formErr)
	if outcome == nil {
		return
	}
	if !outcome.Refused { // without an action, the form offers to undo the change
		form = formValues{"node": form["node"]}
	}
	s.renderMaintenance(w, r, code, form, outcome)
}

func (s *server) renderMaintenance(w http.ResponseWriter, r *http.Request, code int, f formValues, outcome *page.Outcome) {
	text, err := s.pages.Maintenance(page.Maintenance{
		Frame:        s.lenientFrame(r),
		Outcome:      outcome,
		Node:         f["node"],
		Action:       f["action"],
		Sticky:       outcome != nil && outcome.Refused && f.isTicked("sticky"),
		Access:       s.formAccess(r, rightOperate),
		Code:         s.codes.issue(maintenanceActions["maintenance"].formID(f), r.RemoteAddr),
		TakeoverCode: s.codes.issue(maintenanceActions["takeover"].formID(f), r.RemoteAddr),
	})
	writeFormPage(w, code, text, err)
}
