package logging

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
)

// CrashFileName is the file, next to the log, that receives the stack trace of a crash. A service
// has no console for it.
const CrashFileName = "crash.log"

// maxCrashFileBytes is the size above which the file is renamed at the next start. One crash takes
// a few hundred KiB.
const maxCrashFileBytes = 4 << 20

// SetCrashOutput makes a crash of this process also write its stack trace to a file in dir. A stack
// trace has only the addresses of strings, so it reveals no secret.
func SetCrashOutput(dir string) error {
	path := filepath.Join(dir, CrashFileName)
	if info, err := os.Stat(path); err == nil && info.Size() > maxCrashFileBytes {
		if err := os.Rename(path, path+".old"); err != nil {
			return fmt.Errorf("rename the file of earlier crashes: %w", err)
		}
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("file for crashes: %w", err)
	}
	return errors.Join(debug.SetCrashOutput(f, debug.CrashOptions{}), f.Close())
}
