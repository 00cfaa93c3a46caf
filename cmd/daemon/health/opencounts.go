package health

import (
	"slices"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
)

// cacheTimePerEntry is how long a count is cached for each delivered alert that was scanned. That
// makes 10 s for a pipeline that remembers the maximum number of alerts, and almost no time at most
// sites. The status is computed every second, and for each open page.
const cacheTimePerEntry = 20 * time.Microsecond

// openCounts caches the number of open alerts at each destination, including parked alerts. The
// zero value is ready, and it is safe for concurrent use.
type openCounts struct {
	mu   sync.Mutex           // guards last
	last map[string]openCount // by pipeline
}

type openCount struct {
	alerts  int
	expires time.Time
}

// fill sets Open in each pipeline of alerts. It uses the replicated state, so it needs no leader.
func (c *openCounts) fill(pipelines []v1.Pipeline, st *state.State, cfg *settings.Cluster) {
	if cfg == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	next := map[string]openCount{}
	for _, d := range cfg.Pipelines() {
		name := d.Pipeline()
		i := slices.IndexFunc(pipelines, func(p v1.Pipeline) bool { return p.Name == name })
		if i < 0 || pipelines[i].OfEvents() {
			continue
		}
		count := c.last[name]
		if now := time.Now(); !now.Before(count.expires) {
			count.alerts = st.CountOpen(name, d.LifeCycle().IsOpen)
			count.expires = now.Add(time.Duration(pipelines[i].Remembered) * cacheTimePerEntry)
		}
		next[name] = count
		pipelines[i].Open = new(count.alerts)
	}
	c.last = next
}
