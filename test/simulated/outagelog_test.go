package simulated

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// outage is half an hour in which something fails, in a whole daemon, with alerts going on.
type outage struct {
	site               site
	begin, middle, end func(w *world) // middle, after a quarter of an hour, is mostly nil
	// want are the lines of the log from the begin to a quarter of an hour after the end.
	want []string
	// perhaps are further lines, which depend on the call that is under way at the begin or the end.
	perhaps []string
	// only, where it is set, selects the lines that are looked at: changes of leader have lines of their own.
	only func(line string) bool
}

func lamSet(f publishertest.Faults) func(w *world) { return func(w *world) { w.lams[0].SetFaults(f) } }

func consoleSet(f scomtest.Faults) func(w *world) {
	return func(w *world) { w.consoles[0].SetFaults(f) }
}

func healLAM(w *world) { w.lams[0].SetFaults(publishertest.Faults{}) }

func healConsole(w *world) { w.consoles[0].Heal() }

func refuseLogOn(w *world) {
	w.consoles[0].SetFaults(scomtest.Faults{WrongPassword: true})
	w.consoles[0].DropSessions()
}

// about is a lower layer's description of a fault, of which only these facts count.
func about(facts ...string) string { return anyText + strings.Join(facts, anyText) + anyText }

// stopLine is the line with which an outage begins.
func stopLine(node, detail, advice, fields string) string {
	return "[ERROR] " + node + ": " + wording.NotDelivering.Fill(wording.Facts{Time: anyText, Detail: detail}) + " Do: " + advice + ": " + fields
}

// resumeLine is the line with which an outage ends.
func resumeLine(node, end string) string {
	return "[INFO]  " + node + ": " + wording.DeliveringAgain.Fill(wording.Facts{Detail: end})
}

func warnLine(node, text, advice, fields string) string {
	return "[WARN]  " + node + ": " + text + anyText + " Do: " + advice + ": " + fields
}

func overLine(node string, cause alert.Cause, subject string) string {
	return "[INFO]  " + node + ": " + ended(cause, wording.Facts{Subject: subject}, 0) + "."
}

func ended(cause alert.Cause, facts wording.Facts, tries int) string {
	return wording.Ended.Fill(wording.Facts{Detail: cause.Wording().OverLog.Fill(facts), Duration: anyText, Count: tries})
}

func selfAlertLine(kind string, severity int) string {
	return fmt.Sprintf("[INFO]  primary.poller.send: self-alert sent: pipeline=alerts/default kind=%s severity=%d", kind, severity)
}

func lamBegins(node string) string {
	return stopLine(node, about("lam1"), alert.CauseDestinationDown.Remedy(), lamURL+" said=EOF")
}

func lamEnds(node string) string {
	return resumeLine(node, ended(alert.CauseDestinationDown, wording.Facts{Server: "lam1"}, anyCount))
}

const (
	lamURL  = "url=http://lam1:80/events/scom"
	scomURL = "url=http://scom1:80/OperationsManager"
	anySaid = " said=" + anyText
	cutSaid = ` said="connection lost: EOF"`
)

var (
	lamDown    = lamSet(publishertest.Faults{Down: true})
	scomBegins = stopLine("primary", about("scom1"), alert.CauseUnreachable.Remedy(), scomURL+cutSaid)
	scomEnds   = resumeLine("primary", ended(alert.CauseSCOMDown, wording.Facts{}, anyCount))
	toldBegin  = selfAlertLine("scom-outage", 5)
	toldEnd    = selfAlertLine("scom-outage", 0)
)

// hangByChance: a query with a long timeout shows as a delay before it fails, and the simulator breaks what hangs when it is healed.
var hangByChance = []string{
	"[INFO]  primary: " + anyText + wording.MayBeBehind.Fill(wording.Facts{Subject: "alerts/default", Detail: anyText}),
	"[WARN]  primary: " + deliveringBut(alert.CauseOverdue.Wording().Log.Fill(wording.Facts{Subject: "alerts/default"})),
	overLine("primary", alert.CauseOverdue, "alerts/default"),
	scomBegins,
}

func awayLine(node, text, member string) string {
	return warnLine(node, text, action(alert.CauseMemberDown, wording.Facts{Subject: member}), "said="+anyText)
}

