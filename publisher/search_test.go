package publisher_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher/publishertest"
)

// guilty makes a batch of n events of which some hold a text that somebody on the way does not like.
func guilty(n int, bad ...int) []alert.Event {
	batch := events(n)
	for _, i := range bad {
		batch[i].Body = bytes.Replace(batch[i].Body, []byte("xx"), []byte("DROP TABLE"), 1)
	}
	return batch
}

const sql = "DROP TABLE"

// Whatever answer one event gets, all others arrive, wherever it is in the batch, and it is the one that is refused.
func TestNoAnswerToOneEventStopsTheOthers(t *testing.T) {
	rejects := map[string]publishertest.RejectRule{
		"firewall, 403": publishertest.FirewallBlocks(sql, 403), "firewall, 200": publishertest.FirewallBlocks(sql, 200),
		"firewall, 400": publishertest.FirewallBlocks(sql, 400),
		"reset":         publishertest.ResetsOn(sql), "200, no success": publishertest.MappingFailsOn(sql, 200),
		"200, text": {Status: 200, ContentType: "text/plain", Body: "no"},
	}
	for _, status := range []int{301, 400, 401, 403, 404, 405, 407, 408, 409, 413, 415, 422, 425, 431, 451, 500, 501, 502, 503, 504, 599} {
		rejects[fmt.Sprint(status)] = publishertest.MappingFailsOn(sql, status)
	}
	for what, reject := range rejects {
		t.Run(what, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *site) {
				l := s.lams[0]
				if reject.If == nil {
					reject.If = publishertest.ResetsOn(sql).If
				}
				l.SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{reject}})
				for _, bad := range [][]int{{0}, {19}, {7}, {0, 19}, {17, 18, 19}, {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 19}, {0, 2, 4, 6, 8, 10}} {
					l.Reset()
					got := s.d.Publish(t.Context(), guilty(20, bad...), withTest)
					check(t, got, 20-len(bad), len(bad), 0)
					for _, r := range got.Rejections {
						if !slices.Contains(bad, r.Index) || r.Status != reject.Status || r.Endpoint != "lam1" ||
							r.ID != event(r.Index, 0).ID || r.Summary == "" || r.Remedy == "" {
							t.Errorf("got %+v", r)
						}
					}
					// Halving takes up to two requests for each event. Random samples may try each bad one alone first, with its retries.
					if c := l.Counts(); c.Requests > 2*20+4*len(bad) || c.Duplicates > 0 {
						t.Errorf("with %v bad: %d requests, %d duplicates", bad, c.Requests, c.Duplicates)
					}
				}
				got := s.d.Publish(t.Context(), guilty(1, 0), withTest) // at a quiet time
				check(t, got, 0, 1, 0)
				if st := s.d.Status()[0]; st.State != "ok" {
					t.Errorf("the LAM counts as %s: %s", st.State, st.LastError)
				}
			})
		})
	}
}

// A guilty event behind a first LAM that is down, or hangs, is found, too.
func TestTheGuiltyEventIsFoundBehindASecondLAM(t *testing.T) {
	for _, first := range []publishertest.Faults{{Down: true}, {Status: 502}, {Status: 401}, {Hang: true}, {Starting: true}} {
		bubble(t, 2, func(t *testing.T, s *site) {
			s.lams[0].SetFaults(first)
			s.lams[1].SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{publishertest.FirewallBlocks(sql, 403)}})
			for range 3 {
				got := s.d.Publish(t.Context(), guilty(20, 4), withTest)
				check(t, got, 19, 1, 0)
				if len(got.Rejections) == 1 && got.Rejections[0].Endpoint != "lam2" {
					t.Errorf("%+v: got %+v", first, got.Rejections[0])
				}
				synctest.Sleep(time.Minute)
			}
		})
	}
}

// An event that gets no answer at all costs its time-outs, and no more.
func TestAnEventThatTheLAMHangsOn(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *site) {
		s.lams[0].SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{publishertest.HangsOn(sql)}})
		start := time.Now()
		check(t, s.d.Publish(t.Context(), guilty(500, 77), withTest), 499, 1, 0)
		if took := time.Since(start); took > 2*time.Minute {
			t.Errorf("the search took %v", took)
		}
	})
}

// What one LAM refuses alone and another takes is delivered, whatever becomes of the rest.
func TestAnEventThatAnotherLAMHasTakenIsNotRefused(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *site) {
		s.lams[0].SetFaults(publishertest.Faults{MaxBodyBytes: 400, RejectRules: []publishertest.RejectRule{publishertest.FirewallBlocks(sql, 403)}}) // one at a time
		s.lams[1].SetFaults(publishertest.Faults{MaxBodyBytes: 400, FailEvery: 5})
		got := s.d.Publish(t.Context(), guilty(6, 0), withTest)
		check(t, got, 6, 0, 0)
		if a, b := order(s.lams[0]), order(s.lams[1]); !slices.Contains(b, 0) || len(a)+len(b) != 6 {
			t.Errorf("lam1 has %v, lam2 has %v", a, b)
		}
	})
}

