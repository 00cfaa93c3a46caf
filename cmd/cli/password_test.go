package cli

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestAPasswordFileIsReadAsWindowsSavesIt(t *testing.T) {
	for name, text := range map[string]string{"UTF-8": "pw \n", "UTF-8 with a mark": "\ufeffpw \r\n", "UTF-16": "\xff\xfep\x00w\x00 \x00\r\x00\n\x00"} {
		file := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := readSecretOnce(terminal{err: io.Discard}, file, ""); got != "pw " || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
