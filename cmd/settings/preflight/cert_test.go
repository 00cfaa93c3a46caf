package preflight

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cmd/settings"
)

// What a client can use must not keep the job from running, and what it cannot use is refused with the reason.
func TestCheckReadsCertificatesAsTheClientsDo(t *testing.T) {
	ends := func(left time.Duration) *x509.Certificate {
		cert, _ := sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}, NotAfter: time.Now().Add(left)}, nil, nil)
		return cert
	}
	asPEM := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	good := ends(365 * 24 * time.Hour)
	negative := bytes.Clone(good.Raw)
	version := []byte{0xa0, 3, 2, 1, 2} // then come the serial number's tag and length
	negative[bytes.Index(negative, version)+len(version)+2] = 0x80
	for what, c := range map[string]struct{ file, refusal string }{
		"DER, as Windows exports it":    {string(good.Raw), ""},
		"PEM after another block":       {asPEM("EC PARAMETERS", []byte{1}) + asPEM("CERTIFICATE", good.Raw), ""},
		"a bundle with an unusable one": {asPEM("CERTIFICATE", negative) + asPEM("CERTIFICATE", good.Raw), ""},
		"an expired pin":                {string(ends(-time.Minute).Raw), ""},
		"a negative serial number":      {asPEM("CERTIFICATE", negative), "negative serial number"},
		"the same in DER":               {string(negative), "negative serial number"},
	} {
		for key, edit := range map[string][2]string{
			"ScomServers[0].CaFile":        {`"reader"`, `"reader", "CaFile": "ca"`},
			"MoogServers[0].MoogPublicKey": {`"MoogUrl"`, `"MoogPublicKey": "ca", "MoogUrl"`},
			"Destinations[0].CaFile":       {`"MoogServers"`, `"Destinations": [{"Name": "h", "Type": "webhook", "Url": "https://h/x", "CaFile": "ca"}], "MoogServers"`},
		} {
			b := newBench(t)
			b.file("ca", c.file, 0o600)
			b.clusterKeys(edit[0], edit[1])
			if r, out := b.check(); r.OK() != (c.refusal == "") || !strings.Contains(out, c.refusal) {
				t.Errorf("%s in %s: got\n%s", what, key, out)
			}
		}
	}
}

func TestCheckWarnsOfTheHTTPSFilesWhenTheStatusDoes(t *testing.T) {
	for _, left := range []time.Duration{settings.NodeCertWarningPeriod - time.Hour, settings.NodeCertWarningPeriod + time.Hour} {
		b := newBench(t)
		certificates(t, b.dir, "primary", left, time.Now().Add(left))
		b.nodeKeys(`"Tls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key", "CaFile": "cluster-ca.crt"},`)
		r, out := b.check()
		for _, key := range []string{"Tls.CertFile", "Tls.CaFile"} {
			warned := slices.ContainsFunc(r.Expiries, func(e settings.CertExpiry) bool { return e.Key == key && e.ExpiresSoon })
			if warned != (left < settings.NodeCertWarningPeriod) || !r.OK() {
				t.Errorf("%s with %v left: got\n%s", key, left, out)
			}
		}
	}
}

func TestAnExpiredClientCertificateFailsCheckAndBlocksNoChange(t *testing.T) {
	b := newBench(t)
	before, _ := b.check()
	certificates(t, b.dir, "primary", time.Hour, time.Now().Add(-time.Hour))
	b.clusterKeys(`"MoogUrl"`, `"ClientCertFile": "cluster.crt", "ClientKeyFile": "cluster.key", "MoogUrl"`)
	r, out := b.check()
	if r.OK() || !strings.Contains(out, "expired") {
		t.Fatalf("check: got\n%s", out)
	}
	if got := r.Cluster.CheckLocalFiles("f"); len(got) > 0 {
		t.Errorf("a change is refused: %v", got)
	}
	if got := r.Cluster.NewWarnings(before.Cluster); len(got) != 1 || !strings.Contains(got[0], "expired") {
		t.Errorf("the change that adds the file: got %q, want a warning", got)
	}
}
