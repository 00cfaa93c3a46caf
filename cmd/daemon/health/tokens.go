package health

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

// UnusableToken is a member's token file that is missing, empty or malformed.
type UnusableToken struct{ Node, Key, Reason string }

// tokenFindings reports the token files whose requests are refused.
func (in *Snapshot) tokenFindings() []finding {
	var out []finding
	for _, t := range in.UnusableTokens {
		f := minorFinding(Key{Cause: alert.CauseTokenUnusable, Subject: t.Node + " " + t.Key})
		f.alsoWarning = true
		out = append(out, f.withWording(wording.Facts{Node: t.Node, Detail: t.Key + ": " + t.Reason}))
	}
	return out
}
