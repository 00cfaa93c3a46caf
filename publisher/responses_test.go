package publisher_test

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher"
	"scomconnector/publisher/moogsoft"
	"scomconnector/publisher/publishertest"
)

// TestEveryAnswerHasItsMeaning drives each resultClass of result.go through a real LAM.
func TestEveryAnswerHasItsMeaning(t *testing.T) {
	const (
		accepted = "accepted"
		away     = "away"
	)
	const (
		page    = "<html><body>Login.php</body></html>"
		blocked = "<html><head><title>Request Rejected</title></head><body>The requested URL was rejected.<br>Your support ID is: 4711</body></html>"
	)
	for _, c := range []struct {
		what   string
		faults publishertest.Faults
		want   string
		words  string // in the error
		label  string
	}{
		{"200 with JSON", publishertest.Faults{}, accepted, "", "accepted"},
		{"200 and empty", publishertest.Faults{Status: 200, ContentType: "text/plain"}, accepted, "", "accepted"},
		{"200 and blank", publishertest.Faults{Status: 200, ContentType: "text/plain", Body: " \r\n"}, accepted, "", "accepted"},
		{"204", publishertest.Faults{Status: 204, ContentType: "text/plain"}, accepted, "", "accepted"},
		{"201 with a list", publishertest.Faults{Status: 201, ContentType: "application/json", Body: `[{"success":true}]`}, accepted, "", "accepted"},
		{"JSON labelled as HTML", publishertest.Faults{Status: 200, ContentType: "text/html", Body: `{"success":true}`}, accepted, "", "accepted"},
		{"the login page", publishertest.Faults{HTMLLogin: true}, away, "wrong path: got a web page (a login page?)", "wrong_path"},
		{"HTML without a header", publishertest.Faults{Status: 200, ContentType: "text/plain", Body: page}, away, "wrong path", "wrong_path"},
		{"400 as HTML", publishertest.Faults{Status: 400, ContentType: "text/html", Body: page}, away, "wrong path", "wrong_path"},
		{"404 as HTML", publishertest.Faults{Status: 404, ContentType: "text/html", Body: page}, away, "wrong path", "wrong_path"},
		{"plain text", publishertest.Faults{Status: 200, ContentType: "text/plain", Body: "It works!"}, away, "without JSON", "not_taken"},
		{"success false", publishertest.Faults{SuccessFalse: true}, away, `"success": false`, "not_taken"},
		{"success false in a list", publishertest.Faults{Status: 200, ContentType: "application/json", Body: `[{"success":true},{"success":false}]`}, away, `"success": false`, "not_taken"},
		{"success as text", publishertest.Faults{Status: 200, ContentType: "application/json", Body: `{"Success":"False"}`}, away, `"success": false`, "not_taken"},
		{"301", publishertest.Faults{Status: 301}, away, "redirects", "wrong_path"},
		{"302", publishertest.Faults{Status: 302}, away, "redirects", "wrong_path"},
		{"307", publishertest.Faults{Status: 307}, away, "redirects", "wrong_path"},
		{"400", publishertest.Faults{Status: 400}, away, "rejects every event", "refused"},
		{"401", publishertest.Faults{Status: 401}, away, alert.CauseEndpointAccess.Remedy(), "auth"},
		{"401 as HTML", publishertest.Faults{Status: 401, ContentType: "text/html", Body: page}, away, alert.CauseEndpointAccess.Remedy(), "auth"},
		{"403", publishertest.Faults{Status: 403}, away, "denies access", "auth"},
		{"403 with a page", publishertest.Faults{Status: 403, ContentType: "text/html", Body: page}, away, "web firewall or proxy", "auth"},
		{"a block page with 200", publishertest.Faults{Status: 200, ContentType: "text/html", Body: blocked}, away, "support ID is: 4711", "auth"},
		{"404", publishertest.Faults{Status: 404}, away, "no LAM at this path", "wrong_path"},
		{"405", publishertest.Faults{Status: 405}, away, "no LAM at this path", "wrong_path"},
		{"407", publishertest.Faults{Status: 407}, away, alert.CauseEndpointProxy.Remedy(), "auth"},
		{"408", publishertest.Faults{Status: 408}, away, "later", "busy"},
		{"409", publishertest.Faults{Status: 409}, away, "rejects every event", "refused"},
		{"413", publishertest.Faults{Status: 413}, away, alert.CauseEndpointSizeLimit.Remedy(), "too_large"},
		{"415", publishertest.Faults{Status: 415}, away, "rejects every event", "refused"},
		{"422", publishertest.Faults{Status: 422}, away, "rejects every event", "refused"},
		{"425", publishertest.Faults{Status: 425}, away, "later", "busy"},
		{"451", publishertest.Faults{Status: 451}, away, "rejects every event", "refused"},
		{"500", publishertest.Faults{Status: 500}, away, "is unavailable", "server_error"},
		{"502", publishertest.Faults{Status: 502}, away, "is unavailable", "server_error"},
		{"503", publishertest.Faults{Status: 503}, away, "is unavailable", "server_error"},
		{"504", publishertest.Faults{Status: 504}, away, "is unavailable", "server_error"},
		{"599", publishertest.Faults{Status: 599}, away, "is unavailable", "server_error"},
		{"down", publishertest.Faults{Down: true}, away, "closed the connection without a response", "transport"},
		{"hanging", publishertest.Faults{Hang: true}, away, "did not respond", "timeout"},
		{"taken, then cut", publishertest.Faults{AcceptThenCut: true}, away, "closed the connection without a response", "transport"},
	} {
		t.Run(c.what, func(t *testing.T) {
			l := lam(t, publishertest.Options{})
			l.SetFaults(c.faults)
			cfg := to(l)
			cfg.ResponseTimeout = 5 * time.Second
			if c.faults.Hang {
				cfg.ResponseTimeout = 50 * time.Millisecond
			}
			d, got := destinationWithMetrics(t, cfg)
			delivery := d.Publish(t.Context(), events(2), noOptions)
			switch c.want {
			case accepted:
				check(t, delivery, 2, 0, 0)
			case away:
				check(t, delivery, 0, 0, 2)
				if !strings.Contains(delivery.Err.Error(), c.words) {
					t.Errorf("got %q, want %q in it", delivery.Err, c.words)
				}
				if s := d.Status()[0]; s.State != "failing" || !strings.Contains(s.LastError, c.words) {
					t.Errorf("status: got %s, %q", s.State, s.LastError)
				}
			}
			if got()["publish_total default "+c.label] == 0 {
				t.Errorf("not counted as %s: %v", c.label, got())
			}
			l.SetFaults(publishertest.Faults{})
			check(t, d.Publish(t.Context(), events(2), noOptions), 2, 0, 0)
			if s := d.Status()[0]; s.State != "ok" || s.LastError != "" || s.LastOK.IsZero() || !s.InUse {
				t.Errorf("after recovery: %+v", s)
			}
		})
	}
}

