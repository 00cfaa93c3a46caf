package compat

import (
	"os"
	"path/filepath"
	"testing"

	"scomconnector/cmd/settings"
)

func TestAnOldTokenIsAnObstacleToGoingBack(t *testing.T) {
	auth := settings.Auth{CallbackTokenFile: filepath.Join(t.TempDir(), "token")}
	release, _ := Find(release03)
	for text, want := range map[string]int{"new\n\n": 0, "new\nold\n": 1} {
		os.WriteFile(auth.CallbackTokenFile, []byte(text), 0o600)
		if got := release.RejectedTokens(auth); len(got) != want {
			t.Errorf("%q: got %q, want %d", text, got, want)
		}
	}
}
