package doctor

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/scom"
)

// This file turns observations into findings. It does no I/O and reads no clock.

// finding is the outcome of a check, without the part and step that it belongs to.
type finding struct {
	result           Result
	observed, remedy string
}

func passed(format string, args ...any) finding {
	return finding{result: ResultOK, observed: fmt.Sprintf(format, args...), remedy: ""}
}

func notTried(format string, args ...any) finding {
	return finding{result: ResultNotTried, observed: fmt.Sprintf(format, args...), remedy: ""}
}

// evaluateLookupError explains why a host name did not resolve.
func evaluateLookupError(host string, err error) finding {
	f := finding{
		result:   ResultFail,
		observed: host + ": " + err.Error(),
		remedy:   "check the spelling, and the DNS servers of this machine",
	}
	if dns, is := errors.AsType[*net.DNSError](err); is {
		switch {
		case dns.IsNotFound:
			f.observed = "host not found: " + host
		case dns.IsTimeout || dns.IsTemporary:
			f.observed = "the DNS server does not respond for " + host
			f.remedy = "check the DNS servers of this machine"
		}
	}
	return f
}

// evaluateDialError explains why a TCP connection failed.
func evaluateDialError(address string, err error) finding {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, wsaConnRefused):
		return finding{
			result:   ResultFail,
			observed: address + " refuses the connection",
			remedy:   "check the port, and that the service is running",
		}
	case errors.Is(err, context.DeadlineExceeded), isTimeout(err):
		return finding{
			result:   ResultFail,
			observed: address + " does not respond",
			remedy:   "a firewall may block the connection, or the machine is down: open the port from this machine",
		}
	}
	return finding{
		result:   ResultFail,
		observed: fmt.Sprintf("%s is unreachable: %v", address, err),
		remedy:   "check the network route from this machine",
	}
}

// wsaConnRefused is Windows' equivalent of ECONNREFUSED.
const wsaConnRefused = syscall.Errno(10061)

func isTimeout(err error) bool {
	netErr, is := errors.AsType[net.Error](err)
	return is && netErr.Timeout()
}

// expiryWarningPeriods gives, by kind of server, how long before a certificate expires doctor
// warns. Other kinds use netfault.ExpiryWarningPeriod.
var expiryWarningPeriods = map[string]time.Duration{"peer": settings.NodeCertWarningPeriod, "etcd": 30 * 24 * time.Hour}

// evaluateChain interprets a TLS handshake, from its error and the certificates that the server
// presented. unverifiedReason is the setting that turned verification off, if any.
func evaluateChain(serverKind string, chain []*x509.Certificate, err error, unverifiedReason string, now time.Time) finding {
	expiry := certfile.FirstExpiry(chain)
	observed := ""
	if len(chain) > 0 {
		observed = fmt.Sprintf("%s, signed by %s, valid until %s (%s)", subjectName(chain[0]), issuerName(chain[0]), expiry.Format(time.DateOnly), formatDaysLeft(expiry.Sub(now)))
	}

	switch {
	case err != nil:
		f := evaluateHandshakeError(serverKind, err)
		if observed != "" {
			f.observed += ": " + observed
			if flaw := certificateFlaw(chain[0], err); flaw != "" {
				f.remedy = "have the certificate reissued, because " + flaw + pinAdvice[serverKind]
			}
		}
		return f
	case unverifiedReason != "":
		return finding{
			result:   ResultWarning,
			observed: observed + "; not verified (" + unverifiedReason + ")",
			remedy:   "the password can be intercepted: set CaFile, and remove InsecureSkipVerify",
		}
	case expiry.Sub(now) < 0: // a pinned certificate is accepted after it expires
		return finding{
			result:   ResultWarning,
			observed: observed,
			remedy:   "it is still accepted because MoogPublicKey pins it; renew it when you can",
		}
	case expiry.Sub(now) < cmp.Or(expiryWarningPeriods[serverKind], netfault.ExpiryWarningPeriod):
		return finding{result: ResultWarning, observed: observed, remedy: "renew it: after that day nothing is delivered"}
	}
	return passed("%s", observed)
}

