package logging

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"scomconnector/poller/kit/retry"
)

// AuditEntry is an audit record of a command that works on the node's files instead of through its
// API. It waits in a file in DataDir, because only the node has its log open, and the node may be
// stopped.
type AuditEntry struct {
	Who  string    `json:"who"`
	What string    `json:"what"`
	At   time.Time `json:"at"`
}

// AuditFilePattern matches the names of the files that hold spooled audit entries.
const AuditFilePattern = "audit-*.json"

// Spool writes the entry to a file in dataDir, from which the node will log it.
func (e AuditEntry) Spool(dataDir string) error {
	f, err := os.CreateTemp(dataDir, AuditFilePattern)
	if err != nil {
		return err
	}
	// Root writes the file, and the service's account must read it. The folder's permissions keep
	// others out.
	return errors.Join(f.Chmod(0o644), json.NewEncoder(f).Encode(e), f.Close())
}

// LogSpooledAudits moves spooled entries into the audit log once a second, until ctx ends.
func (l *Log) LogSpooledAudits(ctx context.Context, dataDir string) {
	for retry.Sleep(ctx, time.Second) {
		names, _ := fs.Glob(os.DirFS(dataDir), AuditFilePattern) // the pattern is valid
		for _, name := range names {
			var entry AuditEntry
			path := filepath.Join(dataDir, name)
			text, _ := os.ReadFile(path) // a file that is still being written is read again later
			if json.Unmarshal(text, &entry) == nil && os.Remove(path) == nil {
				l.audit.Info("local command", "who", entry.Who, "what", entry.What, "at", entry.At.UTC().Format(time.RFC3339))
			}
		}
	}
}