// The caller knows how long it may be silenced: Publish hands the wish on, and asks when it is called.
func TestRetryAfterIsHandedOn(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		header   string
		min, max time.Duration
	}{
		{"", 0, 0},
		{"30", 30 * time.Second, 30 * time.Second},
		{"864000", day, day},
		{"99999999999999999999", 0, 0},
		{"-5", 0, 0},
		{"soon", 0, 0},
		{time.Now().UTC().Add(90 * time.Second).Format(http.TimeFormat), 80 * time.Second, 91 * time.Second},
		{time.Now().UTC().Add(-time.Hour).Format(http.TimeFormat), 0, 0},
	} {
		l, d := faultyLAM(t, publishertest.Faults{Status: 503, RetryAfter: c.header})
		got := d.Publish(t.Context(), events(1), noOptions)
		check(t, got, 0, 0, 1)
		if got.Err.RetryAfter < c.min || got.Err.RetryAfter > c.max {
			t.Errorf("Retry-After %q: got %v, want %v to %v", c.header, got.Err.RetryAfter, c.min, c.max)
		}
		l.SetFaults(publishertest.Faults{})
		check(t, d.Publish(t.Context(), events(1), noOptions), 1, 0, 0)
	}
}

func TestTooLargeIsHalvedAndRemembered(t *testing.T) {
	l, d := faultyLAM(t, publishertest.Faults{MaxBodyBytes: 300 << 10})
	batch := make([]alert.Event, 100)
	for i := range batch {
		batch[i] = event(i, 9000)
	}
	check(t, d.Publish(t.Context(), batch, noOptions), 100, 0, 0)
	if got := order(l); !slices.Equal(got, upTo(100)) {
		t.Errorf("arrived as %v", got)
	}
	first := l.Counts().ByStatus[413]
	if first == 0 {
		t.Fatal("nothing was too large: the test tests nothing")
	}
	check(t, d.Publish(t.Context(), batch, noOptions), 100, 0, 0)
	if again := l.Counts().ByStatus[413]; again != first {
		t.Errorf("the second batch met %d more 413s, want none", again-first)
	}
	if w := d.Status()[0].Warning; !wordingtest.HasAction(w, alert.CauseEndpointSizeLimit) {
		t.Errorf("no warning about the limit: %q", w)
	}
	if c := l.Counts(); c.Duplicates != 100 {
		t.Errorf("got %d duplicates, want 100, those of the second batch", c.Duplicates)
	}
}

