package simulated

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// quick makes back-offs short against the hours that pass in a bubble, long against its milliseconds.
const quick = `"LowerTimeoutBound": 2, "UpperTimeoutBound": 20, "HeartbeatSeconds": 0,`

// inBothModes runs a test against consoles in network mode, and again in Windows mode.
func inBothModes(t *testing.T, test func(t *testing.T, windows bool)) {
	t.Parallel()
	t.Run("network", func(t *testing.T) { test(t, false) })
	t.Run("windows", func(t *testing.T) { test(t, true) })
}

// A fault of SCOM's web console holds alerts back for as long as it lasts; then all of them arrive,
// and the page has said why.
func TestConsoleFaultLosesNothing(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inBothModes(t, consoleFaults)
}

func consoleFaults(t *testing.T, windows bool) {
	outage := rig.ScaledSize(20 * time.Minute)
	for name, c := range map[string]struct {
		faults scomtest.Faults
		lasts  time.Duration
		says   string // on the page during the fault; empty: it must continue to deliver
	}{
		"down":                   {scomtest.Faults{Down: true}, outage, notDelivering},
		"hanging":                {scomtest.Faults{Hang: true}, outage, notDelivering},
		"silent after the head":  {scomtest.Faults{HangBody: true}, outage, notDelivering},
		"503":                    {scomtest.Faults{Status: 503}, outage, "503"},
		"HTML":                   {scomtest.Faults{HTML: true}, outage, notDelivering},
		"a log-in page":          {scomtest.Faults{RedirectToLogin: true}, outage, notDelivering},
		"broken JSON":            {scomtest.Faults{BadJSON: true}, outage, notDelivering},
		"cut in the middle":      {scomtest.Faults{CutAfterBytes: 2000, Path: "data/alert"}, outage, notDelivering},
		"ended cleanly too soon": {scomtest.Faults{CutAfterBytes: 2000, CutCleanly: true, Path: "data/alert"}, outage, notDelivering},
		"every third answer 502": {scomtest.Faults{Status: 502, Every: 3}, outage, ""},
		"session gone":           {scomtest.Faults{SessionGone: true}, time.Minute, ""},
		"clock 10 min ahead":     {scomtest.Faults{ClockOffset: 10 * time.Minute}, 40 * time.Minute, ""},
		"clock 10 min behind":    {scomtest.Faults{ClockOffset: -10 * time.Minute}, 40 * time.Minute, ""},
		"no Date header":         {scomtest.Faults{NoDate: true}, outage, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: quick, windows: windows}, func(w *world) {
				ids := w.raise(30)
				w.awaitDelivered(30 * time.Second)
				w.consoles[0].SetFaults(c.faults)
				half := c.lasts / 2
				w.pass(half)
				for i, id := range ids {
					if i%3 == 0 {
						w.group.SetState(id, scomtest.Closed, "System")
					} else {
						w.group.Repeat(id)
					}
				}
				w.raise(30)
				w.pass(half)
				if c.says == "" {
					w.awaitDelivered(3 * time.Minute)
				} else if v := w.status("primary").Verdict; !contains(v.Text, c.says) || v.Do == "" {
					t.Errorf("the page says %q, do %q; want it to contain %q and to say what to do", v.Text, v.Do, c.says)
				}
				w.consoles[0].Heal()
				w.awaitDelivered(2 * time.Minute)
				w.checkWell(0)
				w.checkNoBadLogOn()
			})
		})
	}
}

// checkWell demands that the page is green again, that no alert came twice, and that so many are parked.
func (w *world) checkWell(parked int) {
	w.t.Helper()
	w.await("the page is green", 2*time.Minute, func() bool {
		v := w.status("primary").Verdict
		return v.Level == "ok" || parked > 0 && wordingtest.HasExplanation(v.Text, alert.CauseParked)
	})
	if n := w.status("primary").Parked.Count; n != parked {
		w.t.Errorf("%d entries are parked, want %d", n, parked)
	}
	if d := w.duplicates(); d > 0 {
		w.t.Errorf("%d events arrived twice, want none", d)
	}
}

// checkNoBadLogOn demands that nobody came a step nearer to a locked account, and that Windows mode was used where it was asked for.
func (w *world) checkNoBadLogOn() {
	w.t.Helper()
	if n := w.group.BadLogons(scomtest.DefaultAccount.User); n != 0 {
		w.t.Errorf("%d bad log-ons, want none", n)
	}
	for i, c := range w.consoles {
		if n := c.Counters(); w.auth == "windows" && n.Logons > 0 && n.Handshakes == 0 {
			w.t.Errorf("console %d: no connection was logged on", i+1)
		}
	}
}

