package v1

import (
	"time"

	"scomconnector/poller/kit/human"
)

// Level is the overall health: OK, Degraded or Stopped. Stopped means that delivery has stopped, to
// one destination or to all. While other destinations work, an outage that loses no pages is
// normally only Degraded.
type Level string

// The levels of a verdict.
const (
	OK       Level = "ok"
	Degraded Level = "degraded"
	Stopped  Level = "stopped"
)

// Verdict summarises the connector's health, as one sentence for the log and in parts for the
// pages.
type Verdict struct {
	Level Level     `json:"level"`
	Text  string    `json:"text"` // the state in one sentence
	Do    string    `json:"do"`   // the action for the operator; empty if none is needed
	Since time.Time `json:"since,omitzero"`
	// Headline is the state in a few words. Explanation is Text without the level and the time.
	// Cause is the anchor of the matching entry on the Help page.
	Headline    string `json:"headline,omitempty"`
	Explanation string `json:"explanation,omitempty"`
	Cause       string `json:"cause,omitempty"`
	// Impasse is set while this node knows of no leader that delivers. It is the machine-readable
	// reason, such as "leader-lost". Later releases may add values.
	Impasse string `json:"impasse,omitempty"`
}

// Sentence returns Text followed by the action to take. The page and the log both use this wording.
func (v Verdict) Sentence() string {
	if v.Do == "" {
		return v.Text
	}
	return human.Sentence(v.Text) + " Do: " + v.Do
}
