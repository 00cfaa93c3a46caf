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

// What was seen, and what it means: no I/O and no clock in this file.

// finding is a hop's result without its place.
type finding struct {
	result   Result
	seen, do string
}

func ok(format string, args ...any) finding { return finding{OK, fmt.Sprintf(format, args...), ""} }

func notTried(format string, args ...any) finding {
	return finding{NotTried, fmt.Sprintf(format, args...), ""}
}

// judgeName is for a name that did not resolve.
func judgeName(host string, err error) finding {
	f := finding{Fail, host + ": " + err.Error(), "check the spelling, and the DNS servers of this machine"}
	if dns, is := errors.AsType[*net.DNSError](err); is {
		switch {
		case dns.IsNotFound:
			f.seen = "host not found: " + host
		case dns.IsTimeout || dns.IsTemporary:
			f.seen, f.do = "the DNS server does not respond for "+host, "check the DNS servers of this machine"
		}
	}
	return f
}

// judgeDial is for a connection that was not made.
func judgeDial(address string, err error) finding {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, wsaConnRefused):
		return finding{Fail, address + " refuses the connection", "check the port, and that the service is running"}
	case errors.Is(err, context.DeadlineExceeded), isTimeout(err):
		return finding{Fail, address + " does not respond", "a firewall may block the connection, or the machine is down: open the port from this machine"}
	}
	return finding{Fail, fmt.Sprintf("%s is unreachable: %v", address, err), "check the network route from this machine"}
}

// wsaConnRefused is what Windows says where others say ECONNREFUSED.
const wsaConnRefused = syscall.Errno(10061)

func isTimeout(err error) bool {
	late, is := errors.AsType[net.Error](err)
	return is && late.Timeout()
}

// expirySoon is when to warn of the certificates of servers other than SCOM and destinations.
var expirySoon = map[string]time.Duration{"peer": settings.NodeExpirySoon, "etcd": 30 * 24 * time.Hour}

// judgeChain is for the certificates that a server showed, whether they were accepted or not. unchecked is why nobody looked at them.
func judgeChain(server string, chain []*x509.Certificate, err error, unchecked string, now time.Time) finding {
	end := certfile.FirstEnd(chain)
	seen := ""
	if len(chain) > 0 {
		seen = fmt.Sprintf("%s, signed by %s, valid until %s (%s)", subject(chain[0]), issuer(chain[0]), end.Format(time.DateOnly), days(end.Sub(now)))
	}
	switch {
	case err != nil:
		f := judgeHandshake(server, err)
		if seen != "" {
			f.seen += ": " + seen
			if flaw := flawOf(chain[0], err); flaw != "" {
				f.do = "have the certificate reissued, because " + flaw + orPin[server]
			}
		}
		return f
	case unchecked != "":
		return finding{Warning, seen + "; not verified (" + unchecked + ")", "the password can be intercepted: set CaFile, and remove InsecureSkipVerify"}
	case end.Sub(now) < 0: // a pin does not mind
		return finding{Warning, seen, "it is still accepted because MoogPublicKey pins it; renew it when you can"}
	case end.Sub(now) < cmp.Or(expirySoon[server], netfault.ExpirySoon):
		return finding{Warning, seen, "renew it: after that day nothing is delivered"}
	}
	return ok("%s", seen)
}

// flawOf is why a certificate is rejected even with the right CA and host name; empty if it has no such flaw.
func flawOf(c *x509.Certificate, err error) string {
	switch kind, _ := netfault.Of(err); {
	case kind == netfault.WrongHost && len(certfile.Names(c)) == 0:
		return "it has no Subject Alternative Name"
	case kind == netfault.Untrusted && c.SignatureAlgorithm == x509.SHA1WithRSA:
		return "it is signed with SHA-1"
	}
	return ""
}

const pinIn = "; or put the server's own certificate into "

var orPin = map[string]string{"scom": pinIn + "CaFile", "destination": pinIn + "CaFile", "lam": pinIn + "MoogPublicKey"}

