package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// All is well: every hop that is tried says ok, and what is not tried says so.
func TestAllIsWell(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.group.Raise(scomtest.Alert{Name: "open"})
	w.group.SetState(w.group.Raise(scomtest.Alert{Name: "closed"}), scomtest.Closed, "x")
	r := w.examine()
	if !r.OK || r.Node != "primary" {
		t.Errorf("got %+v", r)
	}
	for _, h := range r.Checks {
		if h.Result == ResultFail || h.Result == ResultWarning && !strings.Contains(h.label()+h.Observed, "MoogPublicKey") { // the simulators' authority lives a day
			t.Errorf("%s: %s", h.label(), h.Observed)
		}
	}
	w.must(r, "scom scom1 tls", ResultOK, "signed by Contoso CA, valid until")
	w.must(r, "scom scom1 log-on", ResultOK, "as Operator")
	w.must(r, "scom scom1 version", ResultOK, "2022 or later")
	w.must(r, "scom scom1 clock", ResultOK, "in sync")
	w.must(r, "scom scom1 poll", ResultOK, "2 alerts changed in the last hour: 1 open, 1 closed")
	w.must(r, "scom scom1 open alerts", ResultOK, "1 alert is open")
	w.must(r, "scom scom1 search", ResultOK, "was found again by its time and by its id")
	w.must(r, "scom scom1 lateness", ResultNotTried, "only the leader measures it")
	w.must(r, "scom scom1 close", ResultNotTried, "--probe-write")
	w.must(r, "lam lam1 path", ResultOK, "HTTP 405")
	w.must(r, "lam lam1 event", ResultNotTried, "no event was posted")
	w.must(r, "lam lam1 size", ResultNotTried, "1 MB")
	w.must(r, "node primary status", ResultNotTried, "no node runs here")
	w.must(r, "certificate MoogServers[0].MoogPublicKey", ResultWarning, "ca.crt expires on")
}

