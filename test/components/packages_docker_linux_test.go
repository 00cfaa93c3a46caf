package components

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/test/rig"
)

// leaderless is the longest time without a leader until stop is called.
func (s *fleet) leaderless() (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	longest := make(chan time.Duration, 1)
	go func() {
		var most time.Duration
		last := time.Now()
		for ctx.Err() == nil {
			if s.leader() != "" {
				most, last = max(most, time.Since(last)), time.Now()
			}
		}
		longest <- most
	}()
	return func() time.Duration { cancel(); return <-longest }
}

// upgraded installs a package on one machine after the other, the leader last, as the manual says.
func (s *fleet) upgraded(version string) {
	s.t.Helper()
	packed(s.t, version, "deb") // before the clock starts
	leader := s.awaitVoters(len(s.nodes))
	others := slices.DeleteFunc(slices.Clone(s.nodes), func(node string) bool { return node == leader })
	without := s.leaderless()
	for _, node := range append(others, leader) {
		if said := s.installPackage(node, version); !strings.Contains(said, "Restarting scomconnector") {
			s.t.Errorf("%s: the package says\n%s", node, said)
		}
	}
	rig.Await(s.t, "somebody leads", time.Minute, func() bool { return s.leader() != "" })
	longest := without()
	s.awaitDelivery()
	rig.CheckDuration(s.t, "the longest time without a leader", longest, 2*time.Second)
}

// From three fresh Debians to a pair with a witness that delivers, by copies of the folders that init writes. Then packages replace the
// last release's program while alerts flow.
func TestAPairWithAWitnessFromPackages_Slow(t *testing.T) {
	needDocker(t)
	rig.ParallelLong(t)
	s := newFleet(t, "scomc1", "scomc2", "scomw")
	for _, node := range s.nodes {
		s.installPackage(node, olderPackage)
		s.on(node, "! systemctl is-active scomconnector && ! systemctl start scomconnector", "") // no settings yet
	}
	s.on("scomc1", fmt.Sprintf(`scomconnector init --primary scomc1 --secondary scomc2 --witness scomw \
		--scom %s --scom-user 'CONTOSO\svc-moogsoft' --lam %s --out nodes%s
		(umask 077; tee nodes/primary/scom-password > nodes/secondary/scom-password)`, s.scomURL, s.lamURL, s.accessFlags()), "simulated\n")
	for i, folder := range []string{"primary", "secondary", "witness"} {
		s.carry("scomc1", "nodes/"+folder, s.nodes[i])
		s.on(s.nodes[i], "mv -T "+folder+" /etc/scomconnector && systemctl start scomconnector", "")
	}
	s.startFlow()
	rig.Await(t, "the Primary leads", time.Minute, func() bool { return s.leader() == "scomc1" })
	s.awaitDelivery()
	s.upgraded(newerPackage)
	s.awaitNoneLost()
}
