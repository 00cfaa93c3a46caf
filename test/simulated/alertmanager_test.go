package simulated

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// alertmanager is the receiver of the manual's entry.
type alertmanager struct {
	publishertest.Alertmanager
	w        *world
	postOnly atomic.Bool // a proxy in front of it refuses a GET
}

// withAlertmanager runs f at a site whose only destination is the manual's Alertmanager. Its clock is behind: an end by ours would not be past there.
func withAlertmanager(t *testing.T, s site, f func(w *world, am *alertmanager)) {
	s.lams, s.settings = noLAM, s.settings+`"Destinations": [`+rig.DestinationEntry(t, "alertmanager")+"],"
	inWorld(t, s, func(w *world) {
		am := &alertmanager{w: w}
		am.ClockAhead = -10 * time.Minute
		defer w.serve("localhost:9093", am)()
		f(w, am)
	})
}

func (w *world) serve(address string, h http.Handler) (stop func()) {
	ln, err := w.net.Listen(address)
	if err != nil {
		w.t.Fatal(err)
	}
	server := &http.Server{Handler: h}
	go server.Serve(ln)
	return func() { server.Close() }
}

func (am *alertmanager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if am.postOnly.Load() && r.Method != http.MethodPost {
		w.Header().Set("Date", time.Now().Add(am.ClockAhead+40*time.Second).UTC().Format(http.TimeFormat))
		http.Error(w, "forbidden", http.StatusForbidden)
		return
	}
	am.Alertmanager.ServeHTTP(w, r)
}

// shows waits until exactly these are firing, each as "NAME SEVERITY".
func (am *alertmanager) shows(within time.Duration, want ...string) {
	am.w.t.Helper()
	for end := time.Now().Add(within); ; am.w.pass(time.Second) {
		var got []string
		for _, a := range am.Firing() {
			got = append(got, strings.TrimSpace(a.Labels["alertname"]+" "+a.Labels["severity"]+" "+a.Labels["team"]))
		}
		if slices.Sort(got); slices.Equal(got, want) {
			return
		}
		if !time.Now().Before(end) {
			am.w.t.Fatalf("after %v %q are firing, want %q", within, got, want)
		}
	}
}

func (w *world) warning(name string) string {
	return w.group.Raise(scomtest.Alert{Name: name, Severity: scomtest.Warning, PrincipalName: "db1.contoso.com"})
}

func (w *world) escalate(id string) {
	w.group.Update(id, "System", func(a *scomtest.Alert) { a.Severity = scomtest.Error })
}

func TestTwoTeamsAtOneAlertmanagerKeepTheirOwnAlerts_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	team := func(name string) string {
		return fmt.Sprintf(`{"Name": %q, "Type": "alertmanager", "Url": "http://localhost:9093", "Mapping": {"labels.team": "'%[1]s'"}}`, name)
	}
	teams := site{lams: noLAM, settings: `"MinPollCycleTime": 10, "Destinations": [` + team("dba") + "," + team("erp") + "],"}
	inWorld(t, teams, func(w *world) {
		am := &alertmanager{w: w}
		defer w.serve("localhost:9093", am)()
		id := w.warning("Offline")
		am.shows(time.Minute, "Offline warning dba", "Offline warning erp")
		w.crashAndStart("primary") // each pipeline then lists the firing alerts
		for second := range 300 {
			if second == 150 {
				w.change("primary", `"Name": "erp"`, `"Name": "sap"`)
			}
			w.pass(time.Second)
			am.shows(0, "Offline warning dba", "Offline warning erp")
		}

		w.escalate(id)
		am.shows(time.Minute, "Offline critical dba", "Offline critical erp")
		w.group.SetState(id, scomtest.Closed, "bob")
		am.shows(time.Minute)
	})
}

