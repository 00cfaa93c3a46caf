package simulated

import (
	"archive/zip"
	"crypto/tls"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/publisher/azure"
	"scomconnector/publisher/pagerduty"
	"scomconnector/publisher/publishertest"
	"scomconnector/publisher/servicenow"
	"scomconnector/publisher/slack"
	"scomconnector/publisher/teams"
)

func TestDoctorFindsAVendorsWrongKeyAndShowsPeopleNothing(t *testing.T) {
	atTerminal(t, site{}, func(w *world) {
		const right, wrong = "simulatedRoutingKey0123456789abc", "wrongWrongWrongWrongWrongWrong00"
		pager, channel, workflow := publishertest.NewPagerDuty(right), publishertest.NewSlack(), publishertest.NewTeams()
		pager.Configure(publishertest.PagerSetup{APIKey: "read-key"})
		now := publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: func(r *http.Request) bool { return r.Header.Get("x-sn-apikey") == right }})
		vendors := []struct {
			name, keys, right, wrong string
			server                   *publishertest.Receiver
			cause                    alert.Cause
		}{
			{"pagerduty", `"SyncBack": ["close"], "ApiKey": "plain:read-key", "RoutingKey"`, right, wrong, pager.Receiver, pagerduty.CauseKey},
			{"servicenow", `"SyncBack": ["close"], "ApiKey"`, right, wrong, now.Receiver, servicenow.CauseLogOn},
			{"slack", `"UrlSecret"`, publishertest.SlackPath, "/services/T1/B1/" + wrong, channel.Receiver, slack.CauseAddress},
			{"teams", `"UrlSecret"`, publishertest.TeamsPath + publishertest.TeamsQuery, publishertest.TeamsPath + "?sig=" + wrong,
				workflow.Receiver, teams.CauseAccess},
		}
		entries := ""
		for i, v := range vendors {
			address := fmt.Sprintf("127.0.4.%d:80", i+1)
			w.serveAt(address, v.server)
			w.writeFile(v.name, v.right+"\n")
			entries += fmt.Sprintf(`{"Name": %q, "Type": %[1]q, "Url": "http://%s", %s: "file:%[1]s"},`, v.name, address, v.keys)
		}
		w.writeFile(settings.ClusterFileName, w.clusterText(), `"ConnectorName"`, `"Destinations": [`+entries+`], "ConnectorName"`)
		w.runs("doctor", 0, "ok destination pagerduty syncback", "ok destination servicenow syncback")
		if seen := len(pager.Incidents()) + len(now.Alerts()) + len(channel.Received()) + len(workflow.Received()); seen > 0 {
			w.t.Errorf("people see %d events", seen)
		}

		want := []string{"!" + wrong}
		for _, v := range vendors {
			w.writeFile(v.name, v.wrong+"\n")
			want = append(want, "fail destination "+v.name+" logon", v.cause.RemedyAt(v.name))
		}
		w.runs("doctor", 1, want...)
	})
}

// Neither doctor, status nor trace takes Moogsoft's cloud or Azure for a LAM, whether or not they work.
func TestDestinationsAreCalledByTheirNames(t *testing.T) {
	s := site{settings: quick + `"Destinations": [
		{"Name": "incidents", "Type": "apex-aiops", "Url": "https://127.0.4.1/v1/integrations/events", "ApiKey": "plain:k3y", "CaFile": "ca.pem"},
		{"Name": "azure", "Type": "azure-logs", "Url": "https://127.0.4.2", "RuleId": "dcr-` + strings.Repeat("0", 32) + `", "Stream": "Custom-ScomAlerts",
		 "TenantId": "contoso.com", "ClientId": "app", "ClientSecret": "plain:simulated", "Authority": "https://127.0.4.2", "CaFile": "ca.pem"}],`}
	atTerminal(t, s, func(w *world) {
		cert, err := publishertest.SelfSigned(publishertest.LeafOptions{Hosts: []string{"127.0.4.1", "127.0.4.2"}, NotAfter: time.Now().AddDate(1, 0, 0)})
		if err != nil {
			w.t.Fatal(err)
		}
		w.writeFile("ca.pem", string(cert.CertPEM))
		conf := &tls.Config{Certificates: []tls.Certificate{cert.TLS}}
		apex := publishertest.NewApex(publishertest.Apex{TLS: conf, Key: "k3y"})
		logs := publishertest.NewAzure(publishertest.AzureOptions{TLS: conf, TenantID: "contoso.com", ClientID: "app", Secret: "simulated"})
		w.serveAt("127.0.4.1:443", apex)
		w.serveAt("127.0.4.2:443", logs)
		w.startNodes()
		id := w.raise(1)[0]
		w.pass(20 * time.Second)
		w.runs("doctor --probe-lam", 0, "ok destination incidents event: it accepted a test event", "ok destination azure logon: it accepts requests")
		w.runs("trace "+id, 0, "It was delivered to all destinations.", "Moogsoft accepted it at",
			"Destination incidents accepted it at", "Destination azure accepted it at")

		apex.SetFaults(publishertest.Faults{Status: 503})
		logs.SetAzureFaults(publishertest.AzureFaults{NoRole: true})
		id = w.raise(1)[0]
		w.pass(time.Minute)
		if out, _, _ := w.typed("", "status"); strings.Count(out, " waiting, ") < 2 {
			w.t.Errorf("want two pipelines that wait for their destination:\n%s", out)
		}
		w.runs("doctor", 1, "fail destination azure logon: denies access: the role is missing", "Action: "+azure.CauseRole.Remedy())
		w.runs("trace "+id, 0, "has been down since", "Moogsoft accepted it at", "!No LAM")
	})
}

