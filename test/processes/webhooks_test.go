package processes

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// ticketSystem is a webhook with state. It answers 404 to the close of a ticket that is not open.
type ticketSystem struct {
	asleep atomic.Bool // it answers 200 with a web page

	mu   sync.Mutex // guards open
	open map[string]bool
}

func (s *ticketSystem) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var e struct {
		Key    string
		Closed bool
	}
	err := json.NewDecoder(r.Body).Decode(&e)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.asleep.Load():
		io.WriteString(w, "<html><body>Down for maintenance</body></html>")
	case err != nil:
		w.WriteHeader(http.StatusBadRequest)
	case !e.Closed:
		s.open[e.Key] = true
	case s.open[e.Key]:
		delete(s.open, e.Key)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

func (s *ticketSystem) has(keys ...string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Equal(slices.Sorted(maps.Keys(s.open)), keys)
}

func TestProcessesDeliverAndCloseWithALAMAndTwoWebhooks(t *testing.T) {
	rig.ParallelLong(t)
	all, filtered := &ticketSystem{open: map[string]bool{}}, &ticketSystem{open: map[string]bool{}}
	entry := func(name, filter string, s *ticketSystem) string {
		server := httptest.NewServer(s)
		t.Cleanup(server.Close)
		return fmt.Sprintf(`{"Name": %q, "Type": "webhook", "Url": %q, "Body": "object", "Filter": %q, "Mapping": {"key": "name", "closed": "closed"}}`,
			name, server.URL, filter)
	}
	p := rig.NewTestbed(t, rig.TestbedOptions{
		Nodes: 3, NodeSettings: `"Timing": "relaxed",`,
		ClusterSettings: `"LowerTimeoutBound": 2, "UpperTimeoutBound": 20, "HeartbeatSeconds": 0,` +
			`"Destinations": [` + entry("all", "", all) + "," + entry("filtered", "resolutionState == 0", filtered) + "],",
	})
	closed, requested := p.Group.Raise(rig.NewAlert("a")), p.Group.Raise(rig.NewAlert("b"))
	for _, pr := range p.Procs {
		pr.Start()
	}
	rig.Await(t, "both tickets are open everywhere", time.Minute, func() bool { return all.has("a", "b") && filtered.has("a", "b") })
	rig.Await(t, "the status is OK", time.Minute, func() bool {
		s, err := p.Procs[0].Status()
		return err == nil && s.Verdict.Level == v1.OK && !slices.ContainsFunc(s.Members, func(m v1.Member) bool { return !m.Voter })
	})

	filtered.asleep.Store(true)
	p.Group.SetState(closed, scomtest.Closed, "System")
	p.Group.Raise(rig.NewAlert("c"))
	rig.Await(t, "the status shows the web page", time.Minute, func() bool {
		s, err := p.Procs[0].Status()
		return err == nil && s.Verdict.Level == v1.Degraded && wordingtest.HasAction(s.Verdict.Do, alert.CauseNoReceipt)
	})
	p.Procs[0].Kill()
	rig.Await(t, "the Secondary accepts a close request", time.Minute, func() bool {
		resp, err := http.Post(p.Procs[1].URL+"/event_post/", "application/json", strings.NewReader(`{"detail": "Closed", "id": "`+requested+`"}`))
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
	filtered.asleep.Store(false)
	rig.Await(t, "only the new ticket is open", time.Minute, func() bool { return all.has("c") && filtered.has("c") })
	p.AwaitAllDelivered(time.Minute)
}
