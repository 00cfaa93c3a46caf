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
		{"no such name", judgeName("x", &net.DNSError{IsNotFound: true}), Fail, "host not found: x"},
		{"DNS is away", judgeName("x", &net.DNSError{IsTimeout: true}), Fail, "the DNS server does not respond for x"},
		{"refused", judgeDial("x:1", refused), Fail, "x:1 refuses the connection"},
		{"refused, on Windows", judgeDial("x:1", os.NewSyscallError("connectex", syscall.Errno(10061))), Fail, "x:1 refuses the connection"},
		{"silence", judgeDial("x:1", context.DeadlineExceeded), Fail, "x:1 does not respond"},
		{"no route", judgeDial("x:1", errors.New("no route to host")), Fail, "no route to host"},
		{"no role", judgeRights(""), NotTried, "does not report"},
		{"reader", judgeRights("Read-Only Operator"), Warning, "not close"},
		{"reading administrator", judgeRights("Read-only Administrator"), Warning, "not close"},
		{"reader, as the cmdlets spell it", judgeRights("ReadOnlyOperator"), Warning, "not close"},
		{"unknown role", judgeRights("Report Operator"), OK, "reading is tested below"},
		{"administrator", judgeRights("Administrator"), OK, "--probe-write"},
		{"in step", judgeClock(1500*time.Millisecond, time.Second, true), OK, "to within 2s"},
		{"seconds off", judgeClock(-40*time.Second, time.Second, true), Warning, "40s behind"},
		{"minutes off", judgeClock(10*time.Minute, time.Second, true), Warning, "10m0s ahead of"},
		{"no date", judgeClock(0, 0, false), Warning, "no Date"},
		{"on time", judgeLateness(2*time.Second, time.Minute, 30*time.Second), OK, "within 2s"},
		{"at the limit", judgeLateness(46*time.Second, time.Minute, 30*time.Second), Warning, "up to 46s"},
		{"redirect", judgeGet(302, false, "moog/login", false), Warning, "redirected to moog/login"},
		{"expected log-on", judgeGet(401, true, "", true), OK, "as the settings expect"},
		{"unexpected log-on", judgeGet(401, false, "", false), Warning, "the settings have no credentials"},
		{"page", judgeGet(200, true, "", false), Warning, "web page"},
		{"nothing there", judgeGet(404, true, "", false), Warning, "404"},
		{"nginx's own 405", judgeGet(405, true, "", false), OK, "HTTP 405"},
		{"bad gateway", judgeGet(502, true, "", false), Fail, "502"},
		{"room", judgeSpace(5 << 30), OK, "5,120 MB free"},
		{"little room", judgeSpace(500 << 20), Warning, "500 MB free"},
		{"no room", judgeSpace(3 << 10), Fail, "3 KiB free"},
		{"fast", judgeSync(300*time.Microsecond, 2*time.Millisecond), OK, "300µs, at worst 2ms"},
		{"slow", judgeSync(80*time.Millisecond, time.Second), Warning, "80ms"},
		{"dead", judgeSync(700*time.Millisecond, 2*time.Second), Fail, "700ms"},
		{"full", judgeNoWrite(fmt.Errorf("write: %w", syscall.ENOSPC)), Fail, "the disk is full"},
		{"not ours", judgeNoWrite(fmt.Errorf("open: %w", os.ErrPermission)), Fail, "permission denied"},
		{"rows", judgePoll(alertCount{rows: 4, open: 1, closed: 2, took: 5 * time.Millisecond}), OK,
			"3 alerts changed in the last hour: 1 open, 2 closed; 4 rows in 5ms"},
		{"an old one", judgeVersion(scom.Features{LogOn: time.Now(), CSRF: scom.No, AlertDetails: scom.No, DateForm: "iso", Times: "UTC"}, ""), OK,
			"1801, 1807 or 2019 before UR1, dates in the form iso, times UTC; without the CSRF token, alertDetails (owner, ticket and custom fields cannot be written)"},
	} {
		if c.got.result != c.want || !strings.Contains(c.got.seen, c.says) {
			t.Errorf("%s: got %q %q, want %q that says %q", c.what, c.got.result, c.got.seen, c.want, c.says)
		}
		if (c.got.result == Fail || c.got.result == Warning) && c.got.do == "" {
			t.Errorf("%s: nothing says what to do", c.what)
		}
	}
}

