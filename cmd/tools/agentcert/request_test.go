package agentcert

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"strings"
	"testing"
)

func TestRequestsAsWindowsWritesThem(t *testing.T) {
	asked := certreq{names: []string{"SQL07.dmz.example.com"}, spec: 1, provider: schannel, machine: "SQL07"}
	inCMC := asked
	inCMC.cmc = true
	crlf := bytes.ReplaceAll(asked.text(t), []byte("\n"), []byte("\r\n"))
	for name, data := range map[string][]byte{
		"PEM":                    asked.text(t),
		"PEM with CRLF":          crlf,
		"PEM in UTF-16":          inUTF16(t, crlf),
		"PEM with a mark":        append([]byte("\xef\xbb\xbf"), crlf...),
		"PEM with text above it": append([]byte("request of SQL07\r\n"), crlf...),
		"DER":                    asked.der(t),
		"CMC":                    inCMC.text(t),
		"CMC in DER":             inCMC.der(t),
	} {
		r, err := parseRequest(data)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if r.Name != "sql07.dmz.example.com" || r.Machine != "SQL07" || r.User != `DMZ\admin` || len(r.Warnings) > 0 {
			t.Errorf("%s: got %+v", name, r)
		}
	}
}

func TestRequestsThatSCOMCouldNotUseAreRefusedWithTheReason(t *testing.T) {
	good := certreq{names: []string{"a.example.com"}, spec: 1, provider: schannel}
	with := func(change func(c *certreq)) []byte {
		c := good
		change(&c)
		return c.text(t)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	ecc, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	must(t, err)
	changed := good.der(t)
	changed[bytes.Index(changed, []byte("\x00e\x00x\x00a"))+1] = 'E'
	for name, c := range map[string]struct {
		data []byte
		says string
	}{
		"two names":        {with(func(c *certreq) { c.names = []string{"a.example.com", "a"} }), "2 common names"},
		"no name":          {with(func(c *certreq) { c.names = nil }), "no common name"},
		"a script's name":  {with(func(c *certreq) { c.names = []string{`a&calc.exe`} }), "not a host name"},
		"a path":           {with(func(c *certreq) { c.names = []string{`..\..\x`} }), "not a host name"},
		"a short key":      {with(func(c *certreq) { c.bits = 1024 }), "1024 bits"},
		"a new provider":   {with(func(c *certreq) { c.spec, c.provider = 0, "Microsoft Software Key Storage Provider" }), "KeySpec 0"},
		"ECDSA":            {ecc, "needs an RSA key"},
		"changed":          {changed, "changed after it was signed"},
		"a certificate":    {pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte{1}}), "this is a certificate"},
		"something else":   {[]byte("hello"), "not a certificate request"},
		"nothing":          {nil, "not a certificate request"},
		"far too much":     {make([]byte, maxRequestBytes+1), "more than 64 KiB"},
		"damaged":          {bytes.Replace(good.text(t), []byte("M"), []byte("*"), 5), "damaged"},
		"signed data else": {append([]byte{0x30, 11, 6, 9}, "\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02"...), "without a certificate request"},
	} {
		if _, err := parseRequest(c.data); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want %q", name, err, c.says)
		}
	}
	whole := good.text(t)
	if _, err := parseRequest(whole[:len(whole)/2]); !errors.Is(err, ErrTruncated) {
		t.Errorf("half a request: got %v", err)
	}
}

// Other programs say nothing of where the key is: a person has to know.
func TestARequestWithoutWindowsAttributesIsDoubted(t *testing.T) {
	r, err := parseRequest(certreq{names: []string{"a.example.com"}}.text(t))
	if err != nil || len(r.Warnings) != 1 {
		t.Errorf("got %+v, %v", r, err)
	}
}

func FuzzReadRequest(f *testing.F) {
	asked := certreq{names: []string{"a.example.com"}, spec: 1, provider: schannel, machine: "A"}
	f.Add(asked.text(f))
	f.Add(asked.der(f))
	asked.cmc = true
	f.Add(asked.der(f))
	f.Add(inUTF16(f, asked.text(f)))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := parseRequest(data)
		if (r == nil || r.publicKey == nil) && err == nil {
			t.Error("neither a request nor an error")
		}
		if err == nil {
			if same, err := CheckName(r.Name); err != nil || same != r.Name {
				t.Errorf("name %q: %q, %v", r.Name, same, err)
			}
		}
	})
}
