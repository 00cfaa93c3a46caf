package delivery

import (
	"reflect"
	"slices"

	"scomconnector/cmd/settings"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
	"scomconnector/poller/writeback"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// writebackName is the name of the writeback, the worker that closes alerts in SCOM. It cannot
// collide, because the names of all other workers contain a slash.
const writebackName = "closes"

// plan holds all the inputs of one worker. A worker runs for as long as its plan stays the same. A
// plan holds whole configuration structs instead of single settings. So when a setting is added to
// one of those structs, changing it restarts the right workers without any new code here.
type plan struct {
	name string
	spec *pipelineSpec // nil unless the worker is a pipeline

	// The clients are compared by pointer, because a new clientSet reuses every client whose
	// configuration has not changed.
	scom       *scom.Client
	destClient *publisher.Destination

	values planValues
}

// planValues is the part of a plan that is compared with reflect.DeepEqual.
type planValues struct {
	writeback writeback.Config // set only for the worker that closes alerts in SCOM
	syncBack  *syncBackPlan    // set only for a worker that reads alert states back from a destination

	// The remaining fields are set only for a pipeline.
	poller     pipeline.Config
	encoder    normalise.Config
	groups     []string            // the SCOM groups whose alerts or events are read
	echoPolicy settings.EchoPolicy // which of the connector's own changes in SCOM are sent
	// eventStart is the setting that says how far back to start reading SCOM's events. The start
	// time computed from it, pipeline.EventsSince, depends on the clock and so cannot be compared.
	eventStart string
	rewinds    uint64 // how often an operator has moved the pipeline's cursor back
}

func (p plan) equal(o plan) bool {
	return p.name == o.name && p.scom == o.scom && p.destClient == o.destClient && reflect.DeepEqual(p.values, o.values)
}

// plans returns the plans of all workers that should run with the client set. The writeback's plan
// is first.
func (r *Runner) plans(clients *clientSet) []plan {
	all := []plan{{
		name:   writebackName,
		scom:   clients.scom,
		values: planValues{writeback: writebackConfig(clients.cfg)},
	}}
	for _, spec := range clients.specs {
		if !spec.isPolled(clients.cfg) {
			continue
		}
		position, _ := r.state.Pipeline(spec.name)
		v := planValues{
			poller:  spec.pollerConfig,
			encoder: clients.encoderConfig(r, clients.cfg.ManagementGroup, spec),
			groups:  spec.destination.Groups,
			rewinds: position.Rewinds,
		}
		if spec.isEventStream() {
			v.poller.EventsSince = 0
			v.eventStart = clients.cfg.EventStart
		} else {
			v.echoPolicy = clients.cfg.EchoPolicy(spec.destination)
		}
		all = append(all, plan{name: spec.name, spec: spec, scom: clients.scom, destClient: spec.destClient, values: v})
		if !spec.isEventStream() && spec.destination.SyncsBack() {
			all = append(all, planSyncBack(clients.cfg, spec))
		}
	}
	return all
}

func isPlanned(plans []plan, name string) bool {
	return slices.ContainsFunc(plans, func(p plan) bool { return p.name == name })
}
