package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"scomconnector/cluster/datadir"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

const (
	// syncSamples is how many synced writes are timed.
	syncSamples = 21
	// syncTimeLimit ends the measurement early, since a few samples are enough to reveal a very
	// slow disk.
	syncTimeLimit = 5 * time.Second
)

// checkDisk checks the free space and the sync time of DataDir. It writes a file of 4 KiB there,
// and removes it again.
func (p *reportPart) checkDisk() {
	p.reportProgress("fdatasync")
	dir := p.run.node.DataDir
	p.name = dir
	if _, err := os.Stat(dir); err != nil {
		reason := "DataDir does not exist yet: the first start creates it"
		if !errors.Is(err, os.ErrNotExist) {
			reason = err.Error()
		}
		p.skip(reason, "space", "fdatasync")
		return
	}

	if space, err := folder.SpaceOf(dir, nil); err != nil {
		p.add("space", notTried("the operating system does not report it"))
	} else {
		p.add("space", evaluateFreeSpace(space.Free))
	}

	median, worst, err := measureSync(dir)
	if err != nil {
		p.add("fdatasync", evaluateWriteError(err))
		return
	}
	p.add("fdatasync", evaluateSync(median, worst))
}

// measureSync repeatedly writes and syncs one page, as the cluster's log does.
func measureSync(dir string) (median, worst time.Duration, err error) {
	file, err := os.CreateTemp(dir, ".scomconnector-doctor-")
	if err != nil {
		return 0, 0, err
	}
	defer os.Remove(file.Name())
	defer file.Close()

	page := make([]byte, 4096)
	var durations []time.Duration
	began := time.Now()
	for len(durations) < syncSamples && time.Since(began) < syncTimeLimit {
		page[0]++
		if _, err := file.WriteAt(page, 0); err != nil {
			return 0, 0, err
		}
		start := time.Now()
		if err := syncData(file); err != nil {
			return 0, 0, err
		}
		durations = append(durations, time.Since(start))
	}

	slices.Sort(durations)
	return durations[len(durations)/2], durations[len(durations)-1], nil
}

// Thresholds for the file system of DataDir.
const (
	minFreeBytes      = 1 << 30  // warn below this; it holds months of state, snapshots and logs
	criticalFreeBytes = 64 << 20 // fail below this; a snapshot may no longer fit
	slowSyncTime      = 50 * time.Millisecond
	criticalSyncTime  = 500 * time.Millisecond // comparable to the cluster's timeouts
)

func evaluateFreeSpace(free uint64) finding {
	observed := fmt.Sprintf("%s free", human.Size(free))
	switch {
	case free < criticalFreeBytes:
		return failed(observed, "free space on the file system of DataDir: delivery stops when it is full")
	case free < minFreeBytes:
		return warned(observed, "free space on the file system of DataDir")
	}
	return passed("%s", observed)
}

// evaluateWriteError explains why a file could not be created, written or synced.
func evaluateWriteError(err error) finding {
	f := failed("nothing can be written: "+err.Error(), alert.CauseStoreFailed.Remedy())
	switch {
	case datadir.IsDiskFull(err):
		f.observed = "nothing can be written: the disk is full"
		f.remedy = "free space on the file system of DataDir"
	case errors.Is(err, fs.ErrPermission):
		f.remedy = "let this account write in DataDir, or run doctor under the node's account"
	}
	return f
}

func evaluateSync(median, worst time.Duration) finding {
	observed := fmt.Sprintf("fdatasync takes %v, at worst %v", roundForDisplay(median), roundForDisplay(worst))
	switch {
	case median >= criticalSyncTime:
		return failed(observed, "the cluster would treat this disk as failed: put DataDir on a local disk")
	case median >= slowSyncTime:
		return warned(observed, "every batch waits for it: put DataDir on a faster disk")
	}
	return passed("%s", observed)
}

func roundForDisplay(d time.Duration) time.Duration {
	if d < time.Millisecond {
		return d.Round(time.Microsecond)
	}
	return d.Round(100 * time.Microsecond)
}
