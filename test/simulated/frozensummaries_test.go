package simulated

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	clientv3 "go.etcd.io/etcd/client/v3"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/etcdnode"
	"scomconnector/cluster/raftnode"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// The members of an archive in testdata/nodes/summaries.
const (
	frozenDataDir  = "data"
	frozenRequests = "requests.json" // all that the pager has received, because a later program may give summaries other keys
	frozenEtcdKeys = "etcd.json"     // the folder's state below a prefix of etcd
)

// The numbers of the alerts in those archives.
const (
	mutedByList   = 1
	mutedLater    = 2 // raised after the stop
	besideTheList = 3 // raised after the stop
	ofTheTeam     = 4 // the LAM gets it, and so the catch-all does not
	firstFlap     = 10
	lastFlap      = 14 // stays open
	firstOfRule   = 20 // of a rule's storm
	lastOfRule    = 24
	firstOfStorm  = 30 // of a monitor's storm
	lastOfStorm   = 44
)

// catchAllPager gets a summary after three alerts of one kind.
var catchAllPager = frozenFact{
	site:   site{lams: 1},
	keys:   `"Unless": ["default"], "SummariseAfter": 3, "RemindMinutes": 0,`,
	others: `{"Name": "default", "Filter": "name == 'database'"},`,
}

// A release has stopped with three open summaries and a mute of a list of hosts. The pager must get
// nothing again, and later all that was held back. The archives are never written again.
func TestSummariesAndListMutesOfEveryReleaseKeepTheirEffect(t *testing.T) {
	testmain.SkipUnlessReal(t)
	kept := filepath.Join("testdata", "nodes", "summaries")
	if *keepNode != "" {
		freezeSummaries(t, filepath.Join(kept, *keepNode+".zip"))
	}
	forFrozenFolders(t, kept, func(t *testing.T, dir string) {
		requests := readFrozenJSON[[]string](t, dir, frozenRequests)
		resume := func(t *testing.T, dataDir string, hasRecord bool) {
			catchAllPager.inSite(t, dataDir, func(v *vendorSite) {
				v.playSummariesPast(false)
				v.postToPager(requests)
				v.checkSummariesResume(hasRecord)
			})
		}
		t.Run("folder", func(t *testing.T) { resume(t, filepath.Join(dir, frozenDataDir), true) })
		t.Run("etcd", func(t *testing.T) {
			resume(t, migrateFromEtcd(t, readFrozenJSON[[]etcdKey](t, dir, frozenEtcdKeys)), false)
		})
	})
}

func (w *world) raiseFrozenError(n int, name, host string, isMonitorAlert bool) {
	w.group.Raise(scomtest.Alert{
		ID: frozenID(n), Name: name, Severity: scomtest.Error, PrincipalName: host + ".contoso.com", IsMonitorAlert: isMonitorAlert,
	})
}

func (w *world) closeFrozen(first, last int) {
	for n := first; n <= last; n++ {
		w.group.SetState(frozenID(n), scomtest.Closed, "System")
	}
}

// playSummariesPast is like playFrozenPast, and must not change either.
func (v *vendorSite) playSummariesPast(withNode bool) {
	v.untilMinute(40)
	if withNode {
		v.start("primary")
		v.untilMinute(41)
		order := v1.MuteOrder{Until: frozenMinute(70), Comment: "patching"}
		order.SetHosts([]string{"web01", "web02"})
		mute, err := v.operator("primary").Mute(v.t.Context(), order)
		if err == nil {
			_, err = v.operator("primary").ExtendMute(v.t.Context(), mute.ID, frozenMinute(90))
		}
		if err != nil {
			v.t.Fatal(err)
		}
	}
	v.untilMinute(42)
	v.raiseFrozenError(mutedByList, "site down", "web01", true)
	v.raiseFrozenError(ofTheTeam, "database", "sql07", true)

	for n := firstFlap; n <= lastFlap; n++ {
		v.untilMinute(43 + 2*(n-firstFlap))
		v.raiseFrozenError(n, "link down", "switch1", true)
		if n < lastFlap {
			v.untilMinute(44 + 2*(n-firstFlap))
			v.closeFrozen(n, n)
		}
	}

	v.untilMinute(57)
	for n := firstOfRule; n <= lastOfStorm; n++ {
		v.pass(time.Second) // so that the first three of each storm are the ones that page
		if n <= lastOfRule {
			v.raiseFrozenError(n, "backup failed", fmt.Sprint("srv", n), false)
		} else if n >= firstOfStorm {
			v.raiseFrozenError(n, "no heartbeat", fmt.Sprint("srv", n), true)
		}
	}
	v.untilMinute(60)
	if withNode {
		v.stop("primary")
	}
}