// Each fault shows at its own hop, says what to do, and what stands behind it is not tried.
func TestEachFaultShowsAtItsHop(t *testing.T) {
	for _, c := range []struct {
		name  string
		scom  scomtest.Options
		lam   publishertest.Options
		fault func(w *ward)
		hop   string
		want  Result
		says  string
		skips string // a hop that is not tried for it
		fine  bool   // the job can run all the same
	}{
		{name: "unknown name", fault: func(w *ward) {
			w.scom[0] = swap(w.scom[0], `"Url": "https://127.0.0.1:`, `"Url": "https://scom1.invalid:`)
		},
			hop: "scom scom1 name", want: ResultFail, says: "scom1.invalid", skips: "scom scom1 log-on"},
		{
			name:  "nothing listens",
			fault: func(w *ward) { w.consoles[0].Close() },
			hop:   "scom scom1 tcp",
			want:  ResultFail,
			says:  "refuses the connection",
			skips: "scom scom1 tls",
		},
		{name: "unknown authority", fault: func(w *ward) { w.scom[0] = swap(w.scom[0], `"CaFile": "ca.crt", `, "") },
			hop: "scom scom1 tls", want: ResultFail, says: "not signed by a CA that this machine trusts: localhost, signed by Contoso CA", skips: "scom scom1 log-on"},
		{name: "expired", fault: func(w *ward) { w.replaceConsole(publishertest.LeafOptions{NotBefore: ago(48), NotAfter: ago(24)}) },
			hop: "scom scom1 tls", want: ResultFail, says: "has expired", skips: "scom scom1 log-on"},
		{name: "wrong name in the certificate", fault: func(w *ward) { w.replaceConsole(publishertest.LeafOptions{Hosts: []string{"other.contoso.com"}}) },
			hop: "scom scom1 tls", want: ResultFail, says: `not valid for "127.0.0.1"`, skips: "scom scom1 poll"},
		{name: "ends soon", fault: func(w *ward) { w.replaceConsole(publishertest.LeafOptions{NotAfter: ago(-100)}) },
			hop: "scom scom1 tls", want: ResultWarning, says: "4 days left", fine: true},
		{name: "not verified", fault: func(w *ward) { w.scom[0] = swap(w.scom[0], `"CaFile": "ca.crt"`, `"InsecureSkipVerify": true`) },
			hop: "scom scom1 tls", want: ResultWarning, says: "not verified", fine: true},
		{name: "wrong password", fault: func(w *ward) { w.put("scom-password", "wrong") },
			hop: "scom scom1 log-on", want: ResultFail, says: "sufficient permission", skips: "scom scom1 poll"},
		{name: "wrong path", fault: func(w *ward) { w.scom[0] = swap(w.scom[0], "/OperationsManager", "/Reports") },
			hop: "scom scom1 log-on", want: ResultFail, says: "HTTP 404", skips: "scom scom1 poll"},
		{name: "a page", fault: func(w *ward) { w.consoles[0].SetFaults(scomtest.Faults{HTML: true}) },
			hop: "scom scom1 log-on", want: ResultFail, says: "got HTML instead of JSON", skips: "scom scom1 poll"},
		{name: "503", fault: func(w *ward) { w.consoles[0].SetFaults(scomtest.Faults{Status: 503}) },
			hop: "scom scom1 log-on", want: ResultFail, says: "HTTP 503", skips: "scom scom1 poll"},
		{name: "may only read", scom: scomtest.Options{Accounts: []scomtest.Account{{User: scomtest.DefaultAccount.User, Password: "simulated", Role: "Read-Only Operator"}}},
			hop: "scom scom1 rights", want: ResultWarning, says: "may read alerts, but not close them", fine: true},
		{name: "may not read", fault: func(w *ward) { w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Status: 403}) },
			hop: "scom scom1 poll", want: ResultFail, says: "may CONTOSO\\svc-moogsoft read alerts?", skips: "scom scom1 clock"},
		{name: "may see nothing", fault: func(w *ward) {
			w.group.Raise(scomtest.Alert{Name: "a"})
			w.group.SetScope(func(*scomtest.Alert) bool { return false })
		}, hop: "scom scom1 poll", want: ResultWarning, says: "shows this account no alert at all", fine: true},
		{name: "old", scom: scomtest.Options{Version: "1801"}, hop: "scom scom1 version", want: ResultOK, says: "1801, 1807 or 2019 before UR1", fine: true},
		{name: "local times", scom: scomtest.Options{Shape: scomtest.Shape{NoUTC: true, LocalOffset: 2 * time.Hour}},
			fault: func(w *ward) { w.group.Raise(scomtest.Alert{Name: "a"}) }, hop: "scom scom1 poll", want: ResultFail, says: "its times are not UTC but 2:00 h ahead"},
		{name: "clock off", fault: func(w *ward) { w.consoles[0].SetFaults(scomtest.Faults{ClockOffset: -10 * time.Minute}) },
			hop: "scom scom1 clock", want: ResultWarning, says: "behind this machine's", fine: true},
		{name: "no date", fault: func(w *ward) { w.consoles[0].SetFaults(scomtest.Faults{NoDate: true}) },
			hop: "scom scom1 clock", want: ResultWarning, says: "no Date header", fine: true},
		{name: "broken row", fault: func(w *ward) { w.group.RaiseAll([]scomtest.Alert{{Name: "a", Broken: scomtest.BadID}, {Name: "b"}}) },
			hop: "scom scom1 poll", want: ResultWarning, says: "1 rows cannot be parsed", fine: true},
		{name: "no row can be read", fault: func(w *ward) { w.group.Raise(scomtest.Alert{Name: "a", Broken: scomtest.BadDate}) },
			hop: "scom scom1 open alerts", want: ResultFail, says: "none can be read", skips: "scom scom1 search"},
		{name: "no alert", fault: func(*ward) {}, hop: "scom scom1 search", want: ResultNotTried, says: "it is not proven", fine: true},
		{name: "dates match nothing", scom: scomtest.Options{DateForms: "none", UnknownDatesMatchNothing: true},
			fault: func(w *ward) { w.group.Raise(scomtest.Alert{Name: "a"}) }, hop: "scom scom1 poll", want: ResultFail, says: "does not find its alerts by the times"},
		{name: "a limit of rows", scom: scomtest.Options{RowLimit: 100}, fault: func(w *ward) {
			for i := range 150 {
				w.group.Raise(scomtest.Alert{Name: "a", LastModified: ago(48).Add(time.Duration(i) * time.Minute)})
			}
		}, hop: "scom scom1 open alerts", want: ResultFail, says: "lacks some that other queries show"},
		{name: "a date in the future", fault: func(w *ward) { w.group.Raise(scomtest.Alert{Name: "a", LastModified: ago(-5)}) },
			hop: "scom scom1 open alerts", want: ResultWarning, says: "is dated in the future", fine: true},
		{name: "no severity", scom: scomtest.Options{Shape: scomtest.Shape{OnlyNeeded: true}},
			fault: func(w *ward) {
				w.group.Raise(scomtest.Alert{Name: "a"})
			}, hop: "scom scom1 open alerts", want: ResultWarning, says: "none has a severity", fine: true},
		{name: "two groups", fault: func(w *ward) {
			w.serve("scom2", scomtest.New(scomtest.Options{Name: "FABRIKAM-MG"}), publishertest.LeafOptions{})
		},
			hop: "scom scom2 log-on", want: ResultFail, says: "belongs to the management group FABRIKAM-MG", skips: "scom scom2 poll", fine: true},
		{name: "two groups of 2019", scom: scomtest.Options{Version: "2019"}, fault: func(w *ward) {
			other := scomtest.New(scomtest.Options{Version: "2019", Seed: 9})
			w.group.Raise(scomtest.Alert{Name: "a"})
			other.Raise(scomtest.Alert{Name: "b"})
			w.serve("scom2", other, publishertest.LeafOptions{})
		}, hop: "scom scom2 group", want: ResultFail, says: "another management group than scom1", fine: true},
		{name: "two groups, one without alerts", fault: func(w *ward) {
			w.group.Raise(scomtest.Alert{Name: "a"})
			w.serve("scom2", scomtest.New(scomtest.Options{Seed: 9}), publishertest.LeafOptions{})
		}, hop: "scom scom2 group", want: ResultWarning, says: "only one of the two shows any alert", fine: true},
		{name: "two consoles of a group", fault: func(w *ward) {
			w.group.Raise(scomtest.Alert{Name: "a"})
			w.serve("scom2", w.group, publishertest.LeafOptions{})
		}, hop: "scom scom2 group", want: ResultOK, says: "the same alerts as scom1", fine: true},
		{name: "two consoles without alerts", fault: func(w *ward) { w.serve("scom2", w.group, publishertest.LeafOptions{}) },
			hop: "scom scom2 group", want: ResultNotTried, says: "neither it nor scom1 shows an alert", fine: true},
		{name: "one of two is down", fault: func(w *ward) { w.serve("scom2", w.group, publishertest.LeafOptions{}).Close() },
			hop: "scom scom2 tcp", want: ResultFail, says: "refuses", fine: true},

		{
			name:  "lam: nothing listens",
			fault: func(w *ward) { w.lam.Close() },
			hop:   "lam lam1 tcp",
			want:  ResultFail,
			says:  "refuses the connection",
			skips: "lam lam1 event",
		},
		{name: "lam: unknown authority", fault: func(w *ward) { w.moog[0] = swap(w.moog[0], `, "MoogPublicKey": "ca.crt"`, "") },
			hop: "lam lam1 tls", want: ResultFail, says: "not signed by a CA", skips: "lam lam1 path"},
		{name: "lam: log-in page", fault: func(w *ward) {
			w.lam.SetFaults(publishertest.Faults{HTMLLogin: true})
		}, hop: "lam lam1 path", want: ResultWarning, says: "web page"},
		{name: "lam: 401", fault: func(w *ward) { w.lam.SetFaults(publishertest.Faults{Status: 401}) }, hop: "lam lam1 log-on", want: ResultFail, says: "HTTP 401"},
		{name: "lam: 503", fault: func(w *ward) { w.lam.SetFaults(publishertest.Faults{Status: 503}) }, hop: "lam lam1 path", want: ResultFail, says: "HTTP 503"},
		{name: "lam: log-in page, posted", fault: func(w *ward) { w.opt.ProbeEvent = true; w.lam.SetFaults(publishertest.Faults{HTMLLogin: true}) },
			hop: "lam lam1 event", want: ResultFail, says: "wrong path", skips: "lam lam1 size"},
		{name: "lam: wrong token", lam: publishertest.Options{Token: "right"}, fault: func(w *ward) { w.opt.ProbeEvent = true },
			hop: "lam lam1 event", want: ResultFail, says: "HTTP 40", skips: "lam lam1 size"},
		{name: "lam: right token", lam: publishertest.Options{Token: "right"}, fault: func(w *ward) {
			w.opt.ProbeEvent, w.more = true, `"AuthTokenRequired": true, "AuthTokenCode": "plain:right",`
		}, hop: "lam lam1 size", want: ResultOK, says: "accepts requests of 1 MB", fine: true},
		{name: "lam: small limit", fault: func(w *ward) { w.opt.ProbeEvent = true; w.lam.SetFaults(publishertest.Faults{MaxBodyBytes: 100_000}) },
			hop: "lam lam1 size", want: ResultWarning, says: "rejects a request of 1 MB", fine: true},

		{name: "no such secret", fault: func(w *ward) { os.Remove(filepath.Join(w.dir, "scom-password")) },
			hop: "settings", want: ResultOK, says: "primary is the Primary", skips: "scom"},
		{name: "data folder is gone", fault: func(w *ward) { os.RemoveAll(filepath.Join(w.dir, "data")) }, hop: "disk " + "DIR" + " fdatasync",
			want: ResultNotTried, says: "the first start creates it", fine: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newWard(t, c.scom, c.lam)
			if c.fault != nil {
				c.fault(w)
			}
			r := w.examine()
			w.must(r, strings.Replace(c.hop, "DIR", filepath.Join(w.dir, "data"), 1), c.want, c.says)
			if c.skips != "" {
				w.must(r, c.skips, ResultNotTried, "")
			}
			for _, h := range r.Checks {
				if strings.Contains(h.Observed, "refuses the connection") &&
					strings.Contains(h.Remedy, "set Url next to ScomAddressHost") != strings.HasPrefix(h.label(), "scom ") {
					t.Errorf("%s: do: %s", h.label(), h.Remedy)
				}
			}
			if r.OK != c.fine {
				t.Errorf("ok is %v (%s), want %v", r.OK, r.Text, c.fine)
			}
			if t.Failed() {
				for _, h := range r.Checks {
					t.Logf("%s %s: %s; do: %s", h.Result, h.label(), h.Observed, h.Remedy)
				}
			}
		})
	}
}

