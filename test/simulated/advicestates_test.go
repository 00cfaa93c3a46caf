package simulated

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/pki"
	"scomconnector/cluster/raftnode/claims"
	"scomconnector/cluster/state"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/memdisk"
	"scomconnector/test/rig"
)

// A new kind of leaderless state needs a test of its advice. test/processes checks the kinds that only an etcd has.
func TestEveryImpasseHasAStateWhoseAdviceIsFollowed(t *testing.T) {
	for _, kind := range rig.NoLeaderReasons() {
		onRaft := slices.ContainsFunc(leaderlessStates, func(s leaderless) bool { return s.impasse == kind && len(s.ways) > 0 })
		if !onRaft && !strings.HasPrefix(string(kind), "etcd-") {
			t.Errorf("%s has no row in leaderlessStates", kind)
		}
	}
}

// leaderlessStates are those of the raft backend; etcdStates in test/processes has the others.
var leaderlessStates = []leaderless{
	{"a pair has lost its leader", cluster.ImpasseLeaderLost, 2, "operator", "secondary",
		func(o *advised) { o.form(); o.crash("primary") }, either(startNodes, takeOver)},
	{"the survivor is in maintenance", cluster.ImpasseLeaderLost, 2, "availability", "primary",
		func(o *advised) { o.form(); o.enter("primary"); o.crash("secondary") }, either(startNodes, takeOver, takeOverOnBarred)},
	{"the last of three is in maintenance", cluster.ImpasseLeaderLost, 3, "", "primary",
		func(o *advised) { o.form(); o.enter("primary"); o.crash("witness"); o.crash("secondary") }, either(startNodes, takeOver)},
	{"the survivor has an unrelated alarm", cluster.ImpasseLeaderLost, 2, "operator", "secondary", func(o *advised) {
		o.start("primary")
		o.node = strings.Replace(o.node, "relaxed", "lan", 1)
		o.form()
		o.crash("primary")
	}, either(startNodes, takeOver)},
	{"the link of a pair is cut", cluster.ImpasseLeaderLost, 2, "operator", "secondary",
		func(o *advised) { o.form(); o.splitAtRest() }, either(reconnect)},
	{"a witness is added while the leader is down", cluster.ImpasseDataLost, 3, "", "secondary", func(o *advised) {
		o.members = o.members[:2]
		o.node += `"PairTakeover": "operator",`
		o.form()
		o.crash("primary")
		o.members = append(o.members, "witness")
		o.restartAll()
		o.start("witness")
	}, either(startNodes, takeOver)},
	{"the survivor is patient", cluster.ImpasseTakeoverDue, 2, "availability", "secondary",
		func(o *advised) { o.form(); o.crash("primary") }, either(waitForIt)},
	{"the survivor has restarted", cluster.ImpasseTakeoverDue, 2, "availability", "secondary",
		func(o *advised) { o.form(); o.crash("primary"); o.crash("secondary"); o.start("secondary") }, either(waitForIt)},
	{"the witness is alone", cluster.ImpasseNodesDown, 3, "", "witness",
		func(o *advised) { o.form(); o.crash("primary"); o.crash("secondary") }, either(startNodes)},
	{"only the witness could lead", cluster.ImpasseNodesDown, 3, "", "witness", func(o *advised) {
		o.form()
		o.crash("secondary")
		o.wipe("primary")
		o.awaitAdvice("the witness has the last copy", func(v v1.Verdict) bool { return v.Impasse == string(cluster.ImpasseDataLost) })
		o.broken["primary"].Store(true)
		_, _ = o.operator("witness").TakeOver(context.Background(), v1.TakeoverOrder{Force: true}) // it fails: nobody is left to hand over to
		o.crash("primary")
		o.broken["primary"].Store(false)
	}, either(startNodes)},
	{"a new Primary waits for the others", cluster.ImpasseNodesDown, 3, "", "primary", func(o *advised) { o.start("primary") }, either(startNodes)},
	{"a new Secondary waits for the Primary", cluster.ImpasseNodesDown, 2, "operator", "secondary", func(o *advised) { o.start("secondary") }, either(startNodes)},
	{"the leader came back empty", cluster.ImpasseDataLost, 2, "operator", "primary", func(o *advised) { o.form(); o.wipe("primary") }, either(takeOver)},
	{"one is empty and one is down", cluster.ImpasseDataLost, 3, "", "primary",
		func(o *advised) { o.form(); o.crash("secondary"); o.wipe("primary") }, either(startNodes, takeOver)},
	{"the witness and a node in maintenance are left", cluster.ImpasseMaintenance, 3, "", "witness",
		func(o *advised) { o.form(); o.enter("primary"); o.crash("secondary") }, either(leaveMaintenance)},
	{"the others are electing a leader", cluster.ImpasseTransient, 3, "", "secondary", func(o *advised) {
		o.form()
		o.net.SetRoundTrip(host("secondary"), host("witness"), 300*time.Millisecond) // so that the election is seen
		o.cut("primary", "secondary")
		o.cut("primary", "witness")
	}, either(waitForIt)},
	{"a follower reaches only the witness", cluster.ImpasseCutOff, 3, "", "secondary",
		func(o *advised) { o.form(); o.cut("primary", "secondary") }, either(reconnect)},
	{"the other node waits for the share", cluster.ImpasseNoElection, 2, "claim", "secondary",
		func(o *advised) { o.loseShare(); o.start("secondary") }, [][]remedy{{readOtherPage, mountShare}}},
	{"the files name other members", cluster.ImpasseMembersDiffer, 3, "", "primary", func(o *advised) {
		o.start("secondary")
		o.start("witness")
		o.members = o.members[:2]
		o.start("primary")
		o.members = append(o.members, "witness")
	}, either(sameMembers)},
	{"the other node has formed a cluster of its own", cluster.ImpasseTwoClusters, 2, "operator", "secondary", func(o *advised) {
		o.form()
		o.crash("primary")
		o.crash("secondary")
		o.disks["primary"] = memdisk.New()
		o.disks["primary"].AddBootstrapMark()
		o.start("primary")
		o.awaitAlone("primary")
		o.start("secondary")
	}, either(moveDataAway)},
	{"the new leader has no room for what this node has parked", cluster.ImpasseRejoining, 2, "operator", "primary", func(o *advised) {
		o.form()
		o.crash("secondary")
		o.awaitAlone("primary")
		o.park(1)
		o.crash("primary")
		o.start("secondary")
		o.pass(5 * time.Second)
		o.takeOver("secondary")
		o.park(state.MaxParked)
		o.start("primary")
	}, either(dropParked)},
	{"the certificates of three have expired", cluster.ImpasseCertificate, 3, "", "primary", (*advised).expire, either(renewCertificates)},
	{"the certificates of a pair have expired", cluster.ImpasseCertificate, 2, "availability", "secondary", (*advised).expire, either(renewCertificates)},
	{"the partner runs a release that is too old", cluster.ImpasseOldRelease, 2, "availability", "secondary", func(o *advised) {
		o.form()
		primary := cluster.Member{NodeID: "primary", ClusterAddress: host("primary") + ":8086"}
		greeting := clustertest.GreetingOf(o.t, o.net, primary)
		greeting.Leader = ""
		o.crash("primary")
		o.oldMember = clustertest.RunOldMember(o.t, o.net, primary, greeting)
		o.pass(5 * time.Minute)
		if o.leads("secondary") {
			o.t.Error("the secondary has taken over beside the old member")
		}
	}, either(upgradeOldMember)},
	{"a node was removed while it had a vote", cluster.ImpasseVoteNeeded, 2, "operator", "primary", func(o *advised) {
		o.form()
		o.crash("primary")
		o.crash("secondary")
		o.members = o.members[:1]
		o.start("primary")
		if got := o.status("primary").Verdict; got.Level != v1.Stopped {
			o.t.Errorf("right after the start: got %+v", got)
		}
	}, either(listAgain)},
	{"the share is gone", cluster.ImpasseClaimsUnreadable, 2, "claim", "primary", (*advised).loseShare, either(mountShare, takeOver)},
	{"another cluster uses the share", cluster.ImpasseClaimsForeign, 2, "claim", "primary", func(o *advised) {
		o.aloneAndDown()
		claim, err := json.Marshal(claims.Claim{ClusterID: "another", NodeID: "theirs"})
		o.must(err)
		o.must(os.WriteFile(filepath.Join(o.share, "claim-3"), claim, 0o600))
		o.start("primary")
	}, either(ownShare)},
	{"an older copy of the folder that has the claim", cluster.ImpasseClaimOutdated, 2, "claim", "primary", func(o *advised) {
		o.aloneAndDown()
		older := o.disks["primary"].Clone()
		o.rejoined()
		o.crash("secondary")
		o.awaitAlone("primary")
		o.crash("primary")
		o.spared, o.disks["primary"] = o.disks["primary"], older
		o.start("primary")
	}, [][]remedy{{putFolderBack}, {takeOver}, {startNodes, takeOverOnNewest}}},
	{"the other node has the claim", cluster.ImpasseClaimLost, 2, "claim", "primary", func(o *advised) {
		o.aloneAndDown()
		o.start("secondary")
		o.pass(5 * time.Second)
		o.takeOver("secondary")
		o.crash("secondary")
		o.start("primary")
	}, either(startNodes, takeOver)},
}

