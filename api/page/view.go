package page

import (
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/human"
)

// view is what the template of the status page sees: the status, and what it says at a glance.
type view struct {
	v1.Status
	SCOMNow summary
	LAMNow  summary
	// OtherKinds: one of the destinations is no LAM.
	OtherKinds bool
	// LeaderURL is the leader's page, if that is another node.
	LeaderURL   string
	LeaderWhy   string
	LeaderSince time.Time
	Others      []v1.Member // with a page of their own, for when this one does not answer
	// Working: a pipeline reads SCOM, and this node knows how far it is.
	Working      bool
	LagUnknown   bool    // of one of the pipelines, or since none works yet
	Slowest      float64 // seconds, over all pipelines
	LagClass     string
	Waiting      int     // over all pipelines
	MoreWaiting  bool    // of one of them
	AcceptedRate float64 // per minute, over all pipelines
	RatesKnown   bool
	CountsSince  *time.Time // of the oldest pipeline; nil: not known
	FilterHeld   int        // the most of any pipeline: they have one Filter
	FilterPassed int
	FilterSince  *time.Time
	ParkedNow    int // alerts, and close requests
}

// BeganLater reports whether a pipeline was restarted by itself, so that CountsSince does not hold for it.
func (v view) BeganLater(f v1.Flow) bool {
	return v.CountsSince != nil && f.Since.Sub(*v.CountsSince) > time.Second
}

// summary is the state of the consoles, or of the LAMs, in a word.
type summary struct {
	Class, Word, Detail string
}

// late is the lag in seconds that is worth a colour: several ordinary polls.
const late = 120

func newView(s v1.Status) view {
	v := view{Status: s, LagClass: "plain", ParkedNow: s.Parked.Count + s.Refused.Count}
	var consoles, lams []endpoint
	for _, c := range s.SCOM {
		consoles = append(consoles, endpoint{c.Name, c.State, c.InUse})
	}
	for _, l := range s.LAMs {
		lams = append(lams, endpoint{l.Name, l.State, l.InUse})
		v.OtherKinds = v.OtherKinds || isOther(l.Type)
	}
	v.SCOMNow, v.LAMNow = summarise(&s, consoles), summarise(&s, lams)
	for _, m := range s.Members {
		if m.Node != s.Node && m.URL != "" {
			v.Others = append(v.Others, m)
		}
		if m.Node == s.Leader && m.Node != s.Node {
			v.LeaderURL = m.URL
		}
	}
	for _, p := range s.Pipelines {
		v.Working = v.Working || p.Phase != ""
		if !p.OfEvents() { // the tile is about alerts
			v.LagUnknown = v.LagUnknown || !p.LagKnown
			v.Slowest = max(v.Slowest, p.LagSeconds)
		}
		v.Waiting += p.Flow.Waiting
		v.MoreWaiting = v.MoreWaiting || p.Flow.MoreWaiting
		v.AcceptedRate += p.Flow.Accepted.PerMinute
		v.RatesKnown = v.RatesKnown || p.Flow.RatesKnown
		if since := p.Flow.Since; !since.IsZero() && (v.CountsSince == nil || since.Before(*v.CountsSince)) {
			v.CountsSince = &since
		}
		if p.Filter.Held >= v.FilterHeld && !p.Filter.Since.IsZero() && !p.OfEvents() {
			v.FilterHeld, v.FilterPassed, v.FilterSince = p.Filter.Held, p.Filter.Passed, &p.Filter.Since
		}
	}
	if !v.Working { // the leader has not begun
		v.LagUnknown = s.Leader != "" && s.Leader == s.Node
	}
	if v.Slowest >= late {
		v.LagClass = "warn"
	}
	if len(s.Changes) > 0 && s.Changes[0].Node == s.Leader {
		v.LeaderWhy, v.LeaderSince = s.Changes[0].Reason, s.Changes[0].At
	}
	return v
}

// isOther reports whether a destination of this type is no LAM. An older leader names no type.
func isOther(kind string) bool { return kind != "" && kind != "lam" }

// endpoint is what a console and a LAM have in common.
type endpoint struct {
	name, state string
	inUse       bool
}

// summarise says whether the servers in use answer; others that fail are in the small print.
func summarise(s *v1.Status, servers []endpoint) summary {
	var good, bad, open []string
	cut := false // a server in use fails
	for _, e := range servers {
		switch {
		case e.state == "failing":
			bad = append(bad, e.name)
			cut = cut || e.inUse
		case e.state == "ok" && e.inUse:
			good = append(good, e.name)
		case e.inUse:
			open = append(open, e.name) // it is about to be asked
		}
	}
	failing := strings.Join(bad, ", ")
	others := ""
	if failing != "" {
		others = "failing: " + failing
	}
	switch {
	case cut:
		return summary{"failing", "Failing", failing}
	case len(good) > 0:
		return summary{unlessBad("ok", bad), "Connected", human.Join("; ", strings.Join(good, ", "), others)}
	case len(open) > 0:
		return summary{unlessBad("unknown", bad), "Not known yet", human.Join("; ", strings.Join(open, ", "), others)}
	case len(servers) == 0:
		return summary{"unknown", "None set up", ""}
	case s.Leader != "" && s.Leader != s.Node:
		return summary{"unknown", "Used by " + s.Leader, "this node is on standby"}
	}
	return summary{unlessBad("unknown", bad), "Not known yet", others}
}

func unlessBad(class string, bad []string) string {
	if len(bad) > 0 {
		return "warn"
	}
	return class
}
