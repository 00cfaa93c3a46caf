package components

import (
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// heard are the distinct notifications: "firing NAME SEVERITY", or "resolved ...".
func heard(o *rig.OnCallWebhook) (told []string) {
	for _, a := range o.Notified() {
		told = append(told, a.Status+" "+a.Labels["alertname"]+" "+a.Labels["severity"])
	}
	slices.Sort(told)
	return slices.Compact(told)
}

func firingAt(address string) (names []string, all []publishertest.PromAlert) {
	all, _ = rig.FiringAlerts(address)
	for _, a := range all {
		names = append(names, a.Labels["alertname"]+" "+a.Labels["severity"])
	}
	slices.Sort(names)
	return names, all
}

func TestTheManualsEntryWorksWithARealAlertmanager(t *testing.T) {
	program, err := exec.LookPath("prometheus-alertmanager")
	rig.Require(t, err == nil, "prometheus-alertmanager")
	rig.Parallel(t)
	address, person := freeport.Reserve(t), &rig.OnCallWebhook{}
	pager := httptest.NewServer(person)
	defer pager.Close()
	entry := strings.Replace(rig.DestinationEntry(t, "alertmanager"), "localhost:9093", address, 1)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: `"LowerTimeoutBound": 1, "UpperTimeoutBound": 2, "Destinations": [` + entry + "],"})
	node, am := p.Procs[0], &rig.Process{Testbed: p, ID: "alertmanager", Dir: p.Path("alertmanager")}
	must(t, os.Mkdir(am.Dir, 0o700))
	p.Procs = append(p.Procs, am)
	p.WriteFile(filepath.Join(am.Dir, "config.yml"), fmt.Sprintf(`global: {resolve_timeout: 1s}
route: {receiver: pager, group_by: [alertname], group_wait: 10ms, group_interval: 200ms}
receivers: [{name: pager, webhook_configs: [{url: %q}]}]
`, pager.URL))
	start := func() {
		am.StartCommand(exec.Command(program, "--config.file", filepath.Join(am.Dir, "config.yml"), "--storage.path", am.Dir,
			"--web.listen-address", address, "--cluster.listen-address="))
	}
	fire := func(want ...string) {
		t.Helper()
		rig.Await(t, fmt.Sprintf("%q are firing", want), 20*time.Second, func() bool { got, _ := firingAt(address); return slices.Equal(got, want) })
	}
	hears := func(want ...string) {
		t.Helper()
		defer func() { t.Logf("the person on call has heard %q", heard(person)) }()
		rig.Await(t, fmt.Sprintf("a person hears %q", want), 20*time.Second, func() bool { return slices.Equal(heard(person), want) })
	}
	raise := func(name string) string {
		return p.Group.Raise(scomtest.Alert{Name: name, Description: "<b>Grüße</b>", Severity: scomtest.Warning, PrincipalName: "db1.contoso.com"})
	}

	start()
	a, b := raise("a"), raise("b")
	p.Group.Update(a, "System", func(a *scomtest.Alert) { a.TimeAdded = a.TimeAdded.Add(-time.Hour) })
	began := time.Now().Add(-time.Minute)
	node.Start()
	hears("firing a warning", "firing b warning")
	if _, all := firingAt(address); all[0].Labels["instance"] != "db1.contoso.com" || all[0].Annotations["description"] != "<b>Grüße</b>" ||
		!strings.HasSuffix(all[0].GeneratorURL, all[0].Labels["scom_alert_id"]) || time.Until(all[0].EndsAt) < 23*time.Hour {
		t.Errorf("Alertmanager shows %+v", all[0])
	}
	if _, out := rig.RunProgram(t, nil, "doctor", "--node", filepath.Join(node.Dir, "node.json")); !strings.Contains(out, "it accepts requests") {
		t.Errorf("doctor does not confirm the destination:\n%s", out)
	}

	starts := func() map[string]time.Time {
		byID := map[string]time.Time{}
		_, all := firingAt(address)
		for _, a := range all {
			byID[a.Labels["scom_alert_id"]] = a.StartsAt
		}
		return byID
	}
	first := starts()
	if first[a].Before(began) {
		t.Errorf("an old alert starts at %v, so it skips group_wait", first[a])
	}

	node.Kill()
	p.Group.Repeat(b)
	p.Group.Update(a, "System", func(a *scomtest.Alert) { a.Severity = scomtest.Error })
	node.Start()
	fire("a critical", "b warning")
	hears("firing a critical", "firing a warning", "firing b warning", "resolved a warning")
	if got := starts()[b]; got.After(first[b]) {
		t.Errorf("a repeat has moved the start from %v to %v", first[b], got)
	}

	am.Kill()
	p.Group.SetState(b, scomtest.Closed, "System")
	rig.Await(t, "the status shows the outage", 20*time.Second, func() bool {
		s, err := node.Status()
		return err == nil && slices.ContainsFunc(s.LAMs, func(l v1.LAM) bool { return l.Name == "am" && l.State == "failing" }) && s.Verdict.Level != v1.OK
	})
	start()
	fire("a critical")
	p.Group.SetState(a, scomtest.Closed, "System")
	fire()
	rig.Await(t, "a person hears of the end", 20*time.Second, func() bool { return slices.Contains(heard(person), "resolved a critical") })
}
