package health

import (
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/syncback"
)

// maxListedEnded is small, because the status is sent to each standby every two seconds.
const maxListedEnded = 20

func apiSyncBack(s syncback.Status) v1.SyncBack {
	undecided := lists.Filter(s.Ended, func(d syncback.Difference) bool { return d.Cause.NeedsDecision() })
	others := lists.Filter(s.Ended, func(d syncback.Difference) bool { return !d.Cause.NeedsDecision() })
	b := v1.SyncBack{
		Destination: s.Destination, Fault: s.Fault, Compared: s.Compared, Uncompared: s.Uncompared, Unmatched: s.Unmatched,
		Ended: len(s.Ended), Undecided: len(undecided), SampleKeys: s.SampleKeys,
	}
	for _, d := range append(undecided, others...)[:min(b.Ended, maxListedEnded)] {
		e := v1.EndedAlert{
			Alert:     d.Alert.String(),
			Cause:     string(d.Cause),
			Why:       d.Why,
			Undecided: d.Cause.NeedsDecision(),
			At:        d.At.UTC(),
		}
		b.EndedAlerts = append(b.EndedAlerts, e)
	}
	return b
}
