package processes

import (
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/pagerduty"
	"scomconnector/publisher/publishertest"
	"scomconnector/publisher/servicenow"
	"scomconnector/publisher/slack"
	"scomconnector/publisher/teams"
	"scomconnector/test/rig"
)

func TestDoctorFindsAVendorsWrongKeyAndShowsPeopleNothing(t *testing.T) {
	rig.Parallel(t)
	const right, wrong = "simulatedRoutingKey0123456789abc", "wrongWrongWrongWrongWrongWrong00"
	pager, channel, workflow := publishertest.NewPagerDuty(right), publishertest.NewSlack(), publishertest.NewTeams()
	now := publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: func(r *http.Request) bool { return r.Header.Get("x-sn-apikey") == right }})
	vendors := []struct {
		name, key, right, wrong string
		server                  *publishertest.Receiver
		cause                   alert.Cause
	}{
		{"pagerduty", "RoutingKey", right, wrong, pager.Receiver, pagerduty.CauseKey},
		{"servicenow", "ApiKey", right, wrong, now.Receiver, servicenow.CauseLogOn},
		{"slack", "UrlSecret", publishertest.SlackPath, "/services/T1/B1/" + wrong, channel.Receiver, slack.CauseAddress},
		{"teams", "UrlSecret", publishertest.TeamsPath + publishertest.TeamsQuery, publishertest.TeamsPath + "?sig=" + wrong, workflow.Receiver, teams.CauseAccess},
	}
	entries := ""
	for _, v := range vendors {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		v.server.Serve(ln)
		defer v.server.Close()
		entries += fmt.Sprintf(`{"Name": %q, "Type": %[1]q, "Url": "http://%s", %q: "file:%[1]s"},`, v.name, ln.Addr(), v.key)
	}
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: `"Destinations": [` + entries + "],"})
	dir := p.Procs[0].Dir
	doctor := func() (int, string) {
		code, out := rig.RunProgram(t, nil, "doctor", "--node", filepath.Join(dir, "node.json"))
		return code, strings.Join(strings.Fields(out), " ")
	}
	for _, v := range vendors {
		p.WriteFile(filepath.Join(dir, v.name), v.right+"\n")
	}
	code, out := doctor()
	if seen := len(pager.Incidents()) + len(now.Alerts()) + len(channel.Received()) + len(workflow.Received()); code != 0 || seen > 0 {
		t.Errorf("got the exit code %d and %d events that people see, want neither:\n%s", code, seen, out)
	}
	for _, v := range vendors {
		p.WriteFile(filepath.Join(dir, v.name), v.wrong+"\n")
	}
	code, out = doctor()
	for _, v := range vendors {
		if code != 1 || !strings.Contains(out, "fail destination "+v.name+" logon") ||
			!strings.Contains(out, v.cause.RemedyAt(v.name)) || strings.Contains(out, wrong) {
			t.Errorf("%s: got the exit code %d, want 1 and the advice of %q without the key:\n%s", v.name, code, v.cause, out)
		}
	}
}
