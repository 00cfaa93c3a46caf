package convergence

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/logbuf"
	"scomconnector/test/pipenet"
)

// site is SCOM, the receivers and the nodes of one seed. The test's goroutine owns it.
type site struct {
	t       *testing.T
	seed    uint64
	rand    *rand.Rand // of the action under way
	net     *pipenet.Net
	scom    *scomtest.Group
	console *scomtest.Console
	foreign *scomtest.Console // of another management group; nil: the settings list none
	nodes   []*node
	journal journal
	log     logbuf.Buffer

	pairTakeover string
	steps        []step // of SCOM's clock
	lags         spans  // when the console showed the past
	slowSCOM     spans  // when it was slow or failed
	pages        pages
	packs        packs
	mutings      []*muting

	filteredOut bool // there are many old alerts that most filters exclude
	monitors    bool // they raise a third of the alerts
	allForms    bool // some alerts are of dead servers and named instances

	alerts   []*alert
	requests []request
	versions []config // all settings that were offered to the cluster, oldest first
	began    time.Time
	applied  time.Time
	inUse    string    // the label of the leader's settings at the last look
	rewound  time.Time // when a rewind was last ordered
	dataLost time.Time // when the cluster last continued without its newest data
	emptied  time.Time // and without any

	dataFrom time.Time // when the cursors that it then had were made
	backedUp time.Time // when the machines last got a snapshot
	// olderCopy is when a pair ran without the list of alerts that its other node had sent. The reconcile after the merge finds their closes.
	olderCopy  spans
	nodeFaults spans
	crashes    spans // also those that belong to no fault of the history
	restarts   spans // when other settings or a rewind may have restarted the pipelines
	split      spans // when both nodes of a pair may have led

	logonsAtRejection int // SCOM's number of accepted logons when it last began to reject them

	chatsResume time.Time // when the last chatPause ends
	keysResume  time.Time // when the last pause of a rejected key ends

	probes  []probe
	excused spans // when SCOM or the nodes may have delayed any destination

	agenda     []appointment  // soonest first
	commands   sync.WaitGroup // operators' commands under way
	processes  sync.WaitGroup // nodes, also crashed ones that have not returned yet
	nodeFault  bool           // one is under way
	leaderless int            // looks in a row
	okSince    time.Time      // the first of the last looks that all found the status OK; zero: the last one did not

	listsMended time.Time // when the queries for computers or watchers last began to work again

	hasRandomFilters bool
}

type appointment struct {
	at time.Time
	do func()
}

func newSite(t *testing.T, seed uint64) *site {
	s := &site{t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)), net: pipenet.New(), began: time.Now()}
	scom := scomtest.Options{Seed: seed, Groups: members, GroupComputers: groupComputers, KeepPastVersions: true}
	switch seed % 8 { // consoles that the client must adapt to
	case 1:
		scom.Shape.DisplayUTC = scomtest.DisplayUS
	case 2:
		scom.UnknownGroupIsEmpty = true
	case 3:
		scom.DateForms, scom.BadCriteriaStatus = "us", http.StatusInternalServerError
	}
	s.scom = scomtest.New(scom)
	s.console = s.scom.Console(scomtest.ConsoleOptions{OnPoll: s.pages.notePoll})
	s.console.Serve(s.listen("scom:80"))
	return s
}

// install sets up the nodes, and does not start them.
func (s *site) install(nodes int, c config) {
	s.versions, s.applied = []config{c}, time.Now()
	s.addNodes(nodes)
	s.note("", "%d nodes with %s", nodes, c)
}

func (s *site) close() {
	for _, a := range s.nodes { // a failure may have ended the history
		s.net.Heal(a.host, "scom")
		for _, b := range s.nodes {
			s.net.Heal(a.host, b.host)
			s.net.UnblockDials(a.host, b.host)
		}
	}
	s.commands.Wait()
	for _, n := range s.nodes {
		s.kill(n)
	}
	s.processes.Wait()
	s.console.Close()
	if s.foreign != nil {
		s.foreign.Close()
	}
	for _, d := range s.versions[0].destinations {
		d.server.Close()
		if d.mail != nil {
			d.mail.Close()
		}
	}
	<-time.After(time.Minute) // time stops with the test, and requests that were cut off still wait for their timers
}

