package failover

import (
	"context"
	"fmt"
)

// Mismatch is how the secrets of a standby differ from the leader's, in an operator's words. It has no fingerprints, so any node may
// get it, as JSON. The zero value: they are the same, or nothing is known.
type Mismatch struct {
	// Password says that its password for SCOM differs from the leader's working one, which bars a planned handover.
	Password string `json:"password,omitempty"`
	// Warnings are about all other secrets: each node may have a key of its own.
	Warnings []string `json:"warnings,omitempty"`
}

// CorrectPassword is what to do about Mismatch.Password.
const CorrectPassword = "give both nodes the current password; a file is read again within seconds, a variable at a restart" //nolint:gosec // advice

// NotReady is the clause that says why the standby must not be handed leadership.
func NotReady(standby, why string) string {
	return fmt.Sprintf("%s is not ready to take over: %s", standby, why)
}

// wrongPassword refuses a planned handover that would end in a refused log-on. It is no part of the Ability: when the leader is lost
// or stopped, a standby with another password is still better than none.
func (c *Controller) wrongPassword(ctx context.Context, id string) error {
	if why := c.mismatch(ctx, id).Password; why != "" {
		return Refuse(CorrectPassword+"; or use force if the password of "+id+" is the current one", "%s", NotReady(id, why))
	}
	return nil
}
