package v1

// Vanished is the response to POST /api/v1/reconcile/confirm. If many open alerts disappear from
// SCOM at once, the connector sends their closes only after an operator has confirmed, with that
// request, that they are really gone.
type Vanished struct {
	// Vanished counts the closes that were waiting for the confirmation.
	Vanished int `json:"vanished"`
	// Skipped counts the open alerts that were not sent when the cluster was rebuilt from a backup,
	// because the setting FirstStart is "now". The request also confirms that these stay unsent.
	// Both counts are sums over the destinations.
	Skipped int `json:"skipped,omitempty"`
	// DataLoss is set if the request has ended the report of a loss of data.
	DataLoss bool `json:"dataLoss,omitempty"`
}
