package convergence

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	cause "scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// The test knows each alert's server as its PrincipalName. SCOM's row may name the server only as these forms do.
type form int

const (
	ofAgent    form = iota
	ofWatcher       // a dead server
	ofInstance      // of SQL Server
)

// instance has so few letters that no guess from its spelling finds the server.
const instance = ".HR"

// instanceObject is the object of an ofInstance alert, as its title shows it.
const instanceObject = "Orders (HR)"

// groupComputers do not change with regroup: the connector reads them less often than a history lasts.
var groupComputers = map[string][]string{databases: {db1}, backends: {db1, app2}, webServers: {web3}}

// formOf gives half of the drawn alerts another form, at a site that has such alerts.
func (s *site) formOf(row scomtest.Alert) form {
	if !s.allForms || row.RepeatCount == selectedByAll.RepeatCount {
		return ofAgent
	}
	return [...]form{ofAgent, ofWatcher, ofAgent, ofInstance}[len(s.alerts)%4]
}

// inSCOM is the row as SCOM has it.
func (a *alert) inSCOM(row scomtest.Alert) scomtest.Alert {
	switch a.form {
	case ofAgent:
		return row
	case ofWatcher:
		row.ObjectPath = cause.WatchersPath
		row.ObjectID = "00000000-0000-4000-a000-0000000000aa"
	case ofInstance:
		row.ObjectPath = a.server + instance
		row.ObjectDisplayName = "Orders"
	}
	row.PrincipalName = ""
	return row
}

// namedHost is host in a mapped key.
func (a *alert) namedHost() string {
	if a.form == ofInstance {
		return a.server + instance
	}
	return a.server
}

// groupsOfAlert are the groups whose destinations must get the alert now.
func (s *site) groupsOfAlert(a *alert, object string) (groups []string) {
	if a.form != ofWatcher {
		return s.groupsOf(object)
	}
	for group, computers := range groupComputers {
		if slices.Contains(computers, a.server) {
			groups = append(groups, group)
		}
	}
	return groups
}

// breakLists has the queries for computers, or those for the watchers' alerts, fail for a while.
func (s *site) breakLists() {
	if s.console.Faults() != (scomtest.Faults{}) {
		return
	}
	f, lasts := scomtest.Faults{Status: 500, Path: pick(s, scomtest.ComputersPath, scomtest.WatchersQueryPath)}, s.faultTime()
	s.setConsole(f)
	s.note("", "the queries for %s fail for %v", f.Path, lasts)
	s.after(lasts, func() {
		s.listsMended = time.Now()
		if s.console.Faults().Path == f.Path {
			s.setConsole(scomtest.Faults{})
		}
	})
}

func TestDeadServersAndInstancesReachTheirGroupAcrossAFailover(t *testing.T) {
	testmain.SkipUnlessReal(t)
	adjust := func(d *destination) {
		d.groups = []string{backends}
		d.filter = filter{"host endsWith '.emea.contoso.com'", inEMEA}
	}
	for _, kind := range []*dialect{lam, pagerDuty} {
		adjustedStory(t, 3, kind, adjust, func(s *site, to destination) {
			raise := func(f form, server string) *alert {
				return s.raiseAs(f, scomtest.Alert{PrincipalName: server, Severity: scomtest.Error})
			}
			dead, database, foreign := raise(ofWatcher, db1), raise(ofInstance, app2), raise(ofWatcher, web3)
			s.pass(moment)
			s.expect(to, dead, "open")
			s.expect(to, database, "open")

			leader, _ := s.leader()
			s.console.SetFaults(scomtest.Faults{Path: scomtest.ComputersPath, Latency: 15 * time.Second})
			s.kill(leader)
			late := []*alert{raise(ofWatcher, app2), raise(ofInstance, db1)}
			s.do(setState(scomtest.Closed), dead, database)
			s.pass(time.Minute)
			s.expect(to, dead, "open close")
			s.expect(to, database, "open close")
			for _, a := range late {
				s.expect(to, a, "open")
			}
			s.expect(to, foreign, "")
		})
	}
}

