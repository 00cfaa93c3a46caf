package rest

import (
	"strings"
	"time"
)

// The SDK gateway is this program's emulation of SCOM's web console on top of SCOM's SDK. It
// supports these headers and paths in addition to those of a real web console.
const (
	// HeaderGateway is set in a gateway's response to PathAuthMode, so that a client knows in
	// advance that the logon may take as long as SDKLogOnTimeout.
	HeaderGateway = "Scomconnector-Gateway"
	// HeaderLanguage in a logon request selects the language of display names, such as DEU.
	HeaderLanguage = "Scomconnector-Language"
	// HeaderComputers in a logon request opens a session that is only for listing computers at
	// PathObjectState.
	HeaderComputers = "Scomconnector-Computers"
	// HeaderListings, together with HeaderEvents, opens a session that is only for listing the open
	// alerts. A gateway that ignores it serves that session with its process for events.
	HeaderListings = "Scomconnector-Listings"

	PathResetResult = "/data/monitorResetResult" // followed by the alert's id; returns a ResetResult
	PathSDKCheck    = "/resources/sdkCheck"      // returns an SDKCheck

	// Each of these paths is followed by the id of a rule or monitor.
	PathSDKRule      = "/data/sdkRule"
	PathSDKMonitor   = "/data/sdkMonitor"
	PathSDKKnowledge = "/data/sdkKnowledge"
)

// SDKLogOnTimeout is how long a logon through the SDK may take. It is long because the SDK fetches
// a cache of types from the server.
const SDKLogOnTimeout = 2 * time.Minute

// DefaultLanguage is the language of display names if the logon selects none.
const DefaultLanguage = "ENU"

// IsLanguage reports whether text has the form of a Windows language code: three capital letters.
func IsLanguage(text string) bool {
	return len(text) == 3 && !strings.ContainsFunc(text, func(r rune) bool { return r < 'A' || r > 'Z' })
}

// ResetResult is the result of the last request to reset the SCOM monitor that raised an alert to
// healthy.
type ResetResult struct {
	Finished bool   `json:"ended"`   // also false if the gateway knows of no reset
	Failure  string `json:"failure"` // empty if the reset has succeeded or is not finished
}

// SDKCheck is the result of comparing the installed SDK with the .NET members (constructors,
// methods and properties) that the helper program scomsdk.exe uses.
type SDKCheck struct {
	Members int             `json:"members"` // how many members were checked
	Missing []MissingMember `json:"missing"`
}

// MissingMember is a .NET member that the installed SDK lacks, or declares with other types.
type MissingMember struct {
	Member    string `json:"member"`
	NeededFor string `json:"need"` // the feature that does not work without the member
}

// Essential reports whether alerts cannot be read or closed without the member.
func (m MissingMember) Essential() bool { return m.NeededFor == "polls" || m.NeededFor == "closes" }
