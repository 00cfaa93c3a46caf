package v1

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

// Members is the response to GET /api/v1/members.
type Members struct {
	Leader  string   `json:"leader"`
	Members []Member `json:"members"`
}
