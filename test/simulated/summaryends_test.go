package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestNoEndReadsAsAnAllClearWhileAlertsAreHeld(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, vendor := range []string{"ntfy", "slack"} {
		t.Run(vendor, func(t *testing.T) {
			withRecipe(t, printedRecipe(t, vendor), site{nodes: 1}, func(v *vendorSite) {
				named := v.raiseStorm(10)
				v.pass(5 * time.Second)
				held := v.raiseStorm(8, func(a *scomtest.Alert) {
					a.PrincipalName = "held-" + a.PrincipalName
					a.ObjectID = ""
				})
				v.pass(2 * time.Minute)
				v.closeAll(named)
				v.pass(2 * time.Minute)
				v.textHas(v.lastBody(), "Closed: ", "Still open: 8 other alerts of this name")

				v.closeAll(held[1:])
				v.pass(6 * time.Minute)
				if last := v.lastBody(); !strings.Contains(last, "held-srv000") || strings.Contains(last, "Closed") {
					v.t.Errorf("the last message is %s, want the server that is still down", last)
				}
			})
		})
	}
}

func (v *vendorSite) lastBody() string {
	all := v.server.Received()
	return string(all[len(all)-1].Body)
}

func TestTheCloseOfAFlappingAlertSaysThatItsReturnsAreHeld_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "slack"), site{nodes: 1}, func(v *vendorSite) {
		v.flap(4)
		lasting := v.raiseStorm(1)
		v.pass(11 * time.Minute)
		v.closeAll(lasting)
		v.pass(time.Minute)
		v.textHas(v.lastBody(), "Closed: ", "It keeps returning")
		v.group.StepClock(30 * time.Minute)
		v.pass(time.Minute)
		v.textHas(v.lastBody(), "Closed: "+flapTitle+" (only the summary)")
	})
}

func TestNoWaitingCloseFollowsTheSummaryOfALaterStormAtNtfy_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "ntfy"), site{nodes: 1}, func(v *vendorSite) {
		ids := v.raiseStorm(10)
		v.pass(2 * time.Minute)
		v.closeAll(ids)
		v.pass(5 * time.Second)
		for server := range 30 {
			v.group.Raise(deadServer(100 + server))
		}
		v.pass(2 * time.Minute)
		v.textHas(v.lastBody(), "on 30 objects")
	})
}

func TestAPagingWebhookGetsTheCloseOfAReplacedSummary_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	entry := recipe{
		"Name": "tickets", "Type": "webhook", "Url": "https://example.com/events", "Body": "object", "Pages": true,
		"Mapping": recipe{"ended": "closed", "key": "event.signature", "title": "event.title"},
	}
	withRecipe(t, entry, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(15)
		v.pass(time.Minute)
		v.raiseStorm(5, func(a *scomtest.Alert) { a.ObjectID = fmt.Sprint("second wave ", a.ObjectID) })
		v.pass(time.Minute)
		v.textHas(v.lastBody(), `"ended":true`, "on 5 objects (only the summary). Still open: 10 other alerts")
	})
}
