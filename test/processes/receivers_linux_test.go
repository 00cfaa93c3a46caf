package processes

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// Three nodes of the last release send to a LAM, a pager and the real Alertmanager. They are upgraded one by one, and then the leader is
// killed. Errors are raised, repeated and closed just before each node stops, and close requests wait for SCOM across both changes.
func TestThreeReceiversAgreeWithSCOMThroughAnUpgradeAndAFailover_Slow(t *testing.T) {
	rig.ParallelLong(t)
	pager, am := rig.NewPager(t), newAlertmanager(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{
		Nodes:           3,
		ClusterSettings: rig.FastSettings + `"Failback": "manual", "Destinations": [` + pager.EntryWithoutReminders() + "," + am.entry + "],",
	})
	am.start(p)
	older := rig.ReleasedProgram(t, rig.LastRelease)
	newer, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	for _, pr := range p.Procs {
		pr.Executable = older
	}
	s := &pagedSite{Testbed: p, pager: pager, am: am}
	s.begin()

	closes := s.closesWait()
	for range p.Procs {
		next := upgradeCheck(p, newer)
		s.change()
		replaceProgram(p, next, newer)
	}
	if next := upgradeCheck(p, newer); next != "" {
		t.Fatalf("%s is still to be upgraded", next)
	}
	closesDone(p, closes)
	s.agree()
	s.pagedOnce(0)
	if twice := p.Receiver.Counts().Duplicates; twice > 0 {
		t.Errorf("%d events came twice to the LAM during the upgrade", twice)
	}

	closes = s.closesWait()
	leader := p.AwaitAssembled()
	s.change()
	s.awaitPage(s.open[len(s.open)-2]) // the kill comes while the pager is being sent to
	leader.Kill()
	s.change()
	next := p.AwaitNewLeader(leader)
	p.AwaitDeliveriesBy(next)
	closesDone(p, closes)
	leader.Start()
	p.AwaitFollower(leader, next)
	p.StopFlow()
	s.agree()

	s.closeAll()
	s.pagedOnce(1) // the request whose response the killed leader did not record
	p.StopFlowAndVerify(rig.BatchSize)
	am.awaitOpen(p)
}

// pagedSite is a plant whose errors page somebody. Its steady flow is of warnings, which do not.
type pagedSite struct {
	*rig.Testbed
	pager *rig.Pager
	am    *alertmanager // nil: the site has none
	open  []string      // errors that nobody has asked to close, oldest first
}

// begin starts the nodes, and leaves three incidents open.
func (s *pagedSite) begin() {
	s.T.Helper()
	leader := s.StartWithFlow()
	rig.Await(s.T, "every destination has had its first read", time.Minute, func() bool { // a pager skips the alerts before that
		status, err := leader.Status()
		return err == nil && len(status.Pipelines) > 1 && !slices.ContainsFunc(status.Pipelines, func(p v1.Pipeline) bool { return !p.LagKnown })
	})
	s.raise(3)
	s.awaitPage(s.open...)
}

func (s *pagedSite) raise(n int) {
	for range n {
		s.open = append(s.open, s.Group.Raise(rig.NewAlert("page")))
	}
}

// change closes the oldest error in SCOM, repeats the others, and raises two.
func (s *pagedSite) change() {
	s.T.Helper()
	s.awaitPage(s.open[0]) // an alert that ends before it was sent need not page
	s.Group.SetState(s.open[0], scomtest.Closed, "operator")
	s.open = s.open[1:]
	for _, id := range s.open {
		s.Group.Repeat(id)
	}
	s.raise(2)
}

func (s *pagedSite) closesWait() []string {
	s.T.Helper()
	ids := closesWait(s.Testbed, len(s.Procs))
	s.awaitPage(ids...)
	return ids
}

// closeAll closes the remaining errors by requests to each node in turn.
func (s *pagedSite) closeAll() {
	s.T.Helper()
	for i, id := range s.open {
		rig.Await(s.T, "the close request is accepted", time.Minute, func() bool { // the Primary may be failing back
			code, _ := s.Procs[i%len(s.Procs)].Post("/event_post/", map[string]string{"id": id, "detail": "Closed"})
			return code == http.StatusOK
		})
	}
	rig.Await(s.T, "SCOM has closed them", time.Minute, func() bool {
		return !slices.ContainsFunc(s.open, func(id string) bool { a, _ := s.Group.Get(id); return a.ResolutionState != scomtest.Closed })
	})
	s.open = nil
	s.agree()
}

func (s *pagedSite) awaitPage(ids ...string) {
	s.T.Helper()
	for _, id := range ids {
		id = strings.ToLower(id)
		rig.Await(s.T, id+" pages", time.Minute, func() bool { return len(s.pager.Triggers()[id]) > 0 && (s.am == nil || len(s.am.told(id)) > 0) })
	}
}