func subject(c *x509.Certificate) string {
	if len(c.DNSNames) > 0 {
		return c.DNSNames[0]
	}
	return cmp.Or(c.Subject.CommonName, "a certificate without a name")
}

func issuer(c *x509.Certificate) string {
	switch {
	case c.Issuer.String() == c.Subject.String():
		return "itself"
	case c.Issuer.CommonName != "":
		return c.Issuer.CommonName
	}
	return c.Issuer.String()
}

func days(d time.Duration) string {
	n := int(d / (24 * time.Hour))
	switch {
	case d < 0:
		return "expired"
	case n == 0:
		return "less than a day left"
	}
	return human.Count(n, "day left", "days left")
}

// judgeHandshake is for a handshake that failed with this kind of server.
func judgeHandshake(server string, err error) finding {
	if isTimeout(err) || errors.Is(err, context.DeadlineExceeded) {
		return finding{Fail, "the server accepted the connection, but the TLS handshake timed out",
			"check what listens on that port, and any firewall or proxy on the way"}
	}
	kind, text := netfault.Of(err)
	f := finding{Fail, "it " + text, causeAt(server, kind).Do()}
	switch kind {
	case netfault.Untrusted:
		f.seen = "the certificate is not signed by a CA that this machine trusts"
	case netfault.WrongHost:
		e, _ := errors.AsType[x509.HostnameError](err)
		f.seen = fmt.Sprintf("the certificate is not valid for %q", e.Host)
	case netfault.Expired:
		f.seen = "the certificate has expired, or is not valid yet by this machine's clock"
	case netfault.NoTLS:
		f.seen = "the server does not use TLS on this port"
	case netfault.HandshakeCut: // the table's action is to run doctor
		f.do = "check that the service runs, and has a certificate for this port and an ECDHE cipher suite; " +
			"check any firewall or load balancer on the way; if the port has no TLS, use http"
	case netfault.WantsCertificate, netfault.MayWantCertificate:
	case netfault.Other: // our own check of the certificate
		f.seen, f.do = "the TLS handshake failed: "+err.Error(), "check the certificates on both sides"
	default:
		f.seen += ": " + err.Error()
	}
	return f
}

// causeAt is the cause that a node reports for this fault at this kind of server.
func causeAt(server string, kind netfault.Kind) alert.Cause {
	switch server {
	case "scom":
		return kind.AtConsole()
	case "lam":
		return kind.AtLAM()
	case "peer":
		return alert.CauseNodeHandshake
	case "etcd":
		return cmp.Or(atEtcd[kind], kind.AtLAM())
	}
	return kind.AtLAM().Elsewhere()
}

var atEtcd = map[netfault.Kind]alert.Cause{
	netfault.Untrusted: alert.CauseEtcdAuthority, netfault.WrongHost: alert.CauseEtcdHost, netfault.Expired: alert.CauseEtcdTime,
	netfault.WantsCertificate: alert.CauseEtcdClient, netfault.MayWantCertificate: alert.CauseEtcdClient,
}

// judgeRights is what SCOM's word for the account's role means for the job.
func judgeRights(role string) finding {
	switch r := strings.NewReplacer("-", "", " ", "").Replace(strings.ToLower(role)); {
	case role == "":
		return finding{NotTried, "SCOM does not report the account's role; reading is tested below, closing only with --probe-write ID", ""}
	case strings.Contains(r, "readonly"):
		return finding{Warning, "role " + role + ": it may read alerts, but not close them", "for close requests give the account the role Operator"}
	case !slices.Contains([]string{"operator", "advancedoperator", "author", "administrator"}, r):
		return ok("role %s; reading is tested below, closing only with --probe-write ID", role)
	}
	return ok("role %s: it may read and close alerts; closing is tested only with --probe-write ID", role)
}

