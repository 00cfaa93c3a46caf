package v1

import (
	"fmt"
	"strings"
	"time"
)

// CursorList is the response to GET /api/v1/cursors.
type CursorList struct {
	Cursors []Cursor `json:"cursors"`
}

// Cursor is a pipeline's position: the time in SCOM up to which it has delivered every change to
// its destination. A rewind moves it back, so that the later changes are sent again.
type Cursor struct {
	Pipeline   string    `json:"pipeline"`
	Cursor     time.Time `json:"cursor"`     // by SCOM's clock
	Earliest   time.Time `json:"earliest"`   // earliest time to which the cursor can be rewound
	Rewinds    uint64    `json:"rewinds"`    // how often the cursor was rewound
	Remembered int       `json:"remembered"` // size of the pipeline's table of known alerts, sent or not
	// Again counts the open alerts that a rewind to the time in the URL's parameter "to" would send
	// again. It leaves out closed alerts, and alerts that were skipped instead of sent. It is 0
	// without that parameter.
	Again int `json:"again"`
}

// RewindSlack is how far before Cursor.Earliest a rewind is still accepted. Earliest moves with the
// clock, and a displayed time or "7d" should stay valid while the operator decides.
const RewindSlack = time.Hour

// OfEvents reports whether the cursor's pipeline carries SCOM's events rather than its alerts. The
// cluster does not remember sent events, so Again does not count them.
func (c Cursor) OfEvents() bool { return strings.HasPrefix(c.Pipeline, "events/") }

// Accepts returns nil if the cursor can be rewound to the given time. Otherwise the error gives the
// reason and the valid range.
func (c Cursor) Accepts(to, now time.Time) error {
	const layout = "2006-01-02T15:04:05Z"
	hint := fmt.Sprintf("use a time between %s and now", c.Earliest.UTC().Format(layout))
	switch {
	case to.After(now):
		return fmt.Errorf("%s is in the future, and a cursor cannot skip undelivered alerts; %s",
			to.UTC().Format(layout), hint)
	case to.Before(c.Earliest.Add(-RewindSlack)):
		return fmt.Errorf("%s is too long ago: SCOM has groomed the alerts that were resolved then; %s",
			to.UTC().Format(layout), hint)
	}
	return nil
}

// RewindOrder is the body of POST /api/v1/cursors/rewind.
type RewindOrder struct {
	Pipeline string    `json:"pipeline"` // may be empty if there is only one pipeline of alerts
	To       time.Time `json:"to"`       // the new cursor; a cursor that is already earlier stays unchanged
}

// Rewound is the response to a RewindOrder.
type Rewound struct {
	Pipeline string    `json:"pipeline"`
	From     time.Time `json:"from"`  // the cursor before the rewind
	To       time.Time `json:"to"`    // the requested time, from which changes are sent again
	Again    int       `json:"again"` // open alerts that are sent again; see Cursor.Again
}
