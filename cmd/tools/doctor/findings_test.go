package doctor

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
)

func TestJudgements(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	for _, c := range []struct {
		what string
		got  finding
		want Result
		says string
	}{
		{"no such name", evaluateLookupError("x", &net.DNSError{IsNotFound: true}), ResultFail, "host not found: x"},
		{"DNS is away", evaluateLookupError("x", &net.DNSError{IsTimeout: true}), ResultFail, "the DNS server does not respond for x"},
		{"refused", evaluateDialError("x:1", refused), ResultFail, "x:1 refuses the connection"},
		{"refused, on Windows", evaluateDialError("x:1", os.NewSyscallError("connectex", syscall.Errno(10061))), ResultFail, "x:1 refuses the connection"},
		{"silence", evaluateDialError("x:1", context.DeadlineExceeded), ResultFail, "x:1 does not respond"},
		{"no route", evaluateDialError("x:1", errors.New("no route to host")), ResultFail, "no route to host"},
		{"no role", evaluateRole(""), ResultNotTried, "does not report"},
		{"reader", evaluateRole("Read-Only Operator"), ResultWarning, "not close"},
		{"reading administrator", evaluateRole("Read-only Administrator"), ResultWarning, "not close"},
		{"reader, as the cmdlets spell it", evaluateRole("ReadOnlyOperator"), ResultWarning, "not close"},
		{"unknown role", evaluateRole("Report Operator"), ResultOK, "reading is tested below"},
		{"administrator", evaluateRole("Administrator"), ResultOK, "--probe-write"},
		{"in step", evaluateClock(1500*time.Millisecond, time.Second, true), ResultOK, "to within 2s"},
		{"seconds off", evaluateClock(-40*time.Second, time.Second, true), ResultWarning, "40s behind"},
		{"minutes off", evaluateClock(10*time.Minute, time.Second, true), ResultWarning, "10m0s ahead of"},
		{"no date", evaluateClock(0, 0, false), ResultWarning, "no Date"},
		{"on time", evaluateLateness(2*time.Second, time.Minute, 30*time.Second), ResultOK, "within 2s"},
		{"at the limit", evaluateLateness(46*time.Second, time.Minute, 30*time.Second), ResultWarning, "up to 46s"},
		{"redirect", evaluateGet(302, false, "moog/login", false), ResultWarning, "redirected to moog/login"},
		{"expected log-on", evaluateGet(401, true, "", true), ResultOK, "as the settings expect"},
		{"unexpected log-on", evaluateGet(401, false, "", false), ResultWarning, "the settings have no credentials"},
		{"page", evaluateGet(200, true, "", false), ResultWarning, "web page"},
		{"nothing there", evaluateGet(404, true, "", false), ResultWarning, "404"},
		{"nginx's own 405", evaluateGet(405, true, "", false), ResultOK, "HTTP 405"},
		{"bad gateway", evaluateGet(502, true, "", false), ResultFail, "502"},
		{"room", evaluateFreeSpace(5 << 30), ResultOK, "5,120 MB free"},
		{"little room", evaluateFreeSpace(500 << 20), ResultWarning, "500 MB free"},
		{"no room", evaluateFreeSpace(3 << 10), ResultFail, "3 KiB free"},
		{"fast", evaluateSync(300*time.Microsecond, 2*time.Millisecond), ResultOK, "300µs, at worst 2ms"},
		{"slow", evaluateSync(80*time.Millisecond, time.Second), ResultWarning, "80ms"},
		{"dead", evaluateSync(700*time.Millisecond, 2*time.Second), ResultFail, "700ms"},
		{"full", evaluateWriteError(fmt.Errorf("write: %w", syscall.ENOSPC)), ResultFail, "the disk is full"},
		{"not ours", evaluateWriteError(fmt.Errorf("open: %w", os.ErrPermission)), ResultFail, "permission denied"},
		{"rows", evaluatePoll(alertStats{rows: 4, open: 1, closed: 2, duration: 5 * time.Millisecond}), ResultOK,
			"3 alerts changed in the last hour: 1 open, 2 closed; 4 rows in 5ms"},
		{"events", evaluateEvents(12, nil), ResultOK, "12 events"},
		{"no events", evaluateEvents(0, nil), ResultWarning, "no event in the last hour"},
		{"events of a web console", evaluateEvents(0, &alert.Fault{Cause: alert.CauseNoEvents, Err: errors.New("it is a web console")}),
			ResultWarning, "queried for alerts only"},
		{"slow events", evaluateEvents(0, &alert.Fault{Cause: alert.CauseSlow, Err: errors.New("too slow")}), ResultFail, "too slow"},
		{"the run has no time left", evaluateOpenAlerts(alertStats{}, alertStats{}, context.DeadlineExceeded), ResultWarning, ""},
		{"the console's own timeout", evaluateLaterQueryError(&alert.Fault{Class: alert.FaultTimeout, Err: context.DeadlineExceeded}), ResultFail, ""},
		{"an old one", evaluateVersion(scom.Features{
			LoggedOnAt:   time.Now(),
			CSRF:         scom.Unsupported,
			AlertDetails: scom.Unsupported,
			DateForm:     "iso",
			TimeCheck:    "UTC",
		}, ""), ResultOK,
			"1801, 1807 or 2019 before UR1, dates in the form iso, times UTC; without the CSRF token, alertDetails (owner, ticket and custom fields cannot be written)"},
	} {
		if c.got.result != c.want || !strings.Contains(c.got.observed, c.says) {
			t.Errorf("%s: got %q %q, want %q that says %q", c.what, c.got.result, c.got.observed, c.want, c.says)
		}
		if (c.got.result == ResultFail || c.got.result == ResultWarning) && c.got.remedy == "" {
			t.Errorf("%s: nothing says what to do", c.what)
		}
	}
}

