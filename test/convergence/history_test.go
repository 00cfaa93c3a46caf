package convergence

import (
	"slices"
	"strings"
	"time"

	"scomconnector/poller/scom/scomtest"
)

const (
	// historyTime is long enough for the connector to forget a delivered close, which takes three minutes.
	historyTime = 6 * time.Minute
	historySize = 200 // actions
	peopleSize  = 30  // further ones at each destination with SyncBack
)

// action is something that can happen at a site.
type action struct {
	weight int
	// oneIn is in how many histories it occurs. One that has every kind of fault would hide most results: a rewind or a loss of data
	// sends everything again.
	oneIn int
	do    func(*site)
}

var actions = []action{
	{30, 1, func(s *site) { s.raise(s.drawAlert()) }},
	{1, 5, storm(40)},
	{1, 5, (*site).largeStorm},
	{2, 1, (*site).passingStorm},
	{10, 1, (*site).probe},
	{15, 1, onOpen((*site).repeat)},
	{8, 1, onOpen(update(func(a *scomtest.Alert) { a.Severity = scomtest.Error + scomtest.Warning - a.Severity }))},
	{8, 1, onOpen(update(func(a *scomtest.Alert) { a.InMaintenance = !a.InMaintenance }))},
	{5, 1, onOpen((*site).toggleMaintenance)},
	{4, 2, (*site).regroup},
	{5, 1, onOpen(update(func(a *scomtest.Alert) { a.Owner = person }))},
	{8, 1, onOpen(setState(acknowledged))},
	{4, 1, onOpen(setState(resolved))},
	{3, 1, onOpen(setState(0))},
	{8, 2, (*site).changeKnownAlert},
	{20, 1, onOpen(setState(scomtest.Closed))},
	{3, 2, onOpen((*site).closeByHand)},
	{5, 1, onOpen((*site).closeInMoogsoft)},
	{4, 1, onClosed(setState(0))},
	{2, 1, onClosed(update(func(a *scomtest.Alert) { a.TicketID = "INC1" }))},
	{2, 6, onClosed((*site).groom)},
	{2, 8, onOpen((*site).vanish)},
	{8, 1, onOpen((*site).request)},

	{3, 2, (*site).breakReceiver},
	{2, 2, (*site).breakReceiver},
	{2, 3, (*site).breakSCOM},
	{2, 4, (*site).lag},
	{3, 3, (*site).drawStep},
	{2, 1, (*site).restartAlertmanagers},
	{2, 1, (*site).revokeTokens},

	{2, 2, apply(func(s *site, d *destination) { d.filter = pick(s, filters...) })},
	{1, 4, apply(func(_ *site, d *destination) { d.shortText = !d.shortText })},
	{2, 5, apply(func(_ *site, d *destination) { d.removed = !d.removed })},
	{1, 5, apply(func(s *site, d *destination) { d.groups = pick(s, groupChoices...) })},
	{2, 3, apply((*site).rename)},
	{2, 3, apply((*site).move)},
	{2, 2, (*site).rollBack},
	{2, 3, (*site).rewind},
	{3, 2, onOpen((*site).send)},
	{2, 2, (*site).retryParked},
	{2, 3, (*site).maintain},

	{2, 1, ifWhole((*site).backUp)},
	{1, 3, ifWhole((*site).restart)},
	{2, 3, ifWhole((*site).crashOne)},
	{1, 3, ifWhole((*site).crashAll)},
	{2, 3, ifWhole((*site).crashInPost)},
	{2, 3, ifWhole((*site).crashInTurn)},
	{2, 3, ifWhole((*site).isolate)},
	{2, 3, ifWhole((*site).hinder)},
	{3, 4, ifWhole((*site).listForeignConsole)},

	{10, 1, func(s *site) { s.checkTrace(pick(s, s.nodes...), pick(s, s.alerts...)) }},
}

// live starts the nodes and plays a random history, until its last fault has ended.
func (s *site) live() {
	for range 8 {
		old := s.drawAlert()
		old.LastModified, old.ResolutionState = time.Now().Add(-s.between(time.Minute, 48*time.Hour)), pick(s, 0, 0, acknowledged, scomtest.Closed)
		s.raise(old)
	}
	if s.oneIn(4) {
		s.raiseFilteredOut()
	}
	s.planNews()
	s.drawNeighbours(s.versions[0].destinations)
	for _, n := range s.nodes {
		s.start(n)
	}
	var urn []func(*site)
	for _, a := range actions {
		if s.oneIn(a.oneIn) {
			for range a.weight {
				urn = append(urn, a.do)
			}
		}
	}
	for range historySize {
		do := pick(s, urn...)
		s.after(s.between(0, historyTime), func() { do(s) })
	}
	s.planPeople(peopleSize)
	s.planForgetting()
	s.planMutes()
	s.planScripts()
	if s.allForms {
		s.after(pick(s, 0, s.between(0, historyTime)), s.breakLists)
	}
	s.pass(historyTime)
}

