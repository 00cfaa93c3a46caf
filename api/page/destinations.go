package page

import (
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/lists"
)

// Destinations renders the Destinations page. values are the settings in use.
func (p *Pages) Destinations(f Frame, values []Setting) (string, error) {
	view := destinationsView{Frame: f, Values: withNamedEntries(values)}
	for _, r := range destinationRows(&f.Status) {
		d, _ := lists.Find(f.Destinations, func(d v1.Destination) bool { return destinationURL(d) == r.URL })
		servers, pipelines := f.PartsOf(d.Name)
		view.All = append(view.All, destinationView{
			Name:      d.Name,
			Product:   d.Product,
			Detail:    d.Detail,
			State:     r.state,
			Servers:   servers,
			Pipelines: pipelines,
			SyncBack:  f.SyncBackOf(d.Name),
		})
	}
	return p.render(f, layout{Page: "destinations", Title: "Destinations", Live: true}, view)
}

// destinationsView is the data for destinations.html.
type destinationsView struct {
	Frame
	Values []Setting         // the settings in use; see withNamedEntries
	All    []destinationView // in the order of the Overview
}

// destinationView is the row of one destination.
type destinationView struct {
	Name, Product, Detail string
	State                 state
	Servers               []v1.LAM
	Pipelines             []v1.Pipeline
	SyncBack              *v1.SyncBack
}

// SyncBackState returns the state of SyncBack. d.SyncBack must not be nil.
func (d destinationView) SyncBackState() state {
	switch b := d.SyncBack; {
	case b.Fault != "":
		return state{Tone: toneWarning, Word: "Failing"}
	case b.Undecided > 0:
		return state{Tone: toneWarning, Word: "Needs a decision"}
	case b.Uncompared > 0:
		return state{Tone: toneIdle, Word: "Comparing"}
	}
	return state{Tone: toneGood, Word: "Working"}
}

// ServerState returns the state of one of the destination's servers.
func (d destinationView) ServerState(l v1.LAM) state {
	return serverState(l.State, l.InUse, slices.ContainsFunc(d.Servers, func(l v1.LAM) bool { return l.InUse }))
}

// OwnError returns the pipeline's last error, or "" if the page already shows it as a server's
// error.
func (d destinationView) OwnError(p v1.Pipeline) string {
	if slices.ContainsFunc(d.Servers, func(l v1.LAM) bool {
		return l.LastError != "" && strings.Contains(p.LastError, l.LastError)
	}) {
		return ""
	}
	return p.LastError
}

// NextRetry returns the destination's next retry, or nil if the destination is not down.
func (v destinationsView) NextRetry(d destinationView) *v1.NextTry {
	for _, n := range v.NextTries {
		if n.What == v1.TryLAM && slices.ContainsFunc(d.Pipelines, func(p v1.Pipeline) bool { return p.Name == n.Pipeline }) {
			return &n
		}
	}
	return nil
}

// LeaderURL returns the base URL of the leader's pages, without a trailing slash. It returns "" on
// the leader itself.
func (v destinationsView) LeaderURL() string {
	if v.Leader == v.Node {
		return ""
	}
	return strings.TrimSuffix(v.Member(v.Leader).URL, "/")
}

// DestinationOf returns the display name of a pipeline's destination, with a suffix if the pipeline
// carries SCOM's events.
func (v destinationsView) DestinationOf(pipeline string) string {
	if name, isEvents := strings.CutPrefix(pipeline, "events/"); isEvents {
		return v.DestinationLabel(name) + " (SCOM events)"
	}
	return v.DestinationLabel(strings.TrimPrefix(pipeline, "alerts/"))
}