func swap(s, from, to string) string {
	if !strings.Contains(s, from) {
		panic(from + " is not in " + s)
	}
	return strings.Replace(s, from, to, 1)
}

func ago(hours int) time.Time { return time.Now().Add(-time.Duration(hours) * time.Hour) }

// replaceConsole puts another one in the first's place, whose certificate is as leaf says.
func (w *ward) replaceConsole(leaf publishertest.LeafOptions) {
	w.consoles[0].Close()
	w.consoles, w.scom = nil, nil
	w.serve("scom1", w.group, leaf)
}

// A console in Windows mode is logged on to as the settings say, and costs no more bad log-ons than any other.
func TestWindowsMode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, auth, password string
		want                 Result
		says                 string
		bad                  int
	}{
		{"as it should be", "windows", "simulated", ResultOK, "as Operator", 0},
		{"wrong password", "windows", "wrong", ResultFail, "authentication failed", 1},
		{"settings say network", "network", "simulated", ResultFail, "requires Windows authentication", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWard(t, scomtest.Options{LockAfter: 2}, publishertest.Options{})
			w.consoles, w.scom = nil, nil
			for i := range 2 {
				w.serveAs(fmt.Sprintf("scom%d", i+1), w.group, publishertest.LeafOptions{}, scomtest.ConsoleOptions{NTLM: &scomtest.NTLMOptions{}})
				w.scom[i] = swap(w.scom[i], `"Priority"`, fmt.Sprintf(`"Auth": %q, "Priority"`, c.auth))
			}
			w.put("scom-password", c.password)
			r := w.examine()
			w.must(r, "scom scom1 log-on", c.want, c.says)
			if n := w.group.BadLogons(scomtest.DefaultAccount.User); n != c.bad {
				t.Errorf("%d bad log-ons, want %d", n, c.bad)
			}
			if r.OK != (c.want == ResultOK) {
				t.Errorf("ok is %v: %s", r.OK, r.Text)
			}
		})
	}
}

