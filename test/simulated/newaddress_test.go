package simulated

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// moves is the preview of an edit through a node, as "NAME:OPEN" for each destination.
func (w *world) moves(id string, edit ...string) string {
	w.t.Helper()
	text := strings.NewReplacer(edit...).Replace(w.settingsOf(id).Text)
	s, err := w.operator(id).Simulate(w.t.Context(), []byte(text), v1.SimulateQuery{})
	if err != nil {
		w.t.Fatal(err)
	}
	var all []string
	for _, m := range s.Moves {
		all = append(all, fmt.Sprint(m.Destination, ":", *m.Open))
	}
	return strings.Join(all, " ")
}

// listenAsLAM serves an empty receiver at the address, until the caller closes it.
func (w *world) listenAsLAM(address string) *publishertest.Receiver {
	w.t.Helper()
	next := publishertest.New(publishertest.Options{})
	ln, err := w.net.Listen(address)
	if err != nil {
		w.t.Fatal(err)
	}
	next.Serve(ln)
	return next
}

// The change comes while the old pipeline still waits for its LAM's answer.
func TestANewLAMGetsTheOpenAlertsOnceAndAFurtherLAMNone_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick, node: fewHeartbeats()}, func(w *world) {
		w.formed() // with 5 alerts
		next := w.listenAsLAM("next:80")
		defer next.Close()
		defer w.late(w.lams[0], "slow:80", 15*time.Second)()
		ids := w.raise(2)
		w.group.SetState(ids[0], 255, onCall)
		w.awaitDelivered(time.Minute)
		w.pass(10 * time.Minute)
		if got := w.moves("witness", "lam1:80", "next:80"); got != "default:6" {
			t.Errorf("with another LAM: got %q, want default:6", got)
		}
		further := []string{`"MoogServers": [`, `"MoogServers": [{"MoogUrl": "http://slow:80/events/scom"},`}
		if got := w.moves("witness", further...); got != "" {
			t.Errorf("with a further LAM: got %q, want none", got)
		}
		w.change("secondary", further...)
		if w.pass(2 * time.Minute); w.duplicates() > 0 {
			w.t.Errorf("with a further LAM: got %d alerts again", w.duplicates())
		}

		before := arrived(w.lams[0], "Health")
		w.group.Repeat(ids[1])
		w.await("a request is under way", time.Minute, func() bool { return arrived(w.lams[0], "Health") > before })
		w.change("secondary", "slow:80", "next:80", "lam1:80", "unused:80")
		w.await("the new LAM has them", 20*time.Second, func() bool { return arrived(next, "Health") >= 6 })
		if w.pass(2 * time.Minute); arrived(next, "Health") != 6 {
			t.Errorf("the new LAM got %d events, want 6", arrived(next, "Health"))
		}

		sent, err := w.operator("witness").SendOpen(w.t.Context(), v1.OpenOrder{})
		if w.pass(time.Minute); err != nil || sent.Open != 6 || arrived(next, "Health") != 12 {
			w.t.Fatalf("send --open: got %+v, %v and %d events in all; want 6 more", sent, err, arrived(next, "Health"))
		}
		_, err = w.operator("witness").SendOpen(w.t.Context(), v1.OpenOrder{Destination: "pager"})
		w.refusedWith(err, 422, `there is no destination "pager"`)
	})
}

// The destination has skipped 2 older alerts, has 3, and lacks one that is muted.
func TestANewReceiverGetsExactlyTheAlertsOfTheOldOne_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const pages = `"Type": "webhook", "Body": "object", "Pages": true, "FirstStart": "now"`
	move := func(w *world) {
		w.change("primary", "old:80", "next:80", `"UrlSecret": "plain:(hidden)"`, `"UrlSecret": "plain:/key"`)
	}
	for name, c := range map[string]struct {
		nodes  int
		keys   string
		change func(w *world)
		want   int
	}{
		"a new address": {1, pages, move, 3},
		"a new name too": {1, pages, func(w *world) {
			w.change("primary", "old:80", "next:80", `"Name": "hook"`, `"Name": "new", "PreviousName": "hook"`)
		}, 3},
		"a crash while the new address is down": {1, pages, func(w *world) {
			w.sever("primary", "next")
			move(w)
			if w.pass(3 * time.Minute); w.status("primary").Verdict.Level == v1.OK {
				w.t.Error("the status is OK, although the new receiver lacks the alerts")
			}
			w.crashAndStart("primary")
			w.restore("primary", "next")
		}, 3},
		"a failover at once": {3, pages, func(w *world) {
			w.sever("primary", "next")
			move(w)
			w.crash("primary")
		}, 3},
		"no closes": {1, `"Type": "webhook", "Body": "object", "CloseUrl": "none", "FirstStart": "now"`, move, 0},
		"a chat":    {1, `"Type": "slack", "UrlSecret": "plain:/key"`, move, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{nodes: c.nodes, settings: `"MinPollCycleTime": 10,`, node: fewHeartbeats()}, func(w *world) {
				var old, next recordedBodies
				defer w.serve("old:80", &old)()
				defer w.serve("next:80", &next)()
				w.raiseNamed("Older", 2)
				w.pass(3 * time.Minute)
				entry := fmt.Sprintf(`"Destinations": [{"Name": "hook", "Url": "http://old:80", %s}], "MoogServers"`, c.keys)
				w.change("primary", `"MoogServers"`, entry)
				w.pass(time.Minute)
				w.orderMute(v1.MuteSelection{Alert: "Muted"}, time.Hour, "")
				w.raiseNamed("Muted", 1)
				w.raiseNamed("Sent", 3)
				w.pass(5 * time.Minute)

				c.change(w)
				w.pass(5 * time.Minute)

				if got, others := next.count("Sent"), next.count("Older")+next.count("Muted"); got != c.want || others > 0 || old.count("Sent") == 0 {
					t.Errorf("the new receiver got %d of the sent alerts and %d others, want %d and 0", got, others, c.want)
				}
			})
		})
	}
}

