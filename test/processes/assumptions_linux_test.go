package processes

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// consoleLimit is a reason for which a node may fail to deliver, with the alternatives that must all apply. Any other console must work.
type consoleLimit struct {
	needs [][]string // one of each list
	cause alert.Cause
	cure  string // in the advice of doctor and of the status
	part  bool   // it stops only the destination with Groups
}

var (
	withoutUTC = []string{"utc columns for display", "utc columns for display in German", "utc columns empty", "no utc columns"}
	// triedAlone would hide the other alternatives of a combination, or only make it slow.
	triedAlone = []string{"Windows authentication without delegation", "slow log-on"}
	localISO   = []string{"ISO dates are local, east", "ISO dates are local, west", "all dates are local"}

	consoleLimits = []consoleLimit{
		{needs: [][]string{{"Windows authentication without delegation"}}, cause: alert.CauseDelegation, cure: "LoginForm"},
		{needs: [][]string{{"no form of dates"}}, cause: alert.CauseNoDateFormat, cure: "SDK gateway"},
		{needs: [][]string{withoutUTC, {"plain times for display"}}, cause: alert.CauseUnreadableRows, cure: "SDK gateway"},
		{needs: [][]string{withoutUTC, {"plain times east of UTC", "plain times west of UTC"}}, cause: alert.CauseRowTimesNotUTC, cure: "time zone"},
		{needs: [][]string{withoutUTC, localISO}, cause: alert.CauseRowTimesNotUTC, cure: "time zone"},
		{needs: [][]string{{"all dates are local"}}, cause: alert.CauseQueryDatesLocal, cure: "time zone"},
		{needs: [][]string{{"groupId is ignored"}}, cause: alert.CauseGroupsUnsupported, cure: "Filter", part: true},
		{needs: [][]string{{"no list of groups"}}, cause: alert.CauseUnknownGroup, cure: "group's id", part: true},
	}
)

var combinations = flag.Uint64("combinations", testmain.Size[uint64](4, 16), "how many seeded combinations of wrong assumptions about SCOM are tried")

// needsItsOwnSite reports whether the alternative could hide others, or stop delivery together with them.
func needsItsOwnSite(name string) bool {
	return slices.Contains(triedAlone, name) ||
		slices.ContainsFunc(consoleLimits, func(l consoleLimit) bool { return slices.Contains(slices.Concat(l.needs...), name) })
}

func TestANodeDeliversOrNamesTheCureWhicheverAssumptionIsWrong_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	run := func(name string, wrong ...scomtest.Alternative) {
		t.Run(name, func(t *testing.T) { tryConsole(t, wrong) })
	}
	// Each site takes seconds, so the alternatives that a node copes with share a few, with one of each assumption. `make soak` tries each alone.
	var shared [][]scomtest.Alternative
	for _, a := range scomtest.Assumptions() {
		site := 0
		for _, one := range a.Alternatives {
			if testmain.IsFullSize() || needsItsOwnSite(one.Name) {
				run(one.Name, one)
				continue
			}
			if site == len(shared) {
				shared = append(shared, nil)
			}
			shared[site] = append(shared[site], one)
			site++
		}
	}
	for site, wrong := range shared {
		run(fmt.Sprint("shared=", site), wrong...)
	}
	for seed := range *combinations {
		random := rand.New(rand.NewPCG(seed, 0))
		var wrong []scomtest.Alternative
		for _, a := range scomtest.Assumptions() {
			if len(a.Alternatives) == 0 || random.IntN(3) > 0 {
				continue
			}
			if one := a.Alternatives[random.IntN(len(a.Alternatives))]; !slices.Contains(triedAlone, one.Name) {
				wrong = append(wrong, one)
			}
		}
		run(fmt.Sprint("seed=", seed), wrong...)
	}
}

// oddSite has a LAM that gets all alerts, and another that gets those of a group.
type oddSite struct {
	*emptySite
	groupLAM *publishertest.Receiver
	inGroup  []string
	// parksLate: SCOM's refusal looks like an outage, and is retried for ten minutes. Tests in simulated time see it parked.
	parksLate bool
}

const groupMember = "11111111-0000-0000-0000-000000000001"

func tryConsole(t *testing.T, wrong []scomtest.Alternative) {
	group := scomtest.Options{Groups: map[string][]string{"Contoso.SQL": {groupMember}}, GroupDisplayNames: map[string]string{"Contoso.SQL": "SQL Servers"}}
	var console scomtest.ConsoleOptions
	var names []string
	for _, one := range wrong {
		one.Apply(&group, &console)
		names = append(names, one.Name)
	}
	t.Logf("wrong: %q", names)
	s := &oddSite{emptySite: newEmptySiteWith(t, group, console), groupLAM: publishertest.New(publishertest.Options{})}
	s.parksLate = console.Language != "" && console.RejectedCloseStatus == http.StatusInternalServerError
	for range 3 {
		s.raise(rig.NewAlert("before the installation"))
	}
	report := s.install()
	node := s.start("a", 0)
	if report.OK {
		s.mustDeliver(node, true)
	} else {
		s.mustNameTheCure(node, report, names)
	}
	if n := s.Console.Counters().BadLogons; n > 0 {
		t.Errorf("%d failed logons", n)
	}
}

// raise raises the alert outside the group, and inside it.
func (s *oddSite) raise(a scomtest.Alert) string {
	s.Group.Raise(a)
	a.ObjectID = groupMember
	id := s.Group.Raise(a)
	s.inGroup = append(s.inGroup, id)
	return id
}