// refuse makes a LAM refuse the events with these indices.
func refuse(bad ...int) publishertest.Faults {
	batch := map[string]bool{}
	for _, i := range bad {
		batch[event(i, 0).ID.String()] = true
	}
	return publishertest.Faults{RejectIf: func(e []byte) bool {
		i := bytes.Index(e, []byte(`"external_id":"`)) + len(`"external_id":"`)
		return batch[string(e[i:i+36])]
	}}
}

// The newest event is the proof that the LAM takes others; all else arrives in order.
func TestOrderIsKeptAroundAGuiltyEvent(t *testing.T) {
	l, d := faultyLAM(t, refuse(17))
	check(t, d.Publish(t.Context(), events(50), noOptions), 49, 1, 0)
	want := append([]int{49}, slices.Delete(upTo(49), 17, 18)...)
	if got := order(l); !slices.Equal(got, want) {
		t.Errorf("arrived as %v", got)
	}
}

func TestProofIsAnotherEventAcceptedByTheSameLAM(t *testing.T) {
	_, d := faultyLAM(t, refuse(0))
	got := d.Publish(t.Context(), events(1), noOptions)
	check(t, got, 0, 0, 1)
	if got.Err.Status != 400 {
		t.Errorf("got %+v, want the status", got.Err)
	}
	got = d.Publish(t.Context(), events(1), withTest)
	check(t, got, 0, 0, 1) // the same answer as a moment ago: not tested again yet
	check(t, d.Publish(t.Context(), []alert.Event{event(1, 300)}, withTest), 1, 0, 0)
	got = d.Publish(t.Context(), events(1), withTest)
	check(t, got, 0, 1, 0)
	r := got.Rejections[0]
	if d.IsRejectionProven(r) {
		t.Fatal("proven before the LAM has accepted another alert")
	}
	check(t, d.Publish(t.Context(), []alert.Event{event(2, 300)}, withTest), 1, 0, 0)
	if !d.IsRejectionProven(r) {
		t.Fatal("not proven, though the LAM has accepted another event")
	}
	r.Endpoint = "one that was removed from the settings"
	if d.IsRejectionProven(r) {
		t.Fatal("proven by a LAM that is not there")
	}
}

// TestALAMThatRefusesEverythingIsNotBelieved: few requests, nobody is blamed, all is held.
func TestALAMThatRefusesEverythingIsNotBelieved(t *testing.T) {
	for _, status := range []int{400, 401, 403, 404, 413, 500, 502, 503} {
		l, d := faultyLAM(t, publishertest.Faults{Status: status})
		got := d.Publish(t.Context(), events(500), withTest)
		check(t, got, 0, 0, 500)
		most := 3
		if status == 413 {
			most += 10 // halved until one is alone
		}
		if n := l.Counts().Requests; n > most || got.Err.Status != status {
			t.Errorf("HTTP %d: took %d requests, want at most %d; the error says %d", status, n, most, got.Err.Status)
		}
		if s := d.Status()[0]; s.State != "failing" {
			t.Errorf("got state %s", s.State)
		}
		for range 5 { // tries with one event while that is so
			check(t, d.Publish(t.Context(), events(1), withTest), 0, 0, 1)
		}
		if n := l.Counts().Requests; n > most+5 {
			t.Errorf("HTTP %d: %d requests with five tries, want one for each", status, n)
		}
	}
}

// TestTheNewestEventIsNotTriedBeforeAnEarlierOneOfItsAlert: order is owed to each alert.
func TestTheNewestEventIsNotTriedBeforeAnEarlierOneOfItsAlert(t *testing.T) {
	l, d := faultyLAM(t, refuse(upTo(40)...))
	batch := events(100)
	later := event(98, 300)
	later.LastModified += 1000
	batch[99] = later
	check(t, d.Publish(t.Context(), batch, noOptions), 60, 40, 0)
	if arrived := order(l); arrived[0] != 97 {
		t.Errorf("event %d was tried first, want 97, the newest that waits for no other", arrived[0])
	}
}

