package simulated

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// The status, maintenance and the outcome of really stopping the node all agree.
func TestANodeIsCalledSafeToStopExactlyIfDeliveryGoesOn_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		nodes int
		fault func(*world)
	}{
		"three nodes":                  {3, func(*world) {}},
		"a pair":                       {2, func(*world) {}},
		"the witness is down":          {3, func(w *world) { w.stop("witness") }},
		"the standby is down":          {3, func(w *world) { w.stop("secondary") }},
		"standby and witness are cut":  {3, func(w *world) { w.sever("secondary", host("witness")) }},
		"the standby reaches no LAM":   {3, func(w *world) { w.sever("secondary", "lam1") }},
		"a pair's standby has no SCOM": {2, func(w *world) { w.sever("secondary", "scom1") }},
	} {
		for _, id := range []string{"primary", "secondary", "witness"}[:c.nodes] {
			t.Run(name+"/"+id, func(t *testing.T) {
				inWorld(t, site{nodes: c.nodes, node: rig.DefaultTiming}, func(w *world) {
					w.formed()
					c.fault(w)
					w.pass(50 * time.Second)
					w.stopAsPredicted(id)
				})
			})
		}
	}
}

func (w *world) stopAsPredicted(id string) {
	m := w.seenBy("primary", id)
	if id != "witness" {
		if _, err := w.maintain("primary", id, "enter", false); (err == nil) != *m.SafeToStop {
			w.t.Errorf("maintenance says %v, and the status %q", err, m.WhyUnsafe)
		}
	}
	if w.running[id] != nil {
		w.stop(id)
	}
	w.pass(10 * time.Second)
	w.raise(1)
	w.pass(30 * time.Second)
	if delivers := len(w.undelivered()) == 0; delivers != *m.SafeToStop {
		w.t.Errorf("delivery goes on: %v; the status said %v, %q", delivers, *m.SafeToStop, m.WhyUnsafe)
	}
}

func TestMaintenanceNoticesAWitnessThatHasJustStopped(t *testing.T) {
	inWorld(t, site{nodes: 3, node: rig.DefaultTiming}, func(w *world) {
		w.formed()
		w.crash("witness")
		_, err := w.maintain("primary", "secondary", "enter", false)
		w.refusedWith(err, 409, "witness (127.0.0.3)")
		l, err := w.operator("primary").Maintain(w.t.Context(), v1.MaintenanceOrder{Node: "127.0.0.1", Action: "enter", Force: true})
		if err != nil || l.Leader != "secondary" || !strings.Contains(l.Warning, "witness") {
			t.Errorf("with force, by its host: got %+v, %v, want a warning", l, err)
		}
	})
}

func TestOnlyAStandbysOwnLackDegradesTheStatus_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, node: rig.DefaultTiming}, func(w *world) {
		w.formed()
		w.sever("secondary", "lam1")
		w.wantFinding("the standby reaches no LAM", alert.CauseStandbyNotReady)
		w.awaitLevel(v1.Degraded)
		if why, ready := w.seenBy("witness", "secondary").NotReady, w.get("secondary", "/readyz"); why == "" || ready != "ready\n" {
			t.Errorf("the witness knows the reason %q, and /readyz says %q", why, ready)
		}
		w.sever("primary", "lam1")
		w.pass(time.Minute)
		if v := w.status("primary").Verdict; wordingtest.HasExplanation(v.Text, alert.CauseStandbyNotReady) {
			t.Errorf("no node reaches the LAM: got %+v", v)
		}
		w.restore("primary", "lam1")
		w.restore("secondary", "lam1")
		w.wantFinding("afterwards", "")
		if slices.ContainsFunc(w.status("witness").Members, func(m v1.Member) bool { return m.NotReady != "" || !*m.SafeToStop }) {
			t.Errorf("afterwards: got %+v", w.status("witness").Members)
		}
	})
}

func TestACutLinkDegradesTheStatusAndNoNodeCallsTheLeaderSafeToStop(t *testing.T) {
	for _, link := range [][2]string{{"secondary", "witness"}, {"primary", "witness"}, {"primary", "secondary"}} {
		t.Run(link[0]+"-"+link[1], func(t *testing.T) {
			inWorld(t, site{nodes: 3, node: rig.DefaultTiming}, func(w *world) {
				w.formed()
				w.sever(link[0], host(link[1]))
				w.pass(20 * time.Second)
				for _, id := range w.members {
					if s := w.status(id); s.Verdict.Level == v1.OK || *s.Member("primary").SafeToStop {
						t.Errorf("%s says %q, and of the leader %+v", id, s.Verdict.Text, s.Member("primary"))
					}
				}
				linkDown := explanation(alert.CauseLinkDown, wording.Facts{Node: "secondary"})
				if link[0] == "secondary" && !contains(w.log.String(), "witness: "+linkDown) {
					t.Error("the witness does not log that it cannot reach the Secondary")
				}
				w.restore(link[0], host(link[1]))
				w.awaitLevel(v1.OK)
			})
		})
	}
}

func TestTheStatusFollowsARefusalAndARestartOfTheStandby(t *testing.T) {
	inWorld(t, site{nodes: 3, node: rig.DefaultTiming}, func(w *world) {
		w.formed()
		w.pass(2 * time.Second)
		safe := func() bool { return *w.seenBy("primary", "primary").SafeToStop }
		w.sever("secondary", "scom1")
		_, err := w.maintain("witness", "primary", "enter", false)
		w.refusedWith(err, 409, "SCOM")
		w.await("the status agrees", 4*time.Second, func() bool { return !safe() })
		w.restore("secondary", "scom1")
		w.await("the standby is ready again", 15*time.Second, safe)

		w.stop("secondary")
		w.sever("secondary", "scom1")
		w.pass(time.Second)
		w.start("secondary")
		for range 100 {
			if w.pass(100 * time.Millisecond); safe() {
				w.t.Fatal("the leader is safe to stop, although the restarted standby cannot reach SCOM")
			}
		}
	})
}

func TestMaintenanceWarnsOfAStandbyWithAnotherKey(t *testing.T) {
	withRecipe(t, printedRecipe(t, "pagerduty"), site{nodes: 3, node: fewHeartbeats()}, func(v *vendorSite) {
		v.pass(time.Minute)
		rig.WriteSecret(t, v.folder("secondary"), "pagerduty-key", strings.Repeat("a", 32))
		got, err := v.maintain("witness", "primary", "enter", false)
		if err != nil || got.Leader != "secondary" || !strings.Contains(got.Warning, "RoutingKey of secondary") {
			t.Errorf("got %+v, %v; want a failover with a warning that names the key", got, err)
		}
	})
}
