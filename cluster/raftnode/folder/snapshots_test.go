package folder

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// faultySink fails as raft's does where a disk is full, or where the folder cannot be renamed.
type faultySink struct {
	raft.SnapshotSink
	path   string
	rename bool // all was written, and only the name is missing
}

var errFaulty = errors.New("the disk says no")

func (s faultySink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	err := os.Rename(s.path, s.path+".tmp")
	if !s.rename {
		err = errors.Join(err, os.Truncate(filepath.Join(s.path+".tmp", "state.bin"), 9))
	}
	return errors.Join(err, errFaulty)
}

// Cancel removes nothing. It does close the file, since Windows cannot remove an open one.
func (s faultySink) Cancel() error { return s.Close() }

func TestSnapshotThatFailsLeavesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		end    func(raft.SnapshotSink) error
		rename bool
		kept   int
	}{
		"given up":               {func(s raft.SnapshotSink) error { return s.Cancel() }, false, 0},
		"cut short":              {func(s raft.SnapshotSink) error { return s.Close() }, false, 0},
		"complete, but its name": {func(s raft.SnapshotSink) error { return s.Close() }, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := openDisk(t.TempDir(), hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			defer d.Close() //nolint:errcheck // the test is over
			_, stable, snaps, err := d.Open()
			if err != nil {
				t.Fatal(err)
			}
			_, trans := raft.NewInmemTransport("")
			sealed := checksummedSnapshots{snaps, &Store{stable: stable, onFault: func(error) {}, onWrite: func(time.Duration) {}, deadline: 5 * time.Second}}
			sink, err := sealed.Create(1, 7, 2, raft.Configuration{}, 1, trans)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := sink.Write(make([]byte, 100)); err != nil {
				t.Fatal(err)
			}
			file := sink.(*deadlineSink).SnapshotSink.(*fileSink)
			file.SnapshotSink = faultySink{file.SnapshotSink, file.path, c.rename}
			if err := c.end(sink); (err == nil) != (c.kept > 0) {
				t.Errorf("got %v", err)
			}
			list, err := snaps.List()
			if left, _ := filepath.Glob(filepath.Join(d.snapshotPath(), "*.tmp")); len(left) > 0 || len(list) != c.kept || err != nil {
				t.Errorf("left: %q; %d snapshots, %v, want %d", left, len(list), err, c.kept)
			}
		})
	}
}
