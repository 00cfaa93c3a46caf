package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/typedtime"
)

// Cursors lets an operator read and rewind the pipelines' cursors. It must be safe for concurrent
// use, and return the errors of this package.
type Cursors interface {
	// List returns the cursor of each configured pipeline. If to is not zero, Cursor.Again counts
	// the open alerts that a rewind to that time would send again.
	List(to time.Time) []v1.Cursor
	// CheckRewind returns what Rewind would return now, and changes nothing.
	CheckRewind(o v1.RewindOrder) (v1.Rewound, error)
	// Rewind makes a pipeline deliver SCOM's data again from a given time. It returns once this
	// node has applied the request.
	Rewind(ctx context.Context, o v1.RewindOrder, by string) (v1.Rewound, error)
}

func (s *server) cursors(w http.ResponseWriter, r *http.Request) {
	var to time.Time
	if text := r.URL.Query().Get("to"); text != "" {
		var err error
		if to, err = typedtime.Zoned(text); err != nil {
			writeError(w, fmt.Errorf("%w: to must be a time such as 2026-01-02T03:04:05Z", errBadRequest))
			return
		}
	}
	writeJSON(w, http.StatusOK, v1.CursorList{Cursors: s.deps.Cursors.List(to)})
}

var rewindAction = operatorAction{
	title: "Rewind a cursor", targetFields: []string{"pipeline", "to"}, button: "Rewind now",
	requiredField: rewindTimeField, plan: planRewind,
	do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
		order, err := f.rewindOrder()
		if err != nil {
			return writeResult{}, err
		}
		return s.rewind(r, by, order)
	},
}

func rewindTimeField(s *server, f formValues, zone *time.Location) page.Choice {
	choice := page.Choice{Name: "to", Label: "Send alerts again from this time", Selected: f["to"]}
	for _, c := range s.deps.Cursors.List(time.Time{}) {
		if c.Pipeline == f["pipeline"] {
			choice.Selected = cmp.Or(choice.Selected, c.Cursor.Add(-time.Hour).In(zone).Format(time.RFC3339))
			choice.Hint = fmt.Sprintf("The cursor is at %s; the earliest is %s. A duration, such as 6h or 7d, counts back from now.",
				human.UTC(c.Cursor), human.UTC(c.Earliest))
		}
	}
	return choice
}

func (f formValues) rewindOrder() (v1.RewindOrder, error) {
	to, err := typedtime.ZonedPast(f["to"], time.Now())
	if err != nil {
		return v1.RewindOrder{}, fmt.Errorf("%w: the time %q: %w", errBadRequest, human.Clip(f["to"], 40), err)
	}
	return v1.RewindOrder{Pipeline: f["pipeline"], To: to.UTC()}, nil
}

func planRewind(s *server, _ v1.Status, f formValues) ([]string, error) {
	order, err := f.rewindOrder()
	if err != nil {
		return nil, err
	}
	rewind, err := s.deps.Cursors.CheckRewind(order)
	if err != nil {
		return nil, err
	}

	position := fmt.Sprintf("%s has delivered up to %s.", rewind.Pipeline, human.UTC(rewind.From))
	if (v1.Cursor{Pipeline: rewind.Pipeline}).OfEvents() {
		return []string{position, fmt.Sprintf(
			"All events that SCOM has collected since %s are sent again, and the destination counts them twice. Alerts are not affected.",
			human.UTC(rewind.To))}, nil
	}
	return []string{
		position,
		fmt.Sprintf("Everything that changed in SCOM since %s is sent again: %s that it has sent, and the closed and skipped alerts of that time.",
			human.UTC(rewind.To), human.Count(rewind.Again, "open alert", "open alerts")),
		"A destination that merges by signature shows no duplicates. But a pager can page for these alerts, and a chat posts them again.",
		"Nothing is lost. The oldest alerts are sent first; new alerts may wait until then.",
	}, nil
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
	_, destination, _ := strings.Cut(rewound.Pipeline, "/")
	s.deps.Records.JournalResend(destination, by, "the changes since "+rewound.To.UTC().Format(time.RFC3339))
	return writeResult{
		body: rewound,
		auditText: fmt.Sprintf("%s, from %s; at least %d alerts are sent again",
			auditText, rewound.From.UTC().Format(time.RFC3339Nano), rewound.Again),
		outcome: page.Outcome{
			Text: fmt.Sprintf("%s is rewound to %s.", rewound.Pipeline, human.UTC(rewound.To)),
			Next: "Follow the progress on the Destinations page.",
		},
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
