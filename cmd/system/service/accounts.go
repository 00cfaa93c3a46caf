package service

import (
	"crypto/sha1" //nolint:gosec // Windows itself makes the SIDs of services with it
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"
)

// account is what Windows has to be told about the account that a service runs under.
type account struct {
	name      string // as the service manager takes it; empty: LocalSystem
	sid       string // empty: has to be looked up
	password  bool   // somebody types it
	managed   bool   // Active Directory changes its password
	grant     bool   // it may not log on as a service unless somebody lets it
	elsewhere string // who it is to other machines; empty: nobody they know
}

const systemSID = "S-1-5-18"

// virtualAccounts are those that Windows makes for each service.
const virtualAccounts = `NT SERVICE\`

// systemAccounts are Windows' own. The service manager takes these names in any language of the system, and the look-up of accounts
// does not know them.
var systemAccounts = map[string]account{
	"LOCALSYSTEM":    {sid: systemSID},
	"SYSTEM":         {sid: systemSID},
	"LOCALSERVICE":   {sid: "S-1-5-19", name: `NT AUTHORITY\LocalService`},
	"NETWORKSERVICE": {sid: "S-1-5-20", name: `NT AUTHORITY\NetworkService`},
}

// accountOf reads the name of an account; computer is the machine's own account in its domain, as which most others appear on the
// network.
func accountOf(name, computer string) account {
	upper := strings.ToUpper(name)
	short := strings.TrimPrefix(strings.TrimPrefix(upper, `NT AUTHORITY\`), `.\`)
	if a, is := systemAccounts[strings.ReplaceAll(short, " ", "")]; is {
		if a.sid != "S-1-5-19" { // LocalService is anonymous
			a.elsewhere = computer
		}
		return a
	}
	if strings.HasPrefix(upper, virtualAccounts) {
		return account{name: name, sid: serviceSID(name[len(virtualAccounts):]), elsewhere: computer}
	}
	managed := strings.HasSuffix(name, "$")
	return account{name: name, password: !managed, managed: managed, grant: true, elsewhere: name}
}

// serviceSID is the SID of NT SERVICE\NAME: SHA-1 over the upper case name in UTF-16, as Windows makes it.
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

// accessList is the folder's whole access list in SDDL: inherited rights are cut off, so that ordinary users of the machine read
// neither data nor secrets. Callers list the service's own SID beside its account: datadir.Create recognises a service's folder by it.
func accessList(sids ...string) string {
	list := "D:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)"
	for _, sid := range sids {
		if entry := "(A;OICI;FA;;;" + sid + ")"; sid != systemSID && !strings.Contains(list, entry) {
			list += entry
		}
	}
	return list
}
