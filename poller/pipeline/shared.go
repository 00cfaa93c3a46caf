package pipeline

// Shared is the state that all pipelines of one SCOM management group share. The zero value is
// ready to use, and safe for concurrent use.
type Shared struct {
	vanishing sharedVanishedState
	muted     mutedCounts
}
