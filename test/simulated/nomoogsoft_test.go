package simulated

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// moogsoftsWords leaves out names that scripts rely on, such as "lams" in JSON, and the test's account svc-moogsoft.
var moogsoftsWords = regexp.MustCompile(`.{0,80}(Moog|MOOG|\bLAMs?\b).{0,80}`)

func TestASiteWithoutMoogsoftIsNeverToldOfIt_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const entry = `"Destinations": [{"Name": "default", "Type": "webhook", "Url": "http://hook:80/scom", "Body": "wrapped", "Filter": "name != 'held'",
		"Mapping": {"key": "event.signature", "text": "description"}}], "OutageAlertAfter": 30,`
	inWorld(t, site{nodes: 2, lams: noLAM, settings: quick + entry, level: "DEBUG"}, func(w *world) {
		ids := []string{w.group.Raise(diskFull), w.group.Raise(scomtest.Alert{Name: "held"})}
		look := func(when string) {
			w.t.Helper()
			w.pass(45 * time.Second)
			paths := []string{"/", "/api/v1/status", "/metrics", "/maintenance", "/history", "/api/v1/history", "/api/v1/parked", "/alerts?from=1h",
				"/destinations", "/mutes", "/scom", "/cluster", "/settings", "/help", "/act/try?what=lam", "/act/transfer", "/act/rewind?pipeline=alerts/default&to=1m"}
			for _, id := range ids {
				paths = append(paths, "/alerts?q="+id, "/api/v1/trace?q="+id, "/act/send?destination=default&id="+id)
			}
			for _, e := range w.status("primary").Parked.Newest {
				paths = append(paths, "/act/remove-alert?pipeline=alerts/default&key="+e.Key, "/act/retry-alert?pipeline=alerts/default&key="+e.Key)
				_, err := w.operator("primary").RetryParked(w.t.Context(), e.Pipeline, e.Key)
				w.hasNoMoogsoft(when+", parked retry", fmt.Sprint(err))
			}
			for _, path := range paths {
				w.hasNoMoogsoft(when+", "+path, w.get("primary", path)+w.get("secondary", path))
			}
			tried, err := w.operator("primary").Try(w.t.Context(), v1.TryOrder{What: v1.TryLAM})
			w.hasNoMoogsoft(when+", try", fmt.Sprint(tried.Text, err))
		}
		look("while nothing listens")
		hook := publishertest.NewWebhook(publishertest.Webhook{Body: "events"})
		defer w.serve("hook:80", hook)()
		for _, f := range []publishertest.Faults{{Status: http.StatusNotFound}, {HTMLLogin: true}, {Status: http.StatusTooManyRequests}} {
			hook.SetFaults(f)
			look(fmt.Sprintf("with %+v", f))
		}
		hook.SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{publishertest.MappingFailsOn("poison", http.StatusBadRequest)}})
		look("after the outage")
		ids = append(ids, w.group.Raise(scomtest.Alert{Name: "x", Description: "poison"}))
		look("with an alert set aside")
		w.group.Raise(diskFull)
		look("with a parked alert")
		w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		look("without SCOM")

		var sent strings.Builder
		for _, e := range hook.Received() {
			fmt.Fprintf(&sent, "%s\n", e.Body)
		}
		if w.status("primary").Parked.Count != 1 || !strings.Contains(sent.String(), "scom-outage") {
			t.Errorf("the history lacks a parked alert or an own alarm: %s", &sent)
		}
		w.hasNoMoogsoft("the events", sent.String())
		w.hasNoMoogsoft("the log", w.log.String())
	})
}

func (w *world) hasNoMoogsoft(where, text string) {
	w.t.Helper()
	text = strings.ReplaceAll(text, `"cause":"LAM: `, "") // a key for programs
	if !strings.Contains(text, "Moog") && !strings.Contains(text, "MOOG") && !strings.Contains(text, "LAM") {
		return // the expression takes long over whole pages
	}
	if found := moogsoftsWords.FindString(text); found != "" {
		w.t.Errorf("%s: %s", where, found)
	}
}
