package v1

import (
	"time"

	"scomconnector/poller/kit/lists"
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
	// Destinations are in the order of the settings.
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
	// HeldBack is a sample of the alerts that are filtered out, by destination and then newest
	// first. Pipeline.Filter has the counts.
	HeldBack []HeldAlert `json:"heldBack"`
	// Mutes lists the mutes that have not ended, and the weekly windows.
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
	servers = lists.Filter(s.LAMs, func(l LAM) bool { return l.Destination == destination })
	pipelines = lists.Filter(s.Pipelines, func(p Pipeline) bool { return p.Destination() == destination })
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

// Totals are lifetime counters, which survive restarts and changes of leader.
type Totals struct {
	Processed uint64 `json:"processed"` // alert changes and SCOM events that destinations have accepted
	Events    uint64 `json:"events"`    // the part of Processed that was SCOM's events
	Parked    uint64 `json:"parked"`    // events that were ever rejected and kept for an operator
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
	Name  string    `json:"name"`          // the settings key and the name of the file; empty if Fault is set
	Ends  time.Time `json:"ends,omitzero"` // expiry; zero if the file cannot be read
	Fault string    `json:"fault"`         // why the file cannot be read; an expiry is not a Fault
}
