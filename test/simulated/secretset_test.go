package simulated

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
)

// withOwnKeys is a site whose Primary and Secondary have different keys.
func withOwnKeys(t *testing.T) site {
	s := withOwnSecrets(t, 3)
	s.consoles = 2
	for _, id := range []string{"primary", "secondary"} {
		key, _, err := settings.NewSecretKey(time.Now())
		if err == nil {
			err = os.WriteFile(filepath.Join(s.home, id, settings.SecretKeyFileName), key, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// setSecret does what the command does, through the node id. It returns the members that did not answer.
func (w *world) setSecret(id, key, secret string) (unanswered string) {
	w.t.Helper()
	must := func(err error) {
		w.t.Helper()
		if err != nil {
			w.t.Fatalf("set %s through %s: %v", key, id, err)
		}
	}
	ctx, node := context.Background(), w.operator(id)
	current, err := node.Settings(ctx, 0)
	must(err)
	places, err := settings.FindSecretFields([]byte(current.Text), key)
	must(err)
	members, err := node.PublicKeys(ctx)
	must(err)
	var to []age.Recipient
	for _, m := range members {
		if m.Unanswered != "" {
			unanswered += m.Node
			continue
		}
		r, err := settings.ParseRecipient(m.PublicKey)
		must(err)
		to = append(to, r)
	}
	sealed, err := settings.SealForSecretSet(secret, to...)
	must(err)
	for i := range places {
		places[i].Reference = sealed
	}
	_, err = node.ApplySettings(ctx, settings.WithSecrets([]byte(current.Text), places), current.Version, 0)
	must(err)
	return unanswered
}

// The pause that protects the account holds for the refused password only, also after a mistyped one, and on the next leader.
func TestANewPasswordIsTriedAtOnce(t *testing.T) {
	inWorld(t, withOwnKeys(t), func(w *world) {
		w.formed()
		w.changePassword("changed")
		w.raise(5)
		w.awaitLevel(v1.Stopped)
		bad := w.group.BadLogons(scomtest.DefaultAccount.User)
		w.setSecret("primary", "ScomServers[1].Password", "mistyped")
		w.pass(10 * time.Second)
		if tries := w.group.BadLogons(scomtest.DefaultAccount.User) - bad; tries != 2 {
			t.Errorf("the mistyped password was tried %d times, want once at each console", tries)
		}
		w.setSecret("secondary", "ScomServers[1].Password", "changed")
		w.awaitDelivered(3 * time.Second)
		w.awaitLevel(v1.OK)

		w.crash("primary")
		w.raise(5)
		w.awaitDelivered(time.Minute)
	})
}

// The standby misses two new secrets. Neither keeps the other from being set again.
func TestAStandbyThatMissedASecretIsNotReady(t *testing.T) {
	inWorld(t, withOwnKeys(t), func(w *world) {
		w.formed()
		w.stop("secondary")
		w.changePassword("changed")
		secrets := [][2]string{{"ScomServers[0].Password", "changed"}, {"AuthTokenCode", "another token"}}
		for _, s := range secrets {
			if unanswered := w.setSecret("primary", s[0], s[1]); unanswered != "secondary" {
				t.Errorf("no answer from %q, want secondary", unanswered)
			}
		}
		w.raise(5)
		w.awaitDelivered(10 * time.Second)

		w.start("secondary")
		for _, s := range secrets {
			w.pass(30 * time.Second)
			for _, id := range w.members {
				v := w.status(id).Verdict
				if v.Level != v1.Degraded || !strings.Contains(w.seenBy(id, "secondary").NotReady, s[0]) || !strings.Contains(v.Sentence(), "secret set") {
					t.Errorf("%s says %+v, want degraded, that secondary lacks %s, and the cure", id, v, s[0])
				}
			}
			if _, err := w.maintain("primary", "primary", "enter", false); err == nil || !strings.Contains(err.Error(), "secret set") {
				t.Fatalf("maintenance without %s: got %v, want a refusal with the cure", s[0], err)
			}
			w.setSecret("secondary", s[0], s[1])
		}
		w.awaitLevel(v1.OK)
		if l, err := w.maintain("primary", "primary", "enter", false); err != nil || l.Leader != "secondary" {
			t.Fatalf("maintenance: got %+v, %v", l, err)
		}
		w.raise(5)
		w.awaitDelivered(15 * time.Second)
	})
}
