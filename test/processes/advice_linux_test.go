package processes

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

// A new kind of leaderless state on an etcd needs a test of its advice. test/simulated checks the other kinds.
func TestEveryImpasseOfAnEtcdHasAStateWhoseAdviceIsFollowed(t *testing.T) {
	for _, kind := range rig.NoLeaderReasons() {
		if strings.HasPrefix(string(kind), "etcd-") && !slices.ContainsFunc(etcdStates, func(s etcdState) bool { return s.impasse == kind }) {
			t.Errorf("%s has no row in etcdStates", kind)
		}
	}
}

// etcdOutage is a pair of real processes on a real etcd. The operator reads the page of n1.
type etcdOutage struct {
	*rig.Testbed
	etcd   *etcdrig.Etcd
	n1, n2 *rig.Process
}

// etcdState is a leaderless state on an etcd, and an operator who follows its advice.
type etcdState struct {
	name    string
	impasse cluster.Impasse
	build   func(o etcdOutage) // no node runs yet
	remedy  alert.Cause        // whose action the page shows
	names   string             // a regular expression for the facts and commands in that action; its groups are passed to do
	do      func(o etcdOutage, named []string)
}

var etcdStates = []etcdState{
	{"the etcd is down", cluster.ImpasseEtcdUnusable, func(o etcdOutage) { o.StartWithFlow(); o.etcd.Members[0].Kill() },
		alert.CauseEtcdDown, "", func(o etcdOutage, _ []string) { o.etcd.Members[0].Start() }},
	{"the etcd is down, and this node in maintenance", cluster.ImpasseEtcdUnusable, func(o etcdOutage) {
		o.StartWithFlow()
		o.command(o.n1, "maintenance", "enter", "n1", "--yes")
		o.etcd.Members[0].Kill()
	}, alert.CauseEtcdDown, "", func(o etcdOutage, _ []string) { o.etcd.Members[0].Start() }},
	{"the survivor is in maintenance", cluster.ImpasseMaintenance, func(o etcdOutage) {
		o.StartWithFlow()
		o.command(o.n1, "maintenance", "enter", "n1", "--yes")
		o.n2.Kill()
	}, cluster.ImpasseMaintenance.Cause(), `\b(n\d)\b`, func(o etcdOutage, named []string) { o.command(o.n1, "maintenance", "leave", named[1], "--yes") }},
	{"the etcd has lost its keys, and the leader is down", cluster.ImpasseTransient, func(o etcdOutage) {
		o.StartWithFlow()
		o.command(o.n1, "maintenance", "enter", "n1", "--yes")
		o.command(o.n1, "maintenance", "leave", "n1", "--yes")
		o.etcd.Members[0].Kill()
		o.n2.Kill()
		o.etcd.Members[0].Wipe()
		o.etcd.Members[0].Start()
	}, cluster.ImpasseTransient.Cause(), `leave the nodes running`, func(etcdOutage, []string) {}},
	{"the etcd is full", cluster.ImpasseEtcdFull, func(o etcdOutage) {
		o.StartWithFlow()
		o.etcd.Shell(`while head -c 1000000 /dev/zero | tr '\0' x | etcdctl put filler; do :; done`)
	}, alert.CauseEtcdFull, "`(etcdctl compact .*?)`.*?`(.*?)`.*?`(.*?)`", func(o etcdOutage, named []string) {
		for _, command := range named[1:] {
			o.etcd.Shell(command)
		}
	}},
	{"the user may only read", cluster.ImpasseEtcdDenied, func(o etcdOutage) {
		o.etcd.Shell(`etcdctl user add root:root; etcdctl user grant-role root root; etcdctl user add node:right; etcdctl role add ROLE
			etcdctl role grant-permission ROLE --prefix=true readwrite /scomconnector/; etcdctl user grant-role node ROLE; etcdctl auth enable`)
		for _, pr := range o.Procs {
			o.EditFile(filepath.Join(pr.Dir, "node.json"), `"TTLSeconds"`, `"Prefix": "/scomconnector/", "User": "node", "Password": "plain:right", "TTLSeconds"`)
		}
		o.StartWithFlow()
		o.etcd.Shell(`etcdctl --user root:root role grant-permission ROLE --prefix=true read /scomconnector/`)
	}, alert.CauseEtcdPermission, "`(etcdctl role grant-permission .*?)`", func(o etcdOutage, named []string) { o.etcd.Shell(named[1] + " --user root:root") }},
	{"the data folder is of another cluster", cluster.ImpasseEtcdForeign, func(o etcdOutage) {
		o.loseAll()
		o.remove(filepath.Join(o.n2.Dir, "data", "etcd.json"))
		o.n2.Start()
		rig.Await(o.T, "n2 has begun another cluster", time.Minute, o.n2.IsLeader)
		o.n1.Start()
	}, alert.CauseEtcdOtherCluster, `(/\S+\.json)`, func(o etcdOutage, named []string) { o.n1.Kill(); o.remove(named[1]); o.n1.Start() }},
	{"the keys are gone", cluster.ImpasseEtcdEmpty, func(o etcdOutage) { o.loseAll(); o.n1.Start(); o.n2.Start() },
		cluster.ImpasseEtcdEmpty.Cause(), `(/\S+\.json)`, func(o etcdOutage, named []string) {
			for _, pr := range o.Procs {
				pr.Kill()
				o.remove(strings.Replace(named[1], o.n1.Dir, pr.Dir, 1))
			}
			o.n1.Start()
			o.n2.Start()
		}},
}

