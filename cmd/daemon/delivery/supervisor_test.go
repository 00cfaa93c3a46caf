package delivery

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// slowAnswer is how long a slow webhook takes for a request.
const slowAnswer = 3 * time.Second

// slowBacklog gives the webhook a backlog to take slowly, and returns when its second batch has just begun.
func (s *site) slowBacklog() {
	s.pass(10 * time.Second)
	s.hook.SetFaults(publishertest.Faults{Delay: slowAnswer})
	requests := s.hook.Counts().Requests
	s.group.RaiseAll(make([]scomtest.Alert, 60))
	s.await("the first batch", func() bool { return s.hook.Counts().Requests > requests })
	requests = s.hook.Counts().Requests
	s.await("the second batch", func() bool { return s.hook.Counts().Requests > requests })
}

// beginSlowPost raises an alert, and returns while the LAM delays its response to it.
func (s *site) beginSlowPost(delay time.Duration) {
	s.lam.SetFaults(publishertest.Faults{Delay: delay})
	requests := s.lam.Counts().Requests
	s.group.Raise(scomtest.Alert{})
	s.await("a post under way", func() bool { return s.lam.Counts().Requests > requests })
}

// delayAtLAM raises an alert, and returns when the LAM has it.
func (s *site) delayAtLAM() time.Duration {
	began, id := time.Now(), s.group.Raise(scomtest.Alert{})
	s.await("the LAM has the new alert", func() bool { _, has := s.lam.Latest(id); return has })
	return time.Since(began)
}

// checkAllOnce waits until both destinations have all of SCOM's alerts, and wants none of them twice.
func (s *site) checkAllOnce() {
	s.t.Helper()
	for name, l := range map[string]*publishertest.Receiver{"LAM": s.lam, "webhook": s.hook} {
		s.await("all alerts at the "+name, func() bool { return len(alertsAmong(l.Received())) >= s.group.Len() })
		s.pass(time.Minute)
		if got := len(alertsAmong(l.Received())); got != s.group.Len() || len(alertsAmong(l.Duplicates())) > 0 {
			s.t.Errorf("the %s got %d events for %d alerts", name, got, s.group.Len())
		}
	}
}

func alertsAmong(events []publishertest.Event) []publishertest.Event {
	return slices.DeleteFunc(events, func(e publishertest.Event) bool { return e.ResolutionState < 0 })
}

// severitiesOf returns the severities that a receiver got for the connector's own alarms of a kind.
func severitiesOf(l *publishertest.Receiver, kind string) (severities []int) {
	for _, e := range l.Received() {
		if strings.Contains(e.ExternalID, kind) {
			var event struct{ Severity int }
			if json.Unmarshal(e.Body, &event) == nil {
				severities = append(severities, event.Severity)
			}
		}
	}
	return severities
}