func (v *vendorSite) checkSummariesResume(hasRecord bool) {
	summaries := lists.Filter(v.pager.Incidents(), func(i publishertest.Incident) bool { return !strings.Contains(i.Key, "::f0000000-") })
	if len(summaries) != 3 {
		v.t.Fatalf("the sample has the summaries %+v, want three", summaries)
	}
	pager := rig.Pager{PagerDuty: v.pager}
	before := pager.Triggers()
	wantNewPages := func(when string, numbers ...int) {
		v.t.Helper()
		now := pager.Triggers()
		got := lists.Filter(slices.Sorted(maps.Keys(now)), func(id string) bool { return len(now[id]) > len(before[id]) })
		if want := lists.Map(numbers, frozenID); !slices.Equal(got, want) {
			v.t.Errorf("%s: got triggers for %v, want %v", when, got, want)
		}
		before = now
	}

	v.untilMinute(61)
	v.closeFrozen(lastOfStorm, lastOfStorm) // while no node runs
	requests := len(v.server.Received())
	v.start("primary")
	v.untilMinute(68)
	wantNewPages("after the start, when the flapping alert has lasted for ten minutes", lastFlap)
	if again := v.server.Received()[requests:]; len(again) != 2 { // that page, and the end of its summary
		v.t.Errorf("the pager has got %d requests after the start", len(again))
	}
	if _, sent := v.lams[0].Latest(frozenID(ofTheTeam)); sent {
		v.t.Error("the team has got its alert again")
	}
	if hasRecord {
		for n, fate := range map[int]string{
			mutedByList: v1.TracedMuted, firstOfStorm: v1.TracedDelivered, lastFlap: v1.TracedDelivered, lastOfRule: v1.TracedSummarised,
		} {
			isFrozenStep := func(s v1.TracedStep) bool { return s.At.Before(frozenMinute(60)) }
			if !slices.ContainsFunc(v.trace("primary", frozenID(n)).Alerts, func(a v1.TracedAlert) bool {
				return a.Pipeline == "alerts/d" && a.Fate == fate && slices.ContainsFunc(a.Steps, isFrozenStep)
			}) {
				v.t.Errorf("trace: got %+v, want alert %d as %s", v.trace("primary", frozenID(n)).Alerts, n, fate)
			}
		}
	}

	v.raiseFrozenError(mutedLater, "site down", "web02", true)
	v.raiseFrozenError(besideTheList, "site down", "web03", true)
	v.closeFrozen(firstOfRule, lastOfRule)
	v.closeFrozen(firstOfStorm, lastOfStorm-3)
	v.untilMinute(75)
	wantNewPages("after the storms", besideTheList, lastOfStorm-2, lastOfStorm-1)
	v.untilMinute(89)
	if got := pager.Triggers(); len(got[frozenID(mutedByList)])+len(got[frozenID(mutedLater)]) > 0 {
		v.t.Error("a muted alert has paged before the mute's later end")
	}
	v.untilMinute(93)
	wantNewPages("after the mute", mutedByList, mutedLater)

	var open []string
	for _, i := range v.pager.Incidents() {
		if _, id, _ := strings.Cut(i.Key, "::"); i.Status != "resolved" {
			open = append(open, id)
		}
	}
	slices.Sort(open)
	want := lists.Map([]int{mutedByList, mutedLater, besideTheList, lastFlap, lastOfStorm - 2, lastOfStorm - 1}, frozenID)
	if !slices.Equal(open, want) {
		v.t.Errorf("open incidents: got %v, want %v", open, want)
	}
}