// A lasting outage of SCOM is told in Moogsoft itself, and so is its end.
func TestSCOMOutageIsToldInMoogsoft(t *testing.T) { inBothModes(t, scomOutageIsTold) }

func scomOutageIsTold(t *testing.T, windows bool) {
	inWorld(t, site{windows: windows, settings: quick}, func(w *world) {
		w.raise(3)
		w.awaitDelivered(30 * time.Second)
		w.consoles[0].SetFaults(scomtest.Faults{Down: true})
		w.pass(4 * time.Minute)
		if got := w.own("scom-outage"); len(got) != 0 {
			t.Errorf("self-alerts after 4 minutes: %v, want none before OutageAlertAfter (5 min)", got)
		}
		w.pass(3 * time.Minute)
		if got, want := fmt.Sprint(w.own("scom-outage")), "[5]"; got != want {
			t.Errorf("self-alerts after 7 minutes: severities %s, want %s", got, want)
		}
		w.consoles[0].Heal()
		w.pass(2 * time.Minute)
		if got, want := fmt.Sprint(w.own("scom-outage")), "[5 0]"; got != want {
			t.Errorf("self-alerts after recovery: severities %s, want %s", got, want)
		}
	})
}

// A SCOM that takes connections and answers nothing is told on the page once a poll has timed out, by the
// leader after that, too, and since when it hangs.
func TestTheVerdictTellsOfASCOMThatHangs(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.raise(3)
		w.awaitDelivered(30 * time.Second)
		hung := time.Now()
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		w.pass(80 * time.Second) // a slow question may take 60
		if v := w.status("primary").Verdict; v.Level == "ok" || claimsDelivery(v.Text) || v.Do == "" {
			t.Errorf("80 s into it the page says %s %q, do %q", v.Level, v.Text, v.Do)
		}
		w.pass(70 * time.Second)
		v := w.status("primary").Verdict
		if v.Level != "stopped" || v.Since.Before(hung) || v.Since.After(hung.Add(80*time.Second)) {
			t.Errorf("150 s into it the page says %s %q since %v; it hangs since %v", v.Level, v.Text, v.Since, hung)
		}
		if got := w.own("scom-outage"); len(got) != 0 {
			t.Errorf("self-alerts before OutageAlertAfter: %v", got)
		}
		w.stop("primary")
		w.pass(80 * time.Second)
		if next := w.status("secondary").Verdict; next.Level == "ok" || next.Since.Sub(v.Since).Abs() > time.Second {
			t.Errorf("80 s into its term the next leader says %s %q since %v; the last one said since %v", next.Level, next.Text, next.Since, v.Since)
		}
		w.start("primary")
		w.consoles[0].Heal()
		w.raise(2)
		w.awaitDelivered(5 * time.Minute)
		w.pass(10 * time.Second)
		if v := w.status(w.leader()).Verdict; v.Level != "ok" {
			t.Errorf("afterwards the page says %s %q", v.Level, v.Text)
		}
	})
}

// SCOM is away from the very first day, when not even its management group's name is known: that is
// an outage like any other.
func TestSCOMAwayFromTheFirstDayIsTold(t *testing.T) { inBothModes(t, scomAwayFromTheFirstDay) }

func scomAwayFromTheFirstDay(t *testing.T, windows bool) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{windows: windows, unnamed: true, settings: `"LowerTimeoutBound": 2, "UpperTimeoutBound": 20,`})
		defer w.close()
		w.raise(3)
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		w.start("primary")
		w.pass(7 * time.Minute)
		if v := w.status("primary").Verdict; !contains(v.Text, notDelivering) {
			t.Errorf("the page says %q", v.Text)
		}
		if got, want := fmt.Sprint(w.own("scom-outage")), "[5]"; got != want {
			t.Errorf("self-alerts after 7 minutes: severities %s, want %s", got, want)
		}
		if !windows { // another term clears the alarm
			w.stop("primary")
			w.start("primary")
			w.pass(5 * time.Second)
		}
		w.consoles[0].Heal()
		w.awaitDelivered(2 * time.Minute)
		w.pass(time.Minute)
		if got, want := fmt.Sprint(w.own("scom-outage")), "[5 0]"; got != want {
			t.Errorf("self-alerts after recovery: severities %s, want %s", got, want)
		}
		signatures := map[string]bool{}
		for _, e := range w.lams[0].Received() {
			if strings.HasSuffix(e.ExternalID, "::scom-outage") {
				signatures[e.ExternalID] = true
			}
		}
		if len(signatures) != 1 {
			t.Errorf("the alarm and its end have different signatures: %v", signatures)
		}
		w.checkWell(0)
	})
}

