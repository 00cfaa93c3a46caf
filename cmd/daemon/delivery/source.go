package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
	"scomconnector/poller/share"
	"scomconnector/poller/source"
	"scomconnector/poller/source/computers"
)

// newSource assembles the source from which a pipeline reads SCOM. The innermost layer is an
// eventSource or a source.Hosts. It is limited to SCOM groups if the destination selects some.
// The outermost layer is a managementGroupSource.
func (c *clientSet) newSource(r *Runner, spec *pipelineSpec, encoder *pipelineEncoder) *managementGroupSource {
	var inner pipeline.Source
	if spec.isEventStream() {
		inner = eventSource{c.scom}
		inner = source.LimitToGroups(inner, spec.destination.Groups, nil)
	} else {
		inner = source.Hosts{Source: c.scom, Lists: c.computers}
		inner = source.LimitToGroups(inner, spec.destination.Groups, c.deadServers[spec.selectionKey()])
		inner = c.withGroupsOfTeams(inner, r.state, spec, encoder)
	}
	return &managementGroupSource{
		Source:  inner,
		encoder: encoder,
		log:     r.Log.Named("read").With("pipeline", spec.name),
	}
}

// shareConfig returns the configuration with which a pipeline shares its SCOM queries with other
// pipelines. Pipelines share queries if they have the same selectionKey and the same SCOM client.
func (c *clientSet) shareConfig(spec *pipelineSpec, encoder *pipelineEncoder) share.Config {
	s := share.Config{Selection: fmt.Sprintf("%p %s", c.scom, spec.selectionKey()), Prepare: encoder.prepare}
	s.Members = lists.Count(c.specs, func(other *pipelineSpec) bool { return other.selectionKey() == spec.selectionKey() })
	return s
}

// selectionKey identifies the rows that the pipeline reads from SCOM: whether they are alerts or
// events, and from which SCOM groups.
func (s *pipelineSpec) selectionKey() string {
	key := fmt.Sprintf("%t %q", s.isEventStream(), slices.Sorted(slices.Values(s.destination.Groups)))
	if len(s.destination.GroupsOfTeams()) > 0 { // its rows have Alert.Groups, for which no other pipeline must wait
		key += " " + s.name
	}
	return key
}

// traceListTimeout is how long an operator's query waits for a list of computers. Most of the query's
// time must be left for reading the alerts.
const traceListTimeout = 2 * time.Second

// AlertSource returns a source of SCOM's alerts for an operator's query. It resolves the alerts'
// hosts as the pipelines do. It fails in the same cases as Runner.SCOMClient.
func (r *Runner) AlertSource() (pipeline.Source, error) {
	session, err := r.Session()
	if err != nil {
		return nil, err
	}
	return source.Hosts{Source: session.SCOM, Lists: session.Computers, ListTimeout: traceListTimeout}, nil
}

// ComputerNames returns the names in SCOM's list of computers, or none if it cannot be read.
func (r *Runner) ComputerNames(ctx context.Context) []string {
	session, err := r.Session()
	if err != nil {
		return nil
	}
	return session.Computers.Names(ctx)
}

// Session is the leader's connection to SCOM, with all else that a preview reads from the leader.
type Session struct {
	SCOM       *scom.Client
	Computers  *computers.Lists
	OpenedWith *settings.Cluster // the settings for which the SCOM client was opened
	Node       *settings.Node
	Settings   *settings.Current
	State      *state.State
}

// Session returns the leader's session. It fails unless this node leads and may query SCOM.
func (r *Runner) Session() (Session, error) {
	clients := r.currentClientSet()
	if clients == nil || !r.Cluster.View().Leading {
		return Session{}, errors.New("no node is polling SCOM at the moment")
	}
	return Session{
		SCOM:       clients.scom,
		Computers:  clients.computers,
		OpenedWith: clients.cfg,
		Node:       r.Node,
		Settings:   r.Settings,
		State:      r.state,
	}, nil
}
