package simulated

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/test/memdisk"
)

// remedy is one thing that an advice says, and an operator who does it. Nodes and addresses come from the words on the page.
type remedy struct {
	name string
	says string // a regular expression; its groups are passed to do
	do   func(o *advised, named []string)
}

// advised is a world in which an operator reads the page of one node.
type advised struct {
	*world
	page   string        // that node
	share  string        // ClaimDir
	spared *memdisk.Disk // a data folder that was replaced by an older copy
}

var (
	waitForIt  = remedy{"wait", `^nothing yet`, func(*advised, []string) {}}
	startNodes = remedy{"start", `start ((?:primary|secondary|witness)(?: and \w+)*)`, func(o *advised, named []string) {
		for id := range strings.SplitSeq(named[1], " and ") {
			o.start(id)
		}
	}}
	reconnect = remedy{"reconnect", `restore the connection|reach each other's ClusterAddress`, func(o *advised, _ []string) {
		o.heal("primary", "secondary")
	}}
	takeOver         = remedy{"take over", `take over [^;]*?(http://\S+)/maintenance`, func(o *advised, named []string) { o.takeOver(o.nodeAt(named[1])) }}
	takeOverOnNewest = remedy{"take over on the newest", `whose data is the newest: (http://\S+)/maintenance`, takeOver.do}
	leaveMaintenance = remedy{"leave maintenance", `have (\w+) leave maintenance at (http://\S+)/maintenance`, func(o *advised, named []string) {
		if _, err := o.maintain(o.nodeAt(named[2]), named[1], "leave", false); err != nil {
			o.t.Fatalf("leave maintenance: %v", err)
		}
	}}
	sameMembers  = remedy{"same Members", `same Members into every node.json, and restart`, func(o *advised, _ []string) { o.restartAll() }}
	moveDataAway = remedy{"move data away", `move its data folder away, and start it again`, func(o *advised, _ []string) {
		o.stop(o.page)
		o.disks[o.page] = memdisk.New()
		o.start(o.page)
	}}
	mountShare = remedy{"mount the share", `make the share of ClaimDir answer`, func(o *advised, _ []string) { o.must(os.Rename(o.share+".away", o.share)) }}
	ownShare   = remedy{"another share", `a folder of its own as ClaimDir in every node.json, and restart`, func(o *advised, _ []string) {
		o.node = strings.ReplaceAll(o.node, fmt.Sprintf("%q", o.share), fmt.Sprintf("%q", o.t.TempDir()))
		o.restartAll()
	}}
	putFolderBack = remedy{"put the folder back", `put the newer folder back`, func(o *advised, _ []string) {
		o.stop(o.page)
		o.disks[o.page] = o.spared
		o.start(o.page)
	}}
	dropParked = remedy{"drop parked entries", `drop parked entries on the page of the node that leads`, func(o *advised, _ []string) {
		leader := o.operator(o.leader())
		all, err := leader.ParkedRequests(context.Background())
		o.must(err)
		o.must(leader.RemoveRequest(context.Background(), all[0].ID))
	}}
	// readOtherPage goes on with the advice of the Primary.
	readOtherPage = remedy{"read the other page", `look at their pages`, func(o *advised, _ []string) { o.page = "primary" }}
)

// leaderless is a state, and the ways out of it that its advice offers. A way has several remedies where one advice leads to the next.
type leaderless struct {
	name     string
	impasse  cluster.Impasse
	nodes    int
	takeover string // PairTakeover
	page     string
	build    func(o *advised) // no node runs yet
	ways     [][]remedy
}

func either(all ...remedy) (ways [][]remedy) {
	for _, s := range all {
		ways = append(ways, []remedy{s})
	}
	return ways
}

// Whatever the page of a node without a leader advises, an operator who does it gets a leader that delivers.
func TestFollowingTheAdviceEndsWithALeader(t *testing.T) {
	t.Parallel()
	for _, state := range leaderlessStates {
		for _, way := range state.ways {
			t.Run(state.name+"/"+way[0].name, func(t *testing.T) {
				t.Parallel()
				share := filepath.Join(t.TempDir(), "share")
				s := site{nodes: state.nodes, settings: quick, node: `"Timing": "relaxed",`}
				if state.takeover != "" {
					s.node += fmt.Sprintf(`"PairTakeover": %q,`, state.takeover)
				}
				if state.takeover == "claim" {
					s.node += fmt.Sprintf(`"ClaimDir": %q,`, share)
				}
				synctest.Test(t, func(t *testing.T) {
					o := &advised{world: newWorld(t, s), page: state.page, share: share}
					defer o.close()
					o.must(os.Mkdir(share, 0o700))
					state.build(o)
					o.awaitAdvice("the page shows "+string(state.impasse), func(v v1.Verdict) bool { return v.Impasse == string(state.impasse) })
					o.follow(way)
				})
			})
		}
	}
}

func (o *advised) follow(way []remedy) {
	for _, s := range way {
		says := regexp.MustCompile(s.says)
		v := o.awaitAdvice("the page advises to "+s.name, func(v v1.Verdict) bool { return v.Impasse != "" && says.MatchString(v.Do) })
		o.t.Logf("%s says: %s", o.page, v.Sentence())
		s.do(o, says.FindStringSubmatch(v.Do))
	}
	o.awaitAdvice("a node leads, and the page knows it", func(v1.Verdict) bool {
		s := o.status(o.page)
		return s.Verdict.Impasse == "" && s.Leader != "" && o.leads(s.Leader)
	})
	id := strings.ToLower(o.raise(1)[0])
	o.await("a new alert arrives", time.Minute, func() bool { _, ok := o.lams[0].Latest(id); return ok })
}

func (o *advised) awaitAdvice(what string, is func(v1.Verdict) bool) v1.Verdict {
	o.t.Helper()
	for end := time.Now().Add(90 * time.Second); ; o.pass(250 * time.Millisecond) {
		v := o.status(o.page).Verdict
		if is(v) {
			return v
		}
		if time.Now().After(end) {
			o.t.Fatalf("not in time: %s; %s says %+v", what, o.page, v)
		}
	}
}

// takeOver uses force only if the node asks for it.
func (o *advised) takeOver(id string) {
	o.t.Helper()
	_, err := o.operator(id).TakeOver(context.Background(), v1.TakeoverOrder{})
	if e, ok := errors.AsType[*client.Error](err); ok && strings.Contains(e.Message, "force") {
		_, err = o.operator(id).TakeOver(context.Background(), v1.TakeoverOrder{Force: true})
	}
	o.must(err)
}

func (o *advised) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *advised) nodeAt(url string) string {
	i := slices.IndexFunc(o.members, func(id string) bool { return url == "http://"+host(id)+":8085" })
	if i < 0 {
		o.t.Fatalf("no node is at %s", url)
	}
	return o.members[i]
}

// restartAll restarts the nodes that run, with the node.json of the world as it is now.
func (o *advised) restartAll() {
	for _, id := range o.members {
		if o.running[id] != nil {
			o.stop(id)
			o.start(id)
		}
	}
}
