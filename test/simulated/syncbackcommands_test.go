package simulated

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestTheRecipesOfSyncBackNameWhoHasClosedAnAlert(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "", site{}, func(v *vendorSite) {
		id := v.incident(diskFull)
		var name, product, ticket string
		if v.now != nil {
			name, product, ticket = "servicenow", "ServiceNow", v.now.OpenIncident(v.keyOf(id), "")
		} else {
			incident, _ := v.pager.IncidentOf(v.keyOf(id))
			name, product, ticket = "pagerduty", "PagerDuty", fmt.Sprint(incident.Number)
		}
		open := v.scomShows(id, 0)
		v.acknowledge(id)
		v.scomShows(id, 249)
		v.resolve(id)
		closed := v.scomShows(id, scomtest.Closed)
		history := v.group.History(id)
		comment := history[len(history)-1].Comments
		if open.TicketID != ticket || closed.TicketID != ticket || !strings.Contains(comment, "Resolved in "+product+" by "+responder) {
			v.t.Errorf("got the tickets %q and %q and the comment %q, want %q and the responder", open.TicketID, closed.TicketID, comment, ticket)
		}
		if last, _ := v.lams[0].Latest(id); last.ResolutionState != scomtest.Closed {
			v.t.Error("the other destination lacks the close")
		}
		v.awaitSettled(time.Second)
		v.awaitLevel(v1.OK)
		who := fmt.Sprintf("%s in %s (destination %s, %s) asked at", responder, product, name, ticket)
		want := regexp.MustCompile(regexp.QuoteMeta(who) + ` [^;]+ to close it; SCOM confirmed it`)
		if got := v.runs("trace --url http://127.0.0.1:8085 "+id, 0); !want.MatchString(strings.Join(strings.Fields(got), " ")) {
			v.t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestSendEndedShowsTheCountAsksAndIsAudited(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		const send = "send --ended --destination pagerduty --url http://127.0.0.1:8085"
		id := v.incident(diskFull)
		v.runs(send, 0, "No alert is known to have ended")
		v.pager.AutoResolve(v.keyOf(id))
		v.pass(2 * time.Minute)
		v.runs(send+" --open", 2, "needs one of")
		v.runsWith("n\n", send, 1, "1 alert has ended at pagerduty")
		v.runs(send+" --json", 1, "--yes")
		v.sees("a refusal", "resolved")
		v.runs(send+" --yes", 0)
		v.sees("the confirmation", "resolved triggered")
		if !strings.Contains(v.log.String(), "ended alerts are sent again to pagerduty: 1") {
			v.t.Error("the log has no line of the audit")
		}
	})
}
