package components

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

const dashboardFile = "../../deploy/grafana/dashboard.json"

// ruleTestFiles are promtool's tests, beside rig.RulesFile.
var ruleTestFiles = []string{"rules_test.yaml", "outage_test.yaml"}

// The alert itself says what is the matter and what to do, and each has a test. TestEachAlertHasItsSection looks at the manual.
func TestEveryAlertSaysWhatToDo(t *testing.T) {
	var tested []byte
	for _, name := range ruleTestFiles {
		text, err := os.ReadFile(filepath.Join(filepath.Dir(rig.RulesFile), name))
		if err != nil {
			t.Fatal(err)
		}
		tested = append(tested, text...)
	}
	const waits = `(?m)^        for: \d+[mh]$|\[\d+m:15s\]\) >= \d+`
	for _, r := range rig.AlertRules(t) {
		for _, part := range []string{waits, `(?m)^          severity: (critical|warning)$`, `summary: ".{20,120}"`, `description: ".{80,}"`} {
			if !regexp.MustCompile(part).MatchString(r.Text) {
				t.Errorf("%s has nothing like %s", r.Name, part)
			}
		}
		if !regexp.MustCompile(`alertname: ` + r.Name + `\n        exp_alerts:\n`).Match(tested) {
			t.Errorf("no test of promtool has %s fire", r.Name)
		}
	}
}

