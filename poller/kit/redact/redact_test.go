package redact_test

import (
	"errors"
	"strings"
	"testing"

	"scomconnector/poller/kit/redact"
)

func TestEveryFormIsHidden(t *testing.T) {
	secrets := []string{
		"Tr0ub4dor&3-horse", `to"p&SECRET2-of-9`, `pä ss/<w>'rd\n and\`, "a+b=c d%41 & more%", "🔑ab-key🔑key-0815", "dTpwdy1odW50ZXIy==",
		`Top "Zebras": <ü> 100%25 & more`, strings.Repeat("eyJhbGciOiJSUzI1NiJ9.", 100) + "end",
	}
	for name, form := range forms {
		t.Run(name, func(t *testing.T) {
			for _, secret := range secrets {
				said := explanation(form(secret))
				wantHidden(t, redact.Set{Tokens: []string{"", secret}}.Hide(said), false)
				wantHidden(t, redact.Set{Logins: []redact.Login{{}, {User: "svc", Password: secret}}}.Hide(said), true)
			}
		})
	}
}

func TestOnlySecretsAreHidden(t *testing.T) {
	set := redact.Set{
		Logins: []redact.Login{{User: "svc", Password: "Password1"}, {User: "a", Password: "b"}, {User: "x", Password: "rect"}},
		Tokens: []string{"ab", "1", "prod", "workflows/4711", "Bearer k3y-k3y-k3y", "k3y-k3y-k3y"},
	}
	for _, c := range []struct{ text, want string }{
		{"The user name or password is wrong.", ""},
		{`CONTOSO\svc has no role; data: bad; this product has more than one page with some long text`, ""},
		{"dial tcp 10.0.0.2:443: connect: connection refused", ""},
		{"token ab: unable, (ab) in prod", "token ***: unable, (***) in ***"},
		{`{"error":"the workflow is disabled"}`, `{"error":"the *** is disabled"}`},
		{"invalid: k3y-k3y-k3y.", "invalid: ***."},
		{`cannot log on CONTOSO\svc:Password1`, `cannot log on CONTOSO\svc:***`},
		{`cannot log on CONTOSO\svc:Pas...`, redact.Withheld},
		{"cannot read " + inBase64(`Network:CONTOSO\a:b`), redact.Withheld},
		{"that is not correct", redact.Withheld},
	} {
		if c.want == "" {
			c.want = c.text
		}
		if got := set.Hide(c.text); got != c.want {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}

func TestARedactedErrorKeepsItsCause(t *testing.T) {
	cause := errors.New("malformed answer: hunter2")
	err := redact.Set{}.With("hunter2").HideError(cause)
	if err.Error() != "malformed answer: ***" || !errors.Is(err, cause) {
		t.Errorf("got %q", err)
	}
}

// costly are texts that decode again and again, or match at every offset.
var costly = map[string]string{
	"prose": "The request was refused. ", "page": `<p class="a">Blocked &amp; logged, see /a%20b.</p>`, "zeros": "A", "digits": "3", "backslashes": `\`,
	"percents": "%25", "ampersands": "&amp;", "open tags": "<", "the secret": "Tr0ub4dor&3-horse", "base64": times(5, inBase64)("Tr0ub4dor&3-horse"),
	"UTF-16": "3\x00",
}

func FuzzHide(f *testing.F) {
	f.Add("HTTP 500: a text", "secret")
	f.Add(`\u0073ecret &amp;#115;ecret %73ecret c2VjcmV0 \ud83d\\udd11 \U0010ffff`, "secret")
	for _, unit := range costly {
		f.Add(strings.Repeat(unit, 9), "\xff+\\ ")
	}
	f.Fuzz(func(t *testing.T, text, secret string) {
		got := redact.Set{Logins: []redact.Login{{Password: secret}}}.Hide(text + " " + secret + " " + text)
		if len(secret) >= 4 && !strings.ContainsAny(secret, "*.") && got != redact.Withheld && strings.Contains(got, secret) {
			t.Errorf("%q is in %q", secret, got)
		}
	})
}
