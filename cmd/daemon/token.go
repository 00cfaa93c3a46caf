package daemon

import (
	"fmt"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	"scomconnector/cmd/settings"
)

// tokenFile is the last good content of a file that holds a token. The file is read with each request, so that a new token
// replaces the old one without a restart. Size and time of the file are not enough to see a change: two writes within one tick
// of the clock look the same. While the file is missing or empty the last good token stays valid.
type tokenFile struct {
	key, path string
	log       hclog.Logger

	mu    sync.Mutex // guards what follows
	good  string
	fault string // of what was read last; empty: none
}

// openToken is the token in a file, which must be good at the start; an empty name is no token.
func openToken(key, path string, log hclog.Logger) (api.Secret, error) {
	if path == "" {
		return nil, nil
	}
	f := &tokenFile{key: key, path: path, log: log}
	good, err := settings.ReadTokens(path)
	if err != nil {
		return nil, fmt.Errorf("%s: read the token: %w", key, err)
	}
	f.good = strings.Join(good, "\n")
	return f.now, nil
}

func (f *tokenFile) now() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	tokens, err := settings.ReadTokens(f.path)
	if err != nil {
		if f.fault != err.Error() {
			f.fault = err.Error()
			f.log.Warn("the token file cannot be used; the previous token stays in use", "key", f.key, "error", err)
		}
		return f.good
	}
	token := strings.Join(tokens, "\n")
	if token != f.good {
		f.log.Info("the token file has changed and was reloaded", "key", f.key)
	}
	f.good, f.fault = token, ""
	return f.good
}
