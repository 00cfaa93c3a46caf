package health

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
)

// diary is a Log whose seconds pass by hand.
type diary struct {
	FindingLogger
	out  bytes.Buffer
	now  time.Time
	calm finding
	role Assessment
	seen firstSeen
}

func newDiary(leading bool) *diary {
	d := &diary{
		now:  time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC),
		calm: finding{Key: deliveringKey, text: "Delivering."},
		role: Assessment{leading: leading, leader: "a"},
	}
	d.FindingLogger = *NewFindingLogger(hclog.New(&hclog.LoggerOptions{Output: &d.out, DisableTime: true}))
	d.pass(10)
	d.out.Reset()
	return d
}

// pass lets seconds pass in which so much is found, and returns what is written.
func (d *diary) pass(seconds int, found ...finding) string {
	d.out.Reset()
	for range seconds {
		d.now = d.now.Add(time.Second)
		p := d.role
		p.healthy, p.findings, p.recovered = d.calm, d.seen.date(d.now, found), map[Key]bool{destinationKey("x"): len(found) == 0, scomKey(""): len(found) == 0}
		d.Observe(d.now, p)
	}
	return d.out.String()
}

// The findings here have texts of their own. The frames around them come from the table.

func lamAway(status, tries int) finding {
	f := finding{
		Key:          destinationKey("x"),
		level:        v1.Stopped,
		text:         fmt.Sprint("LAM one answers ", status),
		remedy:       "fix it",
		endedLogText: "LAM one takes events again",
	}
	f.httpStatus, f.tries = status, tries
	return f
}

func spareFails() finding {
	key := Key{AreaDestination, alert.CauseSpareEndpointDown, "two"}
	return finding{Key: key, level: v1.Degraded, stillDelivering: true, text: "LAM two fails", remedy: "fix it", endedLogText: "LAM two can be used again"}
}

func follows(leader string) finding {
	return finding{Key: Key{AreaOther, alert.CauseStandby, leader}, text: "follows " + leader}
}

// logged describes a line of the log. The zero value is no line.
type logged struct {
	level  string
	phrase wording.Phrase // empty: none
	parts  []string
}

func line(level string, phrase wording.Phrase, parts ...string) logged {
	return logged{level, phrase, parts}
}

// is reports whether got is that line and no more.
func (l logged) is(got string) bool {
	if l.level == "" {
		return got == ""
	}
	return strings.Count(got, "\n") == 1 && strings.HasPrefix(got, "["+l.level+"]") && (l.phrase == "" || wordingtest.HasExplanation(got, l.phrase)) &&
		!slices.ContainsFunc(l.parts, func(part string) bool { return !strings.Contains(got, part) })
}

// step is what was logged, and what should have been.
type step struct {
	got  string
	want logged
}

func checkSteps(t *testing.T, steps ...step) {
	t.Helper()
	for i, s := range steps {
		if !s.want.is(s.got) {
			t.Errorf("step %d: got %q, want %+v", i, s.got, s.want)
		}
	}
}

// An outage is a line at its begin, one where its cause changes, and one at its end; a failure that is the same makes none.
func TestAnOutageIsALineAtEachChange(t *testing.T) {
	d := newDiary(true)
	checkSteps(t,
		step{d.pass(600, lamAway(503, 5)), line("ERROR", wording.NotDelivering, "03:00 UTC", "LAM one answers 503", "fix it")},
		step{d.pass(7200, lamAway(503, 50)), logged{}},
		step{d.pass(600, lamAway(401, 60)), line("ERROR", wording.NotDelivering, "03:00 UTC", "LAM one answers 401", "fix it")},
		step{d.pass(600, lamAway(401, 70), spareFails()), logged{}}, // it is a part of it
		step{d.pass(600), line("INFO", wording.DeliveringAgain, "LAM one takes events again", "2h30m0s", "70")},
		step{d.pass(600, spareFails()), line("WARN", wording.DeliveringBut, "LAM two fails", "fix it")},
		step{d.pass(600), line("INFO", wording.Ended, "LAM two can be used again", "10m0s")},
		step{d.pass(7200), logged{}},
	)
}

