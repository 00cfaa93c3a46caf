package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
)

// keepStateDetail is the "detail" of a request that changes only fields, unless the settings define
// an action of that name.
const keepStateDetail = "Update"

// applyCloseRules sets the parts of a request that depend on the settings: the resolution state
// that its "detail" stands for, and how long to wait for a leader.
func applyCloseRules(parsed *parsedClose, rules CloseRules) error {
	parsed.leaderTimeout = max(rules.LeaderTimeout, minSubmitTimeout)
	state, ok := lookupState(rules.Actions, parsed.detail)
	switch {
	case ok:
		parsed.request.State = state
	case !strings.EqualFold(parsed.detail, keepStateDetail):
		problem := fmt.Sprintf("%q is not", human.Clip(parsed.detail, 40))
		if parsed.detail == "" {
			problem = "is missing, and must be"
		}
		return malformed(`"detail" %s one of the CallbackActions in the settings: %s; or %s, to change fields only`,
			problem, strings.Join(slices.Sorted(maps.Keys(rules.Actions)), ", "), keepStateDetail)
	case len(parsed.request.Fields) == 0:
		return malformed(`"detail" %s needs something to change: ticketId, owner, customField1 to customField10`,
			keepStateDetail)
	default:
		parsed.request.KeepState = true
	}
	return nil
}

// lookupState returns the resolution state for a "detail". It prefers an exact match, and otherwise
// ignores case.
func lookupState(actions map[string]int, detail string) (uint8, bool) {
	if state, ok := actions[detail]; ok {
		return uint8(state), true //nolint:gosec // the settings allow 0 to 255
	}
	for _, name := range slices.Sorted(maps.Keys(actions)) {
		if strings.EqualFold(name, detail) {
			return uint8(actions[name]), true //nolint:gosec // as above
		}
	}
	return 0, false
}