// agree waits until each error has had one incident, which is in the state that SCOM shows.
func (s *pagedSite) agree() {
	s.T.Helper()
	var differences []string
	defer func() {
		if len(differences) > 0 {
			s.T.Logf("%d differences, such as:\n%s", len(differences), strings.Join(differences[:min(10, len(differences))], "\n"))
		}
	}()
	rig.Await(s.T, "the receivers agree with SCOM", time.Minute, func() bool {
		differences = s.differences()
		return len(differences) == 0
	})
}

func (s *pagedSite) differences() (all []string) {
	incidents := s.pager.Statuses()
	for _, a := range s.Group.Snapshot() {
		if a.Severity != scomtest.Error {
			continue
		}
		id, incident, told := strings.ToLower(a.ID), []string{"triggered"}, []string{"firing"}
		if a.ResolutionState == scomtest.Closed {
			incident, told = []string{"resolved"}, []string{"firing", "resolved"}
		}
		if e, has := s.Receiver.Latest(id); !has || e.ResolutionState != a.ResolutionState {
			all = append(all, fmt.Sprintf("%s: the LAM has it (%v) in the state %d, want %d", id, has, e.ResolutionState, a.ResolutionState))
		}
		if !slices.Equal(incidents[id], incident) {
			all = append(all, fmt.Sprintf("%s: its incidents are %v, want %v", id, incidents[id], incident))
		}
		if s.am != nil && !slices.Equal(s.am.told(id), told) {
			all = append(all, fmt.Sprintf("%s: Alertmanager has told %v, want %v", id, s.am.told(id), told))
		}
	}
	return all
}

// pagedOnce checks that so many triggers at most have come again. PagerDuty merges those, unless somebody has resolved the incident.
func (s *pagedSite) pagedOnce(repeats int) {
	s.T.Helper()
	triggers, again := s.pager.Triggers(), 0
	for _, times := range triggers {
		again += len(times) - 1
	}
	s.T.Logf("%d alerts have paged, %d triggers came again", len(triggers), again)
	if again > repeats {
		s.T.Errorf("%d triggers came again, want at most %d: %v", again, repeats, triggers)
	}
}

// alertmanager is the real one, and the person whom it notifies of critical alerts.
type alertmanager struct {
	program, address string
	entry            string // of Destinations
	person           rig.OnCallWebhook
}

func newAlertmanager(t *testing.T) *alertmanager {
	program, err := exec.LookPath("prometheus-alertmanager")
	rig.Require(t, err == nil, "prometheus-alertmanager")
	am := &alertmanager{program: program, address: freeport.Reserve(t)}
	am.entry = strings.Replace(rig.DestinationEntry(t, "alertmanager"), "localhost:9093", am.address, 1)
	return am
}

func (am *alertmanager) start(p *rig.Testbed) {
	p.T.Helper()
	person := httptest.NewServer(&am.person)
	p.T.Cleanup(person.Close)
	pr := &rig.Process{Testbed: p, ID: "alertmanager", Dir: p.T.TempDir()} // not in Procs, which are the voters
	p.T.Cleanup(pr.Kill)
	config := filepath.Join(pr.Dir, "config.yml")
	p.WriteFile(config, fmt.Sprintf(`route:
  receiver: nobody
  routes: [{receiver: person, matchers: ['severity="critical"'], group_by: [scom_alert_id], group_wait: 10ms, group_interval: 200ms}]
receivers: [{name: nobody}, {name: person, webhook_configs: [{url: %q}]}]
`, person.URL))
	pr.StartCommand(exec.Command(am.program, "--config.file", config, "--storage.path", pr.Dir, "--web.listen-address", am.address, "--cluster.listen-address="))
	rig.Await(p.T, "Alertmanager answers", time.Minute, func() bool { _, ok := am.firing(); return ok })
}

// told are the statuses of an alert's notifications.
func (am *alertmanager) told(id string) (statuses []string) {
	for _, a := range am.person.Notified() {
		if strings.EqualFold(a.Labels["scom_alert_id"], id) {
			statuses = append(statuses, a.Status)
		}
	}
	return statuses
}

// firing are the sorted ids of SCOM's alerts that fire, warnings included.
func (am *alertmanager) firing() (ids []string, ok bool) {
	all, ok := rig.FiringAlerts(am.address)
	for _, a := range all {
		if a.Labels["alertname"] != "scomconnector" {
			ids = append(ids, strings.ToLower(a.Labels["scom_alert_id"]))
		}
	}
	slices.Sort(ids)
	return ids, ok
}

// awaitOpen waits until exactly the alerts fire that are open in SCOM.
func (am *alertmanager) awaitOpen(p *rig.Testbed) {
	p.T.Helper()
	var open []string
	for _, a := range p.Group.Snapshot() {
		if a.ResolutionState != scomtest.Closed {
			open = append(open, strings.ToLower(a.ID))
		}
	}
	slices.Sort(open)
	rig.Await(p.T, fmt.Sprintf("only the %d open alerts fire", len(open)), time.Minute, func() bool {
		ids, ok := am.firing()
		return ok && slices.Equal(ids, open)
	})
}
