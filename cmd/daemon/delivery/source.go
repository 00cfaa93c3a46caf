package delivery

import (
	"fmt"
	"slices"

	"scomconnector/poller/pipeline"
	"scomconnector/poller/share"
	"scomconnector/publisher/normalise"
)

// newSource assembles the source from which a pipeline reads SCOM. The innermost layer is an
// eventSource or a hostSource. A scomGroupSource wraps it if the destination selects SCOM groups.
// The outermost layer is a managementGroupSource.
func (c *clientSet) newSource(r *Runner, spec *pipelineSpec, encoder *pipelineEncoder) *managementGroupSource {
	var source pipeline.Source
	if spec.isEventStream() {
		source = eventSource{c.scom}
		source = limitToGroups(source, spec.destination.Groups, nil)
	} else {
		source = hostSource{Source: c.scom, lists: c.computers}
		source = limitToGroups(source, spec.destination.Groups, c.deadServers[spec.selectionKey()])
	}
	return &managementGroupSource{
		Source:  source,
		encoder: encoder,
		log:     r.Log.Named("read").With("pipeline", spec.name),
	}
}

// shareConfig returns the configuration with which a pipeline shares its SCOM queries with other
// pipelines. Pipelines share queries if they have the same selectionKey and the same SCOM client.
func (c *clientSet) shareConfig(spec *pipelineSpec, encoder *pipelineEncoder) share.Config {
	s := share.Config{Selection: fmt.Sprintf("%p %s", c.scom, spec.selectionKey()), Prepare: encoder.prepare}
	for _, other := range c.specs {
		if other.selectionKey() == spec.selectionKey() {
			s.Members++
		}
	}
	return s
}

// selectionKey identifies the rows that the pipeline reads from SCOM: whether they are alerts or
// events, and from which SCOM groups.
func (s *pipelineSpec) selectionKey() string {
	return fmt.Sprintf("%t %q", s.isEventStream(), slices.Sorted(slices.Values(s.destination.Groups)))
}

// newSource assembles the source of a dry run. It resolves the alerts' hosts as a pipeline does. It
// also looks up each alert's workflow (its rule or monitor), which a pipeline would do itself.
func (r *DryRun) newSource(encoders ...*normalise.Normaliser) *workflowSource {
	hosts := hostSource{Source: r.scom, lists: r.computers, listTimeout: dryRunListTimeout}
	return &workflowSource{Source: hosts, workflows: r.scom, encoders: encoders}
}

// limitToGroups limits a source to the named SCOM groups, in the same way as for a pipeline.
func (r *DryRun) limitToGroups(s pipeline.Source, names []string) pipeline.Source {
	return limitToGroups(s, names, &deadServerReader{lists: r.computers, listTimeout: dryRunListTimeout})
}
