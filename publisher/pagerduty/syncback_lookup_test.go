package pagerduty

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/syncback"
)

// oneGroup is an account with one incident, which has the alerts a and b. Neither has a mark, so they belong to the zero Source.
type oneGroup struct {
	syncback.API
	status  string
	changed time.Time
}

func (*oneGroup) ClockLead() time.Duration { return 0 }

func (g *oneGroup) Get(_ context.Context, resource string, _ url.Values, into any) (http.Header, error) {
	body := `{"incidents": [{"id": "Q1", "status": %[1]q, "last_status_change_at": %[2]q, "last_status_change_by": {"type": "user_reference"},
			"alert_counts": {"all": 2, %[3]q: 2}}]}`
	if resource != "/incidents" {
		body = `{"alerts": [{"alert_key": "a", "status": %[3]q, "resolved_at": %[2]q}, {"alert_key": "b", "status": %[3]q, "resolved_at": %[2]q}]}`
	}
	ofAlerts := triggered
	if g.status == resolved {
		ofAlerts = resolved
	}
	return nil, json.Unmarshal(fmt.Appendf(nil, body, g.status, g.changed.Format(time.RFC3339), ofAlerts), into, json.MatchCaseInsensitiveNames(true))
}

func TestALookUpDoesNotHideAChangeFromTheOtherAlertsOfItsIncident(t *testing.T) {
	for _, status := range []string{acknowledged, resolved} {
		t.Run(status, func(t *testing.T) {
			group := &oneGroup{status: triggered, changed: time.Now()}
			r, _ := Source{}.NewReader(group)
			if states, err := r.LookUp(t.Context(), []string{"b"}); err != nil || states[0].Phase != syncback.PhaseOpen {
				t.Fatalf("got %+v, %v; want an open alert", states, err)
			}
			group.status, group.changed = status, group.changed.Add(time.Second)
			states, err := r.LookUp(t.Context(), []string{"a"})
			reported := func(s syncback.State) bool {
				return s.Key == "b" && (s.Urgent || s.Phase == syncback.PhaseAcknowledged)
			}
			if err != nil || !slices.ContainsFunc(states, reported) {
				t.Errorf("got %+v, %v; want b among them, since the next list shows no change", states, err)
			}
		})
	}
}
