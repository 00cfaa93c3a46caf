package daemon

import (
	"bytes"
	"fmt"
	"os"
	"sync"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
)

// localFile is this node's SCOMConnectorConfig.json. Once the cluster has settings it is only compared with them.
type localFile struct {
	path string

	mu      sync.Mutex // guards what follows
	text    []byte     // as UTF-8; empty, with a zero at: the node has no file
	at      time.Time  // the time of change when text was read; zero: text is what the node was started with
	size    int64      // and the size then
	advised []byte     // the settings that advice is about; each status asks, and masking them means parsing them
	advice  string
}

// difference says what to do about a file that is not the version in use; empty: it is the same, or there is none. A file that
// differs is read again when it has changed: it may have been applied, or the settings in use taken over into it.
func (f *localFile) difference(inUse state.ConfigVersion) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	same := func() bool { return bytes.Equal(bytes.TrimSpace(f.text), bytes.TrimSpace(inUse.Text)) }
	if len(f.text) == 0 && f.at.IsZero() || inUse.Version == 0 || same() {
		return ""
	}
	info, err := os.Stat(f.path)
	if err == nil && info.Size() <= settings.MaxFileBytes && (!info.ModTime().Equal(f.at) || info.Size() != f.size) {
		if text, err := os.ReadFile(f.path); err == nil {
			f.text, f.at, f.size = settings.AsUTF8(text), info.ModTime(), info.Size()
		}
	}
	if same() {
		return ""
	}
	if !bytes.Equal(f.advised, inUse.Text) {
		f.advised, f.advice = inUse.Text, adviseOnFile(f.path, inUse.Text)
	}
	return f.advice
}

func adviseOnFile(file string, inUse []byte) string {
	text := fmt.Sprintf("`scomconnector config diff %s` shows where, `config apply` puts the file into use, and undoes what was changed since; "+
		"or take the settings in use over: `scomconnector config show > FILE`, and put FILE in its place", file)
	if !bytes.Equal(settings.Masked(inUse), inUse) {
		text += " with its plain: secrets, which are not shown, written in"
	}
	return text
}
