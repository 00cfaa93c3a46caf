package sdk_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
)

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

	c := w.newSessionAs("admin")
	code, text := c.do("GET", "data/agentStates", "")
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
	code, text = c.do("POST", "data/agentFailover", fmt.Sprintf(`{"ids": [%q]}`, a[3].ID))
	var failover map[string][]string
	if err := json.Unmarshal([]byte(text), &failover); err != nil || !slices.Equal(failover[a[3].ID], []string{"ms2.contoso.com"}) {
		t.Errorf("failover servers: %d %v: %s", code, err, text)
	}

	change := func(ids ...string) (int, string) {
		const request = `{"ids": ["%s"], "primary": "MS2.contoso.com", "failover": ["ms1.contoso.com"]}`
		return c.do("POST", "data/agentServers", fmt.Sprintf(request, strings.Join(ids, `", "`)))
	}
	if code, text := change(agents[3].ID, agents[4].ID); code != http.StatusOK {
		t.Fatalf("%d %s", code, text)
	}
	if now := w.service.Agents(); now[3].Primary != "ms2.contoso.com" || now[4].Primary != "ms2.contoso.com" || now[5].Primary != "ms1.contoso.com" {
		t.Errorf("got %+v", now[3:6])
	}
	if code, text := change("00000000-0000-0000-0000-00000000ffff"); code != http.StatusBadRequest || !strings.Contains(text, "no longer") {
		t.Errorf("an agent that is gone: %d %s", code, text)
	}
	if code, text := w.newSession().do("GET", "data/agentStates", ""); code != http.StatusForbidden {
		t.Errorf("an operator: %d %s", code, text)
	}
}
