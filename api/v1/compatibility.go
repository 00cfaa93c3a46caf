package v1

// Compatibility lists the data formats and settings that a release of the connector must support to
// run in this cluster. It is the response to GET /api/v1/compatibility?release=RELEASE, and shows
// whether a downgrade to that release is possible.
type Compatibility struct {
	// Snapshot is the snapshot format that the current replicated state needs.
	Snapshot uint8 `json:"snapshot"`
	// Orders counts the alerts that wait to be sent at an operator's request (the send command).
	Orders int `json:"orders"`
	// Refused lists the current settings that RELEASE cannot use, each with a remedy.
	Refused []string      `json:"refused"`
	Members []MemberStore `json:"members"`
}

// MemberStore holds the formats and settings that a release must support to start from one member's
// files.
type MemberStore struct {
	Node     string   `json:"node"`
	Command  uint8    `json:"command"`  // highest command type number in the member's Raft log; 0 if the log has none
	Snapshot uint8    `json:"snapshot"` // format of the member's newest snapshot; 0 if it has none
	Refused  []string `json:"refused"`  // settings in the member's node.json that RELEASE cannot use
	Fault    string   `json:"fault"`    // why the member's data is missing; empty if the member responded
}