// The webhook has keys in the paths of Url and CloseUrl, and repeats them in each response. It
// accepts one alert, and then refuses everything with HTTP 200.
func TestAWebhooksAnswersAreShownAndItsPathIsNot(t *testing.T) {
	const key, closeKey, newKey, noKey = "Zq7plantedXk", "qwzvplantedclose", "Yp4plantedNew", "!planted"
	s := site{settings: quick + `"Destinations": [{"Name": "tickets", "Type": "webhook", "Body": "object", "Mapping": {"id": "event.signature"},
		"Url": "http://127.0.4.1/hooks/` + key + `", "CloseUrl": "http://127.0.4.1/close/` + closeKey + `/{id}"}],`}
	atTerminal(t, s, func(w *world) {
		var refuses atomic.Bool
		w.t.Cleanup(w.serve("127.0.4.1:80", http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			answer := `{"ticket":4711,"hook":%q,"path":%q}`
			if refuses.Load() {
				answer = `{"Error":{"ErrorCode":"AuthFail","hook":%q,"path":%q}}`
			}
			fmt.Fprintf(rw, answer, strings.Split(r.URL.Path, "/")[2], r.URL.Path)
		})))
		w.startNodes()
		for code, answer := range []string{`{"ticket":4711,`, "AuthFail"} {
			id := w.raise(1)[0]
			w.pass(20 * time.Second)
			w.runs("trace "+id, 0, answer, noKey)
			w.runs("destination test tickets", code, answer, noKey)
			refuses.Store(true)
		}
		w.runs("status", 0, "tickets", noKey)

		edited := w.writeFile("edited.json", w.runs("config show", 0, noKey),
			`"Url": "http://127.0.4.1/(hidden)"`, `"Url": "http://127.0.4.1/hooks/`+newKey+`"`)
		w.runs("config diff "+edited, 0, "Destinations[0].Url", noKey)
		w.runs("config apply --yes "+edited, 0, "Destinations[0].Url", noKey)
		for _, path := range []string{"/", "/destinations", "/settings", "/settings?version=1", "/history", "/alerts?q=srv"} {
			w.serves("primary", path, "<main", noKey)
		}
		for _, path := range []string{"/metrics", "/api/v1/status", "/api/v1/history"} {
			w.serves("primary", path, "tickets", noKey)
		}

		w.runs("doctor --bundle "+w.file("bundle.zip"), 0, "tickets", noKey)
		bundle, err := zip.OpenReader(w.file("bundle.zip"))
		if err != nil {
			w.t.Fatal(err)
		}
		defer bundle.Close()
		texts := map[string]string{"the log": w.log.String(), "the LAM's events": fmt.Sprintf("%+v", w.lams[0].Received())}
		for _, f := range bundle.File {
			content, _ := fs.ReadFile(bundle, f.Name)
			texts[f.Name] = string(content)
		}
		for name, text := range texts {
			if strings.Contains(text, "planted") {
				w.t.Errorf("%s shows a key:\n%s", name, text)
			}
		}
	})
}
