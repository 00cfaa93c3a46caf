package auth

import (
	"encoding/base64"
	"strings"
	"testing"

	"scomconnector/poller/kit/lockout"
)

func TestLogOnBodySpellsTheAccount(t *testing.T) {
	for _, c := range []struct {
		who  Credentials
		want string
	}{
		{Credentials{Domain: "CONTOSO", User: "svc", Password: `p:a"ss\ü`}, `(Network):CONTOSO\svc:p:a"ss\ü`},
		{Credentials{User: "svc@contoso.com", Password: "x"}, `(Network):svc@contoso.com:x`},
		{Credentials{Domain: "D", User: "u", Password: "x", LoginForm: "AuthenticationMode"}, `AuthenticationMode:D\u:x`},
		{Credentials{Auth: Windows, Domain: "D", User: "u", Password: "x"}, "Windows"},
	} {
		if c.who.Auth == "" {
			c.who.Auth = Network
		}
		body := string(c.who.LogOnBody())
		got, err := base64.StdEncoding.DecodeString(strings.Trim(body, `"`))
		if err != nil || string(got) != c.want || body[0] != '"' {
			t.Errorf("got %s (%v), want a JSON string of %s", body, err, c.want)
		}
	}
}

func TestRejectionBriefHasOnlyAFewWords(t *testing.T) {
	for reason, want := range map[string]string{
		"HTTP 401 Unauthorized: The user name or password is incorrect.":                   "401",
		"HTTP 401 Unauthorized at the end of the handshake":                                "401",
		"HTTP 403 Forbidden (the console is set to Windows authentication)":                "403",
		"CONTOSO.COM: the account is locked, disabled or expired (KDC_ERR_CLIENT_REVOKED)": "the account is locked, disabled or expired",
		"CONTOSO.COM: wrong password or key (KDC_ERR_PREAUTH_FAILED)":                      "wrong password or key",
		"the key": "the key",
		"":        "",
	} {
		if got := (RejectedAccount{Rejection: lockout.Rejection{Reason: reason}}).Brief(); got != want {
			t.Errorf("%q: got %q, want %q", reason, got, want)
		}
	}
}
