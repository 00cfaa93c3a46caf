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
	rig.Await(t, "the pager has had its first read", time.Minute, func() bool {
		s, err := node.Status()
		isPager := func(p v1.Pipeline) bool { return p.Name == "alerts/pagerduty" }
		return err == nil && slices.ContainsFunc(s.Pipelines, isPager) && !slices.ContainsFunc(s.Pipelines, unfinished)
	})
	page := func(name string) (id string) {
		id = p.Group.Raise(rig.NewAlert(name))
		rig.Await(t, name+" pages", time.Minute, func() bool { return len(pager.Triggers()[id]) > 0 })
		return id
	}

	acknowledged := rig.NewAlert("acknowledged by a script")
	acknowledged.ResolutionState = stateAcknowledged
	withheld := p.Group.Raise(acknowledged)
	repeated, awaited, resolved := page("repeated"), page("awaited"), page("resolved")
	unhealthy := rig.NewAlert("acknowledged after its page")
	unhealthy.IsMonitorAlert = true
	monitor := p.Group.Raise(unhealthy)
	page("after the monitor's alert")
	p.Group.SetState(monitor, stateAcknowledged, "script")
	p.Group.SetState(awaited, stateAwaitingEvidence, "script")
	p.Group.SetState(resolved, stateResolved, "script")
	page("after the changes of state")
	for _, id := range []string{repeated, awaited, resolved} {
		p.Group.Repeat(id)
	}
	page("after the repeats")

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
	page("after the upgrade")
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
