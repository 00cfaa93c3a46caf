package pipeline

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// selection is the decide.Filter of a pipeline.
type selection struct{ encoder Encoder }

// Wants is true for a summary, because its members have passed the Filter.
func (s selection) Wants(a *alert.Alert) bool { return a.ID.IsSummary() || s.encoder.Wants(a) }

// AwaitsHandover implements decide.Handovers. It is false unless the Encoder does so too.
func (s selection) AwaitsHandover(a *alert.Alert) bool {
	handovers, knowsPagers := s.encoder.(decide.Handovers)
	return knowsPagers && handovers.AwaitsHandover(a)
}
