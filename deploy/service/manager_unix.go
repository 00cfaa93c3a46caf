//go:build !windows

package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// Run calls f, with systemd as its Supervisor if systemd started this process. The context is never
// cancelled, because the manager stops a service with a signal.
func Run(f func(ctx context.Context, s Starter) error) error {
	s := Starter{Supervisor: NopSupervisor{}, StopSignals: stopSignals(runtime.GOOS, false)}
	if n, ok := newNotifier(); ok {
		s.Supervisor = n
		s.IsManaged = true
	}
	return f(context.Background(), s)
}

// HostManager returns this machine's service manager.
func HostManager() Manager { return systemd{} }

type systemd struct{}

// PlanInstall implements Manager. If a package has installed the program and the unit, the plan
// only adds to them.
func (systemd) PlanInstall(s Spec) (Plan, error) {
	accountExists := func(account string) bool {
		_, err := user.Lookup(account)
		return err == nil
	}
	if _, err := os.Stat(PackagedUnitFile); err == nil && s.Name == DefaultName {
		if s.Program != PackagedProgram {
			return nil, ErrPackaged
		}
		existing, _ := PrePackageUnit()
		s.Account = cmp.Or(s.Account, existing.Account, DefaultName)
		return packagedInstall(s, existing, accountExists(s.Account), checkSystemdRunning() == nil)
	}
	s.Account = cmp.Or(s.Account, DefaultName)
	return linuxInstall(s, accountExists(s.Account))
}

// PrePackageUnit returns the unit that was written before the package was installed, or else the
// drop-in that extends the package's unit. ok is false unless `service install` wrote it.
func PrePackageUnit() (unit ExistingUnit, ok bool) {
	if unit, ok = InstalledUnit(DefaultName); unit.text != "" {
		return unit, ok
	}
	added, _ := os.ReadFile(dropInFile) // without a drop-in, the package's unit runs the default node
	unit, ok = parseExistingUnit(string(added))
	unit.isDropIn = true
	return unit, ok
}

// InstalledUnit returns the named unit. ok is false unless `service install` wrote it.
func InstalledUnit(name string) (unit ExistingUnit, ok bool) {
	text, err := os.ReadFile(path.Join(unitDir, name+".service"))
	if err != nil {
		return unit, false
	}
	return parseExistingUnit(string(text))
}

// PlanUninstall implements Manager.
func (systemd) PlanUninstall(name string) (Plan, error) { return linuxUninstall(name) }

// Execute implements Manager.
func (systemd) Execute(ctx context.Context, p Plan, report func(string)) error {
	plan, ok := p.(*linuxPlan)
	if !ok {
		return fmt.Errorf("a plan of another system: %T", p)
	}
	if err := checkSystemdRunning(); err != nil && !plan.offline {
		return err
	}
	if os.Geteuid() != 0 {
		return ErrNotAdministrator
	}

	for _, s := range plan.steps {
		if s.file != "" {
			report("write " + s.file)
			if err := os.WriteFile(s.file, []byte(s.text), 0o644); err != nil {
				return fmt.Errorf("%s: %w", s.purpose, err)
			}
			continue
		}
		report(strings.Join(s.command, " "))
		if err := runCommand(ctx, s.command...); err != nil {
			return fmt.Errorf("%s: %w", s.purpose, err)
		}
	}
	return nil
}

// Start implements Manager.
func (systemd) Start(ctx context.Context, name string) error { return startOrStop(ctx, "start", name) }

// Stop implements Manager.
func (systemd) Stop(ctx context.Context, name string) error { return startOrStop(ctx, "stop", name) }

// Running implements Manager.
func (systemd) Running(ctx context.Context, name string) (bool, error) {
	if err := cmp.Or(checkServiceName(name), checkSystemdRunning()); err != nil {
		return false, err
	}
	out, err := exec.CommandContext(ctx, "systemctl", "show", "--property=LoadState,SubState",
		"--", name+".service").CombinedOutput()
	switch state := string(out); {
	case err != nil:
		return false, fmt.Errorf("systemctl show: %w: %s", err, strings.TrimSpace(state))
	case strings.Contains(state, "LoadState=not-found"):
		return false, fmt.Errorf("the service %s is not installed", name)
	default:
		return strings.Contains(state, "SubState=running") || strings.Contains(state, "SubState=reload"), nil
	}
}

// startOrStop runs systemctl start or systemctl stop. After a failed start, it returns the node's
// own error if the journal has it.
func startOrStop(ctx context.Context, verb, name string) error {
	if err := checkServiceName(name); err != nil {
		return err
	}
	if err := CheckCanInstall(); err != nil {
		return err
	}

	since := time.Now()
	err := runCommand(ctx, "systemctl", verb, name)
	if err == nil || verb != "start" {
		return err
	}
	// systemctl only refers to the journal, whose last lines hold the node's error. If the journal
	// cannot be read, return systemctl's error.
	if runCommand(ctx, "journalctl", "--sync") == nil {
		journal, _ := exec.CommandContext(ctx, "journalctl", "--quiet", "--no-pager", "--output=cat",
			"--since=@"+strconv.FormatInt(since.Unix(), 10), "_SYSTEMD_UNIT="+name+".service").Output()
		if message := lastErrorIn(string(journal)); message != "" {
			return errors.New("the service exited while starting, and systemd keeps restarting it. Its output:\n" + message)
		}
	}
	return err
}

// checkSystemdRunning returns ErrNoManager unless systemd is running, which it detects as
// sd_booted(3) does.
func checkSystemdRunning() error {
	if _, err := os.Lstat("/run/systemd/system"); err != nil {
		return ErrNoManager
	}
	return nil
}

// runCommand runs a command. If it fails, the error is the command's output, unless that is empty.
func runCommand(ctx context.Context, command ...string) error {
	out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput()
	if text := strings.TrimSpace(string(out)); err != nil && text != "" {
		return errors.New(text)
	}
	return err
}
