package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/scom"
)

// This file turns observations into findings. It does no I/O and reads no clock.

// finding is the outcome of a check, without the part and step that it belongs to.
type finding struct {
	result           Result
	observed, remedy string
}

func passed(format string, args ...any) finding {
	return finding{result: ResultOK, observed: fmt.Sprintf(format, args...)}
}

func warned(observed, remedy string) finding {
	return finding{result: ResultWarning, observed: observed, remedy: remedy}
}

func failed(observed, remedy string) finding {
	return finding{result: ResultFail, observed: observed, remedy: remedy}
}

func notTried(format string, args ...any) finding {
	return finding{result: ResultNotTried, observed: fmt.Sprintf(format, args...)}
}

// evaluateRole explains what the account may do in the role that SCOM reports for it.
func evaluateRole(role string) finding {
	switch normalised := strings.NewReplacer("-", "", " ", "").Replace(strings.ToLower(role)); {
	case role == "":
		return notTried("SCOM does not report the account's role; reading is tested below, closing only with --probe-write ID")
	case strings.Contains(normalised, "readonly"):
		return warned("role "+role+": it may read alerts, but not close them",
			"for close requests give the account the role Operator")
	case !slices.Contains([]string{"operator", "advancedoperator", "author", "administrator"}, normalised):
		return passed("role %s; reading is tested below, closing only with --probe-write ID", role)
	}
	return passed("role %s: it may read and close alerts; closing is tested only with --probe-write ID", role)
}

// evaluateVersion describes SCOM's version, and lists the features that the console lacks.
func evaluateVersion(features scom.Features, group string) finding {
	var missing []string
	for _, feature := range []struct {
		label   string
		support scom.Support
	}{
		{"the CSRF token", features.CSRF},
		{"alertColumns", features.AlertColumns},
		{"ManagementGroup", features.ManagementGroup},
		{"alertDetails (owner, ticket and custom fields cannot be written)", features.AlertDetails},
		{"resetMonitorByAlertId (CloseUnhealthyMonitor reset cannot work)", features.ResetMonitor},
		{"UTC columns", features.UTCColumns},
	} {
		if feature.support == scom.Unsupported {
			missing = append(missing, feature.label)
		}
	}

	observed := features.Version()
	if group != "" {
		observed += ", management group " + group
	}
	if features.DateForm != "" {
		observed += ", dates in the form " + features.DateForm + ", times " + features.TimeCheck
	}
	if len(missing) > 0 {
		observed += "; without " + strings.Join(missing, ", ")
	}
	return passed("%s", observed)
}

// Thresholds for the difference between two clocks. Cursors use only SCOM's clock, so a difference
// loses no alerts. It does affect displayed times and Kerberos.
const (
	maxClockSkew    = 5 * time.Second
	maxKerberosSkew = 5 * time.Minute
)

// evaluateClock interprets by how much a server's clock is ahead of this machine's. uncertainty is
// the precision of the measurement.
func evaluateClock(ahead, uncertainty time.Duration, hasDate bool) finding {
	if !hasDate {
		return warned("the responses have no Date header",
			"cursors need SCOM's clock: find the proxy that removes the header")
	}

	skew := ahead
	direction := "ahead of"
	if ahead < 0 {
		skew = -ahead
		direction = "behind"
	}
	observed := fmt.Sprintf("its clock is %v %s this machine's (to within %v)",
		skew.Round(time.Second), direction, uncertainty.Round(time.Second))
	switch {
	case skew <= maxClockSkew+uncertainty:
		return passed("in sync with this machine's, to within %v", max(uncertainty, skew).Round(time.Second))
	case skew <= maxKerberosSkew:
		return warned(observed,
			"synchronise both with the same time server; nothing is lost, but times on the pages and in the log differ from SCOM's")
	}
	return warned(observed,
		"synchronise both with the same time server: beyond 5 minutes Kerberos authentication fails, "+
			"certificates may seem invalid, and a destination may treat alerts as old; nothing is lost")
}

