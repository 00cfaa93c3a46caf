package pipeline

import "scomconnector/poller/alert"

// These constants limit the memory of identities. If an alert's identity does not fit and SCOM
// deletes the alert, an operator must close it at the destination.
const (
	maxIdentities    = 100_000
	maxIdentityBytes = 32 << 20
)

// identities remembers, for each open alert, the data by which the destination identifies it. That
// is needed if the operator's Mapping builds the destination's key from more than the alert's ID:
// once SCOM has deleted the alert, its close could not be built otherwise. The identities are kept
// only in memory. An identity is stored when its alert is sent, or when SCOM returns an alert that
// was sent earlier, as in the check of all open alerts.
type identities struct {
	pipeline *Pipeline
	byAlert  map[alert.ID]string
	// bytes is the total length of the stored identities.
	bytes int
}

func (m *identities) forget(id alert.ID) {
	m.bytes -= len(m.byAlert[id])
	delete(m.byAlert, id)
}

// replace stores the identity of an alert that is being sent, replacing any earlier identity.
func (m *identities) replace(a *alert.Alert) {
	m.forget(a.ID)
	m.remember(a)
}

// remember stores the identity of an alert that the destination may have, unless one is stored
// already. It also adds the alert to the firingCache, which resends open alerts to a destination
// that would forget them.
func (m *identities) remember(a *alert.Alert) {
	m.pipeline.firing.remember(a, m.pipeline.encoder)
	if a.Closed() || len(m.byAlert) >= maxIdentities || m.bytes >= maxIdentityBytes || m.byAlert[a.ID] != "" {
		return
	}
	identity := m.pipeline.encoder.Identity(a)
	if identity == "" {
		return
	}
	m.byAlert[a.ID] = identity
	m.bytes += len(identity)
}
