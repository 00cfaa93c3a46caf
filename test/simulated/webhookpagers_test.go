package simulated

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// expectOpenInJira waits until Jira holds one open alert for each of these alerts, and no other.
func (v *vendorSite) expectOpenInJira(when string, limit time.Duration, ids ...string) {
	v.t.Helper()
	want := slices.Sorted(slices.Values(ids))
	v.await(when+", Jira has exactly the open alerts", limit, func() bool {
		var open []string
		for _, a := range v.jira.OpenAlerts() {
			open = append(open, strings.Split(a.Alias, "::")[1])
		}
		slices.Sort(open)
		return slices.Equal(open, want) && v.jira.Pending() == 0
	})
}

func (v *vendorSite) closeInSCOM(id string) { v.group.SetState(id, scomtest.Closed, onCall) }

func TestJiraFollowsSCOMThroughAFailoverAnOutageAndAVanishedAlert_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	three := site{nodes: 3, node: fewHeartbeats(), settings: `"ReconcileMinutes": 5, "MinPollCycleTime": 10,`}
	withRecipe(t, printedRecipe(t, "jira"), three, func(v *vendorSite) {
		v.awaitVoters()
		warning := diskFull
		warning.Severity = scomtest.Warning
		rising := v.group.Raise(warning)
		first := v.group.Raise(diskFull)
		second := v.group.Raise(diskFull)
		vanishing := v.group.Raise(diskFull)
		v.expectOpenInJira("at first", time.Minute, first, second, vanishing)

		v.crash("primary")
		v.closeInSCOM(first)
		v.group.Update(rising, "System", func(a *scomtest.Alert) { a.Severity = scomtest.Error })
		v.expectOpenInJira("after a failover", 2*time.Minute, second, vanishing, rising)

		v.cutOffPager()
		shortLived := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.closeInSCOM(shortLived)
		v.closeInSCOM(second)
		third := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.reconnectPager()
		v.expectOpenInJira("after an outage", 2*time.Minute, vanishing, rising, third)

		// The next leader has never seen the vanished alert.
		v.crash("secondary")
		v.group.Delete(vanishing)
		v.start("primary")
		v.start("secondary")
		v.expectOpenInJira("after an alert has vanished", 30*time.Minute, rising, third)

		pages := slices.DeleteFunc(v.jira.Alerts(), func(a publishertest.JiraAlert) bool { return strings.HasPrefix(a.Alias, "scomconnector::") })
		if len(pages) != 5 {
			v.t.Errorf("got %d pages for alerts, want 5, and none for the alert that has ended during the outage: %+v", len(pages), pages)
		}
		v.awaitLevel(v1.OK)
	})
}

func TestJiraPagesAgainForALastingFaultThatAPersonHasClosed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	r := printedRecipe(t, "jira")
	r["RemindMinutes"] = 2
	withRecipe(t, r, site{}, func(v *vendorSite) {
		monitor := diskFull
		monitor.IsMonitorAlert = true
		v.group.Raise(monitor)
		v.pass(3 * time.Minute)
		v.sees("a reminder of the open alert", "open")

		v.jira.CloseAlert(v.jira.OpenAlerts()[0].Alias, onCall)
		v.pass(2 * time.Minute)
		v.sees("a reminder of the closed alert", "closed open")
	})
}

func TestJiraGetsTheConnectorsAlarmAndItsClear_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "jira"), site{settings: `"OutageAlertAfter": 30,`}, func(v *vendorSite) {
		v.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		v.await("the alarm", 5*time.Minute, func() bool { return v.seen() == "open" })
		status, alarm := v.status("primary"), v.jira.OpenAlerts()[0]
		if !strings.Contains(alarm.Message, status.Verdict.Headline) || !strings.HasPrefix(alarm.Details["link"], status.Members[0].URL) {
			v.t.Errorf("got %+v, want the headline and a link to the status page", alarm)
		}

		v.consoles[0].SetFaults(scomtest.Faults{})
		v.pass(time.Minute)
		v.sees("the outage", "closed")
	})
}