func TestAnAlertsLifeAtAlertmanager(t *testing.T) {
	withAlertmanager(t, site{settings: quick}, func(w *world, am *alertmanager) {
		text := `<b>"C:"</b> & {{ .Labels }} ` + strings.Repeat("ü", 5000)
		id := w.group.Raise(scomtest.Alert{Name: "Disk *full*", Description: text, Severity: scomtest.Warning, PrincipalName: "db1.contoso.com"})
		am.shows(5*time.Second, "Disk *full* warning")
		a := am.Firing()[0]
		want := map[string]string{
			"alertname": "Disk *full*", "instance": "db1.contoso.com", "severity": "warning", "management_group": "CONTOSO-MG", "scom_alert_id": id,
		}
		if !maps.Equal(a.Labels, want) || a.Annotations["summary"] != "Disk *full* on db1.contoso.com" {
			t.Errorf("labels %v and summary %q, want %v", a.Labels, a.Annotations["summary"], want)
		}
		if got, cut := strings.CutSuffix(a.Annotations["description"], "ü…"); !cut || len([]rune(got)) > 4000 || !strings.HasPrefix(text, got) {
			t.Errorf("the description is not SCOM's text, cut between characters: %q", got)
		}
		if !strings.HasPrefix(a.GeneratorURL, "http://scom1:80/OperationsManager/") || !strings.HasSuffix(a.GeneratorURL, id) {
			t.Errorf("the link is %q", a.GeneratorURL)
		}
		if left := time.Until(a.EndsAt); (left - am.ClockAhead - 24*time.Hour).Abs() > time.Minute {
			t.Errorf("it ends in %v, want 24 hours", left)
		}

		w.group.Update(id, "bob", func(a *scomtest.Alert) { a.Owner, a.ResolutionState = "bob", 249 })
		w.await("it has its owner", 5*time.Second, func() bool { return am.Firing()[0].Annotations["owner"] == "bob" })
		w.escalate(id)
		am.shows(5*time.Second, "Disk *full* critical")
		am.Restart()
		am.shows(time.Minute, "Disk *full* critical")
		w.group.SetState(id, scomtest.Closed, "bob")
		am.shows(5 * time.Second)
		w.pass(3 * time.Minute)
		am.shows(0)
		w.group.SetState(id, 0, "bob")
		am.shows(5*time.Second, "Disk *full* critical")
		if n := am.PhantomCount(); n > 0 {
			t.Errorf("%d alerts were resolved that had never fired", n)
		}
	})
}

func TestAlertsKeepFiringWhileSCOMIsAway_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withAlertmanager(t, site{settings: slowly}, func(w *world, am *alertmanager) {
		w.warning("a")
		am.shows(2*time.Minute, "a warning")
		w.consoles[0].SetFaults(scomtest.Faults{Down: true})
		am.shows(10*time.Minute, "a warning", "scomconnector critical")
		am.Restart()
		am.shows(time.Minute, "a warning", "scomconnector critical")

		w.stop("primary")
		am.Restart()
		w.start("primary")
		am.shows(10*time.Minute, "scomconnector critical") // nothing says whether the alert is still open
		w.consoles[0].Heal()
		am.shows(3*time.Minute, "a warning")
	})
}

func TestANewLeaderResumesAndResolvesWhatHasChanged_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, postOnly := range []bool{false, true} {
		t.Run(fmt.Sprintf("POST only=%t", postOnly), func(t *testing.T) {
			withAlertmanager(t, site{settings: quick + `"ReconcileMinutes": 1440,`}, func(w *world, am *alertmanager) {
				am.postOnly.Store(postOnly)
				_, worse, closed := w.warning("a"), w.warning("b"), w.warning("c")
				am.shows(5*time.Second, "a warning", "b warning", "c warning")
				w.pass(5 * time.Minute) // no poll shows them any more
				w.stop("primary")
				w.escalate(worse)
				w.escalate(closed)
				w.group.SetState(closed, scomtest.Closed, "System")
				w.start("primary")
				am.shows(10*time.Second, "a warning", "b critical")

				w.pass(5 * time.Minute)
				w.stop("primary")
				am.Restart()
				w.start("primary")
				w.awaitLevel(v1.OK)
				am.shows(time.Second, "a warning", "b critical")
				if n := am.PhantomCount(); n > 0 && !postOnly {
					t.Errorf("%d alerts were resolved that had never fired", n)
				}
			})
		})
	}
}