var outages = map[string]outage{
	"the LAM is down": {begin: lamDown, end: healLAM, want: []string{lamBegins("primary"), lamEnds("primary")}},
	"the LAM is down, then refuses the token": {begin: lamDown, middle: lamSet(publishertest.Faults{Status: 401}), end: healLAM, want: []string{
		lamBegins("primary"),
		stopLine("primary", about("lam1", "401"), alert.CauseEndpointAccess.RemedyAt("lam1"),
			lamURL+` said="{\"success\":false,\"message\":\"Unauthorized\"}"`),
		lamEnds("primary"),
	}},
	"SCOM is down": {begin: consoleSet(scomtest.Faults{Down: true}), end: healConsole, want: []string{scomBegins, toldBegin, toldEnd, scomEnds}},
	"SCOM answers 503": {begin: consoleSet(scomtest.Faults{Status: 503}), end: healConsole, want: []string{
		stopLine("primary", about("scom1", "503"), alert.CauseServerError.Remedy(), scomURL+anySaid), toldBegin, toldEnd, scomEnds,
	}},
	"SCOM refuses the log-on": {begin: refuseLogOn, end: healConsole, want: []string{
		stopLine("primary", about("scom1", `CONTOSO\svc-moogsoft`, "401"), alert.CauseLogonRejected.RemedyAt("scom1"), scomURL+anySaid),
		selfAlertLine("scom-logon", 5), selfAlertLine("scom-logon", 0), scomEnds,
	}},
	"SCOM hangs": {begin: consoleSet(scomtest.Faults{Hang: true}), end: healConsole, perhaps: hangByChance, want: []string{
		stopLine("primary", about("scom1"), alert.CauseSlow.Remedy(), scomURL+anySaid),
		toldBegin, toldEnd, scomEnds,
	}},
	"the first of two LAMs": {site: site{lams: 2}, begin: lamSet(publishertest.Faults{Status: 503}), end: healLAM, want: []string{
		warnLine("primary", deliveringBut(spareDown(alert.CauseSpareEndpointDown, "lam1")), alert.CauseEndpointServerError.Remedy(), lamURL),
		overLine("primary", alert.CauseSpareEndpointDown, "lam1"),
	}},
	"the first of two consoles": {site: site{consoles: 2}, begin: consoleSet(scomtest.Faults{Down: true}), end: healConsole, want: []string{
		warnLine("primary", deliveringBut(spareDown(alert.CauseSpareConsoleDown, "scom1")), alert.CauseUnreachable.Remedy(), scomURL+cutSaid),
		overLine("primary", alert.CauseSpareConsoleDown, "scom1"),
	}},
	// The node that takes over has not seen the outage, and its log has the end.
	"an outage that ends by a handover": {
		site:  site{nodes: 3, node: fewHeartbeats(), settings: `"Failback": "manual",`},
		begin: func(w *world) { w.sever("primary", "lam1") }, end: func(w *world) { w.restore("primary", "lam1") },
		only: stopsOrResumes,
		want: []string{
			stopLine("primary", about("lam1"), anyText, anyText),
			strings.TrimSuffix(resumeLine("secondary", ended(alert.CauseDestinationDown, wording.Facts{}, 0)), ".") + ": since=" + anyText,
		},
	},
	// The followers say nothing of it: it is in the leader's log.
	"the LAM of three nodes": {
		site: site{nodes: 3, node: fewHeartbeats()}, begin: lamDown, end: healLAM, want: []string{lamBegins("primary"), lamEnds("primary")},
	},
	// The leader says what it means that a member is away, the others that they do not reach it: a line each, and one when it is back.
	"a follower of three": {
		site:  site{nodes: 3, node: fewHeartbeats(), settings: `"Failback": "manual",`},
		begin: func(w *world) { w.stop("secondary") }, end: func(w *world) { w.start("secondary") },
		only: regexp.MustCompile(` scomconnector\.(primary|witness)`).MatchString,
		want: []string{
			awayLine("primary", deliveringBut(explanation(alert.CauseMemberDown, wording.Facts{Node: "secondary (127.0.0.2)"})), "secondary"),
			overLine("primary", alert.CauseMemberDown, "secondary"),
			"[WARN]  witness: " + explanation(alert.CauseLinkDown, wording.Facts{Node: "secondary"}) + anyText + ":" + anySaid,
			overLine("witness", alert.CauseLinkDown, "secondary"),
		},
	},
	// The new leader says it once, since when it has lasted; the other says whom it follows.
	"another leader in the middle": {
		site:  site{nodes: 3, node: fewHeartbeats(), settings: `"Failback": "manual",`},
		begin: lamDown, middle: func(w *world) { w.stop("primary") }, end: healLAM, only: aboutDelivery,
		want: []string{
			lamBegins("primary"),
			"[INFO]  witness: " + anyText + explanation(alert.CauseWitness, wording.Facts{Leader: "secondary", Detail: "."}) + ".",
			lamBegins("secondary"),
			awayLine("secondary", explanation(alert.CauseMemberDown, wording.Facts{Node: "primary (127.0.0.1)"}), "primary"),
			lamEnds("secondary"),
		},
	},
}

func stopsOrResumes(line string) bool {
	return contains(line, notDelivering) || wordingtest.HasExplanation(line, wording.NotDeliveringAtTimes) ||
		wordingtest.HasExplanation(line, wording.DeliveringAgain)
}

var pipelineLogger = regexp.MustCompile(` scomconnector\.[a-z]+\.(publisher|scom|poller)`)