// judgeVersion says what the console has shown of SCOM's version, and what that costs.
func judgeVersion(f scom.Features, group string) finding {
	var lacks []string
	for _, has := range []struct {
		what  string
		value scom.Has
	}{
		{"the CSRF token", f.CSRF}, {"alertColumns", f.AlertColumns}, {"ManagementGroup", f.ManagementGroup}, {"alertDetails (owner, ticket and custom fields cannot be written)", f.AlertDetails},
		{"resetMonitorByAlertId (CloseUnhealthyMonitor reset cannot work)", f.ResetMonitor}, {"UTC columns", f.UTCColumns},
	} {
		if has.value == scom.No {
			lacks = append(lacks, has.what)
		}
	}
	seen := f.Version()
	if group != "" {
		seen += ", management group " + group
	}
	if f.DateForm != "" {
		seen += ", dates in the form " + f.DateForm + ", times " + f.Times
	}
	if len(lacks) > 0 {
		seen += "; without " + strings.Join(lacks, ", ")
	}
	return ok("%s", seen)
}

// Clocks. Positions are SCOM's time alone, so a difference loses nothing; what people read and what Kerberos demands suffer.
const (
	clockSlack    = 5 * time.Second
	clockKerberos = 5 * time.Minute
)

// judgeClock is for how far a server's clock is ahead of this machine's, known to within unsure.
func judgeClock(ahead, unsure time.Duration, known bool) finding {
	if !known {
		return finding{Warning, "the responses have no Date header", "cursors need SCOM's clock: find the proxy that removes the header"}
	}
	size, word := ahead, "ahead of"
	if ahead < 0 {
		size, word = -ahead, "behind"
	}
	seen := fmt.Sprintf("its clock is %v %s this machine's (to within %v)", size.Round(time.Second), word, unsure.Round(time.Second))
	switch {
	case size <= clockSlack+unsure:
		return ok("in sync with this machine's, to within %v", max(unsure, size).Round(time.Second))
	case size <= clockKerberos:
		return finding{Warning, seen, "synchronise both with the same time server; nothing is lost, but times on the pages and in the log differ from SCOM's"}
	}
	return finding{Warning, seen, "synchronise both with the same time server: beyond 5 minutes Kerberos authentication fails, " +
		"certificates may seem invalid, and a destination may treat alerts as old; nothing is lost"}
}

const parkedRows = "such rows are parked and shown on the Destinations page"

func judgePoll(c alertCount) finding {
	seen := fmt.Sprintf("%d alerts changed in the last hour: %d open, %d closed; %d rows in %v",
		c.alerts(), c.open, c.closed, c.rows, c.took.Round(time.Millisecond))
	if c.broken > 0 {
		return finding{Warning, fmt.Sprintf("%s; %d rows cannot be parsed: %s", seen, c.broken, c.firstError), parkedRows}
	}
	return ok("%s", seen)
}

// judgeLateness warns where the page does: at half of the sum of OverlapSeconds and SettleSeconds.
func judgeLateness(late, overlap, settle time.Duration) finding {
	if late*2 > overlap+settle {
		return finding{Warning, fmt.Sprintf("SCOM has shown a change up to %v after its timestamp", late.Round(time.Second)),
			"raise OverlapSeconds; check the load of SCOM's database"}
	}
	return ok("SCOM has shown every change within %v of its timestamp, under the current leader", late.Round(time.Second))
}

