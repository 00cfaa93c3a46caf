package simulated

import (
	"fmt"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func TestASlowSCOMKeepsAlertsAndClosesMoving_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, latency := range []time.Duration{12 * time.Second, 45 * time.Second} {
		for _, c := range []struct{ consoles, slow int }{{consoles: 1, slow: 1}, {consoles: 2, slow: 1}, {consoles: 2, slow: 2}} {
			t.Run(fmt.Sprintf("%v at %d of %d", latency, c.slow, c.consoles), func(t *testing.T) {
				inWorld(t, site{consoles: c.consoles}, func(w *world) {
					toClose := w.raise(40)
					w.awaitDelivered(time.Minute)
					w.pass(time.Minute)
					for _, console := range w.consoles[:c.slow] {
						console.SetFaults(scomtest.Faults{Path: "data/alert", Latency: latency})
					}
					w.keepMoving(toClose, latency)
				})
			})
		}
	}
}

// keepMoving raises an alert and asks for a close every 30 s. Each may wait for a few answers of SCOM.
func (w *world) keepMoving(toClose []string, latency time.Duration) {
	const step = 30 * time.Second
	alertLag, closeLag := int(3*latency/step)+1, int(5*latency/step)+1
	var raised []string
	for i, id := range toClose {
		raised = append(raised, w.raise(1)...)
		asked := make(chan posted)
		go func() { asked <- w.ask("primary", id, "") }()
		for range step / time.Second {
			w.pass(time.Second)
			s := w.status("primary")
			rereads := s.Pipelines[0].Phase == pipeline.PhaseCatchingUp
			if s.Verdict.Level == v1.Stopped || rereads {
				w.t.Errorf("after %v the pipeline is %s: %s", time.Duration(i)*step, s.Pipelines[0].Phase, s.Verdict.Text)
				break
			}
		}
		if p := <-asked; !p.accepted() {
			w.t.Fatalf("a close request got %v", p)
		}
		if due := i - alertLag; due >= 0 && w.sentAs(raised[due], 0) != 1 {
			w.t.Fatalf("alert %d was sent %d times within %v", due, w.sentAs(raised[due], 0), time.Duration(alertLag+1)*step)
		}
		if due := i - closeLag; due >= 0 && w.closedIn(toClose[due:due+1]) != 1 {
			w.t.Fatalf("close %d has not reached SCOM within %v", due, time.Duration(closeLag+1)*step)
		}
	}
	if got := w.incidents(); len(got) > 0 {
		w.t.Errorf("got the alarms %v", got)
	}
}

// No poll of a new leader is complete before the test of the console, which takes several queries.
func TestANodeThatStartsBesideASlowSCOMRaisesNoAlarm(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for consoles := 1; consoles <= 2; consoles++ {
		t.Run(fmt.Sprint(consoles), func(t *testing.T) {
			inWorld(t, site{consoles: consoles}, func(w *world) {
				w.raise(1)
				w.awaitDelivered(time.Minute)
				w.stop("primary")
				for _, console := range w.consoles {
					console.SetFaults(scomtest.Faults{Path: "data/alert", Latency: 45 * time.Second})
				}
				w.raise(1)
				w.start("primary")
				w.await("the alert arrives", 4*time.Minute, func() bool {
					if v := w.status("primary").Verdict; v.Level == v1.Stopped {
						w.t.Fatal(v.Text)
					}
					return len(w.undelivered()) == 0
				})
				w.pass(5 * time.Minute)
				if got := w.incidents(); len(got) > 0 {
					w.t.Errorf("got the alarms %v", got)
				}
			})
		})
	}
}

func TestASlowLogonDoesNotLengthenThePauseAfterIt(t *testing.T) {
	inWorld(t, site{}, func(w *world) {
		w.raise(1)
		w.awaitDelivered(time.Minute)
		w.stop("primary")
		w.consoles[0].SetFaults(scomtest.Faults{Latency: 45 * time.Second})
		w.start("primary")
		w.pass(170 * time.Second)
		w.consoles[0].Heal()
		for range 3 {
			w.raise(1)
			w.awaitDelivered(50 * time.Second)
		}
	})
}

