package scom

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
	"scomconnector/poller/scom/scomtest"
)

func ids(t *testing.T, texts ...string) []alert.ID {
	t.Helper()
	var list []alert.ID
	for _, s := range texts {
		id, err := alert.ParseID(s)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, id)
	}
	return list
}

func TestSetStateSaysOfEachAlertWhatBecameOfIt(t *testing.T) {
	for _, version := range []string{"1801", "2019", "2019UR1", "2022", "2025"} {
		for _, braces := range []bool{false, true} {
			runInBubble(t, fmt.Sprint(version, " braces ", braces), func(t *testing.T) {
				w := newWorld(t, scomtest.Options{Version: version, BracedFailures: braces}, single, nil)
				good := w.group.Raise(scomtest.Alert{Name: "rule"})
				sick := w.group.Raise(scomtest.Alert{Name: "monitor", IsMonitorAlert: true, Unhealthy: true})
				all := ids(t, good, sick, "00000000-0000-4000-8000-000000000001")
				got, err := w.client.SetState(t.Context(), all[:1], 249, "Acko")
				if err != nil || len(got.Rejections) != 0 || got.Unattributed != nil {
					t.Fatalf("a good one: %+v, %v", got, err)
				}
				if a, _ := w.group.Get(good); a.ResolutionState != 249 {
					t.Errorf("state %d, want 249", a.ResolutionState)
				}
				got, err = w.client.SetState(t.Context(), all, 255, "closed [sc:1]")
				if err != nil {
					t.Fatal(err)
				}
				if version == "1801" { // nothing but false, and no regard for monitors
					if got.Unattributed == nil || len(got.Rejections) != 0 {
						t.Errorf("got %+v, want a vague objection", got)
					}
					return
				}
				if o := got.Rejections[all[1]]; o.Kind != alert.RejectionUnhealthy || !strings.Contains(o.Text, "still unhealthy") {
					t.Errorf("the unhealthy one: %+v", o)
				}
				if o := got.Rejections[all[2]]; o.Kind != alert.RejectionNoAlert {
					t.Errorf("the unknown one: %+v", o)
				}
				if _, objects := got.Rejections[all[0]]; objects || got.Unattributed != nil {
					t.Errorf("the good one: %+v", got)
				}
			})
		}
	}
}

func TestAWriteKnowsWhetherItMayHaveHappened(t *testing.T) {
	for what, c := range map[string]struct {
		faults  scomtest.Faults
		unknown bool
		done    bool
	}{
		"no connection":            {scomtest.Faults{Down: true}, false, false},
		"answer lost":              {scomtest.Faults{Path: "data/alertresolutionstates", HangAfterChange: true}, true, true},
		"answer cut":               {scomtest.Faults{Path: "data/alertresolutionstates", CutAfterBytes: 5}, true, true},
		"answer cut cleanly":       {scomtest.Faults{Path: "data/alertresolutionstates", CutAfterBytes: 5, CutCleanly: true}, true, true},
		"never answered":           {scomtest.Faults{Path: "data/alertresolutionstates", Hang: true}, true, false},
		"503":                      {scomtest.Faults{Path: "data/alertresolutionstates", Status: 503}, true, false},
		"a page":                   {scomtest.Faults{Path: "data/alertresolutionstates", HTML: true}, true, false},
		"a wrong path":             {scomtest.Faults{Path: "data/alertresolutionstates", Status: 404}, false, false},
		"the log-on is refused":    {scomtest.Faults{Path: "authenticate", WrongPassword: true}, false, false},
		"connection lost midway":   {scomtest.Faults{Path: "data/alertresolutionstates", Down: true}, true, false},
		"the log-on has no answer": {scomtest.Faults{Path: "authenticate", Hang: true}, false, false},
	} {
		runInBubble(t, what, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, single, nil)
			id := w.group.Raise(scomtest.Alert{Name: "rule"})
			w.consoles[0].SetFaults(c.faults)
			began := time.Now()
			_, err := w.client.SetState(t.Context(), ids(t, id), 255, "")
			f, ok := alert.FaultOf(err)
			if !ok || f.InDoubt != c.unknown {
				t.Fatalf("got %v (unknown %v), want a fault with unknown %v", err, ok && f.InDoubt, c.unknown)
			}
			if d := time.Since(began); d > time.Minute {
				t.Errorf("it took %v", d)
			}
			if a, _ := w.group.Get(id); (a.ResolutionState == 255) != c.done {
				t.Fatalf("state %d: the simulator does not do what the test is about", a.ResolutionState)
			}
			w.consoles[0].Heal()
		})
	}
}