// The words say who refuses one event, and do not blame credentials or the path.
func TestWhoRefusesAnEvent(t *testing.T) {
	for _, c := range []struct {
		reject publishertest.RejectRule
		what   string
		cause  alert.Cause
		said   string
	}{
		{publishertest.FirewallBlocks(sql, 403), "a web firewall or proxy in front of LAM lam1 rejects it (HTTP 403 Forbidden)",
			alert.CauseEventFirewall, "Your support ID is: 4711"},
		{publishertest.FirewallBlocks(sql, 200), "a web firewall or proxy in front of LAM lam1 rejects it (HTTP 200 OK)",
			alert.CauseEventFirewall, "Your support ID is: 4711"},
		{publishertest.MappingFailsOn(sql, 500), "LAM lam1 fails on it (HTTP 500 Internal Server Error)", alert.CauseEventFails, "TypeError"},
		{publishertest.MappingFailsOn(sql, 200), "LAM lam1 does not accept it", alert.CauseEventFails, "TypeError"},
		{publishertest.MappingFailsOn(sql, 403), "LAM lam1 rejects it (HTTP 403 Forbidden)", alert.CauseEventRejected, "TypeError"},
		{publishertest.MappingFailsOn(sql, 413), "too large for LAM lam1", alert.CauseEventSize, "TypeError"},
		{publishertest.ResetsOn(sql), "LAM lam1 does not respond to it", alert.CauseEventNoResponse, "EOF"},
	} {
		bubble(t, 1, func(t *testing.T, s *site) {
			s.lams[0].SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{c.reject}})
			got := s.d.Publish(t.Context(), guilty(5, 2), withTest)
			check(t, got, 4, 1, 0)
			if r := got.Rejections[0]; !strings.Contains(r.Summary, c.what) || r.Remedy != c.cause.Remedy() || !strings.Contains(r.ResponseText, c.said) ||
				strings.Contains(r.Summary, "credentials") {
				t.Errorf("got %q, do %q, said %q; want %q, %q, %q", r.Summary, r.Remedy, r.ResponseText, c.what, c.cause, c.said)
			}
		})
	}
}

// A web firewall that lets only small requests pass, and does not say that it is the size.
func TestASizeThatIsRefusedWithoutBeingNamedIsFound(t *testing.T) {
	for _, f := range []publishertest.Faults{{ResetOverBytes: 200 << 10}, {MaxBodyBytes: 8 << 10, TooLargeStatus: http.StatusForbidden}} {
		l, d := faultyLAM(t, f)
		batch := make([]alert.Event, 600)
		for i := range batch {
			batch[i] = event(i, 741)
		}
		check(t, d.Publish(t.Context(), batch, withTest), 600, 0, 0)
		first := l.Counts().Requests
		check(t, d.Publish(t.Context(), batch, withTest), 600, 0, 0)
		if c := l.Counts(); c.Requests-first > first*3/4 || c.Dropped > 0 {
			t.Errorf("%+v: %d requests for the first batch and %d for the second: the size was not remembered", f, first, c.Requests-first)
		}
		if w := d.Status()[0].Warning; f.TooLargeStatus != 0 && (!strings.Contains(w, "HTTP 403") || !wordingtest.HasAction(w, alert.CauseEndpointHiddenLimit)) {
			t.Errorf("the warning is %q; want the answer, and who may have given it", w)
		}
	}
}

// A LAM that fails on every n-th request, whatever is in it, makes nobody guilty.
func TestAFlakyLAMMakesNoEventGuilty(t *testing.T) {
	for every := 2; every < 6; every++ {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, 1)
			defer s.close()
			s.lams[0].SetFaults(publishertest.Faults{FailEvery: every})
			sizes := rand.New(rand.NewPCG(uint64(every), 1))
			for range 200 {
				got, _ := s.publish(t, 1+sizes.IntN(30))
				if _, refused, _ := count(got); refused > 0 {
					t.Fatalf("every %d.: %d refused", every, refused)
				}
				synctest.Sleep(2 * time.Second)
			}
		})
	}
}

// A LAM that goes down in the middle of the search makes nobody guilty either.
func TestALAMThatGoesDownDuringTheSearch(t *testing.T) {
	for after := 1; after < 25; after++ {
		bubble(t, 1, func(t *testing.T, s *site) {
			l := s.lams[0]
			firewall := publishertest.FirewallBlocks(sql, 403)
			n, text := 0, firewall.If
			firewall.If = func(e []byte) bool {
				if n++; n == after*20 { // events looked at, not requests
					go l.SetFaults(publishertest.Faults{Status: 403})
				}
				return text(e)
			}
			l.SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{firewall}})
			got := s.d.Publish(t.Context(), guilty(100, 3, 77), withTest)
			for _, r := range got.Rejections {
				if r.Index != 3 && r.Index != 77 {
					t.Errorf("event %d is refused: %+v", r.Index, r)
				}
			}
		})
	}
}

// What older LAMs answer is understood.
func TestAnswersOfOlderLAMs(t *testing.T) {
	l := lam(t, publishertest.Options{})
	l.SetFaults(publishertest.Faults{Version6: true, RejectIf: publishertest.ResetsOn(sql).If})
	got := destination(t, to(l)).Publish(t.Context(), guilty(9, 5), noOptions)
	check(t, got, 8, 1, 0)
	if a := got.Rejections[0].ResponseText; a != `{"message":"Event cannot be mapped"}` {
		t.Errorf("got %q", a)
	}
}