// form starts the nodes that do not run, and waits until the new cluster delivers.
func (o *advised) form() {
	o.startRest()
	o.formed()
	o.pass(2 * time.Second) // until each follower knows that it votes
}

func (o *advised) startRest() {
	for _, id := range o.members {
		if o.running[id] == nil {
			o.start(id)
		}
	}
}

// rejoined starts the nodes that do not run, and waits until all vote.
func (o *advised) rejoined() {
	o.startRest()
	o.awaitVoters()
	o.pass(2 * time.Second)
}

// splitAtRest has both nodes of a pair restart behind a cut link, so that neither leads.
func (o *advised) splitAtRest() {
	disks := []*memdisk.Disk{o.disks["primary"].Clone(), o.disks["secondary"].Clone()}
	o.crash("primary")
	o.crash("secondary")
	o.disks["primary"], o.disks["secondary"] = disks[0], disks[1]
	o.cut("primary", "secondary")
	o.startRest()
}

func (o *advised) enter(id string) {
	_, err := o.maintain(id, id, "enter", true)
	o.must(err)
	o.pass(2 * time.Second)
}

// wipe has a node crash and come back without its data.
func (o *advised) wipe(id string) {
	o.crash(id)
	o.disks[id] = memdisk.New()
	o.start(id)
}

