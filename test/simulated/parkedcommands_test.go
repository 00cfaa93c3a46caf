package simulated

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

func TestLookingAtParkedEntries(t *testing.T) {
	inWorld(t, site{nodes: 3}, lookAtParkedEntries)
}

func lookAtParkedEntries(w *world) {
	t := w.t
	w.formed()
	url := "http://" + host("witness") + ":8085"
	if out, errs, code := w.typed("", "parked", "list", "--url", url); out != "Nothing is parked.\n" || code != 0 {
		t.Errorf("an empty list: %q %q %d", out, errs, code)
	}
	w.lams[0].SetFaults(publishertest.Faults{RejectIf: func(e []byte) bool { return bytes.Contains(e, []byte("poison")) }})
	w.group.Raise(scomtest.Alert{Name: "poison", Severity: scomtest.Error})
	row := regexp.MustCompile(`(?m)^([0-9a-f-]{36})  alerts/default  .*Z  400   `)
	var list string
	w.await("it is parked", time.Minute, func() bool {
		w.group.Raise(scomtest.Alert{Name: "fine", Severity: scomtest.Error})
		list, _, _ = w.typed("", "parked", "list", "--url", url)
		return row.MatchString(list)
	})
	key := row.FindStringSubmatch(list)[1]
	out, errs, code := w.typed("", "parked", "show", strings.ToUpper(key), "--url", url)
	if code != 0 || !strings.Contains(out, "HTTP status: 400\n") || !strings.Contains(out, "\n  \"type\": \"poison\",\n") {
		t.Errorf("parked show prints %d\n%s%s", code, out, errs)
	}
	if out, _, code := w.typed("", "parked", "remove", key, "--url", url); code != 1 || !strings.Contains(out, "Remove it?") {
		t.Errorf("remove without an answer: %d %s", code, out)
	}
	if out, errs, code := w.typed("yes\n", "parked", "remove", key, "--url", url); code != 0 || !strings.HasSuffix(out, "Removed "+key+" from alerts/default.\n") {
		t.Errorf("remove: %d %s%s", code, out, errs)
	}
	if _, errs, code := w.typed("", "parked", "show", key, "--url", url); code != 1 || !strings.Contains(errs, "hint: parked list shows the keys") {
		t.Errorf("show what is gone: %d %s", code, errs)
	}
	if _, errs, code := w.typed("", "parked", "remove"); code != 2 || !strings.Contains(errs, "needs KEY") {
		t.Errorf("no key: %d %s", code, errs)
	}
}
