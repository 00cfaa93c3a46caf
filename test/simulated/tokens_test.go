package simulated

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// withTokenFiles is a site whose three nodes each have the token "first" in a file of their own.
func withTokenFiles(t *testing.T, key string) site {
	s := site{nodes: 3, home: t.TempDir(), node: fmt.Sprintf(`%s "Auth": {%q: "token"},`, rig.DefaultTiming, key)}
	for _, id := range []string{"primary", "secondary", "witness"} {
		rig.WriteSecret(t, filepath.Join(s.home, id), "token", "first")
	}
	return s
}

func (w *world) writeTokens(text string, nodes ...string) {
	for _, id := range nodes {
		rig.WriteSecret(w.t, w.folder(id), "token", text)
	}
}

func (w *world) statusWith(token, id string) (v1.Status, error) {
	c := client.New("http://"+host(id)+":8085", token)
	c.HTTP = w.operator(id).HTTP
	return c.Status(w.t.Context())
}

// wantWarnings checks that every node soon has exactly these warnings on a topic.
func (w *world) wantWarnings(topic string, want ...string) {
	w.t.Helper()
	w.pass(20 * time.Second)
	for _, id := range w.members {
		s, err := w.statusWith("first", id)
		got := slices.DeleteFunc(s.Warnings, func(text string) bool { return !strings.Contains(text, topic) })
		if err != nil || !slices.EqualFunc(got, want, strings.Contains) {
			w.t.Fatalf("%s: got %q, %v, want %q", id, got, err, want)
		}
	}
}

func TestAnOldTokenIsAcceptedAndAuditedUntilItIsRemoved_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for key, path := range map[string]string{"CallbackTokenFile": "/event_post/", "OperatorTokenFile": "/api/v1/loglevel", "ReadTokenFile": ""} {
		t.Run(key, func(t *testing.T) {
			s := withTokenFiles(t, key)
			if key == "OperatorTokenFile" { // the witness needs one of its own
				rig.WriteSecret(t, filepath.Join(s.home, "primary"), "token", "another")
				rig.WriteSecret(t, filepath.Join(s.home, "secondary"), "token", "another")
			}
			inWorld(t, s, func(w *world) {
				send := func(token string, want bool, audited int) {
					w.t.Helper()
					var got bool
					if path == "" {
						_, err := w.statusWith(token, "witness")
						got = err == nil
					} else {
						got = w.post("witness", path, "{}", "Authorization", "Bearer "+token).code != http.StatusUnauthorized
					}
					if lines := strings.Count(w.log.String(), "old token used"); got != want || lines != audited {
						w.t.Fatalf("%q: got accepted %v and %d audit lines, want %v and %d", token, got, lines, want, audited)
					}
				}
				w.wantWarnings("Auth.")
				w.writeTokens("first\nearlier", "witness")
				w.wantWarnings("Auth.", key+" of witness holds an old token, which is still accepted: remove the second line of "+w.folder("witness"))
				send("first", true, 0)
				send("", false, 0)
				send("earlier", true, 1)
				send("earlier", true, 1)
				w.pass(10 * time.Minute)
				send("earlier", true, 2)

				w.writeTokens("first", "witness")
				w.wantWarnings("Auth.")
				send("earlier", false, 2)
			})
		})
	}
}

func TestATokenEndsWithItsFile(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for key, request := range map[string][2]string{
		"CallbackTokenFile": {http.MethodPost, "/event_post/"},
		"OperatorTokenFile": {http.MethodPost, "/api/v1/loglevel"},
		"ReadTokenFile":     {http.MethodGet, "/api/v1/status"},
	} {
		t.Run(key, func(t *testing.T) {
			inWorld(t, withTokenFiles(t, key), func(w *world) {
				isUnavailable := func(token, method, path string) bool {
					req, _ := http.NewRequest(method, "http://"+host("witness")+":8085"+path, strings.NewReader("{}"))
					req.Header.Set("Authorization", "Bearer "+token)
					resp, err := w.operator("witness").HTTP.Do(req)
					if err != nil {
						w.t.Fatal(err)
					}
					resp.Body.Close()
					return resp.StatusCode == http.StatusServiceUnavailable
				}
				want := func(state string, unusable bool) {
					w.pass(12 * time.Second)
					for _, token := range []string{"first", ""} {
						if got := isUnavailable(token, request[0], request[1]); got != unusable {
							w.t.Errorf("%s, with the token %q: got 503: %t", state, token, got)
						}
					}
					if got := isUnavailable("", http.MethodGet, "/readyz"); got != (unusable && key == "CallbackTokenFile") {
						w.t.Errorf("%s: got not ready: %t", state, got)
					}
					s, err := w.statusWith("first", "primary")
					if err != nil || (s.Verdict.Level != v1.OK) != unusable || strings.Contains(s.Verdict.Text, key) != unusable {
						w.t.Errorf("%s: the leader has %+v, %v", state, s.Verdict, err)
					}
				}
				w.pass(10 * time.Second)
				w.writeTokens("", "witness")
				want("emptied", true)
				w.writeTokens("first", "witness")
				want("repaired", false)
				os.Remove(filepath.Join(w.folder("witness"), "token"))
				want("deleted", true)
			})
		})
	}
}

