package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/cmd/settings"
)

func TestOnlyADamagedKeyFileIsToBeMovedAway(t *testing.T) {
	rotate := func(keyFile string) error {
		dir := t.TempDir()
		os.WriteFile(filepath.Join(dir, settings.SecretKeyFileName), []byte(keyFile), 0o600)
		_, err := settings.RotateKey(dir, time.Now())
		return err
	}
	for err, want := range map[error]bool{rotate(""): true, rotate("no key"): true, syscall.ENOSPC: false, fs.ErrPermission: false} {
		if got, _ := errors.AsType[hintedError](rotationError(err)); strings.Contains(got.hint, "move") != want {
			t.Errorf("%v: got the hint %q, want advice to move the file: %t", err, got.hint, want)
		}
	}
}