// changeKnownAlert changes an alert that is older than the history, or Acknowledged. Among all alerts, these would seldom be drawn.
func (s *site) changeKnownAlert() {
	known := slices.DeleteFunc(slices.Clone(s.alerts), func(a *alert) bool {
		s.observe(a)
		return a.groomed || a.untouched || a.closed() || !a.raised().Before(s.began) && a.now().ResolutionState != acknowledged
	})
	if len(known) > 0 {
		a := pick(s, known...)
		pick(s, toError, toError, (*site).repeat, setState(0), setState(scheduled), assign)(s, a)
		s.observe(a)
	}
}

func storm(alerts int) func(*site) {
	return func(s *site) {
		for range alerts {
			s.raise(s.drawAlert())
		}
	}
}

// largeStorm leaves a slow destination minutes behind. A history has at most one, since each alert makes every later check dearer.
func (s *site) largeStorm() {
	const alerts = 150
	if len(s.alerts) < alerts {
		storm(alerts)(s)
	}
}

// passingStorm raises alerts that end, are acknowledged or enter maintenance before a pager's rate limit has let all of them through.
func (s *site) passingStorm() {
	pagers := slices.DeleteFunc(slices.Clone(s.versions[0].destinations), func(d destination) bool { return !d.isPager() })
	if len(s.alerts) > 100 || len(pagers) == 0 {
		return
	}
	alerts, change := 40, pick(s, setState(scomtest.Closed), setState(resolved), setState(acknowledged), setState(acknowledged))
	if strings.Contains(pagers[0].filter.text, "inMaintenance") {
		alerts, change = 100, (*site).enterMaintenance // its queue must outlast maintenanceSlack
	}
	raised := s.raiseMany(alerts, selectedByAll)
	s.after(s.between(time.Second, 6*time.Second), func() {
		for _, a := range raised {
			change(s, a)
			s.observe(a)
		}
	})
}

// faultTime is how long a server's fault lasts: often longer than the minute after which the status must show it.
func (s *site) faultTime() time.Duration { return s.between(5*time.Second, 2*time.Minute) }

func (s *site) breakReceiver() {
	d := pick(s, s.versions[0].destinations...)
	s.setFault(d, pick(s, faults...))
	s.after(s.faultTime(), func() { s.setFault(d, d.usual) })
}

// rowBytes is about the size of a row in SCOM's answers.
const rowBytes = 1000

func (s *site) breakSCOM() {
	type scomFault struct {
		text   string
		faults scomtest.Faults
	}
	set := func(f scomFault) {
		if f.faults.WrongPassword {
			// A third rejection in a row would pause the logons for most of the history. A story has that case.
			logons := s.console.Counters().Logons
			if logons == s.logonsAtRejection {
				return
			}
			s.logonsAtRejection = logons
		}
		s.setConsole(f.faults)
		if f.faults.Path == "authenticate" { // only a new logon meets such a fault
			s.console.DropSessions()
		}
		s.note("", "SCOM %s", f.text)
	}
	set(pick(s,
		scomFault{"gives 1,000 rows a second", scomtest.Faults{BytesPerSecond: 1000 * rowBytes}},
		scomFault{"gives 5 rows a second", scomtest.Faults{BytesPerSecond: 5 * rowBytes}}, // as long an answer as a large site gets
		scomFault{"answers with rows that are 5 s old", scomtest.Faults{DelayAfterRead: 5 * time.Second}},
		scomFault{"answers after 12 s", scomtest.Faults{Latency: 12 * time.Second}},
		scomFault{"answers with rows that are 45 s old", scomtest.Faults{DelayAfterRead: 45 * time.Second}},
		scomFault{"lists open alerts that are 45 s old", scomtest.Faults{Path: scomtest.OpenAlertsPath, DelayAfterRead: 45 * time.Second}},
		scomFault{"rejects two logons", scomtest.Faults{Path: "authenticate", WrongPassword: true, Count: 2}},
		scomFault{"answers logons with an unknown error", scomtest.Faults{Path: "authenticate", Status: 500}},
		scomFault{"answers 503", scomtest.Faults{Status: 503}},
		scomFault{"hangs", scomtest.Faults{Hang: true}},
		scomFault{"lacks its Data Access service", scomtest.Faults{ServiceDown: true}},
		scomFault{"reports database errors", scomtest.Faults{Throws: "UnknownDatabaseException"}},
		scomFault{"reports database errors instead of rows", scomtest.Faults{Throws: "UnknownDatabaseException", OnlyWithRows: true}},
	))
	lasts := s.faultTime()
	s.excused.add(lasts + recovery)
	s.slowSCOM.add(lasts)
	s.after(lasts, func() { set(scomFault{text: "works"}) })
}