// expressions are all that the dashboard asks for, by panel, with its variables filled in for a short history.
func expressions(t *testing.T) map[string][]string {
	t.Helper()
	b, err := os.ReadFile(dashboardFile)
	if err != nil {
		t.Fatal(err)
	}
	var d struct {
		Annotations struct{ List []struct{ Name, Expr string } }
		Panels      []struct {
			Title   string
			Type    string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(b, &d); err != nil {
		t.Fatalf("%s: %v", dashboardFile, err)
	}
	fill := strings.NewReplacer("$job", "scomconnector", "$instance", ".*", "$__rate_interval", "10s", "$__range", "1m")
	all := map[string][]string{}
	for _, a := range d.Annotations.List {
		all[a.Name] = append(all[a.Name], fill.Replace(a.Expr))
	}
	for _, p := range d.Panels {
		if p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("the panel %q asks for nothing", p.Title)
		}
		for _, q := range p.Targets {
			all[p.Title] = append(all[p.Title], fill.Replace(q.Expr))
		}
	}
	if len(all) < 20 {
		t.Fatalf("only %d panels found: has the file's form changed?", len(all))
	}
	return all
}

// Grafana paints a tile without data in its first threshold's colour, unless null has a mapping.
func TestEveryTileIsRedWithoutData(t *testing.T) {
	type mapping struct {
		Type    string
		Options struct {
			Match  string
			Result struct{ Color string }
		}
	}
	var dashboard struct {
		Panels []struct {
			Title, Type string
			FieldConfig struct{ Defaults struct{ Mappings []mapping } }
		}
	}
	text, err := os.ReadFile(dashboardFile)
	must(t, err)
	must(t, json.Unmarshal(text, &dashboard))
	mapsNullToRed := func(m mapping) bool {
		return m.Type == "special" && m.Options.Match == "null" && m.Options.Result.Color == "red"
	}
	for _, p := range dashboard.Panels {
		if p.Type == "stat" && !slices.ContainsFunc(p.FieldConfig.Defaults.Mappings, mapsNullToRed) {
			t.Errorf("the tile %q is not red when no node answers", p.Title)
		}
	}
}

var ourSeries = regexp.MustCompile(`\bscomconnector_[a-z_]+`)

// What rules and panels ask for are series that a node promises, and every promised series is on the dashboard.
func TestRulesAndDashboardAskForWhatThereIs(t *testing.T) {
	shown := map[string]bool{}
	check := func(where, text string) {
		for _, name := range ourSeries.FindAllString(text, -1) {
			name = strings.TrimPrefix(name, "scomconnector_")
			base := name
			for _, suffix := range []string{"_bucket", "_sum", "_count"} {
				base = strings.TrimSuffix(base, suffix)
			}
			_, early := rig.InitialSeries[base]
			_, late := rig.ConfiguredSeries[base]
			_, etcd := rig.OptionalSeries[base]
			if !early && !late && !etcd {
				t.Errorf("%s asks for scomconnector_%s, which no node has", where, name)
			}
			shown[base] = true
		}
	}
	rules, err := os.ReadFile(rig.RulesFile)
	if err != nil {
		t.Fatal(err)
	}
	check("a rule", string(rules))
	clear(shown)
	for panel, exprs := range expressions(t) {
		for _, e := range exprs {
			check("the panel "+panel, e)
		}
	}
	for _, list := range []map[string]rig.Labels{rig.InitialSeries, rig.ConfiguredSeries, rig.OptionalSeries} {
		for name := range list {
			if !shown[name] {
				t.Errorf("the dashboard does not show scomconnector_%s", name)
			}
		}
	}
}

func TestPromtoolAcceptsTheRules(t *testing.T) {
	rig.Parallel(t)
	promtool, err := exec.LookPath("promtool")
	rig.Require(t, err == nil, "promtool")
	for _, args := range [][]string{{"check", "rules", "rules.yaml"}, append([]string{"test", "rules"}, ruleTestFiles...)} {
		cmd := exec.Command(promtool, args...)
		cmd.Dir = filepath.Dir(rig.RulesFile)
		if out, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("SUCCESS")) {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	if n := len(rig.AlertRules(t)); n == 0 {
		t.Error("no rules")
	}
}

// watcher is a real Prometheus that scrapes the nodes several times a second.
type watcher struct {
	t   *testing.T
	url string
}

// scraped starts a Prometheus for the plant's nodes, with our rules; none of them waits for minutes, since a test does not.
func scraped(p *rig.Testbed) *watcher {
	t := p.T.(*testing.T)
	t.Helper()
	program, err := exec.LookPath("prometheus")
	rig.Require(t, err == nil, "prometheus")
	hurry := strings.NewReplacer("outage[6m:15s]", "outage[6s:250ms]", "outage[5m1s]", "outage[2s]")
	rules := hurry.Replace(string(p.ReadFile(rig.RulesFile)))
	p.WriteFile(p.Path("rules.yaml"), regexp.MustCompile(`(?m)^        for: .*$`).ReplaceAllString(rules, "        for: 0s"))
	var targets []string
	for _, pr := range p.Procs {
		targets = append(targets, fmt.Sprintf("%q", strings.TrimPrefix(pr.URL, "http://")))
	}
	p.WriteFile(p.Path("prometheus.yml"), fmt.Sprintf(`
global: {scrape_interval: 250ms, scrape_timeout: 250ms, evaluation_interval: 250ms}
rule_files: [rules.yaml]
scrape_configs:
  - {job_name: scomconnector, scrape_timeout: 250ms, static_configs: [{targets: [%s]}]}
`, strings.Join(targets, ", ")))
	address := freeport.Reserve(t)
	cmd := exec.Command(program, "--config.file="+p.Path("prometheus.yml"), "--storage.tsdb.path="+p.Path("tsdb"), "--web.listen-address="+address,
		"--log.level=warn")
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	must(t, cmd.Start())
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if t.Failed() {
			t.Logf("prometheus:\n%s", out.String())
		}
	})
	return &watcher{t, "http://" + address}
}

// point is one element of an answer.
type point struct {
	Metric map[string]string
	Value  [2]any
}

// query is an instant query; ok is false as long as Prometheus does not answer.
func (q *watcher) query(expr string) (all []point, ok bool) {
	q.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, q.url+"/api/v1/query?query="+url.QueryEscape(expr), nil)
	if err != nil {
		q.t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, false
	}
	defer resp.Body.Close()
	var a struct {
		Status, Error string
		Data          struct {
			ResultType string
			Result     json.RawMessage
		}
	}
	if err := json.NewDecoder(resp.Body).Decode(&a); err != nil {
		return nil, false
	}
	if resp.StatusCode == http.StatusServiceUnavailable {
		return nil, false
	}
	if a.Status != "success" {
		q.t.Fatalf("%s: %s", expr, a.Error)
	}
	if err := json.Unmarshal(a.Data.Result, &all); err != nil {
		q.t.Fatalf("%s: %v in %s", expr, err, a.Data.Result)
	}
	return all, true
}

