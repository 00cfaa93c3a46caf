package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/registry"
	"golang.org/x/sys/windows/svc"
	"golang.org/x/sys/windows/svc/eventlog"
	"golang.org/x/sys/windows/svc/mgr"

	"scomconnector/poller/kit/retry"
)

const nodeDescription = "Forwards alerts from Microsoft SCOM to their destinations, and close requests to SCOM."

// HostManager returns this machine's service manager.
func HostManager() Manager { return scm{} }

// scm is the Manager for the Windows service control manager.
type scm struct{}

// PlanInstall implements Manager.
func (scm) PlanInstall(s Spec) (Plan, error) {
	if err := s.checkExclusive(s.DataDir); err != nil {
		return nil, err
	}
	s.ComputerAccount = computerAccount()
	return windowsInstall(s, findService(s.Name), isVisibleToServices)
}

// PlanUninstall implements Manager.
func (scm) PlanUninstall(name string) (Plan, error) { return windowsUninstall(name) }

// Execute implements Manager.
func (scm) Execute(ctx context.Context, p Plan, report func(string)) error {
	plan, ok := p.(*windowsPlan)
	if !ok {
		return fmt.Errorf("a plan of another system: %T", p)
	}
	m, err := connectManager()
	if err != nil {
		return err
	}
	defer m.Disconnect() //nolint:errcheck // only a handle
	if plan.remove {
		return withService(plan.spec.Name, func(s *mgr.Service) error { return plan.uninstall(ctx, s, report) })
	}
	return plan.install(m, report)
}

func connectManager() (*mgr.Mgr, error) {
	m, err := mgr.Connect()
	if errors.Is(err, windows.ERROR_ACCESS_DENIED) {
		return nil, ErrNotAdministrator
	}
	if err != nil {
		return nil, fmt.Errorf("connect to the service control manager: %w", err)
	}
	return m, nil
}

func (p *windowsPlan) install(m *mgr.Mgr, report func(string)) error {
	s := p.spec
	if p.exists {
		report(p.keepServiceText())
		if err := withService(s.Name, p.setPassword); err != nil {
			return fmt.Errorf("set the service's password: %w", err)
		}
		return p.finishInstall(report)
	}

	report("create the service " + s.Name)
	created, err := m.CreateService(s.Name, s.Program, mgr.Config{
		StartType: mgr.StartAutomatic, ErrorControl: mgr.ErrorNormal, DisplayName: s.Name,
		ServiceStartName: p.account.name, Password: s.Password,
	}, s.arguments()...)
	if err != nil {
		return fmt.Errorf("create the service: %w", err)
	}
	defer created.Close() //nolint:errcheck // only a handle
	if err = p.configure(created, report); err == nil {
		err = p.finishInstall(report)
	}
	if err != nil {
		return errors.Join(err, created.Delete()) // a half-configured service is worse than none
	}
	return nil
}

// setPassword replaces the password of an existing service, if one was given.
func (p *windowsPlan) setPassword(s *mgr.Service) error {
	password, err := windows.UTF16PtrFromString(p.spec.Password)
	if err != nil || p.spec.Password == "" {
		return err
	}
	const noChange = windows.SERVICE_NO_CHANGE
	return windows.ChangeServiceConfig(s.Handle, noChange, noChange, noChange, nil, nil, nil, nil, nil, password, nil)
}

// finishInstall performs the steps that follow the creation of the service. They can safely be
// repeated.
func (p *windowsPlan) finishInstall(report func(string)) error {
	report("create the event source " + p.spec.Name)
	if err := eventlog.InstallAsEventCreate(p.spec.Name, eventlog.Error|eventlog.Warning|eventlog.Info); err != nil &&
		!eventSourceExists(p.spec.Name) {
		return fmt.Errorf("create the event source: %w", err)
	}

	sid, err := p.prepareAccount(report)
	if err != nil {
		return err
	}
	for _, dir := range p.folders {
		report("let only SYSTEM, Administrators and the service into " + dir)
		if err := createPrivateDir(dir, sid, serviceSID(p.spec.Name)); err != nil {
			return fmt.Errorf("access list of %s: %w", dir, err)
		}
	}

	for _, line := range p.manualSteps() {
		report(line)
	}
	return p.checkProgram(report) // checked last, because the program may be in a restricted folder
}

