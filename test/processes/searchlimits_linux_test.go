package processes

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/test/rig"
)

// longPast fills the node's record, before it starts, with alerts of a month. Each block has the words "sql" and "web", and no alert has both.
func longPast(pr *rig.Process, alerts int) {
	r := record.Open(record.Config{Dir: filepath.Join(pr.Dir, "data", "record"), Node: pr.ID, Retention: 60 * 24 * time.Hour, MaxBytes: 1 << 30,
		Cache: record.NewCache(), Log: hclog.NewNullLogger()})
	atOnce, cancel := context.WithCancel(context.Background())
	cancel()
	at := alert.MillisOf(time.Now().Add(-10 * 24 * time.Hour))
	names := [...]string{"sql07.contoso.com", "web12.contoso.com"}
	for i := range alerts {
		id := alert.ID{byte(i), byte(i >> 8), byte(i >> 16), 1}
		v := alert.Version{ID: id, LastModified: at + alert.Millis(i)}
		r.Append(record.Entry{Pipeline: "alerts/default", Change: alert.Change{
			Version: v, Outcome: alert.OutcomeDelivered, At: v.LastModified, Facts: alert.Facts{Host: names[i%2], Name: "Logical Disk Free Space is low"},
		}})
		if i%50_000 == 0 || i == alerts-1 {
			r.Run(atOnce) // writes what there is
		}
	}
}

// A long record is searched by two people at a time, and for two seconds at most: who gets no answer, or a part of it, is told what to do.
func TestALongRecordIsSearchedWithinLimits_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{})
	n := p.Procs[0]
	longPast(n, 600_000)
	n.Start()
	rig.Await(t, "the node leads", 30*time.Second, n.IsLeader)

	type answer struct {
		code int
		text string
	}
	search := func() answer {
		code, text, err := n.GetWithin("/api/v1/trace?zone=UTC&q=sql+web", rig.WaitLimit(5*time.Second)) // the pause and the search take four
		if err != nil {
			t.Error(err)
		}
		return answer{code, text}
	}
	partial := ""
	rig.Await(t, "a search that is held up says how far it came", time.Minute, func() bool {
		three := make(chan answer, 3)
		for range cap(three) {
			go func() { three <- search() }()
		}
		busy := false
		for range cap(three) { // any of them may arrive last
			switch a := <-three; {
			case a.code == http.StatusTooManyRequests: // so the other two are under way
				if !strings.Contains(a.text, "two searches are already running") || !strings.Contains(a.text, "try again in a few seconds") {
					t.Errorf("the third search: %s", a.text)
				}
				busy = true
				freeze(n)
				<-time.After(2 * time.Second)
				thaw(n)
			case strings.Contains(a.text, "Searched back to "):
				partial = a.text
			}
		}
		return busy && partial != ""
	})
	if !strings.Contains(partial, "For older alerts, narrow the search or add a time.") {
		t.Errorf("the part of an answer: %s", partial)
	}
}