func TestASlowWebhookDoesNotDelayTheLAMDuringAChange(t *testing.T) {
	for name, edit := range map[string][]string{
		"of nothing that is sent": add(`"ConnectorDescription": "other"`),
		"of both":                 add(`"MaxBatchEvents": 400`),
		"of the SCOM client":      add(`"MaxPollRetryAttempt": 7`),
		"of the webhook":          {`"Name": "hook"`, `"Name": "hook", "Headers": {"X-Key": "plain:key"}`},
		"of the webhook's name":   {`"Name": "hook"`, `"Name": "chat", "PreviousName": "hook"`},
		"of only that name":       {`"Name": "hook"`, `"Name": "chat"`},
		"of both names": {
			`"Name": "hook"`, `"Name": "chat", "PreviousName": "hook"`, `"MoogUrl"`, `"Destination": "moog", "PreviousName": "default", "MoogUrl"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, withHook)
				defer s.lead()()
				s.slowBacklog()
				s.edit(edit...)
				for range 3 {
					if took := s.delayAtLAM(); took >= 2*time.Second {
						t.Errorf("a new alert took %v to the LAM, want less than 2 s", took)
					}
				}
				s.checkAllOnce()
				if got := s.state.Pipelines(); len(got) != 2 {
					t.Errorf("the cluster has the positions %+v, want two", got)
				}
			})
		})
	}
}

func TestAHandoverWaitsForOneSlowRequestWhileTheLAMIsServed(t *testing.T) {
	for name, edit := range map[string][]string{
		"alone":           nil,
		"during a change": add(`"MaxBatchEvents": 400`),
		"during a rename": {`"Name": "hook"`, `"Name": "chat", "PreviousName": "hook"`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, withHook)
				handOver := s.lead()
				s.slowBacklog()
				if edit != nil {
					s.edit(edit...)
					synctest.Wait()
				}
				began, requests, id := time.Now(), s.hook.Counts().Requests, s.group.Raise(scomtest.Alert{})
				handOver()
				if took, more := time.Since(began), s.hook.Counts().Requests-requests; took > slowAnswer || more > 0 {
					t.Errorf("the handover took %v and %d more requests, want at most %v and none", took, more, slowAnswer)
				}
				if _, has := s.lam.Latest(id); !has {
					t.Error("the LAM got nothing while the webhook finished its request")
				}
				defer s.lead()()
				s.checkAllOnce()
			})
		})
	}
}

func TestChangesInQuickSuccessionRepeatNothing(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 1))
				entry, batch, tries, path := `"Name": "hook"`, 500, 3, 0
				text := func() string {
					return fmt.Sprintf(`"MaxBatchEvents": %d, "MaxPollRetryAttempt": %d,
						"Destinations": [{%s, "Type": "webhook", "Url": "http://hook:80/", "Body": "object", "Headers": {"X-N": "plain:n%d"}}],`, batch, tries, entry, path)
				}
				s := newSite(t, text())
				handOver := s.lead()
				s.slowBacklog()
				for range 12 {
					s.group.Raise(scomtest.Alert{})
					switch random.IntN(5) {
					case 0:
						batch--
					case 1:
						tries++
					case 2:
						path++
					case 3: // a rename, or its rollback
						entry = map[bool]string{true: `"Name": "chat", "PreviousName": "hook"`, false: `"Name": "hook"`}[entry == `"Name": "hook"`]
					case 4:
						handOver()
						handOver = s.lead()
						continue
					}
					s.configure(text())
					s.pass(time.Duration(random.IntN(4)) * 700 * time.Millisecond)
				}
				defer handOver()
				s.checkAllOnce()
				if got := s.console.Sessions(); got != 1 {
					t.Errorf("SCOM has %d sessions, want those of replaced clients ended", got)
				}
			})
		})
	}
}

// The clears are several requests after the drain, with a pause between them.
func TestARemovedWebhookGetsTheClearsOfAllItsAlarms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paced := strings.Replace(withHook, `"Body"`, `"MaxRequestsPerMinute": 60, "Body"`, 1)
		s := newSite(t, paced)
		s.Alarms = func([]string) []alarms.Alarm {
			return []alarms.Alarm{{Kind: "first", Raised: true, Text: "1"}, {Kind: "second", Raised: true, Text: "2"}}
		}
		defer s.lead()()
		s.pass(10 * time.Second)
		s.edit(paced, "")
		s.pass(10 * time.Second)
		for _, kind := range []string{"first", "second"} {
			if hook, lam := severitiesOf(s.hook, kind), severitiesOf(s.lam, kind); !slices.Equal(hook, []int{5, 0}) || !slices.Equal(lam, []int{5}) {
				t.Errorf("%s: the webhook got the severities %v and the LAM %v, want it cleared only at the webhook", kind, hook, lam)
			}
		}
		if running, _ := s.Statuses(); len(running) != 1 {
			t.Errorf("%d pipelines are shown, want the LAM's", len(running))
		}
	})
}

func TestAnOpenAlarmMovesToANewReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, withHook)
		s.Alarms = func([]string) []alarms.Alarm { return []alarms.Alarm{{Kind: "first", Raised: true, Text: "1"}} }
		defer s.lead()()
		s.pass(10 * time.Second)
		s.edit("http://hook:80/", "http://hook:80/other")
		s.pass(10 * time.Second)
		if hook, lam := severitiesOf(s.hook, "first"), severitiesOf(s.lam, "first"); !slices.Equal(hook, []int{5, 0, 5}) || !slices.Equal(lam, []int{5}) {
			t.Errorf("the webhook got the severities %v and the LAM %v, want it cleared and raised again only at the webhook", hook, lam)
		}
	})
}

// With alerts switched off and on, the alarms pass to the pipeline of events and back.
func TestAnAlarmStaysRaisedWhenItPassesToAnotherStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, `"IsActiveEventPolling": true, "IsActiveAlertPolling": true,`)
		s.Alarms = func([]string) []alarms.Alarm { return []alarms.Alarm{{Kind: "first", Raised: true, Text: "1"}} }
		defer s.lead()()
		s.pass(10 * time.Second)
		s.beginSlowPost(slowAnswer)
		s.edit(`"IsActiveAlertPolling": true`, `"IsActiveAlertPolling": false`)
		s.pass(time.Minute)
		s.edit(`"IsActiveAlertPolling": false`, `"IsActiveAlertPolling": true`)
		s.pass(time.Minute)
		if got := severitiesOf(s.lam, "first"); !slices.Equal(got, []int{5, 0, 5, 0, 5}) {
			t.Errorf("the LAM got the severities %v, want each withdrawal before the next raise", got)
		}
	})
}

func TestTheAlarmAboutADestinationOutlastsItsRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, withHook+`"OutageAlertAfter": 60,`)
		s.hook.SetFaults(publishertest.Faults{Down: true})
		defer s.lead()()
		s.group.Raise(scomtest.Alert{})
		s.pass(2 * time.Minute)
		s.edit("hook:80/", "hook:80/v2")
		s.pass(2 * time.Minute)
		if got := severitiesOf(s.lam, "hook"); !slices.Equal(got, []int{5}) {
			t.Errorf("the LAM got the severities %v about the webhook, want one raise", got)
		}
	})
}

// A pipeline that keeps running consults the new writeback, which knows the writes of the old one.
func TestEchoesAreWithheldAcrossARestartOfTheWriteback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, withHook+`"MinPollCycleTime": 10,`)
		ids := s.group.RaiseAll(make([]scomtest.Alert, 2))
		defer s.lead()()
		s.pass(time.Minute)
		resolve := func(i int) {
			id, _ := alert.ParseID(ids[i])
			request := state.CloseRequest{ID: fmt.Sprintf("%016x", i+1), Alert: id, State: 254, Node: "primary", At: time.Now()}
			s.cluster.must(t, state.Accept{Request: request, MaxEntries: 10, MaxBytes: 1 << 16})
			s.await("it is resolved in SCOM", func() bool { a, _ := s.group.Get(ids[i]); return a.ResolutionState == 254 })
		}
		resolve(0)
		if got := s.affectedBy(func() { s.edit(add(`"CloseUnhealthyMonitor": "reset"`)...) }); got != writebackName {
			t.Fatalf("affected are %q, want the writeback", got)
		}
		resolve(1)
		s.pass(2 * time.Minute)
		if lam, hook := len(alertsAmong(s.lam.Received())), len(alertsAmong(s.hook.Received())); lam != 2 || hook != 4 {
			t.Errorf("the LAM got %d events and the webhook %d, want 2, and 4 with the echoes", lam, hook)
		}
	})
}

func TestAHeldPipelineDelaysNoSuccessorAndKeepsItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "")
		defer s.lead()()
		s.pass(10 * time.Second)
		_, release := s.AcquirePipelines()
		s.edit(add(`"MaxPollRetryAttempt": 7`)...)
		took, held := s.delayAtLAM(), s.console.Sessions()
		release()
		if s.pass(time.Second); took >= 2*time.Second || held != 2 || s.console.Sessions() != 1 {
			t.Errorf("an alert took %v; SCOM had %d sessions, and %d after the release; want less than 2 s, 2 and 1", took, held, s.console.Sessions())
		}
	})
}

func TestAHandoverWaitsForATryOnlyIfTheDestinationAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		before, then publishertest.Faults
		most         time.Duration
	}{
		"it is back, and slow": {publishertest.Faults{Status: 503}, publishertest.Faults{Delay: slowAnswer}, slowAnswer},
		"it hangs":             {publishertest.Faults{Down: true}, publishertest.Faults{Hang: true}, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, withHook)
				s.hook.SetFaults(c.before)
				s.group.Raise(scomtest.Alert{})
				handOver := s.lead()
				s.pass(time.Minute)
				s.hook.SetFaults(c.then)
				requests := s.hook.Counts().Requests
				s.await("a try under way", func() bool { return s.hook.Counts().Requests > requests })
				began := time.Now()
				handOver()
				if took := time.Since(began); took > c.most {
					t.Errorf("the handover took %v, want at most %v", took, c.most)
				}
				s.hook.SetFaults(publishertest.Faults{})
				defer s.lead()()
				s.checkAllOnce()
			})
		})
	}
}

func TestANameIsTakenWhileItsRemovedDestinationFinishesARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, withHook)
		other := publishertest.NewWebhook(publishertest.Webhook{Body: "object"})
		s.serve("other:80", other.Serve)
		defer other.Close()
		defer s.lead()()
		s.slowBacklog()
		for _, entries := range []string{"", strings.Replace(withHook, "hook:80", "other:80", 1)} {
			s.configure(entries)
			s.pass(time.Millisecond)
		}
		s.await("all alerts at the other receiver", func() bool { return len(alertsAmong(other.Received())) == s.group.Len() })
		for _, entries := range []string{"", withHook} {
			s.configure(entries)
			s.pass(time.Millisecond)
		}
		s.checkAllOnce()
	})
}
