package scaffold

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"scomconnector/cluster/datadir"
)

// writeFolders creates the folders in out, unless any of them exists. After a failure, it removes
// the folders that it has created there.
func writeFolders(out string, folders []folder) (err error) {
	for _, f := range folders {
		dir := filepath.Join(out, f.name)
		if _, err := os.Lstat(dir); !errors.Is(err, os.ErrNotExist) {
			if err == nil {
				err = fmt.Errorf("%s %w, and init overwrites nothing", dir, ErrExists)
			}
			return err
		}
	}

	if err := datadir.MkdirAll(out, 0o755); err != nil {
		return fmt.Errorf("make the folder: %w", err)
	}
	for _, f := range folders {
		dir := filepath.Join(out, f.name)
		if err := datadir.Mkdir(dir, f.mode); err != nil {
			return fmt.Errorf("make the folder: %w", err)
		}
		defer func() {
			if err != nil {
				os.RemoveAll(dir)
			}
		}()
		if err := f.writeContents(dir); err != nil {
			return err
		}
	}
	return nil
}

func (f *folder) writeContents(dir string) error {
	if f.hasDataDir {
		if err := datadir.Mkdir(filepath.Join(dir, dataDir), 0o700); err != nil {
			return fmt.Errorf("make the folder: %w", err)
		}
	}
	for _, c := range f.files {
		if err := writeFile(filepath.Join(dir, c.name), c); err != nil {
			return err
		}
	}
	return nil
}

func writeFile(path string, file outputFile) error {
	f, err := datadir.Create(path, file.mode)
	if err != nil {
		return fmt.Errorf("write a file: %w", err)
	}
	_, err = f.Write(file.text)
	if err = cmp.Or(err, f.Close()); err != nil {
		return fmt.Errorf("write a file: %w", err)
	}
	return nil
}
