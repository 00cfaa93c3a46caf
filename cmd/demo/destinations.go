package demo

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"

	"scomconnector/cmd/demo/site"
	"scomconnector/publisher/publishertest"
)

// startServiceNow is the destination for ServiceNow, which gets only errors. Unlike a pager or
// a chat it has no rate limit, so it keeps up with --storm.
func (s *environment) startServiceNow(_ string, ip netip.Addr) (string, error) {
	ln, err := listenOrFreePort(ip, 0)
	if err != nil {
		return "", err
	}
	hasKey := func(r *http.Request) bool { return r.Header.Get("X-Sn-Apikey") == "simulated" }
	instance := publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: hasKey})
	instance.Serve(ln)
	s.otherReceivers = append(s.otherReceivers, receiver{name: "ServiceNow", simulator: instance.Receiver})
	return fmt.Sprintf(`{"Name": "servicenow", "Type": "servicenow", "Url": "http://%s", "ApiKey": "plain:simulated",
      "Filter": "severity == 'Error'"}`, ln.Addr()), nil
}

// startPagerDuty is the destination for PagerDuty, which gets only errors. Resolving an
// incident there closes the alert in SCOM.
func (s *environment) startPagerDuty(_ string, ip netip.Addr) (string, error) {
	const routingKey = "simulated00000000000000000000000"
	ln, err := listenOrFreePort(ip, 0)
	if err != nil {
		return "", err
	}
	s.pager = publishertest.NewPagerDuty(routingKey)
	s.pager.Configure(publishertest.PagerSetup{APIKey: "simulated"})
	s.pager.Serve(ln)
	s.otherReceivers = append(s.otherReceivers, receiver{name: "PagerDuty", simulator: s.pager})
	return fmt.Sprintf(`{"Name": "pagerduty", "Type": "pagerduty", "Url": %q, "RoutingKey": "plain:%s", "ApiKey": "plain:simulated",
      "Filter": "severity == 'Error' and !inMaintenance", "SyncBack": ["close"],
      %s}`, s.pager.URL(), routingKey, siteSelectionKeys()), nil
}

// startSlack is the destination for a channel in Slack.
func (s *environment) startSlack(_ string, ip netip.Addr) (string, error) {
	ln, err := listenOrFreePort(ip, 0)
	if err != nil {
		return "", err
	}
	s.chat = publishertest.NewSlack()
	s.chat.Serve(ln)
	s.otherReceivers = append(s.otherReceivers, receiver{name: "Slack", simulator: s.chat})
	return fmt.Sprintf(
		`{"Name": "slack", "Type": "slack", "Url": "http://%s", "UrlSecret": "plain:%s",
      %s}`, ln.Addr(), s.chat.URL(), siteSelectionKeys()), nil
}

// startMail is the destination for a mailbox, which gets only errors.
func (s *environment) startMail(_ string, ip netip.Addr) (string, error) {
	ln, err := listenOrFreePort(ip, 0)
	if err != nil {
		return "", err
	}
	s.mail = publishertest.NewMailServer(publishertest.MailSetup{})
	s.mail.Serve(ln)
	return fmt.Sprintf(`{"Name": "mail", "Type": "email", "Url": "smtp://%s", "From": "SCOM <scom@contoso.com>",
      "To": ["operators@contoso.com"], "Filter": "severity == 'Error'", %s}`, ln.Addr(), siteSelectionKeys()), nil
}

// siteSelectionKeys returns the keys of a destination's entry that select the alerts of the demo
// site's servers, including alerts raised while the nodes start. They exclude the servers of
// --storm, whose alerts would keep a pager busy for hours.
func siteSelectionKeys() string {
	return `"FirstStart": "open", "Computers": ["` + strings.Join(site.Servers(), `", "`) + `"]`
}
