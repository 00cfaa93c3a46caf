package v1

import (
	"fmt"
	"time"

	"scomconnector/poller/kit/human"
)

// What can be tried by hand.
const (
	TryLAM  = "lam"
	TrySCOM = "scom"
)

// TryOrder is the body of POST /api/v1/try.
type TryOrder struct {
	What string `json:"what"` // TryLAM or TrySCOM
	// Destination limits TryLAM to the destination of this name. Leaders of releases up to 854f264 try all.
	Destination string `json:"destination,omitempty"`
	// Unlocked is the operator's word that the account whose log-on SCOM refuses was unlocked, or its password put right in the directory.
	// Without it a refused log-on is not tried: one too many locks the account.
	Unlocked bool `json:"unlocked,omitempty"`
}

// Tried is how a try by hand ended.
type Tried struct {
	Works bool   `json:"works"` // it answers as it should
	Text  string `json:"text"`  // that in a sentence, or why it does not and when it is tried again
}

// NextTry is a server that is away, and when it is tried again by itself.
type NextTry struct {
	What     string    `json:"what"` // TryLAM or TrySCOM
	Name     string    `json:"name"` // of the LAM or the console
	Pipeline string    `json:"pipeline"`
	At       time.Time `json:"at,omitzero"`    // zero: it is being tried now
	Since    time.Time `json:"since,omitzero"` // it was away
	Why      string    `json:"why"`            // in a few words; of a LAM or another destination
	Try      int       `json:"try"`            // how many there were in a row, with this one
	// Watched: connections to its port are tried all the time, and it is tried at once when they succeed again.
	Watched bool `json:"watched"`
	// Account is whose log-on SCOM refuses, and At when the next one is; empty: none is refused.
	Account string `json:"account"`
	// LogOn is the number that this log-on has with the same password. A directory that locks accounts counts them, too.
	LogOn int `json:"logOn"`
	// OnlyGroups: the console works, but cannot select the Groups of the pipelines that wait for it.
	OnlyGroups bool `json:"onlyGroups,omitempty"`
}

// Words are the sentence about it, in two parts: the time belongs between them, unless it is zero. Page and command line say the same.
func (n NextTry) Words(now time.Time) (before, after string) {
	switch {
	case n.At.IsZero() && n.What == TryLAM:
		return n.Name + " is being retried now.", ""
	case n.At.IsZero():
		return n.Name + " is being polled now.", ""
	case n.Account != "":
		return "The next logon of " + n.Account + " is at ",
			", in " + human.Duration(n.At.Sub(now)) + ", to avoid a lockout. A new password is used at once."
	case n.What != TryLAM:
		return n.Name + " will be polled again at ", ", in " + human.Duration(n.At.Sub(now)) + "."
	}
	more := ""
	if n.Watched {
		more = "; sooner if its port becomes reachable"
	}
	return n.Name + " will be retried at ", fmt.Sprintf(", in %s (attempt %d%s).", human.Duration(n.At.Sub(now)), n.Try, more)
}

// LogOnWarning is what to know before a refused log-on is tried by hand.
func LogOnWarning(number int) string {
	return fmt.Sprintf("This is logon attempt %d with the same password. Many domains lock an account after 5.", number)
}

// Span is a duration for people: 45 s, 2 min 33 s, 29 min, 3 h 5 min, 2 days.
func Span(d time.Duration) string { return human.Duration(d) }
