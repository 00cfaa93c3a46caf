package delivery

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/pipeline"
)

// answering is a destination that returns a fixed result.
type answering struct {
	pipeline.Sink
	next alert.Delivery
}

func (a *answering) Publish(context.Context, []alert.Event, alert.PublishOptions) alert.Delivery {
	return a.next
}

func TestEachPostIsLoggedAndAnOutageIsWatched(t *testing.T) {
	var log bytes.Buffer
	lam := &answering{next: alert.Delivery{Results: []alert.EventResult{alert.EventAccepted, alert.EventRejected}, Rejections: []alert.Rejection{{Index: 1}}}}
	s := &observedSink{Sink: lam, log: hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Debug}).With("pipeline", "alerts/default")}
	if s.Publish(t.Context(), make([]alert.Event, 2), alert.PublishOptions{}); s.isPortWatched() {
		t.Error("it is watched after a refusal")
	}
	lam.next = alert.Delivery{
		Results: make([]alert.EventResult, 1),
		Err:     &alert.Outage{Endpoint: "lam1", Err: errors.New("HTTP 502"), Recovered: make(chan struct{})},
	}
	if s.Publish(t.Context(), make([]alert.Event, 1), alert.PublishOptions{}); !s.isPortWatched() {
		t.Error("it is not watched after an outage")
	}
	for _, want := range []string{"posted to the destination: pipeline=alerts/default events=2 accepted=1 refused=1",
		`events=1 accepted=0 refused=0`, `lam=lam1 error="HTTP 502"`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, log.String())
		}
	}
}
