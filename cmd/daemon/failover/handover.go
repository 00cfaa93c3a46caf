package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"scomconnector/api"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/rpc"
)

// HandOver has the other node lead, and returns once its first term has begun here, too.
func (c *Controller) HandOver(ctx context.Context, to string, why cluster.Reason) error {
	err := c.cfg.Cluster.Transfer(ctx, to, why)
	if stall, is := errors.AsType[cluster.Stall](err); is {
		return Stalled(stall)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrNoLeader):
		return As(api.ErrNoLeader, err)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.Is(err, cluster.ErrUnknownOutcome):
		return fmt.Errorf("%w: %w", api.ErrUnknownOutcome, err)
	}
	return Refuse("fix this problem and retry; the leader has not changed", "%w", err)
}

// Successor returns the first of the nodes that may lead and can do the work; force skips the work.
func (c *Controller) Successor(ctx context.Context, ids []string, force bool) (string, error) {
	var first error
	for _, id := range ids {
		err := c.Unfit(id)
		if err == nil && !force {
			err = c.unable(ctx, id)
		}
		if err == nil {
			return id, nil
		}
		first = cmp.Or(first, err)
	}
	return "", first
}

// Unfit says why the member cannot lead, as this node sees it, and what to do; force does not help. The leader checks again.
func (c *Controller) Unfit(id string) error {
	v := c.cfg.Cluster.View()
	m, ok := v.Member(id)
	if !ok {
		return fmt.Errorf("member %q: %w", id, api.ErrNotFound)
	}
	etcd := c.cfg.Node.Coordination == "etcd"
	anyway := fmt.Sprintf("; if %s must stop anyway, stop it: nothing is lost, but nothing is delivered until one of the two runs again", v.Leader)
	if len(c.cfg.Node.Members) == 2 && !etcd {
		anyway += fmt.Sprintf(" or you take over on the page /maintenance of %s", id)
	}
	switch {
	case v.Stall.Text != "":
		return Stalled(v.Stall)
	case m.Role == cluster.Witness:
		return Refuse("name the Primary or the Secondary", "%s is a witness, which cannot become leader", id)
	case v.State.InMaintenance(id):
		return Refuse("end that first: scomconnector maintenance leave "+id, "%s is in maintenance", id)
	case id != v.NodeID && !m.Present():
		return Refuse("start "+id+" or fix the network between the nodes"+anyway, "%s is unreachable%s", id, because(m.Fault))
	case !m.Candidate() && etcd:
		return Refuse("fix the network between "+id+" and etcd"+anyway, "%s cannot reach etcd", id)
	case !m.Candidate():
		return Refuse("wait until it has a vote, which takes a few seconds once it is reachable"+anyway,
			"%s has no vote yet: it is new, or was unreachable and is catching up", id)
	}
	return nil
}

// unable says why the member could not do the work as leader.
func (c *Controller) unable(ctx context.Context, id string) error {
	theirs, err := c.abilityOf(ctx, id)
	switch {
	case err != nil:
		return Refuse("retry, or use force if "+id+" is known to reach SCOM and a destination",
			"%s did not respond to the readiness check: %w", id, err)
	case theirs.Lacks() != "":
		return Refuse("fix that, or use force: nothing is lost then, but nothing is delivered until it is fixed", "%s is not ready to deliver: %s", id,
			theirs.Lacks())
	}
	return c.wrongPassword(ctx, id)
}

// abilityOf asks any member, including this one.
func (c *Controller) abilityOf(ctx context.Context, id string) (Ability, error) {
	if id == c.cfg.Node.NodeID {
		return c.Ability(ctx), nil
	}
	return AbilityCall.Ask(ctx, c.cfg.Peers, id, rpc.None{})
}

func because(fault string) string {
	if fault == "" {
		return ""
	}
	return " (" + fault + ")"
}

// Refuse refuses a handover, with what to do.
func Refuse(hint, format string, args ...any) error {
	return &api.Unfit{Err: refused{api.ErrUnfit, fmt.Errorf(format, args...)}, Hint: hint}
}

// Stalled refuses what would have to be committed.
func Stalled(s cluster.Stall) error {
	return &api.Unfit{Err: refused{api.ErrStalled, s}, Hint: s.Do}
}

// refused is an error of the API's and the reason for it.
type refused struct{ as, why error }

func (r refused) Error() string   { return r.as.Error() + ": " + r.why.Error() }
func (r refused) Unwrap() []error { return []error{r.as, r.why} }

// Reason is the reason alone, for a person who has not ordered anything.
func Reason(err error) string {
	if r, ok := errors.AsType[refused](err); ok {
		return r.why.Error()
	}
	return err.Error()
}

// As makes an error of the cluster's one of the API's; its text stays as it is.
func As(sentinel, err error) error { return renamed{sentinel, err} }

type renamed struct{ as, err error }

func (r renamed) Error() string   { return r.err.Error() }
func (r renamed) Unwrap() []error { return []error{r.as, r.err} }
