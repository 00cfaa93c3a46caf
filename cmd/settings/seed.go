package settings

import (
	"os"
	"path/filepath"
	"strings"
)

// RestoredFileName is the name of a marker file next to node.json. join writes it when it restores
// the backup of a node that had run, or replaces a Primary. If that node then has to give a cluster
// its first settings, the earlier cluster's state has been lost.
const RestoredFileName = "restored"

// backupAuthorPrefix begins the author of first settings that follow the loss of a cluster's state.
// The loss is part of the author so that one log entry records both the settings and the loss.
const backupAuthorPrefix = "backup of "

// fileAuthorPrefix begins the author of a new installation's first settings.
const fileAuthorPrefix = "file of "

// SeedAuthor returns the author to record for first settings that come from this node's file.
func SeedAuthor(n *Node) string {
	if _, err := os.Stat(filepath.Join(n.Dir, RestoredFileName)); err == nil {
		return backupAuthorPrefix + n.NodeID
	}
	return fileAuthorPrefix + n.NodeID
}

// Seed returns the text and the author of a cluster's first settings. If the node has had settings
// in use, their cluster's state has been lost, which counts as a restore. Those settings are then
// preferred to an unedited file, because they are newer, and to a file that would send their secrets
// to a new host. hasRun is set if the node has run before, even if it has lost those settings too.
func (a *Active) Seed(n *Node, file []byte, hasRun bool) (text []byte, author string) {
	switch {
	case a.Version == 0 && !hasRun:
		return file, SeedAuthor(n)
	case a.FileDigests.File == Digest(file), len(a.NewReceiversIn(file, n.Dir)) > 0:
		return a.Text, backupAuthorPrefix + n.NodeID
	}
	return file, backupAuthorPrefix + n.NodeID
}

// IsRestored reports whether these are the first settings of a cluster that was rebuilt from a backup.
func (v Version) IsRestored() bool {
	return v.Number == 1 && strings.HasPrefix(v.Author, backupAuthorPrefix)
}
