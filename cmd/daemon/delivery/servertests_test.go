package delivery

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// tested tests the settings in use with these pairs of texts replaced. A result that needs force ends with "!".
func (s *site) tested(pairs ...string) (results string, all []v1.ServerTest) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Second)
	defer cancel()
	all, err := s.TestSettings(ctx, []byte(strings.NewReplacer(pairs...).Replace(string(s.state.Config().Text))))
	if err != nil {
		s.t.Error(err)
	}
	var words []string
	for _, one := range all {
		words = append(words, string(one.Result)+map[bool]string{true: "!"}[one.NeedsForce])
	}
	return strings.Join(words, ", "), all
}

func (s *site) wantTest(want string, badLogons int, pairs ...string) {
	s.t.Helper()
	got, all := s.tested(pairs...)
	if bad := s.group.BadLogons(scomtest.DefaultAccount.User); got != want || bad != badLogons {
		s.t.Errorf("%q: got %+v and %d failed logons, want %q and %d", pairs, all, bad, want, badLogons)
	}
}

func (s *site) deliversAtOnce() {
	s.t.Helper()
	id := s.group.Raise(scomtest.Alert{Name: "Disk full", Severity: scomtest.Error, PrincipalName: "sql01.contoso.com"})
	s.pass(30 * time.Second)
	if _, has := s.lam.Latest(strings.ToLower(id)); !has {
		s.t.Error("an alert is not delivered")
	}
}

func TestWrongPasswordsNeitherLockNorPauseTheAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "")
		defer s.lead()()
		s.deliversAtOnce()
		for range 3 {
			s.wantTest("rejected!", 1, "simulated", "wrong")
		}
		var wg sync.WaitGroup
		for i := range 5 {
			wg.Go(func() { s.tested("simulated", fmt.Sprint("wrong", i)) })
		}
		wg.Wait()
		s.failedLogons = nil // as on another leader
		s.wantTest("not tested!", 2, "simulated", "another", "CONTOSO", "contoso.com")
		s.pass(lockoutWindow)
		s.wantTest("rejected!", 3, "simulated", "another")
		s.console.DropSessions()
		s.deliversAtOnce()
	})
}

func TestAPasswordThatCameTooEarlyWorksOnceTheOldOneFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "")
		defer s.lead()()
		s.deliversAtOnce()
		s.wantTest("rejected!", 1, "simulated", "next")
		s.group.SetPassword(scomtest.DefaultAccount.User, "next")
		s.console.DropSessions()
		s.await("the old password fails", func() bool { return len(s.rejectedAccounts()) > 0 })
		for _, step := range [][2]string{{"mistyped", "rejected"}, {"next", "passed"}} {
			if got, all := s.tested("simulated", step[0]); got != step[1] {
				t.Errorf("got %+v, want %q", all, step)
			}
		}
		s.edit("simulated", "next")
		s.deliversAtOnce()
	})
}

func TestOnlyWhatIsNewIsTestedAndEachAccountOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://hook:80/a"}],`)
		s.wantTest("", 0, `"Name": "hook"`, `"Name": "renamed", "MaxRequestsPerMinute": 5, "Filter": "true"`)
		s.wantTest("not tested", 0, `"Domain"`, `"InsecureSkipVerify": true, "Domain"`)
		s.wantTest("failed, failed, not tested", 0, "scom:80", "scom:81", "lam:80", "lam:81", "80/a", "80/b")
		if n := s.hook.Counts().Requests; n != 0 {
			t.Errorf("the webhook got %d requests", n)
		}
		const console = `{"ScomAddressHost": %q, "Url": "http://%s/OperationsManager", "Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:x"},`
		s.wantTest("failed, rejected!, not tested", 1, "simulated", "y",
			`"ScomServers": [`, `"ScomServers": [`+fmt.Sprintf(console+console, "dead", "scom:81", "second", "scom"))
		s.lam.SetFaults(publishertest.Faults{Hang: true})
		s.wantTest("not tested", 1, "/events", "/other")
	})
}

