package record

import (
	"context"
	"strings"

	"scomconnector/poller/alert"
)

// Titles returns the newest name, host and object of each of the alerts. It reads backwards until
// it has found all of them, or ctx is done.
func (r *Record) Titles(ctx context.Context, ids map[alert.ID]bool) map[alert.ID]alert.Facts {
	if r == nil || len(ids) == 0 {
		return nil
	}
	found := map[alert.ID]alert.Facts{}
	r.scan(ctx, &Query{}, func(e *Entry) bool {
		if _, has := found[e.ID]; ids[e.ID] && !has && !e.Vanished && e.Name != "" {
			// So that no block stays in memory.
			found[e.ID] = alert.Facts{Name: strings.Clone(e.Name), Host: strings.Clone(e.Host), Object: strings.Clone(e.Object)}
		}
		return len(found) < len(ids)
	})
	return found
}
