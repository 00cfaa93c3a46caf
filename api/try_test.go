package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

// fakeTry ends as it says.
type fakeTry struct {
	ends v1.Tried
	err  error
	got  []v1.TryOrder
}

func (f *fakeTry) Try(_ context.Context, o v1.TryOrder) (v1.Tried, error) {
	f.got = append(f.got, o)
	return f.ends, f.err
}

func TestTryingByHand(t *testing.T) {
	local := []func(*http.Request){from("127.0.0.1:5"), host("localhost")}
	away := v1.Tried{Text: "lam1 still cannot serve (HTTP 502 Bad Gateway). It is tried again at 02:18:10 UTC."}
	for _, c := range []struct {
		name, body string
		try        fakeTry
		code       int
		says       string
	}{
		{"in vain", `{"what":"lam"}`, fakeTry{ends: away}, 200, `{"works":false,"text":"lam1 still cannot serve (HTTP 502 Bad Gateway). It is tried again at 02:18:10 UTC."}`},
		{"a good end", `{"what":"scom"}`, fakeTry{ends: v1.Tried{Works: true, Text: "scom1 answers again."}}, 200, `{"works":true,"text":"scom1 answers again."}`},
		{"too soon", `{"what":"lam"}`, fakeTry{err: ErrRetryTooSoon}, 429, "less than 5 seconds ago"},
		{"a refused log-on", `{"what":"scom"}`, fakeTry{err: fmt.Errorf("%w: %s", ErrLogonRejected, v1.LogOnWarning(4))}, 409, v1.LogOnWarning(4)},
		{"nobody leads", `{"what":"lam"}`, fakeTry{err: fmt.Errorf("%w: no leader is known", ErrRetryNotRun)}, 503, "the retry was not made: no leader is known"},
		{"something else", `{"what":"tea"}`, fakeTry{}, 400, `must be \"lam\" or \"scom\"`},
		{"nothing", `{}`, fakeTry{}, 400, `must be \"lam\" or \"scom\"`},
		{"a mistyped key", `{"whatt":"lam"}`, fakeTry{}, 400, "whatt"},
	} {
		n := &node{try: c.try}
		w := send(n.handler(""), "POST", "/api/v1/try", c.body, local...)
		if w.Code != c.code || !strings.Contains(w.Body.String(), c.says) {
			t.Errorf("%s: got %d %s, want %d %s", c.name, w.Code, w.Body, c.code, c.says)
		}
		if c.code == 429 && w.Header().Get("Retry-After") != "5" {
			t.Errorf("%s: Retry-After is %q", c.name, w.Header().Get("Retry-After"))
		}
		if c.code == 200 && !strings.Contains(n.log.String(), "try "+strings.Split(c.body, `"`)[3]+": "+c.try.ends.Text) {
			t.Errorf("%s: the audit has %s", c.name, n.log.String())
		}
	}
}

// The page says when a server is tried by itself, and how a try by hand has ended; one in vain is not shown as done.
func TestTryingOnThePage(t *testing.T) {
	const target = "/act/try?what=lam"
	n := &node{status: broken()}
	h := n.handler("")
	if got := text(openAct(h, target).Body.String()); !strings.Contains(got, "moog1 will be retried at 04:06:38, in 2 min 33 s") ||
		strings.Contains(got, "logon") {
		t.Errorf("before it is tried the page says %s", got)
	}
	if len(n.try.got) > 0 {
		t.Errorf("looking has tried %v", n.try.got)
	}
	for _, c := range []struct {
		ends v1.Tried
		says string
	}{
		{v1.Tried{Text: "moog1 still hangs."}, "not yet moog1 still hangs."},
		{v1.Tried{Works: true, Text: "moog1 takes events again: 214 are on their way."}, "done moog1 takes events again: 214 are on their way."},
	} {
		n.try.ends = c.ends
		w := press(t, h, target, nil)
		if got := text(w.Body.String()); w.Code != 200 || !strings.HasPrefix(got, c.says) || strings.Contains(w.Body.String(), `class="verdict ok"`) != c.ends.Works {
			t.Errorf("got %d %s, want %s", w.Code, got, c.says)
		}
	}
	n.status = healthy()
	for target, code := range map[string]int{"/act/try?what=lam&destination=old": 422, "/act/try?what=tea": 400, "/act/try": 400} {
		if w := openAct(h, target); w.Code != code || strings.Contains(w.Body.String(), `method="post"`) {
			t.Errorf("%s of a healthy cluster: got %d %s, want %d and no button", target, w.Code, text(w.Body.String()), code)
		}
	}
}

// A refused log-on is tried only by who says that the account was unlocked, and has read which number it has.
func TestARefusedLogOnNeedsAWord(t *testing.T) {
	const target = "/act/try?what=scom"
	n := &node{status: broken(), try: fakeTry{ends: v1.Tried{Works: true, Text: "scom1 answers again, and is read."}}}
	h := n.handler("")
	page := openAct(h, target).Body.String()
	for _, want := range []string{
		v1.LogOnWarning(4),
		`<input type="checkbox" id="unlocked" name="unlocked" value="true" required><label for="unlocked">The account was unlocked, or its password corrected in the directory.</label>`,
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page does not say %s", want)
		}
	}
	for box, want := range map[string]bool{"true": true, "": false} { // the leader refuses the second
		n.try.got = nil
		if w := press(t, h, target, url.Values{"unlocked": {box}}); w.Code != 200 || len(n.try.got) != 1 || n.try.got[0] != (v1.TryOrder{What: v1.TrySCOM, Unlocked: want}) {
			t.Errorf("with the box %q: got %d, tried %+v", box, w.Code, n.try.got)
		}
	}
	if page := openAct(h, "/act/try?what=lam").Body.String(); strings.Contains(page, "unlocked") {
		t.Error("the page to try a LAM speaks of an account")
	}
}

// While a server is down the banner says when it is retried, and offers to retry now.
func TestThePageSaysWhenItIsTriedAgain(t *testing.T) {
	banner, _, _ := strings.Cut(showAt(t, broken(), "/"), "</section>")
	for _, want := range []string{"moog1: Next retry in 2 min 33 s", " 04:06:38, ", `href="/act/try?what=lam">Retry now…`, "Next logon in 29 min",
		`CONTOSO\svc-moogsoft`} {
		if !strings.Contains(banner, want) {
			t.Errorf("the banner does not say %s", want)
		}
	}
	if strings.Contains(string(show(t, healthy())), "Retry now") {
		t.Error("a healthy page offers a retry")
	}
}

// An alert that a LAM refuses is named, with who refuses it, in which words, and what can be done; also before it is parked.
func TestThePageNamesARefusedAlert(t *testing.T) {
	page := text(string(show(t, broken())))
	for _, want := range []string{
		`"Logical disk is low" on sql08.contoso.com Moogsoft, 3 min ago`, "a web firewall or proxy in front of LAM moog1 refuses it (HTTP 403 Forbidden)",
		"Alert ID 0b9aa6d5-7a5e-4b39-8a4f-0d7f2a1c9e11 Rejected by moog1, HTTP 403 Response blocked by rule 942100 What to do have the web firewall",
		"They are retried automatically and do not delay other alerts", "the oldest 1 of 22",
		`"Transaction log is full" on sql07.contoso.com`, "Rejected by moog1, HTTP 400 Response", "Send again… Remove…",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page does not say %q:\n%s", want, page)
		}
	}
}