// An outage right after one that has ended is told as soon as any other.
func TestAnOutageRightAfterAnotherIsTold(t *testing.T) {
	d := newDiary(true)
	down, up := line("ERROR", wording.NotDelivering), line("INFO", wording.DeliveringAgain)
	checkSteps(t,
		step{d.pass(60, lamAway(503, 1)), down}, step{d.pass(10), up},
		step{d.pass(4, lamAway(503, 1)), down}, step{d.pass(10), up},
		step{d.pass(1, lamAway(503, 1)), logged{}}, step{d.pass(10), line("WARN", wording.Brief, "LAM one answers 503")},
	)
}

// The next leader does not speak of itself as of another one, and says that it delivers.
func TestWhoLeadsAfterATimeWithoutALeaderSaysSo(t *testing.T) {
	none := finding{Key: noLeaderKey, level: v1.Stopped, text: "etcd does not answer", remedy: "start it"}
	d := newDiary(true)
	d.role.leading, d.role.leader = false, ""
	d.pass(60, none)
	d.role.leading, d.role.leader = true, "a"
	got := d.pass(10)
	want := alert.CauseNoLeader.Wording().OverLog.Fill(wording.Facts{Leading: true, Duration: "1m0s"})
	if !strings.Contains(got, want) || !strings.Contains(got, "Delivering.") {
		t.Errorf("got %q", got)
	}
}

// Of what is told once, several outages side by side are told one by one, and delivery goes on when the last is over.
func TestDeliveryGoesOnWhenTheLastOutageIsOver(t *testing.T) {
	d := newDiary(true)
	scom := finding{Key: scomKey("x"), level: v1.Stopped, text: "SCOM console c answers 503", endedLogText: "SCOM is read again"}
	other := scom
	other.Subject = "y" // of another pipeline: the same story
	member := finding{
		Key:             Key{AreaOther, alert.CauseMemberDown, "b"},
		level:           v1.Degraded,
		stillDelivering: true,
		text:            "b is not in contact.",
		endedLogText:    "b is there again",
	}
	got := d.pass(600, lamAway(503, 0), scom, other, member)
	if strings.Count(got, "\n") != 3 || strings.Count(got, "SCOM console") != 1 || !strings.Contains(got, "[WARN]  b is not in contact.") {
		t.Errorf("begin: got\n%s", got)
	}
	d.role.recovered = nil
	got = ""
	for range 600 {
		d.now = d.now.Add(time.Second)
		p := d.role
		p.healthy, p.findings, p.recovered = d.calm, d.seen.date(d.now, []finding{scom, member}), map[Key]bool{destinationKey("x"): true}
		d.out.Reset()
		d.Observe(d.now, p)
		got += d.out.String()
	}
	checkSteps(t, step{got, line("INFO", wording.StillStopped, "LAM one takes events again", "10m0s")})
	first, second, _ := strings.Cut(d.pass(600), "\n")
	checkSteps(t,
		step{first + "\n", line("INFO", wording.DeliveringAgain, "SCOM is read again", "20m0s")},
		step{second, line("INFO", wording.Ended, "b is there again")},
	)
}

// What a new term has not met yet is not over.
func TestAnOutageOutlivesANewTerm(t *testing.T) {
	d := newDiary(true)
	d.pass(60, lamAway(503, 1))
	p := d.role
	p.healthy, p.recovered = d.calm, map[Key]bool{destinationKey("x"): false}
	d.out.Reset()
	for range 60 {
		d.now = d.now.Add(time.Second)
		d.Observe(d.now, p)
	}
	if got := d.out.String() + d.pass(60, lamAway(503, 1)); got != "" {
		t.Errorf("got\n%s", got)
	}
	if got := d.pass(60); !line("INFO", wording.DeliveringAgain).is(got) {
		t.Errorf("got\n%s", got)
	}
}

