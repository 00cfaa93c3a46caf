package service

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/registry"
	"golang.org/x/sys/windows/svc"

	"scomconnector/poller/kit/retry"
)

const simulatedName = "scomconnector-simulated"

// simulatedSCM runs the real handler by the rules in Microsoft's reference of ControlService and ChangeServiceConfig2, since Wine
// restarts nothing. Each failure queues a restart, which neither a start nor a stop cancels.
type simulatedSCM struct {
	t       *testing.T
	orders  chan svc.ChangeRequest
	crashes chan struct{}

	// mu guards the fields below.
	mu       sync.Mutex
	status   svc.Status
	failures int
	runs     int   // of the node
	fault    error // of the node's start
}

func simulate(t *testing.T, test func(*simulatedSCM)) {
	if err := CheckCanInstall(); err != nil && os.Getenv("SCOMCONNECTOR_REAL") != "1" {
		t.Skip("the test writes to the registry:", err)
	}
	t.Cleanup(func() {
		clearStopMarker(simulatedName)
		registry.DeleteKey(registry.LOCAL_MACHINE, filepath.Dir(stopMarkerKey(simulatedName)))
	})
	synctest.Test(t, func(t *testing.T) {
		test(&simulatedSCM{t: t, orders: make(chan svc.ChangeRequest), crashes: make(chan struct{}), status: svc.Status{State: svc.Stopped}})
	})
}

func (m *simulatedSCM) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *simulatedSCM) Query() (now svc.Status, _ error) {
	m.locked(func() { now = m.status })
	return now, nil
}

func (m *simulatedSCM) Control(order svc.Cmd) (svc.Status, error) {
	now, _ := m.Query()
	switch {
	case now.State == svc.Stopped:
		return now, windows.ERROR_SERVICE_NOT_ACTIVE
	case now.State == svc.StopPending:
		return now, windows.ERROR_SERVICE_CANNOT_ACCEPT_CTRL
	case now.Accepts&svc.AcceptStop == 0:
		return now, windows.ERROR_INVALID_SERVICE_CONTROL
	}
	m.orders <- svc.ChangeRequest{Cmd: order}
	return now, nil
}

func (m *simulatedSCM) start(reason svc.StartReason) {
	m.locked(func() {
		if m.status.State == svc.Stopped {
			m.status.State = svc.StartPending
			go m.process(reason)
		}
	})
}

// process lasts from a start until the restart that its failure has queued.
func (m *simulatedSCM) process(reason svc.StartReason) {
	h := &windowsService{
		run: m.node, states: make(chan svc.Status, 1),
		startReason: func() (svc.StartReason, error) { return reason, nil }, exit: func(int) { runtime.Goexit() },
	}
	changes, code := make(chan svc.Status), uint32(windows.ERROR_PROCESS_ABORTED)
	go func() {
		defer close(changes)
		_, code = h.Execute([]string{simulatedName}, m.orders, changes)
	}()
	for status := range changes {
		m.locked(func() { m.status = status })
	}
	m.locked(func() { m.status = svc.Status{State: svc.Stopped} })
	if code == 0 {
		return
	}
	var delay time.Duration
	m.locked(func() {
		delay = restartDelays[min(m.failures, len(restartDelays)-1)]
		m.failures++
	})
	if retry.Sleep(m.t.Context(), delay) {
		m.start(svc.StartReasonRestartOnFailure)
	}
}

// node takes a second to start, and a second to stop.
func (m *simulatedSCM) node(ctx context.Context, s Starter) (fault error) {
	m.locked(func() { m.runs, fault = m.runs+1, m.fault })
	m.pass(time.Second)
	if fault != nil {
		return fault
	}
	s.Ready()
	select {
	case <-ctx.Done():
		m.pass(time.Second)
	case <-m.crashes:
	case <-m.t.Context().Done():
	}
	return nil
}

// pass lets simulated time go by.
func (m *simulatedSCM) pass(d time.Duration) { retry.Sleep(m.t.Context(), d) }

func (m *simulatedSCM) failStarts(fault error) { m.locked(func() { m.fault = fault }) }

func (m *simulatedSCM) wantStopHolds() {
	m.t.Helper()
	if err := keepStopped(m.t.Context(), simulatedName, m); err != nil {
		m.t.Fatal(err)
	}
	m.locked(func() { m.runs, m.failures = 0, 0 })
	m.pass(10 * time.Minute)
	m.locked(func() {
		if m.runs > 0 || m.failures > 0 || m.status.State != svc.Stopped {
			m.t.Errorf("after the stop: %d runs, %d failures, state %d", m.runs, m.failures, m.status.State)
		}
	})
}

func (m *simulatedSCM) wantRunning() {
	m.t.Helper()
	m.pass(2 * time.Minute)
	if now, _ := m.Query(); now.State != svc.Running {
		m.t.Fatalf("got state %d, want running", now.State)
	}
}

func TestNoRestartFollowsAStop(t *testing.T) {
	for name, before := range map[string]func(*simulatedSCM){
		"during a start that fails": func(*simulatedSCM) {},
		"between two failures":      func(m *simulatedSCM) { m.pass(30 * time.Second) },
		"with two restarts queued": func(m *simulatedSCM) {
			m.pass(30 * time.Second)
			m.start(svc.StartReasonDemand)
		},
		"during a start that succeeds": func(m *simulatedSCM) {
			m.pass(30 * time.Second)
			m.failStarts(nil)
			m.start(svc.StartReasonDemand)
		},
		"during another stop": func(m *simulatedSCM) {
			m.failStarts(nil)
			m.wantRunning()
			m.Control(svc.Stop)
			synctest.Wait()
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(m *simulatedSCM) {
				m.failStarts(errors.New("the store is damaged"))
				m.start(svc.StartReasonDemand)
				before(m)
				m.wantStopHolds()
			})
		})
	}
}

func TestRestartsResumeWithTheNextStartOrBoot(t *testing.T) {
	for _, reason := range []svc.StartReason{svc.StartReasonDemand, svc.StartReasonAuto, svc.StartReasonDelayedAuto} {
		simulate(t, func(m *simulatedSCM) {
			m.wantStopHolds()
			m.failStarts(errors.New("the network is not ready"))
			m.start(reason)
			m.pass(5 * time.Minute)
			m.failStarts(nil)
			m.wantRunning()
			m.crashes <- struct{}{}
			m.wantRunning()
		})
	}
}

func TestRestartsContinueAfterAStopThatFailed(t *testing.T) {
	simulate(t, func(m *simulatedSCM) {
		m.start(svc.StartReasonDemand)
		ctx, cancel := context.WithTimeout(m.t.Context(), time.Second/2)
		defer cancel()
		if keepStopped(ctx, simulatedName, m) == nil {
			m.t.Error("a service that is still starting counts as stopped")
		}
		m.wantRunning()
		m.crashes <- struct{}{}
		m.wantRunning()
	})
}

func TestAStopWithoutItsMarkSaysThatARestartIsQueued(t *testing.T) {
	simulate(t, func(m *simulatedSCM) {
		tooLongForAKey := strings.Repeat("x", 300)
		if err := keepStopped(m.t.Context(), tooLongForAKey, m); err == nil || !strings.Contains(err.Error(), "a restart is queued") {
			m.t.Errorf("got %v", err)
		}
	})
}
