package page

import (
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
