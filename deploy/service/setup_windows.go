package service

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc/mgr"
)

// CheckCanInstall returns ErrNotAdministrator if this process cannot install a service.
func CheckCanInstall() error {
	m, err := connectManager()
	if err != nil {
		return err
	}
	return m.Disconnect()
}

// findService returns the named service. It returns the zero value if there is none, or if this
// process is not an administrator.
func findService(name string) registeredService {
	m, err := connectManager()
	if err != nil {
		return registeredService{}
	}
	defer m.Disconnect() //nolint:errcheck // only a handle
	command, account := commandAndAccountOf(m, name)
	program, rest := cutProgram(command)
	if program == "" {
		return registeredService{}
	}
	arguments, _ := windows.DecomposeCommandLine(strings.TrimSpace(rest)) // fails only at a NUL
	return registeredService{account: cmp.Or(account, "LocalSystem"), program: program, arguments: arguments}
}

// CheckNotForeign fails if another program has a service of this name.
func CheckNotForeign(name string) error { return findService(name).checkNotForeign(name) }

// NodeFileOf returns the node.json in the named service's command line, or "" if there is none.
func NodeFileOf(name string) string {
	words := findService(name).arguments
	if i := slices.Index(words, "--node"); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return ""
}

// DefaultAccount returns the account that runs the named service unless --account is given. An
// existing service keeps its account.
func DefaultAccount(name string) string {
	return cmp.Or(findService(name).account, virtualAccountPrefix+name)
}

// Protect restricts a file or folder to SYSTEM, Administrators and the named service's account. The
// service need not exist yet.
func Protect(name, file string) error {
	a := accountOf(DefaultAccount(name), "")
	if a.sid == "" {
		found, err := lookUpAccount(a.name)
		if err != nil {
			return err
		}
		a.sid = found.String()
	}
	return takeOwnership(file, a.sid, serviceSID(name))
}

// PostponeAutostart keeps a service from starting at boot until Start has started it once.
func PostponeAutostart(_ context.Context, name string) error {
	return withService(name, func(s *mgr.Service) error { return setManualStart(s, true) })
}
