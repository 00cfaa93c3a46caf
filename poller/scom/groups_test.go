package scom

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func TestAGroupLimitsTheAnswer(t *testing.T) {
	const inside, outside = "11111111-0000-0000-0000-000000000001", "11111111-0000-0000-0000-000000000002"
	for version, knows := range map[string]bool{"2022": true, "2025": true, "2019UR1": false, "1801": false} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{Version: version, Groups: map[string][]string{"Contoso.SQL": {inside}}}, single, nil)
			in := w.group.Raise(scomtest.Alert{Name: "in", ObjectID: inside})
			w.group.Raise(scomtest.Alert{Name: "out", ObjectID: outside})
			for range 2 { // the second time it is known
				rows, _, err := w.poll(alert.Query{Open: true, Group: "Contoso.SQL"})
				if f, refused := alert.FaultOf(err); refused == knows || refused && f.Cause != alert.CauseGroupsUnsupported {
					t.Fatalf("SCOM %s: got %v", version, err)
				}
				if knows && (len(rows) != 1 || rows[in].Name != "in") || !knows && len(rows) > 0 {
					t.Errorf("SCOM %s: got %+v", version, rows)
				}
			}
		})
	}
}

func TestAGroupIsFoundByIDFullNameOrDisplayName(t *testing.T) {
	const inside = "11111111-0000-0000-0000-000000000001"
	id := scomtest.GroupID("Contoso.SQL")
	for _, c := range []struct {
		name   string
		noList bool
		says   string // empty: the group's alert is returned
	}{
		{name: id}, {name: "{" + strings.ToUpper(id) + "}"}, {name: id, noList: true}, {name: "contoso.sql"}, {name: "SQL's Servers"},
		{name: "Web", says: `"Web": 2 groups have this name`},
		{name: "SQL", says: `"SQL"`},
		{name: nonexistentGroupID, says: nonexistentGroupID},
		{name: "SQL's Servers", noList: true, says: `"SQL's Servers"`},
	} {
		for _, silent := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, scomtest.Options{
					Groups:            map[string][]string{"Contoso.SQL": {inside}, "Contoso.Web": nil, "Fabrikam.Web": nil},
					GroupDisplayNames: map[string]string{"Contoso.SQL": "SQL's Servers", "Contoso.Web": "Web", "Fabrikam.Web": "web"},
					GroupsByIDOnly:    true, UnknownGroupIsEmpty: silent, NoGroupList: c.noList, BadCriteriaStatus: 500,
				}, single, nil)
				w.group.RaiseAll([]scomtest.Alert{{Name: "in", ObjectID: inside}, {Name: "out"}})
				rows, _, err := w.poll(alert.Query{Open: true, Group: c.name})
				f, _ := alert.FaultOf(err)
				named := f != nil && f.Cause == alert.CauseUnknownGroup && strings.Contains(f.Error(), c.says)
				if c.says == "" && (err != nil || len(rows) != 1) || c.says != "" && !named {
					t.Errorf("%+v, silent %v: got %d rows, %v", c, silent, len(rows), err)
				}
				if n := w.consoles[0].Counters().Requests["data/scomgroups"]; c.name == id && n > 0 {
					t.Errorf("an id was looked up %d times", n)
				}
			})
		}
	}
}

func TestAGroupThatIsMadeLaterIsFoundWithinAMinute(t *testing.T) {
	const inside = "11111111-0000-0000-0000-000000000001"
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{GroupsByIDOnly: true, UnknownGroupIsEmpty: true}, single, nil)
		w.group.Raise(scomtest.Alert{Name: "in", ObjectID: inside})
		q := alert.Query{Open: true, Group: "Contoso.SQL"}
		if _, _, err := w.poll(q); err == nil {
			t.Fatal("an unknown group is no error")
		}
		w.group.SetMembers(q.Group, []string{inside})
		synctest.Sleep(time.Minute)
		if rows, _, err := w.poll(q); err != nil || len(rows) != 1 {
			t.Errorf("got %d rows, %v", len(rows), err)
		}
	})
}

func TestAGroupThatLosesAllItsAlertsIsLookedUpAgain(t *testing.T) {
	const inside = "11111111-0000-0000-0000-000000000001"
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{UnknownGroupIsEmpty: true, Groups: map[string][]string{"Contoso.SQL": {inside}}}, single, nil)
		w.group.Raise(scomtest.Alert{Name: "in", ObjectID: inside})
		q := alert.Query{Open: true, Group: "Contoso.SQL"}
		if rows, _, err := w.poll(alert.Query{Group: q.Group}); err != nil || len(rows) != 1 {
			t.Fatalf("got %d rows, %v", len(rows), err)
		}
		w.group.DeleteGroup(q.Group)
		_, _, _ = w.poll(q) // it shows no alert
		if _, _, err := w.poll(q); alert.AsFault(err).Cause != alert.CauseUnknownGroup {
			t.Errorf("got %v", err)
		}
	})
}

func TestADeletedGroupIsNoFaultOfTheConsoleAndDoesNotWaitForASilentOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{Groups: map[string][]string{"Contoso.SQL": nil}}, []scomtest.ConsoleOptions{{}, {}}, nil)
		w.group.Raise(scomtest.Alert{Name: "out"})
		q := alert.Query{Open: true, Group: "Contoso.SQL"}
		if _, _, err := w.poll(q); err != nil {
			t.Fatal(err)
		}
		w.group.DeleteGroup(q.Group)
		w.consoles[1].SetFaults(scomtest.Faults{Latency: time.Hour})
		for i := range 2 {
			began := time.Now()
			if _, _, err := w.poll(q); alert.AsFault(err).Cause != alert.CauseUnknownGroup || i > 0 && time.Since(began) > 0 {
				t.Errorf("poll %d: got %v after %s", i, err, time.Since(began))
			}
		}
	})
}

func TestAServerErrorForTheListOfGroupsIsNotRemembered(t *testing.T) {
	const inside = "11111111-0000-0000-0000-000000000001"
	for _, silent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{GroupsByIDOnly: true, UnknownGroupIsEmpty: silent, Groups: map[string][]string{"Contoso.SQL": {inside}}}, single, nil)
			w.group.Raise(scomtest.Alert{Name: "in", ObjectID: inside})
			w.consoles[0].SetFaults(scomtest.Faults{Path: "scomGroups", Status: 500, Count: 1})
			for i := range 2 {
				if rows, _, err := w.poll(alert.Query{Open: true, Group: "Contoso.SQL"}); len(rows) != 1 && (i > 0 || err == nil) {
					t.Errorf("silent %t, poll %d: got %d rows, %v", silent, i, len(rows), err)
				}
			}
		})
	}
}

func TestTheExpectedRefusalInTheTestOfGroupsCostsNoLogOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPrinters(), single, nil)
		w.group.Raise(scomtest.Alert{Name: "a"})
		w.mustPoll()
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: 45 * time.Second})
		tested := make(chan error)
		go func() {
			_, err := w.client.Poll(t.Context(), alert.Query{Group: scomtest.GroupID("Contoso.Print")}, skipRow)
			tested <- err
		}()
		<-time.After(100 * time.Second) // the refusal has come, and the query that explains it has not
		w.mustPoll()
		if err := <-tested; err != nil {
			t.Fatal(err)
		}
		if got := w.consoles[0].Counters().Logons; got != 1 {
			t.Errorf("got %d log-ons, want 1", got)
		}
	})
}
