package service

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// nodeFilePrefixes lists the beginnings of the names that a node or a file system creates. As
// prefixes, they also cover an operator's copies, such as raft.old.
var nodeFilePrefixes = []string{"raft", "archive", "record", "log", "crash.log", DefaultName, ".", "lost+found",
	"$", "System Volume Information"}

// checkExclusive rejects a folder that other programs also seem to use, because the installation
// would lock them out. A folder within Home is always accepted. In DataDir only subfolders count,
// because the names of its files change between releases.
func (s *Spec) checkExclusive(dir string) error {
	inside := func(file, dir string) bool { return isWithin(filepath.ToSlash(file), filepath.ToSlash(dir)) }
	// Mode 0700 comes from an earlier installation, and means that nobody else uses the folder.
	info, err := os.Stat(dir)
	isPrivate := err == nil && info.Mode().Perm() == 0o700
	if isPrivate || inside(dir, s.Home) {
		return nil
	}

	nodePaths := slices.Concat([]string{s.Home, s.DataDir}, s.Writable, s.Shared)
	logPrefix := strings.TrimSuffix(s.LogFile, filepath.Ext(s.LogFile)) // also matches the rotated files
	entries, _ := os.ReadDir(dir)                                       // a missing folder has none
	for _, e := range entries {
		switch {
		case !e.IsDir() && inside(dir, s.DataDir):
		case slices.ContainsFunc(nodeFilePrefixes, func(prefix string) bool { return strings.HasPrefix(e.Name(), prefix) }):
		case slices.ContainsFunc(nodePaths, func(nodePath string) bool {
			return inside(nodePath, filepath.Join(dir, e.Name()))
		}):
		case logPrefix != "" && strings.HasPrefix(filepath.Join(dir, e.Name()), logPrefix):
		default:
			return fmt.Errorf("%s also holds %q, and the service needs a folder of its own: use one such as %s",
				dir, e.Name(), filepath.Join(dir, s.Name))
		}
	}
	return nil
}
