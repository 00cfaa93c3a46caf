package api

import (
	"context"
	"fmt"
	"net/http"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Cursors lets an operator read and rewind the pipelines' cursors. It must be safe for concurrent
// use, and return the errors of this package.
type Cursors interface {
	// List returns the cursor of each configured pipeline. If to is not zero, Cursor.Again counts
	// the open alerts that a rewind to that time would send again.
	List(to time.Time) []v1.Cursor
	// Rewind makes a pipeline deliver SCOM's data again from a given time. It returns once this
	// node has applied the request.
	Rewind(ctx context.Context, o v1.RewindOrder, by string) (v1.Rewound, error)
}

func (s *server) cursors(w http.ResponseWriter, r *http.Request) {
	var to time.Time
	if text := r.URL.Query().Get("to"); text != "" {
		var err error
		if to, err = time.Parse(time.RFC3339Nano, text); err != nil {
			writeError(w, fmt.Errorf("%w: to must be a time such as 2026-01-02T03:04:05Z", errBadRequest))
			return
		}
	}
	list := v1.CursorList{Cursors: s.deps.Cursors.List(to)}
	ensureNonNil(&list.Cursors)
	writeJSON(w, http.StatusOK, list)
}

func (s *server) rewind(r *http.Request, by string, order v1.RewindOrder) (writeResult, error) {
	if order.To.IsZero() {
		return writeResult{}, fmt.Errorf("%w: to is missing: a time such as 2026-01-02T03:04:05Z", errBadRequest)
	}
	auditText := fmt.Sprintf("cursors: rewind of %q to %s",
		human.Clip(order.Pipeline, 200), order.To.UTC().Format(time.RFC3339Nano))
	rewound, err := s.deps.Cursors.Rewind(r.Context(), order, by)
	if err != nil {
		return writeResult{auditText: auditText}, err
	}
	return writeResult{
		body: rewound,
		auditText: fmt.Sprintf("%s, from %s; at least %d alerts are sent again",
			auditText, rewound.From.UTC().Format(time.RFC3339Nano), rewound.Again),
	}, nil
}

func (s *server) confirmVanished(r *http.Request, _ string) (writeResult, error) {
	confirmed, err := s.deps.Actions.ConfirmVanished(r.Context())
	if err != nil {
		return writeResult{}, err
	}
	auditText := "reconcile: vanished alerts confirmed as gone"
	if confirmed.Skipped > 0 {
		auditText += fmt.Sprintf("; alerts skipped after a restore accepted as not sent: %d", confirmed.Skipped)
	}
	return writeResult{body: confirmed, auditText: auditText}, nil
}
