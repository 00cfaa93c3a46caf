package publisher_test

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/publisher"
	"scomconnector/publisher/alertmanager"
	"scomconnector/publisher/apex"
	"scomconnector/publisher/googlechat"
	"scomconnector/publisher/jira"
	"scomconnector/publisher/mattermost"
	"scomconnector/publisher/moogsoft"
	"scomconnector/publisher/ntfy"
	"scomconnector/publisher/pagerduty"
	"scomconnector/publisher/servicenow"
	"scomconnector/publisher/slack"
	"scomconnector/publisher/teams"
	"scomconnector/test/pipenet"
)

// guardedConfig returns the settings of a destination whose requests to any of the hosts go to handle.
func guardedConfig(t *testing.T, kind publisher.Kind, handle http.HandlerFunc, hosts ...string) publisher.Config {
	network := pipenet.New()
	cfg := publisher.Config{Name: "team", Kind: kind, Lockout: new(lockout.Guard), Dial: network.Dialer("connector")}
	for _, host := range hosts {
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Body = io.NopCloser(bytes.NewReader(must(io.ReadAll(r.Body))))
			handle(w, r)
		})}
		go server.Serve(must(network.Listen(host + ":80")))
		t.Cleanup(func() { server.Close() })
		cfg.Endpoints = append(cfg.Endpoints, publisher.EndpointConfig{Name: host, URL: "http://" + host})
	}
	return cfg
}

// kindWithKey returns the Kind of an entry that has a value for each secret.
func kindWithKey(typ publisher.Type) publisher.Kind {
	key := publisher.Value{Text: "revoked-key", IsSet: true}
	return typ.Open(publisher.Entry{URL: "http://vendor", Values: map[string]publisher.Value{"ApiKey": key, "RoutingKey": key}})
}

var hookWithKey = publisher.Webhook{Body: publisher.BodyObject, Headers: map[string]string{"X-Key": "a-key"}}

func TestWhichFailuresPauseAKey(t *testing.T) {
	oauth := publisher.OAuth2{Kind: publisher.Webhook{}, TokenURL: "/token", ClientID: "id", ClientSecret: "revoked-key"}
	for name, c := range map[string]struct {
		kind      publisher.Kind
		status    int
		body      string
		urlSecret string
		isPaused  bool
	}{
		"ntfy":               {kind: kindWithKey(ntfy.Type), status: 401, isPaused: true},
		"jira":               {kind: kindWithKey(jira.Type), status: 422, body: `{"message":"Key format is not valid"}`, isPaused: true},
		"pagerduty":          {kind: kindWithKey(pagerduty.Type), status: 400, body: "Invalid routing key", isPaused: true},
		"servicenow":         {kind: kindWithKey(servicenow.Type), status: 403, isPaused: true},
		"apex":               {kind: kindWithKey(apex.Type), status: 401, isPaused: true},
		"moogsoft":           {kind: moogsoft.Kind{AuthToken: "revoked-key"}, status: 401, isPaused: true},
		"alertmanager":       {kind: kindWithKey(alertmanager.Type), status: 401, urlSecret: "?key=revoked", isPaused: true},
		"slack":              {kind: slack.Webhook, status: 404, body: "no_service", urlSecret: "revoked", isPaused: true},
		"teams":              {kind: kindWithKey(teams.Type), status: 401, urlSecret: "revoked", isPaused: true},
		"google-chat":        {kind: kindWithKey(googlechat.Type), status: 403, urlSecret: "revoked", isPaused: true},
		"mattermost":         {kind: kindWithKey(mattermost.Type), status: 400, body: "web.incoming_webhook.x", urlSecret: "revoked", isPaused: true},
		"a header":           {kind: hookWithKey, status: 401, isPaused: true},
		"a client secret":    {kind: oauth, status: 401, isPaused: true},
		"no secret":          {kind: publisher.Webhook{}, status: 401},
		"an outage":          {kind: hookWithKey, status: 503},
		"a firewall's page":  {kind: hookWithKey, status: 403, body: "<html>Blocked</html>"},
		"a wrong public URL": {kind: kindWithKey(ntfy.Type), status: 404},
	} {
		synctest.Test(t, func(t *testing.T) {
			var requests atomic.Int32
			cfg := guardedConfig(t, c.kind, func(w http.ResponseWriter, _ *http.Request) {
				requests.Add(1)
				w.WriteHeader(c.status)
				io.WriteString(w, cmp.Or(c.body, "{}"))
			}, "vendor")
			cfg.Endpoints[0].URLSecret = c.urlSecret
			d := destination(t, cfg)
			// countTries posts every 10 seconds, and counts the posts that reach the server.
			var failures []*alert.Outage
			countTries := func(d *publisher.Destination, posts int) (tries int) {
				for range posts {
					before := requests.Load()
					failures = append(failures, d.Publish(t.Context(), events(1), noOptions).Err)
					if requests.Load() > before {
						tries++
					}
					synctest.Sleep(10 * time.Second)
				}
				return tries
			}

			if got, want := countTries(d, 66), map[bool]int{true: 5, false: 66}[c.isPaused]; got != want {
				t.Errorf("%s: got %d tries in 11 minutes, want %d", name, got, want)
			}
			if !c.isPaused {
				return
			}
			first, last := failures[0], failures[len(failures)-1]
			namesCause := last.Cause == first.Cause && last.Status == first.Status && strings.HasPrefix(last.Summary, first.Summary)
			if !namesCause || !strings.Contains(last.Summary, "until 00:15:20") || last.LogOn != 0 {
				t.Errorf("%s: got %+v in the pause, after %+v", name, last, first)
			}
			if got := countTries(destination(t, cfg), 1); got != 0 {
				t.Errorf("%s: the client of an alarm ignores the pause", name)
			}
			d.EndPause()
			if got := countTries(d, 3); got != 1 {
				t.Errorf("%s: got %d tries at an operator's request, want 1", name, got)
			}
			cfg.Endpoints[0].URLSecret = "?key=new-key"
			if got := countTries(destination(t, cfg), 4); got != 3 {
				t.Errorf("%s: got %d tries with a new secret, want 3", name, got)
			}
		})
	}
}

