package v1

import "time"

// Filtered counts the decisions of the setting Filter on alerts that were not sent before. Each
// alert counts once. The value is zero if there is no Filter, or if the counts are unknown.
type Filtered struct {
	Since  time.Time `json:"since,omitzero"` // when the counting began
	Passed int       `json:"passed"`
	Held   int       `json:"held"` // filtered out, not delayed
}

// HeldAlert is an alert that is filtered out: the setting Filter, GlobalFilter or Computers
// excludes it.
type HeldAlert struct {
	Alert    string `json:"alert"` // the alert's ID in SCOM
	Name     string `json:"name"`
	Host     string `json:"host"`
	Object   string `json:"object,omitempty"` // the affected object, such as a disk
	Severity string `json:"severity"`
}
