package scom

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"unicode/utf16"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/redact"
	"scomconnector/poller/scom/scomtest"
)

// echoes are the ways in which a console may repeat what it was sent.
var echoes = map[string]func(body string) string{
	"as it came": func(body string) string { return body },
	"decoded":    plainLogOn,
	"escaped twice": func(body string) string {
		one, _ := json.Marshal(plainLogOn(body))
		two, _ := json.Marshal(string(one))
		return string(two)
	},
	"every character as \\u": func(body string) string {
		text := ""
		for _, u := range utf16.Encode([]rune(plainLogOn(body))) {
			text += fmt.Sprintf(`\u%04x`, u)
		}
		return text
	},
	"as HTML":               func(body string) string { return html.EscapeString(plainLogOn(body)) },
	"as a URL":              func(body string) string { return url.QueryEscape(plainLogOn(body)) },
	"as a URL in HTML":      func(body string) string { return html.EscapeString(url.PathEscape(plainLogOn(body))) },
	"in hexadecimal":        func(body string) string { return hex.EncodeToString([]byte(plainLogOn(body))) },
	"in base64 of UTF-16":   func(body string) string { return base64.StdEncoding.EncodeToString([]byte(wide(plainLogOn(body)))) },
	"in capitals":           func(body string) string { return strings.ToUpper(plainLogOn(body)) },
	"cut in the middle":     func(body string) string { text := plainLogOn(body); return text[:len(text)-7] + "..." },
	"cut at the beginning":  func(body string) string { text := plainLogOn(body); return "..." + text[len(text)-14:] },
	"cut and in base64":     func(body string) string { return body[:len(body)-8] },
	"the end of the base64": func(body string) string { return body[11:] },
	"the password alone":    func(body string) string { _, p, _ := strings.Cut(plainLogOn(body), "svc-moogsoft:"); return p },
}

func plainLogOn(body string) string {
	plain, _ := base64.StdEncoding.DecodeString(strings.Trim(body, `"`))
	return string(plain)
}

// wide is text in UTF-16, as .NET holds it.
func wide(text string) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(text)) {
		b = append(b, byte(u), byte(u>>8))
	}
	return string(b)
}

func TestNoTextRepeatsThePassword(t *testing.T) {
	const password = `Top "Zebras": <ü> 100%25 & more`
	for how, echo := range echoes {
		for _, status := range []int{400, 401, 500} {
			runInBubble(t, fmt.Sprint(how, " ", status), func(t *testing.T) {
				w := newWorld(t, scomtest.Options{}, nil, func(cfg *Config) {
					cfg.Consoles = []Console{{Name: "c1", URL: "http://c1:80/om", Domain: "CONTOSO", User: "svc-moogsoft", Password: password}}
				})
				serveFunc(t, w, "c1", func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path != "/om/authenticate" {
						io.WriteString(w, `"Network"`)
						return
					}
					body, _ := io.ReadAll(r.Body)
					said, _ := json.Marshal(map[string]string{"errorMessage": "Cannot read the credentials: " + echo(string(body))})
					w.WriteHeader(status)
					w.Write(said)
				})
				_, _, err := w.poll(alert.Query{})
				f, ok := alert.FaultOf(err)
				if !ok || !strings.Contains(f.Error(), fmt.Sprint("HTTP ", status)) {
					t.Fatalf("got %v", err)
				}
				s := w.client.Status()[0]
				shown := strings.Join([]string{f.Error(), f.Summary, s.LastError, s.BriefError, w.log.String(),
					fmt.Sprint(w.client.RejectedAccounts())}, "\n")
				for _, part := range []string{password, "Zebras", "ZEBRAS", "100%", "& more", base64.StdEncoding.EncodeToString([]byte(password))[4:20], hex.EncodeToString([]byte("Zebras")), "WmVicmFz", "plYnJhc", "aZWJyYX"} {
					if strings.Contains(shown, part) {
						t.Errorf("%q is shown:\n%s", part, shown)
					}
				}
			})
		}
	}
}