// firing are the names of the alerts that fire now.
func (q *watcher) firing() []string {
	all, _ := q.query(`ALERTS{alertstate="firing"}`)
	var names []string
	for _, s := range all {
		names = append(names, s.Metric["alertname"])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// silent are panels that have nothing to show as long as nothing of that kind has happened, or without an etcd or SyncBack.
var silent = []string{"Certificates expire in", "Failovers", "Usable endpoints", "Leader's lease left", "etcd database size", "Ended, but open in SCOM"}

// A real Prometheus scrapes two nodes and the witness: all are up, no series is missing, each panel of the dashboard shows
// something, and nothing fires. Then the LAM breaks, and a machine; the alerts say so, and stop when all is well again.
func TestPrometheusSeesWhatHappens_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{Nodes: 3, ClusterSettings: `"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.5, "UpperTimeoutBound": 1,`})
	for _, pr := range p.Procs {
		pr.Start()
	}
	rig.Await(t, "n1 leads", 30*time.Second, p.Procs[0].IsLeader)
	q := scraped(p)
	rig.Await(t, "three targets are up", 60*time.Second, func() bool { up, _ := q.query(`up == 1`); return len(up) == 3 })
	rig.Await(t, "the lag is 0 while nothing is sent, because a tile without a number is red", 30*time.Second, func() bool {
		lag, _ := q.query(expressions(t)["Lag, 95 %"][0])
		return len(lag) == 1 && lag[0].Value[1] == "0"
	})
	rig.RaiseTypical(p.Group, 20)
	p.AwaitAllDelivered(60 * time.Second)
	for _, list := range []map[string]rig.Labels{rig.InitialSeries, rig.ConfiguredSeries} {
		for name := range list {
			rig.Await(t, "a series scomconnector_"+name, 30*time.Second, func() bool {
				all, _ := q.query(`{__name__=~"scomconnector_` + name + `(_count)?"}`)
				return len(all) > 0
			})
		}
	}
	for panel, exprs := range expressions(t) {
		for _, e := range exprs {
			if slices.Contains(silent, panel) {
				q.query(e) // it must be understood
				continue
			}
			rig.Await(t, panel+" shows "+e, 30*time.Second, func() bool { all, _ := q.query(e); return len(all) > 0 })
		}
	}
	rig.Await(t, "nothing fires", 60*time.Second, func() bool { return len(q.firing()) == 0 })

	p.Receiver.SetFaults(publishertest.Faults{Status: 503})
	rig.RaiseTypical(p.Group, 1)
	rig.Await(t, "ScomconnectorNotDelivering fires", 60*time.Second, func() bool { return slices.Contains(q.firing(), "ScomconnectorNotDelivering") })
	p.Receiver.SetFaults(publishertest.Faults{})
	rig.Await(t, "it ends", 60*time.Second, func() bool { return !slices.Contains(q.firing(), "ScomconnectorNotDelivering") })

	p.Procs[2].Kill()
	rig.Await(t, "the witness is missed", 90*time.Second, func() bool {
		now := q.firing()
		return slices.Contains(now, "ScomconnectorDown") && slices.Contains(now, "ScomconnectorNoRedundancy") && !slices.Contains(now, "ScomconnectorNoLeader")
	})
	p.Procs[1].Kill()
	rig.Await(t, "ScomconnectorNoLeader fires", 90*time.Second, func() bool { return slices.Contains(q.firing(), "ScomconnectorNoLeader") })
	rig.Await(t, "the lack of a leader pages", 60*time.Second, func() bool { return slices.Contains(q.firing(), "ScomconnectorNotDelivering") })
}

func TestPromtoolAcceptsTheMetrics(t *testing.T) {
	promtool, err := exec.LookPath("promtool")
	rig.Require(t, err == nil, "promtool")
	p := rig.NewTestbed(t, rig.TestbedOptions{})
	p.Group.Populate(30, time.Hour)
	node := p.Procs[0]
	node.Start()
	p.AwaitAllDelivered(60 * time.Second)
	cmd := exec.Command(promtool, "check", "metrics")
	cmd.Stdin = strings.NewReader(node.Scrape().Text)
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("promtool check metrics: %v\n%s", err, out)
	}
}
