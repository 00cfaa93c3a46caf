package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/gorilla/mux"

	"scomconnector/api/page"
	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Leadership holds the operations on leadership and membership, which an operator may request on
// any node. Its methods may be called concurrently, may block until ctx is done, and return the
// errors of this package. The parameter by names the operator.
type Leadership interface {
	// AwaitLeader waits a few seconds for a leader that can commit. It changes nothing.
	AwaitLeader(ctx context.Context) error
	// SetMaintenance puts a node into maintenance, in which it does not lead, or takes it out. If
	// the node was the leader, the method returns once the other node leads.
	SetMaintenance(ctx context.Context, o v1.MaintenanceOrder, by string) (v1.Leadership, error)
	// Transfer makes another node the leader, and returns once that node leads.
	Transfer(ctx context.Context, o v1.TransferOrder, by string) (v1.Leadership, error)
	// TakeOver makes this node the leader without a majority, and returns once it leads.
	TakeOver(ctx context.Context, o v1.TakeoverOrder, by string) (v1.Leadership, error)
	// RemoveMember removes another member from the cluster. If that member leads, leadership
	// normally moves to this node first.
	RemoveMember(ctx context.Context, nodeID, by string) error
}

// Errors of Leadership. A *HintedError wraps them where a more specific hint exists.
var (
	// ErrNodeUnfit means that a request about leadership or membership was rejected, for example
	// because the intended leader cannot lead, or a node is not safe to stop.
	ErrNodeUnfit = newStatusError(http.StatusConflict, "no failover",
		"fix the problem named above; /maintenance shows what each node can do")
	// ErrNoSuccessor means that a transfer names no node, and no other node can lead.
	ErrNoSuccessor = &HintedError{
		Err:  fmt.Errorf("%w: this cluster has only one node that can be the leader", ErrNodeUnfit),
		Hint: "add a Secondary, so that delivery continues while this machine is down",
	}
	// ErrLeaderAlive means that a takeover is pointless because the cluster has a leader.
	ErrLeaderAlive = newStatusError(http.StatusConflict, "the cluster has a leader",
		"no takeover is needed; for a planned failover, use transfer or maintenance")
	// ErrForceRequired means that the request needs force. The wrapping error gives the reasons.
	ErrForceRequired = newStatusError(http.StatusConflict, "force is required",
		"review the reasons; repeat with --force, or \"force\": true, to accept them")
)

var transferAction = operatorAction{
	title: "Planned failover", button: "Fail over now", plan: planTransfer, choices: transferChoices,
	do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
		return s.transferTo(r, by, v1.TransferOrder{To: f["to"], Force: f.isTicked("force")})
	},
}

func planTransfer(_ *server, status v1.Status, f formValues) ([]string, error) {
	successor, exists := safety.Successor(&status, status.Leader)
	if to := f["to"]; to != "" {
		if err := resolveNodeID(status, "to", &to); err != nil {
			return nil, err
		}
		successor = status.Member(to)
	} else if !exists {
		return nil, ErrNoSuccessor
	}
	if successor.Node == status.Leader {
		return []string{status.Leader + " is the leader already, so this changes nothing."}, nil
	}

	blocker := safety.CheckTakeover(&status, successor)
	isOverridden := blocker != nil && blocker.Forceable && f.isTicked("force")
	if blocker != nil && !isOverridden {
		return nil, &HintedError{Err: fmt.Errorf("%w: %s", ErrNodeUnfit, blocker.Reason), Hint: blocker.Remedy}
	}
	return page.HandoverPreview(status.Leader, successor, blocker), nil
}

// transferChoices writes the intended leader into the form. Otherwise, if that node became the leader
// while the form was open, submitting the form would fail over again.
func transferChoices(view page.Frame, f formValues) []page.Choice {
	successor, _ := safety.Successor(&view.Status, view.Leader)
	return []page.Choice{
		{Name: "to", Options: []string{cmp.Or(f["to"], successor.Node)}},
		{Name: "force", Label: "Force, even if that node cannot reach SCOM or a destination, or has a different password"},
	}
}

func (s *server) transferTo(r *http.Request, by string, order v1.TransferOrder) (writeResult, error) {
	if order.To != "" {
		if err := resolveNodeID(s.deps.Status(), "to", &order.To); err != nil {
			return writeResult{}, err
		}
	}
	l, err := s.deps.Leadership.Transfer(r.Context(), order, by)
	result := leadershipResult("transfer to "+cmp.Or(order.To, "the other node")+auditFlag(order.Force, "forced"), l, err)
	result.outcome.Text = l.Leader +
		" is the leader. With Failback auto, the Primary becomes leader again once it has been healthy for FailbackDelay."
	return result, err
}

// leadershipResult converts the results of a Leadership method. The audit text is set even if the
// method failed.
func leadershipResult(auditText string, l v1.Leadership, err error) writeResult {
	if err == nil {
		auditText = human.Join("; ", auditText, "leader: "+cmp.Or(l.Leader, "none"), l.Warning)
	}
	return writeResult{body: l, auditText: auditText, outcome: page.Outcome{Warning: l.Warning}}
}

// auditFlag returns ", word" if set is true, to be appended to an audit text.
func auditFlag(set bool, word string) string {
	if set {
		return ", " + word
	}
	return ""
}

// resolveNodeID replaces a host name in *node with that member's NodeID. It rejects an unknown name
// early, so that a typing error does not wait for an election. key names the field in the error.
func resolveNodeID(status v1.Status, key string, node *string) error {
	if len(status.Members) == 0 {
		return nil
	}
	m, err := v1.FindMember(status.Members, *node)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", errBadRequest, key, err)
	}
	*node = m.Node
	return nil
}

func (s *server) members(w http.ResponseWriter, _ *http.Request) {
	status := s.deps.Status()
	writeJSON(w, http.StatusOK, v1.Members{Leader: status.Leader, Members: status.Members})
}

func (s *server) removeMember(r *http.Request, by string) (writeResult, error) {
	id := mux.Vars(r)["id"]
	result := writeResult{auditText: fmt.Sprintf("members: %q removed", human.Clip(id, 64))}
	return result, s.deps.Leadership.RemoveMember(r.Context(), id, by)
}
