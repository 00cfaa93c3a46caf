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
func (p *windowsPlan) prepareAccount(report func(string)) (sid string, err error) {
	a := p.account
	if a.sid != "" {
		return a.sid, nil
	}
	found, err := lookUpAccount(a.name)
	if err != nil {
		return "", err
	}
	if a.needsLogonRight {
		report("let " + a.name + " log on as a service")
		if err := grantLogonRight(found); err != nil {
			return "", fmt.Errorf("let %s log on as a service: %w", a.name, err)
		}
	}
	if a.isManaged {
		return found.String(), markManaged(p.spec.Name)
	}
	return found.String(), nil
}

// lookUpAccount returns the SID for an account name as the service manager accepts it. It strips
// the .\ prefix of a local account, which the lookup does not understand.
func lookUpAccount(name string) (*windows.SID, error) {
	sid, _, _, err := windows.LookupSID("", strings.TrimPrefix(name, `.\`))
	if err != nil {
		return nil, fmt.Errorf("look up the account %s: %w", name, err)
	}
	return sid, nil
}

// markManaged makes the service manager fetch the password from Active Directory at each start.
// Without this, the service stops starting when the password first changes, weeks later. Only
// sc.exe can set it.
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

// grantLogonRight gives an account the right to log on as a service, as the Services window does
// when a password is typed there.
func grantLogonRight(sid *windows.SID) error {
	right, err := windows.NewNTUnicodeString("SeServiceLogonRight")
	if err != nil {
		return err
	}

	var policy windows.Handle
	attributes := windows.OBJECT_ATTRIBUTES{}
	attributes.Length = uint32(unsafe.Sizeof(attributes))
	status, _, _ := lsaOpenPolicy.Call(0, uintptr(unsafe.Pointer(&attributes)), policyCreateAccount|policyLookupNames,
		uintptr(unsafe.Pointer(&policy)))
	if status != 0 {
		return windows.NTStatus(status)
	}

	status, _, _ = lsaAddAccountRights.Call(uintptr(policy), uintptr(unsafe.Pointer(sid)),
		uintptr(unsafe.Pointer(right)), 1)
	closeStatus, _, _ := lsaClose.Call(uintptr(policy))
	if status != 0 {
		return windows.NTStatus(status)
	}
	if closeStatus != 0 {
		return windows.NTStatus(closeStatus)
	}
	return nil
}

// NetworkAccount returns the account under which other machines see the service of this node.json.
// The service need not exist yet.
func NetworkAccount(nodeFile string) string {
	configured := DefaultAccount(NameOf(ConnectorIn(filepath.Dir(nodeFile))))
	return cmp.Or(accountOf(configured, computerAccount()).networkName, configured)
}

// computerAccount returns this machine's account in its domain, or "" if it is not in a domain.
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

// isVisibleToServices reports whether a service can see the drive of a path. A mapped drive exists
// only for the person who mapped it, and not even for that person's elevated processes.
func isVisibleToServices(path string) bool {
	drive := filepath.VolumeName(path)
	if len(drive) != 2 { // a UNC path
		return true
	}
	root, err := windows.UTF16PtrFromString(drive + `\`)
	if err != nil {
		return false
	}
	kind := windows.GetDriveType(root)
	return kind != windows.DRIVE_REMOTE && kind != windows.DRIVE_NO_ROOT_DIR
}