func (v *vendorSite) postToPager(bodies []string) {
	client := http.Client{Transport: &http.Transport{DialContext: v.net.Dialer(browserHost), DisableKeepAlives: true}}
	for _, body := range bodies {
		resp, err := client.Post("http://127.0.0.9/v2/enqueue", "application/json", strings.NewReader(body))
		if err != nil || resp.StatusCode != http.StatusAccepted {
			v.t.Fatalf("post %s: %v, %v", body, resp, err)
		}
		resp.Body.Close()
	}
}

func freezeSummaries(t *testing.T, path string) {
	dir := t.TempDir()
	var requests []string
	catchAllPager.inSite(t, filepath.Join(dir, frozenDataDir), func(v *vendorSite) {
		v.playSummariesPast(true)
		requests = lists.Map(v.server.Received(), func(e publishertest.Event) string { return string(e.Body) })
	})
	writeFrozenJSON(t, dir, frozenRequests, requests)
	writeFrozenJSON(t, dir, frozenEtcdKeys, migrateToEtcd(t, filepath.Join(dir, frozenDataDir)))
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	zipFolder(t, dir, path)
}

func writeFrozenJSON(t *testing.T, dir, name string, value any) {
	text, err := json.Marshal(value)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, name), text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func readFrozenJSON[T any](t *testing.T, dir, name string) (value T) {
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err == nil {
		err = json.Unmarshal(text, &value)
	}
	if err != nil {
		t.Fatal(err)
	}
	return value
}

type etcdKey struct {
	Key   string
	Value []byte
}

var frozenMembers = []cluster.Member{{NodeID: "primary", Role: cluster.Primary, ClusterAddress: "127.0.0.1:8086"}}

// startEtcd starts a real etcd, and returns a client and the frozen node's configuration for it.
func startEtcd(t *testing.T) (*clientv3.Client, etcdnode.Config) {
	endpoints := etcdrig.Installed.Start(t, 1).URLs()
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client, etcdnode.Config{NodeID: "primary", Role: cluster.Primary, Members: frozenMembers, DataDir: t.TempDir(), Endpoints: endpoints}
}

// migrateToEtcd returns the keys that hold a data folder's state, in the order of their creation.
func migrateToEtcd(t *testing.T, dataDir string) (keys []etcdKey) {
	client, cfg := startEtcd(t)
	st, err := folder.Peek(dataDir)
	if err == nil {
		err = etcdnode.Import(t.Context(), cfg, hclog.NewNullLogger(), st, st.Token().Epoch, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	all, err := client.Get(t.Context(), "/", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
	if err != nil {
		t.Fatal(err)
	}
	for _, kv := range all.Kvs {
		keys = append(keys, etcdKey{Key: string(kv.Key), Value: kv.Value})
	}
	return keys
}

// migrateFromEtcd reads the keys from a real etcd into a new data folder, because a node in simulated
// time cannot use that etcd itself.
func migrateFromEtcd(t *testing.T, keys []etcdKey) (dataDir string) {
	client, cfg := startEtcd(t)
	for _, k := range keys {
		if _, err := client.Put(t.Context(), k.Key, string(k.Value)); err != nil {
			t.Fatal(err)
		}
	}
	exported, err := etcdnode.Export(t.Context(), cfg, hclog.NewNullLogger())
	if err != nil || len(exported.Warnings) > 0 {
		t.Fatal(err, exported.Warnings)
	}
	node := raftnode.Config{NodeID: "primary", Role: cluster.Primary, Members: frozenMembers, DataDir: t.TempDir()}
	exported.Epoch.Number++
	if err := raftnode.Import(node, hclog.NewNullLogger(), exported.State, exported.Epoch); err != nil {
		t.Fatal(err)
	}
	return node.DataDir
}
