package test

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
	"scomconnector/test/etcdrig"
)

// A new kind of leaderless state needs a test of its advice.
func TestEveryImpasseHasAStateWhoseAdviceIsFollowed(t *testing.T) {
	for _, kind := range cluster.Impasses() {
		onRaft := slices.ContainsFunc(leaderlessStates, func(s leaderless) bool { return s.impasse == kind && len(s.ways) > 0 })
		onEtcd := slices.ContainsFunc(etcdStates, func(s etcdState) bool { return s.impasse == kind })
		if !onRaft && !onEtcd {
			t.Errorf("%s has no row in leaderlessStates or etcdStates", kind)
		}
	}
}

// etcdOutage is a pair of real processes on a real etcd. The operator reads the page of n1.
type etcdOutage struct {
	*plant
	etcd   *etcdrig.Etcd
	n1, n2 *process
}

// etcdState is a leaderless state on an etcd, and an operator who follows its advice.
type etcdState struct {
	name    string
	impasse cluster.Impasse
	build   func(o etcdOutage) // no node runs yet
	says    string             // a regular expression for the whole first line; its groups are passed to do
	do      func(o etcdOutage, named []string)
}

var etcdStates = []etcdState{
	{"the etcd is down", cluster.ImpasseEtcdUnusable, func(o etcdOutage) { o.works(); o.etcd.Members[0].Kill() },
		`start etcd`, func(o etcdOutage, _ []string) { o.etcd.Members[0].Start() }},
	{"the etcd is down, and this node in maintenance", cluster.ImpasseEtcdUnusable, func(o etcdOutage) {
		o.works()
		o.command(o.n1, "maintenance", "enter", "n1", "--yes")
		o.etcd.Members[0].Kill()
	}, `start etcd`, func(o etcdOutage, _ []string) { o.etcd.Members[0].Start() }},
	{"the survivor is in maintenance", cluster.ImpasseMaintenance, func(o etcdOutage) {
		o.works()
		o.command(o.n1, "maintenance", "enter", "n1", "--yes")
		o.n2.kill()
	}, `have (\w+) leave maintenance`, func(o etcdOutage, named []string) { o.command(o.n1, "maintenance", "leave", named[1], "--yes") }},
	{"the etcd has lost its keys, and the leader is down", cluster.ImpassePassing, func(o etcdOutage) {
		o.works()
		o.command(o.n1, "maintenance", "enter", "n1", "--yes")
		o.command(o.n1, "maintenance", "leave", "n1", "--yes")
		o.etcd.Members[0].Kill()
		o.n2.kill()
		o.etcd.Members[0].Wipe()
		o.etcd.Members[0].Start()
	}, `nothing yet: leave the nodes running`, func(etcdOutage, []string) {}},
	{"the etcd is full", cluster.ImpasseEtcdFull, func(o etcdOutage) {
		o.works()
		o.etcd.Shell(`while head -c 1000000 /dev/zero | tr '\0' x | etcdctl put filler; do :; done`)
	}, "`(etcdctl compact .*?)`, then `(.*?)`, then `(.*?)`", func(o etcdOutage, named []string) {
		for _, command := range named[1:] {
			o.etcd.Shell(command)
		}
	}},
	{"the user may only read", cluster.ImpasseEtcdDenied, func(o etcdOutage) {
		o.etcd.Shell(`etcdctl user add root:root; etcdctl user grant-role root root; etcdctl user add node:right; etcdctl role add ROLE
			etcdctl role grant-permission ROLE --prefix=true readwrite /scomconnector/; etcdctl user grant-role node ROLE; etcdctl auth enable`)
		for _, pr := range o.procs {
			o.edit(filepath.Join(pr.dir, "node.json"), `"TTLSeconds"`, `"Prefix": "/scomconnector/", "User": "node", "Password": "plain:right", "TTLSeconds"`)
		}
		o.works()
		o.etcd.Shell(`etcdctl --user root:root role grant-permission ROLE --prefix=true read /scomconnector/`)
	}, "`(etcdctl role grant-permission .*?)`", func(o etcdOutage, named []string) { o.etcd.Shell(named[1] + " --user root:root") }},
	{"the data folder is of another cluster", cluster.ImpasseEtcdForeign, func(o etcdOutage) {
		o.loseAll()
		o.remove(filepath.Join(o.n2.dir, "data", "etcd.json"))
		o.n2.start()
		await(o.t, "n2 has begun another cluster", time.Minute, o.n2.leads)
		o.n1.start()
	}, `stop this node and delete (\S+),`, func(o etcdOutage, named []string) { o.n1.kill(); o.remove(named[1]); o.n1.start() }},
	{"the keys are gone", cluster.ImpasseEtcdEmpty, func(o etcdOutage) { o.loseAll(); o.n1.start(); o.n2.start() },
		`stop all nodes, delete (\S+) on each, and start them`, func(o etcdOutage, named []string) {
			for _, pr := range o.procs {
				pr.kill()
				o.remove(strings.Replace(named[1], o.n1.dir, pr.dir, 1))
			}
			o.n1.start()
			o.n2.start()
		}},
}

// The same as TestFollowingTheAdviceEndsWithALeader, on an etcd.
func TestFollowingTheAdviceOnAnEtcdEndsWithALeader(t *testing.T) {
	etcdrig.Need(t)
	t.Parallel()
	for _, state := range etcdStates {
		t.Run(state.name, func(t *testing.T) {
			long(t)
			e := etcdrig.Installed.Start(t, 1, "--quota-backend-bytes", "8000000")
			p := newPlant(t, etcdPair(e, 5))
			o := etcdOutage{p, e, p.procs[0], p.procs[1]}
			state.build(o)
			says := regexp.MustCompile(state.says)
			var v v1.Verdict
			defer func() { t.Logf("n1 said: %s (%s)", v.Sentence(), v.Impasse) }()
			await(t, "the page shows "+string(state.impasse), time.Minute, func() bool {
				s, err := o.n1.status()
				v = s.Verdict
				return err == nil && v.Impasse == string(state.impasse) && says.MatchString(v.Sentence())
			})
			state.do(o, says.FindStringSubmatch(v.Sentence()))
			await(t, "a node leads, and the page knows it", time.Minute, func() bool {
				s, err := o.n1.status()
				return err == nil && s.Verdict.Impasse == "" && s.Leader != ""
			})
			id := strings.ToLower(p.group.Raise(alertOf("after the outage")))
			await(t, "a new alert arrives", time.Minute, func() bool { _, ok := p.lam.Latest(id); return ok })
		})
	}
}

func (o etcdOutage) command(pr *process, args ...string) {
	o.t.Helper()
	if code, out := pr.tool(args...); code != 0 {
		o.t.Fatalf("%s: exit code %d\n%s", args, code, out)
	}
}

func (o etcdOutage) remove(path string) {
	o.t.Helper()
	if err := os.Remove(path); err != nil {
		o.t.Fatal(err)
	}
}

// loseAll ends both nodes of a working pair, and deletes its keys.
func (o etcdOutage) loseAll() {
	o.works()
	o.n1.kill()
	o.n2.kill()
	o.etcd.Ctl("del", "--prefix", "/")
}
