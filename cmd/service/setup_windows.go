package service

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc/mgr"
)

// Available returns ErrRights if this process cannot install a service.
func Available() error {
	m, err := connect()
	if err != nil {
		return err
	}
	return m.Disconnect()
}

// Protect lets only SYSTEM, Administrators and the account of the named service into a file or folder. The service need not exist yet.
func Protect(name, file string) error {
	a := accountOf(virtualAccounts+name, "")
	err := with(name, func(s *mgr.Service) error {
		config, err := configOf(s)
		if err == nil {
			a = accountOf(windows.UTF16PtrToString(config.ServiceStartName), "")
		}
		return err
	})
	if err != nil && !errors.Is(err, windows.ERROR_SERVICE_DOES_NOT_EXIST) {
		return err
	}
	if a.sid == "" {
		found, _, _, err := windows.LookupSID("", strings.TrimPrefix(a.name, `.\`))
		if err != nil {
			return fmt.Errorf("look up the account %s: %w", a.name, err)
		}
		a.sid = found.String()
	}
	return setAccess(file, a.sid)
}

// Postpone keeps a service from starting with the machine until Start has started it.
func Postpone(_ context.Context, name string) error {
	return with(name, func(s *mgr.Service) error { return startsByHand(s, true) })
}