// A node that loses leadership and leads again, with nobody in between, tells the end of what it has told the begin of, and no begin twice.
func TestAnOutageIsTheSameAfterAnElection(t *testing.T) {
	d := newDiary(true)
	d.pass(60, lamAway(503, 5))
	d.role = Assessment{}
	d.calm = follows("")
	if got := d.pass(200); strings.Contains(got, "LAM one") { // longer than what is out of sight is remembered
		t.Errorf("while nobody leads: got\n%s", got)
	}
	d.role = Assessment{leading: true, leader: "a"}
	d.calm = finding{Key: deliveringKey, text: "Delivering."}
	if got := d.pass(60, lamAway(503, 9)); got != "" {
		t.Errorf("leading again: got\n%s", got)
	}
	if got := d.pass(60); !line("INFO", wording.DeliveringAgain).is(got) {
		t.Errorf("in the end: got\n%s", got)
	}
}

// The other nodes tell whom they follow and what is wrong with themselves; the rest stands in the leader's log.
func TestAFollowerTellsWhatItSees(t *testing.T) {
	d := newDiary(false)
	heard := lamAway(503, 1)
	heard.loggedElsewhere = true
	none := finding{Key: noLeaderKey, level: v1.Stopped, text: "a is out of contact", remedy: "start a"}
	full := finding{Key: Key{AreaNode, alert.CauseDiskLow, ""}, level: v1.Degraded, text: "disk full", remedy: "make room", endedLogText: "room again"}
	under := func(leader string, found ...finding) string {
		d.calm, d.role.leader = follows(leader), leader
		return d.pass(600, found...)
	}
	newLeader := alert.CauseNoLeader.Wording().OverLog.Fill(wording.Facts{Leader: "b", Duration: "10m0s"})
	checkSteps(t,
		step{under("a", heard, spareFails()), line("INFO", "", "follows a")},
		step{under("a", heard, full), line("WARN", "", "disk full", "make room")},
		step{under("a", heard), line("INFO", wording.Ended, "room again", "10m0s")},
		step{under("", none), line("ERROR", wording.NotDelivering, "a is out of contact", "start a")},
		step{under("b"), line("INFO", "", newLeader)},
		step{under("a"), line("INFO", "", "follows a")},
		step{under("a"), logged{}},
	)
}

// Who stops leading says nothing of what the next leader will tell.
func TestWhoLeadsNoMoreLeavesItToTheNextLeader(t *testing.T) {
	d := newDiary(true)
	d.pass(60, lamAway(503, 1))
	d.role = Assessment{leader: "b"}
	d.calm = follows("b")
	if got, want := d.pass(3600), "[INFO]  follows b\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	d.role, d.calm = Assessment{leading: true, leader: "a"}, finding{Key: deliveringKey, text: "Delivering."}
	if got := d.pass(60, lamAway(503, 1)); strings.Count(got, "\n") != 1 || !wordingtest.HasExplanation(got, wording.NotDelivering) {
		t.Errorf("leading again: got\n%s", got)
	}
}

func TestATimeIsSaidOnceWhereTheZoneIsUTC(t *testing.T) {
	defer func(l *time.Location) { time.Local = l }(time.Local)
	now := time.Now()
	for zone, want := range map[*time.Location]string{
		time.UTC:                        now.UTC().Format("15:04 UTC"),
		time.FixedZone("CET", 3600):     fmt.Sprintf("%s CET (%s UTC)", now.UTC().Add(time.Hour).Format("15:04"), now.UTC().Format("15:04")),
		time.FixedZone("Lagos+0", 0):    now.UTC().Format("15:04 UTC"),
		time.FixedZone("-03", -10_800):  fmt.Sprintf("%s UTC-03 (%s UTC)", now.UTC().Add(-3*time.Hour).Format("15:04"), now.UTC().Format("15:04")),
		time.FixedZone("India", 19_800): fmt.Sprintf("%s India (%s UTC)", now.UTC().Add(330*time.Minute).Format("15:04"), now.UTC().Format("15:04")),
	} {
		time.Local = zone
		if got := verdictText(finding{level: v1.Stopped, text: "x", since: now}); got != wording.NotDelivering.Fill(wording.Facts{Time: want, Detail: "x"}) {
			t.Errorf("%s: got %q, want %q", zone, got, want)
		}
	}
}
