package sdk_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
)

// caller speaks to the gateway without the client's rules.
type caller struct {
	testing.TB
	http.Client
	url string
}

func (w *world) logOn(user string) *caller {
	w.t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		w.t.Fatal(err)
	}
	c := &caller{w.t, http.Client{Jar: jar}, w.server.URL + "/OperationsManager/"}
	if code, text := c.post("authenticate", base64.StdEncoding.EncodeToString([]byte(`(Network):CONTOSO\`+user+":"+password))); code != http.StatusOK {
		w.t.Fatalf("log-on: %d %s", code, text)
	}
	return c
}

func (c *caller) post(path string, body any) (int, string) {
	c.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		c.Fatal(err)
	}
	return c.done(c.Post(c.url+path, "application/json", bytes.NewReader(text)))
}

func (c *caller) done(res *http.Response, err error) (int, string) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		c.Fatal(err)
	}
	return res.StatusCode, string(text)
}

func TestAgentsAreListedAndGetOtherServers(t *testing.T) {
	w := newWorld(t, options{scom: scomtest.Options{Accounts: []scomtest.Account{
		{User: `CONTOSO\admin`, Password: password, Role: "Administrator"}, {User: `CONTOSO\svc`, Password: password, Role: "Operator"},
	}}})
	agents := make([]sdktest.Agent, 30)
	for i := range agents {
		agents[i] = sdktest.Agent{ID: fmt.Sprintf("00000000-0000-0000-0000-%012d", i+1), Name: fmt.Sprintf("srv%d.contoso.com", i), Primary: "ms1.contoso.com", Failover: []string{"ms2.contoso.com"}, Health: "Success"}
	}
	agents[0].Silent, agents[1].AssignedByAD, agents[2].Manual = true, true, true
	w.service.SetAgents([]sdktest.Server{{Name: "ms1.contoso.com"}, {Name: "ms2.contoso.com"}, {Name: "gw1.contoso.com", Gateway: true}}, agents)

	c := w.logOn("admin")
	code, text := c.done(c.Get(c.url + "data/agentStates"))
	var list struct {
		Servers []struct {
			Name      string
			IsGateway bool
		}
		Agents []struct {
			ID, Name, Primary, Health       string
			Silent, Manual, ActiveDirectory bool
		}
	}
	if err := json.Unmarshal([]byte(text), &list); err != nil || code != http.StatusOK || len(list.Servers) != 3 || len(list.Agents) != 30 {
		t.Fatalf("%d %v: %s", code, err, text)
	}
	a := list.Agents
	if !list.Servers[2].IsGateway || !a[0].Silent || a[1].Silent || !a[1].ActiveDirectory || !a[2].Manual || a[3].Primary != "ms1.contoso.com" {
		t.Errorf("got %s", text)
	}
	code, text = c.post("data/agentFailover", map[string]any{"ids": []string{a[3].ID}})
	var failover map[string][]string
	if err := json.Unmarshal([]byte(text), &failover); err != nil || !slices.Equal(failover[a[3].ID], []string{"ms2.contoso.com"}) {
		t.Errorf("failover servers: %d %v: %s", code, err, text)
	}

	change := map[string]any{"ids": []string{agents[3].ID, agents[4].ID}, "primary": "MS2.contoso.com", "failover": []string{"ms1.contoso.com"}}
	if code, text := c.post("data/agentServers", change); code != http.StatusOK {
		t.Fatalf("%d %s", code, text)
	}
	if now := w.service.Agents(); now[3].Primary != "ms2.contoso.com" || now[4].Primary != "ms2.contoso.com" || now[5].Primary != "ms1.contoso.com" {
		t.Errorf("got %+v", now[3:6])
	}
	change["ids"] = []string{"00000000-0000-0000-0000-00000000ffff"}
	if code, text := c.post("data/agentServers", change); code != http.StatusBadRequest || !strings.Contains(text, "no longer") {
		t.Errorf("an agent that is gone: %d %s", code, text)
	}
	operator := w.logOn("svc")
	if code, text := operator.done(operator.Get(operator.url + "data/agentStates")); code != http.StatusForbidden {
		t.Errorf("an operator: %d %s", code, text)
	}
}