func TestABrokenFirstConsoleNeitherHidesAWrongPasswordNorPausesARightOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "")
		broken := s.group.Console(scomtest.ConsoleOptions{})
		defer broken.Close()
		broken.SetFaults(scomtest.Faults{Path: "authenticate", Status: 500})
		s.serve("broken:80", broken.Serve)
		defer s.lead()()
		s.deliversAtOnce()

		add := []string{`"ScomServers": [{`, `"ScomServers": [{"ScomAddressHost": "broken", "Url": "http://broken:80/OperationsManager", "Priority": 1,
			"Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:simulated"}, {"Priority": 2,`}
		s.wantTest("failed", 0, add...)
		s.edit(add...)
		s.pass(5 * time.Second)
		s.deliversAtOnce()
		s.pass(10 * time.Minute) // the client tries the better console
		s.deliversAtOnce()

		s.wantTest("not tested, rejected!", 1, "simulated", "wrong")
		s.group.SetPassword(scomtest.DefaultAccount.User, "next")
		s.wantTest("not tested, passed", 1, "simulated", "next")
		s.edit("simulated", "next")
		s.pass(5 * time.Second)
		s.deliversAtOnce()
	})
}

func TestAPasswordIsTestedAtTheLAMThatWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, broken := newSite(t, ""), publishertest.New(publishertest.Options{})
		defer broken.Close()
		broken.SetFaults(publishertest.Faults{Status: 502})
		s.serve("broken:80", broken.Serve)
		const account = `"Username": "moog", "Password": "plain:right", `
		s.edit(`"MoogServers": [{`, `"MoogServers": [{`+account+`"MoogUrl": "http://broken:80/events"}, {`+account)
		defer s.lead()()
		s.deliversAtOnce()
		s.lam.SetFaults(publishertest.Faults{Status: 401})
		s.wantTest("not tested, rejected!", 0, "right", "wrong")
	})
}

func TestANewGroupIsTested(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, `"Destinations": [{"Name": "default", "Groups": ["Contoso.SQL", "Deleted"]}],`)
		s.wantTest("not tested", 0, "Deleted", "Web Servers")
		defer s.lead()()
		s.group.Raise(scomtest.Alert{Name: "Disk full"})
		s.pass(time.Minute)
		s.wantTest("", 0)
		s.wantTest("rejected!", 0, "Deleted", "web servers")
		s.group.SetMembers("Web Servers", nil)
		s.wantTest("passed", 0, "Deleted", "web servers")
		if got, all := s.tested("Deleted", "Web Server"); got != "rejected!" || !strings.HasSuffix(all[0].Text, `(nearest: "Web Servers")`) {
			t.Errorf("got %+v", all)
		}
	})
}

func TestAnUnprovenDestinationIsToldWhichTestRemains(t *testing.T) {
	const testMessage, testPage = "destination test new posts one", "destination test new --page opens one"
	const key = "simulatedRoutingKey0123456789abc"
	for typ, c := range map[string]struct {
		keys     string
		receiver func() *publishertest.Receiver
		want     string
	}{
		"webhook": {want: testMessage, receiver: func() *publishertest.Receiver { return publishertest.NewWebhook(publishertest.Webhook{}) }},
		"pagerduty": {
			keys: `"RoutingKey": "plain:` + key + `",`, want: testPage,
			receiver: func() *publishertest.Receiver { return publishertest.NewPagerDuty(key).Receiver },
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, receiver := newSite(t, `"Destinations": [],`), c.receiver()
			defer receiver.Close()
			s.serve("broken:80", receiver.Serve)
			entry := fmt.Sprintf(`"Destinations": [{"Name": "new", "Type": %q, %s "Url": "http://broken:80"}]`, typ, c.keys)
			if got, all := s.tested(`"Destinations": []`, entry); got != "not tested" || !strings.HasSuffix(all[0].Text, c.want) {
				t.Errorf("%s: got %+v, want not tested, and %q", typ, all, c.want)
			}
		})
	}
}
