package api

import (
	"fmt"
	"net/http"

	v1 "scomconnector/api/v1"
)

// LogLevels reads and sets this node's log level. It must be safe for concurrent use.
type LogLevels interface {
	Level() string
	// SetLevel changes the level until the next restart. Its error lists the valid levels.
	SetLevel(level string) error
}

func (s *server) logLevel(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, v1.LogLevel{Level: s.deps.LogLevels.Level()})
}

func (s *server) setLogLevel(r *http.Request, _ string, o v1.LogLevel) (writeResult, error) {
	before := s.deps.LogLevels.Level()
	if err := s.deps.LogLevels.SetLevel(o.Level); err != nil {
		return writeResult{}, fmt.Errorf("%w: %w", errBadRequest, err)
	}
	after := s.deps.LogLevels.Level()
	return writeResult{
		body:      v1.LogLevel{Level: after},
		auditText: fmt.Sprintf("log level: %s in place of %s", after, before),
	}, nil
}
