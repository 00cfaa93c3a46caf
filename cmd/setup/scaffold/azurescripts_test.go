package scaffold

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/scaffold/aztest"
	"scomconnector/test/testmain"
)

// site is a tenant, a shell in which az is logged in to it, and the folder of a node that sends there.
type site struct {
	t         *testing.T
	bin, node string
}

func newSite(t *testing.T) *site {
	t.Helper()
	t.Parallel()
	if _, err := exec.LookPath("bash"); err != nil {
		if os.Getenv("SCOMCONNECTOR_REAL") == "1" {
			t.Fatal(err)
		}
		t.Skip("there is no bash")
	}
	s := &site{t, t.TempDir(), t.TempDir()}
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", s.bin, "./testdata/az").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	must(s.t, (&aztest.Tenant{Resources: map[string]object{}}).Save(filepath.Join(s.bin, "tenant")))
	return s
}

func (s *site) tenant() *aztest.Tenant {
	t, err := aztest.Load(filepath.Join(s.bin, "tenant"))
	must(s.t, err)
	return t
}

func (s *site) change(do func(*aztest.Tenant)) {
	t := s.tenant()
	do(t)
	must(s.t, t.Save(filepath.Join(s.bin, "tenant")))
}

func workspaceIn(group, name string) string {
	return "/subscriptions/11-22/resourceGroups/" + group + "/providers/Microsoft.OperationalInsights/workspaces/" + name
}

// scripts runs init --azure.
func (s *site) scripts(workspace string) (dir string) {
	dir = s.t.TempDir()
	must(s.t, Azure{Workspace: workspace, Location: "westeurope", Out: dir}.WriteFiles(io.Discard))
	return filepath.Join(dir, "azure")
}

// released is scripts with the setup.sh of release 8674215, which has the same names for every workspace.
func (s *site) released(workspace string) (dir string) {
	dir = s.scripts(workspace)
	group, _, _ := strings.Cut(workspace, "/providers/")
	text := bytes.NewBufferString("export MSYS_NO_PATHCONV=1\n") // that release lacks it, and Git's bash would turn the ids into paths
	must(s.t, template.Must(template.ParseFiles("testdata/azure-setup-8674215.sh.tmpl")).Execute(text, map[string]string{
		"Workspace": workspace, "Rule": group + "/providers/Microsoft.Insights/dataCollectionRules/scom-alerts",
		"Table": azureTable, "Stream": azureStream, "EventTable": azureEventTable, "EventStream": azureEventStream,
	}))
	must(s.t, os.WriteFile(filepath.Join(dir, "setup.sh"), text.Bytes(), 0o600))
	return dir
}

// run runs a script and answers its question. Its pauses take no time; a script that never stops pausing ends with code 99.
func (s *site) run(dir, script, answer string) (out string, code int) {
	path := filepath.ToSlash(filepath.Join(dir, script))
	cmd := exec.CommandContext(s.t.Context(), "bash", "-c", `sleep() { [ $((++pauses)) -lt 100 ] || exit 99; }; pauses=0; . "$0"`, path)
	cmd.Env = append(os.Environ(), "PATH="+s.bin+string(os.PathListSeparator)+os.Getenv("PATH"), "AZ_TENANT="+filepath.Join(s.bin, "tenant"))
	cmd.Stdin = strings.NewReader(answer + "\n")
	text, _ := cmd.CombinedOutput()
	return string(text), cmd.ProcessState.ExitCode()
}

// setUp runs setup.sh, copies the secret to the node, and returns the entry that it printed.
func (s *site) setUp(dir string) printedEntry {
	s.t.Helper()
	out, code := s.run(dir, "setup.sh", "")
	secrets, _ := filepath.Glob(filepath.Join(dir, "azure-secret*"))
	if code != 0 || len(secrets) != 1 {
		s.t.Fatalf("exit code %d, secrets %q:\n%s", code, secrets, out)
	}
	must(s.t, os.Rename(secrets[0], filepath.Join(s.node, filepath.Base(secrets[0]))))
	_, entry, _ := strings.Cut(out, `{"Name": "azure"`)
	entry, _, _ = strings.Cut(entry, "},")
	text := `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}], "Destinations": [{"Name": "azure"` + entry + "}]}"
	_, faults := settings.ParseCluster("f", []byte(text), settings.Options{Dir: s.node})
	if len(faults) > 0 {
		s.t.Fatalf("%v\n%s", faults, out)
	}
	var printed struct{ Destinations []printedEntry }
	must(s.t, json.Unmarshal([]byte(text), &printed))
	return printed.Destinations[0]
}

// printedEntry has the keys of the entry that setup.sh prints.
type printedEntry struct {
	ClientID, RuleID string
	ClientSecret     string // a reference
}

func (s *site) remove(dir string) (out string) {
	s.t.Helper()
	out, code := s.run(dir, "remove.sh", "y")
	if code != 0 {
		s.t.Fatalf("exit code %d:\n%s", code, out)
	}
	return out
}

// delivers demands that a node with this entry may log on and send, and that its rows reach the table of the workspace.
func (s *site) delivers(d printedEntry, workspace string) {
	s.t.Helper()
	t := s.tenant()
	reference, err := settings.ParseSecret(d.ClientSecret, s.node)
	must(s.t, err)
	secret, err := reference.Resolve()
	must(s.t, err)
	i := slices.IndexFunc(t.Apps, func(a aztest.Application) bool { return a.AppID == d.ClientID && slices.Contains(a.Secrets, secret) })
	if i < 0 {
		s.t.Fatalf("the entry for %s cannot log on", workspace)
	}
	for _, r := range t.Roles {
		if rule := t.Resources[r.Scope]; r.Principal == t.Apps[i].Principal && rule != nil && rule["properties"].(object)["immutableId"] == d.RuleID {
			if to := aztest.WorkspaceOf(rule); to != strings.ToLower(workspace) || t.Resources[to+"/tables/scomalerts_cl"] == nil {
				s.t.Fatalf("the rows for %s go to %s, or its table is missing", workspace, to)
			}
			return
		}
	}
	s.t.Fatalf("the entry for %s has no rule, or no role on it", workspace)
}