func TestForbiddenAlertsPauseNoOther(t *testing.T) {
	for _, kind := range []publisher.Kind{hookWithKey, kindWithKey(pagerduty.Type)} {
		synctest.Test(t, func(t *testing.T) {
			batch := events(5)
			allowed := batch[4:]
			d := destination(t, guardedConfig(t, kind, func(w http.ResponseWriter, r *http.Request) {
				isAllowed := bytes.Contains(must(io.ReadAll(r.Body)), []byte(allowed[0].ID.String()))
				w.WriteHeader(map[bool]int{true: http.StatusAccepted, false: http.StatusForbidden}[isAllowed])
			}, "vendor"))
			for i := range 12 {
				check(t, d.Publish(t.Context(), batch[i/3:i/3+1], noOptions), 0, 0, 1)
				synctest.Sleep(10 * time.Second)
			}
			check(t, d.Publish(t.Context(), allowed, noOptions), 1, 0, 0)
		})
	}
}

func TestAMomentOfRejectionsPausesNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rejects atomic.Bool
		d := destination(t, guardedConfig(t, hookWithKey, func(w http.ResponseWriter, _ *http.Request) {
			<-time.After(10 * time.Millisecond)
			if rejects.Load() {
				w.WriteHeader(http.StatusUnauthorized)
			}
		}, "vendor"))
		check(t, d.Publish(t.Context(), events(1), noOptions), 1, 0, 0)
		rejects.Store(true)
		for _, delivery := range publishTogether(t, d, publisher.MaxInFlight) {
			check(t, delivery, 0, 0, 1)
		}
		rejects.Store(false)
		check(t, d.Publish(t.Context(), events(1), noOptions), 1, 0, 0)
	})
}

func TestALAMThatRejectsTheTokenPausesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isSpareUp atomic.Bool
		d := destination(t, guardedConfig(t, moogsoft.Kind{AuthToken: "a-key"}, func(w http.ResponseWriter, r *http.Request) {
			if r.Host == "lam" {
				w.WriteHeader(http.StatusUnauthorized)
			} else if !isSpareUp.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}, "lam", "spare"))
		for range 5 {
			if got := d.Publish(t.Context(), events(1), withTest); got.Err.RetryAfter > 0 {
				t.Errorf("both LAMs are paused: %v", got.Err)
			}
			synctest.Sleep(10 * time.Second)
		}
		isSpareUp.Store(true)
		check(t, d.Publish(t.Context(), events(1), withTest), 1, 0, 0)
	})
}

func TestAQuerysRejectedKeyIsPaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		querier := must(publisher.NewQuerier(guardedConfig(t, pagerduty.REST{Key: "revoked-key"}, func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(http.StatusUnauthorized)
		}, "vendor")))
		defer querier.Close()
		for range 36 {
			querier.Get(t.Context(), "incidents", nil, new(any))
			synctest.Sleep(10 * time.Second)
		}
		if got := requests.Load(); got != 4 {
			t.Errorf("got %d requests in 6 minutes, want 4", got)
		}
	})
}

func TestARejectedClientIsPausedWhileItsOldTokenWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		token := publisher.Token{Value: "old", RenewAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour)}
		logons := 0
		for range 6 {
			token.Sign(http.Header{}, func() (publisher.Token, error) {
				logons++
				return publisher.Token{}, &publisher.SignError{IsRejected: true}
			})
			synctest.Sleep(time.Minute)
		}
		if logons != 2 {
			t.Errorf("got %d logons in 6 minutes, want 2", logons)
		}
	})
}
