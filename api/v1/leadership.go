package v1

import "time"

// Leadership is the response to POST /api/v1/maintenance, /api/v1/transfer and /api/v1/takeover.
type Leadership struct {
	Leader      string   `json:"leader"`      // the leader's NodeID; empty if no leader is known
	Maintenance []string `json:"maintenance"` // nodes that must not lead
	// Warning is set if delivery may stop, because the request was forced or the new leader has
	// different secrets.
	Warning string `json:"warning,omitempty"`
}

// MaintenanceOrder is the body of POST /api/v1/maintenance. A node in maintenance does not lead.
type MaintenanceOrder struct {
	Node   string `json:"node"`   // empty means the node that receives the request
	Action string `json:"action"` // "enter" or "leave"
	Force  bool   `json:"force"`  // proceed even if the standby is not ready, or the other nodes would lose their quorum
	Sticky bool   `json:"sticky"` // with "enter": the maintenance survives a restart
}

// TransferOrder is the body of POST /api/v1/transfer, which hands leadership to another node.
type TransferOrder struct {
	To    string `json:"to"`    // empty means the only other node that can lead
	Force bool   `json:"force"` // proceed even if that node is not ready; see Member.NotReady
}

// TakeoverOrder is the body of POST /api/v1/takeover, which makes the receiving node the leader
// without a quorum.
type TakeoverOrder struct {
	Force bool `json:"force"` // proceed even if data may be lost
}

// Takeover says whether the responding node could be forced to lead without a quorum.
type Takeover struct {
	Possible bool   `json:"possible"`
	Refusal  string `json:"refusal"` // why a takeover is not possible
	// LastHeard is the last contact with a leader, and so gives the age of this node's copy of the
	// state.
	LastHeard time.Time `json:"lastHeard,omitzero"`
	Warnings  []string  `json:"warnings"`    // possible losses; if there are any, the takeover needs force
	At        time.Time `json:"at,omitzero"` // when an automatic takeover is due; zero if none is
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
