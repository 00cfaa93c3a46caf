package clustertest

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"syscall"
	"time"

	"scomconnector/cluster/raftnode/folder"
	"scomconnector/test/memdisk"
)

// Disk is an in-memory disk with injectable faults.
type Disk struct {
	data *memdisk.Disk

	mu         sync.Mutex // guards all below
	nearlyFull bool
	delay      time.Duration // added to each write
	err        error         // returned by each write
	stopped    chan struct{} // closed when the process ends, which fails its writes; replaced at each start
	resumed    chan struct{} // closed when suspended writes may continue; nil unless suspended
}

// errFull is the error of a full disk.
var errFull = fmt.Errorf("write: %w", diskFull())

func diskFull() syscall.Errno {
	if runtime.GOOS == "windows" {
		return 112 // ERROR_DISK_FULL
	}
	return syscall.ENOSPC
}

// errBroken is the error of a broken disk. It is also returned after the process has ended.
var errBroken = errors.New("write: input/output error")

func newDisk() *Disk { return &Disk{data: memdisk.New(), stopped: make(chan struct{})} }

// SetBootstrapMark writes the one-time bootstrap mark to the disk.
func (d *Disk) SetBootstrapMark() { d.data.AddBootstrapMark() }

// HasBootstrapMark reports whether the bootstrap mark is still on the disk.
func (d *Disk) HasBootstrapMark() bool {
	marked, _ := d.data.HasBootstrapMark() //nolint:errcheck // it never fails
	return marked
}

// Heal removes the write error and the delay.
func (d *Disk) Heal() { d.set(0, nil) }

// SetFull makes each write fail as on a full disk, after a delay of after.
func (d *Disk) SetFull(after time.Duration) { d.set(after, errFull) }

// SetNearlyFull makes the disk report that little space is left. Writes succeed.
func (d *Disk) SetNearlyFull(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.nearlyFull = on
}

// space reports the free space to the node.
func (d *Disk) space() (folder.Space, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.nearlyFull {
		return folder.Space{Free: 10 << 20, Total: 1 << 30}, nil
	}
	return folder.Space{Free: 1 << 29, Total: 1 << 30}, nil
}

// Break makes each write fail with an error that leaves its outcome unknown.
func (d *Disk) Break() { d.set(0, errBroken) }

// SetDelay makes each write take that much longer.
func (d *Disk) SetDelay(by time.Duration) { d.set(by, nil) }

func (d *Disk) set(delay time.Duration, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = delay
	d.err = err
}

// startProcess records that a process has started on the disk.
func (d *Disk) startProcess() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stopped = make(chan struct{})
}

// endProcess fails the process's writes in progress, and any that it still begins.
func (d *Disk) endProcess() {
	d.mu.Lock()
	defer d.mu.Unlock()
	select {
	case <-d.stopped:
	default:
		close(d.stopped)
	}
}

// suspend blocks all writes until resume.
func (d *Disk) suspend() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.resumed == nil {
		d.resumed = make(chan struct{})
	}
}

func (d *Disk) resume() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.resumed != nil {
		close(d.resumed)
		d.resumed = nil
	}
}

// Clone returns a disk without faults that has a copy of this disk's data. The disk's node must not
// be running.
func (d *Disk) Clone() *Disk { return &Disk{data: d.data.Clone(), stopped: make(chan struct{})} }

// beforeWrite applies the injected faults to one write.
func (d *Disk) beforeWrite(string) error {
	d.mu.Lock()
	delay := d.delay
	err := d.err
	ended := d.stopped
	resumed := d.resumed
	d.mu.Unlock()

	if resumed != nil {
		select {
		case <-resumed:
		case <-ended:
			return errBroken
		}
	}
	select {
	case <-ended:
		return errBroken
	default:
	}
	if delay == 0 {
		return err
	}
	select {
	case <-time.After(delay):
		return err
	case <-ended:
		return errBroken
	}
}
