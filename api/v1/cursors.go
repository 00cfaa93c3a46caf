package v1

import (
	"fmt"
	"strings"
	"time"
)

// CursorList answers GET /api/v1/cursors.
type CursorList struct {
	Cursors []Cursor `json:"cursors"`
}

// Cursor is a pipeline's position.
type Cursor struct {
	Pipeline   string    `json:"pipeline"`
	Cursor     time.Time `json:"cursor"`     // SCOM's time up to which all was delivered
	Earliest   time.Time `json:"earliest"`   // how far back it may be put
	Rewinds    uint64    `json:"rewinds"`    // how often it was put back
	Remembered int       `json:"remembered"` // stored entries, also of alerts that were not sent
	// Again is how many open alerts were sent with a state from ?to=TIME on, and would be sent again; closed and skipped
	// ones come on top of them. 0 without ?to.
	Again int `json:"again"`
}

// RewindSlack has the earliest time that was shown, and "7d", stay good while somebody thinks about it.
const RewindSlack = time.Hour

// OfEvents reports whether it is that of SCOM's events, which the cluster forgets once they are sent: Again does not count them.
func (c Cursor) OfEvents() bool { return strings.HasPrefix(c.Pipeline, "events/") }

// Accepts says why the cursor cannot be put to that time, with what is accepted; nil: it can.
func (c Cursor) Accepts(to, now time.Time) error {
	const form = "2006-01-02T15:04:05Z"
	accepted := fmt.Sprintf("use a time between %s and now", c.Earliest.UTC().Format(form))
	switch {
	case to.After(now):
		return fmt.Errorf("%s is in the future, and a cursor cannot skip undelivered alerts; %s", to.UTC().Format(form), accepted)
	case to.Before(c.Earliest.Add(-RewindSlack)):
		return fmt.Errorf("%s is too long ago: SCOM has groomed the alerts that were resolved then; %s", to.UTC().Format(form), accepted)
	}
	return nil
}

// RewindOrder is the body of POST /api/v1/cursors/rewind.
type RewindOrder struct {
	Pipeline string    `json:"pipeline"` // empty: the only one of alerts
	To       time.Time `json:"to"`
}

// Rewound answers it.
type Rewound struct {
	Pipeline string    `json:"pipeline"`
	From     time.Time `json:"from"` // the cursor before
	To       time.Time `json:"to"`
	Again    int       `json:"again"` // as in Cursor
}
