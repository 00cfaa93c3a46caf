package simulated

import (
	"net/http"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestAWebhookGetsTheTitleAndLinkOfAlertsAndAlarms_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const destinations = `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://hook:80/x", "Body": "object",
		"Mapping": {"key": "event.signature", "text": "(closed ? 'Closed: ' : 'Open: ') + event.title + ' ' + event.link"}}],`
	inWorld(t, site{lams: noLAM, settings: quick + destinations}, func(w *world) {
		hook := &anyTaker{}
		defer w.serve("hook:80", hook)()
		awaitText := func(text string) {
			t.Helper()
			w.await("the webhook has "+text, time.Hour, func() bool { return hook.has(text) })
		}
		w.await("the Primary leads", 10*time.Second, func() bool { return w.leader() == "primary" })

		w.raise(3) // SCOM must still show alerts once one has vanished
		id := w.group.Raise(diskFull)
		titleAndLink := "Disk full on sql01.emea.contoso.com: C: " + linkTo(id)
		awaitText("Open: " + titleAndLink)
		w.group.Delete(id)
		awaitText("Closed: " + titleAndLink)

		w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		awaitText("Open: scomconnector: ")
		w.consoles[0].Heal()
		awaitText("Closed: scomconnector")
	})
}
