package service

import (
	"cmp"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
)

func accessRemedy(account, file string) string {
	return "run in PowerShell, as administrator, icacls " + Quote("windows", file) + " /grant " + Quote("windows",
		account+":R")
}

// AccessCheckerOf returns the AccessChecker for the service that runs this node.json. It returns
// nil if there is no such service, or if this process may not query the service manager.
func AccessCheckerOf(nodeFile string) AccessChecker {
	m, err := connectManager()
	if err != nil {
		return nil
	}
	defer m.Disconnect() //nolint:errcheck // only a handle
	names, _ := m.ListServices()
	for _, name := range names {
		command, account := commandAndAccountOf(m, name)
		if words, _ := windows.DecomposeCommandLine(command); len(words) >= 4 && words[1] == "run" &&
			words[2] == "--node" && SameFile(words[3], nodeFile) {
			return accountAccessChecker(name, cmp.Or(account, "LocalSystem"))
		}
	}
	return nil
}

const administratorsSID = "S-1-5-32-544"

// serviceGroups holds the SIDs of the groups that every service is in: Everyone, Local, Service,
// Authenticated Users, All Services and Users.
var serviceGroups = []string{"S-1-1-0", "S-1-2-0", "S-1-5-6", "S-1-5-11", "S-1-5-80-0", "S-1-5-32-545"}

// accountAccessChecker returns the AccessChecker for a service that runs under the named account,
// or nil if the account cannot be looked up.
func accountAccessChecker(service, name string) AccessChecker {
	a := accountOf(name, "")
	sids := append([]string{a.sid, serviceSID(service)}, serviceGroups...)
	switch a.sid {
	case systemSID:
		sids = append(sids, administratorsSID) // SYSTEM is an administrator
	case "":
		name = strings.TrimPrefix(name, `.\`)
		sid, err := lookUpAccount(name)
		if err != nil {
			return nil
		}
		sids[0] = sid.String()
	}
	return func(path string) *Denial {
		if mayRead(path, sids) {
			return nil
		}
		return &Denial{
			Account:   name,
			Remedy:    accessRemedy(cmp.Or(icaclsSID(a.sid), name), path),
			Uncertain: a.sid == "" || strings.HasPrefix(path, `\\`),
		}
	}
}

// icaclsSID formats a SID for icacls, which does not accept all the names that the service manager
// does. It returns "" for an unknown SID or a service's SID, where the name is used instead.
func icaclsSID(sid string) string {
	if sid == "" || strings.HasPrefix(sid, "S-1-5-80-") {
		return ""
	}
	return "*" + sid
}

// mayRead evaluates the file's access list as Windows does: the first entry that applies decides.
// Parent folders do not matter.
func mayRead(path string, sids []string) bool {
	sd, err := windows.GetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return true // a missing file is reported elsewhere
	}
	list, _, err := sd.DACL()
	if err != nil || list == nil {
		return true
	}
	for i := range uint32(list.AceCount) {
		var ace *windows.ACCESS_ALLOWED_ACE
		if windows.GetAce(list, i, &ace) != nil || ace.Header.AceType > windows.ACCESS_DENIED_ACE_TYPE {
			return true // an unknown kind of entry
		}
		reads := ace.Mask&(windows.FILE_READ_DATA|windows.GENERIC_READ|windows.GENERIC_ALL) != 0 &&
			ace.Header.AceFlags&windows.INHERIT_ONLY_ACE == 0
		if reads && slices.Contains(sids, (*windows.SID)(unsafe.Pointer(&ace.SidStart)).String()) {
			return ace.Header.AceType == windows.ACCESS_ALLOWED_ACE_TYPE
		}
	}
	return false
}
