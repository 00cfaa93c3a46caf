package processes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

const (
	stateAcknowledged = 249
	shortOverlap      = time.Second // so that polls soon stop showing a change, as they do at a site after a minute or two
)

// Three nodes of the last release get a pager while older alerts are open. During their upgrade, the
// leader is killed while the others run this program. No older alert may page.
func TestNoOlderAlertPagesThroughAnUpgrade(t *testing.T) {
	t.Parallel()
	// A new leader reconciles at once if the Filter asks for maintenance mode, and otherwise only after up to 90 s.
	filters := map[string]string{"the manual's filter": recipeFilter}
	if testmain.IsFullSize() {
		filters["all errors"] = "severity == 'Error'"
	}
	for name, filter := range filters {
		t.Run(name, func(t *testing.T) {
			rig.ParallelLong(t)
			older := rig.ReleasedProgram(t, rig.LastRelease)
			newer, err := rig.Program()
			if err != nil {
				t.Fatal(err)
			}
			s := newLatePagerSite(t, older, filter)
			s.upgradeWithACrash(newer)

			s.edit("while all nodes run the present program")
			s.drain()
			s.checkPages()
		})
	}
}

const recipeFilter = "severity == 'Error' and !inMaintenance"

// olderKinds are errors from before the pager was added, each with an edit that is no news.
var olderKinds = []struct {
	name, owner string
	state       int
	edit        func(*scomtest.Alert)
}{
	{"New, and gets an owner", "", 0, func(a *scomtest.Alert) { a.Owner = "ann" }},
	{"New, and is acknowledged", "", 0, func(a *scomtest.Alert) { a.ResolutionState = stateAcknowledged }},
	{"with an owner, and gets a ticket", "tom", 0, func(a *scomtest.Alert) { a.TicketID = "INC1" }},
	{"Acknowledged, and repeats", "", stateAcknowledged, func(a *scomtest.Alert) { a.RepeatCount++ }},
}

// latePagerSite is a plant whose pager was added with FirstStart now. Its steady flow is of warnings, which page nobody.
type latePagerSite struct {
	*rig.Testbed
	pager    *rig.Pager
	added    time.Time         // by then, the pager had started
	unedited [][]string        // sets of older alerts, each in the order of olderKinds
	older    map[string]string // what happened to each older alert, by its id
	news     []string          // the alerts that must page
}

func newLatePagerSite(t *testing.T, program, filter string) *latePagerSite {
	more := rig.FastSettings + fmt.Sprintf(`"Failback": "manual", "SettleSeconds": 1, "OverlapSeconds": %d,`, shortOverlap/time.Second)
	s := &latePagerSite{Testbed: rig.NewTestbed(t, rig.TestbedOptions{Nodes: 3, ClusterSettings: more}), pager: rig.NewPager(t), older: map[string]string{}}
	for range 6 { // more than are edited
		var set []string
		for _, kind := range olderKinds {
			a := rig.NewAlert("older")
			a.Owner, a.ResolutionState, a.LastModified = kind.owner, kind.state, time.Now().Add(-2*time.Hour)
			id := s.Group.Raise(a)
			set, s.older[id] = append(set, id), "never edited"
		}
		s.unedited = append(s.unedited, set)
	}
	for _, pr := range s.Procs {
		pr.Executable = program
	}
	if !strings.Contains(s.pager.Entry, recipeFilter) {
		t.Fatalf("the manual's entry has another Filter: %s", s.pager.Entry)
	}
	applyWith(s.Testbed, s.StartWithFlow(), `"Destinations": [`+strings.Replace(s.pager.EntryWithoutReminders(), recipeFilter, filter, 1)+"],")
	s.awaitPipeline("the pager has had its first read", func(p v1.Pipeline) bool { return !unfinished(p) })
	s.added = time.Now()
	return s
}

// upgradeWithACrash replaces the program as roll does, but kills the leader before its turn.
func (s *latePagerSite) upgradeWithACrash(program string) {
	s.T.Helper()
	s.edit("before the upgrade")
	for range len(s.Procs) - 1 {
		replaceProgram(s.Testbed, upgradeCheck(s.Testbed, program), program)
	}
	s.newErrorPages()
	s.awaitCursor() // so no request is in flight, which the next leader would rightly repeat
	leader := s.AwaitAssembled()
	s.edit("just before the crash")
	leader.Kill()
	s.edit("while no node led")
	behind := rig.NewAlert("only a reconcile finds it")
	behind.LastModified = s.added
	s.awaitPage(s.Group.Raise(behind))
	s.edit("after the next leader's reconcile")
	s.newErrorPages()

	moved := leader.Executable == program // a pause of the machine had moved the leadership, so another node is left
	leader.Executable = program
	leader.Start()
	if moved {
		replaceProgram(s.Testbed, upgradeCheck(s.Testbed, program), program)
	}
	if next := upgradeCheck(s.Testbed, program); next != "" {
		s.T.Fatalf("%s is still to be upgraded", next)
	}
}

// edit changes one older alert of each kind.
func (s *latePagerSite) edit(when string) {
	for i, id := range s.unedited[0] {
		s.Group.Update(id, "operator", olderKinds[i].edit)
		s.older[id] = olderKinds[i].name + " " + when
	}
	s.unedited = s.unedited[1:]
}

func (s *latePagerSite) newErrorPages() {
	s.T.Helper()
	s.awaitPage(s.Group.Raise(rig.NewAlert("new")))
}

// drain waits until the pager has whatever it gets for the changes so far. The first error may share a poll with them, the second cannot.
func (s *latePagerSite) drain() {
	s.T.Helper()
	s.newErrorPages()
	s.newErrorPages()
}

func (s *latePagerSite) awaitPage(id string) {
	s.T.Helper()
	s.news = append(s.news, id)
	a, _ := s.Group.Get(id)
	rig.Await(s.T, fmt.Sprintf("the error %q pages", a.Name), 2*time.Minute, func() bool { return len(s.pager.Triggers()[id]) > 0 })
}

// awaitCursor waits until all changes up to now are dealt with and committed, and no poll for the pager shows them any more.
func (s *latePagerSite) awaitCursor() {
	s.T.Helper()
	beyond := time.Now().Add(shortOverlap)
	s.awaitPipeline("the pager's cursor passes the present", func(p v1.Pipeline) bool { return p.Cursor.After(beyond) })
}

func (s *latePagerSite) awaitPipeline(what string, cond func(v1.Pipeline) bool) {
	s.T.Helper()
	rig.Await(s.T, what, time.Minute, func() bool {
		status, err := s.AwaitNewLeader(nil).Status()
		return err == nil && slices.ContainsFunc(status.Pipelines, func(p v1.Pipeline) bool { return p.Destination() == "pagerduty" && cond(p) })
	})
}

func (s *latePagerSite) checkPages() {
	s.T.Helper()
	triggers := s.pager.Triggers()
	for _, id := range s.news {
		if a, _ := s.Group.Get(id); len(triggers[id]) != 1 {
			s.T.Errorf("the error %q has triggers at %v, want one", a.Name, triggers[id])
		}
		delete(triggers, id)
	}
	var paged []string
	for id, times := range triggers {
		paged = append(paged, fmt.Sprintf("%s %s: %s", times[0].Format(time.TimeOnly), id, s.older[id]))
	}
	if slices.Sort(paged); len(paged) > 0 {
		s.T.Errorf("%d alerts have paged that are no news:\n%s", len(paged), strings.Join(paged, "\n"))
	}
}
