package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"
	"golang.org/x/sys/windows/svc/eventlog"
)

// Run calls f under the service control manager, if that started this process, and otherwise
// directly. Under the manager, the context is cancelled when the service must stop or the machine
// shuts down.
func Run(f func(ctx context.Context, s Starter) error) error {
	h := &windowsService{run: f, startReason: svc.DynamicStartReason, exit: os.Exit, states: make(chan svc.Status, 4)}
	err := svc.Run("", h) // the name matters only where services share a process
	// This error means that the process was not started as a service. svc.IsWindowsService is not
	// used, because it relies on the number of the services' session, which differs in a container.
	if errors.Is(err, windows.ERROR_FAILED_SERVICE_CONTROLLER_CONNECT) {
		return f(context.Background(), Starter{
			Supervisor:  NopSupervisor{},
			StopSignals: stopSignals(runtime.GOOS, inBackground()),
		})
	}
	if err != nil {
		return fmt.Errorf("run under the service control manager: %w", err)
	}
	return nil
}

// inBackground reports whether this process is in the session of services, where scheduled tasks run, too.
func inBackground() bool {
	var session uint32
	err := windows.ProcessIdToSessionId(windows.GetCurrentProcessId(), &session)
	return err == nil && session == 0
}

// windowsService is the handler that the service control manager calls. It is also the node's
// Supervisor.
type windowsService struct {
	NopSupervisor
	run         func(ctx context.Context, s Starter) error
	startReason func() (svc.StartReason, error)
	exit        func(code int)
	states      chan svc.Status // state changes to forward to the manager
}

const acceptedControls = svc.AcceptStop | svc.AcceptShutdown | svc.AcceptPreShutdown

// Ready implements Supervisor.
func (h *windowsService) Ready() {
	h.states <- svc.Status{State: svc.Running, Accepts: acceptedControls}
}

// Execute implements svc.Handler.
func (h *windowsService) Execute(
	args []string, requests <-chan svc.ChangeRequest, changes chan<- svc.Status,
) (bool, uint32) {
	changes <- svc.Status{State: svc.StartPending, WaitHint: uint32(StartTimeout.Milliseconds())}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	name := DefaultName
	if len(args) > 0 {
		name = args[0]
	}
	if h.staysStopped(name) {
		return false, 0
	}

	done := make(chan error, 1)
	go func() {
		done <- h.run(ctx, Starter{
			Supervisor:  h,
			IsManaged:   true,
			ServiceName: name,
			StopSignals: stopSignals(runtime.GOOS, true),
		})
	}()
	for {
		select {
		case s := <-h.states:
			changes <- s
		case request := <-requests:
			switch request.Cmd {
			case svc.Interrogate:
				changes <- request.CurrentStatus
			case svc.Stop, svc.Shutdown, svc.PreShutdown:
				changes <- svc.Status{State: svc.StopPending, WaitHint: uint32(StopTimeout.Milliseconds())}
				cancel()
			}
		case err := <-done:
			exitErr, failed := exitOutcome(ctx.Err() != nil, err)
			if exitErr != nil {
				ReportToEventLog(name, exitErr)
			}
			if failed {
				// Exit without reporting a stop, so that the recovery actions always apply. If the
				// service reported an error instead, they would depend on
				// SERVICE_FAILURE_ACTIONS_FLAG, which takes effect only at the first boot after the
				// installation.
				h.exit(1)
			}
			return false, 0
		}
	}
}

// ReportToEventLog writes an error to the Windows event log. It is for errors that reach neither a
// terminal nor a log file, such as settings that the service cannot read.
func ReportToEventLog(name string, cause error) {
	log, err := eventlog.Open(name)
	if err != nil {
		return // there is nowhere else to report it
	}
	defer log.Close() //nolint:errcheck // only a handle
	_ = log.Error(errorEventID, cause.Error())
}

// errorEventID is the ID of ReportToEventLog's events. EventCreate's message file defines the IDs 1
// to 1000.
const errorEventID = 1
