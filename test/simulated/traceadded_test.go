package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/testmain"
)

func TestTraceDoubtsNothingFromBeforeADestinationExisted_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: noLow}, func(w *world) {
		defer w.openHook().Close()
		old := disk("sql06.contoso.com")
		old.Priority, old.TimeAdded, old.LastModified = 0, time.Now().Add(-time.Hour), time.Now().Add(-time.Hour)
		filtered, skipped := w.group.Raise(old), w.group.Raise(disk("sql07.contoso.com"))
		w.pass(5 * time.Minute)
		w.change("primary", `"Filter"`, strings.Replace(hook, `"Type"`, `"FirstStart": "now", "Type"`, 1)+`"Filter"`)
		w.pass(time.Minute)
		const answer = "Not sent to destination hook: it was raised before the destination was added."
		for _, node := range []string{"primary", "secondary"} {
			w.checkLine(node, filtered, "default", v1.DeliveryNone, "Not sent to Moogsoft: it was excluded by the Filter.")
			if got := w.trace(node, skipped); !strings.HasSuffix(got.Summary, answer) || !strings.Contains(got.Alerts[0].Do, "--destination hook") {
				t.Errorf("got %+v", got)
			}
			if page := w.get(node, "/alerts?q="+skipped); !strings.Contains(page, "Send now") || !strings.Contains(page, "<b>Moogsoft</b>") {
				t.Errorf("got %s", page)
			}
		}
	})
}

func TestTraceQueriesSCOMForTwelveAlertsAMinute(t *testing.T) {
	inWorld(t, site{nodes: 1}, func(w *world) {
		for minute := range 2 {
			w.pass(time.Minute)
			for i := range 14 {
				got := w.trace("primary", fmt.Sprintf("11111111-2222-3333-4444-%06d%06d", minute, i)).Alerts[0]
				if queried := got.Word == "Not in SCOM"; queried != (i < 12) {
					t.Errorf("search %d in minute %d: got %+v", i, minute, got)
				}
			}
		}
	})
}
