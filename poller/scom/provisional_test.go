package scom

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

const slowQuery = 12 * time.Second

var slowQueries = scomtest.Faults{Path: "data/alert", Latency: slowQuery}

func provisional() alert.Query {
	q := since(10 * time.Minute)
	q.Provisional = true
	return q
}

// logOn opens a session without testing the console.
func (w *world) logOn() {
	w.t.Helper()
	if _, err := w.client.consoles[0].sessions.getOrLogOn(w.t.Context(), nil); err != nil {
		w.t.Fatal(err)
	}
}

func TestAProvisionalQueryWaitsOnlyForAPromptTest(t *testing.T) {
	for name, c := range map[string]struct {
		shape      scomtest.Shape
		latency    time.Duration
		took       time.Duration
		incomplete bool
	}{
		"a prompt console":  {},
		"a slow console":    {latency: slowQuery, took: timeCheckHeadStart + slowQuery, incomplete: true},
		"no column for UTC": {shape: scomtest.Shape{NoUTC: true}, latency: slowQuery, took: 3 * slowQuery},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{Shape: c.shape}, single, nil)
			w.group.Raise(scomtest.Alert{Name: "a"})
			w.logOn()
			w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: c.latency})
			began := time.Now()
			rows, answer, err := w.poll(provisional())
			if took := time.Since(began); err != nil || len(rows) != 1 || answer.Incomplete != c.incomplete || took != c.took {
				t.Errorf("after %v: got %d rows, %+v, %v", took, len(rows), answer, err)
			}

			w.mustPoll()
			if got := w.queries(0); got != 4 {
				t.Errorf("got %d queries, want two for the test and the two polls", got)
			}
		})
	}
}

func TestNoAnswerIsCompleteBeforeTheTestHasChosenDatesAndColumns(t *testing.T) {
	for name, opt := range map[string]scomtest.Options{
		"dates are read late":   {ISOZone: time.FixedZone("east", 3600)},
		"dates are read early":  {ISOZone: time.FixedZone("west", -3600)},
		"dates are rejected":    {DateForms: "space"},
		"dates match nothing":   {DateForms: "space", UnknownDatesMatchNothing: true},
		"UTC columns are empty": {Shape: scomtest.Shape{EmptyUTC: true}},
		"TimeAdded is text":     {Shape: scomtest.Shape{DisplayAddedUTC: scomtest.DisplayGerman}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, opt, single, nil)
			w.group.Raise(scomtest.Alert{Name: "before the range", LastModified: time.Now().Add(-30 * time.Minute)})
			id := w.group.Raise(scomtest.Alert{Name: "a"})
			w.consoles[0].SetFaults(slowQueries)
			q := provisional()
			for range 40 {
				rows, answer, err := w.poll(q)
				whole := len(rows) == 1 && !rows[id].TimeAdded.IsZero()
				leftOut := len(rows) == 0 && answer.Incomplete
				if err != nil || !whole && !leftOut {
					t.Fatalf("got %+v, %+v, %v", rows, answer, err)
				}
				if !answer.Incomplete {
					return
				}
			}
			t.Error("no answer is complete")
		})
	}
}

func TestAVerdictBetweenTwoQueriesIsReportedWithoutAnotherTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{DateForms: "iso", ISOZone: time.FixedZone("east", 3600)}, single, nil)
		w.group.Raise(scomtest.Alert{Name: "a"})
		w.consoles[0].SetFaults(slowQueries)
		if _, answer, err := w.poll(provisional()); err != nil || !answer.Incomplete {
			t.Fatalf("got %+v, %v", answer, err)
		}
		<-time.After(10 * time.Minute)

		before := w.queries(0)
		_, _, err := w.poll(provisional())
		if f, _ := alert.FaultOf(err); f == nil || f.Cause != alert.CauseQueryDatesLocal || w.queries(0) != before {
			t.Errorf("got %v after %d more queries", err, w.queries(0)-before)
		}
		if _, _, err := w.poll(provisional()); err == nil {
			t.Error("the console is used after it has failed its test")
		}
	})
}

func TestGroupsAreTestedBeforeAProvisionalQuery(t *testing.T) {
	const inside = "11111111-0000-0000-0000-000000000001"
	for name, c := range map[string]struct {
		version string
		deleted bool // SCOM no longer has the delivered alert
		ignores bool
	}{
		"it applies groups":                   {version: "2022"},
		"it applies groups, alert is deleted": {version: "2022", deleted: true},
		"it ignores groups":                   {version: "2019UR1", ignores: true},
		"it ignores groups, alert is deleted": {version: "2019UR1", ignores: true, deleted: true},
	} {
		runInBubble(t, name, func(t *testing.T) {
			delivered := alert.ID{1}
			opt := scomtest.Options{Version: c.version, Groups: map[string][]string{"Contoso.SQL": {inside}}}
			w := newWorld(t, opt, single, func(cfg *Config) {
				cfg.OpenAlerts = func(int) []alert.ID { return []alert.ID{delivered} }
			})
			ids := w.group.RaiseAll([]scomtest.Alert{{Name: "in", ObjectID: inside}, {Name: "out"}})
			if !c.deleted {
				delivered, _ = alert.ParseID(ids[0])
			}
			w.logOn()
			w.consoles[0].SetFaults(slowQueries)

			q, began := provisional(), time.Now()
			q.Group = "Contoso.SQL"
			rows, _, err := w.poll(q)
			if c.ignores {
				if f, _ := alert.FaultOf(err); f == nil || f.Cause != alert.CauseGroupsUnsupported || len(rows) > 0 {
					t.Errorf("got %d rows and %v", len(rows), err)
				}
				return
			}
			if err != nil || len(rows) != 1 {
				t.Errorf("got %d rows and %v", len(rows), err)
			}
			if took := time.Since(began); !c.deleted && took > timeCheckHeadStart+2*slowQuery {
				t.Errorf("the test of groups and the query took %v", took)
			}
		})
	}
}

func TestTheFirstAlertOfAllIsNotReadInAnUntestedGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{Version: "2019UR1"}, single, nil)
		w.logOn()
		w.consoles[0].SetFaults(slowQueries)
		// The test of groups finds no sample with its five queries. The alert comes right after them.
		time.AfterFunc(timeCheckHeadStart+5*slowQuery+time.Second, func() { w.group.Raise(scomtest.Alert{Name: "out"}) })
		q := provisional()
		q.Group = scomtest.GroupID("Contoso.SQL")
		if rows, _, _ := w.poll(q); len(rows) > 0 {
			t.Errorf("got %+v", rows)
		}
	})
}
