package folder

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
)

// maxArchiveAge is how long an archive is kept. It is long enough for an operator to return from
// leave.
const maxArchiveAge = 30 * 24 * time.Hour

// archiveTimeLayout formats the time in an archive's name.
const archiveTimeLayout = "20060102T150405Z"

// archiveName returns "epoch-NUMBER-TIME-NODE.state". The epoch's node comes last because its name
// may contain dashes.
func archiveName(at time.Time, epoch state.Epoch) string {
	return fmt.Sprintf("epoch-%d-%s-%s.state", epoch.Number, at.UTC().Format(archiveTimeLayout), filepath.Base(epoch.Node))
}

func parseArchiveName(name string) (cluster.Archive, bool) {
	rest, hasPrefix := strings.CutPrefix(name, "epoch-")
	rest, hasSuffix := strings.CutSuffix(rest, ".state")
	parts := strings.SplitN(rest, "-", 3)
	if !hasPrefix || !hasSuffix || len(parts) != 3 {
		return cluster.Archive{}, false
	}

	number, err := strconv.ParseUint(parts[0], 10, 64)
	if err != nil {
		return cluster.Archive{}, false
	}
	at, err := time.Parse(archiveTimeLayout, parts[1])
	if err != nil {
		return cluster.Archive{}, false
	}

	a := cluster.Archive{Name: name, At: at}
	a.Epoch.Number = number
	a.Epoch.Node = parts[2]
	return a, true
}

// Archive writes st to a new archive, prunes the old archives, and returns the new name.
func (f *Folder) Archive(st *state.State) (string, error) {
	now := time.Now().UTC()
	name := archiveName(now, st.Token().Epoch)
	snapshot := st.Snapshot()
	size, err := snapshot.WriteTo(io.Discard)
	if err == nil {
		err = f.Store.runLargeWrite("archive", size, func() error {
			return f.medium.Archive(name, func(w io.Writer) error {
				_, err := snapshot.WriteTo(w)
				return err
			})
		})
	}
	if err != nil {
		return "", fmt.Errorf("archive the state as %s: %w", name, err)
	}
	f.PruneArchives(now)
	return name, nil
}

// DropSpareArchive removes Identity.SpareArchive, if there is one.
func (f *Folder) DropSpareArchive() error {
	name := f.Identity().SpareArchive
	if name == "" {
		return nil
	}
	if err := f.dropArchive(name); err != nil { // another program may have it open; PruneArchives removes it later
		f.opts.Log.Warn("an archive that is no longer needed was not removed", "archive", name, "error", err)
	}
	f.PruneArchives(time.Now())
	return f.UpdateIdentity(func(id *Identity) { id.SpareArchive = "" })
}

// PruneArchives removes the archives that are older than maxArchiveAge, and refreshes the list that
// Archives returns. A failure is only logged, since the node calls it again daily.
func (f *Folder) PruneArchives(now time.Time) {
	all, err := f.listArchives()
	if err == nil {
		var kept []cluster.Archive
		for _, a := range all {
			if now.Sub(a.At) > maxArchiveAge {
				dropErr := f.dropArchive(a.Name)
				if dropErr == nil {
					continue
				}
				err = errors.Join(err, dropErr)
			}
			kept = append(kept, a)
		}
		f.mu.Lock()
		f.archives = kept
		f.mu.Unlock()
	}
	if err != nil {
		f.opts.Log.Warn("old archives were not removed", "error", err)
	}
}

func (f *Folder) dropArchive(name string) error {
	return f.Store.runLargeWrite("archive", 0, func() error { return f.medium.DropArchive(name) })
}

// listArchives returns the archives, newest first.
func (f *Folder) listArchives() (list []cluster.Archive, err error) {
	names, err := f.medium.Archives()
	for _, name := range names {
		if a, ok := parseArchiveName(name); ok {
			list = append(list, a)
		}
	}
	slices.SortFunc(list, func(a, b cluster.Archive) int { return b.At.Compare(a.At) })
	return list, err
}

func (d *disk) archivePath() string { return filepath.Join(d.dir, "archive") }

func (d *disk) Archive(name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(d.archivePath(), 0o700); err != nil {
		return d.explainUnusable(err)
	}
	if err := datadir.ReplaceWith(filepath.Join(d.archivePath(), name), write); err != nil {
		return d.explainUnusable(err)
	}
	return datadir.SyncDir(d.dir) // the archive folder may be new
}

func (d *disk) Archives() (names []string, err error) {
	entries, err := os.ReadDir(d.archivePath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, d.explainUnusable(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, nil
}

func (d *disk) DropArchive(name string) error {
	if err := os.Remove(filepath.Join(d.archivePath(), name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return d.explainUnusable(err)
	}
	return nil
}
