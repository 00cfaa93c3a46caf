package service

import (
	"crypto/sha1" //nolint:gosec // Windows itself makes the SIDs of services with it
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"
)

// account describes the Windows account that a service runs under.
type account struct {
	name            string // as the service manager expects it; empty means LocalSystem
	sid             string // empty if it must be looked up
	needsPassword   bool   // the operator must supply a password
	isManaged       bool   // Active Directory manages its password
	needsLogonRight bool   // it must be granted the right to log on as a service
	networkName     string // the account that other machines see; empty if they do not know it
}

const systemSID = "S-1-5-18"

// virtualAccountPrefix begins the name of the virtual account that Windows provides for each
// service.
const virtualAccountPrefix = `NT SERVICE\`

// systemAccounts lists the built-in accounts. The service manager accepts these names whatever the
// system's language, but an account lookup does not.
var systemAccounts = map[string]account{
	"LOCALSYSTEM":    {sid: systemSID},
	"SYSTEM":         {sid: systemSID},
	"LOCALSERVICE":   {sid: "S-1-5-19", name: `NT AUTHORITY\LocalService`},
	"NETWORKSERVICE": {sid: "S-1-5-20", name: `NT AUTHORITY\NetworkService`},
}

// accountOf describes the account with the given name. computer is the machine's own domain
// account, which is how most built-in and virtual accounts appear on the network.
func accountOf(name, computer string) account {
	upper := strings.ToUpper(name)
	short := strings.TrimPrefix(strings.TrimPrefix(upper, `NT AUTHORITY\`), `.\`)
	if a, ok := systemAccounts[strings.ReplaceAll(short, " ", "")]; ok {
		if a.sid != "S-1-5-19" { // LocalService is anonymous
			a.networkName = computer
		}
		return a
	}
	if strings.HasPrefix(upper, virtualAccountPrefix) {
		return account{name: name, sid: serviceSID(name[len(virtualAccountPrefix):]), networkName: computer}
	}
	managed := strings.HasSuffix(name, "$")
	return account{name: name, needsPassword: !managed, isManaged: managed, needsLogonRight: true, networkName: name}
}

// serviceSID returns the SID of NT SERVICE\NAME. Windows derives it from the SHA-1 of the
// upper-case name in UTF-16.
func serviceSID(name string) string {
	var raw []byte
	for _, u := range utf16.Encode([]rune(strings.ToUpper(name))) {
		raw = binary.LittleEndian.AppendUint16(raw, u)
	}
	sum := sha1.Sum(raw)
	sid := "S-1-5-80"
	for i := 0; i < len(sum); i += 4 {
		sid += fmt.Sprintf("-%d", binary.LittleEndian.Uint32(sum[i:]))
	}
	return sid
}

// accessList returns a folder's complete access list in SDDL. It blocks inherited rights, so that
// ordinary users of the machine can read neither data nor secrets. Callers pass the service's own
// SID as well as its account's, because datadir.Create recognises a service's folder by that SID.
func accessList(sids ...string) string {
	list := "D:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)"
	for _, sid := range sids {
		if entry := "(A;OICI;FA;;;" + sid + ")"; sid != systemSID && !strings.Contains(list, entry) {
			list += entry
		}
	}
	return list
}