// certificateFlaw returns why a certificate would be rejected even with the right CA and host name,
// or "" if it has no such flaw.
func certificateFlaw(c *x509.Certificate, err error) string {
	switch kind, _ := netfault.Classify(err); {
	case kind == netfault.WrongHost && len(certfile.Names(c)) == 0:
		return "it has no Subject Alternative Name"
	case kind == netfault.Untrusted && c.SignatureAlgorithm == x509.SHA1WithRSA:
		return "it is signed with SHA-1"
	}
	return ""
}

const pinAdvicePrefix = "; or put the server's own certificate into "

// pinAdvice offers pinning as an alternative remedy, by kind of server.
var pinAdvice = map[string]string{"scom": pinAdvicePrefix + "CaFile", "destination": pinAdvicePrefix + "CaFile", "lam": pinAdvicePrefix + "MoogPublicKey"}

func subjectName(c *x509.Certificate) string {
	if len(c.DNSNames) > 0 {
		return c.DNSNames[0]
	}
	return cmp.Or(c.Subject.CommonName, "a certificate without a name")
}

func issuerName(c *x509.Certificate) string {
	switch {
	case c.Issuer.String() == c.Subject.String():
		return "itself"
	case c.Issuer.CommonName != "":
		return c.Issuer.CommonName
	}
	return c.Issuer.String()
}

func formatDaysLeft(d time.Duration) string {
	n := int(d / (24 * time.Hour))
	switch {
	case d < 0:
		return "expired"
	case n == 0:
		return "less than a day left"
	}
	return human.Count(n, "day left", "days left")
}

// evaluateHandshakeError explains a failed TLS handshake with this kind of server.
func evaluateHandshakeError(serverKind string, err error) finding {
	if isTimeout(err) || errors.Is(err, context.DeadlineExceeded) {
		return finding{
			result:   ResultFail,
			observed: "the server accepted the connection, but the TLS handshake timed out",
			remedy:   "check what listens on that port, and any firewall or proxy on the way",
		}
	}

	kind, text := netfault.Classify(err)
	f := finding{result: ResultFail, observed: "it " + text, remedy: causeAt(serverKind, kind).Remedy()}
	switch kind {
	case netfault.Untrusted:
		f.observed = "the certificate is not signed by a CA that this machine trusts"
	case netfault.WrongHost:
		e, _ := errors.AsType[x509.HostnameError](err)
		f.observed = fmt.Sprintf("the certificate is not valid for %q", e.Host)
	case netfault.Expired:
		f.observed = "the certificate has expired, or is not valid yet by this machine's clock"
	case netfault.NoTLS:
		f.observed = "the server does not use TLS on this port"
	case netfault.HandshakeCut: // the standard remedy would be to run doctor
		f.remedy = "check that the service runs, and has a certificate for this port and an ECDHE cipher suite; " +
			"check any firewall or load balancer on the way; if the port has no TLS, use http"
	case netfault.NeedsClientCert, netfault.MayNeedClientCert:
	case netfault.Other: // the connector's own verification rejected the certificate
		f.observed = "the TLS handshake failed: " + err.Error()
		f.remedy = "check the certificates on both sides"
	default:
		f.observed += ": " + err.Error()
	}
	return f
}

// causeAt returns the cause that a node would report for this network fault at this kind of server.
func causeAt(serverKind string, kind netfault.Kind) alert.Cause {
	switch serverKind {
	case "scom":
		return kind.ConsoleCause()
	case "lam":
		return kind.EndpointCause()
	case "peer":
		return alert.CauseNodeHandshake
	case "etcd":
		return cmp.Or(etcdCauses[kind], kind.EndpointCause())
	}
	return kind.EndpointCause().ForNonLAM()
}

var etcdCauses = map[netfault.Kind]alert.Cause{
	netfault.Untrusted: alert.CauseEtcdUnknownAuthority, netfault.WrongHost: alert.CauseEtcdWrongHost, netfault.Expired: alert.CauseEtcdCertInvalid,
	netfault.NeedsClientCert: alert.CauseEtcdNeedsClientCert, netfault.MayNeedClientCert: alert.CauseEtcdNeedsClientCert,
}

