package health

import (
	"cmp"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// whatIs is the word before the name of a server.
func whatIs(kind string) string {
	if kind == "" || kind == settings.TypeLAM {
		return "LAM"
	}
	return "destination"
}

// labelOf is a pipeline's destination for a headline. A LAM without a Name is called by its URL, which is too long for one.
func labelOf(p poller.Status) string {
	return cmp.Or(p.Receiver, lamsLabel(destinationOf(p.Name)))
}

func lamsLabel(destination string) string {
	return v1.Destination{Name: destination, Product: settings.ProductName(settings.TypeLAM)}.Label()
}

// destinationDown is the outage of a pipeline's destination.
func destinationDown(p poller.Status) finding {
	f := finding{Key: lamKey(p.Name), level: v1.Stopped, since: p.LAMAwaySince, tries: p.LAMTries, facts: said(p.LAMSaid)}
	f.reason, f.server, f.status = p.LAMCause, p.LAMName, p.LAMHTTPStatus
	f.destination = labelOf(p)
	return f.worded(wording.Facts{Detail: p.LAMBrief, Receiver: p.Receiver})
}

// beyondLAMs reports whether some destination is no LAM.
func beyondLAMs(cfg *settings.Cluster) bool {
	return cfg != nil && slices.ContainsFunc(cfg.AllDestinations(), func(d settings.Destination) bool { return d.Type != settings.TypeLAM })
}

// downgrade lowers what stops only destinations that are no LAM, as long as others are delivered to:
// the page turns amber, and nobody is woken.
func downgrade(cfg *settings.Cluster, found []finding) []finding {
	if cfg == nil || len(found) == 0 {
		return found
	}
	all, stopped := cfg.OfAlerts(), map[string]bool{}
	for _, f := range found {
		if f.stopsOnePipeline() {
			stopped[f.Subject] = true
		}
	}
	if len(stopped) == len(all) {
		return found
	}
	for i := range found {
		f := &found[i]
		for _, d := range all {
			if !f.stopsOnePipeline() || d.Pipeline() != f.Subject || d.Type == settings.TypeLAM {
				continue
			}
			if f.Area == AreaSCOM {
				f.text = explain(alert.CauseDestinationUnusable, wording.Facts{Subject: d.Name, Detail: f.text})
			}
			f.level, f.but, f.text = v1.Degraded, true, human.Sentence(f.text)
		}
	}
	return found
}

// stopsOnePipeline reports whether the finding stops the pipeline that is its subject, and no other.
func (f finding) stopsOnePipeline() bool {
	switch f.Cause {
	case alert.CauseDestinationDown, alert.CauseBlocked:
		return f.level == v1.Stopped
	case alert.CauseSCOMDown: // SCOM answers, but cannot select this pipeline's groups
		return f.level == v1.Stopped && f.reason.OfGroups()
	}
	return false
}
