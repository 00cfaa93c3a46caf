package components

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"scomconnector/api"
	"scomconnector/test/freeport"
)

// notMigrated stands for Moogsoft's own connector, whose answer is not documented: it accepts any alert, and says nothing more.
func notMigrated(t *testing.T, c *counter) string {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.Submit(r.Context(), api.CloseRequest{})
		fmt.Fprint(w, `{"success": true}`)
	}))
	t.Cleanup(srv.Close)
	return srv.URL
}

// The alert is A's. Each connector is a pair, and B's nodes come first in CONNECTORS.
func TestMoobotFindsTheConnectorOfTheAlertsGroup(t *testing.T) {
	const ours, vendors = `{"ConnectorAddress": "%s", "Node": "primary"}`, `{"ConnectorAddress": "%s"}`
	for _, c := range []struct {
		name      string
		connector string // custom_info.MoogConnector, with the address of sender
		sender    string
		forgotten bool   // A does not remember the alert
		otherName bool   // the groups have different names
		faults    string // -a1: stopped; !a1: wants another token; *a1: Moogsoft's; ?a1: refuses unknown ids; /a1: not listed
		want      string
		a, b      int // requests that each connector has accepted
	}{
		{name: "all run", connector: ours, sender: "a1", want: "successful", a: 1},
		{name: "sender stopped", connector: ours, sender: "a1", faults: "-a1", want: "successful", a: 1},
		{name: "sender stopped, alert forgotten", connector: ours, sender: "a1", forgotten: true, faults: "-a1", want: "successful", a: 1},
		{name: "A stopped", connector: ours, sender: "a1", faults: "-a1 -a2", want: "waiting"},
		{name: "A stopped and not listed", connector: ours, sender: "a1", faults: "-a1 /a1 /a2", want: "waiting"},
		{name: "A wants another token", connector: ours, sender: "a1", faults: "!a1 !a2", want: "waiting"},
		{name: "all want another token", connector: ours, sender: "a1", faults: "!a1 !a2 !b1 !b2", want: "waiting"},
		{name: "B has A's old address", connector: ours, sender: "b1", otherName: true, want: "successful", a: 1},
		{name: "B has A's old address, A not listed", connector: ours, sender: "b1", otherName: true, faults: "/a1 /a2", want: "waiting"},
		{name: "B refuses for good", connector: ours, sender: "a1", faults: "-a1 ?b1 ?b2", want: "successful", a: 1},
		{name: "A refuses for good", connector: ours, sender: "a1", faults: "?a1", want: "failed"},
		{name: "B is Moogsoft's", connector: ours, sender: "a1", faults: "-a1 *b1 -b2", want: "successful", a: 1, b: 1},
		{name: "B is Moogsoft's, A stopped", connector: ours, sender: "a1", faults: "-a1 -a2 *b1 -b2", want: "waiting", b: 1},
		{name: "A is Moogsoft's, and stopped", connector: vendors, sender: "a1", forgotten: true, faults: "-a1 /a2", want: "waiting"},
		{name: "old connector's alert", connector: vendors, sender: "gone", want: "successful", a: 1},
		{name: "old connector's alert, unknown", connector: vendors, sender: "gone", forgotten: true, faults: "-a1 -b1", want: "successful", a: 1, b: 1},
		{name: "old connector's alert, A stopped", connector: vendors, sender: "gone", forgotten: true, faults: "-a1 -a2", want: "waiting"},
		{name: "old connector's alert, A alone", connector: vendors, sender: "gone", forgotten: true, faults: "-a1 /b1 /b2", want: "successful", a: 1},
		{name: "old connector's address kept", connector: vendors, sender: "a1", forgotten: true, want: "successful", a: 1},
		{name: "old connector's address kept, no token", connector: vendors, sender: "a1", forgotten: true, faults: "/a1 /a2", want: "waiting"},
		{name: "no address", connector: `{"Other": "%s"}`, forgotten: true, want: "successful", a: 1, b: 1},
	} {
		for key, event := range map[string]func(*moogfarmd, *moogAlert) *moogAlert{"closedAtSource": (*moogfarmd).close, "ticketAtSource": (*moogfarmd).update} {
			t.Run(c.name+"/"+key, func(t *testing.T) {
				nodes, urls := map[string]*counter{}, map[string]string{"gone": "http://" + freeport.Reserve(t)}
				var entries []string
				for _, name := range []string{"b1", "b2", "a1", "a2"} {
					n, token := &counter{group: "CONTOSO-MG"}, "token-"+name[:1]
					nodes[name] = n
					switch has := func(fault string) bool { return strings.Contains(c.faults, fault+name) }; {
					case has("-"):
						urls[name] = "http://" + freeport.Reserve(t)
					case has("!"):
						urls[name] = n.serve(t, "another")
					case has("*"):
						urls[name] = notMigrated(t, n)
					case has("?"):
						n.err = api.ErrUnknownAlert
						fallthrough
					default:
						urls[name] = n.serve(t, token)
					}
					if !strings.Contains(c.faults, "/"+name) {
						entries = append(entries, fmt.Sprintf(`{address: "%s/", token: %q}`, strings.ToUpper(urls[name]), token))
					}
				}
				for name, n := range nodes {
					n.addresses = []string{urls[name[:1]+"1"], urls[name[:1]+"2"]}
					if name[0] == 'a' && !c.forgotten {
						n.sent = []string{alertID}
					}
					if name[0] == 'b' && c.otherName {
						n.group = "FABRIKAM-MG"
					}
				}
				m := load(t, moobot(t, "CONNECTORS", "["+strings.Join(entries, ", ")+"]", "TICKET_KEY", `"ticket"`))
				info := `{"ticket": "INC1", "scom": {"managementGroup": "CONTOSO-MG"}, "MoogConnector": ` + fmt.Sprintf(c.connector, urls[c.sender]) + `}`
				stored := event(m, m.raise(alertID, info))
				m.runJob()
				a, b := len(nodes["a1"].took)+len(nodes["a2"].took), len(nodes["b1"].took)+len(nodes["b2"].took)
				if got := stored.info[key]; got != c.want || a != c.a || b != c.b {
					t.Errorf("it is %s, A has %d requests and B %d; want %s, %d and %d; log:\n%s", got, a, b, c.want, c.a, c.b, m.log.String())
				}
			})
		}
	}
}

