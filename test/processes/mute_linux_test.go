package processes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

// onRaftAndEtcd runs a long test with three nodes, and with a pair on an etcd.
func onRaftAndEtcd(t *testing.T, test func(*testing.T, rig.TestbedOptions)) {
	t.Parallel()
	t.Run("raft", func(t *testing.T) {
		rig.ParallelLong(t)
		test(t, rig.ThreeNodesRelaxed)
	})
	t.Run("etcd", func(t *testing.T) {
		rig.ParallelLong(t)
		test(t, rig.EtcdPair(etcdrig.Installed.Start(t, 1), 5))
	})
}

func TestAnAlertPagesOnceIfTheLeaderIsKilledJustBeforeItsMuteEnds_Slow(t *testing.T) {
	onRaftAndEtcd(t, func(t *testing.T, o rig.TestbedOptions) {
		pager, chat, ln := rig.NewPager(t), publishertest.NewSlack(), rig.Listen(t)
		chat.Serve(ln)
		t.Cleanup(chat.Close)
		o.ClusterSettings += fmt.Sprintf(`"Destinations": [%[1]s, {"Name": "chat", "Type": "slack", "Url": "http://%[2]s", "UrlSecret": "plain:http://%[2]s%[3]s",
			"Filter": "severity == 'Error'"}],`, pager.Entry, ln.Addr(), publishertest.SlackPath)
		s := &pagedSite{Testbed: rig.NewTestbed(t, o), pager: pager}
		s.begin()
		told := func(name string) int {
			return len(slices.DeleteFunc(chat.Messages(), func(m publishertest.Message) bool { return !strings.Contains(m.Text, name) }))
		}
		// Both destinations have passed all earlier changes once they have a later alert.
		passed := func(name string) {
			s.awaitPage(s.Group.Raise(rig.NewAlert(name)))
			rig.Await(t, "the chat has "+name, time.Minute, func() bool { return told(name) > 0 })
		}

		leader := s.AwaitAssembled()
		mute := s.muteWeb01(s.Procs[1], "30s")
		open, gone := s.raiseOnWeb01("stays open"), s.raiseOnWeb01("came and went")
		passed("first marker")
		s.Group.SetState(gone, scomtest.Closed, "System")
		passed("second marker")
		if !time.Now().Before(mute.Until) {
			t.Fatal("the mute has ended already: this tests nothing")
		}
		<-time.After(time.Until(mute.Until) - time.Second)
		leader.Kill()

		s.awaitPage(open)
		rig.Await(t, "the chat has the open alert", time.Minute, func() bool { return told("stays open") > 0 })
		next := s.AwaitNewLeader(leader)
		leader.Start()
		s.AwaitFollower(leader, next)
		passed("third marker")
		triggers := pager.Triggers()
		if len(triggers[open]) != 1 || triggers[open][0].Before(mute.Until) {
			t.Errorf("the open alert paged at %v, want once after %v", triggers[open], mute.Until)
		}
		if len(triggers[gone]) > 0 || told("came and went") > 0 || told("stays open") != 1 {
			t.Errorf("the closed alert paged at %v, and the chat has %+v; want only the open alert, once", triggers[gone], chat.Messages())
		}
	})
}

var muteWeb01 = []string{"mute", "--host", "web01", "--yes"}

// muteWeb01 adds the site's only mute.
func (s *pagedSite) muteWeb01(asked *rig.Process, length string) v1.Mute {
	s.T.Helper()
	s.RunCommand(slices.Concat(muteWeb01, []string{"--for", length, "--url", asked.URL})...)
	mutes, err := client.New(asked.URL, "").Mutes(s.T.Context())
	if err != nil || len(mutes) != 1 {
		s.T.Fatalf("got the mutes %+v and the error %v, want one", mutes, err)
	}
	return mutes[0]
}

// raiseOnWeb01 returns the id as the pager has it.
func (s *pagedSite) raiseOnWeb01(name string) string {
	a := rig.NewAlert(name)
	a.PrincipalName = "web01.contoso.com"
	return strings.ToLower(s.Group.Raise(a))
}
