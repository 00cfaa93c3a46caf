package doctor

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

const sentKey = "CONTOSO-MG::5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"

// leaderNames runs a node whose status names these open alerts of the destination d.
func (w *ward) leaderNames(keys ...string) {
	w.runNode(v1.Status{Node: "primary", Leader: "primary", SyncBacks: []v1.SyncBack{{Destination: "d", SampleKeys: keys}}}, "")
}

func (w *ward) post(url, body string) {
	w.t.Helper()
	res, err := http.Post(url, "application/json", strings.NewReader(body))
	if err != nil || res.StatusCode >= 300 {
		w.t.Fatal(res, err)
	}
	res.Body.Close()
}

func TestAKeyThatSeesNoOpenAlertFails(t *testing.T) {
	t.Parallel()
	const routingKey, where = "simulatedRoutingKey0123456789abc", "destination d syncback alerts"
	w, pager := newWard(t, scomtest.Options{}, publishertest.Options{}), publishertest.NewPagerDuty(routingKey)
	pager.Configure(publishertest.PagerSetup{APIKey: "k"})
	ln := w.listen()
	pager.Serve(ln)
	t.Cleanup(pager.Close)
	url := fmt.Sprintf("http://%s/v2/enqueue", ln.Addr())
	w.more = fmt.Sprintf(`"Destinations": [{"Name": "d", "Type": "pagerduty", "Url": %q, "RoutingKey": "plain:%s", "ApiKey": "plain:k", "SyncBack": ["close"]}],`,
		url, routingKey)
	w.must(w.examine(), where, ResultNotTried, "running node")
	w.leaderNames()
	w.must(w.examine(), where, ResultNotTried, "open there")

	w.leaderNames("CONTOSO-MG::suppressed", sentKey)
	r := w.examine()
	if w.must(r, where, ResultFail, "shows none"); r.OK || !strings.Contains(r.Text, "can be delivered") {
		t.Errorf("got %v, %q; want a failure that does not prevent delivery", r.OK, r.Text)
	}

	// It lacks the mark, as an incident from before SyncBack was set.
	w.post(url, fmt.Sprintf(`{"routing_key": %q, "event_action": "trigger", "dedup_key": %q, "payload": {"summary": "s", "source": "h", "severity": "error"}}`,
		routingKey, sentKey))
	w.must(w.examine(), where, ResultWarning, "cannot follow")
}

func TestHiddenFieldsOfIncidentsAreAWarning(t *testing.T) {
	t.Parallel()
	const where = "destination d syncback incidents"
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	now, ln := publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: func(*http.Request) bool { return true }}), w.listen()
	now.Serve(ln)
	t.Cleanup(now.Close)
	url := fmt.Sprintf("http://%s/api/global/em/jsonv2", ln.Addr())
	w.more = fmt.Sprintf(`"Destinations": [{"Name": "d", "Type": "servicenow", "Url": %q, "ApiKey": "plain:k", "SyncBack": ["ticket"]}],`, url)
	w.leaderNames(sentKey)
	w.must(w.examine(), "destination d syncback alerts", ResultFail, "shows none")

	w.post(url, fmt.Sprintf(`{"records": [{"source": "SCOM", "node": "h", "severity": "1", "message_key": %q}]}`, sentKey))
	r := w.examine()
	w.must(r, "destination d syncback alerts", ResultOK, "")
	w.must(r, where, ResultNotTried, "no alert has an incident")

	now.OpenIncident(sentKey, "")
	w.must(w.examine(), where, ResultOK, "")
	for _, empty := range []bool{false, true} {
		now.Configure(publishertest.ServiceNowSetup{HiddenFields: []string{"incident.number", "incident.sys_updated_by"}, HiddenAreEmpty: empty})
		w.must(w.examine(), where, ResultWarning, "hides incident.number and incident.sys_updated_by from")
	}
}
