package processes

import (
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings/compat"
	"scomconnector/test/rig"
)

// sixthRelease knows mutes, but neither their object nor their choice for the end.
const sixthRelease = rig.LastRelease

// A plain mute lasts through the upgrade and the way back. An extended mute is refused until all
// members are upgraded, and then prevents going back until it is removed and forgotten.
func TestAnExtendedMuteBetweenARollingUpgradeAndTheWayBack(t *testing.T) {
	onRaftAndEtcd(t, func(t *testing.T, o rig.TestbedOptions) {
		older := rig.ReleasedProgram(t, sixthRelease)
		newer, err := rig.Program()
		if err != nil {
			t.Fatal(err)
		}
		pager := rig.NewPager(t)
		o.ClusterSettings += `"Failback": "manual", "Destinations": [` + pager.Entry + "],"
		p := rig.NewTestbed(t, o)
		for _, pr := range p.Procs {
			pr.Executable = older
		}
		s := &pagedSite{Testbed: p, pager: pager}
		s.begin()

		primary, secondary := p.Procs[0], p.Procs[1]
		for _, pr := range p.Procs[1:] {
			replaceProgram(p, pr.ID, newer)
			p.AwaitFollower(pr, primary)
		}
		s.extendedMutesAreRefused(primary, primary)
		s.extendedMutesAreRefused(secondary, primary) // which leads
		plain := s.muteWeb01(secondary, "8h")
		muted := s.raiseOnWeb01("stays muted")

		if err := primary.Stop(); err != nil {
			t.Error(err)
		}
		next := p.AwaitNewLeader(primary)
		s.extendedMutesAreRefused(secondary, primary) // which is down
		primary.Executable = newer
		primary.Start()
		p.AwaitFollower(primary, next)
		// Until the leader has heard from the restarted node, upgrade-check rightly says to wait.
		rig.Await(t, "upgrade-check allows going back with a plain mute", time.Minute, func() bool {
			code, found := obstacles(p, secondary, sixthRelease)
			if len(found) > 0 && !found[compat.CauseUnknown] {
				t.Fatalf("with a plain mute: the obstacles are %v", found)
			}
			return code == 0
		})

		s.extendedMutePreventsGoingBackUntilForgotten(primary, secondary)
		rollBy(p, older, newer, "--to", sixthRelease)
		leader := p.AwaitAssembled()
		s.awaitPage(p.Group.Raise(rig.NewAlert("marker")))
		mutes, err := client.New(leader.URL, "").Mutes(t.Context())
		if err != nil || len(mutes) != 1 || mutes[0].ID != plain.ID {
			t.Errorf("got the mutes %+v and the error %v, want only %s", mutes, err, plain.ID)
		}
		if times := pager.Triggers()[muted]; len(times) > 0 {
			t.Errorf("the muted alert paged at %v", times)
		}
	})
}

// extendedMutesAreRefused tries the command with its preview, and with --json without one.
func (s *pagedSite) extendedMutesAreRefused(asked, older *rig.Process) {
	s.T.Helper()
	for _, flags := range [][]string{
		{"--object", "Sales"}, {"--object", "Sales", "--json"}, {"--at-end", "monitors"}, {"--at-end", "monitors", "--json"},
	} {
		code, out := rig.RunProgram(s.T, nil, slices.Concat(muteWeb01, flags, []string{"--for", "8h", "--url", asked.URL})...)
		namesOlder := strings.Contains(out, older.ID+" runs") || strings.Contains(out, older.ID+", runs")
		if code != 1 || !namesOlder || !strings.Contains(out, sixthRelease) {
			s.T.Errorf("mute %v at %s: exit code %d, want a refusal that names %s and its release\n%s", flags, asked.ID, code, older.ID, out)
		}
	}
}

func (s *pagedSite) extendedMutePreventsGoingBackUntilForgotten(primary, secondary *rig.Process) {
	t := s.T
	order := v1.MuteOrder{MuteSelection: v1.MuteSelection{Object: "Sales"}, AtEnd: v1.AtEndMonitors, Seconds: 8 * 3600}
	mute, err := client.New(primary.URL, "").Mute(t.Context(), order)
	if err != nil || mute.Object != order.Object || mute.AtEnd != order.AtEnd {
		t.Fatalf("got %+v, %v; want what %+v orders", mute, err, order)
	}

	mustRun(s.Testbed, "compact", "--url", primary.URL)
	for _, pr := range s.Procs {
		code, out := rig.RunProgram(t, nil, "upgrade-check", "--to", "0.6.0", "--url", pr.URL)
		if code != 1 || strings.Count(out, " lasts until ") != 1 || !strings.Contains(out, "mute "+mute.ID) {
			t.Errorf("upgrade-check at %s: exit code %d, want only mute %s named\n%s", pr.ID, code, mute.ID, out)
		}
	}

	mustRun(s.Testbed, "mute", "remove", mute.ID, "--yes", "--url", secondary.URL)
	if _, found := obstacles(s.Testbed, secondary, sixthRelease); !found[compat.CauseState] {
		t.Errorf("before compact the obstacles are %v, want the state", found)
	}
	mustRun(s.Testbed, "compact", "--url", primary.URL)
	rig.Await(t, "upgrade-check allows going back", time.Minute, func() bool {
		code, _ := obstacles(s.Testbed, secondary, sixthRelease)
		return code == 0
	})
}