// recordedBodies accepts every request. It is safe for concurrent use.
type recordedBodies struct {
	mu  sync.Mutex
	all []string
}

func (r *recordedBodies) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body) // a body that is cut off fails the test
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, string(body))
	if strings.HasSuffix(req.URL.Path, "/enqueue") { // PagerDuty
		w.WriteHeader(http.StatusAccepted)
		io.WriteString(w, `{"status":"success"}`)
		return
	}
	io.WriteString(w, "ok")
}

// count returns how many requests contained the text.
func (r *recordedBodies) count(text string) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, body := range r.all {
		if strings.Contains(body, text) {
			n++
		}
	}
	return n
}

func TestARoutingKeyThatChangesInItsFileGetsTheOpenAlerts(t *testing.T) {
	testmain.SkipUnlessReal(t)
	home, other := t.TempDir(), strings.Repeat("b", 32)
	rig.WriteSecret(t, filepath.Join(home, "primary"), "key", strings.Repeat("a", 32))
	const pager = `"Destinations": [{"Name": "pager", "Type": "pagerduty", "Url": "http://pager:80", "RoutingKey": "file:key"}],`
	inWorld(t, site{home: home, settings: `"MinPollCycleTime": 10,` + pager}, func(w *world) {
		var received recordedBodies
		defer w.serve("pager:80", &received)()
		w.pass(time.Minute)
		w.raiseNamed("Sent", 3)
		w.pass(5 * time.Minute)
		w.crashAndStart("primary")
		if w.pass(5 * time.Minute); received.count("Sent") != 3 {
			t.Errorf("with the same key: got %d events, want 3", received.count("Sent"))
		}

		rig.WriteSecret(t, w.folder("primary"), "key", other)
		if w.pass(time.Minute); received.count(other) != 3 {
			t.Errorf("the new key got %d events, want 3", received.count(other))
		}
	})
}

func TestOnlyAnotherRoutingKeyLeavesIncidentsBehind(t *testing.T) {
	withRecipe(t, printedRecipe(t, "pagerduty"), site{nodes: 3, node: fewHeartbeats()}, func(v *vendorSite) {
		ids := v.raise(3)
		v.sees("the raises", "triggered triggered triggered")
		v.group.SetState(ids[0], 254, onCall)
		v.pass(time.Minute)
		rig.WriteSecret(t, v.folder("primary"), "copy", recipeSecrets["pagerduty-key"])
		rig.WriteSecret(t, v.folder("primary"), "other", strings.Repeat("a", 32))
		for _, c := range []struct {
			edit []string
			want string
		}{
			{[]string{"file:pagerduty-key", "file:copy"}, ""}, // the witness has neither file
			{[]string{"file:pagerduty-key", "file:other"}, "pagerduty:2"},
			{[]string{`"Name":"pagerduty"`, `"Name":"renamed","PreviousName":"pagerduty"`}, ""},
			{[]string{`"Name":"pagerduty"`, `"Name":"renamed","PreviousName":"pagerduty"`, vendorHost, "eu." + vendorHost}, "renamed:2"},
			{[]string{vendorHost, strings.ToUpper(vendorHost) + ":443"}, ""},
		} {
			if got := v.moves("witness", c.edit...); got != c.want {
				t.Errorf("%q: got %q, want %q", c.edit, got, c.want)
			}
		}
		before := len(v.server.Received())
		sent, err := v.operator("secondary").SendOpen(v.t.Context(), v1.OpenOrder{Destination: "pagerduty", DryRun: true})
		if v.pass(time.Minute); err != nil || sent.Open != 2 || len(v.server.Received()) != before {
			t.Errorf("a dry run: got %+v, %v and %d events; want 2 counted and none sent", sent, err, len(v.server.Received())-before)
		}
	})
}

func TestANewAlertmanagerGetsTheOpenAlertsByItself_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withAlertmanager(t, site{settings: quick}, func(w *world, am *alertmanager) {
		w.warning("Disk")
		am.shows(time.Minute, "Disk warning")
		w.pass(10 * time.Minute)
		next := &alertmanager{w: w}
		defer w.serve("next:9093", next)()
		if got := w.moves("primary", "localhost:9093", "next:9093"); got != "" {
			t.Errorf("got %q, want none", got)
		}
		w.change("primary", "localhost:9093", "next:9093")
		next.shows(3*time.Minute, "Disk warning")
	})
}