func TestTheConclusionIsTheWorstThatNothingMakesUpFor(t *testing.T) {
	fail, warn, none, good := Hop{Result: Fail}, Hop{Result: Warning}, Hop{Result: NotTried}, Hop{Result: OK}
	for i, c := range []struct {
		hops  []Hop
		spare []bool
		fine  bool
		text  string
	}{
		{[]Hop{good}, []bool{false}, true, "0 failed, 0 warnings, 0 skipped"},
		{[]Hop{good, none, none}, []bool{false, false, false}, true, "0 failed, 0 warnings, 2 skipped"},
		{[]Hop{good, warn}, []bool{false, false}, true, "0 failed, 1 warning, 0 skipped"},
		{[]Hop{good, fail}, []bool{false, true}, true, "Alerts can be delivered despite the failures above. 1 failed, 0 warnings, 0 skipped"},
		{[]Hop{{Result: Fail, Do: useSudo}}, []bool{false}, false, "This account cannot read the node's files. 1 failed, 0 warnings, 0 skipped"},
		{[]Hop{fail, fail}, []bool{false, true}, false, "The failures above prevent delivery. 2 failed, 0 warnings, 0 skipped"},
	} {
		if fine, text := conclude(c.hops, c.spare); fine != c.fine || text != c.text {
			t.Errorf("%d: got %v %q, want %v %q", i, fine, text, c.fine, c.text)
		}
	}
}

// The JSON form is a promise: what it has today it has for ever.
func TestTheJSONFormIsStable(t *testing.T) {
	r := Report{Node: "n", Version: "v", Time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), OK: true, Text: "t",
		Hops: []Hop{{Part: "scom", Name: "scom1", Step: "tls", Result: NotTried, Seen: "s", Do: "d", Milliseconds: 1.5}}}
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
	r := Report{Text: "Done.", Hops: []Hop{
		{Part: "scom", Name: "a", Step: "tcp", Result: Fail, Seen: "refused\x1b", Do: "look"},
		{Part: "scom", Name: "a", Step: "tls", Result: NotTried, Seen: "no way"},
		{Part: "scom", Name: "a", Step: "log-on", Result: NotTried, Seen: "no way"},
		{Part: "scom", Name: "b", Step: "log-on", Result: NotTried, Seen: "no way"},
	}}
	var out bytes.Buffer
	r.Print(&out)
	want := fmt.Sprintf("%-10s scom a tcp: refused\uFFFD. Action: look\n%-10s scom a tls, logon: no way\n%-10s scom b logon: no way\n\nDone.\n",
		"fail", "not tried", "not tried")
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

func TestJudgementsOfEvents(t *testing.T) {
	for _, c := range []struct {
		rows   int
		err    error
		result Result
		seen   string
	}{
		{12, nil, OK, "12 events"},
		{0, nil, Warning, "no event in the last hour"},
		{0, &alert.Fault{Cause: alert.CauseNoEvents, Err: errors.New("it is a web console")}, Warning, "queried for alerts only"},
		{0, &alert.Fault{Cause: alert.CauseSlow, Err: errors.New("too slow")}, Fail, "too slow"},
	} {
		if f := judgeEvents(c.rows, c.err); f.result != c.result || !strings.Contains(f.seen, c.seen) || f.result != OK && f.do == "" {
			t.Errorf("%d rows, %v: got %+v", c.rows, c.err, f)
		}
	}
}

// Each kind of server has its own setting for the CA certificate.
func TestAdviceOnACertificateIsThatOfThePage(t *testing.T) {
	for server, want := range map[string]alert.Cause{
		"scom": alert.CauseAuthority, "lam": alert.CauseLAMUnknown, "destination": alert.CauseLAMUnknown.Elsewhere(), "etcd": alert.CauseEtcdAuthority,
		"peer": alert.CauseNodeHandshake,
	} {
		if got := judgeHandshake(server, x509.UnknownAuthorityError{}); got.result != Fail || got.do != want.Do() {
			t.Errorf("%s: got %+v, want the action for %q", server, got, want)
		}
	}
}

func TestEachKindOfServerHasItsOwnDayForTheWarning(t *testing.T) {
	now := time.Now()
	for server, limit := range map[string]time.Duration{"scom": 14, "lam": 14, "destination": 14, "etcd": 30, "peer": 60} {
		for _, off := range []time.Duration{-time.Hour, time.Hour} {
			chain := []*x509.Certificate{{NotAfter: now.Add(limit*24*time.Hour + off)}}
			if got := judgeChain(server, chain, nil, "", now); (got.result == Warning) != (off < 0) {
				t.Errorf("%s, %v from its limit: got %+v", server, off, got)
			}
		}
	}
}

func TestACertificateThatNoCAOrNameCanCureIsExplained(t *testing.T) {
	c := &x509.Certificate{SignatureAlgorithm: x509.SHA1WithRSA}
	for want, err := range map[string]error{"Alternative Name": x509.HostnameError{Certificate: c, Host: "scom1"}, "SHA-1": x509.UnknownAuthorityError{}} {
		if got := judgeChain("scom", []*x509.Certificate{c}, err, "", time.Now()).do; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}