func TestAWriteLogsOnAgainWhenTheSessionHasEnded(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		id := w.group.Raise(scomtest.Alert{Name: "rule"})
		w.mustPoll()
		w.consoles[0].DropSessions()
		if _, err := w.client.SetState(t.Context(), ids(t, id), 255, "bye"); err != nil {
			t.Fatal(err)
		}
		if a, _ := w.group.Get(id); a.ResolutionState != 255 || !strings.EqualFold(a.LastModifiedBy, w.client.Account()) {
			t.Errorf("state %d by %s, want 255 by %s", a.ResolutionState, a.LastModifiedBy, w.client.Account())
		}
		if n := w.consoles[0].Counters().Logons; n != 2 {
			t.Errorf("%d log-ons, want 2", n)
		}
	})
}

func TestARoleThatMayOnlyReadSaysSoAndDisturbsNoPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		account := scomtest.DefaultAccount
		account.Role = "Read-Only Operator"
		w := newWorld(t, scomtest.Options{Accounts: []scomtest.Account{account}}, []scomtest.ConsoleOptions{{}, {}}, nil)
		id := w.group.Raise(scomtest.Alert{Name: "rule"})
		w.mustPoll()
		for range 5 {
			_, err := w.client.SetState(t.Context(), ids(t, id), 255, "")
			f, ok := alert.FaultOf(err)
			if !ok || f.Class != alert.FaultAuth || f.InDoubt || !f.AllConsolesFailed || !strings.Contains(err.Error(), "Operator") {
				t.Fatalf("got %v", err)
			}
		}
		w.mustPoll()
		if n := w.consoles[0].Counters().Logons; n != 1 || w.inUse() != "c1" {
			t.Errorf("%d log-ons, %s in use; want one, at c1", n, w.inUse())
		}
	})
}

func TestAPauseAfterARefusedLogOnHoldsForWritesToo(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.consoles[0].SetFaults(scomtest.Faults{Path: "authenticate", WrongPassword: true})
		w.mustFail(alert.FaultAuth)
		for range 10 {
			_, err := w.client.SetState(t.Context(), ids(t, "d3144ac9-4316-45ce-94b9-f50936219e24"), 255, "")
			if f, ok := alert.FaultOf(err); !ok || f.Class != alert.FaultAuth || f.RetryAfter == 0 {
				t.Fatalf("got %v", err)
			}
		}
		if n := w.group.BadLogons(scomtest.DefaultAccount.User); n != 1 {
			t.Errorf("%d bad log-ons, want one", n)
		}
	})
}

func TestSetFieldsChangesNothingElse(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		id := w.group.Raise(scomtest.Alert{Name: "rule", Owner: "jensen", ResolutionState: 249, CustomFields: [10]string{1: "two"}})
		one := ids(t, id)[0]
		fields := []alert.Field{{Name: "TicketId", Value: `INC"1`}, {Name: "CustomField10", Value: "ten"}}
		for turn, unchanged := range []bool{false, true} {
			got, err := w.client.SetFields(t.Context(), one, fields)
			if err != nil || len(got.Rejections) != 0 || got.Unchanged != unchanged {
				t.Fatalf("turn %d: %+v, %v", turn, got, err)
			}
		}
		a, _ := w.group.Get(id)
		if a.TicketID != `INC"1` || a.CustomFields != [10]string{1: "two", 9: "ten"} || a.Owner != "jensen" || a.ResolutionState != 249 {
			t.Errorf("got %+v", a)
		}
		if n := w.consoles[0].Counters().Requests["data/alertdetails"]; n != 4 {
			t.Errorf("%d requests, want 4, of which one is the log-on's: what is there already is not written", n)
		}
		got, err := w.client.SetFields(t.Context(), ids(t, "00000000-0000-4000-8000-000000000001")[0], fields)
		if err != nil || got.Rejections[ids(t, "00000000-0000-4000-8000-000000000001")[0]].Kind != alert.RejectionNoAlert {
			t.Errorf("an unknown alert: %+v, %v", got, err)
		}
	})
}

func TestAnOldServerCannotDoWhatItLacksAndIsAskedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{Version: "2019"}, single, nil)
		id := w.group.Raise(scomtest.Alert{Name: "rule"})
		one := ids(t, id)[0]
		for range 3 {
			if _, err := w.client.SetFields(t.Context(), one, []alert.Field{{Name: "Owner", Value: "me"}}); !errors.Is(err, alert.ErrUnsupported) {
				t.Errorf("SetFields: %v, want ErrUnsupported", err)
			}
			if _, err := w.client.ResetMonitor(t.Context(), one); !errors.Is(err, alert.ErrUnsupported) {
				t.Errorf("ResetMonitor: %v, want ErrUnsupported", err)
			}
		}
		n := w.consoles[0].Counters().Requests
		if n["data/alertdetails"] != 2 || n["data/resetmonitorbyalertid"] != 2 {
			t.Errorf("requests: %v, want each once, beside once at the log-on", n)
		}
	})
}