// checkProgram fails if the service cannot read its program, as in a user's Downloads folder.
// Starting the service would only report "Access is denied".
func (p *windowsPlan) checkProgram(report func(string)) error {
	const advice = "copy the program's folder to Program Files, and run this command from there"
	checkAccess := accountAccessChecker(p.spec.Name, p.spec.Account)
	if checkAccess == nil {
		return nil
	}
	if denial := checkAccess(p.spec.Program); denial != nil && denial.Uncertain {
		report(fmt.Sprintf("%s may be unable to read %s: if the service does not start, uninstall it, %s",
			denial.Account, p.spec.Program, advice))
	} else if denial != nil {
		return fmt.Errorf("%s cannot read %s: %s", denial.Account, p.spec.Program, advice)
	}
	return nil
}

// configure sets the service's options other than its command and account. It skips options that
// the system does not support, as under Wine.
func (p *windowsPlan) configure(created *mgr.Service, report func(string)) error {
	var actions []mgr.RecoveryAction
	for _, delay := range restartDelays {
		actions = append(actions, mgr.RecoveryAction{Type: mgr.ServiceRestart, Delay: delay})
	}
	set := func(level uint32, value unsafe.Pointer) error { return setConfig(created, level, value) }
	descriptionText, err := windows.UTF16PtrFromString(cmp.Or(p.spec.Description, nodeDescription))
	if err != nil {
		return err
	}
	var (
		descriptionInfo   = windows.SERVICE_DESCRIPTION{Description: descriptionText}
		delayedStart      = windows.SERVICE_DELAYED_AUTO_START_INFO{IsDelayedAutoStartUp: 1}
		sidType           = uint32(windows.SERVICE_SID_TYPE_UNRESTRICTED)
		preshutdownMillis = uint32(preshutdownTimeout.Milliseconds())
	)

	for _, option := range []struct {
		label string
		set   func() error
	}{
		{"describe it", func() error { return set(windows.SERVICE_CONFIG_DESCRIPTION, unsafe.Pointer(&descriptionInfo)) }},
		{"start it with the machine, delayed", func() error {
			return set(windows.SERVICE_CONFIG_DELAYED_AUTO_START_INFO, unsafe.Pointer(&delayedStart))
		}},
		{"give it a service SID", func() error {
			return set(windows.SERVICE_CONFIG_SERVICE_SID_INFO, unsafe.Pointer(&sidType))
		}},
		{"restart it after failures", func() error {
			return created.SetRecoveryActions(actions, uint32(failureResetInterval.Seconds()))
		}},
		{"restart it when it exits with an error", func() error {
			return created.SetRecoveryActionsOnNonCrashFailures(true)
		}},
		{"give it time to fail over when Windows shuts down", func() error {
			return set(windows.SERVICE_CONFIG_PRESHUTDOWN_INFO, unsafe.Pointer(&preshutdownMillis))
		}},
	} {
		report(option.label)
		err := option.set()
		if errors.Is(err, windows.ERROR_INVALID_LEVEL) {
			report("  this system does not support that")
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", option.label, err)
		}
	}
	return nil
}

func setConfig(s *mgr.Service, level uint32, value unsafe.Pointer) error {
	return windows.ChangeServiceConfig2(s.Handle, level, (*byte)(value))
}

