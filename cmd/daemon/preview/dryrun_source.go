package preview

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/mirror"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/source"
	"scomconnector/publisher/normalise"
)

// dryRunListTimeout is how long a dry run waits for a list of computers. Most of its time must be left
// for reading the alerts.
const dryRunListTimeout = 10 * time.Second

// newSource assembles the source of a dry run. It resolves the alerts' hosts as a pipeline does. It
// also looks up each alert's workflow (its rule or monitor), which a pipeline would do itself.
func (r *DryRun) newSource(encoders ...*normalise.Normaliser) *workflowSource {
	hosts := source.Hosts{Source: &r.alerts, Lists: r.computers, ListTimeout: dryRunListTimeout}
	return &workflowSource{Source: indexedSource{Source: hosts, index: &r.groups}, workflows: r.scom, encoders: encoders}
}

// limitToGroups limits a source to the named SCOM groups, in the same way as for a pipeline.
func (r *DryRun) limitToGroups(s mirror.Source, names []string) mirror.Source {
	return source.LimitToGroups(s, names, &source.DeadServers{Lists: r.computers, ListTimeout: dryRunListTimeout})
}

// workflowSource is a mirror.Source for dry runs. It adds the workflow (the SCOM rule or monitor
// that raised the alert) to each alert for which the encoders need it. It is not safe for concurrent
// use.
type workflowSource struct {
	mirror.Source
	workflows    pipeline.Workflows
	encoders     []*normalise.Normaliser
	missingCount int   // alerts that need a Workflow, and have none after the lookup
	lookupErr    error // the last error from looking up workflows in SCOM
}

// Poll runs the query, and at once returns the alerts whose workflow is cached or not needed. For
// the other alerts it looks up the workflows in SCOM, and then repeats the query, so that no row has
// to stay in memory.
func (s *workflowSource) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	var unknown [alert.NeedKnowledge + 1][]alert.WorkflowRef
	deferred := map[alert.ID]*alert.Workflow{}
	response, err := s.Source.Poll(ctx, q, func(returned alert.Row) error {
		a := returned.Alert
		need := s.maxNeed(returned.Alert)
		if need == alert.NeedNothing {
			return row(returned)
		}
		a.Workflow = s.workflows.Workflow(a.ID, need == alert.NeedKnowledge)
		if a.Workflow != nil {
			return row(returned)
		}
		deferred[a.ID] = nil
		unknown[need] = append(unknown[need], a.WorkflowRef())
		return nil
	})
	if err != nil || len(deferred) == 0 {
		return response, err
	}

	s.lookUp(ctx, unknown[alert.NeedRule], false, deferred)
	s.lookUp(ctx, unknown[alert.NeedKnowledge], true, deferred)
	return s.Source.Poll(ctx, q, func(returned alert.Row) error {
		workflow, waits := deferred[returned.ID]
		if !waits || returned.Alert == nil {
			return nil
		}
		delete(deferred, returned.ID)
		returned.Alert.Workflow = workflow
		if workflow == nil {
			s.missingCount++
		}
		return row(returned)
	})
}

// maxNeed returns how much of the alert's workflow must be looked up: the most that any encoder
// needs. An encoder is ignored if its filters exclude the alert. A resolved or closed alert must
// also be excluded in the state in which it was new.
func (s *workflowSource) maxNeed(a *alert.Alert) (highest alert.WorkflowNeed) {
	for _, n := range s.encoders {
		if a == nil || n.Needs().Max() <= highest {
			continue
		}
		p := decide.Policy{Filter: n, LifeCycle: decide.LifeCycle{MinEndState: alert.StateResolved}}
		if _, wanted := p.AsEvaluated(a); wanted || n.Wants(a) {
			highest = n.Needs().Max()
		}
	}
	return highest
}

// lookUp queries SCOM for the workflows of the given alerts, and stores them in the map found. If
// withKnowledge is set, they include their knowledge articles. It uses at most half of the time
// until the deadline, because Poll must still repeat its query afterwards.
func (s *workflowSource) lookUp(ctx context.Context, alerts []alert.WorkflowRef, withKnowledge bool, found map[alert.ID]*alert.Workflow) {
	ctx, cancel := withHalfOfTimeLeft(ctx)
	defer cancel()
	for refs := range slices.Chunk(alerts, pipeline.MaxLookups) {
		if err := s.workflows.LookUpWorkflows(ctx, refs, withKnowledge); err != nil {
			s.lookupErr = err
		}
		for _, ref := range refs {
			found[ref.ID] = s.workflows.Workflow(ref.ID, withKnowledge)
		}
	}
}

func withHalfOfTimeLeft(ctx context.Context) (context.Context, context.CancelFunc) {
	if end, limited := ctx.Deadline(); limited {
		return context.WithTimeout(ctx, time.Until(end)/2)
	}
	return context.WithCancel(ctx)
}

// affects reports whether workflows that could not be looked up may have changed the results of
// these encoders. If so, the caller should add s.warning() to its result.
func (s *workflowSource) affects(encoders ...*normalise.Normaliser) bool {
	return s.missingCount > 0 && slices.ContainsFunc(encoders, func(n *normalise.Normaliser) bool {
		return n.Needs() != alert.WorkflowNeeds{}
	})
}

// warning tells the operator how many alerts lack their workflow, and the last lookup error.
func (s *workflowSource) warning() string {
	text := "The rule of " + human.Number(s.missingCount) + " of the alerts could not be looked up. They count as passing a Filter that needs it"
	if s.lookupErr != nil {
		text += ": " + s.lookupErr.Error()
	}
	return human.Sentence(text)
}
