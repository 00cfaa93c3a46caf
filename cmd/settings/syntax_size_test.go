package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAFileInUTF16HasTheLimitOfItsText(t *testing.T) {
	for size, fits := range map[int]bool{MaxFileBytes: true, MaxFileBytes + 1: false, 3 * MaxFileBytes: false} {
		path := filepath.Join(t.TempDir(), ClusterFileName)
		if err := os.WriteFile(path, []byte("\xff\xfe{\x00"+strings.Repeat(" \x00", size-2)+"}\x00"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := ReadBounded(path, MaxFileBytes)
		text, _ := ReadFile(path)
		_, fault := ParseJSON(path, AsUTF8(text))
		isRefused := err != nil && fault != nil && strings.Contains(fault.Message, "larger than")
		isAccepted := err == nil && fault == nil
		if isAccepted != fits || isRefused == fits {
			t.Errorf("%d bytes: got %v and %v", size, err, fault)
		}
	}
}