func TestADeadServerReachesItsGroupAfterALateQueryForWatchers(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, kind := range []*dialect{lam, pagerDuty} {
		for _, latency := range []time.Duration{45 * time.Second, time.Hour} {
			adjustedStory(t, 3, kind, func(d *destination) { d.groups = []string{backends} }, func(s *site, to destination) {
				s.pass(moment)
				s.console.SetFaults(scomtest.Faults{Path: scomtest.WatchersQueryPath, Latency: latency, Count: 1})
				s.excused.add(time.Minute + recovery)
				s.pass(moment)
				dead := s.raiseAs(ofWatcher, scomtest.Alert{PrincipalName: db1, Severity: scomtest.Error})
				s.pass(2 * time.Minute)
				s.expect(to, dead, "open")
				s.do(setState(scomtest.Closed), dead)
				s.pass(time.Minute)
				s.expect(to, dead, "open close")
			})
		}
	}
}

// While SCOM's list of computers is unreadable, the Filter excludes a named instance's alert by its
// guessed host. The next leader has never seen the list fail, and must still send that alert.
func TestAnAlertWithAGuessedHostIsEvaluatedAgainAfterARestart(t *testing.T) {
	for _, kind := range []*dialect{lam, pagerDuty} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, 0)
			to := destination{
				receiver: s.newReceiver(kind.name, kind),
				name:     kind.name,
				filter:   filter{"host endsWith '.emea.contoso.com'", inEMEA},
			}
			if kind.vendor != nil {
				to.sending = *kind.vendor
			}
			s.install(1, config{reconcile: daily, destinations: []destination{to}})
			defer s.close()
			s.setConsole(scomtest.Faults{Status: 500, Path: scomtest.ComputersPath})
			s.start(s.nodes[0])
			s.pass(moment)

			database := s.raiseAs(ofInstance, scomtest.Alert{PrincipalName: app2, Severity: scomtest.Error})
			s.pass(5 * time.Minute)
			s.delivered() // moves the cursor, so that the next leader's polls do not return the first alert
			s.expect(to, database, "")

			s.kill(s.nodes[0])
			s.setConsole(scomtest.Faults{})
			s.start(s.nodes[0])
			s.pass(moment)
			s.expect(to, database, "open")
		})
	}
}

func TestAnOlderAlertDoesNotBecomeNewWhenItsHostBecomesKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		to := destination{
			receiver: s.newReceiver(pagerDuty.name, pagerDuty),
			name:     pagerDuty.name,
			filter:   filter{"host endsWith '.emea.contoso.com'", inEMEA},
			sending:  *pagerDuty.vendor,
		}
		s.install(1, config{reconcile: daily, destinations: []destination{to}})
		defer s.close()
		older := s.raiseAs(ofInstance, scomtest.Alert{PrincipalName: app2, Severity: scomtest.Error, LastModified: time.Now().Add(-time.Hour)})
		s.setConsole(scomtest.Faults{Status: 500, Path: scomtest.ComputersPath})
		s.start(s.nodes[0])
		s.pass(moment)

		s.setConsole(scomtest.Faults{})
		s.pass(6 * time.Minute)
		s.expect(to, older, "")
	})
}

func TestADeadServerHasArrivedWhenTheStatusStopsMissingIt(t *testing.T) {
	testmain.SkipUnlessReal(t)
	adjustedStory(t, 3, lam, func(d *destination) { d.groups = []string{backends} }, func(s *site, to destination) {
		isMissed := func() bool {
			_, status := s.leader()
			return wordingtest.HasExplanation(status.Verdict.Text, cause.CauseNoWatchers)
		}
		leader, _ := s.leader()
		s.console.SetFaults(scomtest.Faults{Path: scomtest.ComputersPath, Status: 500})
		s.excused.add(10 * time.Minute)
		s.kill(leader) // the next leader has no list
		s.pass(moment)
		dead := s.raiseAs(ofWatcher, scomtest.Alert{PrincipalName: db1, Severity: scomtest.Error})
		for range 5 { // later alerts move the cursor, so that no poll returns the dead server's
			s.pass(time.Minute)
			s.raiseAs(ofAgent, scomtest.Alert{PrincipalName: app2, Severity: scomtest.Error})
		}
		if !isMissed() {
			s.fail(dead.name, "the status does not say that dead servers are missing")
		}

		s.console.SetFaults(scomtest.Faults{})
		for began := time.Now(); isMissed() && time.Since(began) < 5*time.Minute; {
			synctest.Sleep(time.Second)
		}
		synctest.Sleep(5 * time.Second)
		s.expect(to, dead, "open")
	})
}
