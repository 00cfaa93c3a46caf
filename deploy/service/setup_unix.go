//go:build !windows

package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path"
	"strconv"
)

// CheckCanInstall returns ErrNoManager or ErrNotAdministrator if this process cannot install a service.
func CheckCanInstall() error {
	if err := checkSystemdRunning(); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return ErrNotAdministrator
	}
	return nil
}

// NodeFileOf returns the node.json that `service install` configured for the named service, or ""
// if there is none.
func NodeFileOf(name string) string {
	unit, _ := InstalledUnit(name)
	if name == DefaultName {
		unit, _ = PrePackageUnit()
	}
	return unit.NodeFile
}

// DefaultAccount returns the account that runs a service unless --account is given.
func DefaultAccount(string) string { return DefaultName }

// Protect gives a new file or folder to the default service account. If that account does not exist
// yet, the owner is not changed.
func Protect(_, file string) error {
	account, err := user.Lookup(DefaultName)
	if _, missing := errors.AsType[user.UnknownUserError](err); missing {
		return nil
	}
	if err != nil {
		return err
	}
	uid, errUser := strconv.Atoi(account.Uid)
	gid, errGroup := strconv.Atoi(account.Gid)
	if err := cmp.Or(errUser, errGroup); err != nil {
		return err
	}
	return os.Chown(file, uid, gid)
}

// PostponeAutostart keeps a service from starting at boot until somebody has started it once. The
// unit then enables itself, so that a node that was started with a plain systemctl start is still
// there after the next reboot.
func PostponeAutostart(ctx context.Context, name string) error {
	if err := checkServiceName(name); err != nil {
		return err
	}
	file := postponedFile(name)
	text := "# Written by scomconnector: the service starts with the machine only after its first start.\n[Service]\n" +
		fmt.Sprintf("ExecStartPost=-+/bin/sh -c 'rm -f %s && systemctl --quiet enable %s'\n", file, name)
	if err := os.MkdirAll(path.Dir(file), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		return err
	}
	return runCommand(ctx, "systemctl", "disable", name) // this also reloads the units
}

// NetworkAccount returns "", because only on Windows do other machines know a service's account.
func NetworkAccount(string) string { return "" }

// CheckNotForeign returns nil, because Moogsoft's connector, whose service may have the same name,
// runs only on Windows.
func CheckNotForeign(string) error { return nil }
