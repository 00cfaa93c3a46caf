package v1

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/kit/human"
)

// The kinds of server that an operator can retry.
const (
	TryLAM  = "lam" // a server of any destination
	TrySCOM = "scom"
)

// TryOrder is the body of POST /api/v1/try, which retries failing servers at once.
type TryOrder struct {
	What string `json:"what"` // TryLAM or TrySCOM
	// Destination limits TryLAM to the named destination.
	Destination string `json:"destination,omitempty"`
	// Unlocked confirms that the rejected account has been unlocked, or its password corrected in
	// the directory. That resets the count of its rejections. Without it, a rejected logon is not
	// retried, because too many attempts lock the account.
	Unlocked bool `json:"unlocked,omitempty"`
}

// Select returns the servers that the order retries.
func (o TryOrder) Select(tries []NextTry) []NextTry {
	return slices.DeleteFunc(slices.Clone(tries), func(n NextTry) bool {
		isOtherDestination := o.Destination != "" && o.Destination != Pipeline{Name: n.Pipeline}.Destination()
		return n.What != o.What || isOtherDestination
	})
}

// PausedLogon returns the server whose paused logon makes the order need Unlocked. An order for
// several destinations does not need it while one of them can be retried without.
func (o TryOrder) PausedLogon(tries []NextTry) (paused NextTry, found bool) {
	for _, n := range o.Select(tries) {
		switch {
		case n.IsLogonPaused():
			paused, found = n, true
		case o.What == TryLAM:
			return NextTry{}, false
		}
	}
	return paused, found
}

// Tried is the response to a TryOrder.
type Tried struct {
	Works bool   `json:"works"` // the retry succeeded, or there was nothing to retry
	Text  string `json:"text"`  // the result as a sentence; after a failure, the reason and the next retry
}

// NextTry is a server that is down, with its next automatic retry.
type NextTry struct {
	What     string    `json:"what"`               // TryLAM or TrySCOM
	Name     string    `json:"name"`               // name of the destination's server or of the SCOM console
	Pipeline string    `json:"pipeline"`           // a pipeline that waits for the server
	At       time.Time `json:"at,omitzero"`        // time of the next retry; zero while a retry is in progress
	Since    time.Time `json:"since,omitzero"`     // start of the outage; only with TryLAM
	Why      string    `json:"why"`                // why the server is down, in a few words; only with TryLAM
	Response string    `json:"response,omitempty"` // the body of the last HTTP response, without secrets; only with TryLAM
	Try      int       `json:"try"`                // number of the next attempt in this run of failures
	// Watched is set if the server's port is probed continuously, so that the server is retried as
	// soon as it accepts connections.
	Watched bool `json:"watched"`
	// Account is the account whose logon SCOM rejects. If it is set, At is the time of the next
	// logon.
	Account string `json:"account"`
	// LogOn is the number of the next logon attempt with the same password. It matters because the
	// domain may lock the account after a few failures. It is 0 unless logons are paused.
	LogOn int `json:"logOn"`
	// OnlyGroups is set if the console works, but cannot filter alerts by the SCOM groups in the
	// setting Groups, which the waiting pipelines need.
	OnlyGroups bool `json:"onlyGroups,omitempty"`
}

// IsLogonPaused reports whether the server waits for an account that was rejected. A destination has
// no Account, because its user name may be a secret key.
func (n NextTry) IsLogonPaused() bool { return n.Account != "" || n.LogOn > 0 }

// Words returns a sentence about the retry, in two parts. The caller puts the formatted At between
// them, unless At is zero. The page and the command line share this wording.
func (n NextTry) Words(now time.Time) (before, after string) {
	switch {
	case n.At.IsZero() && n.What == TryLAM:
		return n.Name + " is being retried now.", ""
	case n.At.IsZero():
		return n.Name + " is being polled now.", ""
	case n.IsLogonPaused():
		return "The next logon of " + cmp.Or(n.Account, "the account for "+n.Name) + " is at ",
			", in " + human.Duration(n.At.Sub(now)) + ", to avoid a lockout. A new password is used at once."
	case n.What != TryLAM:
		return n.Name + " will be polled again at ", ", in " + human.Duration(n.At.Sub(now)) + "."
	}
	watchNote := ""
	if n.Watched {
		watchNote = "; sooner if its port becomes reachable"
	}
	return n.Name + " will be retried at ", fmt.Sprintf(", in %s (attempt %d%s).", human.Duration(n.At.Sub(now)), n.Try,
		watchNote)
}

// LogOnWarning returns the warning to show before an operator retries a rejected logon.
func LogOnWarning(attempt int) string {
	return fmt.Sprintf("This is logon attempt %d with the same password. Many domains lock an account after 5.", attempt)
}
