package daemon

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/pipenet"
	"scomconnector/test/testmain"
)

// What happens to one destination costs no other one anything.

const hook = `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://hook:80/events", "Body": "wrapped", "Headers": {"X-Key": "env:SC_TEST_HOOK_KEY"}}],`

// A secret that cannot be read stops its own destination, which gets what it has missed once it can.
func TestOneUnreadableSecretStopsNoOtherDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRewindSiteWith(t, hook)
		defer s.end()
		s.deliver(t, 20)
		pass(time.Minute)
		v := s.n.status().Verdict
		wantText(t, "the first line", v.Text, "hook", "SC_TEST_HOOK_KEY is not set")
		wantCause(t, "the first line", v.Text, alert.CauseDestinationUnusable)
		if v.Level != v1.Degraded || s.hook.Counts().Requests != 0 {
			t.Errorf("the page is %s, and the hook got %d requests", v.Level, s.hook.Counts().Requests)
		}
		t.Setenv("SC_TEST_HOOK_KEY", "sesame")
		s.await(t, "all of them at the hook", func() bool { return s.hook.Counts().Events == 20 })
		pass(10 * time.Second)
		if v := s.n.status().Verdict; v.Level != v1.OK {
			t.Errorf("afterwards the page says %s", v.Text)
		}
	})
}

// A spare LAM whose password cannot be read does not keep the other one from being used.
func TestAnUnreadableSecretOfASpareStopsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spare := `{"MoogUrl": "http://hook:80/events", "Username": "u", "Password": "env:SC_TEST_LAM_PASSWORD"}`
		s := newRewindSiteWith(t, `"MoogServers": [`+spare+`, {"MoogUrl": "http://lam:80/events"}],`)
		defer s.end()
		s.deliver(t, 20)
		v := s.n.status().Verdict
		wantText(t, "the first line", v.Text, "SC_TEST_LAM_PASSWORD is not set")
		if v.Level != v1.Degraded {
			t.Errorf("the page is %s: %s", v.Level, v.Text)
		}
		t.Setenv("SC_TEST_LAM_PASSWORD", "sesame")
		pass(10 * time.Second)
		s.group.RaiseAll(make([]scomtest.Alert, 1))
		s.await(t, "the next one at the first LAM", func() bool { return s.hook.Counts().Events == 1 })
	})
}

// The same of a web console.
func TestAnUnreadableSecretOfAConsoleStopsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRewindSiteWith(t, `"ScomServers": [
			{"ScomAddressHost": "other", "Url": "http://other:80/OperationsManager", "Domain": "CONTOSO", "UserId": "u2", "Password": "env:SC_TEST_SCOM_PASSWORD"},
			{"ScomAddressHost": "scom", "Url": "http://scom:80/OperationsManager", "Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:p"}],`)
		defer s.end()
		s.deliver(t, 20)
		v := s.n.status().Verdict
		wantText(t, "the first line", v.Text, "SC_TEST_SCOM_PASSWORD is not set")
		if v.Level != v1.Degraded {
			t.Errorf("the page is %s: %s", v.Level, v.Text)
		}
	})
}

// That nobody leads is told to one destination while another one hangs.
func TestADestinationThatHangsDelaysNoAlarmElsewhere(t *testing.T) {
	t.Setenv("SC_TEST_HOOK_KEY", "sesame")
	synctest.Test(t, func(t *testing.T) {
		wire := pipenet.New()
		hangs, works := serveReceiver(t, wire, "lam:80"), serveReceiver(t, wire, "hook:80")
		hangs.SetFaults(publishertest.Faults{Hang: true})
		f := newFakeCluster(t, 3, "secondary", "primary")
		spare := `"MoogServers": [{"MoogUrl": "http://lam2:80/events", "Username": "u", "Password": "env:SC_TEST_NO_PASSWORD"}, {`
		text := strings.Replace(settingsText(hook), `"MoogServers": [{`, spare, 1)
		f.withSettings(text)
		f.lead("", "")
		defer inBackground(nodeOf(f, wire.Dialer("secondary")).alarms.Run)()
		pass(defaultPatience + 5*time.Second)
		wantAlarms(t, works, "while the other one hangs", 5)
		hangs.SetFaults(publishertest.Faults{})
		pass(2 * time.Minute)
		wantAlarms(t, hangs, "later, although a spare's password cannot be read", 5)
	})
}

