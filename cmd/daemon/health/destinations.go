package health

import (
	"cmp"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
	"scomconnector/publisher"
)

// endpointNoun returns the noun that precedes an endpoint's name in a message. A LAM is an endpoint
// of Moogsoft.
func endpointNoun(destinationType string) string {
	if destinationType == "" || destinationType == settings.TypeLAM {
		return "LAM"
	}
	return "destination"
}

// destinationLabel names a pipeline's destination in a headline. It avoids the endpoint's name,
// which may be a long URL.
func destinationLabel(p pipeline.Status) string {
	return cmp.Or(p.Receiver, lamDestinationLabel(destinationOf(p.Name)))
}

func lamDestinationLabel(destination string) string {
	return v1.Destination{Name: destination, Product: settings.ProductName(settings.TypeLAM)}.Label()
}

func destinationDownFinding(p pipeline.Status) finding {
	fault := p.Faults.Destination()
	f := faultFinding(destinationKey(p.Name), fault, p.DestinationTries)
	f.destination = destinationLabel(p)
	if fault.Unconfirmed {
		f.Cause = alert.CauseRecoveryUnconfirmed
		f.level = v1.Degraded
		return f.withWording(wording.Facts{Detail: fault.Summary, Receiver: p.Receiver})
	}
	summary := cmp.Or(fault.Summary, wording.StillDown.Fill(wording.Facts{Subject: f.destination}))
	return f.withWording(wording.Facts{Detail: summary, Receiver: p.Receiver})
}

func hasNonLAMDestination(cfg *settings.Cluster) bool {
	return cfg != nil && slices.ContainsFunc(cfg.AllDestinations(), func(d settings.Destination) bool {
		return d.Type != settings.TypeLAM
	})
}

// gradeOutages sets the level of each finding that stops a single destination: Stopped if pages are
// missed or no destination works, and otherwise Degraded. The level has no effect on failover.
func gradeOutages(cfg *settings.Cluster, findings []finding) {
	if cfg == nil || len(findings) == 0 {
		return
	}

	all := cfg.AlertPipelines()
	ungraded := slices.Clone(findings)
	// workingAt returns the destinations that were working at the given time. The zero time means
	// now.
	workingAt := func(at time.Time) []settings.Destination {
		return slices.DeleteFunc(slices.Clone(all), func(d settings.Destination) bool {
			return slices.ContainsFunc(ungraded, func(f finding) bool {
				return f.stopsOnly(d) && (at.IsZero() || !f.since.After(at))
			})
		})
	}

	for i := range findings {
		f := &findings[i]
		index := slices.IndexFunc(all, f.stopsOnly)
		if index < 0 {
			continue
		}
		f.stops = all[index].Name
		switch {
		case len(workingAt(time.Time{})) == 0:
			f.level = v1.Stopped
			f.onlyDestination = ""
		case missesPages(all[index], all, workingAt(f.since)):
			// If a cluster has several instances, as Alertmanager does, only the outage that began
			// last misses pages.
			f.level = v1.Stopped
			f.onlyDestination = cmp.Or(f.destination, all[index].Name)
		case f.level == v1.Stopped:
			if f.Area == AreaSCOM {
				f.text = explain(alert.CauseDestinationUnusable, wording.Facts{Subject: all[index].Name, Detail: f.text})
			}
			f.level = v1.Degraded
			f.onlyDestination = ""
			f.stillDelivering = true
			f.text = human.Sentence(f.text)
		}
	}
}

// missesPages reports whether an outage of down leaves people unpaged, given all destinations and
// those that still work.
func missesPages(down settings.Destination, all, working []settings.Destination) bool {
	switch {
	case down.Paging() == publisher.PagesAsCluster:
		return !slices.ContainsFunc(working, func(d settings.Destination) bool { return d.Type == down.Type })
	case down.Paging() == publisher.PagesByAudience && down.LifeCycle().Audience == decide.Tickets:
		return !slices.ContainsFunc(all, settings.Destination.Pages)
	default:
		return down.Pages()
	}
}

// stopsOnly reports whether the finding stops the destination's pipeline, and no other destination.
func (f finding) stopsOnly(d settings.Destination) bool {
	switch f.Cause {
	case alert.CauseDestinationUnusable:
		return f.server == d.Name
	case alert.CauseDestinationDown, alert.CauseBlocked:
		return f.Subject == d.Pipeline() && f.level == v1.Stopped
	case alert.CauseSCOMDown: // SCOM responds, but cannot select this pipeline's groups
		return f.Subject == d.Pipeline() && f.reason.IsAboutGroups()
	}
	return false
}
