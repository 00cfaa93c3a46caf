package install

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"scomconnector/cluster/datadir"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/poller/kit/logging"
)

// Folder is the folder in which a node is installed.
type Folder struct {
	Dir string // absolute
	// Protect restricts a file or folder to administrators and the node's account. It is called
	// before a secret is written there.
	Protect func(path string) error
	// Printf shows a sentence to the operator.
	Printf func(format string, args ...any)
}

// ErrInstalled means that the folder, the DataDir or the service already has a node, which was left
// unchanged.
var ErrInstalled = errors.New("already has a node")

// NodeFile returns the path of node.json.
func (d Folder) NodeFile() string { return d.path(joinfile.NodeFile) }

func (d Folder) path(name string) string { return filepath.Join(d.Dir, filepath.FromSlash(name)) }

// LoadNode reads node.json.
func (d Folder) LoadNode() (*settings.Node, error) {
	node, faults := settings.LoadNode(d.NodeFile())
	if err := faults.Err(); err != nil {
		return nil, fmt.Errorf("the settings are not usable:\n%w", err)
	}
	return node, nil
}

// HasRun reports whether a node has run with dataDir, that is, whether dataDir has more than a
// failed start leaves behind.
func HasRun(dataDir string) bool {
	entries, _ := os.ReadDir(dataDir) // a missing folder has no entries
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		inside, err := os.ReadDir(filepath.Join(dataDir, e.Name()))
		isEmptyFolder := err == nil && len(inside) == 0
		isAuditFile, _ := filepath.Match(logging.AuditFilePattern, e.Name())
		return !isEmptyFolder && !isAuditFile &&
			!slices.Contains([]string{bootstrapMarkFile, settings.PeopleCopyName, "logs", "lock", "lost+found"}, e.Name())
	})
}

// hasRun calls HasRun for the DataDir in node.json, or for the default DataDir.
func (d Folder) hasRun() bool {
	node, _ := settings.LoadNode(d.NodeFile())
	return HasRun(cmp.Or(node.DataDir, d.path("data")))
}

func (d Folder) create() error {
	if err := datadir.MkdirAll(d.Dir, 0o700); err != nil {
		return fmt.Errorf("make the node's folder: %w", err)
	}
	if err := d.Protect(d.Dir); err != nil {
		return fmt.Errorf("set the permissions of %s: %w", d.Dir, err)
	}
	return nil
}

// write atomically replaces a file in the folder. It follows no link out of the folder, because it
// may run as root while the folder belongs to the node's account.
func (d Folder) write(name string, text []byte) error {
	root, err := os.OpenRoot(d.Dir)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // only a handle
	name = filepath.FromSlash(name)
	if err := root.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return fmt.Errorf("write %s: %w", d.path(name), err)
	}

	tempName := name + datadir.UnfinishedSuffix
	_ = root.Remove(tempName) // if this fails, so does CreateIn
	file, err := datadir.CreateIn(root, tempName)
	if err != nil {
		return fmt.Errorf("write %s: %w", d.path(name), err)
	}

	_, err = file.Write(text)
	err = errors.Join(err, file.Sync(), file.Close())
	if err == nil {
		err = datadir.Rename(d.path(tempName), d.path(name))
	}
	if err != nil {
		_ = root.Remove(tempName) // the next run tries again
		return err
	}
	return datadir.SyncDir(filepath.Dir(d.path(name)))
}

// read reads a file in the folder. It follows no link out of the folder.
func (d Folder) read(name string) ([]byte, error) {
	file, err := os.OpenInRoot(d.Dir, filepath.FromSlash(name))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", d.path(name), err)
	}
	defer file.Close()
	return io.ReadAll(file)
}

// backUp saves a file that is about to be replaced as NAME.old, unless it is missing or has the
// expected content.
func (d Folder) backUp(name string, expected []byte) error {
	old, err := d.read(name)
	isUnchanged := err == nil && bytes.Equal(old, expected)
	if errors.Is(err, fs.ErrNotExist) || isUnchanged {
		return nil
	}
	if err != nil {
		return err
	}
	d.Printf("Replacing %s. The previous file is kept as %s.old.", d.path(name), filepath.Base(name))
	return d.write(name+".old", old)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// removeIfExists removes a file. A missing file is not an error.
func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
