package delivery

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/refusals"
)

// answering is a destination that answers as it says.
type answering struct {
	poller.Sink
	next alert.Delivery
}

func (a *answering) Publish(context.Context, []alert.Event, alert.PublishOptions) alert.Delivery { return a.next }

// The alert is named on the page as soon as it is refused, and each post is in the log of level DEBUG.
func TestARefusedAlertIsNamedBeforeItIsParked(t *testing.T) {
	var log bytes.Buffer
	id := alert.ID{1}
	lam := &answering{next: alert.Delivery{Verdicts: []alert.Verdict{alert.Accepted, alert.Refused}, Refusals: []alert.Refusal{{Index: 1, ID: id, LAM: "lam1", Status: 403}}}}
	s := &sink{Sink: lam, pipeline: "alerts/default", log: hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Debug}), titles: map[alert.ID]health.Title{}}
	event := func(id alert.ID, name string) alert.Event {
		return alert.Event{Version: alert.Version{ID: id}, Body: []byte(`{"source":"sql07","type":"` + name + `"}`)}
	}
	s.Publish(t.Context(), []alert.Event{event(alert.ID{2}, "fine"), event(id, "Disk is full")}, alert.PublishOptions{})
	in := health.Snapshot{Node: &settings.Node{NodeID: "primary"}, View: newSolo(t).View()}
	refused := []refusals.Alert{{ID: id, LAM: "lam1", HTTPStatus: 403, Said: "rule 7", Since: time.Now()}}
	in.Pipelines = []health.Pipeline{{Title: s.titleOf, Status: poller.Status{Name: "alerts/default", SetAside: 1, Refused: refused}}}
	shown := health.New(time.Now()).Status(in).SetAside
	if shown.Count != 1 || len(shown.Oldest) != 1 || shown.Oldest[0].Name != "Disk is full" || shown.Oldest[0].Host != "sql07" ||
		shown.Oldest[0].Reason != "lam1 rejects it (HTTP 403 Forbidden)" {
		t.Errorf("got %+v", shown)
	}
	lam.next = alert.Delivery{Verdicts: make([]alert.Verdict, 1), Err: &alert.Away{LAM: "lam1", ID: alert.ID{3}, Err: errors.New("HTTP 502"), Back: make(chan struct{})}}
	s.Publish(t.Context(), []alert.Event{event(alert.ID{3}, "Only one")}, alert.PublishOptions{})
	if !s.isWatched() || s.titleOf(alert.ID{3}).Name != "Only one" || s.titleOf(alert.ID{2}) != (health.Title{}) {
		t.Errorf("after an outage: watched %v, titles %v", s.isWatched(), s.titles)
	}
	for _, want := range []string{"posted to the destination: pipeline=alerts/default events=2 accepted=1 refused=1",
		`events=1 accepted=0 refused=0`, `lam=lam1 error="HTTP 502"`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, log.String())
		}
	}
}

func TestARefusedAlertKeepsItsNameWhateverAWebhookMaps(t *testing.T) {
	id := alert.ID{1}
	for _, body := range []string{`{"server":"sql07","title":"Disk is full"}`, `{"source":"SCOM","type":"incident"}`} {
		hook := &answering{next: alert.Delivery{Verdicts: []alert.Verdict{alert.Refused}, Refusals: []alert.Refusal{{ID: id}}}}
		s := newSink(hook, "alerts/hook", hclog.NewNullLogger())
		facts := alert.Facts{Name: "Disk is full", Host: "sql07"}
		s.Publish(t.Context(), []alert.Event{{Version: alert.Version{ID: id}, Facts: facts, Body: []byte(body)}}, alert.PublishOptions{})
		if got, want := s.titleOf(id), (health.Title{Name: "Disk is full", Host: "sql07"}); got != want {
			t.Errorf("%s: got %v, want %v", body, got, want)
		}
	}
}
