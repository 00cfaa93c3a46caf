package simulated

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

const noRecord = `"RecordDays": 0,`

var rejectsDiskFull = publishertest.Faults{RejectRules: []publishertest.RejectRule{publishertest.MappingFailsOn("has no room", http.StatusBadRequest)}}

// hookEntry is a webhook at hook:80 with these entries in its Mapping.
func hookEntry(name, mapping string) string {
	return fmt.Sprintf(`{"Name": %q, "Type": "webhook", "Url": "http://hook:80/%[1]s", "Body": "wrapped",
		"Mapping": {"key": "event.signature", "text": "description", %s}}`, name, mapping)
}

// awaitParked raises other alerts, which prove that the destinations work, until so many entries are parked.
func (w *world) awaitParked(entries int) {
	w.t.Helper()
	w.await("it is parked", 10*time.Minute, func() bool {
		w.raise(1)
		w.pass(5 * time.Second)
		return w.status(w.leader()).Parked.Count == entries
	})
}

// showsDiskFull checks the name and host of the only parked entry wherever a node shows them.
func (w *world) showsDiskFull(when, node string) {
	w.t.Helper()
	list, err := w.operator(node).Parked(w.t.Context())
	if err != nil || len(list) != 1 {
		w.t.Fatalf("%s: %s lists %+v, %v", when, node, list, err)
	}
	one, err := w.operator(node).ParkedPayload(w.t.Context(), list[0].Pipeline, list[0].Key)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, e := range append(w.status(node).Parked.Newest, list[0], one.Entry) {
		if e.Name != diskFull.Name || e.Host != diskFull.PrincipalName {
			w.t.Errorf("%s: %s shows %q on %q", when, node, e.Name, e.Host)
		}
	}
	_, parked, _ := strings.Cut(w.get(node, "/destinations"), `id="parked"`)
	if !strings.Contains(parked, diskFull.Name) || !strings.Contains(parked, diskFull.PrincipalName) {
		w.t.Errorf("%s: the page of %s lacks the name or the host: %s", when, node, parked)
	}
}

func TestARejectedAlertKeepsItsNameWhateverAWebhookMaps_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, c := range map[string]struct{ mapping, node string }{
		"constants, from the record": {`"type": "'incident'", "source": "'SCOM'"`, ""},
		"own names, from the record": {`"title": "upper(name)", "server": "upper(host)"`, ""},
		"own names, from the event":  {`"title": "name", "server": "host", "disk": "displayName", "type": "'incident'", "source": "'SCOM'"`, noRecord},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{nodes: 3, lams: noLAM, node: c.node, settings: quick + `"Destinations": [` + hookEntry("hook", c.mapping) + `],`}, func(w *world) {
				hook := publishertest.NewWebhook(publishertest.Webhook{Body: "events"})
				hook.SetFaults(rejectsDiskFull)
				defer w.serve("hook:80", hook)()
				w.await("the Primary leads", 10*time.Second, func() bool { return w.leader() == "primary" })
				w.awaitVoters()
				w.group.Raise(diskFull)
				w.await("it is retried", time.Minute, func() bool { return w.status("primary").SetAside.Count == 1 })
				if r := w.status("primary").SetAside.Oldest[0]; r.Name != diskFull.Name || r.Host != diskFull.PrincipalName {
					t.Errorf("while it is retried: got %q on %q", r.Name, r.Host)
				}
				w.awaitParked(1)
				w.showsDiskFull("once parked", "primary")

				w.pass(5 * time.Second) // the record is copied
				w.crash("primary")
				w.await("the Secondary leads", time.Minute, func() bool { return w.leader() == "secondary" })
				w.showsDiskFull("after a failover", "secondary")
				if e := w.status("secondary").Parked.Newest[0]; e.Object != "C:" || !strings.Contains(w.status("secondary").Verdict.Text, e.Host+": C:") {
					t.Errorf("got the object %q, and the verdict %q", e.Object, w.status("secondary").Verdict.Text)
				}

				w.start("primary")
				w.pass(10 * time.Second)
				w.showsDiskFull("after a restart", "primary")
			})
		})
	}
}

func TestWithoutARecordEachTypeNamesAParkedAlertFromItsEvent_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, []string{"default", "incidents", "azure", "pagerduty", "servicenow", "slack"}, site{node: noRecord}, func(v *vendorSite, _ string) {
		v.server.SetFaults(rejectsDiskFull)
		v.group.Raise(diskFull)
		v.awaitParked(1)
		v.showsDiskFull("once parked", "primary")
	})
}
