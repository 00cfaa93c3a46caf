package v1

import (
	"strings"
	"time"
)

// Pipeline is the status of the delivery of alerts, or of SCOM's events, to one destination. Some
// fields are known only to the leader. Other nodes copy them from the leader's report, and normally
// leave them zero without one.
type Pipeline struct {
	Name       string    `json:"name"`            // "alerts/DESTINATION" or "events/DESTINATION"
	Cursor     time.Time `json:"cursor,omitzero"` // time in SCOM up to which everything was delivered
	LagSeconds float64   `json:"lagSeconds"`      // age of the oldest undelivered change
	// LagSeconds is valid; false before the first complete poll, or without the leader's report.
	LagKnown   bool      `json:"lagKnown"`
	Sent       uint64    `json:"sent"`              // changes that the destination has ever accepted
	Parked     int       `json:"parked"`            // rejected events that are kept for an operator
	Remembered int       `json:"remembered"`        // size of the pipeline's table of known alerts, sent or not
	LastPoll   time.Time `json:"lastPoll,omitzero"` // last complete poll, under this or an earlier leader; zero if unknown
	// LastSent is when the destination last accepted an event, under this or an earlier leader. It
	// is zero if unknown.
	LastSent  time.Time `json:"lastSent,omitzero"`
	Phase     string    `json:"phase"`              // "idle", "polling", "catching up", "waiting for SCOM", ...
	Progress  string    `json:"progress,omitempty"` // progress of the Phase, in words
	LastError string    `json:"lastError"`
	Flow      Flow      `json:"flow"`
	Filter    Filtered  `json:"filter"`
	// LatenessSeconds is the longest time, in this leader's term, that SCOM took to make a change
	// visible to polls.
	LatenessSeconds float64 `json:"latenessSeconds"`
	// OnHold counts the new alerts that wait out the destination's setting HoldSeconds, in case
	// they close by themselves. They are not in Flow.Waiting.
	OnHold int `json:"onHold,omitempty"`
	// Summaries stand for the alerts of storms, and of monitors that keep returning.
	Summaries []Summary `json:"summaries,omitempty"`
	// Retrying counts the alerts that the destination has rejected and that are still retried.
	Retrying int `json:"retrying,omitempty"`
	// LastAlert is like LastSent, but ignores the connector's own heartbeats and alarms.
	LastAlert time.Time `json:"lastAlert,omitzero"`
	// Paced is set if changes wait because of the rate limit in the setting MaxRequestsPerMinute,
	// except during the pipeline's first read of SCOM.
	Paced bool `json:"paced,omitempty"`
	// Finding is the headline of a fault that affects the pipeline.
	Finding string `json:"finding,omitempty"`
	// RereadSeconds is the interval at which SCOM's maintenance modes or group memberships are read
	// again, for the alerts whose delivery depends on them. It is 0 if there are no such alerts.
	RereadSeconds float64 `json:"rereadSeconds,omitempty"`
	// Open counts the alerts that were sent or parked, and whose close has been neither sent nor
	// parked. It is nil for a pipeline of events, and on a node without settings.
	Open *int `json:"open,omitempty"`
	// Skipped counts the open alerts that were not sent because they predate the pipeline, and the
	// setting FirstStart is "now".
	Skipped int `json:"skipped,omitempty"`
}

// OfEvents reports whether the pipeline carries SCOM's events rather than its alerts.
func (p Pipeline) OfEvents() bool { return strings.HasPrefix(p.Name, "events/") }

// Destination returns the name of the pipeline's destination.
func (p Pipeline) Destination() string {
	_, name, _ := strings.Cut(p.Name, "/")
	return name
}

// Flow counts the changes at each step of a pipeline. The counts restart with the leader's term,
// and when the pipeline's settings, secrets or cursor change. The value is zero if the counts are
// unknown.
type Flow struct {
	Since      time.Time `json:"since,omitzero"` // when the counting began
	RatesKnown bool      `json:"ratesKnown"`     // Step.PerMinute is valid; false just after the start
	Polls      Step      `json:"polls"`          // responses from SCOM that were read completely
	Read       Step      `json:"read"`           // new changes in those responses that had to be sent
	Sent       Step      `json:"sent"`           // events posted to the destination; a retry counts again
	Accepted   Step      `json:"accepted"`       // events that the destination accepted
	Waiting    int       `json:"waiting"`        // changes that were read, but not yet accepted
	// MoreWaiting is set if SCOM has not been read up to the present, so more changes may wait
	// there.
	MoreWaiting bool `json:"moreWaiting"`
}

// Step is the total and the rate of one step of a Flow.
type Step struct {
	Count     uint64  `json:"count"`
	PerMinute float64 `json:"perMinute"` // over the last minute
}

// Summary is an alert that the connector makes, and that stands for alerts that it holds back.
type Summary struct {
	Alert string `json:"alert"` // its ID
	Title string `json:"title"`
	Held  int    `json:"held"` // the open alerts that it holds now
}
