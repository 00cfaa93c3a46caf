package processes

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/rig"
)

// The last release has a pager without Changes and RemindMinutes. Only the alert that upgrade-check
// has announced may page at the upgrade, and later only the rule that fails again.
func TestAnUpgradePagesForNoFaultThatIsOver(t *testing.T) {
	rig.ParallelLong(t)
	const stateResolved, stateAwaitingEvidence = 254, 247
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings})
	pager, node := rig.NewPager(t), p.Procs[0]
	node.Executable = rig.ReleasedProgram(t, rig.LastRelease)
	applyWith(p, p.StartWithFlow(), `"Destinations": [`+pager.Entry+"],")
	isPager := func(p v1.Pipeline) bool { return p.Name == "alerts/pagerduty" }
	rig.Await(t, "the pager has had its first read", time.Minute, func() bool {
		s, err := node.Status()
		return err == nil && slices.ContainsFunc(s.Pipelines, isPager) && !slices.ContainsFunc(s.Pipelines, unfinished)
	})
	raise := func(name string) (id string) { return p.Group.Raise(rig.NewAlert(name)) }
	// A later alert's page proves only that the earlier changes were read. It can overtake them at the
	// rate limit, and the next change of such an alert would then replace the waiting one.
	awaitDelivery := func(what string) {
		later := raise("after " + what)
		rig.Await(t, "the pager has "+what, time.Minute, func() bool {
			pagedAt := pager.Triggers()[later]
			s, err := node.Status()
			return err == nil && len(pagedAt) > 0 && slices.ContainsFunc(s.Pipelines, func(p v1.Pipeline) bool {
				return isPager(p) && p.LastPoll.After(pagedAt[0]) && !unfinished(p)
			})
		})
	}

	acknowledged := rig.NewAlert("acknowledged by a script")
	acknowledged.ResolutionState = stateAcknowledged
	withheld := p.Group.Raise(acknowledged)
	repeated, awaited, resolved := raise("repeated"), raise("awaited"), raise("resolved")
	unhealthy := rig.NewAlert("acknowledged after its page")
	unhealthy.IsMonitorAlert = true
	monitor := p.Group.Raise(unhealthy)
	awaitDelivery("the new alerts")
	p.Group.SetState(monitor, stateAcknowledged, "script")
	p.Group.SetState(awaited, stateAwaitingEvidence, "script")
	p.Group.SetState(resolved, stateResolved, "script")
	awaitDelivery("the changes of state")
	for _, id := range []string{repeated, awaited, resolved} {
		p.Group.Repeat(id)
	}
	awaitDelivery("the repeats")

	code, out := runCommand(node, "upgrade-check")
	for _, want := range []string{"Acknowledged alerts will page at pagerduty. That is 1 open alert now", "Reminders begin at pagerduty",
		"Reminders will follow at pagerduty for 1 open alert of monitors"} {
		if code != 0 || !strings.Contains(out, want) {
			t.Errorf("got the exit code %d, want 0 and %q:\n%s", code, want, out)
		}
	}

	if err := node.Stop(); err != nil {
		t.Fatal(err)
	}
	node.Executable = ""
	node.Start()
	rig.Await(t, "the Acknowledged alert pages", time.Minute, func() bool { return len(pager.Triggers()[withheld]) > 0 })
	awaitDelivery("the upgrade")
	for _, id := range []string{repeated, awaited, resolved} {
		if got := len(pager.Triggers()[id]); got != 1 {
			t.Errorf("alert %s has paged %d times, want once", id, got)
		}
	}

	p.Group.Repeat(resolved)
	rig.Await(t, "the Resolved alert's new failure pages", time.Minute, func() bool {
		return slices.Equal(pager.Statuses()[resolved], []string{"resolved", "triggered"})
	})
}
