package delivery

import (
	"slices"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

const (
	// maxRecentFiltered is how many filtered alerts the status lists by name.
	maxRecentFiltered = 10
	// recentFilteredInterval is the shortest time between two additions to a full list. It keeps
	// the list cheap during a storm of alerts.
	recentFilteredInterval = 100 * time.Millisecond
)

// recentFiltered lists the latest alerts that the settings Filter, GlobalFilter or Computers have
// excluded from one destination. It is safe for concurrent use.
type recentFiltered struct {
	encoder  *pipelineEncoder
	recorder *trace.PipelineRecorder

	mu        sync.Mutex     // guards the fields below
	alerts    []v1.HeldAlert // newest first
	ids       []alert.ID     // the ID of each entry of the list above, in the same order
	lastAdded time.Time
}

// onFiltered adds an excluded alert to the list, and to the node's local history of alerts.
func (f *recentFiltered) onFiltered(a *alert.Alert) {
	f.add(a)
	f.recorder.RecordFiltered(a, f.encoder.normaliser())
}

// add puts the alert at the front of the list. It skips an alert that is already listed, and one
// that comes too soon (see recentFilteredInterval).
func (f *recentFiltered) add(a *alert.Alert) {
	f.mu.Lock()
	defer f.mu.Unlock()
	isTooSoon := len(f.alerts) >= maxRecentFiltered && time.Since(f.lastAdded) < recentFilteredInterval
	if isTooSoon || slices.Contains(f.ids, a.ID) {
		return
	}

	f.lastAdded = time.Now()
	keep := min(len(f.alerts), maxRecentFiltered-1)
	facts := f.recorder.Facts(a)
	entry := v1.HeldAlert{
		Alert:    a.ID.String(),
		Severity: a.Severity.String(),
		Name:     human.Clip(facts.Name, alert.MaxTitleLength),
		Host:     human.Clip(facts.Host, alert.MaxTitleLength),
		Object:   human.Clip(facts.Object, alert.MaxTitleLength),
	}
	f.alerts = append([]v1.HeldAlert{entry}, f.alerts[:keep]...)
	f.ids = append([]alert.ID{a.ID}, f.ids[:keep]...)
}

func (f *recentFiltered) list() []v1.HeldAlert {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.alerts // safe to share: the slice is replaced, and never changed
}
