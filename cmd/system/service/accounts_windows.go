package service

import (
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
)

// prepareAccount lets the service's account log on, and returns its SID.
func (p *windowsPlan) prepareAccount(tell func(string)) (sid string, err error) {
	a := p.account
	if a.sid != "" {
		return a.sid, nil
	}
	found, err := lookUp(a.name)
	if err != nil {
		return "", err
	}
	if a.grant {
		tell("let " + a.name + " log on as a service")
		if err := letLogOn(found); err != nil {
			return "", fmt.Errorf("let %s log on as a service: %w", a.name, err)
		}
	}
	if a.managed {
		return found.String(), markManaged(p.spec.Name)
	}
	return found.String(), nil
}

// lookUp finds an account by the name that the service manager takes. Only that knows the prefix of a local account.
func lookUp(name string) (*windows.SID, error) {
	sid, _, _, err := windows.LookupSID("", strings.TrimPrefix(name, `.\`))
	if err != nil {
		return nil, fmt.Errorf("look up the account %s: %w", name, err)
	}
	return sid, nil
}

// markManaged has the service manager ask Active Directory for the password each time. Without it the service starts until the
// password has changed for the first time, weeks later. Only sc.exe can do it.
func markManaged(service string) error {
	dir, err := windows.GetSystemDirectory()
	if err != nil {
		return fmt.Errorf("find sc.exe: %w", err)
	}
	out, err := exec.Command(filepath.Join(dir, "sc.exe"), "managedaccount", service, "true").CombinedOutput() //nolint:noctx // it changes one value
	if err != nil {
		return fmt.Errorf("sc.exe managedaccount %s true: %w: %s", service, err, strings.TrimSpace(string(out)))
	}
	return nil
}

var (
	advapi32            = windows.NewLazySystemDLL("advapi32.dll")
	lsaOpenPolicy       = advapi32.NewProc("LsaOpenPolicy")
	lsaAddAccountRights = advapi32.NewProc("LsaAddAccountRights")
	lsaClose            = advapi32.NewProc("LsaClose")
)

// Access rights to the policy, from ntsecapi.h.
const (
	policyCreateAccount = 0x10
	policyLookupNames   = 0x800
)

// letLogOn gives an account the right to log on as a service, as the window "Services" does where somebody types its password.
func letLogOn(sid *windows.SID) error {
	right, err := windows.NewNTUnicodeString("SeServiceLogonRight")
	if err != nil {
		return err
	}
	var policy windows.Handle
	none := windows.OBJECT_ATTRIBUTES{}
	none.Length = uint32(unsafe.Sizeof(none))
	status, _, _ := lsaOpenPolicy.Call(0, uintptr(unsafe.Pointer(&none)), policyCreateAccount|policyLookupNames, uintptr(unsafe.Pointer(&policy)))
	if status != 0 {
		return windows.NTStatus(status)
	}
	status, _, _ = lsaAddAccountRights.Call(uintptr(policy), uintptr(unsafe.Pointer(sid)), uintptr(unsafe.Pointer(right)), 1)
	closed, _, _ := lsaClose.Call(uintptr(policy))
	if status != 0 {
		return windows.NTStatus(status)
	}
	if closed != 0 {
		return windows.NTStatus(closed)
	}
	return nil
}

// NetworkAccount is the account as which other machines see the service of this node.json. The service need not exist yet.
func NetworkAccount(nodeFile string) string {
	configured := DefaultAccount(NameOf(ConnectorIn(filepath.Dir(nodeFile))))
	return cmp.Or(accountOf(configured, computerAccount()).elsewhere, configured)
}

// computerAccount is this machine's account in its domain; empty where it is in none.
func computerAccount() string {
	var domain *uint16
	var kind uint32
	if err := windows.NetGetJoinInformation(nil, &domain, &kind); err != nil {
		return ""
	}
	defer windows.NetApiBufferFree((*byte)(unsafe.Pointer(domain))) //nolint:errcheck // nothing to be done about it
	name, err := windows.ComputerName()
	if err != nil || kind != windows.NetSetupDomainName {
		return ""
	}
	return windows.UTF16PtrToString(domain) + `\` + name + "$"
}

// servicesSee reports whether a service finds the drive of a path. Those that a person has mapped are there for that person alone, and
// not even for the same person as an administrator.
func servicesSee(path string) bool {
	drive := filepath.VolumeName(path)
	if len(drive) != 2 { // a share by its own name
		return true
	}
	root, err := windows.UTF16PtrFromString(drive + `\`)
	if err != nil {
		return false
	}
	kind := windows.GetDriveType(root)
	return kind != windows.DRIVE_REMOTE && kind != windows.DRIVE_NO_ROOT_DIR
}
