package alarms

import (
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

func TestTwoOutagesToldAsOneAddTheirLateChanges(t *testing.T) {
	tracker := New(Config{Destination: "hook", OutageAfter: time.Minute})
	from := now.Add(-time.Hour)
	late := alert.Version{LastModified: 5}
	tracker.ScheduleReport(from, from.Add(time.Minute), 10)
	tracker.Late(late)
	tracker.ScheduleReport(from.Add(2*time.Minute), from.Add(3*time.Minute), 20)
	tracker.Late(late)
	tracker.CaughtUp(now)
	events := tracker.Due(Input{Now: now, Of: func(string) Known { return Known{} }}).Events
	if len(events) != 1 || !strings.Contains(events[0].Description, human.UTC(from)) || !strings.Contains(events[0].Description, "; 2 alert changes") {
		t.Errorf("got %+v, want one report of two late changes since the first outage", events)
	}
}
