package simulated

import (
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// 401 for the token: nothing is delivered to a LAM that refuses it, and the page names the key.
func TestWrongTokenIsNamed(t *testing.T) {
	inWorld(t, site{lam: publishertest.Options{Token: "right"}, settings: quick + `"AuthTokenRequired": true, "AuthTokenCode": "plain:another-token",`}, func(w *world) {
		w.raise(3)
		w.pass(time.Minute)
		v := w.status("primary").Verdict
		if !strings.Contains(v.Text, "401") || !wordingtest.HasAction(v.Do, alert.CauseEndpointAccess) {
			t.Errorf("the page says %q, do %q; want 401 and the advice on credentials", v.Text, v.Do)
		}
		if strings.Contains(w.log.String()+w.get("primary", "/")+w.get("primary", "/api/v1/status"), "another-token") {
			t.Error("the token is shown")
		}
	})
}

// One event that the LAM cannot take is set aside and parked once the LAM has shown that it takes
// others; the rest of its batch arrives.
func TestOneBadEventIsParked(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.lams[0].SetFaults(publishertest.Faults{RejectIf: func(e []byte) bool { return strings.Contains(string(e), "poison") }})
		w.group.Raise(scomtest.Alert{Name: "poison", Severity: scomtest.Error})
		w.raise(500)
		w.await("five hundred alerts arrive", time.Minute, func() bool { return w.lams[0].IDCount() >= 500 })
		w.await("the bad one is parked", 10*time.Minute, func() bool { return w.status("primary").Parked.Count == 1 })
		got := w.status("primary").Parked.Newest[0]
		if got.Status != 400 || !strings.Contains(got.Answer, "mapped") || got.LAM == "" {
			t.Errorf("parked: %+v, want the LAM's name and its own words", got)
		}
		before := w.lams[0].Counts().Events
		w.raise(20)
		w.await("later ones arrive", time.Minute, func() bool { return w.lams[0].IDCount() >= 520 })
		if d := w.duplicates(); d > 0 {
			t.Errorf("%d events arrived twice", d)
		}
		if after := w.lams[0].Counts().Events; after-before != 20 {
			t.Errorf("%d events for 20 alerts", after-before)
		}
	})
}

// The second LAM of a destination takes over within the same batch, and the first is used again.
func TestSecondLAMTakesOver(t *testing.T) {
	inWorld(t, site{lams: 2, settings: quick}, func(w *world) {
		w.raise(5)
		w.awaitDelivered(30 * time.Second)
		w.lams[0].SetFaults(publishertest.Faults{Down: true})
		w.raise(5)
		w.awaitDelivered(20 * time.Second)
		if s := w.status("primary"); !s.LAMs[1].InUse || s.Verdict.Level != "degraded" {
			t.Errorf("second LAM in use: %v, verdict %s; want true, degraded", s.LAMs[1].InUse, s.Verdict.Level)
		}
		w.lams[0].SetFaults(publishertest.Faults{})
		w.await("the first LAM is used again", 15*time.Minute, func() bool {
			w.raise(1)
			w.pass(10 * time.Second)
			return w.status("primary").LAMs[0].InUse
		})
		w.awaitDelivered(20 * time.Second)
		w.checkWell(0)
	})
}
