package page

import (
	"fmt"
	"testing"

	v1 "scomconnector/api/v1"
)

func TestTheTotalDoesNotAddUpDestinations(t *testing.T) {
	var o overviewView
	o.Totals.Processed, o.Pipelines = 154, []v1.Pipeline{{Name: "alerts/a", Sent: 100}, {Name: "events/a", Sent: 54}}
	if got := o.Busiest(); got != nil {
		t.Errorf("got %+v for one destination", got)
	}
	o.Totals.Processed, o.Pipelines = 268, append(o.Pipelines, v1.Pipeline{Name: "alerts/b", Sent: 114})
	if got := o.Busiest(); got == nil || *got != (deliveryCount{"a", 154}) {
		t.Errorf("got %+v, want 154 to a", got)
	}
}

func TestOpenAlertsBeginWithThePagersAndLeaveOutNoDestination(t *testing.T) {
	var o overviewView
	for i := range 12 {
		name := fmt.Sprint("d", i)
		o.Status.Destinations = append(o.Status.Destinations, v1.Destination{Name: name, Pager: i == 11})
		o.Pipelines = append(o.Pipelines, v1.Pipeline{Name: "events/" + name}, v1.Pipeline{Name: "alerts/" + name, Open: new(i)})
	}
	got := o.OpenAlerts()
	if len(got.First)+len(got.More) != 12 || got.First[0].Label != "d11" || got.First[0].Count != 11 || got.First[1].Count != 0 {
		t.Errorf("got %+v, want 11 at d11, then 0 at d0, and ten more", got)
	}
}
