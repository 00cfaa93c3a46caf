package v1

import (
	"slices"
	"strings"
	"time"

	"scomconnector/poller/kit/human"
)

// Status is the response to GET /api/v1/status: the responding node's view of the cluster, SCOM and
// the destinations.
type Status struct {
	Node      string    `json:"node"`
	Role      string    `json:"role"`
	Version   string    `json:"version"`
	LogLevel  string    `json:"logLevel"`            // this node's log level; see LogLevel
	Cluster   string    `json:"cluster"`             // display name: ConnectorName, else the management group, else the Primary's NodeID
	ClusterID string    `json:"clusterId,omitempty"` // unique ID, created with the cluster; empty until this node belongs to a cluster
	Time      time.Time `json:"time"`
	Leader    string    `json:"leader"` // the leader's NodeID; empty if no leader is known
	Term      uint64    `json:"term"`
	Epoch     uint64    `json:"epoch"` // rises when a node continues without the others
	// Token names the current term as the log does: "1.primary.16" is term 16 of epoch 1, which
	// primary began. It is empty until there has been a leader.
	Token     string     `json:"token"`
	Verdict   Verdict    `json:"verdict"`
	Totals    Totals     `json:"totals"`
	Pipelines []Pipeline `json:"pipelines"`
	SCOM      []Console  `json:"scom"`
	LAMs      []LAM      `json:"lams"` // the servers of all destinations
	// Destinations are in the order of the settings. The field is nil from releases up to 854f264.
	Destinations []Destination `json:"destinations"`
	// SyncBacks has the leader's report for each destination with SyncBack.
	SyncBacks []SyncBack `json:"syncBacks,omitempty"`
	// NextTries lists the servers that are down and block delivery, each with its next retry.
	NextTries []NextTry  `json:"nextTries"`
	Members   []Member   `json:"members"`
	Outbox    OutboxList `json:"outbox"` // the 20 oldest pending and 10 newest completed requests; GET /api/v1/outbox has more
	Parked    Parked     `json:"parked"`
	// SetAside describes the alerts that a destination has rejected, and that are still being
	// retried.
	SetAside SetAside `json:"setAside"`
	// HeldBack is a sample of the alerts that the Filter excludes, newest first. Pipeline.Filter
	// has the counts.
	HeldBack []HeldAlert `json:"heldBack"`
	// Mutes lists the mutes that have not ended, and the weekly windows. It is nil from releases up
	// to 0.5.0.
	Mutes []Mute `json:"mutes"`
	// Refused counts the close requests that SCOM has rejected permanently, and lists the newest
	// 20.
	Refused     ParkedRequestList `json:"parkedRequests"`
	Maintenance []string          `json:"maintenance"` // nodes that must not lead
	Config      ConfigState       `json:"config"`
	Changes     []Change          `json:"leaderChanges"` // newest first
	// RefusedSenders lists the last ten addresses whose close requests were rejected, blocked
	// addresses first.
	RefusedSenders []RefusedSender `json:"refusedSenders,omitempty"`
	// FailedHandshakes covers all reachable members.
	FailedHandshakes []FailedHandshakes `json:"failedHandshakes,omitempty"`
	// Takeover describes whether this node could be forced to lead, as the maintenance page offers.
	Takeover Takeover `json:"takeover"`
	// Etcd is set if etcd elects the leader, and nil if the nodes use Raft among themselves.
	Etcd *Etcd `json:"etcd,omitempty"`
	// Notes describe the data that was merged from a node that had led alone, newest first.
	Notes []Note `json:"notes"`
	// Archives lists the copies of its state that this node has archived, newest first.
	Archives []Archive `json:"archives"`
	// Warnings are problems that should be fixed, but do not stop delivery.
	Warnings []string `json:"warnings"`
	Store    Store    `json:"store"`
	// Certificates lists this node's certificates and their CA certificates, the first to expire
	// first.
	Certificates []Certificate `json:"certificates"`
}

// PartsOf returns the servers and the pipelines of a destination.
func (s *Status) PartsOf(destination string) (servers []LAM, pipelines []Pipeline) {
	servers = slices.DeleteFunc(slices.Clone(s.LAMs), func(l LAM) bool { return l.Destination != destination })
	pipelines = slices.DeleteFunc(slices.Clone(s.Pipelines), func(p Pipeline) bool { return p.Destination() != destination })
	return servers, pipelines
}

// WhyUnknown returns the reason why the responding node has no state for a server or a destination.
func (s *Status) WhyUnknown() string {
	switch s.Leader {
	case "":
		return "there is no leader"
	case s.Node:
		return "no response yet"
	}
	return "known to the leader, " + s.Leader
}

