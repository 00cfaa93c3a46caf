package delivery

import (
	"testing"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/pipeline"
)

// EventStart is a fixed time, which must not move while the pipeline waits for SCOM's first
// response.
func TestEventsBeginAtEventStart(t *testing.T) {
	start := time.Now().Add(-3 * time.Hour).Truncate(time.Second).UTC()
	text := siteSettings(`"IsActiveEventPolling": true, "EventStart": "` + start.Format(time.RFC3339) + `",`)
	cfg, faults := settings.ParseCluster("f", text, settings.Options{})
	if err := faults.Err(); err != nil {
		t.Fatal(err)
	}
	for _, d := range cfg.Pipelines() {
		c := PipelineConfig(cfg, d, 1<<20)
		if late := alert.MillisOf(start).Sub(c.EventsSince); c.Stream == pipeline.StreamEvents && (late < 0 || late > 2*time.Minute) {
			t.Errorf("events begin at %v, want %v or a little before", c.EventsSince, start)
		}
	}
}