// Where the console is set to the other way of logging on, that is the cure, and not another password.
func TestTheConsoleIsSetToTheOtherMode(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.scom[0] = swap(w.scom[0], `"Priority"`, `"Auth": "windows", "Priority"`)
	h, _ := hop(w.examine(), "scom scom1 log-on")
	if h.Result != ResultFail || h.Remedy != alert.CauseNetworkAuthRequired.Remedy() {
		t.Errorf("got %q %q, do: %q", h.Result, h.Observed, h.Remedy)
	}
}

// A wrong password costs one bad log-on, however many consoles there are; and none while the cluster leaves the account alone.
func TestABadPasswordIsTriedOnce(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{LockAfter: 2}, publishertest.Options{})
	for i := range 3 {
		w.serve(fmt.Sprintf("scom%d", i+2), w.group, publishertest.LeafOptions{})
	}
	w.put("scom-password", "wrong")
	r := w.examine()
	if n := w.group.BadLogons(scomtest.DefaultAccount.User); n != 1 {
		t.Errorf("%d bad log-ons, want 1", n)
	}
	w.must(r, "scom scom1 log-on", ResultFail, "authentication failed")
	for i := range 3 {
		w.must(r, fmt.Sprintf("scom scom%d log-on", i+2), ResultNotTried, "would lock it")
	}
	if r.OK {
		t.Error("it says that the job can run")
	}
}