// A receiver that takes one event at a time may need minutes for a storm. What it has taken is recorded as it goes, so that a
// crash repeats little of it, and a change of the settings waits for little.
func TestOneEventAtATimeIsRecordedSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRewindSiteWith(t, `"Destinations": [{"Name": "one", "Type": "webhook", "Url": "http://one:80/", "Body": "object"}],`)
		defer pass(time.Second) // the last request ends
		defer s.end()
		var taken atomic.Int64
		serveHandler(t, s.wire, "one:80", func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			<-time.After(100 * time.Millisecond)
			taken.Add(1)
		})
		s.group.RaiseAll(make([]scomtest.Alert, 300))
		for range 25 {
			pass(time.Second)
			recorded := int64(0)
			for _, p := range s.n.state.Pipelines() {
				if p.Name == "alerts/one" {
					recorded = int64(p.Accepted) //nolint:gosec // it is small
				}
			}
			if n := taken.Load(); n-recorded > 20 { // two batches
				t.Fatalf("%d were taken, and %d recorded", n, recorded)
			}
		}
		if taken.Load() < 200 {
			t.Errorf("%d were taken in 25 s", taken.Load())
		}
	})
}

// While a destination hangs, the others go on with changed settings at once.
func TestADestinationThatHangsDelaysNoChangeOfSettings_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Setenv("SC_TEST_HOOK_KEY", "sesame")
	synctest.Test(t, func(t *testing.T) {
		s := newRewindSiteWith(t, hook)
		defer s.end()
		s.group.RaiseAll(make([]scomtest.Alert, 20))
		s.await(t, "the first 20", func() bool { return s.lam.Counts().Events == 20 && s.hook.Counts().Events == 20 })
		s.hook.SetFaults(publishertest.Faults{Hang: true})
		s.group.RaiseAll(make([]scomtest.Alert, 1))
		for range 10 { // at any moment of a try
			pass(2*time.Minute + 7*time.Second)
			c := s.n.state.Config()
			res, err := s.n.coord.Propose(t.Context(), state.SetConfig{ExpectedVersion: c.Version, Text: append(c.Text, ' '), At: time.Now()})
			if err != nil || res.Err != nil {
				t.Fatal(err, res.Err)
			}
			before := s.lam.Counts().Events
			s.group.RaiseAll(make([]scomtest.Alert, 1))
			pass(5 * time.Second)
			if got := s.lam.Counts().Events - before; got != 1 {
				t.Errorf("%d alerts within 5 s of the change, want 1", got)
			}
		}
	})
}

// A destination whose Groups SCOM does not know is no reason to say that nothing is delivered.
func TestGroupsThatSCOMDoesNotKnowStopOneDestination(t *testing.T) {
	t.Setenv("SC_TEST_HOOK_KEY", "sesame")
	synctest.Test(t, func(t *testing.T) {
		s := newRewindSiteOf(t, scomtest.Options{Version: "2019UR1"}, strings.Replace(hook, `"Body"`, `"Groups": ["SQL"], "Body"`, 1))
		defer s.end()
		s.deliver(t, 20)
		pass(10 * time.Minute)
		v := s.n.status().Verdict
		wantText(t, "the first line", v.Sentence(), "hook", alert.CauseGroupsUnsupported.Remedy())
		wantCause(t, "the first line", v.Text, alert.CauseDestinationUnusable)
		if v.Level != v1.Degraded {
			t.Errorf("the page is %s: %s", v.Level, v.Text)
		}
	})
}