func TestMoobotSendsATokenOnlyToItsAddress(t *testing.T) {
	stranger, plain, own, none := freeport.Reserve(t), freeport.Reserve(t), freeport.Reserve(t), freeport.Reserve(t)
	list := fmt.Sprintf(`["http://%s", {address: "http://%s", token: "own"}, {address: "http://%s", token: ""}]`, plain, own, none)
	m := load(t, moobot(t, "CONNECTORS", list, "TOKEN", `"common"`))
	m.close(m.raise(alertID, sentBy("http://"+stranger)))
	got := map[string]string{}
	for _, r := range m.posts {
		got[r.Host] = r.Header.Get("Authorization")
	}
	if want := map[string]string{stranger: "", plain: "Bearer common", own: "Bearer own", none: ""}; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMoobotWithoutListedNodesSendsItsTokenNowhere(t *testing.T) {
	m := load(t, moobot(t, "TOKEN", `"common"`))
	m.close(m.raise(alertID, sentBy((&counter{}).serve(t, ""))))
	if len(m.posts) != 1 {
		t.Fatalf("got %d posts, want 1", len(m.posts))
	}
	if got := m.posts[0].Header.Get("Authorization"); got != "" {
		t.Errorf("the address in the alert got %q", got)
	}
}

func TestMoobotDoesNotLetAStoppedConnectorHoldUpAnother(t *testing.T) {
	a, b := &counter{err: api.ErrNoLeader}, &counter{err: api.ErrNoLeader}
	m := load(t, moobot(t))
	for _, url := range []string{a.serve(t, ""), b.serve(t, "")} {
		for range 5 {
			m.close(m.raise(alertID, sentBy(url)))
		}
	}
	b.fail(nil)
	m.posts = nil
	m.runJob()
	if len(b.took) != 5 || len(m.posts) != 6 {
		t.Errorf("B has %d requests after %d posts, want all 5, and one post to A", len(b.took), len(m.posts))
	}
}

// The connector does not remember the alert, so the moobot asks all addresses. One form of each never answers.
func TestMoobotDoesNotWaitForTheOtherSchemeOfANode(t *testing.T) {
	node := &counter{}
	plain := node.serve(t, "")
	target, _ := url.Parse(plain)
	secure := httptest.NewTLSServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }, // no X-Forwarded-For: it stands in for the node's own HTTPS
	})
	defer secure.Close()
	for actual, other := range map[string]string{plain: "https://" + target.Host, secure.URL: "http://" + secure.Listener.Addr().String()} {
		for _, listed := range []string{fmt.Sprintf("[%q, %q]", other, actual), fmt.Sprintf("[%q]", actual)} {
			for _, info := range []string{sentBy(other), "{}"} {
				m := load(t, moobot(t, "CONNECTORS", listed))
				m.client = secure.Client()
				m.expect(m.close(m.raise(alertID, info)), "successful")
			}
		}
	}
	if len(node.took) != 8 {
		t.Errorf("the connector got %d requests, want 8", len(node.took))
	}
}

func TestMoobotAsksANodeLastThatHasNotResponded(t *testing.T) {
	off, node := "http://"+freeport.Reserve(t), &counter{sent: []string{alertID}}
	m := load(t, moobot(t, "CONNECTORS", fmt.Sprintf("[%q, %q]", off, node.serve(t, ""))))
	for i, want := range []int{2, 1, 1, 2} {
		m.posts = nil
		m.expect(m.closeIn(m.threads[0], m.raise(alertID, sentBy(off))), "successful")
		if len(m.posts) != want {
			t.Errorf("after %d minutes: got %d posts, want %d", 2*i, len(m.posts), want)
		}
		m.now = m.now.Add(2 * time.Minute)
	}
}

func TestMoobotDoesNotWaitForTheReplacedSenderOfAClearedAlert(t *testing.T) {
	m := load(t, moobot(t, "CONNECTORS", fmt.Sprintf("[%q]", (&counter{}).serve(t, ""))))
	for severity, want := range map[int]string{0: "successful", 4: "waiting"} {
		a := m.raise(alertID, `{"MoogConnector": {"ConnectorAddress": "http://`+freeport.Reserve(t)+`", "Node": "primary"}}`)
		a.fields["severity"] = severity
		m.expect(m.close(a), want)
	}
}