func (s *site) listen(address string) net.Listener {
	ln, err := s.net.Listen(address)
	s.must(err)
	return ln
}

func (s *site) must(err error) {
	if err != nil {
		s.t.Helper()
		s.t.Fatal(err)
	}
}

// after plans an action. It gets random numbers of its own, so that the outcome of a race in one action does not change all later ones.
func (s *site) after(d time.Duration, do func()) {
	own := rand.New(rand.NewPCG(s.seed, s.rand.Uint64()))
	s.agenda = append(s.agenda, appointment{time.Now().Add(d), func() {
		s.rand = own
		do()
	}})
	slices.SortStableFunc(s.agenda, func(a, b appointment) int { return a.at.Compare(b.at) })
}

// lookEvery is how often the status is checked.
const lookEvery = 10 * time.Second

// pass lets at least d pass, and goes on until the agenda is done.
func (s *site) pass(d time.Duration) {
	for end := time.Now().Add(d); len(s.agenda) > 0 || time.Now().Before(end); {
		look := time.Now().Add(lookEvery)
		for len(s.agenda) > 0 && s.agenda[0].at.Before(look) {
			next := s.agenda[0]
			s.agenda = s.agenda[1:]
			<-time.After(time.Until(next.at))
			next.do()
		}
		<-time.After(time.Until(look))
		s.look()
	}
}

func (s *site) oneIn(n int) bool { return s.rand.IntN(n) == 0 }

func (s *site) between(least, most time.Duration) time.Duration {
	return least + time.Duration(s.rand.Int64N(int64(most-least)))
}

func pick[T any](s *site, all ...T) T { return all[s.rand.IntN(len(all))] }

// journal is the history of a run, for the report of a failure. It is safe for concurrent use.
type journal struct {
	mu    sync.Mutex
	lines []line
}

type line struct {
	at    time.Time
	alert string // its name; empty for lines about the whole site
	text  string
}

func (s *site) note(alert, format string, args ...any) { s.journal.note(alert, format, args...) }

func (j *journal) note(alert, format string, args ...any) {
	j.noteAt(time.Now(), alert, format, args...)
}

func (j *journal) noteAt(at time.Time, alert, format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, line{at, alert, clock(at) + " " + fmt.Sprintf(format, args...)})
}

// of is the history of one alert, marked with *, among the events of the site.
func (j *journal) of(alert string) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	var b strings.Builder
	slices.SortStableFunc(j.lines, func(a, b line) int { return a.at.Compare(b.at) })
	for _, l := range j.lines {
		switch l.alert {
		case "":
			b.WriteString("  " + l.text + "\n")
		case alert:
			b.WriteString("* " + l.text + "\n")
		}
	}
	return b.String()
}

func clock(t time.Time) string { return t.UTC().Format("15:04:05.000") }

// fail ends the seed with the history of the alert of this name.
func (s *site) fail(alert, format string, args ...any) {
	if *showLog {
		s.t.Logf("the nodes' log:\n%s", &s.log)
	}
	repeat := fmt.Sprintf("go test ./test/convergence -seed %d -log", s.seed)
	if !s.packs.used {
		repeat += " -packs=false"
	}
	if *onlyStorms {
		repeat += " -storms"
	}
	if *onlyTeams {
		repeat += " -teams"
	}
	if *withSyncBack {
		repeat += " -syncback"
	}
	s.t.Fatalf("seed %d at %s: %s\n%srepeat: %s", s.seed, clock(time.Now()), fmt.Sprintf(format, args...), s.journal.of(alert), repeat)
}
