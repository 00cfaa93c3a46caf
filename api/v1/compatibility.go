package v1

// Compatibility is what a program must know to run in this cluster.
type Compatibility struct {
	// Snapshot is the format that the present state needs, and Orders how many alerts wait because of send.
	Snapshot uint8 `json:"snapshot"`
	Orders   int   `json:"orders"`
	// Refused is what the release that was asked about cannot use of the settings in use, each with its cure.
	Refused []string      `json:"refused"`
	Members []MemberStore `json:"members"`
}

// MemberStore is what a program must know to start with one member's files.
type MemberStore struct {
	Node     string   `json:"node"`
	Command  uint8    `json:"command"`  // the highest kind in its log; 0: it has none
	Snapshot uint8    `json:"snapshot"` // the format of its newest one; 0: it has none
	Refused  []string `json:"refused"`  // the same as in Compatibility, of its node.json
	Fault    string   `json:"fault"`    // why nothing is known; empty: it has answered
}