// evaluateRole explains what the account may do in the role that SCOM reports for it.
func evaluateRole(role string) finding {
	switch normalised := strings.NewReplacer("-", "", " ", "").Replace(strings.ToLower(role)); {
	case role == "":
		return finding{
			result:   ResultNotTried,
			observed: "SCOM does not report the account's role; reading is tested below, closing only with --probe-write ID",
			remedy:   "",
		}
	case strings.Contains(normalised, "readonly"):
		return finding{
			result:   ResultWarning,
			observed: "role " + role + ": it may read alerts, but not close them",
			remedy:   "for close requests give the account the role Operator",
		}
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
		{"the CSRF token", features.CSRF}, {"alertColumns", features.AlertColumns}, {"ManagementGroup", features.ManagementGroup}, {"alertDetails (owner, ticket and custom fields cannot be written)", features.AlertDetails},
		{"resetMonitorByAlertId (CloseUnhealthyMonitor reset cannot work)", features.ResetMonitor}, {"UTC columns", features.UTCColumns},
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
		return finding{
			result:   ResultWarning,
			observed: "the responses have no Date header",
			remedy:   "cursors need SCOM's clock: find the proxy that removes the header",
		}
	}

	skew := ahead
	direction := "ahead of"
	if ahead < 0 {
		skew = -ahead
		direction = "behind"
	}
	observed := fmt.Sprintf("its clock is %v %s this machine's (to within %v)", skew.Round(time.Second), direction, uncertainty.Round(time.Second))
	switch {
	case skew <= maxClockSkew+uncertainty:
		return passed("in sync with this machine's, to within %v", max(uncertainty, skew).Round(time.Second))
	case skew <= maxKerberosSkew:
		return finding{
			result:   ResultWarning,
			observed: observed,
			remedy:   "synchronise both with the same time server; nothing is lost, but times on the pages and in the log differ from SCOM's",
		}
	}
	return finding{
		result:   ResultWarning,
		observed: observed,
		remedy: "synchronise both with the same time server: beyond 5 minutes Kerberos authentication fails, " +
			"certificates may seem invalid, and a destination may treat alerts as old; nothing is lost",
	}
}

const parkedRowsRemedy = "such rows are parked and shown on the Destinations page"

func evaluatePoll(stats alertStats) finding {
	observed := fmt.Sprintf("%d alerts changed in the last hour: %d open, %d closed; %d rows in %v",
		stats.alertCount(), stats.open, stats.closed, stats.rows, stats.duration.Round(time.Millisecond))
	if stats.undecodable > 0 {
		return finding{
			result:   ResultWarning,
			observed: fmt.Sprintf("%s; %d rows cannot be parsed: %s", observed, stats.undecodable, stats.firstError),
			remedy:   parkedRowsRemedy,
		}
	}
	return passed("%s", observed)
}

// evaluateLateness warns at the same threshold as the status page: half the sum of OverlapSeconds
// and SettleSeconds.
func evaluateLateness(late, overlap, settle time.Duration) finding {
	if late*2 > overlap+settle {
		return finding{
			result:   ResultWarning,
			observed: fmt.Sprintf("SCOM has shown a change up to %v after its timestamp", late.Round(time.Second)),
			remedy:   "raise OverlapSeconds; check the load of SCOM's database",
		}
	}
	return passed("SCOM has shown every change within %v of its timestamp, under the current leader", late.Round(time.Second))
}