func TestNoTextRepeatsASession(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.mustPoll()
		token := w.client.tokens()[0]
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/", Status: 500, Message: "The session " + token + " has lost its connection."})
		f := w.mustFail(alert.FaultTransport)
		if s := w.client.Status()[0]; strings.Contains(f.Error()+s.LastError+w.log.String(), token) || !strings.Contains(f.Error(), "HTTP 500") {
			t.Errorf("got %v", f)
		}
		_, err := w.client.SetState(t.Context(), ids(t, testID), 255, "")
		if err == nil || strings.Contains(err.Error(), token) {
			t.Errorf("got %v", err)
		}
	})
}

// The session that polls can outlive many sessions that are opened for events.
func TestTheSessionInUseStaysHiddenAfterManyOtherLogOns(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.mustPoll()
		token := w.client.tokens()[0]
		for range 10 {
			if _, err := w.client.consoles[0].eventSessions.open(t.Context()); err != nil {
				t.Fatal(err)
			}
		}

		echo := "The session " + token + " has lost its connection."
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/", Status: 500, Message: echo})
		failure := w.mustFail(alert.FaultTransport)
		if strings.Contains(failure.Error(), token) {
			t.Errorf("the failure shows the session's cookie: %v", failure)
		}
	})
}

// Our own words may hold somebody's password, and say nothing about it.
func TestOurOwnWordsAreShownWhateverThePassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, single, func(cfg *Config) { cfg.Consoles[0].Password = "correct" })
		w.consoles[0].SetFaults(scomtest.Faults{Path: "authenticate", Status: 401, Message: "The user name or password is incorrect."})
		f := w.mustFail(alert.FaultAuth)
		if !strings.Contains(f.Error(), redact.Withheld) || !strings.Contains(f.Error(), "correct user and password; the next retry is at") {
			t.Errorf("got %v", f)
		}
	})
}

// A console may repeat a password in any answer, not only in that to a log-on.
func TestNoAnswerOfAnyKindRepeatsThePassword(t *testing.T) {
	const password = "Zebras4711"
	for what, answer := range map[string]func(w http.ResponseWriter){
		"a redirect": func(w http.ResponseWriter) {
			w.Header().Set("Location", "/login/"+password)
			w.WriteHeader(http.StatusFound)
		},
		"an error": func(w http.ResponseWriter) {
			http.Error(w, `{"errorMessage":"`+password+`"}`, http.StatusInternalServerError)
		},
		"an expiry": func(w http.ResponseWriter) {
			http.Error(w, `{"errorMessage":"expired `+password+`"}`, http.StatusBadRequest)
		},
		"a bad question": func(w http.ResponseWriter) {
			http.Error(w, `{"errorMessage":"criteria `+password+`"}`, http.StatusBadRequest)
		},
		"with a 200": func(w http.ResponseWriter) { io.WriteString(w, `{"errorMessage":"`+password+`"}`) },
		"no HTTP": func(w http.ResponseWriter) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(conn, password+"\r\n\r\n")
			conn.Close()
		},
		"no JSON": func(w http.ResponseWriter) { io.WriteString(w, password) },
		"an objection": func(w http.ResponseWriter) {
			io.WriteString(w, `{"failures":[{"alertId":"`+testID+`","failureMessage":"`+password+`"}],"isFailure":true}`)
		},
	} {
		runInBubble(t, what, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, nil, func(cfg *Config) {
				cfg.Consoles = []Console{{Name: "c1", URL: "http://c1:80/om", Domain: "CONTOSO", User: "svc", Password: password}}
			})
			serveFunc(t, w, "c1", func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/om/authenticate":
					http.SetCookie(w, &http.Cookie{Name: "SCOMSessionId", Value: "x"})
					io.WriteString(w, "{}")
				case "/om/data/alert", "/om/data/alertResolutionStates":
					answer(w)
				default:
					http.NotFound(w, r)
				}
			})
			_, _, read := w.poll(alert.Query{})
			written, err := w.client.SetState(t.Context(), ids(t, testID), 255, "")
			if read == nil {
				t.Error("the poll succeeded")
			}
			s := w.client.Status()[0]
			if all := fmt.Sprint(read, err, written, s.LastError, s.BriefError, w.log.String()); strings.Contains(all, password) {
				t.Errorf("shown: %s", all)
			}
		})
	}
}
