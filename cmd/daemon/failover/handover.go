package failover

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"scomconnector/api"
	"scomconnector/api/safety"
	"scomconnector/cluster"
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

// Ready refuses a planned failover to a member that could not deliver. If force overrides that, it returns the reason as a warning.
// A secret that may rightly differ between the nodes is only a warning.
func (c *Controller) Ready(ctx context.Context, id string, force bool) (warning string, err error) {
	if err := c.Unfit(id); err != nil {
		return "", err
	}
	s := c.Status()
	m := s.Member(id)
	m.NotReady = lacking(c.abilityOf(ctx, id, AbilityQuestion{}))
	if obstacle := safety.TakeOver(s, m); obstacle != nil {
		err = Refuse(obstacle.Do+", or use force: nothing is lost then, but nothing is delivered until it is fixed", "%s", obstacle.Why)
	} else {
		secrets := c.mismatch(ctx, id)
		if err = secrets.wrongPassword(id); err == nil && len(secrets.Warnings) > 0 {
			return "Check that " + id + " delivers before you stop the other node: " + strings.Join(secrets.Warnings, "; "), nil
		}
	}
	if err != nil && force {
		return "Delivery will stop, wholly or in part, until this is fixed: " + Reason(err), nil
	}
	return "", err
}

// Unfit says why the member cannot lead, as this node sees it, and what to do; force does not help. The leader checks again.
func (c *Controller) Unfit(id string) error {
	v, s := c.cfg.Cluster.View(), c.Status()
	if _, ok := v.Member(id); !ok {
		return fmt.Errorf("member %q: %w", id, api.ErrNotFound)
	}
	if v.Stall.Text != "" {
		return Stalled(v.Stall)
	}
	m := s.Member(id)
	obstacle := safety.TakeOver(s, m)
	if obstacle == nil {
		return nil
	}
	if safety.Absent(s, m) != nil && m.Role != string(cluster.Witness) {
		obstacle.Do += fmt.Sprintf("; if %s must stop anyway, stop it: nothing is lost, but nothing is delivered until one of the two runs again", v.Leader)
		if len(s.Members) == 2 && m.Part == "" {
			obstacle.Do += " or you take over on the page /maintenance of " + id
		}
	}
	return Refuse(obstacle.Do, "%s", obstacle.Why)
}

// abilityOf asks any member, including this one.
func (c *Controller) abilityOf(ctx context.Context, id string, q AbilityQuestion) (Ability, error) {
	if id == c.cfg.Node.NodeID {
		return c.Answer(ctx, q), nil
	}
	return AbilityCall.Ask(ctx, c.cfg.Peers, id, q)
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