// awaitAlone waits until the node leads as the only voter.
func (o *advised) awaitAlone(id string) {
	o.t.Helper()
	o.await(id+" leads alone", time.Minute, func() bool {
		return o.leads(id) && !slices.ContainsFunc(o.status(id).Members, func(m v1.Member) bool { return m.Node != id && m.Voter })
	})
}

// aloneAndDown has the Primary of a pair go on alone, and then crash too.
func (o *advised) aloneAndDown() {
	o.form()
	o.crash("secondary")
	o.awaitAlone("primary")
	o.pass(5 * time.Second)
	o.crash("primary")
}

func (o *advised) loseShare() {
	o.aloneAndDown()
	o.must(os.Rename(o.share, o.share+".away"))
	o.start("primary")
}

// park has the leader park n close requests: SCOM does not close the alert of a monitor that is still unhealthy.
func (o *advised) park(n int) {
	unhealthy := rig.NewAlert("Disk")
	unhealthy.IsMonitorAlert, unhealthy.Unhealthy = true, true
	leader := o.leader()
	for _, id := range o.group.RaiseAll(slices.Repeat([]scomtest.Alert{unhealthy}, n)) {
		o.must(o.ask(leader, id, "").err)
	}
	for end := time.Now().Add(10 * time.Minute); o.status(leader).Refused.Count < n; o.pass(5 * time.Second) {
		if time.Now().After(end) {
			o.t.Fatalf("%d of %d close requests are parked", o.status(leader).Refused.Count, n)
		}
	}
}

// expire forms a cluster, and restarts it with expired certificates.
func (o *advised) expire() {
	var err error
	then := time.Now().AddDate(-3, 0, 0)
	o.ca, err = pki.NewAuthority(then)
	o.must(err)
	o.home = o.t.TempDir()
	o.node += `"ClusterTls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key", "CaFile": "cluster-ca.crt"},`
	o.issue(time.Now())
	o.form()
	for _, id := range o.members {
		o.crash(id)
	}
	o.issue(then)
	o.startRest()
}

// issue gives each node a certificate that is valid for two years from then.
func (o *advised) issue(then time.Time) {
	for _, id := range o.members {
		issued, err := o.ca.Issue(id, host(id), then)
		o.must(err)
		for _, f := range issued.Files {
			rig.WriteSecret(o.t, o.folder(id), f.Name, string(f.Text))
		}
	}
}
