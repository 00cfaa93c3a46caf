package health

import (
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/pipeline"
)

// flowWindow is the period over which rates are computed. It is long enough to smooth out the
// polls, and short enough to show a stop.
const flowWindow = time.Minute

// flowMeter keeps the last minute's samples of the pipelines' counters, to compute rates. It is
// safe for concurrent use.
type flowMeter struct {
	mu        sync.Mutex              // guards the fields below
	samples   map[string][]flowSample // by pipeline, oldest first
	startedAt map[string]time.Time    // by pipeline
}

type flowSample struct {
	at   time.Time // keeps its monotonic reading
	flow pipeline.FlowCounts
}

// reset discards the samples of a pipeline that has restarted.
func (f *flowMeter) reset(now time.Time, pipeline string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.startedAt == nil {
		f.startedAt = map[string]time.Time{}
	}
	f.startedAt[pipeline] = now
	delete(f.samples, pipeline)
}

// observe takes a sample of all running pipelines and forgets the others.
func (f *flowMeter) observe(now time.Time, running []pipeline.Status) {
	f.mu.Lock()
	defer f.mu.Unlock()
	previous := f.samples
	f.samples = make(map[string][]flowSample, len(running))
	for _, p := range running {
		samples := previous[p.Name]
		// Begin with zero counts. A first sample in the middle of a batch would give inconsistent
		// rates.
		if len(samples) == 0 {
			samples = []flowSample{{at: f.startedAt[p.Name]}}
		}
		f.samples[p.Name] = append(trimToWindow(now, samples), flowSample{at: now, flow: p.Flow})
	}
}

// trimToWindow drops the samples that are older than the window, except the newest of them, which
// marks its start.
func trimToWindow(now time.Time, samples []flowSample) []flowSample {
	for len(samples) > 1 && now.Sub(samples[1].at) >= flowWindow {
		samples = samples[1:]
	}
	return samples
}

// flowOf returns the pipeline's counts and rates. A pipeline that is younger than the window has no
// rates.
func (f *flowMeter) flowOf(now time.Time, p pipeline.Status) v1.Flow {
	f.mu.Lock()
	defer f.mu.Unlock()
	old := flowSample{at: f.startedAt[p.Name]}
	if samples := trimToWindow(now, f.samples[p.Name]); len(samples) > 0 {
		old = samples[0]
	}
	elapsed := now.Sub(old.at)
	ratesKnown := elapsed >= flowWindow // a rate needs a whole minute
	step := func(count, before uint64) v1.Step {
		s := v1.Step{Count: count}
		if ratesKnown && count > before {
			s.PerMinute = float64(count-before) / elapsed.Minutes()
		}
		return s
	}

	// Until the first read is delivered, an empty queue does not prove that SCOM has no more
	// changes.
	mayHaveUnread := p.Starting && p.Undelivered == 0
	more := p.MoreWaiting || mayHaveUnread
	return v1.Flow{
		Polls:       step(p.Flow.Polls, old.flow.Polls),
		Read:        step(p.Flow.Read, old.flow.Read),
		Sent:        step(p.Flow.Posted, old.flow.Posted),
		Accepted:    step(p.Flow.Accepted, old.flow.Accepted),
		Waiting:     p.Undelivered,
		MoreWaiting: more,
		Since:       f.startedAt[p.Name].UTC(),
		RatesKnown:  ratesKnown,
	}
}
