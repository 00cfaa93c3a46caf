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
	"scomconnector/cluster/peer"
	"scomconnector/cluster/pki"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/test/memdisk"
	"scomconnector/test/testmain"
)

// remedy is one thing that an advice says, and an operator who does it. Nodes and addresses come from the words on the page.
type remedy struct {
	name  string
	kinds []cluster.Impasse        // whose advice offers it
	needs func(wording.Facts) bool // nil: whatever the advice names
	do    func(o *advised, named wording.Facts)
}

// advised is a world in which an operator reads the page of one node.
type advised struct {
	*world
	page   string        // that node
	share  string        // ClaimDir
	spared *memdisk.Disk // a data folder that was replaced by an older copy
	ca     *pki.Authority

	oldMember *peer.Port // stands in for the primary
}

func kinds(all ...cluster.Impasse) []cluster.Impasse { return all }

var (
	waitForIt  = remedy{"wait", kinds(cluster.ImpasseTransient, cluster.ImpasseTakeoverDue), nil, func(*advised, wording.Facts) {}}
	startNodes = remedy{"start",
		kinds(cluster.ImpasseNodesDown, cluster.ImpasseLeaderLost, cluster.ImpasseDataLost, cluster.ImpasseClaimOutdated, cluster.ImpasseClaimLost),
		func(named wording.Facts) bool { return named.Away != "" },
		func(o *advised, named wording.Facts) {
			for label := range strings.SplitSeq(named.Away, " and ") {
				o.start(strings.Fields(label)[0])
			}
		}}
	reconnect = remedy{"reconnect", kinds(cluster.ImpasseLeaderLost, cluster.ImpasseCutOff, cluster.ImpasseNoElection),
		func(named wording.Facts) bool { return named.Detail == "" }, // a detail replaces this advice
		func(o *advised, _ wording.Facts) { o.heal("primary", "secondary") }}
	takeOver = remedy{"take over",
		kinds(cluster.ImpasseLeaderLost, cluster.ImpasseDataLost, cluster.ImpasseClaimsUnreadable, cluster.ImpasseClaimOutdated, cluster.ImpasseClaimLost),
		nil, func(o *advised, named wording.Facts) { o.takeOver(o.nodeAt(named.URL)) }}
	takeOverOnNewest = remedy{"take over on the newest", kinds(cluster.ImpasseDataLost), nil, takeOver.do}
	takeOverOnBarred = remedy{"take over on the node in maintenance", kinds(cluster.ImpasseLeaderLost),
		func(named wording.Facts) bool { return named.Subject != "" },
		func(o *advised, named wording.Facts) { o.takeOver(named.Subject) }}
	leaveMaintenance = remedy{"leave maintenance", kinds(cluster.ImpasseMaintenance), nil, func(o *advised, named wording.Facts) {
		if _, err := o.maintain(o.nodeAt(named.URL), named.Subject, "leave", false); err != nil {
			o.t.Fatalf("leave maintenance: %v", err)
		}
	}}
	sameMembers  = remedy{"same Members", kinds(cluster.ImpasseMembersDiffer), nil, func(o *advised, _ wording.Facts) { o.restartAll() }}
	moveDataAway = remedy{"move data away", kinds(cluster.ImpasseTwoClusters), nil, func(o *advised, _ wording.Facts) {
		o.stop(o.page)
		o.disks[o.page] = memdisk.New()
		o.start(o.page)
	}}
	renewCertificates = remedy{"renew", kinds(cluster.ImpasseCertificate),
		func(named wording.Facts) bool { return strings.Contains(named.Detail, "cert renew") },
		func(o *advised, _ wording.Facts) {
			if strings.Contains(o.get(o.page, "/"), `data-key="takeover"`) {
				o.t.Error("the Overview offers a takeover")
			}
			o.issue(time.Now())
		}}
	upgradeOldMember = remedy{"upgrade", kinds(cluster.ImpasseOldRelease),
		func(named wording.Facts) bool {
			return strings.Contains(named.Detail, peer.PreviousRelease+" on primary")
		},
		func(o *advised, _ wording.Facts) {
			o.oldMember.Close()
			o.start("primary")
		}}
	listAgain = remedy{"list the node again", kinds(cluster.ImpasseVoteNeeded), nil, func(o *advised, named wording.Facts) {
		o.members = append(o.members, strings.Fields(named.Away)[0])
		o.restartAll()
		o.takeOver(o.page)
	}}
	mountShare = remedy{"mount the share", kinds(cluster.ImpasseClaimsUnreadable), nil, func(o *advised, _ wording.Facts) {
		o.must(os.Rename(o.share+".away", o.share))
	}}
	ownShare = remedy{"another share", kinds(cluster.ImpasseClaimsForeign), nil, func(o *advised, _ wording.Facts) {
		o.node = strings.ReplaceAll(o.node, fmt.Sprintf("%q", o.share), fmt.Sprintf("%q", o.t.TempDir()))
		o.restartAll()
	}}
	putFolderBack = remedy{"put the folder back", kinds(cluster.ImpasseClaimOutdated), nil, func(o *advised, _ wording.Facts) {
		o.stop(o.page)
		o.disks[o.page] = o.spared
		o.start(o.page)
	}}
	dropParked = remedy{"drop parked entries", kinds(cluster.ImpasseRejoining),
		func(named wording.Facts) bool { return strings.Contains(named.Detail, "remove parked alerts") },
		func(o *advised, _ wording.Facts) {
			leader := o.operator(o.leader())
			all, err := leader.ParkedRequests(context.Background())
			o.must(err)
			o.must(leader.RemoveRequest(context.Background(), all[0].ID))
		}}
	// readOtherPage goes on with the advice of the Primary.
	readOtherPage = remedy{"read the other page", kinds(cluster.ImpasseNoElection), nil, func(o *advised, _ wording.Facts) { o.page = "primary" }}
)

