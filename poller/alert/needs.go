package alert

// Need is how much of an alert's Workflow is needed. Each includes the one before.
type Need uint8

// The needs.
const (
	NeedNothing Need = iota
	NeedRule         // all but the article, which costs a further request
	NeedKnowledge
)

// Needs are those of one destination's expressions.
type Needs struct{ Filter, Mapping Need }

// Most is enough for both.
func (n Needs) Most() Need { return max(n.Filter, n.Mapping) }
