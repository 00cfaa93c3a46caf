package servicenow

import (
	"testing"
	"time"

	"scomconnector/poller/syncback"
)

type sameClock struct{ syncback.API }

func (sameClock) ClockLead() time.Duration { return 0 }

func TestAJobsCloseIsThatOfThePersonWhoEndedTheIncident(t *testing.T) {
	now, s := time.Now(), reader{api: sameClock{}}
	for incidentState, want := range map[string]string{"2": "", "6": "bob", "7": "bob", "8": "bob"} {
		got := s.stateOf(row{
			State: stateClosed, LastEvent: timestamp{now.Add(-time.Hour)}, Updated: timestamp{now}, UpdatedBy: "system",
			IncidentState: incidentState, IncidentUpdated: timestamp{now.Add(-10 * time.Second)}, IncidentUpdatedBy: "bob",
		})
		if got.Actor != want {
			t.Errorf("incident state %s: got %+v, want the person %q", incidentState, got, want)
		}
	}
}
