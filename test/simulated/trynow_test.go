package simulated

import (
	"context"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// While a LAM or SCOM is away every node says when it is tried again, and any of them has it tried at once.
func TestWhatIsAwayIsTriedByHandThroughAnyNode(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, c := range map[string]struct {
		what       string
		harm, mend func(w *world)
		next, vain string
		works      string
		sentence   string // of the page, without its time
	}{
		"a LAM": {v1.TryLAM, func(w *world) {
			w.lams[0].SetFaults(publishertest.Faults{Status: 502})
		}, func(w *world) { w.lams[0].SetFaults(publishertest.Faults{}) },
			"lam1", "It failed again: LAM lam1 " + anyText + "(HTTP 502 Bad Gateway). The next retry is at ",
			"lam1 accepts events again", "lam1 will be retried at "},
		"SCOM": {v1.TrySCOM, func(w *world) { w.consoles[0].SetFaults(scomtest.Faults{Status: 503}) }, func(w *world) { w.consoles[0].Heal() },
			"scom1", "It failed again: SCOM console scom1 ", "scom1 is reachable again and is being polled.", "scom1 will be polled again at "},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{nodes: 3, settings: `"LowerTimeoutBound": 300, "UpperTimeoutBound": 600,`}, func(w *world) {
				w.formed()
				w.raise(1)
				w.awaitDelivered(time.Minute)
				logged := len(w.log.String())
				c.harm(w)
				w.raise(2)
				w.await("every node says when it is tried again", 3*time.Minute, func() bool {
					for _, id := range w.members {
						next := w.status(id).NextTries
						if len(next) != 1 || next[0].Name != c.next || next[0].What != c.what || !next[0].At.After(time.Now()) ||
							!strings.Contains(w.page(id), "Retry now") || !strings.Contains(w.get(id, "/act/try?what="+c.what), c.sentence) {
							return false
						}
					}
					return true
				})
				tried, err := w.operator("witness").Try(context.Background(), v1.TryOrder{What: c.what})
				if err != nil || tried.Works || !contains(tried.Text, c.vain) {
					t.Errorf("while it is away: got %+v, %v; want %s", tried, err, c.vain)
				}
				_, err = w.operator("secondary").Try(context.Background(), v1.TryOrder{What: c.what})
				w.refusedWith(err, 429, "less than 5 seconds ago")
				c.mend(w)
				w.pass(5 * time.Second)
				began := time.Now()
				tried, err = w.operator("secondary").Try(context.Background(), v1.TryOrder{What: c.what})
				if err != nil || !tried.Works || !strings.HasPrefix(tried.Text, c.works) {
					t.Errorf("once it is back: got %+v, %v; want %s", tried, err, c.works)
				}
				if log := w.log.String()[logged:]; contains(log, "secondary: "+notDelivering) {
					t.Errorf("a follower logs the outage, which only the leader should:\n%s", log)
				}
				w.awaitDelivered(15 * time.Second)
				if took := time.Since(began); took > 15*time.Second {
					t.Errorf("the alerts arrive after %v", took)
				}
				w.await("nobody speaks of a next try", 15*time.Second, func() bool { return len(w.status("witness").NextTries)+len(w.status("primary").NextTries) == 0 })
				if !strings.Contains(w.log.String(), "try "+c.what+": "+c.works) {
					t.Error("it is not in the audit")
				}
			})
		})
	}
}

// SCOM refuses a password: it is tried by hand only with the word that the account was unlocked, and at once then.
func TestARefusedLogOnIsTriedByHand(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		w.consoles[0].SetFaults(scomtest.Faults{WrongPassword: true})
		w.consoles[0].DropSessions()
		w.await("the witness says when the next log-on is", 2*time.Minute, func() bool {
			next := w.status("witness").NextTries
			return len(next) == 1 && next[0].Account == `CONTOSO\svc-moogsoft` && next[0].LogOn > 1 && strings.Contains(w.page("witness"), "Next logon in ") &&
				strings.Contains(w.get("witness", "/act/try?what=scom"), `The next logon of CONTOSO\svc-moogsoft is at`)
		})
		before := w.consoles[0].Counters().BadLogons
		_, err := w.operator("witness").Try(context.Background(), v1.TryOrder{What: v1.TrySCOM})
		w.refusedWith(err, 409, "with the same password. Many domains lock an account after 5.")
		tried, err := w.operator("secondary").Try(context.Background(), v1.TryOrder{What: v1.TrySCOM, Unlocked: true})
		if err != nil || tried.Works || !strings.Contains(tried.Text, "rejects the logon") {
			t.Errorf("while it is refused: got %+v, %v", tried, err)
		}
		if got := w.consoles[0].Counters().BadLogons - before; got != 1 {
			t.Errorf("%d log-ons for two orders, want one", got)
		}
		w.consoles[0].Heal()
		w.pass(6 * time.Second)
		if tried, err = w.operator("primary").Try(context.Background(), v1.TryOrder{What: v1.TrySCOM, Unlocked: true}); err != nil || !tried.Works {
			t.Errorf("once it is accepted: got %+v, %v", tried, err)
		}
		w.awaitDelivered(15 * time.Second)
	})
}
