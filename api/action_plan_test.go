package api

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

func TestAPlanSaysWhatWouldHappenAndChangesNothing(t *testing.T) {
	for _, c := range []struct {
		status          v1.Status
		order           string
		effect, refusal string
	}{
		{status: healthy(), order: "maintenance?action=enter", effect: "You can then stop primary."},
		{status: healthy(), order: "maintenance?action=enter&node=scomc2.contoso.com", effect: "you can stop secondary."},
		{status: healthy(), order: "maintenance?action=enter&node=witness", refusal: "needs no maintenance"},
		{status: healthy(), order: "maintenance?action=stop", refusal: "action must be"},
		{status: lonely(), order: "maintenance?action=enter", refusal: "no leader"},
		{status: healthy(), order: "transfer?to=primary", effect: "is the leader already"},
		{status: healthy(), order: "transfer?to=witness", refusal: "is a witness"},
		{status: healthy(), order: "takeover?force=true", refusal: "the cluster has a leader: primary"},
		{status: lonely(), order: "takeover", effect: "Warning: primary had committed 3 entries", refusal: "force is required"},
		{status: lonely(), order: "takeover?force=true", effect: "Warning: primary had committed 3 entries"},
		{status: lonely(), order: "end-mute?id=a", refusal: "no leader"},
		{status: broken(), order: "try?what=scom", refusal: "confirm that the account was unlocked"},
		{status: broken(), order: "try?what=scom&unlocked=true", effect: "The leader queries SCOM now."},
		{status: healthy(), order: "rewind?to=1h", effect: "6 open alerts"},
	} {
		n := &node{status: c.status}
		w := ask(n.handler(""), http.MethodGet, "/api/v1/plans/"+c.order)
		var plan v1.Plan
		if err := json.Unmarshal(w.Body.Bytes(), &plan); err != nil || w.Code != http.StatusOK {
			t.Fatalf("%s: got %d %s", c.order, w.Code, w.Body)
		}
		if !strings.Contains(strings.Join(plan.Effects, " "), c.effect) {
			t.Errorf("%s: got %s, want the effect %q", c.order, w.Body, c.effect)
		}
		isRefused := plan.Refusal != nil
		if isRefused != (c.refusal != "") || isRefused && !strings.Contains(plan.Refusal.Error, c.refusal) {
			t.Errorf("%s: got %s, want the refusal %q", c.order, w.Body, c.refusal)
		}
		if len(n.office.got)+len(n.cursors.asked) > 0 {
			t.Errorf("%s: the plan has ordered %q and %q", c.order, n.office.got, n.cursors.asked)
		}
	}
}
