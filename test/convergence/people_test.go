package convergence

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// verb is a value of SyncBack.
type verb string

const (
	toClose       verb = "close"
	toAcknowledge verb = "acknowledge"
	toTicket      verb = "ticket"
)

var allVerbs = []verb{toClose, toAcknowledge, toTicket}

const (
	readKey = "simulated-read-key"
	// incidentJob is how long ServiceNow takes to close the alert of a resolved incident.
	incidentJob = 16 * time.Second
)

// account is the vendor's side of a receiver with SyncBack: it gets the accepted events, and people work in it.
// Only the test's goroutine uses the fields below standIn.
type account struct {
	standIn
	pager      *publishertest.PagerDuty  // nil at ServiceNow
	instance   *publishertest.ServiceNow // nil at PagerDuty
	verbs      []verb
	usual      publishertest.VendorConditions
	entryDelay time.Duration
	onReopen   publishertest.IncidentRule
	unreadable spans
	handedOn   []deed
}

type standIn interface {
	http.Handler
	Take(body []byte) error
	SetConditions(publishertest.VendorConditions)
}

// openAccount gives a receiver SyncBack. No node runs yet.
func (r *receiver) openAccount(verbs []verb) *account {
	k := &account{verbs: verbs}
	if r.dialect == pagerDuty {
		k.pager = publishertest.NewPagerDuty(routingKey)
		k.pager.Configure(publishertest.PagerSetup{APIKey: readKey})
		k.standIn = k.pager
	} else {
		k.instance = publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: func(*http.Request) bool { return true }})
		k.standIn = k.instance
	}
	r.account = k
	return k
}

// drawSyncBack has random numbers of its own, so that a seed without SyncBack keeps its history.
func (s *site) drawSyncBack(all []destination) {
	others := s.rand
	defer func() { s.rand = others }()
	s.rand = rand.New(rand.NewPCG(s.seed, 1))
	for i, d := range all {
		if d.dialect != pagerDuty && d.dialect != serviceNow || s.oneIn(3) && !*withSyncBack {
			continue
		}
		all[i].mappedKey = false
		k := d.openAccount(pick(s, allVerbs, allVerbs, allVerbs, allVerbs[:1], allVerbs[:2], allVerbs[1:]))
		k.usual.ClockAhead = pick(s, 0, s.between(-10*time.Minute, 10*time.Minute))
		k.usual.EventDelay = pick(s, 0, 0, 3*time.Second, 25*time.Second)
		k.SetConditions(k.usual)
		s.note("", "%s has SyncBack %v, %+v, %s", d.host, k.verbs, k.usual, s.drawSetup(k))
	}
}

func (s *site) drawSetup(k *account) (text string) {
	if k.pager != nil {
		k.entryDelay = pick(s, 0, 0, 10*time.Second, 90*time.Second)
		setup := publishertest.PagerSetup{APIKey: readKey, Group: s.oneIn(5), EntryDelay: k.entryDelay, OldestFirst: s.oneIn(2)}
		k.pager.Configure(setup)
		return fmt.Sprintf("%+v", setup)
	}
	setup := publishertest.ServiceNowSetup{
		AlwaysNewRow: s.oneIn(3), NoAckOnClose: s.oneIn(2), ClearKeepsFields: s.oneIn(2), PlatformTime: s.oneIn(2), JobUser: pick(s, "", "", "admin"),
		OnReopen: pick(s, publishertest.NewIncident, publishertest.ReopenIncident, publishertest.LeaveIncident),
	}
	k.instance.Configure(setup)
	k.onReopen = setup.OnReopen
	return fmt.Sprintf("%+v", setup)
}

func (r *receiver) addSyncBack(entry object) {
	if r.account == nil {
		return
	}
	entry["SyncBack"] = r.account.verbs
	if r.dialect == pagerDuty {
		entry["ApiKey"] = "plain:" + readKey
	}
}

// syncedBack are the destinations with SyncBack.
func (c config) syncedBack() []destination {
	return slices.DeleteFunc(c.active(), func(d destination) bool { return d.account == nil })
}

// screen is what a person at the vendor sees of an alert.
type screen struct {
	open, acknowledged bool
	incident           string // its number
	lastWriter         string // at ServiceNow
}

func (d destination) screen(a *alert) screen {
	key := d.key(a)
	if d.dialect == pagerDuty {
		i, open := d.account.pager.IncidentOf(key)
		return screen{open, i.Status == "acknowledged", strconv.Itoa(i.Number), ""}
	}
	row, found := d.account.instance.AlertOf(key)
	return screen{found && !row.Closed, row.Acknowledged, row.Incident, row.UpdatedBy}
}

// vendorAction happens to an alert that is open at a destination with SyncBack.
type vendorAction func(*site, destination, *alert)

