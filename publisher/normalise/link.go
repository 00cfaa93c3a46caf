package normalise

import "scomconnector/poller/alert"

// link is the alert's page in SCOM's web console. It is empty without a console, and for one of SCOM's events or an event about
// the connector itself (a is nil), which have no page.
func (n *Normaliser) link(a *alert.Alert) string {
	if a == nil || n.cfg.Events || n.cfg.WebConsole == "" {
		return ""
	}
	return n.cfg.WebConsole + "/#/monitoring/drilldown/alert/" + a.ID.String()
}