// Nothing is changed on either side or on the disk, whatever state things are in.
func TestNothingIsChanged(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	var ids []string
	for range 20 {
		ids = append(ids, w.group.Raise(scomtest.Alert{Name: "a", IsMonitorAlert: true, Unhealthy: true}))
	}
	w.examine() // writes the files
	versions, folder := w.group.Versions(), w.folder()
	w.opt.NodeFile = filepath.Join(w.dir, "node.json")
	logons := w.consoles[0].Counters().Logons
	Run(t.Context(), w.opt)
	if got := w.folder(); got != folder {
		t.Errorf("the folder was\n%s\nand is\n%s", folder, got)
	}
	if got := w.group.Versions(); len(got) != len(versions) {
		t.Errorf("%d versions in SCOM, were %d", len(got), len(versions))
	}
	for _, id := range ids {
		if h := w.group.History(id); len(h) != 1 {
			t.Errorf("history of %s: %v", id, h)
		}
	}
	if c := w.lam.Counts(); c.Events != 0 {
		t.Errorf("the LAM took %d events", c.Events)
	}
	if n := w.consoles[0].Counters().Logons - logons; n != 1 {
		t.Errorf("%d log-ons, want 1", n)
	}
	if n := w.consoles[0].Sessions(); n != 0 {
		t.Errorf("%d sessions are left", n)
	}
}