// eventSourceExists checks the registry for the event source, because opening a source succeeds for
// any name.
func eventSourceExists(name string) bool {
	key, err := registry.OpenKey(registry.LOCAL_MACHINE, `SYSTEM\CurrentControlSet\Services\EventLog\Application\`+name,
		registry.QUERY_VALUE)
	if err != nil {
		return false
	}
	return key.Close() == nil
}

func (p *windowsPlan) uninstall(ctx context.Context, s *mgr.Service, report func(string)) error {
	report("stop the service " + p.spec.Name)
	if err := stopService(ctx, s.Name, s); err != nil {
		return err
	}
	report("remove it, and its event source")
	if err := s.Delete(); err != nil {
		return fmt.Errorf("remove the service: %w", err)
	}
	if err := eventlog.Remove(p.spec.Name); err != nil && eventSourceExists(p.spec.Name) {
		return fmt.Errorf("remove the event source: %w", err)
	}
	return nil
}

// Start implements Manager.
func (scm) Start(ctx context.Context, name string) error {
	return withService(name, func(s *mgr.Service) error {
		if awaitsFirstStart(s) {
			if err := setManualStart(s, false); err != nil {
				return err
			}
		}
		// Clear the stop marker first: a restart that Windows has queued may overtake this start,
		// and would exit if it found the marker.
		clearStopMarker(name)
		err := s.Start()
		if errors.Is(err, windows.ERROR_SERVICE_LOGON_FAILED) {
			return fmt.Errorf("start %s: %w", name, ErrLogon)
		}
		if err != nil && !errors.Is(err, windows.ERROR_SERVICE_ALREADY_RUNNING) {
			return fmt.Errorf("start %s: %w", name, err)
		}
		return awaitState(ctx, name, s, svc.Running)
	})
}

// Stop implements Manager.
func (scm) Stop(ctx context.Context, name string) error {
	return withService(name, func(s *mgr.Service) error { return keepStopped(ctx, name, s) })
}

// Running implements Manager.
func (scm) Running(_ context.Context, name string) (running bool, err error) {
	err = withService(name, func(s *mgr.Service) error {
		status, err := s.Query()
		running = status.State == svc.Running
		return err
	})
	return running, err
}

// withService opens the named service and calls f with it. It fails if the service belongs to
// another program.
func withService(name string, f func(*mgr.Service) error) error {
	if err := CheckNotForeign(name); err != nil {
		return err
	}
	m, err := connectManager()
	if err != nil {
		return err
	}
	defer m.Disconnect() //nolint:errcheck // only a handle
	s, err := m.OpenService(name)
	if err != nil {
		return fmt.Errorf("open the service %s: %w", name, err)
	}
	defer s.Close() //nolint:errcheck // only a handle
	return f(s)
}

// serviceController is the part of mgr.Service that is needed to stop a service.
type serviceController interface {
	Control(svc.Cmd) (svc.Status, error)
	Query() (svc.Status, error)
}

const statePollInterval = 200 * time.Millisecond

// stopService stops a service and waits until it has stopped. It retries while the service is
// starting or stopping, because the service then accepts no request.
func stopService(ctx context.Context, name string, s serviceController) error {
	for {
		status, err := s.Control(svc.Stop)
		pending := status.State == svc.StartPending || status.State == svc.StopPending
		switch {
		case err == nil:
			return awaitState(ctx, name, s, svc.Stopped)
		case status.State == svc.Stopped, errors.Is(err, windows.ERROR_SERVICE_NOT_ACTIVE):
			return nil
		case !pending || !retry.Sleep(ctx, statePollInterval):
			return fmt.Errorf("stop %s: %w", name, err)
		}
	}
}

// awaitState waits until the service has the wanted state. It gives up on a starting service that
// has stopped again.
func awaitState(ctx context.Context, name string, s serviceController, want svc.State) error {
	for {
		status, err := s.Query()
		if err != nil {
			return fmt.Errorf("query the state of %s: %w", name, err)
		}
		switch {
		case status.State == want:
			return nil
		case want == svc.Running && status.State == svc.Stopped:
			return fmt.Errorf("%s exited at once: its log, and the event log Application, say why", name)
		}
		if !retry.Sleep(ctx, statePollInterval) {
			return fmt.Errorf("%s is not there yet: %w", name, ctx.Err())
		}
	}
}

// PrePackageUnit finds nothing, because Windows has no systemd units.
func PrePackageUnit() (f ExistingUnit, ok bool) { return f, false }

// InstalledUnit finds nothing, because Windows has no systemd units.
func InstalledUnit(string) (f ExistingUnit, ok bool) { return f, false }
