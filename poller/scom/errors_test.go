package scom

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

var databaseFaults = []string{
	"DatabaseUnavailableException", "UnknownDatabaseException", "AuthorizationStoreInitializationException", "UnknownAuthorizationStoreException",
}

// withEachStatus runs a test for each exception, since the status that a console gives to one is not documented.
func withEachStatus(t *testing.T, exceptions []string, statuses []int, test func(*testing.T, scomtest.Faults)) {
	for _, thrown := range exceptions {
		for _, status := range statuses {
			t.Run(fmt.Sprint(thrown, status), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(t, scomtest.Faults{Throws: thrown, Status: status}) })
			})
		}
	}
}

// It is unknown with which HTTP status a web console passes on the SDK's errors, so several are tested.
func TestAFaultOfTheDatabaseIsNamedAndPausesNothing(t *testing.T) {
	withEachStatus(t, databaseFaults, []int{200, 400, 403, 500}, func(t *testing.T, fault scomtest.Faults) {
		w := newWorld(t, scomtest.Options{}, single, nil)
		id := ids(t, w.group.Raise(scomtest.Alert{Name: "a"}))[0]
		for _, step := range []string{"logon", "query"} {
			w.consoles[0].SetFaults(fault)
			for range 3 {
				if f := w.mustFail(alert.FaultTransport); f.Cause != alert.CauseDatabase || f.RetryAfter != 0 {
					t.Errorf("%s: got %+v, cause %q", step, f, f.Cause)
				}
			}
			if _, err := w.client.StateSetBetween(t.Context(), []alert.ID{id}, alert.StateNew, 0, 0); err == nil || alert.AsFault(err).Rejected {
				t.Errorf("%s: %v does not count as an outage", step, err)
			}
			w.consoles[0].Heal()
			w.mustPoll()
		}
	})
}

func TestAPassingErrorIsNoRefusalOfAClose(t *testing.T) {
	others := []string{"ServiceNotRunningException", "UnknownServiceException", "UnknownChannelException", "ConcurrentUpdateException", "InvalidReaderException"}
	withEachStatus(t, slices.Concat(databaseFaults, others), []int{0, 400, 404, 500}, func(t *testing.T, fault scomtest.Faults) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{NoExceptionTypes: true}}, nil)
		one := ids(t, w.group.Raise(scomtest.Alert{Name: "a"}))
		w.mustPoll()
		fault.Path = "alertResolutionStates"
		w.consoles[0].SetFaults(fault)
		written, err := w.client.SetState(t.Context(), one, alert.StateClosed, "")
		passing := written.Rejections[one[0]].Kind == alert.RejectionTransient
		if f, failed := alert.FaultOf(err); failed {
			passing = f.Class == alert.FaultTransport && !f.Rejected
		}
		if !passing {
			t.Errorf("got %+v, %v", written, err)
		}
	})
}

func TestLackOfPermissionIsARefusedPasswordOnlyAtALogOn(t *testing.T) {
	withEachStatus(t, []string{"UnauthorizedAccessEnterpriseManagementException"}, []int{403, 500}, func(t *testing.T, fault scomtest.Faults) {
		w := newWorld(t, scomtest.Options{}, single, nil)
		one := ids(t, w.group.Raise(scomtest.Alert{Name: "a"}))
		w.mustPoll()
		fault.Path = "data/alert"
		w.consoles[0].SetFaults(fault)
		if _, err := w.client.SetState(t.Context(), one, alert.StateClosed, ""); alert.AsFault(err).Cause != alert.CauseMayNotChange {
			t.Errorf("close: %v", err)
		}
		if _, _, err := w.poll(alert.Query{}); alert.AsFault(err).Cause != alert.CauseMayNotRead {
			t.Errorf("query: %v", err)
		}
		if got := w.client.RejectedAccounts(); len(got) > 0 {
			t.Errorf("paused: %v", got)
		}
	})
}

func TestTryEndsTheWaitAfterUnknownErrors(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.mustPoll()
		w.consoles[0].DropSessions()
		w.consoles[0].SetFaults(scomtest.Faults{Path: "authenticate", Status: 500, Count: 1})
		for range 3 {
			w.mustFail(alert.FaultTransport)
		}
		w.client.RetryNow(false)
		w.mustPoll()
	})
}

func TestADisconnectedSessionIsReplacedSoonAfterAFailedLogOn(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.mustPoll()
		w.consoles[0].BreakSessions(500, "The client has been disconnected from the server.")
		w.consoles[0].SetFaults(scomtest.Faults{Path: "authenticate", Throws: "UnknownServiceException", Count: 1})
		for range 2 {
			w.mustFail(alert.FaultTransport)
			synctest.Sleep(30 * time.Second)
		}
		w.mustPoll()
	})
}

func TestADeadSessionIsReplacedSoonAfterALongOutage_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for thrown, then := range map[string]func(*world){
		"UnknownDatabaseException": func(w *world) { time.Sleep(15 * time.Second) },
		"UnknownServiceException":  func(w *world) { w.client.RetryNow(false) },
	} {
		withOneConsole(t, func(t *testing.T, w *world) {
			w.mustPoll()
			w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Throws: thrown})
			for range 40 {
				synctest.Sleep(30 * time.Second)
				w.mustFail(alert.FaultTransport)
			}
			w.consoles[0].Heal()
			w.consoles[0].BreakSessions(500, "The client has been disconnected from the server.")
			then(w)
			w.mustPoll()
		})
	}
}
