package ledger

import (
	"slices"
	"strings"
)

// unconfirmedPrefix marks an alarm whose state at the destination is unknown. Before an alarm is
// raised or cleared, its kind is stored with this prefix among the raised kinds. The commit of the
// result removes that entry. If it is still there after a crash or a lost response, the alarm's
// state is sent again.
const unconfirmedPrefix = "?"

// MaxAlarmKindBytes is the maximum length of an alarm's kind. The replicated state allows 64 bytes,
// including unconfirmedPrefix.
const MaxAlarmKindBytes = 64 - len(unconfirmedPrefix)

// UnconfirmedKind returns the string that is stored while the alarm's state is unconfirmed.
func UnconfirmedKind(kind string) string { return unconfirmedPrefix + kind }

// OpenAlarms returns the kinds of the alarms that may be open at a destination. raised is the
// pipeline's stored set of strings, which also holds flags.
func OpenAlarms(raised []string) []string {
	var kinds []string
	for _, kind := range raised {
		if !strings.HasPrefix(kind, flagPrefix) {
			kinds = append(kinds, strings.TrimPrefix(kind, unconfirmedPrefix))
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}
