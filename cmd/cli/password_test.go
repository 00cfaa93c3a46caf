package cli

import (
	"io"
	"path/filepath"
	"testing"
)

func TestAPasswordFileIsReadAsWindowsSavesIt(t *testing.T) {
	for name, text := range map[string]string{"UTF-8": "pw \n", "UTF-8 with a mark": "\ufeffpw \r\n", "UTF-16": "\xff\xfep\x00w\x00 \x00\r\x00\n\x00"} {
		file := filepath.Join(t.TempDir(), "password")
		write(t, file, text)
		if got, err := readSecretOnce(terminal{err: io.Discard}, file, ""); got != "pw " || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
