package health

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
)

// Events never turn the page red, and what stops alerts, too, is said once.
func TestWhatIsWrongWithEventsWakesNobody(t *testing.T) {
	ago := time.Now().Add(-time.Hour)
	well := pipeline.Status{Name: "alerts/default", Stream: pipeline.StreamAlerts, LastPoll: time.Now(), LastSent: time.Now()}
	away := well
	away.Faults.Post = faultSince(ago, "LAM lam1 cannot be reached.")
	events := func(change func(*pipeline.Status)) pipeline.Status {
		p := pipeline.Status{Name: "events/default", Stream: pipeline.StreamEvents, LastPoll: time.Now()}
		change(&p)
		return p
	}
	for name, c := range map[string]struct {
		alerts, events pipeline.Status
		want           []alert.Cause
	}{
		"well": {well, events(func(*pipeline.Status) {}), nil},
		"a web console": {well, events(func(p *pipeline.Status) {
			p.Faults.Poll = ledger.Fault{Since: ago, Lasted: time.Hour, Cause: alert.CauseNoEvents}
		}), []alert.Cause{alert.CauseEventsUnread}},
		"the LAM is away for both": {away, events(func(p *pipeline.Status) { p.Faults.Post = faultSince(ago, "") }), nil},
		"it takes alerts, no events": {well, events(func(p *pipeline.Status) {
			p.Faults.Post = faultSince(ago, "LAM lam1 refuses all")
		}),
			[]alert.Cause{alert.CauseEventsUndelivered}},
		"full": {well, events(func(p *pipeline.Status) { p.Blocked = "more events come than fit" }), []alert.Cause{alert.CauseEventsBlocked}},
	} {
		main, others := splitByStream([]pipeline.Status{c.alerts, c.events})
		found := eventFindings(others, main)
		if len(main) != 1 || len(found) != len(c.want) {
			t.Errorf("%s: got %+v", name, found)
			continue
		}
		for i, f := range found {
			if f.level != v1.Degraded || f.Cause != c.want[i] || f.reason != c.events.Faults.Poll.Cause {
				t.Errorf("%s: got %+v, want %s", name, f, c.want[i])
			}
		}
	}
	only := events(func(*pipeline.Status) {})
	if main, others := splitByStream([]pipeline.Status{only}); len(main) != 1 || len(others) != 0 {
		t.Error("where only events are polled they do not decide")
	}
}

func TestMoogsoftIsToldThatEventsAreNotRead(t *testing.T) {
	type status = pipeline.Status
	cfg, now := settings.ClusterDefaults(), time.Now()
	for name, c := range map[string]struct {
		change func(alerts, events *status)
		want   string // empty: the alarm stays as it is
	}{
		"only events fail":             {func(_, _ *status) {}, "raised"},
		"those of another destination": {func(_, e *status) { e.Name = "events/second" }, "cleared"},
		"events are read":              {func(_, e *status) { *e = status{Name: e.Name, Stream: e.Stream, LastPoll: now} }, "cleared"},
		"before the first poll":        {func(_, e *status) { *e = status{Name: e.Name, Stream: e.Stream} }, ""},
		"a minute after a restart":     {func(_, e *status) { e.Faults.Poll.Lasted = time.Minute }, ""},
		"alerts fail too":              {func(a, _ *status) { a.SCOMTries = 1 }, ""},
		"not tried since SCOM is back": {func(a, _ *status) { a.SCOMRecovered = now.Add(time.Second) }, ""},
		"failed since SCOM is back":    {func(a, _ *status) { a.SCOMRecovered = now.Add(-time.Second) }, "raised"},
	} {
		alerts, events := status{Name: "alerts/default"}, status{
			Name: "events/default", Stream: pipeline.StreamEvents, Faults: ledger.Faults{Poll: faultSince(now.Add(-time.Hour), "SCOM console s hangs")},
			SCOMTries: 9,
		}
		events.Faults.Poll.LastTry = now
		c.change(&alerts, &events)
		got := ""
		for _, a := range EventsAlarms(alerts.Name, []status{alerts, events}, &cfg) {
			got = map[bool]string{true: "raised", false: "cleared"}[a.Raised]
			if a.Raised && !strings.Contains(a.Text, "SCOM console s hangs.") || a.ClearedText == "" {
				t.Errorf("%s: got %+v", name, a)
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUnreadEventsAreToldDespiteAlarmsFalseIfNobodyElseIsTold(t *testing.T) {
	running := []pipeline.Status{{Name: "alerts/team"}, {
		Name: "events/team", Stream: pipeline.StreamEvents, Faults: ledger.Faults{Poll: faultSince(time.Now().Add(-time.Hour), "")},
		SCOMTries: 9,
	}}
	both := []string{settings.StreamAlerts, settings.StreamEvents}
	for _, othersStreams := range [][]string{both, {settings.StreamAlerts}} {
		cfg := settings.Cluster{IsActiveEventPolling: true, Destinations: []settings.DestinationEntry{
			{Name: "team", Type: settings.TypeWebhook, Streams: both, Alarms: false},
			{Name: "other", Type: settings.TypeWebhook, Streams: othersStreams, Alarms: true},
		}}
		got, alone := EventsAlarms("alerts/team", running, &cfg), len(othersStreams) == 1
		if len(got) != 1 || !got[0].Raised || got[0].DestinationOnly != alone {
			t.Errorf("beside a destination of %v: got %+v, want an alarm with OfDestination %t", othersStreams, got, alone)
		}
	}
}
