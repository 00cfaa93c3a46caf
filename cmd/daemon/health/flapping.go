package health

import (
	"fmt"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

const (
	// minFlapChanges unplanned changes of leader within flapWindow count as flapping. A crash, a
	// reboot or a repaired link causes fewer.
	minFlapChanges = 5
	flapWindow     = 10 * time.Minute
	// flapEndDelay is how long after the last change the finding ends. It is short, so that an
	// operator soon sees the effect of a repair.
	flapEndDelay = 4 * time.Minute
)

// flapFindings reports that the leader keeps changing. Planned handovers and a single node do not
// count. Every node shows and logs the finding, because no leader may last long enough to do so.
func flapFindings(v cluster.View, node *settings.Node) []finding {
	count := 0
	newest := time.Time{}
	for _, c := range v.State.LeaderChanges() {
		cause := cluster.Cause(c.Cause)
		isUnplanned := cause == cluster.CauseLeaderLost || cause == cluster.CauseReelected || cause == cluster.CauseTakeover
		if time.Since(c.At) < flapWindow && isUnplanned {
			count++
			newest = later(newest, c.At)
		}
	}
	if count < minFlapChanges || time.Since(newest) >= flapEndDelay || len(v.Members) < 2 {
		return nil
	}

	cause := alert.CauseFlapping
	switch {
	case node.Coordination == "etcd":
		cause = alert.CauseFlappingEtcd
	case node.Timing == "relaxed":
		cause = alert.CauseFlappingRelaxed
	}
	facts := wording.Facts{Count: count, Duration: fmt.Sprintf("%d minutes", flapWindow/time.Minute), Detail: node.Timing}
	return []finding{degradedFinding(Key{Area: AreaNode, Cause: cause}, facts)}
}
