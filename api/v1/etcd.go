package v1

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