func TestMarksAreFoundInTheHistoryOfEveryVersion(t *testing.T) {
	for _, version := range []string{"1801", "2019", "2022"} {
		runInBubble(t, version, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{Version: version}, single, nil)
			id := w.group.Raise(scomtest.Alert{Name: "rule"})
			list := ids(t, id, "00000000-0000-4000-8000-000000000001")
			if _, err := w.client.SetState(t.Context(), list[:1], 249, `"quoted" <b> [sc:00000000000000aa] [sc:00000000000000ab]`); err != nil {
				t.Fatal(err)
			}
			asked := []string{"00000000000000aa", "00000000000000bb", "00000000000000ab"}
			found, err := w.client.FindMarks(t.Context(), list[0], asked)
			if err != nil || !slices.Equal(found, []string{asked[0], asked[2]}) {
				t.Errorf("got %v, %v", found, err)
			}
			if found, err := w.client.FindMarks(t.Context(), list[1], asked); err != nil || len(found) != 0 {
				t.Errorf("an unknown alert: got %v, %v", found, err)
			}
			for _, f := range []scomtest.Faults{{CutAfterBytes: 100}, {CutAfterBytes: 100, CutCleanly: true}, {Status: 500}, {Hang: true}} {
				f.Path = "data/alert"
				w.consoles[0].SetFaults(f)
				if _, err := w.client.FindMarks(t.Context(), list[0], asked); err == nil {
					t.Errorf("%+v: a history that was not read whole counts", f)
				} else if fault, ok := alert.FaultOf(err); !ok || fault.InDoubt {
					t.Errorf("%+v: %v, want a fault; a look-up changes nothing", f, err)
				}
			}
			w.consoles[0].Heal()
		})
	}
}

func TestResetMonitorMakesTheAlertClosable(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		id := w.group.Raise(scomtest.Alert{Name: "monitor", IsMonitorAlert: true, Unhealthy: true})
		list := ids(t, id, "00000000-0000-4000-8000-000000000001")
		if got, err := w.client.ResetMonitor(t.Context(), list[0]); err != nil || len(got.Rejections) != 0 {
			t.Fatalf("got %+v, %v", got, err)
		}
		if got, err := w.client.SetState(t.Context(), list[:1], 255, ""); err != nil || len(got.Rejections) != 0 {
			t.Errorf("got %+v, %v", got, err)
		}
		if got, err := w.client.ResetMonitor(t.Context(), list[1]); err != nil || got.Rejections[list[1]].Kind != alert.RejectionNoAlert {
			t.Errorf("an unknown alert: %+v, %v", got, err)
		}
	})
}

func TestAWriteThatHangsMovesToTheNextConsole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
		id := w.group.Raise(scomtest.Alert{Name: "rule"})
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		_, err := w.client.SetState(t.Context(), ids(t, id), 255, "")
		if f, ok := alert.FaultOf(err); !ok || f.AllConsolesFailed || f.InDoubt {
			t.Fatalf("got %v, want a fault before the write, with a console left", err)
		}
		if _, err := w.client.SetState(t.Context(), ids(t, id), 255, ""); err != nil {
			t.Fatal(err)
		}
		if w.inUse() != "c2" {
			t.Errorf("%s in use", w.inUse())
		}
		w.consoles[0].Heal()
	})
}

func TestTheWholeTalkOfAWriteIsWhatTheDocumentationShows(t *testing.T) {
	var body map[string]any
	srv := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/authenticate"):
			http.SetCookie(rw, &http.Cookie{Name: "SCOMSessionId", Value: "s"})
			fmt.Fprint(rw, `{"name":"contoso\\adminuser"}`)
		case strings.HasSuffix(r.URL.Path, rest.PathSetStates):
			if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
				t.Error(err)
			}
			fmt.Fprint(rw, `true`)
		default:
			http.NotFound(rw, r)
		}
	}))
	defer srv.Close()
	client, err := New(Config{Consoles: []Console{{URL: srv.URL + "/OperationsManager", User: "u", Password: "p"}}}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.SetState(context.Background(), ids(t, "{667736A8-D59A-407B-B142-80FD74BA4041}"), 249, "Acko"); err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(body), "map[alertIds:[667736a8-d59a-407b-b142-80fd74ba4041] comment:Acko resolutionState:249]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := client.Account(); got != `contoso\adminuser` {
		t.Errorf("account %q", got)
	}
}
