package daemon

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/retry"
)

// settingsFile compares this node's SCOMConnectorConfig.json with the settings in use, and keeps a
// copy of the settings in use in DataDir. It is safe for concurrent use.
type settingsFile struct {
	node         *settings.Node
	path         string        // the file need not exist; empty if no path was given
	copyOutdated chan struct{} // signals that the copy must be saved
	// versionAtStart is the version of the settings that the previous process last saw in use.
	versionAtStart uint64

	mu              sync.Mutex // guards the fields below
	active          settings.Active
	lastStamp       fileStamp
	state           settings.FileState
	receiversAdvice string // set if the edit would send a stored secret to a new host
	refusal         error  // why the start did not apply the file; nil once the file has changed
}

// fileStamp changes when the file is written or gets other permissions. It is zero without a file.
type fileStamp struct {
	modTime time.Time
	size    int64
	mode    os.FileMode
}

func stampOf(path string) fileStamp {
	info, err := os.Stat(path)
	if err != nil {
		return fileStamp{}
	}
	return fileStamp{modTime: info.ModTime(), size: info.Size(), mode: info.Mode()}
}

// modTimeResolution is that of the coarsest file system. A younger file may be written again
// without getting a new stamp.
const modTimeResolution = 2 * time.Second

func newSettingsFile(opts Options) *settingsFile {
	f := &settingsFile{node: opts.Node, path: opts.ClusterFile, copyOutdated: make(chan struct{}, 1)}
	if opts.Memory == nil && opts.Node.DataDir != "" {
		// Without the copy, the file is compared with the stored versions.
		if saved, err := opts.Node.ReadActiveCopy(); err == nil {
			f.active = saved
			f.versionAtStart = saved.Version
			f.active.ConfigFlag = ""
			f.active.NodeDigest = ""
			retry.Wake(f.copyOutdated) // to save this process's values of these two fields
		}
	}
	if opts.ClusterFile != filepath.Join(opts.Node.Dir, settings.ClusterFileName) {
		f.active.ConfigFlag = opts.ClusterFile
	}
	if text, err := os.ReadFile(opts.Node.Path); err == nil {
		f.active.NodeDigest = settings.Digest(text)
	}
	return f
}

// compare returns the state of the file, and advice for the operator. It does not read the file
// again unless the file or the settings may have changed.
func (f *settingsFile) compare(view cluster.View) (settings.FileState, string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.active
	// Until there is a leader, a restarted node has only the state of its last snapshot. That must
	// not replace a newer copy.
	version := view.State.ConfigVersionNumber()
	stateIsStale := view.Leader == "" && version < before.Version
	if version == 0 || stateIsStale {
		return settings.FileAbsent, ""
	}

	f.active.LoadFromState(view.State)
	settingsChanged := before.Version != f.active.Version || !before.At.Equal(f.active.At)
	if f.path != "" {
		if f.refreshStamp() || settingsChanged || f.state == settings.FileAbsent {
			f.state, f.active.FileDigests = f.active.CompareFile(f.node)
			f.receiversAdvice = f.active.NewReceiversAdvice(f.node, f.state)
		}
	}
	if settingsChanged || before.FileDigests != f.active.FileDigests ||
		before.ManagementGroup != f.active.ManagementGroup {
		retry.Wake(f.copyOutdated)
	}
	switch {
	case f.receiversAdvice != "":
		return f.state, f.receiversAdvice
	case f.state != settings.FileEdited, f.refusal == nil:
		return f.state, f.state.Advice(f.path)
	case errors.Is(f.refusal, ErrAwaitsSCOM):
		return f.state, f.refusal.Error() + "; `scomconnector config reload` applies it without that check"
	}
	reason := strings.TrimPrefix(f.refusal.Error(), "nothing was changed: ")
	return f.state, "correct the file, and run `scomconnector config reload`. It was refused at the start: " + reason
}

