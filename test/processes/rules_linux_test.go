package processes

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

func TestTheRecipesWithRulesWork_Slow(t *testing.T) {
	t.Parallel()
	t.Run("REST", func(t *testing.T) {
		rig.ParallelLong(t)
		runRuleRecipes(t, func(*rig.Testbed) {})
	})
	t.Run("SDK", func(t *testing.T) {
		rig.ParallelLong(t)
		built := sdktest.Build(t)
		runRuleRecipes(t, func(p *rig.Testbed) {
			p.UseSDK(built, `{"ScomAddressHost": "`+sdktest.Serve(t, p.Group).Host+`", "Api": "sdk", `+rig.SCOMAccountSettings+`}`, 0)
		})
	})
}

// runRuleRecipes changes nothing in the manual's entries but the addresses.
func runRuleRecipes(t *testing.T, connect func(*rig.Testbed)) {
	serve := func(l *publishertest.Receiver) string {
		ln := rig.Listen(t)
		l.Serve(ln)
		t.Cleanup(l.Close)
		return "http://" + ln.Addr().String()
	}
	dba, ops := publishertest.NewSlack(), publishertest.NewSlack()
	tickets := publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: func(r *http.Request) bool { return r.Header.Get("x-sn-apikey") != "" }})
	usesNoRule := func(block string) bool {
		return !strings.Contains(block, "managementPack") && !strings.Contains(block, "knowledge")
	}
	entries := strings.Join(slices.DeleteFunc(rig.ReadManualPage(t, "docs/noise.md").Blocks, usesNoRule), "")
	toDBA, toOps := serve(dba.Receiver), serve(ops.Receiver)
	entries = strings.NewReplacer(`"dba",`, `"dba", "Url": "`+toDBA+`",`, `"ops",`, `"ops", "Url": "`+toOps+`",`,
		"]\n\"Destinations\": [", "", "https://INSTANCE.service-now.com", serve(tickets.Receiver)).Replace(entries)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: entries + ","})
	node := p.Procs[0]
	rig.WriteSecret(t, node.Dir, "dba-address", toDBA+publishertest.SlackPath)
	rig.WriteSecret(t, node.Dir, "ops-address", toOps+publishertest.SlackPath)
	rig.WriteSecret(t, node.Dir, "servicenow-key", "simulated-now-key")
	connect(p)
	node.Start()
	rig.Await(t, "the first reads are done", time.Minute, func() bool {
		s, err := node.Status()
		return err == nil && len(s.Pipelines) > 0 && !slices.ContainsFunc(s.Pipelines, func(p v1.Pipeline) bool { return p.Cursor.IsZero() })
	})

	article := scomtest.Article{Sections: []scomtest.Section{{Title: "Resolution", Text: "Back up the log if free space < 10% & falling."}}}
	for _, rule := range []scomtest.Rule{
		{Name: "LogFull", Pack: "Microsoft.SQLServer.Windows.Monitoring", Target: "Database", Monitor: true, Articles: []scomtest.Article{article}},
		{Name: "PoolDown", Pack: "Contoso.Web", Target: "Pool"},
	} {
		p.Group.SetRule(rule)
		p.Group.Raise(rule.Alert(scomtest.Alert{Name: rule.Name, Description: "It failed.", Severity: scomtest.Error, PrincipalName: "db1.contoso.com"}))
	}
	rig.Await(t, "all have their alerts", time.Minute, func() bool {
		return len(dba.Messages()) > 0 && len(ops.Messages()) > 0 && len(tickets.Alerts()) == 2
	})
	want := map[string]string{"PoolDown": "PoolDown: It failed.", "LogFull": "LogFull: It failed.\n\nResolution\n" + article.Sections[0].Text}
	for _, a := range tickets.Alerts() {
		if got, want := a.Fields["description"], want[a.Fields["metric_name"]]; got != want {
			t.Errorf("the ticket has %q, want %q", got, want)
		}
	}
	node.Kill() // so that simulate reads SCOM itself
	out := p.RunCommand("simulate", "--json", "--node", filepath.Join(node.Dir, "node.json"))
	if got := strings.Count(strings.ReplaceAll(out, " ", ""), `"sentThen":1,`); got != 2 {
		t.Errorf("simulate: got %s, want one alert for each team", out)
	}
	if forDBA, forOps := fmt.Sprint(dba.Messages()), fmt.Sprint(ops.Messages()); strings.Contains(forDBA, "PoolDown") || strings.Contains(forOps, "LogFull") {
		t.Errorf("dba got %s, and ops got %s", forDBA, forOps)
	}
}
