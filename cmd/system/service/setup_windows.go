package service

import (
	"context"
	"errors"
	"slices"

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

// NodeFileOf is the node.json in the named service's command line; empty: none.
func NodeFileOf(name string) string {
	m, err := connect()
	if err != nil {
		return ""
	}
	defer m.Disconnect() //nolint:errcheck // only a handle
	s, err := m.OpenService(name)
	if err != nil {
		return ""
	}
	defer s.Close() //nolint:errcheck // only a handle
	command, _ := commandOf(s)
	words, _ := windows.DecomposeCommandLine(command)
	if i := slices.Index(words, "--node"); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return ""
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
		found, err := lookUp(a.name)
		if err != nil {
			return err
		}
		a.sid = found.String()
	}
	return own(file, a.sid, serviceSID(name))
}

// Postpone keeps a service from starting with the machine until Start has started it.
func Postpone(_ context.Context, name string) error {
	return with(name, func(s *mgr.Service) error { return startsByHand(s, true) })
}