// TestEventsThatAreAllBrokenAreRefusedAtOnce: the caller gets on even if all it has is broken.
func TestEventsThatAreAllBrokenAreRefusedAtOnce(t *testing.T) {
	l, d := faultyLAM(t, refuse(upTo(200)...))
	got := d.Publish(t.Context(), events(200), withTest)
	check(t, got, 0, 200, 0)
	if n := l.Counts().Requests; n > 25 {
		t.Errorf("took %d requests, want at most 25", n)
	}
	together := 0
	for _, r := range got.Rejections {
		if r.WithOthers {
			together++
		}
	}
	if together == 0 {
		t.Error("none is marked as refused together with others")
	}
	check(t, d.Publish(t.Context(), []alert.Event{event(300, 300)}, withTest), 1, 0, 0)
}

func TestEachRefusedEventHasItsOwnResponse(t *testing.T) {
	batch := events(4)
	var faults publishertest.Faults
	for _, e := range batch {
		isEvent := func(body []byte) bool { return bytes.Contains(body, []byte(e.ID.String())) }
		faults.RejectRules = append(faults.RejectRules,
			publishertest.RejectRule{If: isEvent, Status: 200, Body: `{"error":"about ` + e.ID.String() + `"}`})
	}
	l := hook(t, publishertest.Webhook{Body: "object"})
	l.SetFaults(faults)
	got := destination(t, toHook(l, publisher.Webhook{Body: publisher.BodyObject})).Publish(t.Context(), batch, withTest)
	check(t, got, 0, len(batch), 0)
	for _, r := range got.Rejections {
		if !strings.Contains(r.ResponseText, r.ID.String()) {
			t.Errorf("%s has the response %s", r.ID, r.ResponseText)
		}
	}
}

// TestAnAnswerBeforeTheEventsIsNoAcceptance: what has not been read cannot have been taken.
func TestAnAnswerBeforeTheEventsIsNoAcceptance(t *testing.T) {
	l := lam(t, publishertest.Options{})
	l.SetFaults(publishertest.Faults{Status: 200}) // at once, without reading
	cfg := to(l)
	cfg.MaxPayloadBytes = 64 << 20
	d := destination(t, cfg)
	batch := make([]alert.Event, 32)
	for i := range batch {
		batch[i] = event(i, 1<<20) // far more than the sockets' buffers hold
	}
	check(t, d.Publish(t.Context(), batch, noOptions), 0, 0, 32)
}

func TestSecretsDoNotComeBackWithAnswers(t *testing.T) {
	const apiKey = "?apikey=key%2Bhunter2"
	for _, answer := range []string{
		`{"message":"token tok\u0026hunter2 and password pw\"hunter2 are wrong, Basic dTpwdyJodW50ZXIy"}`,
		`{"status":401,"path":"/events/scom` + apiKey + `"}`,
		`<html><body>No key+hunter2 here, and no tok&amp;hunter2</body></html>`,
	} {
		l := lam(t, publishertest.Options{})
		l.SetFaults(publishertest.Faults{Status: 401, ContentType: "application/json", Body: answer})
		cfg := to(l)
		cfg.Kind = moogsoft.Kind{AuthToken: "tok&hunter2"}
		cfg.Endpoints[0].URL += apiKey
		cfg.Endpoints[0].Username, cfg.Endpoints[0].Password = "u", `pw"hunter2`
		d := destination(t, cfg)
		got := d.Publish(t.Context(), events(1), noOptions)
		for _, s := range []string{got.Err.Error(), got.Err.ResponseText, d.Status()[0].LastError} {
			if strings.Contains(s, "hunter2") || strings.Contains(s, "dTpwdy") || !strings.Contains(s, "***") {
				t.Errorf("got %q", s)
			}
		}
	}
}

// A LAM that refuses every event still gets the cure that belongs to its answer: nobody looks for a network fault.
func TestTheCureForALAMThatRefusesEverything(t *testing.T) {
	for status, want := range map[int]alert.Cause{413: alert.CauseEndpointSizeLimit, 400: alert.CauseEndpointRejectsAll, 500: alert.CauseEndpointServerError} {
		l := lam(t, publishertest.Options{})
		l.SetFaults(publishertest.Faults{Status: status})
		got := destination(t, to(l)).Publish(t.Context(), events(20), noOptions)
		if got.Err == nil || got.Err.Cause != want {
			t.Errorf("HTTP %d: got %+v, want the cause %q", status, got.Err, want)
		}
	}
}