const parkedRowsRemedy = "such rows are parked and shown on the Destinations page"

func evaluatePoll(stats alertStats) finding {
	observed := fmt.Sprintf("%d alerts changed in the last hour: %d open, %d closed; %d rows in %v",
		stats.alertCount(), stats.open, stats.closed, stats.rows, stats.duration.Round(time.Millisecond))
	if stats.undecodable > 0 {
		return warned(fmt.Sprintf("%s; %d rows cannot be parsed: %s", observed, stats.undecodable, stats.firstError),
			parkedRowsRemedy)
	}
	return passed("%s", observed)
}

// evaluateLateness warns at the same threshold as the status page: half the sum of OverlapSeconds
// and SettleSeconds.
func evaluateLateness(late, overlap, settle time.Duration) finding {
	if late*2 > overlap+settle {
		return warned(fmt.Sprintf("SCOM has shown a change up to %v after its timestamp", late.Round(time.Second)),
			"raise OverlapSeconds; check the load of SCOM's database")
	}
	return passed("SCOM has shown every change within %v of its timestamp, under the current leader",
		late.Round(time.Second))
}

// evaluateGet interprets the response to a GET at a LAM's address. A LAM is made for POST, so the
// result is only a hint.
func evaluateGet(status int, isHTML bool, location string, hasUser bool) finding {
	const caveat = "; only a POST shows whether it accepts events"
	switch {
	case status >= 300 && status < 400:
		return warned(fmt.Sprintf("GET is redirected to %s (HTTP %d)%s", location, status, caveat),
			alert.CauseEndpointRedirect.Remedy())
	case status == 401 || status == 403:
		if hasUser {
			return passed("it requires authentication (HTTP %d), as the settings expect%s", status, caveat)
		}
		return warned(fmt.Sprintf("it requires authentication (HTTP %d), but the settings have no credentials%s",
			status, caveat),
			"set Username and Password of the LAM")
	case status >= 500:
		return failed(fmt.Sprintf("GET returns HTTP %d", status), alert.CauseEndpointServerError.Remedy())
	case status == 404:
		return warned("GET returns HTTP 404: nothing is at this path"+caveat, alert.CauseEndpointPath.Remedy())
	case isHTML && status < 400:
		return warned(fmt.Sprintf("GET returns a web page (HTTP %d), perhaps a logon page%s", status, caveat),
			alert.CauseEndpointPath.Remedy())
	}
	return passed("the server responds (GET returns HTTP %d)%s", status, caveat)
}

const sudoRemedy = "run this with sudo, on Windows in an administrator's terminal"

// conclude returns the report's OK and Text. tolerable[i] means that a failure of checks[i] leaves
// OK true, because an equivalent server works or the check is of a peer.
func conclude(checks []Check, tolerable []bool) (ok bool, text string) {
	counts := map[Result]int{}
	ok = true
	onlyGrazeFailed := true // delivery does not need Graze, Moogsoft's REST API
	for i, check := range checks {
		counts[check.Result]++
		if check.Result != ResultFail {
			continue
		}
		if !tolerable[i] {
			ok = false
		}
		if check.Part != partGraze && check.Step != partGraze {
			onlyGrazeFailed = false
		}
	}

	switch {
	case slices.ContainsFunc(checks, func(h Check) bool { return h.Remedy == sudoRemedy }):
		text = "This account cannot read the node's files. "
	case !ok && onlyGrazeFailed:
		text = "Arrival in Moogsoft could not be verified. "
	case !ok && slices.ContainsFunc(checks, func(h Check) bool {
		return h.Result == ResultFail && !strings.HasPrefix(h.Step, stepSyncBack)
	}):
		text = "The failures above prevent delivery. "
	case counts[ResultFail] > 0:
		text = "Alerts can be delivered despite the failures above. "
	}
	return ok, text + fmt.Sprintf("%d failed, %s, %d skipped",
		counts[ResultFail], human.Count(counts[ResultWarning], "warning", "warnings"), counts[ResultNotTried])
}
