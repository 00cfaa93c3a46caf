package v1

import (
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

// OfEvents reports whether the cursor's pipeline carries SCOM's events rather than its alerts. The
// cluster does not remember sent events, so Again does not count them.
func (c Cursor) OfEvents() bool { return strings.HasPrefix(c.Pipeline, "events/") }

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