var vendorActions = []struct {
	weight int
	do     vendorAction
}{
	{8, (*site).resolveThere},
	{6, (*site).acknowledgeThere},
	{4, (*site).giveTicket},
	{3, inTurn((*site).acknowledgeThere, (*site).resolveThere)},
	{3, inTurn((*site).giveTicket, (*site).resolveThere)},
	{3, inTurn((*site).resolveThere, inSCOM(setState(scomtest.Closed)), inSCOM(setState(0)))},
	{3, inTurn(inSCOM(setState(scomtest.Closed)), inSCOM(setState(0)), (*site).annotate)},
	{3, (*site).merge},
	{2, (*site).timeOut},
	{2, (*site).resolveByTool},
	{2, inTurn((*site).resolveThere, (*site).reopenThere)},
	{2, inTurn((*site).acknowledgeThere, (*site).handOn)},
	{2, (*site).resolveForeign},
	{1, (*site).resolveUnhealthy},
	{1, func(s *site, d destination, _ *alert) { s.breakReads(d, pick(s, readFaults...), s.faultTime()) }},
}

// planPeople adds what happens at the vendors to the history.
func (s *site) planPeople(actionsEach int) {
	var urn []vendorAction
	for _, a := range vendorActions {
		urn = append(urn, slices.Repeat([]vendorAction{a.do}, a.weight)...)
	}
	for _, d := range s.versions[0].syncedBack() {
		for range actionsEach {
			s.after(s.between(0, historyTime), func() {
				if a := s.someOpenAt(d); a != nil {
					pick(s, urn...)(s, d, a)
				}
			})
		}
	}
}

// someOpenAt is nil if no alert is open there.
func (s *site) someOpenAt(d destination) *alert {
	all := slices.DeleteFunc(slices.Clone(s.alerts), func(a *alert) bool { return a.untouched || !d.screen(a).open })
	if len(all) == 0 {
		return nil
	}
	return pick(s, all...)
}

// inTurn puts its steps so close together that the connector may or may not see each.
func inTurn(steps ...vendorAction) vendorAction {
	return func(s *site, d destination, a *alert) {
		var at time.Duration
		for _, step := range steps {
			s.after(at, func() { step(s, d, a) })
			at += s.between(100*time.Millisecond, pick(s, 3*time.Second, 20*time.Second))
		}
	}
}

func inSCOM(change func(*site, *alert)) vendorAction {
	return func(s *site, _ destination, a *alert) {
		change(s, a)
		s.observe(a)
	}
}

const responder = "dana"

func (s *site) resolveThere(d destination, a *alert) {
	switch k, key := d.account, d.key(a); {
	case k.pager != nil:
		s.noteDeed(deed{to: d, verb: toClose}, k.pager.Resolve(key, responder)...)
	case s.oneIn(2) && k.instance.ResolveIncident(key, responder):
		s.noteDeed(deed{to: d, verb: toClose, byJob: true}, key)
	case k.instance.CloseAlert(key, responder):
		s.noteDeed(deed{to: d, verb: toClose}, key)
	}
}

func (s *site) acknowledgeThere(d destination, a *alert) {
	switch k, key := d.account, d.key(a); {
	case k.pager != nil:
		s.noteDeed(deed{to: d, verb: toAcknowledge}, k.pager.Acknowledge(key, responder)...)
		incident := d.screen(a)
		s.after(time.Second, func() { s.noteMembers(d, incident) }) // PagerDuty's times are whole seconds
	case !d.screen(a).acknowledged && k.instance.Acknowledge(key, responder):
		s.noteDeed(deed{to: d, verb: toAcknowledge}, key)
	}
}

// giveTicket opens an incident at ServiceNow. At PagerDuty there is one already, which counts unless the alert has only joined it.
func (s *site) giveTicket(d destination, a *alert) {
	k, key := d.account, d.key(a)
	if k.pager == nil {
		k.instance.OpenIncident(key, pick(s, responder, ""))
	} else if i, _ := k.pager.IncidentOf(key); i.Key != key {
		return
	}
	s.noteDeed(deed{to: d, verb: toTicket}, key)
}

func (s *site) merge(d destination, a *alert) {
	if into := s.someOpenAt(d); d.dialect == pagerDuty && d.account.pager.Merge(d.key(a), d.key(into), responder) {
		s.note(a.name, "somebody merges it into %s at %s", into.name, d.host)
		s.noteMembers(d, d.screen(into))
	}
}

// noteMembers notes that a person's acknowledgement of the incident also covers the alerts that it has now.
func (s *site) noteMembers(d destination, incident screen) {
	for _, member := range s.alerts {
		if incident.acknowledged && d.screen(member) == incident {
			member.acknowledgedAt, member.lastCovered = append(member.acknowledgedAt, d.receiver), time.Now()
		}
	}
}

