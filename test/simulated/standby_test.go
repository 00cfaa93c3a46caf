package simulated

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// folder is where the relative paths of a node start; empty: the site has no home.
func (w *world) folder(id string) string {
	if w.home == "" {
		return ""
	}
	return filepath.Join(w.home, id)
}

// withOwnSecrets is a site whose Primary and Secondary each have the right password and the LAM's token in files of their own.
func withOwnSecrets(t *testing.T, nodes int) site {
	s := site{nodes: nodes, home: t.TempDir(), password: "file:scom-password", node: `"Timing": "relaxed",`}
	s.settings = quick + `"AuthTokenRequired": true, "AuthTokenCode": "file:lam-token",`
	for _, id := range []string{"primary", "secondary"} {
		rig.WriteSecret(t, filepath.Join(s.home, id), "scom-password", scomtest.DefaultAccount.Password)
		rig.WriteSecret(t, filepath.Join(s.home, id), "lam-token", "token")
	}
	return s
}

func (w *world) setPassword(id, password string) {
	rig.WriteSecret(w.t, w.folder(id), "scom-password", password)
}

// changePassword changes it in SCOM, which ends all sessions.
func (w *world) changePassword(password string) {
	w.group.SetPassword(scomtest.DefaultAccount.User, password)
	w.consoles[0].DropSessions()
}

// awaitLevel waits until all nodes show the level.
func (w *world) awaitLevel(level v1.Level) {
	w.t.Helper()
	w.await("all nodes are "+string(level), 20*time.Second, func() bool {
		return !slices.ContainsFunc(w.members, func(id string) bool { return w.status(id).Verdict.Level != level })
	})
}

// The password is changed in SCOM and on the leader only. Every node says so and refuses a planned handover, without a log-on, until the
// standby has the password too.
func TestAStandbyWithAnotherPasswordIsNotReady(t *testing.T) {
	inWorld(t, withOwnSecrets(t, 3), func(w *world) {
		w.formed()
		w.setPassword("primary", "changed")
		w.changePassword("changed")
		file := filepath.Join(w.folder("secondary"), "scom-password")
		refused := func(what string, err error) {
			t.Helper()
			if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != 409 || !strings.Contains(e.Message, file) || !strings.Contains(e.Hint, "force") {
				t.Fatalf("%s: got %v, want 409 that names %s", what, err, file)
			}
		}
		_, err := w.maintain("primary", "primary", "enter", false)
		refused("maintenance before the leader has read its file again", err)
		w.raise(5)
		w.awaitDelivered(30 * time.Second)
		w.pass(15 * time.Second)
		logons := w.consoles[0].Counters().Requests["authenticate"]
		for _, id := range w.members {
			if v := w.status(id).Verdict; v.Level != v1.Degraded || !strings.Contains(v.Text, file) || w.seenBy(id, "secondary").NotReady == "" {
				t.Errorf("%s says %+v, want degraded and the file of the Secondary", id, v)
			}
			if page := w.get(id, "/maintenance"); !strings.Contains(page, "This is refused unless forced: secondary (127.0.0.2) is not ready") {
				t.Errorf("the maintenance page of %s does not say that it would be refused", id)
			}
			_, err := w.operator(id).Transfer(context.Background(), v1.TransferOrder{})
			refused("transfer through "+id, err)
			_, err = w.maintain(id, "primary", "enter", false)
			refused("maintenance through "+id, err)
		}
		if now := w.consoles[0].Counters().Requests["authenticate"]; now != logons || w.leader() != "primary" {
			t.Errorf("%d more log-ons, and %s leads; want none, and primary", now-logons, w.leader())
		}

		w.setPassword("secondary", "changed")
		if l, err := w.maintain("witness", "primary", "enter", false); err != nil || l.Leader != "secondary" {
			t.Fatalf("maintenance right after the correction: got %+v, %v", l, err)
		}
		w.raise(5)
		w.awaitDelivered(15 * time.Second)
		w.awaitLevel(v1.OK)
	})
}

// What hands over to a standby with another password, and what does not.
func TestHandoversToAStandbyWithAnotherPassword(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	transfer := func(force bool) func(*world) {
		return func(w *world) {
			if _, err := w.operator("secondary").Transfer(context.Background(), v1.TransferOrder{Force: force}); err != nil {
				w.t.Error(err)
			}
		}
	}
	for name, c := range map[string]struct {
		happens func(*world)
		leads   string
	}{
		"a forced transfer": {transfer(true), "secondary"},
		"forced maintenance": {func(w *world) {
			if _, err := w.operator("primary").Maintain(context.Background(), v1.MaintenanceOrder{Action: "enter", Force: true}); err != nil {
				w.t.Error(err)
			}
		}, "secondary"},
		"the service is stopped": {func(w *world) { w.stop("primary") }, "secondary"},
		"the leader is lost":     {func(w *world) { w.crash("primary"); w.pass(30 * time.Second) }, "secondary"},
		"the leader cannot work": {func(w *world) { w.sever("primary", "lam1"); w.raise(1); w.pass(8 * time.Minute) }, "primary"},
		"the leader's password is refused": {func(w *world) {
			w.changePassword("other")
			w.raise(5)
			w.await("the standby counts as ready", time.Minute, func() bool { return w.seenBy("primary", "secondary").NotReady == "" })
			transfer(false)(w)
			w.awaitDelivered(15 * time.Second)
		}, "secondary"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, withOwnSecrets(t, 2), func(w *world) {
				w.formed()
				w.setPassword("secondary", "other")
				w.awaitLevel(v1.Degraded)
				c.happens(w)
				if got := w.leader(); got != c.leads {
					w.t.Errorf("%q leads, want %s", got, c.leads)
				}
			})
		})
	}
}

func TestFailbackWaitsForThePasswordOfThePrimary_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, withOwnSecrets(t, 2), func(w *world) {
		w.formed()
		w.stop("primary")
		w.setPassword("primary", "old")
		w.start("primary")
		w.pass(3 * time.Minute)
		if w.leader() != "secondary" || w.seenBy("primary", "primary").NotReady == "" {
			t.Fatalf("%s leads, and the Primary says %+v; want secondary, and that it is not ready", w.leader(), w.status("primary").Verdict)
		}
		w.setPassword("primary", scomtest.DefaultAccount.Password)
		w.await("the Primary leads again", 90*time.Second, func() bool { return w.leader() == "primary" })
		if n := w.group.BadLogons(scomtest.DefaultAccount.User); n > 0 {
			t.Errorf("%d bad log-ons, want none", n)
		}
	})
}

func TestAnotherSecretOfADestinationOnlyWarns(t *testing.T) {
	inWorld(t, withOwnSecrets(t, 2), func(w *world) {
		w.formed()
		rig.WriteSecret(t, w.folder("secondary"), "lam-token", "its own")
		w.pass(10 * time.Second)
		file := filepath.Join(w.folder("secondary"), "lam-token")
		for _, id := range w.members {
			if s := w.status(id); s.Verdict.Level != v1.OK || !slices.ContainsFunc(s.Warnings, func(s string) bool { return strings.Contains(s, file) }) {
				t.Errorf("%s says %+v and warns %q, want OK and a warning about %s", id, s.Verdict, s.Warnings, file)
			}
		}
		if l, err := w.operator("primary").Transfer(context.Background(), v1.TransferOrder{}); err != nil || l.Leader != "secondary" {
			t.Errorf("transfer: got %+v, %v", l, err)
		}
	})
}
