//go:build unix

package record

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// Delivery notes what it does. It must not wait for a disk that hangs while the first copy of another node's record is opened.
func TestNobodyWhoNotesWaitsForTheDisk(t *testing.T) {
	r := Open(config(t.TempDir()))
	pipe := filepath.Join(r.cfg.Dir, "scomc2"+tailSuffix) // to open it takes until somebody writes to it
	must(t, syscall.Mkfifo(pipe, 0o600))
	taken, noted := make(chan error, 1), make(chan struct{})
	go func() { taken <- r.Import(Part{Node: "scomc2", Block: new(blockEncoder).encode(nil, []Entry{{}}, 1)}) }()
	writer, err := os.OpenFile(pipe, os.O_WRONLY, 0) // now the reader is in the middle
	must(t, err)
	go func() {
		r.Append(Entry{})
		close(noted)
	}()
	select {
	case <-noted:
	case <-time.After(5 * time.Second):
		t.Error("to note an entry waits for the disk")
	}
	writer.Close()
	if err := <-taken; err != nil {
		t.Error(err)
	}
}