func TestAnIdleJirasOutageIsRedAndRaisesAnAlarm_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "jira"), site{settings: `"OutageAlertAfter": 60,`}, func(v *vendorSite) {
		v.cutOffPager()
		v.pass(2 * time.Minute)
		v.expectMoogsoftAlarms("after OutageAlertAfter", "destination-outage-jira", 5)

		v.reconnectPager()
		v.pass(time.Minute)
		v.expectMoogsoftAlarms("after the repair", "destination-outage-jira", 5, 0)
		v.expectRecoveryWithoutIncident()
		isPager := func(d v1.Destination) bool { return d.Name == "jira" && d.Pager }
		if all := v.status("primary").Destinations; !slices.ContainsFunc(all, isPager) {
			v.t.Errorf("got %+v, want jira as a pager", all)
		}
	})
}

func TestACloseWithoutItsFieldIsParkedAtOnce(t *testing.T) {
	r := pastedRecipe(t, "jira")
	r["Mapping"] = map[string]string{"alias": "closed and owner == '' ? '' : id", "message": "name"}
	withRecipe(t, r, site{}, func(v *vendorSite) {
		id := v.group.Raise(diskFull)
		v.sees("the raise", "open")
		v.closeInSCOM(id)
		v.sees("the close", "open")

		status := v.status("primary")
		if status.Parked.Count != 1 || status.SetAside.Count > 0 || v.server.Counts().Requests != 1 {
			v.t.Errorf("got %+v parked and %+v set aside after %d requests, want only the close parked, and not posted",
				status.Parked, status.SetAside, v.server.Counts().Requests)
		}
		v.traceSays(id, "its field alias, which CloseUrl needs, is missing or empty")

		v.group.Update(id, onCall, func(a *scomtest.Alert) { a.Owner = onCall })
		v.sees("a change that fills the field", "closed")
		v.awaitLevel(v1.OK)
	})
}

func TestAReceiverThatCanOnlyCreateGetsOnlyOpenAlertsAndAlarms_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	r := printedRecipe(t, "hook")
	r["CloseUrl"] = "none"
	r["Changes"] = "open-close"
	withRecipe(t, r, site{settings: `"OutageAlertAfter": 30,`}, func(v *vendorSite) {
		v.change("primary", `"HeartbeatSeconds": 0`, `"HeartbeatSeconds": 10`)
		sent := v.group.Raise(diskFull)
		v.pass(20 * time.Second)
		v.closeInSCOM(sent)
		v.closeInSCOM(v.group.Raise(diskFull)) // between two polls
		v.pass(20 * time.Second)
		v.traceSays(sent, "`CloseUrl` is `none`")

		v.net.Cut(host("primary"), vendorHost)
		endsInOutage := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.closeInSCOM(endsInOutage)
		waiting := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.reconnectPager()
		v.pass(time.Minute)

		v.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		v.pass(3 * time.Minute)
		v.consoles[0].SetFaults(scomtest.Faults{})
		v.pass(time.Minute)
		v.awaitLevel(v1.OK)

		var got []string
		for _, e := range v.server.Received() {
			got = append(got, e.ExternalID[strings.LastIndex(e.ExternalID, ":")+1:])
		}
		if want := []string{sent, waiting, "scom-outage"}; !slices.Equal(got, want) {
			v.t.Errorf("got the events %q, want %q", got, want)
		}
	})
}

func TestAWebhookGetsARiseInSeverityButNoFall(t *testing.T) {
	r := printedRecipe(t, "tickets")
	r["Mapping"] = map[string]string{"key": "event.signature", "severity": "severity"}
	withRecipe(t, r, site{}, func(v *vendorSite) {
		warning := diskFull
		warning.Severity = scomtest.Warning
		id := v.group.Raise(warning)
		for _, severity := range []int{scomtest.Error, scomtest.Warning, scomtest.Error} {
			v.pass(20 * time.Second)
			v.crashAndStart("primary")
			v.group.Update(id, "System", func(a *scomtest.Alert) { a.Severity = severity })
		}
		v.pass(20 * time.Second)

		var got []string
		for _, e := range v.server.Received() {
			var ticket struct{ Severity string }
			if err := json.Unmarshal(e.Body, &ticket); err != nil {
				v.t.Fatal(err)
			}
			got = append(got, ticket.Severity)
		}
		if want := []string{"Warning", "Error"}; !slices.Equal(got, want) {
			v.t.Errorf("got %q, want %q", got, want)
		}
	})
}