// A password's file that was corrected is used at once; the old password is not sent again.
func TestCorrectedPasswordFileIsUsedAtOnce(t *testing.T) { inBothModes(t, correctedPasswordFile) }

func correctedPasswordFile(t *testing.T, windows bool) {
	file := filepath.Join(t.TempDir(), "password")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("wrong")
	inWorld(t, site{windows: windows, settings: quick, password: "file:" + file}, func(w *world) {
		w.raise(3)
		w.pass(time.Minute)
		if got := w.group.BadLogons(scomtest.DefaultAccount.User); got != 2 {
			t.Errorf("%d bad log-ons with a wrong password, want 2", got)
		}
		write(scomtest.DefaultAccount.Password)
		w.awaitDelivered(30 * time.Second)
		w.pass(15 * time.Minute)
		if got := w.group.BadLogons(scomtest.DefaultAccount.User); got != 2 {
			t.Errorf("%d bad log-ons after the correction, want no more than before", got)
		}
		w.checkWell(0)
	})
}

// Rows that are committed up to 30 s after the time they carry are not missed.
func TestLateCommitsArrive(t *testing.T) { inBothModes(t, lateCommitsArrive) }

func lateCommitsArrive(t *testing.T, windows bool) {
	late := func(r *rand.Rand) time.Duration { return time.Duration(r.Int64N(int64(30 * time.Second))) }
	inWorld(t, site{windows: windows, scom: scomtest.Options{LateCommit: late, Seed: 7}, settings: quick}, func(w *world) {
		for range 60 {
			w.raise(5)
			w.pass(2 * time.Second)
		}
		w.pass(30 * time.Second)
		w.awaitDelivered(time.Minute)
		w.checkWell(0)
	})
}

// 15,000 rows in one answer: duplicates among them, in no order.
func TestStormOf15000(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inBothModes(t, stormOf15000)
}

func stormOf15000(t *testing.T, windows bool) {
	inWorld(t, site{windows: windows, scom: scomtest.Options{DuplicateEvery: 10}, settings: quick}, func(w *world) {
		w.raise(10)
		w.awaitDelivered(30 * time.Second)
		w.raise(15_000)
		w.awaitDelivered(2 * time.Minute)
		w.checkWell(0)
		if got := w.status("primary").Totals.Processed; got != 15_010 {
			t.Errorf("total alerts processed: %d, want 15010", got)
		}
	})
}

// A server that knows no column but the three that matter, and every way of writing values.
func TestEveryShapeOfAnAnswer(t *testing.T) {
	t.Parallel()
	for name, shape := range map[string]scomtest.Shape{
		"only the needed columns": {OnlyNeeded: true},
		"all is text":             {NumbersAsStrings: true, State: scomtest.StateText, BooleansAsText: true, PriorityAsText: true, Critical: true},
		"all is numbers":          {NumericSeverity: true, State: scomtest.StateNumber},
		"upper case, rows first":  {UpperCaseKeys: true, RowsFirst: true},
		"wrapped, languages":      {Wrapped: true, Languages: 3},
	} {
		for _, version := range []string{"1801", "2019", "2019UR1", "2022", "2025"} {
			t.Run(name+"/"+version, func(t *testing.T) {
				inWorld(t, site{scom: scomtest.Options{Version: version, Shape: shape}, settings: quick}, func(w *world) {
					ids := w.raise(20)
					w.awaitDelivered(30 * time.Second)
					for _, id := range ids[:7] {
						w.group.SetState(id, scomtest.Closed, "System")
					}
					w.awaitDelivered(30 * time.Second)
					w.checkWell(0)
				})
			})
		}
	}
}

// One broken row is parked; the others of its page arrive.
func TestBrokenRowIsParkedAndOthersArrive(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inBothModes(t, brokenRowIsParked)
}

func brokenRowIsParked(t *testing.T, windows bool) {
	for _, b := range []scomtest.Breakage{scomtest.BadID, scomtest.NoID, scomtest.BadDate, scomtest.NoDate, scomtest.ObjectAsText, scomtest.NotAnObject} {
		t.Run(fmt.Sprint(b), func(t *testing.T) {
			inWorld(t, site{windows: windows, settings: quick}, func(w *world) {
				w.group.Raise(scomtest.Alert{Name: "broken", Severity: scomtest.Error, Broken: b})
				w.raise(9)
				w.await("nine alerts arrive", 30*time.Second, func() bool { return w.lams[0].IDCount() >= 9 })
				w.pass(5 * time.Minute) // the broken row is read again and again
				if got := w.status("primary").Parked; got.Count != 1 || len(got.Newest) != 1 || got.Newest[0].Reason == "" {
					t.Errorf("parked: %+v, want the one row with a reason", got)
				}
			})
		})
	}
}

