package simulated

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// outage is half an hour in which something fails, in a whole daemon, with alerts going on.
type outage struct {
	site               site
	begin, middle, end func(w *world) // middle, after a quarter of an hour, is mostly nil
	// perhaps are further lines, which depend on the call that is under way at the begin or the end.
	perhaps []string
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

var lamDown = lamSet(publishertest.Faults{Down: true})

// hangByChance: a query with a long timeout shows as a delay before it fails, and the simulator breaks what hangs when it is healed.
var hangByChance = []string{
	wording.MayBeBehind.Fill(wording.Facts{Subject: "alerts/default", Detail: anyText}),
	alert.CauseOverdue.Wording().Log.Fill(wording.Facts{Subject: "alerts/default"}),
	alert.CauseOverdue.Wording().OverLog.Fill(wording.Facts{Subject: "alerts/default"}),
	notDelivering + anyText + alert.CauseUnreachable.Remedy(),
}

// outages are named after their files in testdata/outages.
var outages = map[string]outage{
	"the-lam-is-down":                        {begin: lamDown, end: healLAM},
	"the-lam-is-down-then-refuses-the-token": {begin: lamDown, middle: lamSet(publishertest.Faults{Status: 401}), end: healLAM},

	"scom-is-down":            {begin: consoleSet(scomtest.Faults{Down: true}), end: healConsole},
	"scom-answers-503":        {begin: consoleSet(scomtest.Faults{Status: 503}), end: healConsole},
	"scom-refuses-the-log-on": {begin: refuseLogOn, end: healConsole},
	"scom-hangs":              {begin: consoleSet(scomtest.Faults{Hang: true}), end: healConsole, perhaps: hangByChance},

	"the-first-of-two-lams":     {site: site{lams: 2}, begin: lamSet(publishertest.Faults{Status: 503}), end: healLAM},
	"the-first-of-two-consoles": {site: site{consoles: 2}, begin: consoleSet(scomtest.Faults{Down: true}), end: healConsole},
}

// run lets the outage happen, and returns the log's lines until a quarter of an hour after its end,
// without their times.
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

	for line := range strings.Lines(w.log.String()[begin:]) {
		if strings.Contains(line, "insecure connection") || strings.Contains(line, "logged on to SCOM") {
			continue
		}
		_, line, _ = strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		lines = append(lines, strings.ReplaceAll(line, "scomconnector.", ""))
	}
	for _, text := range o.perhaps {
		if i := slices.IndexFunc(lines, func(line string) bool { return contains(line, text) }); i >= 0 {
			lines = slices.Delete(lines, i, i+1)
		}
	}
	return lines
}

var (
	clockTime = regexp.MustCompile(`\d\d:\d\d \S+ \(\d\d:\d\d UTC\)|\d\d:\d\d UTC`)
	duration  = regexp.MustCompile(`\b(\d+h)?\d+m\d+s\b`)
	tries     = regexp.MustCompile(`(\{long\}\D*)\d+`)
	response  = regexp.MustCompile(` said=.+`)
)

// Who opens the log after half an hour of outage reads when it began, why, what to do, when it was
// over and what it cost: a line for each change, and none for each try.
func TestGoldenOutageLogs_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, o := range outages {
		t.Run(name, func(t *testing.T) {
			o.site.settings += quick
			inWorld(t, o.site, func(w *world) {
				var got strings.Builder
				for _, line := range o.run(w) {
					line = duration.ReplaceAllString(clockTime.ReplaceAllString(line, "{time}"), "{long}")
					line = response.ReplaceAllString(line, " said={response}")
					// The limit leaves room for advice with a whole command.
					if message, _, _ := strings.Cut(line, ": url="); len(message) > 250 {
						w.t.Errorf("%d characters: %s", len(message), message)
					}
					got.WriteString(tries.ReplaceAllString(line, "${1}{n}") + "\n")
				}
				checkGolden(w.t, "testdata/outages/"+name+".golden", got.String())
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
