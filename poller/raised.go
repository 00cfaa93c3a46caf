package poller

import (
	"context"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// Before an alarm is raised or cleared, the ledger gets a mark among the raised kinds, which the commit of the result removes. If
// the mark is still there, after a crash or a lost answer, the alarm's state at the destination is unknown, and is sent again.
// Older versions keep a mark like any kind that they do not know.
const unconfirmedMark = "?"

// MaxAlarmKind is the longest kind of an alarm, in bytes: the ledger takes 64, the mark included.
const MaxAlarmKind = 64 - len(unconfirmedMark)

// withdrawWithin is how long the last clears of a pipeline may delay a change of settings.
const withdrawWithin = 5 * time.Second

func unconfirmed(kind string) string { return unconfirmedMark + kind }

// OpenAlarms are the kinds of the alarms that may be open at a destination, given those that its pipeline has committed as raised.
func OpenAlarms(raised []string) []string {
	var kinds []string
	for _, kind := range raised {
		if !strings.HasPrefix(kind, FlagPrefix) {
			kinds = append(kinds, strings.TrimPrefix(kind, unconfirmedMark))
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// markUnconfirmed marks the alarms that c is about to raise or clear. It tries once: an alarm must go out even if the cluster records nothing.
func (s *sender) markUnconfirmed(ctx context.Context, c Commit) error {
	var marks []string
	for _, kind := range slices.Concat(c.Raised, c.Cleared) {
		if !s.p.ledger.Raised(unconfirmed(kind)) {
			marks = append(marks, unconfirmed(kind))
		}
	}
	if len(marks) == 0 {
		return nil
	}
	err := retry.Record(ctx, func(ctx context.Context) error { return s.p.ledger.Commit(ctx, Commit{Raised: marks}) })
	if over(err) {
		return err
	}
	return nil
}

// confirm commits that the destination has accepted c's raises and clears.
func (s *sender) confirm(ctx context.Context, c Commit) error {
	kinds := slices.Concat(c.Raised, c.Cleared)
	if len(kinds) == 0 {
		return nil
	}
	for _, kind := range kinds {
		if s.p.ledger.Raised(unconfirmed(kind)) {
			c.Cleared = append(c.Cleared, unconfirmed(kind))
		}
	}
	return s.commit(ctx, c)
}

// withdraw clears the alarms that no later pipeline could clear, as the last act of a drained one.
func (s *sender) withdraw(ctx context.Context) error {
	if ctx.Err() != nil || s.p.orphans == nil {
		return nil
	}
	now, kinds := time.Now(), s.p.orphans()
	var owns []alert.Own
	for _, kind := range kinds {
		owns = append(owns, alert.Own{
			Kind: kind, Class: classConnector, Severity: severityClear, At: now.UTC(), Description: "This alarm is withdrawn: the connector's settings have changed.",
		})
	}
	ctx, cancel := context.WithTimeout(ctx, withdrawWithin)
	defer cancel()
	s.options.Draining, s.options.Wait = nil, func(ctx context.Context, away *alert.Away) bool { return retry.Sleep(ctx, away.RetryAfter) }
	return s.sendOwn(ctx, now, owns, Commit{Cleared: kinds})
}