func TestAWitnessWithoutTheReadTokenIsAWarning(t *testing.T) {
	inWorld(t, withTokenFiles(t, "ReadTokenFile"), func(w *world) {
		w.wantWarnings("Auth.")
		w.stop("witness")
		w.node = rig.DefaultTiming
		w.start("witness")
		w.wantWarnings("Auth.", "ReadTokenFile is set on primary, but not on witness")
	})
}

func TestANodeThatKeepsAReplacedOperatorTokenIsAWarning_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, withTokenFiles(t, "OperatorTokenFile"), func(w *world) {
		const shared = "OperatorTokenFile of witness holds a token"
		w.wantWarnings("Auth.", shared)
		w.writeTokens("second", "primary")
		w.wantWarnings("Auth.", "OperatorTokenFile of secondary differs from that of primary", shared)
		w.writeTokens("second", "secondary")
		for _, id := range w.members {
			w.stop(id)
			w.start(id)
			w.wantWarnings("Auth.", shared)
		}
		w.writeTokens("its-own", "witness")
		w.wantWarnings("Auth.")
	})
}

func TestACloseAcceptedElsewhereDoesNotHideANodeWithAnotherToken_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, withTokenFiles(t, "CallbackTokenFile"), func(w *world) {
		w.formed()
		ids := w.raise(2)
		w.awaitDelivered(time.Minute)
		w.pass(time.Second)
		lost, other := fmt.Sprintf(`{"detail": "Closed", "id": %q}`, ids[0]), fmt.Sprintf(`{"detail": "Closed", "id": %q}`, ids[1])
		for _, repair := range []func(){
			func() {
				w.writeTokens("first", "witness")
				w.postWith("first", "primary", fmt.Sprintf(`{"id": %q, "detail": "Resolved"}`, ids[0]), http.StatusOK)
			},
			func() { w.postWith("second", "witness", lost, http.StatusOK) },
		} {
			w.writeTokens("second", "witness")
			w.postWith("first", "witness", lost, http.StatusUnauthorized)
			w.postWith("first", "primary", other, http.StatusOK)
			w.wantWarnings("differs", "CallbackTokenFile of witness differs from that of primary")
			w.wantFinding("after the Primary has accepted a close", alert.CauseSenderBlocked)
			w.awaitLevel(v1.Degraded)
			repair()
			w.awaitLevel(v1.OK)
		}
	})
}

func TestTheLeaderWarnsOfASecretThatItCouldNotOpenAgain_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := withOwnSecrets(t, 3)
	key, public, _ := settings.NewSecretKey(time.Now())
	another, _, _ := settings.NewSecretKey(time.Now())
	recipient, _ := settings.ParseRecipient(public)
	s.password, _ = settings.Seal(scomtest.DefaultAccount.Password, recipient)
	for _, id := range []string{"primary", "secondary"} {
		rig.WriteSecret(t, filepath.Join(s.home, id), settings.SecretKeyFileName, string(key))
	}
	inWorld(t, s, func(w *world) {
		const topic = "primary would be unable to use the settings after a restart"
		dir := w.folder("primary")
		w.wantWarnings(topic)
		rig.WriteSecret(w.t, dir, settings.SecretKeyFileName, string(another))
		w.wantWarnings(topic, "not sealed for the key")
		os.Remove(filepath.Join(dir, settings.SecretKeyFileName))
		w.wantWarnings(topic, "no key file")
		rig.WriteSecret(w.t, dir, settings.SecretKeyFileName, string(key))
		w.wantWarnings(topic)
		os.Remove(filepath.Join(dir, "lam-token"))
		w.wantWarnings(topic, "lam-token")
	})
}

func TestAnEventStreamEndsWhenItsTokenIsRemoved(t *testing.T) {
	inWorld(t, withTokenFiles(t, "ReadTokenFile"), func(w *world) {
		w.wantWarnings("Auth.")
		browser := http.Client{Transport: w.operator("witness").HTTP.Transport}
		res, err := browser.Get("http://reader:first@" + host("witness") + ":8085/api/v1/events")
		if err != nil {
			w.t.Fatal(err)
		}
		defer res.Body.Close()
		var ended atomic.Bool
		go func() {
			io.Copy(io.Discard, res.Body)
			ended.Store(true)
		}()
		for _, tokens := range []string{"second\nfirst", "second"} {
			w.writeTokens(tokens, "witness")
			w.pass(2 * time.Second)
			if got, want := ended.Load(), tokens == "second"; got != want {
				w.t.Errorf("with the tokens %q: got ended %t, want %t", tokens, got, want)
			}
		}
	})
}

func TestACallbackTokenThatIsTheOperatorTokenIsAWarning(t *testing.T) {
	s := withTokenFiles(t, "CallbackTokenFile")
	s.nodes, s.node = 1, rig.DefaultTiming+`"Auth": {"CallbackTokenFile": "token", "OperatorTokenFile": "copy"},`
	rig.WriteSecret(t, filepath.Join(s.home, "primary"), "copy", "first")
	inWorld(t, s, func(w *world) { w.wantWarnings("Auth.", "OperatorTokenFile of primary holds the callback token") })
}

func TestTheMuteTokenMustAgreeOnlyBetweenThePrimaryAndTheSecondary(t *testing.T) {
	inWorld(t, withTokenFiles(t, "MuteTokenFile"), func(w *world) {
		w.wantWarnings("Auth.")
		w.writeTokens("its-own", "witness")
		w.wantWarnings("Auth.")
		w.writeTokens("second", "secondary")
		w.wantWarnings("Auth.", "MuteTokenFile of secondary differs from that of primary")
	})
}