// offered reports whether a verdict advises the remedy, and returns the facts that its advice names.
func (r remedy) offered(v v1.Verdict) (wording.Facts, bool) {
	kind := cluster.Impasse(v.Impasse)
	if !slices.Contains(r.kinds, kind) {
		return wording.Facts{}, false
	}
	named, ok := factsOf(kind, v.Do)
	return named, ok && (r.needs == nil || r.needs(named))
}

// factsOf reads the facts back from the advice for an impasse.
func factsOf(kind cluster.Impasse, advice string) (wording.Facts, bool) {
	groups := strings.NewReplacer("<away>", `(?P<away>\w+ \([\d.]+\)(?: and \w+ \([\d.]+\))*)`,
		"<detail>", `(?P<detail>.+)`, "<subject>", `(?P<subject>\w+)`, "<url>", `(?P<url>\S+)`)
	forms := []wording.Facts{{Subject: "<subject>"}, {Subject: "<subject>", Away: "<away>"}, {Subject: "<subject>", Detail: "<detail>"}, {}, {Away: "<away>"}}
	for _, form := range forms {
		form.URL, form.Node, form.Time = "<url>", anyText, anyText
		plain := action(kind.Cause(), form)
		framed := action(alert.CauseLeaderElsewhere, wording.Facts{Advice: plain}) // on a node that knows of a leader
		re := regexp.MustCompile("^(?:" + groups.Replace(pattern(framed+orElse+plain)) + ")$")
		if match := re.FindStringSubmatchIndex(advice); match != nil {
			group := func(name string) string { return string(re.ExpandString(nil, "$"+name, advice, match)) }
			return wording.Facts{Away: group("away"), Detail: group("detail"), Subject: group("subject"), URL: group("url")}, true
		}
	}
	return wording.Facts{}, false
}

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
	testmain.SkipUnlessReal(t)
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
		v := o.awaitAdvice("the page advises to "+s.name, func(v v1.Verdict) bool { _, ok := s.offered(v); return ok })
		o.t.Logf("%s says: %s", o.page, v.Sentence())
		named, _ := s.offered(v)
		s.do(o, named)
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
	i := slices.IndexFunc(o.members, func(id string) bool { return url == "http://"+host(id)+":8085/maintenance" })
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
