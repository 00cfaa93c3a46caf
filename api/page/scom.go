package page

import (
	"cmp"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// System renders the page of the SCOM servers, the close requests and the cluster.
func (p *Pages) System(f Frame) (string, error) {
	return p.render(f, layout{Page: "system", Title: "System", Live: true}, systemView{SCOM: scomView{f}, Cluster: clusterView{f}})
}

// systemView is the data for the template "system".
type systemView struct {
	SCOM    scomView
	Cluster clusterView
}

// scomView is the data for scom.html.
type scomView struct{ Frame }

// ServerState returns a SCOM server's state, as the Overview shows it.
func (v scomView) ServerState(c v1.Console) state {
	return consoleState(&v.Status, c)
}

// Requested returns a completed close request's change in a few words.
func (scomView) Requested(e v1.SettledEntry) string {
	return RequestedChange(v1.OutboxEntry{State: e.State, Fields: e.Fields})
}

// Outcome describes the result of a completed close request.
func (scomView) Outcome(e v1.SettledEntry) string {
	switch e.Status {
	case "already_closed", "already_done":
		return cmp.Or(e.Reason, "no change needed")
	case "closed":
		return human.Join(": ", "done", e.Reason)
	case "refused":
		return human.Join(": ", "rejected", e.Reason)
	}
	return human.Join(": ", e.Status, e.Reason)
}
