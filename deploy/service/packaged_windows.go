package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"
	"golang.org/x/sys/windows/svc/mgr"
)

// maxRestartMarkerAge is how long a restart marker is valid. An upgrade takes seconds, whereas a
// removed package may be installed again after months.
const maxRestartMarkerAge = 10 * time.Minute

// restartMarkerPath returns the file in the node's folder that records, while a package is
// replaced, that a service was running. One version writes it, and the next version reads it.
func restartMarkerPath(s Spec, name string) string {
	marker := filepath.Join(s.Home, "restart-after-upgrade")
	if name != s.Name {
		marker += "-" + name
	}
	return marker
}

// wasRunning reports whether the service was running before an upgrade.
func wasRunning(s Spec, name string) bool {
	info, err := os.Stat(restartMarkerPath(s, name))
	return err == nil && time.Since(info.ModTime()) < maxRestartMarkerAge
}

// AfterPackageInstall sets up the services after a package has installed the program, or has
// restored it after a failure. An existing node service keeps its account and flags, whoever
// created it. A new service is set to manual start if there is no node.json yet.
func AfterPackageInstall(ctx context.Context, s Spec, report func(string)) error {
	m, err := connectManager()
	if err != nil {
		return err
	}
	defer m.Disconnect() //nolint:errcheck // only a handle
	if err := installNode(ctx, m, s, report); err != nil {
		return err
	}
	// The package did not create these services, so a failure to start them does not roll back the
	// upgrade.
	if err := forEachOtherService(s, func(other *mgr.Service) error {
		return resumeAfterUpgrade(ctx, other, s, report)
	}); err != nil {
		report(err.Error())
	}
	return nil
}

// installNode creates the node's service, or points an existing service at the package's program.
func installNode(ctx context.Context, m *mgr.Mgr, s Spec, report func(string)) error {
	if err := CheckNotForeign(s.Name); err != nil {
		report(err.Error())
		return nil // a node with another service name still needs the program
	}
	existing, err := m.OpenService(s.Name)
	if errors.Is(err, windows.ERROR_SERVICE_DOES_NOT_EXIST) {
		plan, err := HostManager().PlanInstall(s)
		if err != nil {
			return err
		}
		if err := HostManager().Execute(ctx, plan, report); err != nil {
			return err
		}
		return withService(s.Name, func(created *mgr.Service) error {
			if err := setManualStart(created, !fileExists(s.NodeFile)); err != nil || !wasRunning(s, s.Name) {
				return err
			}
			return startAgain(ctx, created, s, report)
		})
	}
	if err != nil {
		return fmt.Errorf("open the service %s: %w", s.Name, err)
	}
	defer existing.Close() //nolint:errcheck // only a handle
	return replaceProgram(ctx, existing, s, report)
}

// replaceProgram makes an existing service run s.Program, and starts the service again if it was
// running.
func replaceProgram(ctx context.Context, service *mgr.Service, s Spec, report func(string)) error {
	status, err := service.Query()
	if err != nil {
		return fmt.Errorf("query the state of %s: %w", s.Name, err)
	}
	oldCommand, err := commandOf(service)
	if err != nil {
		return fmt.Errorf("query the command of %s: %w", s.Name, err)
	}

	shouldRun := wasRunning(s, s.Name) || status.State != svc.Stopped
	if command := withProgram(oldCommand, s.Program); command != oldCommand {
		report("the service now runs " + command)
		if err := stopService(ctx, service.Name, service); err != nil {
			return err
		}
		line, err := windows.UTF16PtrFromString(command)
		if err != nil {
			return err
		}
		const noChange = windows.SERVICE_NO_CHANGE
		if err := windows.ChangeServiceConfig(service.Handle, noChange, noChange, noChange, line, nil, nil, nil, nil, nil,
			nil); err != nil {
			return fmt.Errorf("change what %s runs: %w", s.Name, err)
		}
	}

	if !shouldRun {
		return nil
	}
	return startAgain(ctx, service, s, report)
}

// resumeAfterUpgrade starts a service that an upgrade has stopped.
func resumeAfterUpgrade(ctx context.Context, other *mgr.Service, s Spec, report func(string)) error {
	if !wasRunning(s, other.Name) {
		return nil
	}
	return startAgain(ctx, other, s, report)
}

// startAgain starts a service and removes its restart marker. If the start fails, the marker stays,
// so that a rollback of the package starts the service with the old program.
func startAgain(ctx context.Context, service *mgr.Service, s Spec, report func(string)) error {
	report("start " + service.Name + " again")
	if err := service.Start(); err != nil && !errors.Is(err, windows.ERROR_SERVICE_ALREADY_RUNNING) {
		return fmt.Errorf("start %s: %w", service.Name, err)
	}
	if err := awaitState(ctx, service.Name, service, svc.Running); err != nil {
		return err
	}
	_ = os.Remove(restartMarkerPath(s, service.Name)) // if it stays, it expires
	return nil
}

// pauseForUpgrade stops a running service, writes its restart marker, and waits until its program
// is no longer in use.
func pauseForUpgrade(ctx context.Context, service *mgr.Service, s Spec) error {
	status, err := service.Query()
	if err != nil {
		return fmt.Errorf("query the state of %s: %w", service.Name, err)
	}
	if status.State == svc.Stopped {
		return nil
	}

	if !fileExists(s.Home) { // the node has its settings elsewhere
		if err := createPrivateDir(s.Home); err != nil {
			return fmt.Errorf("make %s: %w", s.Home, err)
		}
	}
	if err := os.WriteFile(restartMarkerPath(s, service.Name), nil, 0o600); err != nil {
		return fmt.Errorf("note that %s was running: %w", service.Name, err)
	}

	// A service reports that it has stopped shortly before its process exits.
	if process, err := windows.OpenProcess(windows.SYNCHRONIZE, false, status.ProcessId); err == nil {
		defer func() {
			// After a timeout, Windows can still replace a file in use.
			_, _ = windows.WaitForSingleObject(process, uint32(StopTimeout.Milliseconds()))
			_ = windows.CloseHandle(process)
		}()
	}
	return stopService(ctx, service.Name, service)
}

