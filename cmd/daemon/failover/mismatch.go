package failover

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

// Mismatch is how the secrets of a standby differ from the leader's, in an operator's words. It has no fingerprints, so any node may
// get it, as JSON. The zero value: they are the same, or nothing is known.
type Mismatch struct {
	// Password says that its password for SCOM differs from the leader's working one, or that it cannot decrypt a secret of the settings.
	// Both bar a planned handover.
	Password string `json:"password,omitempty"`
	// Warnings are about all other secrets: each node may have a key of its own.
	Warnings []string `json:"warnings,omitempty"`
}

// wrongPassword refuses a planned handover that would end in a refused log-on. It is no part of the Ability: when the leader is lost
// or stopped, a standby with another password is still better than none.
func (m Mismatch) wrongPassword(id string) error {
	if why := m.Password; why != "" {
		cause := alert.CauseStandbyPassword
		text := cause.Wording().Explanation.Fill(wording.Facts{Node: id, Detail: why})
		return Refuse(cause.Do()+"; or use force if the password of "+id+" is the current one", "%s", text)
	}
	return nil
}
