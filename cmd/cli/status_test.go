package cli

import (
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

func TestStatusOfASingleNodeWithoutMoogsoft(t *testing.T) {
	s := v1.Status{
		Node: "primary", Leader: "primary", Members: []v1.Member{{Node: "primary"}},
		LAMs:         []v1.LAM{{Name: "pager", Destination: "pager", Type: "pagerduty", InUse: true, State: "ok"}},
		Destinations: []v1.Destination{{Name: "pager", State: "Connected", Condition: v1.ConditionOK}},
		NextTries:    []v1.NextTry{{What: v1.TryLAM, Name: "pager", Pipeline: "alerts/pager"}},
	}
	out := printedStatus(t, s)
	for _, unwanted := range []string{"term", "MEMBER", "total alerts processed", "try lam", "Connected"} {
		if strings.Contains(out, unwanted) {
			t.Errorf("got\n%s\nwant no %q", out, unwanted)
		}
	}
}
