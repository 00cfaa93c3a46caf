package install

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
)

// ErrOtherNode means that the node in the folder does not match the join file or backup, for
// example in its NodeID or its CA.
var ErrOtherNode = errors.New("the file is not for the node that is installed here")

// originName is the name of the file that records which join file or backup the folder came from.
const originName = "joined-from"

const restoredText = "This node was rebuilt. If it starts a new cluster, the status reports the open alerts that FirstStart now skips.\n"

// Join writes the folder from a join file or a backup. Repeated with the same file, it only adds
// missing files. A different file for the same node replaces the files, provided that the node has
// no data, but a backup does not replace files that are newer. Join writes no bootstrap mark, so
// the node waits for its cluster instead of forming one.
func (d Folder) Join(f *joinfile.File) (*settings.Node, error) {
	incoming, _, err := f.Parse(d.Dir)
	if err != nil {
		return nil, err
	}

	lastOrigin, _ := os.ReadFile(d.path(originName)) // missing if the folder was created in another way
	isSameFile := bytes.Equal(lastOrigin, originText(f))
	if !isSameFile {
		if err := d.checkReplaceable(f, incoming); err != nil {
			return nil, err
		}
		// An earlier init may have left these files. Its bootstrap mark would let this node form a
		// second cluster.
		if err := errors.Join(removeIfExists(filepath.Join(incoming.DataDir, bootstrapMarkFile)),
			removeIfExists(d.path(journalName))); err != nil {
			return nil, err
		}
	}
	if err := d.create(); err != nil {
		return nil, err
	}

	replacesPrimary := f.UpdatesMembers && incoming.Role == cluster.Primary
	restartsFromBackup := f.Kind == joinfile.KindBackup && !f.LeaveStopped
	if restartsFromBackup || replacesPrimary {
		if err := d.write(settings.RestoredFileName, []byte(restoredText)); err != nil {
			return nil, err
		}
	}

	keepsNewer := f.Kind == joinfile.KindBackup && exists(d.NodeFile())
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(f.Files)), func(name string) bool {
		return name == joinfile.NodeFile
	})
	for _, name := range append(names, joinfile.NodeFile) { // node.json last, because the service starts once it exists
		if isSameFile && exists(d.path(name)) {
			continue
		}
		if keepsNewer && d.isNewerThanBackup(f, name) {
			d.Printf("Kept %s, which is newer than the backup. To use the backup's instead, delete it and run this command again.",
				d.path(name))
			continue
		}
		if err := d.backUp(name, f.Files[name]); err != nil {
			return nil, err
		}
		if err := d.write(name, f.Files[name]); err != nil {
			return nil, err
		}
		d.backdate(name, f.Created)
	}

	if err := restorePeople(incoming.DataDir, f.People); err != nil {
		return nil, err
	}
	if err := d.RecordOrigin(f); err != nil {
		return nil, err
	}
	return d.LoadNode()
}

// restorePeople writes a backup's people into dataDir, unless the node has its own, newer copy.
func restorePeople(dataDir string, text []byte) error {
	if len(text) == 0 || exists(filepath.Join(dataDir, settings.PeopleCopyName)) {
		return nil
	}
	if err := datadir.MkdirAll(dataDir, 0o700); err != nil {
		return err
	}
	return Folder{Dir: dataDir}.write(settings.PeopleCopyName, text)
}

// isNewerThanBackup reports whether a file in the folder differs from the backup's copy and was
// modified later. The time matters because the folder can also be older than the backup: a change
// that is made through another node does not update it.
func (d Folder) isNewerThanBackup(f *joinfile.File, name string) bool {
	info, err := os.Stat(d.path(name))
	text, _ := d.read(name) // an empty or unreadable file is not worth keeping
	return err == nil && info.ModTime().After(f.Created) && len(text) > 0 && !bytes.Equal(text, f.Files[name])
}

// backdate sets a file's modification time to when its content was created, so that a later backup
// replaces it. Errors are ignored, because a later Join would then just report the file as kept.
func (d Folder) backdate(name string, to time.Time) {
	if root, err := os.OpenRoot(d.Dir); err == nil {
		_ = root.Chtimes(filepath.FromSlash(name), time.Time{}, to)
		_ = root.Close()
	}
}

func originText(f *joinfile.File) []byte {
	return fmt.Appendf(nil, "%s file of %s, written %s, digest %x\n",
		f.Kind, f.NodeID, f.Created.Format(time.RFC3339), digest(f))
}

var originTimePattern = regexp.MustCompile(`, written (\S+), digest`)

// RecordOrigin records that the folder, or the Members in its node.json, came from f.
func (d Folder) RecordOrigin(f *joinfile.File) error { return d.write(originName, originText(f)) }