// install does what an operator does up to the start, despite any failure, and returns what doctor says then.
func (s *oddSite) install() (report doctor.Report) {
	ln := rig.Listen(s.T)
	s.groupLAM.Serve(ln)
	s.T.Cleanup(s.groupLAM.Close)
	args := s.initArgs("a", s.servers()...)
	s.run(1, "simulated", args, "CaFile")
	s.trustConsole("a")
	s.EditFile(s.Path("a", "SCOMConnectorConfig.json"), "\n{", "\n{"+
		fmt.Sprintf(`"Destinations": [{"Name": "sql", "Type": "webhook", "Url": "http://%s/events/scom", "Body": "wrapped", "Groups": ["SQL Servers"]}],`, ln.Addr()))
	if s.command(args...).Run() == nil {
		return doctor.Report{OK: true}
	}
	s.run(0, "", append(args, "--force"))
	must(s.T, json.Unmarshal(s.run(1, "", []string{"doctor", "--node", "a/node.json", "--json"}), &report))
	return report
}

// mustDeliver has alerts raised and closed at both ends.
func (s *oddSite) mustDeliver(node *rig.Process, groups bool) {
	s.AwaitAllDelivered(time.Minute)
	closable := s.raise(rig.NewAlert("closed from Moogsoft"))
	unhealthy := s.raise(scomtest.Alert{Name: "cannot be closed", Severity: scomtest.Error, IsMonitorAlert: true, Unhealthy: true})
	s.Group.SetState(s.inGroup[0], scomtest.Closed, "System")
	s.AwaitAllDelivered(time.Minute)
	if groups {
		s.awaitStatus(node, "the status is OK", func(now v1.Status) bool { return now.Verdict.Level == v1.OK })
	}
	for _, id := range []string{unhealthy, closable} {
		s.requestClose(node, id)
	}
	rig.Await(s.T, "the alert is closed in SCOM", time.Minute, func() bool { a, _ := s.Group.Get(closable); return a.ResolutionState == scomtest.Closed })
	s.awaitStatus(node, "the rejected close is parked with its cause", func(now v1.Status) bool {
		parked, waiting := now.Refused.Requests, now.Outbox.Entries
		if s.parksLate {
			return len(waiting) == 1 && waiting[0].Alert == unhealthy && strings.Contains(waiting[0].Stands, "HTTP 500")
		}
		return now.Outbox.Pending == 0 && len(parked) == 1 && parked[0].Alert == unhealthy && parked[0].Reason != ""
	})
	if groups {
		rig.Await(s.T, "the group's alerts have arrived", time.Minute, func() bool {
			return !slices.ContainsFunc(s.inGroup, func(id string) bool {
				a, _ := s.Group.Get(id)
				e, has := s.groupLAM.Latest(id)
				return !has || e.ResolutionState != a.ResolutionState
			})
		})
	}
	for _, e := range s.groupLAM.Received() {
		if !slices.Contains(s.inGroup, e.ExternalID) && !strings.HasPrefix(e.ExternalID, "scomconnector::") {
			s.T.Errorf("the group's destination got %s, which is not in the group", e.ExternalID)
		}
	}
}

func (s *oddSite) mustNameTheCure(node *rig.Process, report doctor.Report, wrong []string) {
	failure := report.Checks[slices.IndexFunc(report.Checks, func(h doctor.Check) bool { return h.Result == doctor.ResultFail })]
	i := slices.IndexFunc(consoleLimits, func(o consoleLimit) bool {
		lacking := func(oneOf []string) bool {
			return !slices.ContainsFunc(oneOf, func(name string) bool { return slices.Contains(wrong, name) })
		}
		return !slices.ContainsFunc(o.needs, lacking) && failure.Remedy == o.cause.Remedy()
	})
	if i < 0 {
		s.T.Fatalf("doctor fails for no expected reason: %+v", failure)
	}
	o := consoleLimits[i]
	if !strings.Contains(failure.Remedy, o.cure) {
		s.T.Errorf("doctor's advice lacks %q: %+v", o.cure, failure)
	}
	s.awaitStatus(node, "the status names the cure", func(now v1.Status) bool {
		return now.Verdict.Level != v1.OK && strings.Contains(now.Verdict.Sentence(), o.cause.Remedy())
	})
	if o.part {
		s.mustDeliver(node, false)
	}
}

func (s *oddSite) awaitStatus(node *rig.Process, what string, cond func(v1.Status) bool) {
	var now v1.Status
	met := false
	defer func() {
		if !met {
			s.T.Logf("the status: %s; outbox %+v, parked requests %+v", now.Verdict.Sentence(), now.Outbox, now.Refused)
		}
	}()
	rig.Await(s.T, what, time.Minute, func() bool {
		var err error
		now, err = node.Status()
		met = err == nil && cond(now)
		return met
	})
}

func (s *oddSite) requestClose(node *rig.Process, id string) {
	req, err := http.NewRequest(http.MethodPost, node.URL+"/event_post/", strings.NewReader(`{"detail": "Closed", "id": "`+id+`"}`))
	if err != nil {
		s.T.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(s.ReadFile(s.Path("a", "callback-token")))))
	resp, err := node.Client(time.Minute).Do(req)
	if err != nil {
		s.T.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode >= http.StatusMultipleChoices {
		s.T.Fatalf("the close request gets %s", resp.Status)
	}
}
