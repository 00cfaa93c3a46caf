// Package ledger encodes facts about a pipeline for the replicated state. Package pipeline and the
// node in cmd/daemon use it. Read flags.go first.
//
// The state has two containers for a pipeline: a set of at most 64 strings, designed for open
// alarms, and the delivered map, which holds the last delivered version of each alert. The facts
// below are encoded into these containers. All of these encodings are in stored data, so none may
// change. Give a new fact a flag or a field of its own instead, as state.Amend does for the
// severity.
//
// # In the set
//
//	string                 fact
//	KIND                   an open alarm
//	?KIND                  an unconfirmed alarm
//	flag:replay            Flags.Replay
//	flag:new-filter        Flags.NewFilter
//	flag:moved             Flags.Moved
//	flag:vanished-N        Flags.Vanished
//	flag:skipped-N         Flags.Restored, Flags.Skipped
//	flag:console-TEXT      Flags.Consoles, one for each
//	flag:receiver-TEXT     Flags.Receivers, one for each
//	flag:reconcile-fails   Flags.ReconcileFails
//	flag:selection-N       Flags.SelectionChecksum
//	flag:closes-since-N    Flags.ClosesSince
//	flag:shown-ID          Flags.KnownAlert
//	flag:posts-fail        Flags.Faults.Post is active
//	flag:unread-for-N      Flags.Faults.Poll in seconds; flag:poll:TEXT has its details
//	flag:away-for-N        Flags.Faults.Post in seconds; flag:post:TEXT has its details
//	flag:cut-for-N         Flags.Faults.Connect in seconds; flag:cut:TEXT has its details
//
// A rewind (an operator moves the cursor back) sets flag:replay, and changes no other string. A
// merge of two nodes' states takes the union of their sets. If a flag then has several numbers, the
// highest counts, and if it has several IDs, the first counts. The next change of that flag removes
// all old values.
//
// # In the delivered map
//
// Five facts are stored like closed alerts, under IDs that SCOM does not have:
//
//	ID                  fact                              the entry's time
//	BaselineKey         an alert's decide.Baseline        a month ahead; the low bits hold the baseline
//	BaselineRepeatKey   the last repeat of its rule       a week after that repeat
//	SentRepeatKey       a sent alert's decide.Repeat      35 days after it; the low bits hold the count
//	EvaluatedUpToKey    how far lookups have filtered     when the newest filtered alert was raised
//	a hash of the row   an undecodable row was parked     a month ahead; see parkUndecodable in poller
//
// A rewind subtracts a millisecond from each of these times that is after the new cursor. A
// baseline (the state of an unsent alert that people are assumed to know) has spare bits for 63
// rewinds before it must be written again. A merge transfers only open alerts, so the node that
// rejoins loses these entries.
//
// Two markers can replace an alert's own version. Package alert defines them, because the
// replicated state applies them too:
//
//	marker              fact                        encoding
//	Version.AsAttempt   posted, but not confirmed   a negative time
//	Version.AsResend    must be sent again          state 1; if closed or marked already, a millisecond less
//
// A rewind marks each version after the new cursor for a resend, but leaves an attempt unchanged. A
// merge marks an alert for a resend if the other node may have posted it last.
package ledger