// forEachOtherService calls f for each service, other than the node's, that runs the package's
// program: gateways, and nodes with other names.
func forEachOtherService(s Spec, f func(*mgr.Service) error) error {
	m, err := connectManager()
	if err != nil {
		return err
	}
	defer m.Disconnect() //nolint:errcheck // only a handle
	names, err := m.ListServices()
	if err != nil {
		return fmt.Errorf("list the services: %w", err)
	}
	var errs error
	for _, name := range names {
		if !strings.EqualFold(name, s.Name) && strings.EqualFold(programOf(m, name), s.Program) {
			errs = errors.Join(errs, withService(name, f))
		}
	}
	return errs
}

// programOf returns the program that a service runs, or "" if the query fails.
func programOf(m *mgr.Mgr, name string) string {
	command, _ := commandAndAccountOf(m, name)
	program, _ := cutProgram(command)
	return program
}

// commandAndAccountOf returns a service's command line and account, or empty strings if the query
// fails. It avoids mgr.OpenService, which requests the right to change the service.
func commandAndAccountOf(m *mgr.Mgr, name string) (command, account string) {
	wide, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return "", ""
	}
	handle, err := windows.OpenService(m.Handle, wide, windows.SERVICE_QUERY_CONFIG)
	if err != nil {
		return "", ""
	}
	s := &mgr.Service{Name: name, Handle: handle}
	defer s.Close() //nolint:errcheck // only a handle
	config, err := configOf(s)
	if err != nil {
		return "", ""
	}
	return windows.UTF16PtrToString(config.BinaryPathName), windows.UTF16PtrToString(config.ServiceStartName)
}

// BeforePackageRemoval prepares for a package's removal of the program. It stops all services that
// run the program, and removes only the node's service, which the package created. If upgrade is
// set, another version follows, and that service stays too. Wine's installer does not signal an
// upgrade, so there the next version creates the service again.
func BeforePackageRemoval(ctx context.Context, s Spec, upgrade bool, report func(string)) error {
	halt := func(service *mgr.Service) error { return pauseForUpgrade(ctx, service, s) }
	err := withService(s.Name, halt) // the node stops first, because it may need a gateway until it has handed over
	if err := forEachOtherService(s, halt); err != nil {
		report(err.Error())
	}
	if err != nil || upgrade {
		return err
	}
	plan, err := windowsUninstall(s.Name)
	if err != nil {
		return err
	}
	return HostManager().Execute(ctx, plan, report)
}

// notSetUpDescription is the description of a service that is waiting for its first start.
const notSetUpDescription = "Not set up yet: scomconnector init writes its settings, scomconnector service start starts it."

// setManualStart switches a service between manual and automatic start, and updates its
// description. A service without settings must not start at boot, so it stays manual until
// Manager.Start is first called.
func setManualStart(s *mgr.Service, manual bool) error {
	config, err := configOf(s)
	if err != nil {
		return fmt.Errorf("query when %s starts: %w", s.Name, err)
	}
	isAlreadyManual := manual && config.StartType == mgr.StartManual
	if config.StartType == mgr.StartDisabled || isAlreadyManual {
		return nil // keep the operator's choice
	}

	startType := uint32(mgr.StartAutomatic)
	text := nodeDescription
	if manual {
		startType = mgr.StartManual
		text = notSetUpDescription
	}
	const noChange = windows.SERVICE_NO_CHANGE
	if err := windows.ChangeServiceConfig(s.Handle, noChange, startType, noChange, nil, nil, nil, nil,
		nil, nil, nil); err != nil {
		return fmt.Errorf("change when %s starts: %w", s.Name, err)
	}

	wideText, err := windows.UTF16PtrFromString(text)
	if err != nil {
		return err
	}
	if err := setConfig(s, windows.SERVICE_CONFIG_DESCRIPTION,
		unsafe.Pointer(&windows.SERVICE_DESCRIPTION{Description: wideText})); err != nil {
		return fmt.Errorf("describe %s: %w", s.Name, err)
	}
	return nil
}

// awaitsFirstStart reports whether setManualStart has set the service to manual start, and Start
// has not been called since.
func awaitsFirstStart(s *mgr.Service) bool {
	var needed uint32
	buf := make([]byte, 8<<10) // the maximum size of a description
	err := windows.QueryServiceConfig2(s.Handle, windows.SERVICE_CONFIG_DESCRIPTION, &buf[0], uint32(len(buf)), &needed)
	info := (*windows.SERVICE_DESCRIPTION)(unsafe.Pointer(&buf[0]))
	return err == nil && info.Description != nil && windows.UTF16PtrToString(info.Description) == notSetUpDescription
}

// commandOf returns the service's command line. It avoids mgr.Service.Config, which also queries
// options that Wine does not support.
func commandOf(s *mgr.Service) (string, error) {
	config, err := configOf(s)
	if err != nil {
		return "", err
	}
	return windows.UTF16PtrToString(config.BinaryPathName), nil
}

func configOf(s *mgr.Service) (*windows.QUERY_SERVICE_CONFIG, error) {
	var needed uint32
	buf := make([]byte, 8<<10)
	config := (*windows.QUERY_SERVICE_CONFIG)(unsafe.Pointer(&buf[0]))
	return config, windows.QueryServiceConfig(s.Handle, config, uint32(len(buf)), &needed)
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
