package etcdnode

import (
	"cmp"
	"fmt"
	"time"

	"scomconnector/cluster"
)

const (
	// lossNoticeAge is how long a loss of data is reported. It is long enough for the alarm about a
	// degraded node to fire.
	lossNoticeAge = time.Hour
	// lossRemedy tells the operator what to do after a loss of data.
	lossRemedy = "look in SCOM for alerts that were closed at a destination since the backup, and close them; " +
		"repeat any change of the settings or of maintenance made since"
)

// stateProgress is a position in the history of the state. It decreases if data is lost, but not if
// a node writes its replica back to an etcd with lower revisions. Unlike etcd's revision, it is not
// raised by other programs' keys, or by a restore that bumps the revision.
type stateProgress struct {
	Epoch    uint64 `json:"Epoch"`
	Revision int64  `json:"Revision"` // revision of the newest change of a part
}

func (p stateProgress) before(q stateProgress) bool {
	return cmp.Or(cmp.Compare(p.Epoch, q.Epoch), cmp.Compare(p.Revision, q.Revision)) < 0
}

func (k controlKeys) progress() stateProgress {
	return stateProgress{
		Epoch:    decodeValue[epochValue](k.epoch).Number,
		Revision: k.partRevision,
	}
}

// recordLoss records that a node that has just started found less in etcd than it had seen before.
// Such a node has no replica to write back.
func (f *follower) recordLoss(read, expected stateProgress) {
	f.log.Error("etcd was restored to an older state while this node did not run: waiting close requests may be lost",
		"do", lossRemedy,
		"epoch", read.Epoch, "revision", read.Revision, "seen_epoch", expected.Epoch, "seen", expected.Revision)
	f.identityFile.update(func(id *identity) {
		id.Progress = read
		id.Restored = time.Now().UTC()
	})
}

// describeLoss returns the report for a loss that was found at this time, or the zero value once
// the report has expired.
func describeLoss(found time.Time) cluster.DataLoss {
	if time.Since(found).Abs() >= lossNoticeAge { // the clock may have been set back
		return cluster.DataLoss{}
	}
	return cluster.DataLoss{
		Text: fmt.Sprintf(
			"etcd was restored to an older state (noticed at %s): close requests that were waiting may be lost",
			found.Format("15:04 UTC")),
		Remedy: lossRemedy,
	}
}

// repairNotice returns the notice about a recent loss that running nodes have repaired, or "".
func (f *follower) repairNotice() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.repairedAt) >= lossNoticeAge {
		return ""
	}
	return fmt.Sprintf("etcd was restored to an older state, or lost keys. At %s the running nodes wrote their copy back; "+
		"only close requests that none of them had seen may be lost.", f.repairedAt.UTC().Format("15:04 UTC"))
}