// The same as TestFollowingTheAdviceEndsWithALeader, on an etcd.
func TestFollowingTheAdviceOnAnEtcdEndsWithALeader_Slow(t *testing.T) {
	etcdrig.Require(t)
	t.Parallel()
	for _, state := range etcdStates {
		t.Run(state.name, func(t *testing.T) {
			rig.ParallelLong(t)
			e := etcdrig.Installed.Start(t, 1, "--quota-backend-bytes", "8000000")
			p := rig.NewTestbed(t, rig.EtcdPair(e, 5))
			o := etcdOutage{p, e, p.Procs[0], p.Procs[1]}
			state.build(o)
			names := regexp.MustCompile(state.names)
			var v v1.Verdict
			defer func() { t.Logf("n1 said: %s (%s)", v.Sentence(), v.Impasse) }()
			rig.Await(t, "the page shows "+string(state.impasse), time.Minute, func() bool {
				s, err := o.n1.Status()
				v = s.Verdict
				return err == nil && v.Impasse == string(state.impasse) && wordingtest.HasAction(v.Sentence(), state.remedy) && names.MatchString(v.Do)
			})
			state.do(o, names.FindStringSubmatch(v.Do))
			rig.Await(t, "a node leads, and the page knows it", time.Minute, func() bool {
				s, err := o.n1.Status()
				return err == nil && s.Verdict.Impasse == "" && s.Leader != ""
			})
			id := strings.ToLower(p.Group.Raise(rig.NewAlert("after the outage")))
			rig.Await(t, "a new alert arrives", time.Minute, func() bool { _, ok := p.Receiver.Latest(id); return ok })
		})
	}
}

func (o etcdOutage) command(pr *rig.Process, args ...string) {
	o.T.Helper()
	if code, out := runCommand(pr, args...); code != 0 {
		o.T.Fatalf("%s: exit code %d\n%s", args, code, out)
	}
}

func (o etcdOutage) remove(path string) {
	o.T.Helper()
	must(o.T, os.Remove(path))
}

// loseAll ends both nodes of a working pair, and deletes its keys.
func (o etcdOutage) loseAll() {
	o.StartWithFlow()
	o.n1.Kill()
	o.n2.Kill()
	o.etcd.Ctl("del", "--prefix", "/")
}