func TestTheConclusionIsTheWorstThatNothingMakesUpFor(t *testing.T) {
	fail, warn, none, good := Check{Result: ResultFail}, Check{Result: ResultWarning}, Check{Result: ResultNotTried}, Check{Result: ResultOK}
	for i, c := range []struct {
		hops  []Check
		spare []bool
		fine  bool
		text  string
	}{
		{[]Check{good}, []bool{false}, true, "0 failed, 0 warnings, 0 skipped"},
		{[]Check{good, none, none}, []bool{false, false, false}, true, "0 failed, 0 warnings, 2 skipped"},
		{[]Check{good, warn}, []bool{false, false}, true, "0 failed, 1 warning, 0 skipped"},
		{[]Check{good, fail}, []bool{false, true}, true, "Alerts can be delivered despite the failures above. 1 failed, 0 warnings, 0 skipped"},
		{[]Check{{Result: ResultFail, Remedy: sudoRemedy}}, []bool{false}, false, "This account cannot read the node's files. 1 failed, 0 warnings, 0 skipped"},
		{[]Check{fail, fail}, []bool{false, true}, false, "The failures above prevent delivery. 2 failed, 0 warnings, 0 skipped"},
	} {
		if fine, text := conclude(c.hops, c.spare); fine != c.fine || text != c.text {
			t.Errorf("%d: got %v %q, want %v %q", i, fine, text, c.fine, c.text)
		}
	}
}

// The JSON form is a promise: what it has today it has for ever.
func TestTheJSONFormIsStable(t *testing.T) {
	r := Report{Node: "n", Version: "v", Time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), OK: true, Text: "t",
		Checks: []Check{{Part: "scom", Name: "scom1", Step: "tls", Result: ResultNotTried, Observed: "s", Remedy: "d", Milliseconds: 1.5}}}
	got, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	want := `{"node":"n","version":"v","time":"2026-01-02T03:04:05Z","ok":true,"text":"t","hops":[{"part":"scom","name":"scom1","step":"tls","result":"not tried","seen":"s","do":"d","ms":1.5}]}`
	var a, b any
	if err := errors.Join(json.Unmarshal(got, &a), json.Unmarshal([]byte(want), &b)); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(a, b) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestStepsNotTriedForOneReasonShareALine(t *testing.T) {
	r := Report{Text: "Done.", Checks: []Check{
		{Part: "scom", Name: "a", Step: "tcp", Result: ResultFail, Observed: "refused\x1b", Remedy: "look"},
		{Part: "scom", Name: "a", Step: "tls", Result: ResultNotTried, Observed: "no way"},
		{Part: "scom", Name: "a", Step: "log-on", Result: ResultNotTried, Observed: "no way"},
		{Part: "scom", Name: "b", Step: "log-on", Result: ResultNotTried, Observed: "no way"},
	}}
	var out bytes.Buffer
	r.Print(&out)
	want := fmt.Sprintf("%-10s scom a tcp: refused\uFFFD. Action: look\n%-10s scom a tls, logon: no way\n%-10s scom b logon: no way\n\nDone.\n",
		"fail", "not tried", "not tried")
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

// Each kind of server has its own setting for the CA certificate.
func TestAdviceOnACertificateIsThatOfThePage(t *testing.T) {
	for server, want := range map[string]alert.Cause{
		"scom": alert.CauseUnknownAuthority, "lam": alert.CauseEndpointUnknownAuthority,
		"destination": alert.CauseEndpointUnknownAuthority.ForNonLAM(), "etcd": alert.CauseEtcdUnknownAuthority,
		"peer": alert.CauseNodeHandshake,
	} {
		if got := evaluateHandshakeError(server, x509.UnknownAuthorityError{}); got.result != ResultFail || got.remedy != want.Remedy() {
			t.Errorf("%s: got %+v, want the action for %q", server, got, want)
		}
	}
}

func TestEachKindOfServerHasItsOwnDayForTheWarning(t *testing.T) {
	now := time.Now()
	for server, limit := range map[string]time.Duration{"scom": 14, "lam": 14, "destination": 14, "etcd": 30, "peer": 60} {
		for _, off := range []time.Duration{-time.Hour, time.Hour} {
			chain := []*x509.Certificate{{NotAfter: now.Add(limit*24*time.Hour + off)}}
			if got := evaluateChain(server, chain, nil, "", now); (got.result == ResultWarning) != (off < 0) {
				t.Errorf("%s, %v from its limit: got %+v", server, off, got)
			}
		}
	}
}

func TestACertificateThatNoCAOrNameCanCureIsExplained(t *testing.T) {
	c := &x509.Certificate{SignatureAlgorithm: x509.SHA1WithRSA}
	for want, err := range map[string]error{"Alternative Name": x509.HostnameError{Certificate: c, Host: "scom1"}, "SHA-1": x509.UnknownAuthorityError{}} {
		if got := evaluateChain("scom", []*x509.Certificate{c}, err, "", time.Now()).remedy; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}
