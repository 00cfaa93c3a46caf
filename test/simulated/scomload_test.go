package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// fleet is a world with 300 open alerts and 40 new ones a minute, all of which go to each of its destinations.
type fleet struct {
	*world
	to []*publishertest.Receiver // the first is the world's own
}

var usualSCOM = scomtest.Faults{Latency: 30 * time.Millisecond}

// scomLoad is what SCOM was asked.
type scomLoad struct{ requests, rows int }

// SCOM works about as much for six destinations as for one. Only a destination that is behind may read for itself, until it has caught up.
func TestSCOMIsReadOnceForAllDestinations_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for _, c := range []struct {
		name  string
		alone bool // one destination has to catch up, so the count begins after that
		event func(f *fleet)
	}{
		{"a storm", false, func(f *fleet) { f.raise(1200) }},
		{"a restart", false, func(f *fleet) {
			f.stop("primary")
			f.flow(3 * time.Minute)
			f.start("primary")
		}},
		{"a change of all pipelines", false, func(f *fleet) { f.change("primary", `"MaxBatchEvents": 500`, `"MaxBatchEvents": 400`) }},
		{"slow destinations", false, func(f *fleet) {
			for _, l := range f.to[1:] {
				l.SetFaults(publishertest.Faults{Delay: 3 * time.Second})
			}
		}},
		{"an outage of all destinations", true, (*fleet).outage},
		{"a rewind", true, func(f *fleet) {
			if _, err := f.operator("primary").Rewind(f.t.Context(), v1.RewindOrder{Pipeline: "alerts/default", To: time.Now().Add(-time.Hour)}); err != nil {
				f.t.Fatal(err)
			}
		}},
		{"a new destination", true, func(f *fleet) {
			if len(f.to) > 1 {
				f.change("primary", `"Destinations": [`, `"Destinations": [`+f.addHook()+",")
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			measure := func(destinations int) (load scomLoad) {
				inFleet(t, destinations, func(f *fleet) { load = f.loadAfter(c.event, c.alone) })
				return load
			}
			one, many := measure(1), measure(6)
			t.Logf("one destination: %+v, six: %+v", one, many)
			if 2*many.requests > 3*one.requests || 2*many.rows > 3*one.rows {
				t.Error("want at most 1.5 times the requests and rows")
			}
		})
	}
}

func inFleet(t *testing.T, destinations int, do func(f *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{node: rig.DefaultTiming})
		defer w.close()
		f := &fleet{w, slices.Clone(w.lams)}
		var hooks []string
		for len(f.to) < destinations {
			hooks = append(hooks, f.addHook())
		}
		w.more = `"ReconcileMinutes": 1, "MaxBatchEvents": 500, "UpperTimeoutBound": 20, "Destinations": [` + strings.Join(hooks, ",") + `],`
		w.consoles[0].SetFaults(usualSCOM)
		rig.RaiseSince(w.group, 300, time.Now().Add(-48*time.Hour))
		for _, id := range w.members {
			w.start(id)
		}
		do(f)
	})
}

// addHook opens a webhook that gets what a LAM gets, and returns its entry for Destinations.
func (f *fleet) addHook() string {
	name, l := fmt.Sprint("hook", len(f.to)), publishertest.New(publishertest.Options{Lightweight: true})
	ln, err := f.net.Listen(name + ":80")
	if err != nil {
		f.t.Fatal(err)
	}
	l.SetFaults(publishertest.Faults{Delay: time.Duration(len(f.to)) * 70 * time.Millisecond}) // equal times would keep the pipelines together by themselves
	l.Serve(ln)
	f.t.Cleanup(l.Close)
	f.to = append(f.to, l)
	return fmt.Sprintf(`{"Name": %q, "Type": "webhook", "Url": "http://%[1]s:80/events/scom", "Body": "wrapped"}`, name)
}

// loadAfter counts from an event until four minutes later. Then every destination must have every alert.
func (f *fleet) loadAfter(event func(*fleet), catchUpFirst bool) scomLoad {
	f.flow(30 * time.Second)
	before := f.load()
	event(f)
	if catchUpFirst {
		f.flow(time.Minute)
		before = f.load()
	}
	f.flow(4 * time.Minute)
	after := f.load()
	f.pass(20 * time.Second)
	for _, a := range f.group.Snapshot() {
		for i, l := range f.to {
			if _, ok := l.Latest(strings.ToLower(a.ID)); !ok {
				f.t.Fatalf("destination %d lacks the alert of %v", i, a.LastModified)
			}
		}
	}
	return scomLoad{after.requests - before.requests, after.rows - before.rows}
}

func (f *fleet) load() scomLoad {
	counters := f.consoles[0].Counters()
	load := scomLoad{rows: int(counters.Rows)}
	for _, n := range counters.Requests {
		load.requests += n
	}
	return load
}

// flow raises new alerts for so long, at all times between two polls.
func (f *fleet) flow(lasting time.Duration) {
	for end := time.Now().Add(lasting); time.Now().Before(end); f.pass(1493 * time.Millisecond) {
		f.raise(1)
	}
}

// outage is long enough for the destinations' cursors to fall out of the polls' overlap.
func (f *fleet) outage() {
	for _, l := range f.to {
		defer l.SetFaults(l.Faults())
		l.SetFaults(publishertest.Faults{Status: 503})
	}
	f.flow(5 * time.Minute)
}