// Level is the overall health: OK, Degraded or Stopped.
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
	// Cause is the anchor of the matching entry on the Help page. All three are empty from releases
	// up to 8674215.
	Headline    string `json:"headline,omitempty"`
	Explanation string `json:"explanation,omitempty"`
	Cause       string `json:"cause,omitempty"`
	// Impasse is a machine-readable reason, such as "leader-lost", while this node knows of no
	// leader that delivers. Later releases may add values.
	Impasse string `json:"impasse,omitempty"`
}

// Sentence returns Text followed by the action to take. The page and the log both use this wording.
func (v Verdict) Sentence() string {
	if v.Do == "" {
		return v.Text
	}
	return human.Sentence(v.Text) + " Do: " + v.Do
}

// Totals are lifetime counters, which survive restarts and changes of leader.
type Totals struct {
	Processed uint64 `json:"processed"` // alert versions and events that destinations have accepted
	Events    uint64 `json:"events"`    // the part of Processed that was SCOM's events
	Parked    uint64 `json:"parked"`    // entries that were ever parked
}

// Pipeline is the status of the delivery of alerts, or of SCOM's events, to one destination. Fields
// that only the leader can fill in are zero on other nodes.
type Pipeline struct {
	Name       string    `json:"name"`
	Cursor     time.Time `json:"cursor,omitzero"` // time in SCOM up to which everything was delivered
	LagSeconds float64   `json:"lagSeconds"`      // age of the oldest undelivered row
	LagKnown   bool      `json:"lagKnown"`        // LagSeconds is valid; false before the first complete poll, or if another node leads
	Sent       uint64    `json:"sent"`
	Parked     int       `json:"parked"`
	Remembered int       `json:"remembered"`        // entries that the pipeline stores, including those of unsent alerts
	LastPoll   time.Time `json:"lastPoll,omitzero"` // last complete poll, under this or an earlier leader; zero if unknown
	LastSent   time.Time `json:"lastSent,omitzero"` // last accepted event, under this or an earlier leader; zero if unknown
	Phase      string    `json:"phase"`             // "idle", "polling", "catching up", "waiting for SCOM", ...
	Progress   string    `json:"progress,omitempty"`
	LastError  string    `json:"lastError"`
	Flow       Flow      `json:"flow"`
	Filter     Filtered  `json:"filter"`
	// LatenessSeconds is the longest delay in this term between a change and SCOM first returning
	// it.
	LatenessSeconds float64 `json:"latenessSeconds"`
	// OnHold counts the alerts that the destination's HoldSeconds delays. They are not in Flow.Waiting.
	OnHold int `json:"onHold,omitempty"`
	// Retrying counts the alerts that the destination has rejected and that are not parked yet. It
	// is 0 from releases up to 854f264.
	Retrying int `json:"retrying,omitempty"`
	// LastAlert is like LastSent, but ignores heartbeats and alarms. It is zero from releases up to
	// 4abbe0e5.
	LastAlert time.Time `json:"lastAlert,omitzero"`
	// Paced is set if changes wait because of MaxRequestsPerMinute, except during the first read.
	// It is false from releases up to 4abbe0e5.
	Paced bool `json:"paced,omitempty"`
	// Finding is the headline of a fault that affects the pipeline. It is empty from releases up to
	// 4abbe0e5.
	Finding string `json:"finding,omitempty"`
	// RereadSeconds is the interval at which maintenance modes or groups are read again for the
	// alerts that depend on them. It is 0 if there are no such alerts.
	RereadSeconds float64 `json:"rereadSeconds,omitempty"`
	// Open counts the alerts that were sent or parked, and whose close was not. It is nil for a
	// pipeline of events, on a node without settings, and from releases up to 0.5.0.
	Open *int `json:"open,omitempty"`
	// Skipped counts the open alerts that FirstStart has left out. It is 0 from releases up to
	// 0.5.0.
	Skipped int `json:"skipped,omitempty"`
}

// OfEvents reports whether the pipeline carries SCOM's events rather than its alerts.
func (p Pipeline) OfEvents() bool { return strings.HasPrefix(p.Name, "events/") }

// Destination returns the name of the pipeline's destination.
func (p Pipeline) Destination() string {
	_, name, _ := strings.Cut(p.Name, "/")
	return name
}

