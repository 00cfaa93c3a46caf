package doctor

import (
	"fmt"
	"io"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Result is the result of one check.
type Result string

// The possible results. Only a check that was tried can be ResultOK.
const (
	ResultOK       Result = "ok"
	ResultWarning  Result = "warning"
	ResultFail     Result = "fail"
	ResultNotTried Result = "not tried"
)

// Check is the outcome of one step, such as the TLS handshake with one server.
type Check struct {
	// Part is the kind of subject: settings, node, disk, certificate, scom, lam, graze,
	// destination, etcd or peer.
	Part     string `json:"part"`
	Name     string `json:"name"` // of the server, file or member; may be empty
	Step     string `json:"step"`
	Result   Result `json:"result"`
	Observed string `json:"seen"`
	Remedy   string `json:"do"` // the action to take; may be empty
	// Milliseconds is the duration of the step, or 0 if it was not timed.
	Milliseconds float64 `json:"ms"`
}

// Report holds all checks, and a summary. The checks of this node come first, then those of SCOM,
// the destinations, etcd and the other members.
type Report struct {
	Node    string    `json:"node"` // the NodeID; empty if node.json cannot be read
	Version string    `json:"version"`
	Time    time.Time `json:"time"`
	// OK means that every failure is tolerable, for example because an equivalent server works.
	OK     bool    `json:"ok"`
	Text   string  `json:"text"` // the summary for people
	Checks []Check `json:"hops"`
}

// stepSpelling respells step names for display. The names in the JSON must not change.
var stepSpelling = strings.NewReplacer(" log-on", " logon")

// Print writes a line for each check, followed by the summary. Consecutive steps that were skipped
// for the same reason share a line.
func (r *Report) Print(w io.Writer) {
	for i := 0; i < len(r.Checks); i++ {
		check := r.Checks[i]
		for ; i+1 < len(r.Checks) && check.Result == ResultNotTried && sameReason(check, r.Checks[i+1]); i++ {
			check.Step += ", " + r.Checks[i+1].Step
		}
		if check.Part == "lam" && check.Name == "" { // without settings, the types of the destinations are unknown
			check.Part = "destinations"
		}
		line := fmt.Sprintf("%-10s %s: %s", string(check.Result), stepSpelling.Replace(check.label()), check.Observed)
		if check.Remedy != "" {
			line = strings.TrimSuffix(line, ".") + ". Action: " + check.Remedy
		}
		fmt.Fprintln(w, v1.OneLine(line)) // it may quote a server's text
	}
	fmt.Fprintf(w, "\n%s\n", v1.OneLine(r.Text))
}

func sameReason(a, b Check) bool {
	return b.Result == a.Result && b.Part == a.Part && b.Name == a.Name && b.Observed == a.Observed
}

// label names the check by its part, server and step.
func (c Check) label() string { return human.Join(" ", c.Part, c.Name, c.Step) }