func (s *site) holds(resources, apps, roles int) {
	s.t.Helper()
	if t := s.tenant(); len(t.Resources) != resources || len(t.Apps) != apps || len(t.Roles) != roles {
		s.t.Fatalf("got %d tables and rules, %d applications and %d roles; want %d, %d and %d", len(t.Resources), len(t.Apps), len(t.Roles), resources, apps, roles)
	}
}

func TestEachWorkspaceHasItsOwnRuleAndApplication(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newSite(t)
	long := strings.Repeat("contoso-monitor-", 3)
	all := []string{workspaceIn("a", long+"1"), workspaceIn("a", long+"10"), workspaceIn("b", long+"1")}
	var entries []printedEntry
	for _, w := range all {
		entries = append(entries, s.setUp(s.scripts(w)))
	}
	s.setUp(s.scripts(strings.ToUpper(all[0]))) // renews the secret
	s.holds(9, 3, 3)
	for i, w := range all {
		s.delivers(entries[i], w)
	}
	first := s.scripts(all[0])
	if _, code := s.run(first, "remove.sh", "n"); code != 1 {
		t.Errorf("without a yes: exit code %d", code)
	}
	s.holds(9, 3, 3)
	s.remove(first)
	s.remove(first) // may be repeated
	s.holds(6, 2, 2)
	s.delivers(entries[1], all[1])
	s.delivers(entries[2], all[2])
}

func TestASiteWithTheOldNamesKeepsThem(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newSite(t)
	production, other, trial := workspaceIn("a", "production"), workspaceIn("b", "other"), workspaceIn("a", "trial")
	entry, otherEntry := s.setUp(s.released(production)), s.setUp(s.released(other))
	stranger := aztest.Application{AppID: "stranger", Name: "scomconnector", Principal: "its principal"}
	s.change(func(t *aztest.Tenant) {
		t.Apps[0].Secrets = nil // they have expired
		t.Apps = slices.Insert(t.Apps, 0, stranger)
	})
	s.setUp(s.scripts(strings.ToLower(production)))
	s.holds(6, 2, 2)
	s.delivers(entry, production)

	s.delivers(s.setUp(s.scripts(trial)), trial)
	s.delivers(entry, production)
	s.remove(s.scripts(trial))
	s.delivers(entry, production)

	if out := s.remove(s.scripts(production)); !strings.Contains(out, "az ad app delete --id "+entry.ClientID) {
		t.Errorf("it does not say how to delete the shared application:\n%s", out)
	}
	s.holds(3, 2, 1)
	s.delivers(otherEntry, other)
	if got := s.tenant().Apps[0]; got.AppID != stranger.AppID || len(got.Secrets) > 0 {
		t.Errorf("another application of the same name became %+v", got)
	}
}

func TestARuleThatWasTurnedToAnotherWorkspaceIsLeftAlone(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newSite(t)
	first, second := workspaceIn("a", "first"), workspaceIn("a", "second")
	dir := s.scripts(first)
	entry := s.setUp(dir)
	s.setUp(s.scripts(second))
	s.change(func(t *aztest.Tenant) {
		to := t.Resources[t.Roles[0].Scope]["properties"].(object)["destinations"].(object)
		to["logAnalytics"] = []object{{"workspaceResourceId": second}}
	})
	if out, code := s.run(dir, "setup.sh", ""); code != 1 || !strings.Contains(out, second) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	s.remove(dir)
	s.delivers(entry, second)
}

// A question that fails must not count as "there is none": the site would get a second application, and a secret that its entry cannot use.
func TestTheScriptsStopAtAnError(t *testing.T) {
	s := newSite(t)
	s.setUp(s.released(workspace))
	dir := s.scripts(workspace)
	for _, call := range []string{"workspaceResourceId", "role assignment list", "ad app list", "ad sp list"} {
		s.change(func(t *aztest.Tenant) { t.Fails = call })
		for _, script := range []string{"setup.sh", "remove.sh"} {
			if out, code := s.run(dir, script, "y"); code == 0 || !strings.Contains(out, "Service Unavailable") {
				t.Errorf("%s, when %s fails: exit code %d:\n%s", script, call, code, out)
			}
			s.holds(3, 1, 1)
		}
	}
}

func TestSetupGivesUpOnATableThatIsNeverReady(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newSite(t)
	s.change(func(t *aztest.Tenant) { t.Stuck = true })
	if out, code := s.run(s.scripts(workspace), "setup.sh", ""); code != 1 || !strings.Contains(out, "InProgress") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}

func TestARenewalChangesOnlyTheSecret(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newSite(t)
	dir := s.scripts(workspace)
	s.setUp(dir)
	s.change(func(t *aztest.Tenant) {
		for _, r := range t.Resources {
			r["properties"].(object)["retentionInDays"] = 730
		}
	})
	if out, code := s.run(dir, "setup.sh", ""); code != 0 || !strings.Contains(out, "scomconnector secret set") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	s.change(func(t *aztest.Tenant) { t.Fails = "get --url " + workspace + "/tables/" })
	if out, code := s.run(dir, "setup.sh", ""); code != 1 {
		t.Errorf("when a table cannot be read: exit code %d:\n%s", code, out)
	}
	for id, r := range s.tenant().Resources {
		if r["properties"].(object)["retentionInDays"] == nil {
			t.Errorf("%s was replaced", id)
		}
	}
}
