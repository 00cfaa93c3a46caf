package auth

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/go-krb5/krb5/iana/etypeID"
	"github.com/go-krb5/krb5/iana/flags"
	"github.com/go-krb5/krb5/keytab"
	"github.com/go-krb5/krb5/messages"
	"github.com/go-krb5/krb5/types"
	"github.com/hashicorp/go-hclog"
)

// A web console that is not on the management server logs on to that server as the caller. The KDC
// allows that only with a forwardable ticket.
func TestTicketsAreForwardable(t *testing.T) {
	for name, conf := range map[string]string{"by default": "", "whatever krb5.conf says": "[libdefaults]\nforwardable = false\n"} {
		tickets, err := newKerberosTransport(Target{}, Credentials{Auth: Kerberos, Domain: "contoso.com", User: "svc", Password: "p", Krb5Conf: conf}, nil)
		if err != nil {
			t.Fatal(err)
		}
		ask, err := messages.NewASReqForTGT(tickets.realm, tickets.krb5Config, tickets.newClient().Credentials.CName())
		if err != nil {
			t.Fatal(err)
		}
		if !types.IsFlagSet(&ask.ReqBody.KDCOptions, flags.Forwardable) {
			t.Errorf("%s: the ticket asked for is not forwardable", name)
		}
	}
}

func TestKrb5ConfIsReadAsMITReadsIt(t *testing.T) {
	for conf, usesDNS := range map[string]bool{
		"": true,
		"[libdefaults]\n forwardable = on\nincludedir /etc/krb5.d/\n":     true,
		"includedir /etc/krb5.conf.d/\n[libdefaults]\n rdns = false\n":    true,
		"[libdefaults]\n dns_canonicalize_hostname = fallback\n":          true,
		"[realms]\nA.TEST = {\n auth_to_local_names = {\n a = b\n }\n}\n": true,
		"[libdefaults]\n dns_lookup_kdc = false\n":                        false,
	} {
		got, err := newKerberosTransport(Target{}, Credentials{Auth: Kerberos, Domain: "a.test", User: "svc", Password: "p", Krb5Conf: conf}, nil)
		if err != nil || got.krb5Config.LibDefaults.DNSLookupKDC != usesDNS {
			t.Errorf("%q: error %v, want none, and look-ups in DNS: %v", conf, err, usesDNS)
		}
	}
}

func TestEncryptionTypesMayHaveCapitalsAndCommas(t *testing.T) {
	const conf = "[libdefaults]\n default_tkt_enctypes = AES256-CTS, aes128-cts\n"
	got, err := newKerberosTransport(Target{}, Credentials{Auth: Kerberos, Domain: "a.test", User: "svc", Password: "p", Krb5Conf: conf}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if ids := got.krb5Config.LibDefaults.DefaultTktEnctypeIDs; len(ids) != 2 {
		t.Errorf("got the types %v, want both kinds of AES", ids)
	}
}

func TestARealmOnOneLineIsAnError(t *testing.T) {
	const conf = "[realms]\n A.TEST = { kdc = dc1 }\n"
	if _, err := newKerberosTransport(Target{}, Credentials{Auth: Kerberos, Domain: "a.test", User: "svc", Password: "p", Krb5Conf: conf}, nil); err == nil {
		t.Error("got no error")
	}
}

// withoutKDC returns a transport for a realm that has no known KDC.
func withoutKDC(t *testing.T) *kerberosTransport {
	who := Credentials{Auth: Kerberos, Domain: "a.test", User: "svc", Password: "p", Krb5Conf: "[libdefaults]\ndns_lookup_kdc = false\n"}
	to := Target{Log: hclog.NewNullLogger(), Redact: func(s string) string { return s }}
	got, err := newKerberosTransport(to, who, NewAccount(who, "c1", nil, false))
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestALogOnThatReachesNoKDCDoesNotCount(t *testing.T) {
	k := withoutKDC(t)
	if _, err := k.fetchTicket(t.Context(), ticket{}); err == nil || k.account.HasFailed() {
		t.Errorf("got %v; counted as a log-on without a result: %v", err, k.account.HasFailed())
	}
}

func TestAGoodTicketIsUsedWhileItIsRenewed(t *testing.T) {
	k := withoutKDC(t)
	k.serviceTicket = ticket{fetchedAt: time.Now().Add(-9 * time.Hour), expiresAt: time.Now().Add(time.Hour)}
	var started []func(context.Context)
	k.target.StartBackground = func(f func(context.Context)) error {
		started = append(started, f)
		return nil
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel() // so that any wait is an error
	for round := range 2 {
		for range 3 {
			if _, err := k.consoleTicket(ended, false); err != nil || len(started) != round+1 {
				t.Fatalf("got %v and %d renewals, want %d", err, len(started), round+1)
			}
		}
		started[round](t.Context())
	}
}

func TestAMissingKeyVersionIsNamed(t *testing.T) {
	_, _, err := keytab.New().GetEncryptionKey(types.PrincipalName{NameString: []string{"svc"}}, "A.TEST", 3, 18)
	if got := kdcReason(err); !strings.Contains(got, "key version 3") {
		t.Errorf("got %q", got)
	}
}

func TestAKeytabIsUsedWithTheKeyThatItHas(t *testing.T) {
	for _, encryptionType := range []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.RC4_HMAC} {
		keys := keytab.New()
		addErr := keys.AddEntry("svc", "A.TEST", "p", time.Now(), 1, encryptionType)
		file, marshalErr := keys.Marshal()
		got, err := newKerberosTransport(Target{}, Credentials{Auth: Kerberos, Domain: "a.test", User: "svc", Keytab: file}, nil)
		if err := errors.Join(addErr, marshalErr, err, CheckKerberos("a.test", "svc", file, "")); err != nil {
			t.Fatal(err)
		}
		if requested := got.krb5Config.LibDefaults.DefaultTktEnctypeIDs; requested[0] != encryptionType {
			t.Errorf("got the types %v, want %d first", requested, encryptionType)
		}

		err = CheckKerberos("a.test", "svc", file, "[libdefaults]\ndefault_tkt_enctypes = aes256-sha2\n")
		if !strings.Contains(fmt.Sprint(err), "usable encryption type") {
			t.Errorf("type %d, which krb5.conf excludes: got %v", encryptionType, err)
		}
	}
}

func TestARejectionOfTheTicketMayHaveAToken(t *testing.T) {
	for _, offer := range []string{"Negotiate", "Negotiate ZXJyb3I="} {
		for body, want := range map[string]bool{"<html>401</html>": true, `{"errorMessage":"The session has expired."}`: false} {
			resp := &http.Response{StatusCode: http.StatusUnauthorized, Header: http.Header{"Www-Authenticate": {offer}}}
			resp.Body = io.NopCloser(strings.NewReader(body))
			if got := isTicketRejected(resp); got != want {
				t.Errorf("%s with %s: got %t, want %t", offer, body, got, want)
			}
		}
	}
}
