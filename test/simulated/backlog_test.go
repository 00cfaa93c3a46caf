package simulated

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func TestTheStatusIsNotOKWhileASlowDestinationIsBehind_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: quick + strings.Replace(hook, "wrapped", "object", 1)}, func(w *world) {
		ln, _ := w.net.Listen("hook:80")
		server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			time.Sleep(3 * time.Second) // simulated
		})}
		go server.Serve(ln)
		defer server.Close()
		w.pass(time.Minute)
		w.raise(800) // 16 at a time, so they take 150 s
		w.pass(time.Minute)
		for range 2 {
			if v := w.status("primary").Verdict; v.Level != v1.Degraded || !strings.Contains(v.Text, "alerts/hook") {
				t.Errorf("got %s: %s; want the pipeline named as behind", v.Level, v.Text)
			}
			w.stop("primary") // a new process knows nothing of the backlog
			w.start("primary")
			w.pass(8 * time.Second)
		}
		w.await("it has caught up", 3*time.Minute, func() bool { return w.status("primary").Verdict.Level == v1.OK })
	})
}

func TestASlowRequestDelaysNoOtherPage(t *testing.T) {
	inWorld(t, site{settings: quick + `"Destinations": [{"Name": "pager", "Type": "pagerduty", "Url": "http://pager:80",
		"RoutingKey": "plain:simulatedRoutingKey0123456789abc"}],`}, func(w *world) {
		var quickPages atomic.Int32
		ln, _ := w.net.Listen("pager:80")
		server := &http.Server{Handler: http.HandlerFunc(func(res http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if bytes.Contains(body, []byte("Disk is full")) {
				<-time.After(20 * time.Second)
			} else if bytes.Contains(body, []byte("Database is offline")) {
				quickPages.Add(1)
			}
			res.WriteHeader(http.StatusAccepted)
		})}
		go server.Serve(ln)
		defer server.Close()
		w.pass(time.Minute)
		for pages := range int32(2) {
			w.raiseNamed("Disk is full", 1)
			w.pass(2 * time.Second)
			w.raiseNamed("Database is offline", 1)
			w.await("the next alert pages", 2*time.Second, func() bool { return quickPages.Load() == pages+1 })
			w.pass(30 * time.Second)
		}
	})
}

func TestRarePollsAreNoBacklog(t *testing.T) {
	inWorld(t, site{settings: slowly}, func(w *world) {
		w.pass(30 * time.Second)
		for range 150 {
			w.raise(1)
			w.pass(time.Second)
			if v := w.status("primary").Verdict; v.Level != v1.OK {
				t.Fatalf("got %s: %s", v.Level, v.Text)
			}
		}
	})
}

func TestTheOthersAreToldOfADestinationsOutage_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const soon = `"OutageAlertAfter": 60,`
	for name, end := range map[string]func(*world, *publishertest.Receiver){
		"it is back":    func(_ *world, l *publishertest.Receiver) { l.SetFaults(publishertest.Faults{}) },
		"it is removed": func(w *world, _ *publishertest.Receiver) { w.change("primary", hook, "") },
		"it is renamed": func(w *world, _ *publishertest.Receiver) {
			w.change("primary", `"Name": "hook"`, `"Name": "new", "PreviousName": "hook"`)
		},
		"the signature changes": func(w *world, _ *publishertest.Receiver) { w.change("primary", `"test"`, `"other"`) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: quick + soon + hook}, func(w *world) {
				l := w.openHook()
				defer l.Close()
				l.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
				want := func(want ...int) {
					t.Helper()
					var got []int
					for _, e := range w.lams[0].Received() {
						if e.ExternalID == "scomconnector::test::destination-outage-hook" {
							got = append(got, e.Severity)
						}
					}
					if !slices.Equal(got, want) {
						t.Errorf("got the severities %v, want %v", got, want)
					}
				}
				w.raise(3)
				w.pass(50 * time.Second)
				want()
				w.pass(40 * time.Second)
				w.stop("primary")
				w.start("primary")
				w.pass(30 * time.Second)
				want(5)
				end(w, l)
				w.pass(30 * time.Second)
				want(5, 0)
			})
		})
	}
}
