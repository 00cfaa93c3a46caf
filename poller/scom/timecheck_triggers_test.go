package scom

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func since(d time.Duration) alert.Query { return alert.Query{From: alert.MillisOf(time.Now().Add(-d))} }

// wantRow polls the last minutes, and fails unless the alert is among the rows.
func (w *world) wantRow(id string) alert.Alert {
	w.t.Helper()
	rows, _, err := w.poll(since(10 * time.Minute))
	if _, shown := rows[id]; err != nil || !shown {
		w.t.Fatalf("poll: %v, and %d rows without the alert", err, len(rows))
	}
	return rows[id]
}

// In London a console that reads dates as local time passes the test in winter, and shows nothing after the clocks have gone forward.
func TestBlindPollsHaveTheConsoleTestedAgain(t *testing.T) {
	london, err := time.LoadLocation("Europe/London")
	if err != nil {
		t.Fatal(err)
	}
	for _, trigger := range []string{"reconcile", "quiet", "hour"} {
		for _, forms := range []string{"", "iso"} {
			synctest.Test(t, func(t *testing.T) {
				sleepUntil(t, "2000-03-26")
				synctest.Sleep(50 * time.Minute)
				w := newWorld(t, scomtest.Options{ISOZone: london, DateForms: forms}, single, nil)
				w.wantRow(w.group.Raise(scomtest.Alert{Name: "winter"}))
				synctest.Sleep(30 * time.Minute)
				if forms == "iso" { // in the hour that the clocks skip, a shifted alert looks like an odd one
					synctest.Sleep(time.Hour)
				}
				w.mustPoll()
				id := w.group.Raise(scomtest.Alert{Name: "summer"})
				synctest.Sleep(time.Minute)
				if rows, _, err := w.poll(since(10 * time.Minute)); err != nil || len(rows) > 0 {
					t.Fatalf("the poll is not blind: %d rows, %v", len(rows), err)
				}
				before := since(10 * time.Minute)
				switch trigger {
				case "reconcile":
					before = alert.Query{Open: true}
				case "quiet":
					synctest.Sleep(noAlertsInterval)
				case "hour":
					synctest.Sleep(time.Hour)
				}
				if trigger != "hour" {
					if _, _, err := w.poll(before); err != nil {
						t.Fatal(err)
					}
				}
				if trigger != "reconcile" {
					id = w.group.Raise(scomtest.Alert{Name: "later"})
				}
				if forms == "" { // another form of dates is read as UTC
					w.wantRow(id)
					return
				}
				for range 3 { // an empty answer must not make it look cured
					_, _, err := w.poll(since(10 * time.Minute))
					if f, _ := alert.FaultOf(err); f == nil || f.Cause != alert.CauseQueryDatesLocal {
						t.Fatalf("after the %s: got %v", trigger, err)
					}
				}
			})
		}
	}
}

// The other direction: after the clocks have gone forward, each poll also shows the hour before its range.
func TestARowFarOutsideTheRangeIsNoChangeAndStartsTheTest(t *testing.T) {
	london, err := time.LoadLocation("Europe/London")
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		sleepUntil(t, "2000-03-26")
		w := newWorld(t, scomtest.Options{SpaceZone: london, DateForms: "space"}, single, nil)
		w.group.Raise(scomtest.Alert{Name: "winter"})
		synctest.Sleep(2 * time.Hour)
		w.mustPoll() // the test passes on that alert
		synctest.Sleep(time.Minute)
		w.group.SetState(w.group.Raise(scomtest.Alert{Name: "summer"}), scomtest.Closed, "x")
		synctest.Sleep(3 * time.Minute)
		rows, _, err := w.poll(since(90 * time.Second))
		if f, _ := alert.FaultOf(err); len(rows) > 0 || f == nil || f.Cause != alert.CauseQueryDatesLocal {
			t.Errorf("got %d rows and %v", len(rows), err)
		}
	})
}

