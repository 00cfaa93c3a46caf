package settings

import (
	"fmt"
	"os"
	"testing"
)

func TestResealingLocksOutTheEarlierKey(t *testing.T) {
	dir, lost := t.TempDir(), t.TempDir()
	first := rotated(t, dir)
	must(t, os.CopyFS(lost, os.DirFS(dir)))
	set, err := SealForSecretSet("secret", first)
	must(t, err)
	shared, foreign := sealedValue(t, "secret", first), sealedValue(t, "other", rotated(t, t.TempDir()))
	before := siteWith(t, dir, set, "plain:lam-token", shared, "plain:hook-key", shared, "plain:client", foreign)

	rotated(t, dir) // this one was interrupted
	places, unreadable, err := Reseal(Masked(before.Text), dir, rotated(t, dir))
	if err != nil || len(places) != 3 || fmt.Sprint(unreadable) != "[Destinations[1].ClientSecret]" {
		t.Fatalf("got %v, %v, %v", places, unreadable, err)
	}
	if !isFromSecretSet(places[0].Reference) || isFromSecretSet(places[1].Reference) || places[1].Reference != places[2].Reference {
		t.Error("the mark of secret set, or the equality of two values, has changed")
	}
	for _, p := range places {
		for folder, want := range map[string]string{dir: "secret", lost: ""} {
			ref, _ := ParseSecret(p.Reference, folder)
			if got, _ := ref.Resolve(); got != want {
				t.Errorf("%s with the keys in %s: got %q, want %q", p.Key, folder, got, want)
			}
		}
	}
	if _, err := before.AuthTokenCode.Resolve(); err != nil {
		t.Errorf("an earlier version cannot be read: %v", err)
	}
}
