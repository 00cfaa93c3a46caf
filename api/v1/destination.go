package v1

import "time"

// Destination is the delivery status of one destination.
type Destination struct {
	Name string `json:"name"`
	// Display name of the type, such as "PagerDuty"; empty while the servers are unknown.
	Product   string    `json:"product"`
	State     string    `json:"state"` // "Up to date", "Catching up", "Retrying", "Down", ...
	Condition Condition `json:"condition"`
	Detail    string    `json:"detail"` // the backlog, the last alert or the cause of a fault, as of Status.Time
	// Pager is set if the destination pages people: it is PagerDuty, or a webhook with the setting
	// Pages.
	Pager bool `json:"pager,omitempty"`
}

// Label returns the destination's display name. The destination "default", which holds the servers
// whose settings name no destination, is displayed as its Product.
func (d Destination) Label() string {
	if d.Name == "default" && d.Product != "" {
		return d.Product
	}
	return d.Name
}

// Condition is how much attention a destination needs.
type Condition string

// The values of Condition.
const (
	ConditionOK      Condition = "ok"
	ConditionUnknown Condition = "unknown" // no fault is known, but the destination is not known to be up to date
	ConditionCaution Condition = "caution"
	ConditionFailing Condition = "failing"
)

// LAM is the status of one server of a destination. The name comes from Moogsoft's receiver of
// events, but the type serves every kind of destination.
type LAM struct {
	Name        string    `json:"name"`
	URL         string    `json:"url"`
	Destination string    `json:"destination"`
	Type        string    `json:"type"` // the Type in the settings: "lam", "webhook", ...
	InUse       bool      `json:"inUse"`
	State       string    `json:"state"`           // "ok", "failing", "unknown" or "reachable"; see Console.State
	LastOK      time.Time `json:"lastOk,omitzero"` // last success, under this or an earlier leader; zero if unknown
	LatencyMS   float64   `json:"latencyMs"`
	LastError   string    `json:"lastError"`
	Brief       string    `json:"brief,omitempty"`     // LastError in a few words, to follow the name
	Do          string    `json:"do,omitempty"`        // the remedy for LastError
	LastFailed  time.Time `json:"lastFailed,omitzero"` // time of LastError
	Warning     string    `json:"warning,omitempty"`   // problems that an operator should fix, apart from LastError
}

// IsLAM reports whether the server is a Moogsoft LAM.
func (l LAM) IsLAM() bool { return l.Type == "lam" }