// What the operator asks for by name is written, and nothing else.
func TestTheProbesDoWhatTheySay(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	one, other := w.group.Raise(scomtest.Alert{Name: "rule"}), w.group.Raise(scomtest.Alert{Name: "other"})
	sick := w.group.Raise(scomtest.Alert{Name: "sick", IsMonitorAlert: true, Unhealthy: true})
	w.opt.ProbeWriteAlert, w.opt.ProbeEvent = one, true
	r := w.examine()
	w.must(r, "scom scom1 close", ResultOK, "is closed")
	w.must(r, "lam lam1 event", ResultOK, "accepted a test event")
	if a, _ := w.group.Get(one); a.ResolutionState != scomtest.Closed {
		t.Errorf("state %d", a.ResolutionState)
	}
	if a, _ := w.group.Get(other); a.ResolutionState != 0 {
		t.Errorf("the other one is in state %d", a.ResolutionState)
	}
	events := w.lam.Received()
	if c := w.lam.Counts(); c.Events+c.Dropped != 2 { // the one that tests the size is larger than Moogsoft keeps
		t.Fatalf("%d events, want 2", c.Events+c.Dropped)
	}
	for _, e := range events {
		if !strings.Contains(string(e.Body), "Test by scomconnector doctor on primary") || !strings.Contains(string(e.Body), `"severity":0`) {
			t.Errorf("event %.300s", e.Body)
		}
	}
	w.opt.ProbeWriteAlert = sick
	w.must(w.examine(), "scom scom1 close", ResultWarning, "still unhealthy")
	w.opt.ProbeWriteAlert = "nonsense"
	w.must(w.examine(), "scom scom1 close", ResultFail, "")
}

func TestACloseThatCannotBeVerifiedIsAWarning(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.opt.ProbeWriteAlert = w.group.Raise(scomtest.Alert{Name: "rule"})
	w.consoles[0].SetFaults(scomtest.Faults{FailsCriteria: w.opt.ProbeWriteAlert})
	w.must(w.examine(), "scom scom1 close", ResultWarning, "could not be read again")
}

// A node without the file takes the settings in use; a plain secret, which no node shows, is said to be missing.
func TestANodeWithoutTheFile(t *testing.T) {
	t.Parallel()
	for password, want := range map[string]Result{"file:scom-password": ResultOK, "plain:(hidden)": ResultNotTried} {
		w := newWard(t, scomtest.Options{}, publishertest.Options{})
		inUse := fmt.Sprintf(`{"ScomServers": [%s], "MoogServers": [%s]}`, swap(w.scom[0], "file:scom-password", password), w.moog[0])
		w.runNode(v1.Status{Node: "primary", Leader: "secondary", Verdict: v1.Verdict{Level: v1.OK}, Config: v1.ConfigState{Version: 7}}, inUse)
		w.opt.NodeFile = filepath.Join(w.dir, "node.json")
		w.put("node.json", w.node)
		if err := os.Mkdir(filepath.Join(w.dir, "data", "raft"), 0o700); err != nil { // it has been a member before
			t.Fatal(err)
		}
		w.put("data/raft/raft.db", "")
		r := Run(t.Context(), w.opt)
		w.must(r, "settings tested", ResultOK, map[Result]string{ResultOK: "the settings in use (version 7)", ResultNotTried: "have hidden secrets"}[want])
		if h, found := hop(r, "scom scom1 log-on"); found != (want == ResultOK) || found && h.Result != ResultOK {
			t.Errorf("%s: log-on %+v, found: %v", password, h, found)
		}
	}
}