// CheckNotOutdated returns an error if the folder has already used a later file than f. f could
// then list a machine that has since been replaced.
func (d Folder) CheckNotOutdated(f *joinfile.File) error {
	text, _ := d.read(originName) // missing if the folder was created in another way
	if found := originTimePattern.FindSubmatch(text); found != nil {
		if last, err := time.Parse(time.RFC3339, string(found[1])); err == nil && f.Created.Before(last) {
			return fmt.Errorf("the file was written at %s, and this node has used a later one, of %s",
				f.Created.Format(time.RFC3339), found[1])
		}
	}
	return nil
}

// digest returns a checksum of f's contents, which distinguishes files that were written in the
// same second.
func digest(f *joinfile.File) []byte {
	h := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(f.Files)) {
		h.Write(f.Files[name])
	}
	return h.Sum(nil)[:8]
}

// checkReplaceable returns an error unless f may overwrite the folder: the folder must have no
// data, and no other node.
func (d Folder) checkReplaceable(f *joinfile.File, incoming *settings.Node) error {
	if !exists(d.NodeFile()) {
		if HasRun(incoming.DataDir) {
			return fmt.Errorf("%s %w's data", incoming.DataDir, ErrInstalled)
		}
		return nil
	}
	installed, err := d.LoadNode()
	switch {
	case err != nil:
		return err
	case !d.isSameCluster(installed, incoming, f):
		return fmt.Errorf("%w: %s belongs to another cluster, or has replaced its CA and token since this file was written",
			ErrOtherNode, d.Dir)
	case installed.NodeID != incoming.NodeID:
		return fmt.Errorf("%w: it is for %s, and %s has %s", ErrOtherNode, incoming.NodeID, d.Dir, installed.NodeID)
	case HasRun(installed.DataDir):
		return fmt.Errorf("%s %w, and its data is newer than any file", d.Dir, ErrInstalled)
	}
	return nil
}

// isSameCluster reports whether two nodes share the CA certificate or the operator token. One match
// is enough, because either can be replaced, and a single node may have no CA.
func (d Folder) isSameCluster(installed, incoming *settings.Node, f *joinfile.File) bool {
	same := func(key, installedPath, incomingPath string) bool {
		text, _ := os.ReadFile(installedPath) // empty if there is none
		return len(text) > 0 &&
			settings.DecodeSecret(text) == settings.DecodeSecret(
				f.Content(settings.Dependency{Key: key, Path: incomingPath}, d.Dir))
	}
	return same("ClusterTls.CaFile", installed.ClusterTls.CaFile, incoming.ClusterTls.CaFile) ||
		same("Auth.OperatorTokenFile", installed.Auth.OperatorTokenFile, incoming.Auth.OperatorTokenFile)
}

// RestoreOutsideFiles writes the files outside the folder that the settings refer to. It replaces
// no existing file, because other programs may use it. The node's account must already exist.
func (d Folder) RestoreOutsideFiles(f *joinfile.File) error {
	_, dependencies, err := f.Parse(d.Dir)
	if err != nil {
		return err
	}
	for _, dep := range dependencies {
		text, included := f.OutsideFiles[dep.Key]
		if !included || dep.Path == "" {
			continue
		}
		switch existing, err := os.ReadFile(dep.Path); {
		case err == nil && bytes.Equal(existing, text):
		case !filepath.IsAbs(dep.Path):
			d.Printf("Not restored: %s names %s, which is not a path on this system.", dep.Key, dep.Path)
		case exists(dep.Path):
			d.Printf("Kept %s (%s), although the file has another version of it.", dep.Path, dep.Key)
		default:
			if err := d.writeProtected(dep.Path, text); err != nil {
				return fmt.Errorf("restore the file of %s: %w", dep.Key, err)
			}
			d.Printf("Restored %s (%s), readable only by this node.", dep.Path, dep.Key)
		}
	}
	return nil
}

func (d Folder) writeProtected(path string, text []byte) error {
	if err := makeParents(filepath.Dir(path)); err != nil {
		return err
	}
	file, err := datadir.Create(path, 0o600)
	if err != nil {
		return err
	}
	err = d.Protect(path)
	if err == nil {
		_, err = file.Write(text)
	}
	err = errors.Join(err, file.Sync(), file.Close())
	if err != nil {
		os.Remove(path)
	}
	return err
}

// makeParents creates dir and its parents so that the node's account can enter them, regardless of
// the umask.
func makeParents(dir string) error {
	if exists(dir) || filepath.Dir(dir) == dir {
		return nil
	}
	if err := makeParents(filepath.Dir(dir)); err != nil {
		return err
	}
	return errors.Join(os.Mkdir(dir, 0o755), os.Chmod(dir, 0o755))
}