// ErrAwaitsSCOM means that Options.Reload must be repeated, because the edit cannot be simulated yet.
var ErrAwaitsSCOM = errors.New("the edit waits until it can be checked with SCOM's alerts")

// maxReloadDelay is the longest pause between two reloads of an edit that waits for SCOM.
const maxReloadDelay = 30 * time.Second

// catchUpTimeout is how long a restarted node waits to reach the version of the settings that it
// had before. It never does if the cluster was restored to an older state.
const catchUpTimeout = 10 * time.Second

// applyEditedFile applies an edit that the file had at the start, once the node has joined its
// cluster. If the reload is refused or waits for SCOM, the status reports the edit.
func (n *node) applyEditedFile(ctx context.Context) {
	if n.opts.Reload == nil {
		return
	}

	readySince := time.Now()
	var delay time.Duration // nonzero once the edit waits for SCOM
	stampAtStart := stampOf(n.settingsFile.path)
	for retry.Sleep(ctx, seedCheckInterval+delay) {
		if len(n.readinessProblems()) > 0 {
			readySince = time.Now()
			continue
		}
		view := n.coord.View()
		if view.State.ConfigVersionNumber() < n.settingsFile.versionAtStart && time.Since(readySince) < catchUpTimeout {
			continue
		}
		if state, _ := n.settingsFile.compare(view); state != settings.FileEdited {
			return
		}
		if stampOf(n.settingsFile.path) != stampAtStart { // a later edit may be unfinished
			n.settingsFile.recordRefusal(nil)
			return
		}

		err := n.opts.Reload()
		if err == nil {
			return
		}
		if errors.Is(err, ErrAwaitsSCOM) {
			if delay == 0 {
				n.log.Info("the edited settings file is not applied yet", "reason", err)
			}
			n.settingsFile.recordRefusal(err)
			delay = min(2*delay+time.Second, maxReloadDelay)
			continue
		}
		// A failover can be the reason for the error, and then the reload is repeated.
		if len(n.readinessProblems()) == 0 && n.coord.View().Token == view.Token {
			n.settingsFile.recordRefusal(err)
			return
		}
	}
}

func (f *settingsFile) recordRefusal(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refusal = err
}

// lastKnown returns the settings that this process or an earlier one last saw in use.
func (f *settingsFile) lastKnown() settings.Active {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.active
}

// refreshStamp updates f.lastStamp, forgets the refusal of an earlier text, and reports whether the
// file may have changed since the last call.
func (f *settingsFile) refreshStamp() bool {
	before := f.lastStamp
	f.lastStamp = stampOf(f.path)
	if f.lastStamp != before {
		f.refusal = nil
	}
	return f.lastStamp != before || time.Since(f.lastStamp.modTime).Abs() < modTimeResolution
}

// saveRetryDelay is the pause after the copy could not be saved.
const saveRetryDelay = 10 * time.Second

// persistActiveCopy saves the copy of the settings in use whenever it is outdated, until ctx ends.
// It has its own goroutine so that a slow disk delays nothing else.
func (n *node) persistActiveCopy(ctx context.Context) {
	if n.opts.Memory != nil || n.opts.Node.DataDir == "" {
		return
	}

	var retryTimer <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.settingsFile.copyOutdated:
		case <-retryTimer:
		}

		err := n.settingsFile.save(ctx)
		if err != nil && retryTimer == nil {
			n.log.Warn("cannot save the copy of the settings in use, which reload and backup read", "error", err)
		}
		retryTimer = nil
		if err != nil {
			retryTimer = time.After(saveRetryDelay)
		}
	}
}

// save writes the copy. Once ctx has ended it waits only briefly, so that a hung disk cannot keep
// the process from exiting.
func (f *settingsFile) save(ctx context.Context) error {
	active := f.lastKnown()
	done := make(chan error, 1)
	go func() { done <- f.node.SaveActiveCopy(&active) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		_, err := datadir.AwaitWrite(done, shutdownTimeout)
		return err
	}
}