// What only the cluster knows is asked of the running node.
func TestTheRunningNodeIsAsked(t *testing.T) {
	t.Parallel()
	well := v1.Status{Node: "primary", Leader: "primary", Verdict: v1.Verdict{Level: v1.OK, Text: "Delivering."}, Pipelines: []v1.Pipeline{{LatenessSeconds: 3}}, Time: time.Now()}
	for _, c := range []struct {
		name   string
		change func(s *v1.Status)
		where  string
		want   Result
		says   string
	}{
		{"lateness", func(s *v1.Status) {}, "scom scom1 lateness", ResultOK, "within 3s"},
		{"great lateness", func(s *v1.Status) { s.Pipelines[0].LatenessSeconds = 50 }, "scom scom1 lateness", ResultWarning, "up to 50s"},
		{"stands by", func(s *v1.Status) { s.Leader = "secondary" }, "scom scom1 lateness", ResultNotTried, "secondary does"},
		{"stopped", func(s *v1.Status) {
			s.Verdict = v1.Verdict{Level: v1.Stopped, Text: "NOT DELIVERING", Do: "this"}
		}, "node primary status", ResultFail, "NOT DELIVERING"},
		{"another node", func(s *v1.Status) { s.Node = "secondary" }, "node primary status", ResultWarning, "is the node secondary"},
		{"the file differs", func(s *v1.Status) { s.Config.Version = 7 }, "scom in-use name", ResultOK, ""},
		{"the file differs, and it is said", func(s *v1.Status) { s.Config.Version = 7 }, "settings tested", ResultOK, "(version 7), NOT the edited"},
		{"no settings are in use yet", func(s *v1.Status) {}, "scom scom1 name", ResultOK, ""},
		{"the account is left alone, and SCOM is not read", func(s *v1.Status) {
			s.NextTries = []v1.NextTry{{What: v1.TrySCOM, Name: "scom1", Account: `CONTOSO\svc`}}
		}, "scom scom1 log-on", ResultNotTried, "logons are paused to avoid a lockout"},
		{"the account is left alone", func(s *v1.Status) {
			s.SCOM = []v1.Console{{State: "failing", LastError: `log-on of CONTOSO\svc was refused`, Cause: string(alert.CauseNoRole)}}
		}, "scom scom1 log-on", ResultNotTried, "--force"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWard(t, scomtest.Options{}, publishertest.Options{})
			s := well
			s.Pipelines = []v1.Pipeline{well.Pipelines[0]}
			c.change(&s)
			inUse := fmt.Sprintf(`{"ScomServers": [%s], "MoogServers": [%s]}`, swap(w.scom[0], `"scom1"`, `"in-use"`), w.moog[0])
			w.runNode(s, inUse)
			r := w.examine()
			w.must(r, c.where, c.want, c.says)
			if c.name == "the account is left alone" {
				if n := w.consoles[0].Counters().Requests["authenticate"]; n != 0 {
					t.Errorf("%d log-ons, want none", n)
				}
				w.opt.ForceLogOn = true
				w.must(w.examine(), "scom scom1 log-on", ResultOK, "")
			}
		})
	}
}

// A console without TLS is found where https is asked for, and the other way round the cure names the key as well.
func TestTheCureForTheWrongSchemeNamesItsKey(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	ln := w.listen()
	c := w.group.Console(scomtest.ConsoleOptions{})
	c.Serve(ln)
	t.Cleanup(c.Close)
	at := ln.Addr().String()
	for scheme, cure := range map[string]string{"https": "http", "http": "https"} {
		w.scom[0] = fmt.Sprintf(`{"ScomAddressHost": "%s://%s", "Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "file:scom-password"}`, scheme, at)
		h, found := hop(w.examine(), "scom "+at+" tls")
		if want := "set Url of that SCOM server to " + cure + "://" + at + "/OperationsManager"; !found || !strings.Contains(h.Remedy, want) {
			t.Errorf("%s: got %+v, want %s", scheme, h, want)
		}
	}
}