func TestNewLabelsAndRemovedAlertsLeaveNothingFiring(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withAlertmanager(t, site{settings: quick + `"ReconcileMinutes": 1,`}, func(w *world, am *alertmanager) {
		_, early, late := w.warning("a"), w.warning("b"), w.warning("c")
		am.shows(5*time.Second, "a warning", "b warning", "c warning")
		w.pass(5 * time.Minute)
		w.group.Delete(early)
		w.pass(90 * time.Second) // a reconcile misses it, so the next pipeline never sees it
		w.change("primary", `"Type"`, `"Filter": "name != 'd'", "Mapping": {"labels.team": "'sql'", "severity": "5"}, "Type"`)
		w.warning("d")
		am.shows(10*time.Second, "a critical sql", "b warning", "c critical sql")
		w.group.Delete(late)
		am.shows(15*time.Minute, "a critical sql")
		w.pass(2 * time.Minute)
		am.shows(0, "a critical sql")
		if s := w.status("primary"); s.Verdict.Level != v1.OK || am.PhantomCount() > 0 {
			t.Errorf("%s: %s; %d alerts were resolved that had never fired", s.Verdict.Level, s.Verdict.Text, am.PhantomCount())
		}
	})
}

// Alertmanager notifies of an end only at its group's next interval, and a restart before that loses it.
func TestAnEndIsRepeatedForFiveMinutes_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, state := range []int{254, scomtest.Closed} {
		t.Run(strconv.Itoa(state), func(t *testing.T) {
			withAlertmanager(t, site{settings: quick + `"SeverityMap": {"Resolved": 0},`}, func(w *world, am *alertmanager) {
				id := w.warning("a")
				am.shows(5*time.Second, "a warning")
				w.group.Update(id, "bob", func(a *scomtest.Alert) { a.ResolutionState, a.Severity = state, scomtest.Error })
				am.shows(5 * time.Second)
				for _, want := range []int{1, 1, 0} {
					am.Restart()
					w.pass(170 * time.Second)
					if am.shows(0); am.ResolvedCount() != want || am.PhantomCount() > 0 {
						t.Errorf("it has %d ended alerts, want %d; %d had never fired", am.ResolvedCount(), want, am.PhantomCount())
					}
				}
			})
		})
	}
}

func TestThePageIsAmberBeyondTheLimitOfRepeatedAlerts_Slow(t *testing.T) {
	const limit = 20_000
	testmain.SkipUnlessReal(t)
	withAlertmanager(t, site{settings: slowly + `"ReconcileMinutes": 1,`}, func(w *world, am *alertmanager) {
		ids := w.raise(limit + 3)
		w.pass(70 * time.Second)
		if s := w.status("primary"); s.Verdict.Level != v1.Degraded || !wordingtest.HasExplanation(s.Verdict.Text, alert.CauseUnrepeated) {
			t.Errorf("%s: %s", s.Verdict.Level, s.Verdict.Text)
		}
		if n := len(am.Firing()); n != len(ids) {
			t.Errorf("%d are firing, want all %d", n, len(ids))
		}
		for _, id := range ids[:3] {
			w.group.SetState(id, scomtest.Closed, "System")
		}
		w.await("all are repeated", 5*time.Minute, func() bool { return w.status("primary").Verdict.Level == v1.OK })
	})
}

// The next process does not know the alarm's severity, which is one of its labels.
func TestTheWarningAboutAChatIsResolvedAfterARestart_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const chat = `{"Name": "chat", "Type": "teams", "Url": "http://localhost:81", "UrlSecret": "plain:/workflows/1?sig=abc", "FirstStart": "open"},`
	settings := quick + `"OutageAlertAfter": 300, "Destinations": [` + chat + rig.DestinationEntry(t, "alertmanager") + "],"
	inWorld(t, site{lams: noLAM, settings: settings}, func(w *world) {
		am := &alertmanager{w: w}
		am.postOnly.Store(true)
		defer w.serve("localhost:9093", am)()
		w.warning("disk")
		am.shows(7*time.Minute, "disk warning", "scomconnector warning")
		s := w.status("primary")
		for _, a := range am.Firing() {
			if a.Labels["alertname"] != "disk" && (!strings.Contains(a.Annotations["summary"], s.Verdict.Headline) || a.GeneratorURL != s.Members[0].URL) {
				t.Errorf("got %+v, want the headline %q and a link to the status page", a, s.Verdict.Headline)
			}
		}
		w.crashAndStart("primary")
		w.pass(2 * time.Minute)
		defer w.serve("localhost:81", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusAccepted) }))()
		am.shows(time.Minute, "disk warning")
	})
}