// A late commit looks the same as a blind poll, and a repeated test may time out. Neither is a fault of the console.
func TestARepeatedTestWithoutAVerdictChangesNothing(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.group.Raise(scomtest.Alert{Name: "first", LastModified: time.Now().Add(-time.Hour)})
		w.mustPoll()
		late := w.group.Raise(scomtest.Alert{Name: "late", LastModified: time.Now().Add(-5 * time.Minute)})
		if _, _, err := w.poll(alert.Query{Open: true}); err != nil {
			t.Fatal(err)
		}
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Hang: true, Count: 1})
		w.wantRow(late)
		synctest.Sleep(noAlertsInterval)
		w.mustPoll()
		if got := w.client.Status()[0]; got.State != StateOK || !got.LastFailed.IsZero() || got.Features.TimeCheck != timesTested {
			t.Errorf("status: %+v", got)
		}
	})
}

func TestAlertsDatedInTheFutureAreDeliveredAndNamed(t *testing.T) {
	for _, ahead := range []time.Duration{time.Hour, 55 * 24 * time.Hour} {
		for _, shape := range []scomtest.Shape{{}, {NoUTC: true}} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, scomtest.Options{Shape: shape}, single, nil)
				id := w.group.Raise(scomtest.Alert{Name: "future", LastModified: time.Now().Add(ahead)})
				w.wantRow(id)
				w.wantRow(w.group.Raise(scomtest.Alert{Name: "now"}))
				if got := w.client.Status()[0]; got.State != StateOK || !strings.Contains(got.ObservedWarning, id) {
					t.Errorf("%v ahead: status %+v", ahead, got)
				}
			})
		}
	}
}

// The site may have no alert at the log-on, so that the first one meets the wrong columns.
func TestTimesForDisplayAreReplacedByThePlainColumns(t *testing.T) {
	for _, shape := range []scomtest.Shape{{DisplayUTC: scomtest.DisplayUS}, {DisplayAddedUTC: scomtest.DisplayGerman}} {
		for _, noList := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, scomtest.Options{Shape: shape}, []scomtest.ConsoleOptions{{NoColumnList: noList}}, nil)
				w.mustPoll()
				id := w.group.Raise(scomtest.Alert{Name: "a"})
				if a := w.wantRow(id); !a.LastModified.Equal(time.Now()) || !a.TimeAdded.Equal(time.Now()) {
					t.Errorf("%+v: modified %v, added %v", shape, a.LastModified, a.TimeAdded)
				}
				w.group.SetState(id, scomtest.Closed, "x")
				synctest.Sleep(25 * time.Hour) // the next test finds no alert, and must keep the columns
				w.mustPoll()
				w.wantRow(w.group.Raise(scomtest.Alert{Name: "b"}))
			})
		}
	}
}

// A local time would cut a hold short, or prolong it by hours.
func TestAnUntestedLocalTimeAddedIsLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{Shape: scomtest.Shape{DisplayAddedUTC: scomtest.DisplayUS, LocalOffset: 2 * time.Hour}}, single, nil)
		if a := w.wantRow(w.group.Raise(scomtest.Alert{Name: "a"})); !a.TimeAdded.IsZero() {
			t.Errorf("added %v", a.TimeAdded)
		}
	})
}

// Such an alert is in no sample, and is what a catch-up after a long stop meets first.
func TestTheConsoleIsTestedOnAnOldClosedAlert(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.group.SetState(w.group.Raise(scomtest.Alert{Name: "a"}), scomtest.Closed, "x")
		synctest.Sleep(48 * time.Hour)
		if rows, _ := w.mustPoll(); len(rows) != 1 {
			t.Errorf("%d rows", len(rows))
		}
	})
}

// No date of an alert explains that, so a single one is proof, and a closed one too.
func TestAConsoleThatMatchesNoDateIsRefusedAtItsFirstAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{DateForms: "none", UnknownDatesMatchNothing: true}, single, nil)
		w.mustPoll()
		w.group.SetState(w.group.Raise(scomtest.Alert{Name: "a"}), scomtest.Closed, "x")
		synctest.Sleep(timeCheckRetryInterval)
		if _, _, err := w.poll(since(time.Hour)); alert.AsFault(err).Cause != alert.CauseNoDateFormat {
			t.Errorf("got %v", err)
		}
	})
}
