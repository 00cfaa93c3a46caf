package v1

import (
	"slices"
	"time"

	"scomconnector/poller/kit/human"
)

// Status is the response to GET /api/v1/status: the responding node's view of the cluster, SCOM and
// the destinations.
type Status struct {
	Node     string `json:"node"`
	Role     string `json:"role"`     // "Primary", "Secondary" or "Witness"
	Version  string `json:"version"`  // the node's release
	LogLevel string `json:"logLevel"` // this node's log level; see LogLevel
	// Cluster is the cluster's display name: the setting ConnectorName, else SCOM's management
	// group, else the Primary's NodeID.
	Cluster string `json:"cluster"`
	// Unique ID, created with the cluster; empty until this node belongs to a cluster.
	ClusterID string    `json:"clusterId,omitempty"`
	Time      time.Time `json:"time"`
	Leader    string    `json:"leader"` // the leader's NodeID; empty if no leader is known
	Term      uint64    `json:"term"`
	Epoch     uint64    `json:"epoch"` // rises when a node begins to lead without a quorum
	// Token is not a secret. It names the leader's term as the log does: "1.primary.16" is term 16
	// of epoch 1, an epoch that the node "primary" began. It is empty until there has been a
	// leader.
	Token     string     `json:"token"`
	Verdict   Verdict    `json:"verdict"`
	Totals    Totals     `json:"totals"`
	Pipelines []Pipeline `json:"pipelines"`
	SCOM      []Console  `json:"scom"`
	LAMs      []LAM      `json:"lams"` // the servers of all destinations
	// Destinations are in the order of the settings. The field is nil from releases up to 854f264.
	Destinations []Destination `json:"destinations"`
	// SyncBacks has the leader's report for each destination whose alert states are copied back to
	// SCOM (the setting SyncBack).
	SyncBacks []SyncBack `json:"syncBacks,omitempty"`
	// NextTries lists the servers that are down and block delivery, each with its next retry.
	NextTries []NextTry `json:"nextTries"`
	Members   []Member  `json:"members"`
	// Outbox has the 20 oldest pending and the 10 newest completed close requests. GET
	// /api/v1/outbox has more.
	Outbox OutboxList `json:"outbox"`
	Parked Parked     `json:"parked"` // rejected events that are kept for an operator
	// SetAside summarises the alerts that a destination has rejected, and that are still being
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
	// RefusedSenders lists the last ten addresses whose close requests were rejected, those with
	// RefusedSender.Blocked first.
	RefusedSenders []RefusedSender `json:"refusedSenders,omitempty"`
	// FailedHandshakes counts the failed TLS handshakes on the API ports of all reachable members.
	FailedHandshakes []FailedHandshakes `json:"failedHandshakes,omitempty"`
	// Takeover says whether this node could be forced to lead without a quorum.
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
	pipelines = slices.DeleteFunc(slices.Clone(s.Pipelines), func(p Pipeline) bool {
		return p.Destination() != destination
	})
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

// Level is the overall health: OK, Degraded or Stopped. Stopped means that delivery has stopped, to
// one destination or to all.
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

// Totals are lifetime counters, which survive restarts and changes of leader.
type Totals struct {
	Processed uint64 `json:"processed"` // alert changes and SCOM events that destinations have accepted
	Events    uint64 `json:"events"`    // the part of Processed that was SCOM's events
	Parked    uint64 `json:"parked"`    // events that were ever rejected and kept for an operator
}

// Etcd is the status of the etcd cluster, as seen by the responding node.
type Etcd struct {
	Prefix       string  `json:"prefix"`       // prefix of the connector's keys
	LeaseSeconds float64 `json:"leaseSeconds"` // the leader's lease expires after this time without renewal
	// Time until the responding node's lease expires; 0 unless the node leads.
	LeaseLeftSeconds float64        `json:"leaseLeftSeconds"`
	Endpoints        []EtcdEndpoint `json:"endpoints"`
}

// EtcdEndpoint is the status of one etcd server from the setting Etcd.Endpoints in node.json.
type EtcdEndpoint struct {
	URL       string  `json:"url"`
	Fault     string  `json:"fault"` // why the endpoint cannot be used, with a remedy; empty while it works
	Alarm     string  `json:"alarm"` // the alarm that etcd itself reports
	Version   string  `json:"version"`
	Leader    bool    `json:"leader"` // the endpoint is etcd's own leader
	SizeBytes int64   `json:"sizeBytes"`
	LatencyMS float64 `json:"latencyMs"`
}

// Takeover says whether the responding node could be forced to lead without a quorum.
type Takeover struct {
	Possible bool   `json:"possible"`
	Refusal  string `json:"refusal"` // why a takeover is not possible
	// LastHeard is the last contact with a leader, and so gives the age of this node's copy of the
	// state.
	LastHeard time.Time `json:"lastHeard,omitzero"`
	Warnings  []string  `json:"warnings"`    // possible losses; if there are any, the takeover needs force
	At        time.Time `json:"at,omitzero"` // when the node takes over automatically; zero if it will not
}

// Note is something that a node did while it led without a quorum, and how that was merged into the
// cluster's state when the node rejoined.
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

// ConfigState identifies the version of the settings that is in use.
type ConfigState struct {
	Version uint64    `json:"version"`
	Author  string    `json:"author"`
	At      time.Time `json:"at,omitzero"`
	// DiffersFromFile is set if this node's settings file holds an older version, or an edit that
	// is not in use.
	DiffersFromFile bool `json:"differsFromFile"`
	// FileEdited is true if that file holds an edit that is not in use. It is nil from releases up
	// to 8674215.
	FileEdited *bool             `json:"fileEdited,omitempty"`
	Versions   []SettingsVersion `json:"versions"` // the versions that the cluster keeps, newest first
}

// Store is the status of a node's storage in its DataDir.
type Store struct {
	Fault   string  `json:"fault"`   // why the store has failed; empty while it works
	WriteMS float64 `json:"writeMs"` // how long the last write took
	// FreeBytes is the free space on the disk, or -1 if it is unknown.
	FreeBytes int64 `json:"freeBytes"`
}

// Certificate is the status of a certificate file. If the file holds several certificates, Ends
// refers to the first to expire.
type Certificate struct {
	Name  string    `json:"name"`          // the settings key and the name of the file
	Ends  time.Time `json:"ends,omitzero"` // expiry; zero if the file cannot be read
	Fault string    `json:"fault"`         // why the certificate cannot be used; empty if it can
}

// Change is one change of leadership.
type Change struct {
	At    time.Time `json:"at"`
	Node  string    `json:"node"` // the new leader
	Term  uint64    `json:"term"`
	Epoch uint64    `json:"epoch"`
	Token string    `json:"token"` // names the term as the log does; see Status.Token
	// Cause is one of:
	//   - "formed": the first leader of a new cluster
	//   - "elected": the same node was elected again
	//   - "restart": an election after a planned stop had left no leader
	//   - "lost": the previous leader was lost
	//   - "takeover": a node became leader by force
	//   - "alone": the leader continues without the other nodes
	//   - "transfer", "maintenance", "stop" or "failback": a planned handover, for that reason
	//   - "work": the previous leader could not deliver or commit
	//   - "witness": a witness was elected, and passed leadership on
	Cause  string `json:"cause"`
	Reason string `json:"reason"` // the cause in words
}

// Error is the body of an error response.
type Error struct {
	Error string `json:"error"`
	Hint  string `json:"hint"` // what the caller can do about the error
	// Cause is a machine-readable reason, for errors that the HTTP status does not identify. It is
	// empty from releases up to 854f264.
	Cause string `json:"cause,omitempty"`
}

// CauseInvalidSettings is the Error.Cause of a simulation that failed because of a mistake in the
// settings.
const CauseInvalidSettings = "invalid settings"

// LogLevel is a node's log level: OFF, FATAL, ERROR, WARN, INFO, DEBUG or ALL.
type LogLevel struct {
	Level string `json:"level"`
}
