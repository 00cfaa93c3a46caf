package pipeline

import (
	"context"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/summary"
)

const (
	// maxWatcherAlertNames limits the memory of watcherMonitors. SCOM itself has only a few such names.
	maxWatcherAlertNames = 100
	// watcherLookupInterval is the shortest time between two lookups for one name.
	watcherLookupInterval = time.Minute
)

// watcherMonitors finds out which monitor raises the watchers' alerts of each name, so that a dead server's
// alerts are recognised in every language. It looks up one alert of each name, and no row waits for that.
type watcherMonitors struct {
	workflows Workflows
	samples   map[string]watcherSample // by the alerts' name
	due       []alert.WorkflowRef
}

// watcherSample is the alert whose monitor is looked up for all of its name.
type watcherSample struct {
	id      alert.ID
	triedAt time.Time
}

func newWatcherMonitors(workflows Workflows) *watcherMonitors {
	return &watcherMonitors{workflows: workflows, samples: map[string]watcherSample{}}
}

// nameOf is summary.Config.MonitorName.
func (m *watcherMonitors) nameOf(alertName string) string {
	sample, isSampled := m.samples[alertName]
	if !isSampled {
		return ""
	}
	if workflow := m.workflows.Workflow(sample.id, false); workflow != nil {
		return workflow.RuleName
	}
	return ""
}

// note makes the alert the sample of its name, if its monitor is needed and still unknown.
func (m *watcherMonitors) note(a *alert.Alert) {
	if !summary.NeedsMonitorName(a) || m.nameOf(a.Name) != "" {
		return
	}
	sample, isSampled := m.samples[a.Name]
	hasRoom := isSampled || len(m.samples) < maxWatcherAlertNames
	if hasRoom && time.Since(sample.triedAt) > watcherLookupInterval {
		m.samples[a.Name] = watcherSample{id: a.ID, triedAt: time.Now()}
		m.due = append(m.due, a.WorkflowRef())
	}
}

// lookUp starts the lookup of the new samples.
func (m *watcherMonitors) lookUp(ctx context.Context, calls *sync.WaitGroup) {
	refs := m.due
	m.due = nil
	if len(refs) > 0 {
		calls.Go(func() { _ = m.workflows.LookUpWorkflows(ctx, refs, false) }) // a later row repeats a failed lookup
	}
}