// judgeGet is for what a GET at a LAM's address brought, which no LAM is made for.
func judgeGet(status int, html bool, location string, hasUser bool) finding {
	const only = "; only a POST shows whether it accepts events"
	switch {
	case status >= 300 && status < 400:
		return finding{Warning, fmt.Sprintf("GET is redirected to %s (HTTP %d)%s", location, status, only), alert.CauseLAMRedirect.Do()}
	case status == 401 || status == 403:
		if hasUser {
			return ok("it requires authentication (HTTP %d), as the settings expect%s", status, only)
		}
		return finding{Warning, fmt.Sprintf("it requires authentication (HTTP %d), but the settings have no credentials%s",
			status, only), "set Username and Password of the LAM"}
	case status >= 500:
		return finding{Fail, fmt.Sprintf("GET returns HTTP %d", status), alert.CauseLAMServer.Do()}
	case status == 404:
		return finding{Warning, "GET returns HTTP 404: nothing is at this path" + only, alert.CauseLAMPath.Do()}
	case html && status < 400:
		return finding{Warning, fmt.Sprintf("GET returns a web page (HTTP %d), perhaps a logon page%s", status, only), alert.CauseLAMPath.Do()}
	}
	return ok("the server responds (GET returns HTTP %d)%s", status, only)
}

// The file system under DataDir.
const (
	leastFree = 1 << 30  // warn: state, snapshots and logs have room for months
	noRoom    = 64 << 20 // fail: a snapshot may not fit any more
	slowSync  = 50 * time.Millisecond
	deadSync  = 500 * time.Millisecond // of the order of the cluster's deadlines
)

func judgeSpace(free uint64) finding {
	seen := fmt.Sprintf("%s free", human.Size(free))
	switch {
	case free < noRoom:
		return finding{Fail, seen, "free space on the file system of DataDir: delivery stops when it is full"}
	case free < leastFree:
		return finding{Warning, seen, "free space on the file system of DataDir"}
	}
	return ok("%s", seen)
}

// judgeNoWrite is for a file that could not be made, written or forced to the disk.
func judgeNoWrite(err error) finding {
	f := finding{Fail, "nothing can be written: " + err.Error(), alert.CauseStoreFailed.Do()}
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, errorDiskFull):
		f.seen, f.do = "nothing can be written: the disk is full", "free space on the file system of DataDir"
	case errors.Is(err, fs.ErrPermission):
		f.do = "let this account write in DataDir, or run doctor under the node's account"
	}
	return f
}

// errorDiskFull is what Windows says where others say ENOSPC.
const errorDiskFull = syscall.Errno(112)

func judgeSync(median, worst time.Duration) finding {
	seen := fmt.Sprintf("fdatasync takes %v, at worst %v", short(median), short(worst))
	switch {
	case median >= deadSync:
		return finding{Fail, seen, "the cluster would treat this disk as failed: put DataDir on a local disk"}
	case median >= slowSync:
		return finding{Warning, seen, "every batch waits for it: put DataDir on a faster disk"}
	}
	return ok("%s", seen)
}

func short(d time.Duration) time.Duration {
	if d < time.Millisecond {
		return d.Round(time.Microsecond)
	}
	return d.Round(100 * time.Microsecond)
}

const useSudo = "run this with sudo, on Windows in an administrator's terminal"

// conclude makes the summary. spare marks checks whose failure stops nothing, since another server of the kind works.
func conclude(hops []Hop, spare []bool) (fine bool, text string) {
	n := map[Result]int{}
	fine = true
	onlyGraze := true // a node does not need it
	for i, h := range hops {
		n[h.Result]++
		fine = fine && (h.Result != Fail || spare[i])
		onlyGraze = onlyGraze && (h.Result != Fail || h.Part == partGraze || h.Step == partGraze)
	}
	switch {
	case slices.ContainsFunc(hops, func(h Hop) bool { return h.Do == useSudo }):
		text = "This account cannot read the node's files. "
	case !fine && onlyGraze:
		text = "Arrival in Moogsoft could not be verified. "
	case !fine && slices.ContainsFunc(hops, func(h Hop) bool { return h.Result == Fail && !strings.HasPrefix(h.Step, stepSyncBack) }):
		text = "The failures above prevent delivery. "
	case n[Fail] > 0:
		text = "Alerts can be delivered despite the failures above. "
	}
	return fine, text + fmt.Sprintf("%d failed, %s, %d skipped", n[Fail], human.Count(n[Warning], "warning", "warnings"), n[NotTried])
}