// annotate makes a person the last writer of an alert at ServiceNow. On one that was closed there, that cannot be told from a close.
func (s *site) annotate(d destination, a *alert) {
	if d.dialect == serviceNow && !slices.ContainsFunc(a.deeds, func(o deed) bool { return o.verb == toClose }) && !d.closedAgain(a) {
		d.account.instance.Annotate(d.key(a), "erin")
		a.notedAt = append(a.notedAt, d)
		s.note(a.name, "somebody adds a note at %s", d.host)
	}
}

// closedAgain reports whether ServiceNow has closed a reopened alert because its incident has stayed resolved.
func (d destination) closedAgain(a *alert) bool {
	_, events := d.state(d.key(a))
	now := d.screen(a)
	return d.account.onReopen == publishertest.LeaveIncident && !now.open && now.incident != "" && !events[len(events)-1].closes
}

// timeOut ends the alert's incident at PagerDuty, or all idle alerts at ServiceNow.
func (s *site) timeOut(d destination, a *alert) {
	ended := deed{to: d, verb: toClose, byTimer: true}
	if d.dialect == pagerDuty {
		s.noteDeed(ended, d.account.pager.AutoResolve(d.key(a))...)
	} else {
		s.noteDeed(ended, d.account.instance.CloseIdle(historyTime/2)...)
	}
}

// resolveByTool ends the alert in a way that is no person's wish. At ServiceNow, a job does it.
func (s *site) resolveByTool(d destination, a *alert) {
	ended := deed{to: d, verb: toClose, byTool: true}
	if d.dialect == pagerDuty {
		s.noteDeed(ended, d.account.pager.ResolveByTool(d.key(a))...)
	} else if d.account.instance.CloseAlert(d.key(a), "") {
		s.noteDeed(ended, d.key(a))
	}
}

// reopenThere takes a close back at ServiceNow. A reopened incident of PagerDuty gets no more events, so it is left to a story.
func (s *site) reopenThere(d destination, a *alert) {
	if _, events := d.state(d.key(a)); len(events) > 0 && events[len(events)-1].closes {
		return // the connector has closed it too, and no longer watches it
	}
	if s.observe(a); d.dialect == serviceNow && !d.ends(a.now()) && d.account.instance.Reopen(d.key(a), responder) {
		d.change(func() { d.open[d.key(a)] = true })
		for i, o := range a.deeds {
			if o.to.receiver == d.receiver && o.undone.IsZero() {
				a.deeds[i].undone = time.Now()
			}
		}
		s.note(a.name, "somebody reopens it at %s", d.host)
	}
}

func (s *site) handOn(d destination, a *alert) {
	if d.dialect == pagerDuty && d.account.pager.Reassign(d.key(a), responder) {
		d.account.handedOn = append(d.account.handedOn, deed{at: time.Now(), incident: d.screen(a).incident})
		s.note(a.name, "somebody hands it on at %s", d.host)
	}
}

// resolveForeign resolves another sender's alert. At ServiceNow the same key would be the same alert, so only the id is the same.
func (s *site) resolveForeign(d destination, a *alert) {
	s.note(a.name, "somebody resolves a foreign alert with its id at %s", d.host)
	if d.dialect == pagerDuty {
		d.account.pager.AddForeignIncident(d.key(a), responder)
		return
	}
	d.account.instance.AddForeignAlert("OTHER-MG::" + a.id)
	d.account.instance.CloseAlert("OTHER-MG::"+a.id, responder)
}

// resolveUnhealthy raises an alert that SCOM refuses to close, and resolves it.
func (s *site) resolveUnhealthy(d destination, _ *alert) {
	row := selectedByAll
	row.IsMonitorAlert, row.Unhealthy = true, true
	a := s.raise(row)
	a.untouched = true
	s.after(2*moment, func() { s.resolveThere(d, a) })
}

var readFaults = []publishertest.VendorConditions{
	{ReadHangs: true}, {ReadStatus: http.StatusOK}, {ReadStatus: http.StatusForbidden}, {ReadStatus: http.StatusTooManyRequests},
	{ReadStatus: http.StatusServiceUnavailable},
}

// breakReads excuses no delivery: alerts must arrive as promptly as ever.
func (s *site) breakReads(d destination, fault publishertest.VendorConditions, lasts time.Duration) {
	k := d.account
	fault.ClockAhead, fault.EventDelay = k.usual.ClockAhead, k.usual.EventDelay
	k.SetConditions(fault)
	k.unreadable.add(lasts + s.recoveryFrom(fault.ReadStatus, lasts))
	s.note("", "the API of %s fails for %v: %+v", d.host, lasts, fault)
	s.after(lasts, func() { k.SetConditions(k.usual) })
}
