package processes

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

// A moobot that asks for a close while the etcd cannot be reached is told so within CloseWaitSeconds, in words that it may log, and when
// to ask again: by the leader that has just lost the etcd, by one that leads no more, and by the other node.
func TestACloseWhileTheEtcdIsAwayIsAnswered_Slow(t *testing.T) {
	onAnEtcd(t, aCloseWhileTheEtcdIsAwayIsAnswered)
}

func aCloseWhileTheEtcdIsAwayIsAnswered(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 3)
	p := rig.NewTestbed(t, rig.EtcdPair(e, 5))
	leader := p.StartWithFlow()
	check := func(what string, node *rig.Process, says string) {
		t.Helper()
		begun := time.Now()
		resp, err := http.Post(node.URL+"/event_post/", "application/json", strings.NewReader(`{"detail":"Closed","id":"d3144ac9-4316-45ce-94b9-f50936219e24"}`))
		took := time.Since(begun)
		if err != nil {
			t.Errorf("%s: %v", what, err)
			return
		}
		defer resp.Body.Close()
		var a v1.CloseAnswer
		if err := json.NewDecoder(resp.Body).Decode(&a); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		t.Logf("%s: %s after %v: %s; %s", what, resp.Status, took, a.Error, a.Hint)
		rig.CheckDuration(t, what, took, 8*time.Second)
		after, _ := strconv.Atoi(resp.Header.Get("Retry-After"))
		if resp.StatusCode != http.StatusServiceUnavailable || after < 1 || took < 4*time.Second {
			t.Errorf("%s: %s after %v, Retry-After %d; want 503 after 5 s, and when to ask again", what, resp.Status, took, after)
		}
		if a.Success || !strings.Contains(a.Error, says) || strings.Contains(a.Error, "context deadline") || a.Hint == "" {
			t.Errorf("%s: %+v, want one that says %q", what, a, says)
		}
	}
	for _, m := range e.Members {
		m.Pause()
	}
	check("the leader, as it hangs", leader, "it is not known whether this was done: no response within 5s")
	rig.Await(t, "nobody leads without an etcd", 30*time.Second, func() bool { return !p.Procs[0].IsLeader() && !p.Procs[1].IsLeader() })
	check("primary, while it hangs", p.Procs[0], "the cluster has no leader: ")
	check("secondary, while it hangs", p.Procs[1], "the cluster has no leader: ")
	for _, m := range e.Members {
		m.Resume()
		m.Kill()
	}
	check("primary, while it is down", p.Procs[0], "etcd")
	check("secondary, while it is down", p.Procs[1], "etcd")
	for _, m := range e.Members {
		m.Start()
	}
	e.AwaitReady()
	flows(p) // and nothing has gone wrong by it
}
