package cli

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestStatusClaimsNoLagBeforeSCOMWasRead(t *testing.T) {
	for want, p := range map[string]v1.Pipeline{
		"unknown until a poll completes": {Phase: "waiting for SCOM", LastPoll: time.Now()},
		"–":                              {},
		"0.0 s":                          {Phase: "idle", LagKnown: true},
		"3600.0 s":                       {Phase: "waiting for SCOM", LagSeconds: 3600, LagKnown: true},
	} {
		if got := formatLag(p); got != want {
			t.Errorf("%+v: got %q, want %q", p, got, want)
		}
	}
}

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