func TestASCOMThatReturnsSlowlyRaisesNoAlarm_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, latency := range []time.Duration{12 * time.Second, 45 * time.Second} {
		for _, down := range []time.Duration{20 * time.Second, 3 * time.Minute, 4 * time.Minute} {
			t.Run(fmt.Sprint(latency, " after ", down), func(t *testing.T) {
				inWorld(t, site{}, func(w *world) {
					w.raise(1)
					w.pass(5 * time.Minute)
					w.shutDown("SCOM")
					w.pass(down)
					w.consoles[0].SetFaults(scomtest.Faults{Latency: latency})
					w.raise(1)
					w.awaitDelivered(12 * latency) // a logon, the console's test, and the poll
					if got := w.incidents(); len(got) > 0 {
						w.t.Errorf("got the alarms %v", got)
					}
				})
			})
		}
	}
}

// With Groups, a new leader needs several queries for its first poll.
func TestANodeWithGroupsThatStartsBesideASlowSCOMIsNeverRed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{scom: withComputers(0), settings: ofPrinters}, func(w *world) {
		w.awaitEvents(w.printerFails(), time.Minute, "prn1.contoso.corp 0")
		w.stop("primary")
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: 45 * time.Second})
		dead := w.serverDies("prn2.contoso.corp")
		w.start("primary")
		w.await("the dead server's alert arrives", 10*time.Minute, func() bool {
			if v := w.status("primary").Verdict; v.Level == v1.Stopped {
				w.t.Fatal(v.Text)
			}
			return len(w.eventsOf(dead)) > 0
		})
	})
}

func TestANewLeaderPagesWhileSCOMListsItsOpenAlerts(t *testing.T) {
	atPagerDuty(t, recipe{}, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(1)
		v.wantIncidents("before", time.Minute, 1, 1)
		v.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.OpenAlertsPath, Latency: 45 * time.Second})
		v.crashAndStart("primary")
		v.pass(10 * time.Second)
		if phase := v.status("primary").Pipelines[0].Phase; phase != pipeline.PhaseReconciling {
			t.Fatalf("the pipeline is %s", phase)
		}
		v.group.Raise(deadServer(1))
		v.wantIncidents("during the list", 2*time.Second, 2, 2)
	})
}

func TestTheAlertsThatWaitForADestinationAreCountedAndListed(t *testing.T) {
	inWorld(t, site{}, func(w *world) {
		w.pass(time.Minute)
		w.lams[0].SetFaults(publishertest.Faults{Status: 503})
		w.raise(1)
		w.pass(time.Minute)
		last := w.raise(300)[299]
		for _, when := range []string{"during the outage", "after a restart"} {
			w.pass(2 * time.Minute)
			if flow := w.status("primary").Pipelines[0].Flow; flow.Waiting != 301 || flow.MoreWaiting {
				t.Errorf("%s: %d wait, or more: %t; want exactly 301", when, flow.Waiting, flow.MoreWaiting)
			}
			got, err := w.operator("primary").Trace(w.t.Context(), v1.TraceQuery{What: v1.TracedWaiting})
			if err != nil || len(got.Alerts)+got.More < 300 {
				t.Errorf("%s: %d and %d more are listed (%q), error %v", when, len(got.Alerts), got.More, got.Summary, err)
			}
			if found := w.trace("primary", last).Alerts; len(found) != 1 || found[0].Fate != v1.TracedWaiting {
				t.Errorf("%s: the last alert is traced as %+v", when, found)
			}
			w.stop("primary")
			w.start("primary")
		}
		w.lams[0].SetFaults(publishertest.Faults{})
		w.awaitDelivered(2 * time.Minute)
		w.pass(5 * time.Second)
		if flow := w.status("primary").Pipelines[0].Flow; flow.Waiting != 0 {
			t.Errorf("afterwards %d wait", flow.Waiting)
		}
	})
}

func TestTheWaitingCountIsNotCalledExactAfterAMuteHasEnded(t *testing.T) {
	inWorld(t, site{}, func(w *world) {
		w.pass(time.Minute)
		w.muteForMinutes(5, onHosts("srv*"))
		w.raise(20)
		w.pass(time.Minute)
		w.lams[0].SetFaults(publishertest.Faults{Status: 503})
		w.group.Raise(scomtest.Alert{Name: "Of no host"})
		w.pass(7 * time.Minute)
		if flow := w.status("primary").Pipelines[0].Flow; flow.Waiting != 21 && !flow.MoreWaiting {
			t.Errorf("exactly %d wait; want 21, or a count that is not called exact", flow.Waiting)
		}
	})
}