// aboutDelivery selects the lines of pipelines, and those in which a node states its role, a server's fault, or that the Primary is away.
func aboutDelivery(line string) bool {
	return stopsOrResumes(line) || claimsDelivery(line) || pipelineLogger.MatchString(line) ||
		wordingtest.HasExplanation(line, alert.CauseStandby) || wordingtest.HasExplanation(line, alert.CauseWitness) ||
		contains(line, explanation(alert.CauseMemberDown, wording.Facts{Node: "primary (127.0.0.1)"})) ||
		strings.Contains(line, "lam1") || strings.Contains(line, "scom1")
}

// run lets the outage happen, and returns the log's lines without their times.
func (o outage) run(w *world) (lines []string) {
	w.raise(3)
	w.awaitDelivered(time.Minute)
	w.pass(time.Minute)
	begin := len(w.log.String())
	o.begin(w)
	for i := range 30 {
		if i == 15 && o.middle != nil {
			o.middle(w)
		}
		w.pass(time.Minute)
		w.raise(1)
	}
	o.end(w)
	w.awaitDelivered(70 * time.Minute)
	for range 15 {
		w.pass(time.Minute)
		w.raise(1)
	}
	// A connection that is closed while a request is on its way ends in one of three ways.
	uniform := strings.NewReplacer("scomconnector.", "", "\n", "",
		`"http: server closed idle connection"`, "EOF", "http: server closed idle connection", "EOF", `"io: read/write on closed pipe"`, "EOF")
	for line := range strings.Lines(w.log.String()[begin:]) {
		if o.only != nil && !o.only(line) || strings.Contains(line, "insecure connection") || strings.Contains(line, "logged on to SCOM") {
			continue
		}
		_, line, _ = strings.Cut(line, " ")
		lines = append(lines, uniform.Replace(line))
	}
	for _, line := range o.perhaps {
		lines, _ = without(lines, line)
	}
	return lines
}

func isLine(got, want string) bool {
	return regexp.MustCompile("^" + pattern(want) + "$").MatchString(got)
}

// without removes the first line that is as wanted.
func without(lines []string, want string) (rest []string, found bool) {
	i := slices.IndexFunc(lines, func(line string) bool { return isLine(line, want) })
	if i < 0 {
		return lines, false
	}
	return slices.Concat(lines[:i], lines[i+1:]), true
}

// logged reports whether the lines are those that the outage should leave.
func (o outage) logged(lines []string) bool {
	if o.only == nil {
		return slices.EqualFunc(lines, o.want, isLine)
	}
	for _, want := range o.want { // of two nodes that say something in the same moment, either may be first
		var found bool
		if lines, found = without(lines, want); !found {
			return false
		}
	}
	return len(lines) == 0
}

func (o outage) check(t *testing.T, lines []string) {
	t.Helper()
	if !o.logged(lines) {
		t.Errorf("the log says\n%s\nwant\n%s", strings.Join(lines, "\n"), strings.Join(o.want, "\n"))
	}
}

// Who opens the log after half an hour of outage reads when it began, why, what to do, when it was over and what it cost: a line
// for each change, and none for each try.
func TestAnOutageInTheLog(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, o := range outages {
		if o.site.nodes <= 1 {
			continue // TestGoldenOutageLogs checks these
		}
		t.Run(name, func(t *testing.T) {
			o.site.settings += quick
			inWorld(t, o.site, func(w *world) { o.check(w.t, o.run(w)) })
		})
	}
}

var update = flag.Bool("update", false, "rewrite the golden files")

var (
	clockTime = regexp.MustCompile(`\d\d:\d\d \S+ \(\d\d:\d\d UTC\)|\d\d:\d\d UTC`)
	duration  = regexp.MustCompile(`\b(\d+h)?\d+m\d+s\b`)
	tries     = regexp.MustCompile(`(\{long\}\D*)\d+`)
)

// The outages of a single node: their lines, and also their whole text, without what changes by chance.
func TestGoldenOutageLogs(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, o := range outages {
		if o.site.nodes > 1 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			o.site.settings += quick
			inWorld(t, o.site, func(w *world) {
				lines := o.run(w)
				o.check(w.t, lines)
				var got strings.Builder
				for _, line := range lines {
					line, _, _ = strings.Cut(line, ": url=")
					line = duration.ReplaceAllString(clockTime.ReplaceAllString(line, "{time}"), "{long}")
					if len(line) > 250 { // there is room for advice with a whole command
						w.t.Errorf("%d characters: %s", len(line), line)
					}
					got.WriteString(tries.ReplaceAllString(line, "${1}{n}") + "\n")
				}
				checkGolden(w.t, "testdata/outages/"+strings.NewReplacer(" ", "-", ",", "").Replace(strings.ToLower(name))+".golden", got.String())
			})
		})
	}
}

func checkGolden(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != strings.ReplaceAll(string(want), "\r\n", "\n") {
		t.Errorf("the log differs from %s: run this test with -update, and read the difference. It says\n%s", path, got)
	}
}
