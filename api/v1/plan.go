package v1

// Plan is the response to GET /api/v1/plans/{action}. It says what an operator's order would do.
type Plan struct {
	Effects []string `json:"effects"`           // sentences, with times in UTC
	Refusal *Error   `json:"refusal,omitempty"` // set if the node would reject the order
}