// The first console hangs while the second is fine: delivery goes on there, and returns to the first.
func TestSecondConsoleTakesOver(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inBothModes(t, secondConsoleTakesOver)
}

func secondConsoleTakesOver(t *testing.T, windows bool) {
	inWorld(t, site{windows: windows, consoles: 2, settings: quick}, func(w *world) {
		w.raise(5)
		w.awaitDelivered(30 * time.Second)
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		w.raise(5)
		w.awaitDelivered(40 * time.Second)
		start := time.Now()
		w.raise(5)
		w.awaitDelivered(10 * time.Second)
		t.Logf("with the first console hanging an alert takes %v", time.Since(start))
		if s := w.status("primary"); !s.SCOM[1].InUse || s.Verdict.Level != "degraded" {
			t.Errorf("in use: %v, verdict %s; want the second console and degraded", s.SCOM[1].InUse, s.Verdict.Level)
		}
		w.consoles[0].Heal()
		w.await("the first console is used again", 10*time.Minute, func() bool { return w.status("primary").SCOM[0].InUse })
		w.raise(5)
		w.awaitDelivered(10 * time.Second)
		w.checkWell(0)
	})
}

// After hours without SCOM or LAM a back-off has grown to minutes. An alert that was raised during the outage must not wait for that.
func TestWhatWasAwayForHoursIsUsedAgainWithinSeconds(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	slow := `"LowerTimeoutBound": 3600, "UpperTimeoutBound": 7200,`
	t.Run("SCOM", func(t *testing.T) {
		inWorld(t, site{settings: slow}, func(w *world) {
			w.raise(1)
			w.awaitDelivered(time.Minute)
			w.consoles[0].SetFaults(scomtest.Faults{Down: true})
			w.pass(rig.ScaledSize(3 * time.Hour))
			w.raise(1)
			w.consoles[0].Heal()
			w.awaitDelivered(10 * time.Second)
		})
	})
	t.Run("LAM", func(t *testing.T) {
		inWorld(t, site{settings: slow}, func(w *world) {
			w.raise(1)
			w.awaitDelivered(time.Minute)
			for _, id := range w.members {
				w.sever(id, "lam1")
			}
			w.raise(1)
			w.pass(rig.ScaledSize(3 * time.Hour))
			for _, id := range w.members {
				w.restore(id, "lam1")
			}
			w.awaitDelivered(20 * time.Second)
		})
	})
	// Behind a proxy every connection works, also while the LAM is away, so that a connection says nothing about it.
	for name, away := range map[string]publishertest.Faults{
		"LAM behind a proxy": {Status: 502},
		"LAM that is busy":   {Status: 503},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: slow}, func(w *world) {
				w.raise(1)
				w.awaitDelivered(time.Minute)
				w.lams[0].SetFaults(away)
				w.raise(1)
				w.pass(rig.ScaledSize(3 * time.Hour))
				w.lams[0].SetFaults(publishertest.Faults{})
				w.awaitDelivered(15 * time.Second)
			})
		})
	}
}

// The web server of the preferred console is up, and SCOM behind it is not yet: the other console is used at once, by a node that starts and
// by one that takes over, and the account comes no step nearer to being locked.
func TestAHalfStartedConsoleCostsNothing(t *testing.T) {
	t.Parallel()
	half := scomtest.Faults{Path: "authenticate", Status: 500, Message: "The Data Access service is either not running or not yet initialized."}
	for name, nodes := range map[string]int{"start": 1, "takeover": 3} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{consoles: 2, nodes: nodes}, func(w *world) {
				w.raise(1)
				w.awaitDelivered(time.Minute)
				w.awaitVoters()
				w.consoles[0].SetFaults(half)
				w.consoles[0].DropSessions()
				old := w.leader()
				w.stop(old)
				if nodes == 1 {
					w.start(old)
				}
				w.await("a node leads", time.Minute, func() bool { return w.leader() != "" })
				w.raise(5)
				w.awaitDelivered(15 * time.Second)
				w.checkNoBadLogOn()
				if told := w.own("scom-logon"); len(told) > 0 {
					w.t.Errorf("Moogsoft is told of a refused log-on: %v", told)
				}
			})
		})
	}
}
