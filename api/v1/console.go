package v1

import "time"

// Console is the status of one SCOM web console, a server from which the connector reads alerts.
type Console struct {
	Name     string `json:"name"`
	URL      string `json:"url"`
	Priority int    `json:"priority"`
	InUse    bool   `json:"inUse"`
	// State is "ok", "failing", "unknown" or "reachable". A reachable console has failed and was
	// replaced by another, but responds to probes again.
	State      string    `json:"state"`
	LastOK     time.Time `json:"lastOk,omitzero"` // last success, under this or an earlier leader; zero if unknown
	LatencyMS  float64   `json:"latencyMs"`
	LastError  string    `json:"lastError"`
	Brief      string    `json:"brief,omitempty"`     // LastError in a few words, to follow the name
	Do         string    `json:"do,omitempty"`        // the remedy for LastError
	LastFailed time.Time `json:"lastFailed,omitzero"` // time of LastError
	Cause      string    `json:"cause,omitempty"`     // machine-readable cause of LastError
	Warning    string    `json:"warning,omitempty"`   // problems that an operator should fix, apart from LastError
	LastTry    time.Time `json:"lastTry,omitzero"`    // last query or probe, whatever its result
	NextTry    time.Time `json:"nextTry,omitzero"`    // next probe, if one is scheduled
	// Features lists the console's optional features, as of the leader's last logon there. It is
	// nil before the first logon, and on another node that has no report from the leader.
	Features *ConsoleFeatures `json:"features,omitempty"`
}

// ConsoleFeatures holds the features of a console's API that differ between versions of SCOM. The
// six fields from CSRF to UTCColumns say whether the console has that feature: "yes", "no" or
// "unknown".
type ConsoleFeatures struct {
	LogOn           time.Time `json:"logOn,omitzero"` // time of the logon at which the features were detected
	Version         string    `json:"version"`        // SCOM's version in words, as far as it can be detected
	Role            string    `json:"role"`           // SCOM's name for the account's role
	Group           string    `json:"group"`          // the management group; empty if the console does not report it
	CSRF            string    `json:"csrf"`
	AlertColumns    string    `json:"alertColumns"`
	ManagementGroup string    `json:"managementGroup"`
	AlertDetails    string    `json:"alertDetails"`
	ResetMonitor    string    `json:"resetMonitorByAlertId"`
	UTCColumns      string    `json:"utcColumns"`
	DateForm        string    `json:"dateForm"` // date format in queries: iso, space or us
	Times           string    `json:"times"`    // in words, whether the times in SCOM's responses were verified to be UTC
}
