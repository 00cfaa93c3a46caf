package scomtest_test

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/pipenet"
)

// inBubble serves a console over an in-memory network, so that waits take no real time.
func inBubble(t *testing.T, c *scomtest.Console) *plainClient {
	t.Helper()
	network := pipenet.New()
	l, err := network.Listen("scom:80")
	if err != nil {
		t.Fatal(err)
	}
	c.Serve(l)
	tr := &http.Transport{DialContext: network.Dialer("client")}
	t.Cleanup(func() {
		c.Close()
		tr.CloseIdleConnections()
		synctest.Wait()
	})
	return &plainClient{t: t, base: "http://scom:80/OperationsManager/", http: &http.Client{
		Transport:     tr,
		Timeout:       30 * time.Second,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

func TestFaultsAffectOnlySelectedRequests(t *testing.T) {
	c := scomtest.New(scomtest.Options{}).Console(scomtest.ConsoleOptions{})
	p := loggedOn(t, c)
	statuses := func(path string, n int) (list []int) {
		for range n {
			status, _, _ := p.do(path, nil)
			list = append(list, status)
		}
		return list
	}
	c.SetFaults(scomtest.Faults{Status: 503, Every: 3, Path: "alertSeverity"})
	if got := statuses("resources/alertSeverity", 6); !slices.Equal(got, []int{200, 200, 503, 200, 200, 503}) {
		t.Errorf("every third: got %v", got)
	}
	if got := statuses("resources/alertPriority", 3); !slices.Equal(got, []int{200, 200, 200}) {
		t.Errorf("another path: got %v", got)
	}
	c.SetFaults(scomtest.Faults{Status: 503, Count: 2})
	if got := statuses("authenticationMode", 4); !slices.Equal(got, []int{503, 503, 200, 200}) || c.Faults() != (scomtest.Faults{}) {
		t.Errorf("twice: got %v, left %+v", got, c.Faults())
	}
	c.SetFaults(scomtest.Faults{SessionGone: true})
	if got := statuses("authenticationMode", 1); !slices.Equal(got, []int{200}) {
		t.Errorf("session gone, asked without one: got %v", got)
	}
	n := c.Counters()
	if n.Faulted != 4 || n.Requests["resources/alertseverity"] != 6 || n.Requests["authenticationmode"] != 5 || n.Logons != 1 || n.Bytes == 0 {
		t.Errorf("counters: %+v", n)
	}
}

// A response omits the changes made during DelayAfterRead, although its Date header is later.
func TestDelayAfterRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := scomtest.New(withoutDuplicates(scomtest.Options{}))
		early := g.Raise(scomtest.Alert{})
		c := g.Console(scomtest.ConsoleOptions{})
		p := inBubble(t, c)
		p.logOn(goodLogOn)
		c.SetFaults(scomtest.Faults{DelayAfterRead: 10 * time.Second})
		var wg sync.WaitGroup
		wg.Go(func() {
			if got := p.alerts("", "id").ids(); !slices.Equal(got, []string{early}) {
				t.Errorf("got %v", got)
			}
		})
		synctest.Wait()
		g.Raise(scomtest.Alert{})
		wg.Wait()
	})
}

// Down cuts off running responses, as a machine's failure does. Heal releases a hanging request.
func TestDownCutsRunningResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := scomtest.New(scomtest.Options{})
		g.Populate(500, time.Hour)
		c := g.Console(scomtest.ConsoleOptions{})
		p := inBubble(t, c)
		p.logOn(goodLogOn)
		c.SetFaults(scomtest.Faults{BytesPerSecond: 1000})
		var wg sync.WaitGroup
		wg.Go(func() {
			if _, _, _, err := p.try("data/alert", map[string]any{"displayColumns": []string{"id", "name", "description"}}); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("got %v, want an answer that breaks off", err)
			}
		})
		synctest.Sleep(5 * time.Second)
		c.SetFaults(scomtest.Faults{Down: true})
		wg.Wait()
		c.SetFaults(scomtest.Faults{Hang: true})
		start := time.Now()
		wg.Go(func() {
			if _, _, _, err := p.try("authenticationMode", nil); err == nil || time.Since(start) != 5*time.Second {
				t.Errorf("released after %v: %v", time.Since(start), err)
			}
		})
		synctest.Sleep(5 * time.Second)
		c.Heal()
		wg.Wait()
	})
}

func TestCloseAbortsRunningRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := scomtest.New(scomtest.Options{}).Console(scomtest.ConsoleOptions{})
		p := inBubble(t, c)
		c.SetFaults(scomtest.Faults{Hang: true})
		var wg sync.WaitGroup
		start := time.Now()
		wg.Go(func() {
			if _, _, _, err := p.try("authenticationMode", nil); err == nil {
				t.Error("got an answer")
			}
		})
		synctest.Wait()
		c.Close()
		wg.Wait()
		if took := time.Since(start); took != 0 {
			t.Errorf("took %v", took)
		}
	})
}

// A console serves concurrent requests on several listeners. Run this test with -race.
func TestServesOverlappingRequests(t *testing.T) {
	g := scomtest.New(scomtest.Options{})
	g.Populate(500, time.Hour)
	c := g.Console(scomtest.ConsoleOptions{})
	var wg sync.WaitGroup
	for range 4 {
		p := serve(t, c)
		wg.Go(func() {
			p.logOn(goodLogOn)
			for range 20 {
				if got := len(p.alerts("", "id", "name", "lastmodified").ids()); got < 500 {
					t.Errorf("got %d alerts", got)
				}
				g.Raise(scomtest.Alert{})
			}
		})
	}
	wg.Wait()
	if got := g.Len(); got != 580 {
		t.Errorf("got %d alerts", got)
	}
}

func TestForeignPathsAreNotFound(t *testing.T) {
	c := scomtest.New(scomtest.Options{}).Console(scomtest.ConsoleOptions{BasePath: "/om/"})
	p := serve(t, c)
	if status, _, _ := p.do("authenticationMode", nil); status != 404 {
		t.Errorf("below another base: got %d", status)
	}
	p.base = strings.Replace(p.base, "OperationsManager", "OM", 1)
	if status, _, _ := p.do("AuthenticationMode", nil); status != 200 {
		t.Errorf("in another case: got %d", status)
	}
	p.logOn(goodLogOn)
	for _, path := range []string{"data/event", "", "data/alert"} { // there are no events over REST, and no GET of alerts
		if status, _, _ := p.do(path, nil); status != 404 {
			t.Errorf("%q: got %d, want 404", path, status)
		}
	}
	if status, _, _ := p.do("data/alert", []byte(strings.Repeat(" ", 2<<20))); status != 413 {
		t.Errorf("2 MiB of request: got %d, want 413", status)
	}
}
