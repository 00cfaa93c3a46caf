package doctor

import (
	"errors"
	"os"
	"slices"
	"time"

	"scomconnector/cluster/raftnode/folder"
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
