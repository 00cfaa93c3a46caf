package simulated

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestSendOfAClosedAlertEndsAtAReceiverThatTakesNoCloses(t *testing.T) {
	r := printedRecipe(t, "tickets")
	r["CloseUrl"] = "none"
	withRecipe(t, r, site{}, func(v *vendorSite) {
		id := v.group.Raise(diskFull)
		v.pass(30 * time.Second)
		v.closeInSCOM(id)
		v.pass(30 * time.Second)

		_, response := v.callAPI("primary", http.MethodPost, "/api/v1/alerts/"+id+"/send?destination=tickets", "")
		if !strings.Contains(response, "takes no closes") {
			v.t.Errorf("got %s, want that the receiver takes no closes", response)
		}
	})
}
