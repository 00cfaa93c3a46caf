package health

import (
	"fmt"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
)

const (
	// flapTimes unplanned changes of leader within flapWithin are more than a crash, a reboot or a repaired link causes.
	flapTimes  = 5
	flapWithin = 10 * time.Minute
	// flapOver is how long without another one ends the finding, so that whoever has removed the cause soon sees that.
	flapOver = 4 * time.Minute
	// flappingCause is that of the finding about them.
	flappingCause = "flapping"
)

// Flapping says that the leader keeps changing, and in a clause which setting to change; empty: it does not. Planned handovers do
// not count, nor do the restarts of a single node.
func Flapping(v cluster.View, node *settings.Node) (what, do string) {
	times, newest := 0, time.Time{}
	for _, c := range v.State.Changes() {
		cause := cluster.Cause(c.Cause)
		if time.Since(c.At) < flapWithin && (cause == cluster.CauseLost || cause == cluster.CauseElected || cause == cluster.CauseTakeover) {
			times, newest = times+1, later(newest, c.At)
		}
	}
	if times < flapTimes || time.Since(newest) >= flapOver || len(v.Members) < 2 {
		return "", ""
	}
	const causes = "look for too little CPU time, a slow disk, lost packets or a node that keeps crashing"
	switch {
	case node.Coordination == "etcd":
		do = fmt.Sprintf("raise Etcd.TTLSeconds in every node.json and restart one node at a time; %s, on the etcd's machines too", causes)
	case node.Timing == "relaxed":
		do = "Timing is relaxed already, the most patient one: " + causes
	default:
		do = fmt.Sprintf(`Timing is %s: set it to "relaxed" in every node.json and restart one node at a time, the leader last; if that does not help, %s`,
			node.Timing, causes)
	}
	return fmt.Sprintf("The leader keeps changing: %d times within %d minutes, without a planned handover", times, int(flapWithin/time.Minute)), do
}

// flapFindings are on every node's page and in its log, since no leader may last long enough to report it.
func flapFindings(in judged) []finding {
	what, do := Flapping(in.View, in.Node)
	if what == "" {
		return nil
	}
	return []finding{{level: v1.Degraded, cause: flappingCause, area: areaNode, text: ended(what), do: do, over: "The leader no longer keeps changing"}}
}