// Destination is the delivery status of one destination.
type Destination struct {
	Name      string    `json:"name"`
	Product   string    `json:"product"` // display name of the type, such as "PagerDuty"; empty while the servers are unknown
	State     string    `json:"state"`   // "Up to date", "Catching up", "Retrying", "Down", ...
	Condition Condition `json:"condition"`
	Detail    string    `json:"detail"`          // the backlog, the last alert or the cause of a fault, as of Status.Time
	Pager     bool      `json:"pager,omitempty"` // the destination is PagerDuty, or a webhook with Pages; false from releases up to 0.5.0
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

// Filtered counts the Filter's decisions on alerts that were not sent before. Each alert counts
// once. The value is zero if there is no Filter, or if the counts are unknown.
type Filtered struct {
	Since  time.Time `json:"since,omitzero"` // when the counting began
	Passed int       `json:"passed"`
	Held   int       `json:"held"` // filtered out
}

// HeldAlert is an alert that the Filter excludes.
type HeldAlert struct {
	Alert    string `json:"alert"` // the alert's ID in SCOM
	Name     string `json:"name"`
	Host     string `json:"host"`
	Object   string `json:"object,omitempty"` // as in TracedAlert
	Severity string `json:"severity"`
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

// Console is the status of one SCOM web console.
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
	Warning    string    `json:"warning,omitempty"`
	LastTry    time.Time `json:"lastTry,omitzero"` // last query or probe, whatever its result
	NextTry    time.Time `json:"nextTry,omitzero"` // next probe, if one is scheduled
	// Features lists the console's optional features, as of the responding node's last logon there.
	// It is nil before the first logon.
	Features *ConsoleFeatures `json:"features,omitempty"`
}

// ConsoleFeatures describes the features that differ between versions of SCOM. The six fields from
// CSRF to UTCColumns are "yes", "no" or "unknown".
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
	Times           string    `json:"times"`    // the evidence that the times in rows are UTC
}

// LAM is the status of one server of a destination. The name comes from Moogsoft's receiver of
// events, but the type serves every kind of destination.
type LAM struct {
	Name        string    `json:"name"`
	URL         string    `json:"url"`
	Destination string    `json:"destination"`
	Type        string    `json:"type"` // the Type in the settings: "lam", "webhook", ...
	InUse       bool      `json:"inUse"`
	State       string    `json:"state"`           // as in Console
	LastOK      time.Time `json:"lastOk,omitzero"` // last success, under this or an earlier leader; zero if unknown
	LatencyMS   float64   `json:"latencyMs"`
	LastError   string    `json:"lastError"`
	Brief       string    `json:"brief,omitempty"`     // LastError in a few words, to follow the name
	Do          string    `json:"do,omitempty"`        // the remedy for LastError
	LastFailed  time.Time `json:"lastFailed,omitzero"` // time of LastError
	Warning     string    `json:"warning,omitempty"`
}

// IsLAM reports whether the server is a Moogsoft LAM. A leader of an older release supports only
// LAMs, and leaves Type empty.
func (l LAM) IsLAM() bool { return l.Type == "" || l.Type == "lam" }

// Etcd is the status of the etcd cluster, as seen by the responding node.
type Etcd struct {
	Prefix           string         `json:"prefix"`           // prefix of the connector's keys
	LeaseSeconds     float64        `json:"leaseSeconds"`     // the leader's lease expires after this time without renewal
	LeaseLeftSeconds float64        `json:"leaseLeftSeconds"` // time until the responding node's lease expires; 0 unless the node leads
	Endpoints        []EtcdEndpoint `json:"endpoints"`
}

// EtcdEndpoint is the status of one entry of Etcd.Endpoints in node.json.
type EtcdEndpoint struct {
	URL       string  `json:"url"`
	Fault     string  `json:"fault"` // why the endpoint cannot be used, with a remedy; empty while it works
	Alarm     string  `json:"alarm"` // the alarm that etcd itself reports
	Version   string  `json:"version"`
	Leader    bool    `json:"leader"` // the endpoint is etcd's own leader
	SizeBytes int64   `json:"sizeBytes"`
	LatencyMS float64 `json:"latencyMs"`
}

// Takeover describes whether the responding node could be forced to lead without a quorum.
type Takeover struct {
	Possible  bool      `json:"possible"`
	Refusal   string    `json:"refusal"`            // why a takeover is not possible
	LastHeard time.Time `json:"lastHeard,omitzero"` // last contact with a leader, and so the age of this node's copy of the state
	Warnings  []string  `json:"warnings"`           // what may be lost; with a warning, the takeover needs force
	At        time.Time `json:"at,omitzero"`        // when the node takes over automatically; zero if it will not
}

// Note describes something that a node did while it led alone, and how that was merged.
type Note struct {
	At   time.Time `json:"at"`
	Node string    `json:"node"`
	Text string    `json:"text"`
}

// Archive is a copy of the state that a node saved in its DataDir before it adopted another node's
// state.
type Archive struct {
	Name  string    `json:"name"` // name of the file or folder
	At    time.Time `json:"at"`
	Epoch uint64    `json:"epoch"`
}

