package state

import (
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// This file and migrate_facts.go read the formats that are no longer written. For a pipeline,
// releases up to 0.7.0 had only a version and a severity for each alert, and one set of strings for
// both alarms and flags.

// oldOps decodes the commands that are no longer written into those that replace them.
var oldOps = map[opKind]func(*codec) Op{
	kindOldCommit:        func(f *codec) Op { return f.oldCommit(0) },
	kindOldCommitRewound: func(f *codec) Op { return f.oldCommit(f.in.uvarint()) },
	kindOldRewindKeeping: func(f *codec) Op {
		op := Rewind{KeepDelivered: true, isOld: true}
		f.rewind(&op)
		return op
	},
	kindOldAmend: func(f *codec) Op {
		c := Commit{Pipeline: f.in.string(), Rewinds: f.in.uvarint(), SetBack: f.in.millis()}
		f.oldAmendments(&c)
		return c
	},
	kindOldAdoptPipeline: func(f *codec) Op {
		op := AdoptPipeline{Node: f.in.string(), Epoch: f.in.epoch(), Pipeline: f.in.string()}
		op.Raised, op.Unconfirmed, op.Flags = splitOldSet(f.in.strings())
		codeList(f, &op.Parked, minParkedBytes, (*codec).parked)
		return op
	},
	kindOldAcceptMerging: func(f *codec) Op {
		op := Accept{mergesEqual: true}
		f.accept(&op)
		return op
	},
	kindOldSetMute: func(f *codec) Op { return f.oldSetMute() },
	kindOldSetExtendedMute: func(f *codec) Op {
		op := f.oldSetMute()
		f.muteExtension(&op.Mute)
		return op
	},
	kindOldUncheckedLogon: skipObsolete,
	kindOldDowngrade:      skipObsolete,
	kindOldPasswordMark:   skipObsolete,
}

func (f *codec) oldSetMute() (op SetMute) {
	f.mute(&op.Mute)
	f.time(&op.ForgetBefore)
	return op
}

func (f *codec) oldCommit(rewinds uint64) Commit {
	c := Commit{Pipeline: f.in.string(), Rewinds: rewinds, Flags: new(ledger.FlagEdit), isOld: true}
	f.bool(&c.Start)
	f.millis(&c.Cursor, &c.Floor, &c.Forget)
	c.Raised, c.Unconfirmed, c.Flags.To = splitOldSet(f.in.strings())
	c.Cleared, _, c.Flags.From = splitOldSet(f.in.strings())
	codeList(f, &c.Parked, minParkedBytes, (*codec).parked)
	c.Sent = f.oldVersions()
	c.Handled = f.oldVersions()
	return c
}

// oldAmendments reads the versions that replace even newer ones, and the severities.
func (f *codec) oldAmendments(c *Commit) {
	c.isOld = true
	c.Overwrites = true
	c.Handled = f.oldVersions()
	codeList(f, &c.oldSeverities, len(alert.ID{})+1, func(f *codec, x *oldSeverity) {
		x.id = f.in.id()
		x.severity = f.in.oldSeverity()
	})
}

// oldMapChanges reads the beginning of a delta or a shard, which is empty in the present format.
// versionLists is 2 for a delta and 1 for a shard.
func (f *codec) oldMapChanges(forget alert.Millis, versionLists int) []Commit {
	c := Commit{Forget: forget, isOld: true}
	for range versionLists {
		c.Handled = append(c.Handled, f.oldVersions()...)
	}
	amended := Commit{Forget: minMillis}
	if len(f.in.unread) > 0 {
		f.oldAmendments(&amended)
	}
	return []Commit{c, amended}
}

func (f *codec) oldVersions() (list []ledger.Last) {
	var prev alert.Millis
	codeList(f, &list, minVersionBytes, func(f *codec, x *ledger.Last) {
		v := f.in.version(prev)
		prev = v.LastModified
		*x = lastOfOldVersion(v)
	})
	return list
}

// lastOfOldVersion decodes the two marks that a version could carry: a negative time for an attempt,
// and the state 1, which SCOM does not use, for a resend. A close that was to be sent again is a
// millisecond too early, so its row still supersedes it. It looks like a sent close, however, so a
// destination that is not sent every change does not get it a second time.
func lastOfOldVersion(v alert.Version) ledger.Last {
	last := ledger.Last{Version: v, Delivery: ledger.Sent}
	if v.State == 1 {
		last = last.InDoubt(v)
	}
	if v.LastModified < 0 && !last.IsClosed() {
		last.LastModified = -v.LastModified
		last.Delivery = ledger.Attempted
	}
	return last
}

// oldSnapshotVersions reads a snapshot's record of n versions.
func (r *reader) oldSnapshotVersions(n int, hasSeverities bool) (list []ledger.Last) {
	var prev alert.Millis
	for range n {
		v := r.version(prev)
		prev = v.LastModified
		last := lastOfOldVersion(v)
		if hasSeverities {
			last.Severity = r.oldSeverity()
		}
		list = append(list, last)
	}
	return list
}

// oldSeverity is the severity of a sent alert, which had a command of its own.
type oldSeverity struct {
	id       alert.ID
	severity alert.Severity
}

func (r *reader) oldSeverity() alert.Severity {
	severity := alert.Severity(r.byte())
	if severity > alert.Error {
		r.fail(errNumber)
		return alert.SeverityUnknown
	}
	return severity
}

func (d *deliveredMap) recordOldSeverities(list []oldSeverity) (changed bool) {
	for _, old := range list {
		changed = d.update(old.id, func(e ledger.Entry) ledger.Entry {
			if e.Last.Exists() {
				e.Last.Severity = old.severity
			}
			return e
		}) || changed
	}
	return changed
}

// splitOldSet separates the open alarms, the unconfirmed ones and the flags. A merge may have left
// several numbers for one flag, of which the highest counts.
func splitOldSet(set []string) (raised, unconfirmed []string, flags ledger.Flags) {
	for _, s := range set {
		if flag, ok := strings.CutPrefix(s, "flag:"); ok {
			next := parseOldFlag(flag)
			flags.SelectionChecksum = max(flags.SelectionChecksum, next.SelectionChecksum)
			flags = flags.Merge(next)
		} else if kind, ok := strings.CutPrefix(s, "?"); ok {
			unconfirmed = append(unconfirmed, kind)
		} else {
			raised = append(raised, s)
		}
	}
	return raised, unconfirmed, flags
}

func parseOldFlag(flag string) (f ledger.Flags) {
	name := strings.TrimRight(flag, "0123456789")
	number, _ := strconv.Atoi(flag[len(name):]) // zero for a flag without a number
	switch name {
	case "replay":
		f.Replay = true
	case "new-filter":
		f.NewFilter = true
	case "reconcile-fails":
		f.ReconcileFails = true
	case "vanished-":
		f.Vanished = number
	case "skipped-":
		f.Restored = true
		f.Skipped = number
	case "selection-":
		f.SelectionChecksum = number
	case "closes-since-":
		f.ClosesSince = time.Unix(int64(number), 0).UTC()
	case "unread-for-":
		f.Faults.Poll.Lasted = time.Duration(number) * time.Second
	case "away-for-", "posts-fail":
		f.Faults.Post.Lasted = time.Duration(max(number, 1)) * time.Second
	}
	if console, ok := strings.CutPrefix(flag, "console-"); ok {
		f.Consoles = []string{console}
	}
	if id, ok := strings.CutPrefix(flag, "shown-"); ok {
		f.KnownAlert, _ = alert.ParseID(id) // it stays unknown if it is damaged
	}
	return f
}
