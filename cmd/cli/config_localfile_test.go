package cli

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// onFullDisk is a file of which only so many bytes can be written.
type onFullDisk struct {
	*os.File
	room int
}

func (f onFullDisk) WriteAt(b []byte, offset int64) (int, error) {
	n, err := f.File.WriteAt(b[:min(len(b), f.room)], offset)
	if n < len(b) {
		err = syscall.ENOSPC
	}
	return n, err
}

func TestAFailedWriteLeavesTheOldFile(t *testing.T) {
	for _, c := range []struct {
		text, want string
		room       int
		damaged    bool
	}{
		{"new", "new", 10, false},
		{"new and longer", "old text", 10, false},
		{"new and longer", "old text", 2, true},
	} {
		path := filepath.Join(t.TempDir(), "settings")
		write(t, path, "old text")
		file, _ := os.OpenFile(path, os.O_RDWR, 0)
		err := overwrite(onFullDisk{file, c.room}, []byte(c.text))
		file.Close()
		if got, _ := os.ReadFile(path); string(got) != c.want || (err == nil) != (c.want == c.text) || errors.Is(err, errFileDamaged) != c.damaged {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