// Parked summarises the events that were rejected and are kept for an operator.
type Parked struct {
	Count  int           `json:"count"`
	Newest []ParkedEntry `json:"newest"` // at most 20, newest first
}

// ParkedEntry is a rejected event, or an undecodable row from SCOM, that is kept for an operator.
type ParkedEntry struct {
	Key      string    `json:"key"` // identifies the entry within its pipeline
	Pipeline string    `json:"pipeline"`
	Alert    string    `json:"alert"`            // the alert's ID; empty if it could not be read
	Name     string    `json:"name"`             // the alert's name, from the record or else from the event; empty if neither has it
	Host     string    `json:"host"`             // from the same sources as Name
	Object   string    `json:"object,omitempty"` // as in TracedAlert
	At       time.Time `json:"at"`
	Reason   string    `json:"reason"`
	LAM      string    `json:"lam"` // the server that rejected the event
	Status   int       `json:"httpStatus"`
	Answer   string    `json:"answer"`          // text of the server's response
	Close    bool      `json:"close,omitempty"` // the event is the alert's close, so the destination may still show the alert open
}

// SetAside summarises the rejected alerts that are retried, because it is not yet clear whether the
// alert or the destination is at fault.
type SetAside struct {
	Count  int            `json:"count"`
	Oldest []RefusedAlert `json:"oldest"` // at most 20, the oldest first
}

// RefusedAlert is a rejected alert that is retried automatically. It is parked once the server has
// accepted another alert.
type RefusedAlert struct {
	Pipeline string    `json:"pipeline"`
	Alert    string    `json:"alert"` // the alert's ID in SCOM
	Name     string    `json:"name"`
	Host     string    `json:"host"`
	Object   string    `json:"object,omitempty"` // as in TracedAlert
	Since    time.Time `json:"since"`
	Reason   string    `json:"reason"`     // a sentence that names the rejecting server
	Do       string    `json:"do"`         // the remedy; may be empty
	LAM      string    `json:"lam"`        // the server that rejected the alert
	Status   int       `json:"httpStatus"` // 0 if there was no response
	Answer   string    `json:"answer"`     // text of the server's response
}

// ConfigState identifies the version of the settings that is in use.
type ConfigState struct {
	Version         uint64            `json:"version"`
	Author          string            `json:"author"`
	At              time.Time         `json:"at,omitzero"`
	DiffersFromFile bool              `json:"differsFromFile"`      // this node's settings file holds an older version, or an edit that is not in use
	FileEdited      *bool             `json:"fileEdited,omitempty"` // the file holds an edit that is not in use; nil from releases up to 8674215
	Versions        []SettingsVersion `json:"versions"`             // the versions that the cluster keeps, newest first
}

// Store is the status of a node's storage in its DataDir.
type Store struct {
	Fault   string  `json:"fault"`   // why the store has failed; empty while it works
	WriteMS float64 `json:"writeMs"` // how long the last write took
	// FreeBytes is the free space on the disk, or -1 if it is unknown.
	FreeBytes int64 `json:"freeBytes"`
}

// Certificate describes a certificate file. If the file holds several certificates, it describes
// the first to expire.
type Certificate struct {
	Name  string    `json:"name"`          // the setting that names the file, and the file
	Ends  time.Time `json:"ends,omitzero"` // expiry; zero if the file cannot be read
	Fault string    `json:"fault"`         // why the certificate cannot be used; empty if it can
}

// Change is one change of leadership.
type Change struct {
	At     time.Time `json:"at"`
	Node   string    `json:"node"` // the new leader
	Term   uint64    `json:"term"`
	Epoch  uint64    `json:"epoch"`
	Token  string    `json:"token"` // names the term as the log does; see Status.Token
	Cause  string    `json:"cause"` // formed, elected, restart, lost, takeover, alone, transfer, maintenance, stop, failback, work, witness
	Reason string    `json:"reason"`
}

// Error is the body of an error response.
type Error struct {
	Error string `json:"error"`
	Hint  string `json:"hint"`            // what the caller can do about the error
	Cause string `json:"cause,omitempty"` // machine-readable, if the HTTP status is not enough; empty from releases up to 854f264
}

// CauseInvalidSettings is the Error.Cause of a simulation that failed because of a mistake in the
// settings.
const CauseInvalidSettings = "invalid settings"

// LastDelivery returns when an alert was last delivered. A leader of an older release does not
// report LastAlert, so LastSent is used instead.
func (p Pipeline) LastDelivery() time.Time {
	if p.LastAlert.IsZero() && p.Flow.Accepted.Count > 0 {
		return p.LastSent
	}
	return p.LastAlert
}