// The stand-ins refuse a text that is beyond a limit, and report markup and mentions.
func TestJiraNtfyAndTheChatsKeepAnAlertsTextPlainAndWithinLimits_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	markup := diskFull
	markup.Name = "Job *nightly* `x` @channel <users/all> <!here> <b>[see](http://127.0.0.1/a)</b>"
	markup.Description = markup.Name
	long := diskFull
	long.Name = strings.Repeat("ü😀", 700)
	long.Description = strings.Repeat("<ü😀\x01", 12_000)

	atEach(t, formerWebhooks, site{}, func(v *vendorSite, _ string) {
		id := v.group.Raise(markup)
		v.pass(20 * time.Second)
		v.group.Raise(long)
		v.pass(20 * time.Second)

		shown := v.webhookMessages()
		if len(shown) != 2 {
			v.t.Fatalf("got %d messages, want 2; the status: %s", len(shown), v.status("primary").Verdict.Text)
		}
		first := shown[0]
		if first.Markup || len(first.Mentions) > 0 || !slices.Contains(first.Links, origin("primary")+"/alerts/"+id) ||
			!strings.Contains(first.Text, "on sql01.emea.contoso.com: C:") {
			v.t.Errorf("got %+v, want plain text with the host, the object and a link", first)
		}
		if strings.Contains(shown[1].Text, "\uFFFD") {
			v.t.Errorf("got %q, want whole characters", shown[1].Text)
		}
	})
}

// postTestEvent posts the event of "destination test", which no node takes part in.
func (v *vendorSite) postTestEvent(name string) alert.Delivery {
	v.t.Helper()
	cluster, faults := settings.ParseCluster(settings.ClusterFileName, []byte(v.clusterText()), settings.Options{Dir: v.folder("primary")})
	if err := faults.Err(); err != nil {
		v.t.Fatal(err)
	}
	destination, err := cluster.DestinationNamed(name)
	if err != nil {
		v.t.Fatal(err)
	}
	cfg, err := cluster.PublisherConfig(destination)
	if err != nil {
		v.t.Fatal(err)
	}
	cfg.Dial = v.net.Dialer(host("primary"))

	event := alert.SelfEvent{Kind: alert.KindProbe, Class: "connector", At: time.Now(), Description: "A test."}
	metrics := publisher.NewMetrics(prometheus.NewRegistry(), name)
	delivery, err := destination.PostSelfEvent(v.t.Context(), cfg, normalise.Config{Cluster: "test", Node: "primary"}, event, metrics)
	if err != nil {
		v.t.Fatal(err)
	}
	return delivery
}

func TestATestEventReadsAsATestAndOpensNoAlert(t *testing.T) {
	want := map[string]string{"jira": "", "ntfy": "priority-5", "google-chat": "Test", "mattermost": "Test"}
	atEach(t, formerWebhooks, site{}, func(v *vendorSite, name string) {
		if delivery := v.postTestEvent(name); delivery.Err != nil || len(v.server.Received()) != 1 {
			v.t.Fatalf("got %+v, want it accepted", delivery)
		}
		v.sees("the test", want[name])
		for _, shown := range v.webhookMessages() {
			if !strings.Contains(shown.Text, "Test: scomconnector on primary") || strings.Contains(shown.Text, "Closed") {
				v.t.Errorf("got %q, want a test that does not read as a close", shown.Text)
			}
		}
	})
}

// webhookMessages returns the title and link of each alert or message at a recipe's receiver.
func (v *vendorSite) webhookMessages() []publishertest.Message {
	var all []publishertest.Message
	switch {
	case v.jira != nil:
		for _, a := range v.jira.Alerts() {
			all = append(all, publishertest.Message{Text: a.Message, Links: []string{a.Details["page"], a.Details["link"]}, Markup: a.Markup})
		}
	case v.ntfy != nil:
		for _, n := range v.ntfy.Notifications() {
			all = append(all, publishertest.Message{Text: n.Title, Links: []string{n.Click}, Markup: n.Markdown})
		}
	default:
		all = v.messages()
	}
	return all
}