// evaluateGet interprets the response to a GET at a LAM's address. A LAM is made for POST, so the
// result is only a hint.
func evaluateGet(status int, isHTML bool, location string, hasUser bool) finding {
	const caveat = "; only a POST shows whether it accepts events"
	switch {
	case status >= 300 && status < 400:
		return finding{
			result:   ResultWarning,
			observed: fmt.Sprintf("GET is redirected to %s (HTTP %d)%s", location, status, caveat),
			remedy:   alert.CauseEndpointRedirect.Remedy(),
		}
	case status == 401 || status == 403:
		if hasUser {
			return passed("it requires authentication (HTTP %d), as the settings expect%s", status, caveat)
		}
		return finding{
			result: ResultWarning,
			observed: fmt.Sprintf("it requires authentication (HTTP %d), but the settings have no credentials%s",
				status, caveat),
			remedy: "set Username and Password of the LAM",
		}
	case status >= 500:
		return finding{
			result:   ResultFail,
			observed: fmt.Sprintf("GET returns HTTP %d", status),
			remedy:   alert.CauseEndpointServerError.Remedy(),
		}
	case status == 404:
		return finding{
			result:   ResultWarning,
			observed: "GET returns HTTP 404: nothing is at this path" + caveat,
			remedy:   alert.CauseEndpointPath.Remedy(),
		}
	case isHTML && status < 400:
		return finding{
			result:   ResultWarning,
			observed: fmt.Sprintf("GET returns a web page (HTTP %d), perhaps a logon page%s", status, caveat),
			remedy:   alert.CauseEndpointPath.Remedy(),
		}
	}
	return passed("the server responds (GET returns HTTP %d)%s", status, caveat)
}

// Thresholds for the file system of DataDir.
const (
	minFreeBytes      = 1 << 30  // warn below this; it holds months of state, snapshots and logs
	criticalFreeBytes = 64 << 20 // fail below this; a snapshot may no longer fit
	slowSyncTime      = 50 * time.Millisecond
	criticalSyncTime  = 500 * time.Millisecond // comparable to the cluster's timeouts
)

func evaluateFreeSpace(free uint64) finding {
	observed := fmt.Sprintf("%s free", human.Size(free))
	switch {
	case free < criticalFreeBytes:
		return finding{
			result:   ResultFail,
			observed: observed,
			remedy:   "free space on the file system of DataDir: delivery stops when it is full",
		}
	case free < minFreeBytes:
		return finding{result: ResultWarning, observed: observed, remedy: "free space on the file system of DataDir"}
	}
	return passed("%s", observed)
}

// evaluateWriteError explains why a file could not be created, written or synced.
func evaluateWriteError(err error) finding {
	f := finding{
		result:   ResultFail,
		observed: "nothing can be written: " + err.Error(),
		remedy:   alert.CauseStoreFailed.Remedy(),
	}
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, errorDiskFull):
		f.observed = "nothing can be written: the disk is full"
		f.remedy = "free space on the file system of DataDir"
	case errors.Is(err, fs.ErrPermission):
		f.remedy = "let this account write in DataDir, or run doctor under the node's account"
	}
	return f
}

// errorDiskFull is Windows' equivalent of ENOSPC.
const errorDiskFull = syscall.Errno(112)

func evaluateSync(median, worst time.Duration) finding {
	observed := fmt.Sprintf("fdatasync takes %v, at worst %v", roundForDisplay(median), roundForDisplay(worst))
	switch {
	case median >= criticalSyncTime:
		return finding{
			result:   ResultFail,
			observed: observed,
			remedy:   "the cluster would treat this disk as failed: put DataDir on a local disk",
		}
	case median >= slowSyncTime:
		return finding{
			result:   ResultWarning,
			observed: observed,
			remedy:   "every batch waits for it: put DataDir on a faster disk",
		}
	}
	return passed("%s", observed)
}

func roundForDisplay(d time.Duration) time.Duration {
	if d < time.Millisecond {
		return d.Round(time.Microsecond)
	}
	return d.Round(100 * time.Microsecond)
}

const sudoRemedy = "run this with sudo, on Windows in an administrator's terminal"

// conclude returns the report's OK and Text. tolerable[i] means that a failure of checks[i] does
// not stop delivery, for example because an equivalent server works.
func conclude(checks []Check, tolerable []bool) (ok bool, text string) {
	counts := map[Result]int{}
	ok = true
	onlyGrazeFailed := true // a node does not need Graze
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
	case !ok && slices.ContainsFunc(checks, func(h Check) bool { return h.Result == ResultFail && !strings.HasPrefix(h.Step, stepSyncBack) }):
		text = "The failures above prevent delivery. "
	case counts[ResultFail] > 0:
		text = "Alerts can be delivered despite the failures above. "
	}
	return ok, text + fmt.Sprintf("%d failed, %s, %d skipped", counts[ResultFail], human.Count(counts[ResultWarning], "warning", "warnings"), counts[ResultNotTried])
}
