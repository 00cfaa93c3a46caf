package health

import (
	"cmp"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/alert"
)

// whatIs is the word before the name of a server.
func whatIs(kind string) string {
	if kind == "" || kind == settings.TypeLAM {
		return "LAM"
	}
	return "destination"
}

// receiverOf names the server that a pipeline waits for, at the beginning of a sentence.
func receiverOf(p poller.Status) string {
	if p.Receiver != "" {
		return "Destination " + p.Receiver
	}
	return "LAM " + p.LAMName
}

// aboutReceiver is what to do about the outage of a pipeline's destination.
func aboutReceiver(p poller.Status) string {
	if p.Receiver != "" {
		return cmp.Or(p.LAMDo, "check that the receiver is up and reachable from this node")
	}
	return cmp.Or(p.LAMDo, "check that the LAM is up and reachable from this node")
}

// receivers are whom all alerts have reached, or are on their way to.
func receivers(cfg *settings.Cluster) string {
	if cfg == nil {
		return "Moogsoft"
	}
	for _, d := range cfg.AllDestinations() {
		if d.Type != settings.TypeLAM {
			return "all destinations"
		}
	}
	return "Moogsoft"
}

// sideline lowers what stops only destinations that are no LAM, as long as others are delivered to:
// the page turns amber, and nobody is woken.
func sideline(cfg *settings.Cluster, found []finding) []finding {
	if cfg == nil || len(found) == 0 {
		return found
	}
	all, stopped := cfg.OfAlerts(), map[string]bool{}
	for _, f := range found {
		if name, is := stoppedPipeline(f); is {
			stopped[name] = true
		}
	}
	if len(stopped) == len(all) {
		return found
	}
	for i := range found {
		f := &found[i]
		name, is := stoppedPipeline(*f)
		for _, d := range all {
			if !is || d.Pipeline() != name || d.Type == settings.TypeLAM {
				continue
			}
			if strings.HasPrefix(f.cause, scomCause) {
				f.text = "destination " + d.Name + " is sent nothing: " + f.text
			}
			f.level, f.but, f.text = v1.Degraded, true, ended(f.text)
		}
	}
	return found
}

// stoppedPipeline is the pipeline that the finding stops, if it is only one.
func stoppedPipeline(f finding) (name string, is bool) {
	if f.level != v1.Stopped {
		return "", false
	}
	if name, is = strings.CutPrefix(f.cause, lamCause); is {
		return name, true
	}
	if f.do == AboutConsole(alert.CauseGroups) { // SCOM answers, and not what this one asks for
		return strings.CutPrefix(f.cause, scomCause)
	}
	return strings.CutPrefix(f.cause, blockedCause)
}
