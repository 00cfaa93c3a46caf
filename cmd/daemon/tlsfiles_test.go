package daemon

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/text/encoding/unicode"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/poller/scom"
	"scomconnector/publisher"
	"scomconnector/test/freeport"
	"scomconnector/test/testmain"
)

// certificateFile is one way to save a certificate.
type certificateFile struct {
	content  []byte
	usable   bool
	withKey  bool
	skipping bool // it also holds a broken certificate
}

func certificateFiles(t *testing.T) (files map[string]certificateFile, cert, key []byte) {
	t.Helper()
	private, err := rsa.GenerateKey(rand.Reader, 2048) // Azure takes no other kind
	must(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"primary"}, NotAfter: time.Now().AddDate(1, 0, 0)}
	template.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)} // the host of the pages, or check warns of that
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	must(t, err)
	block := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
	wide := func(order unicode.Endianness, text []byte) []byte {
		saved, _ := unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes(text)
		return saved
	}
	cert, key = block("CERTIFICATE", der), block("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(private))
	both, broken, mark := slices.Concat(cert, key), block("CERTIFICATE", der[:99]), []byte("\xef\xbb\xbf")
	return map[string]certificateFile{
		"PEM":                  {content: cert, usable: true},
		"DER":                  {content: der, usable: true},
		"key last":             {content: both, usable: true, withKey: true},
		"key first":            {content: slices.Concat(key, cert), usable: true, withKey: true},
		"CRLF":                 {content: bytes.ReplaceAll(both, []byte("\n"), []byte("\r\n")), usable: true, withKey: true},
		"byte order marks":     {content: slices.Concat(mark, key, mark, cert), usable: true, withKey: true},
		"UTF-16":               {content: wide(unicode.LittleEndian, both), usable: true, withKey: true},
		"UTF-16, big-endian":   {content: wide(unicode.BigEndian, both), usable: true, withKey: true},
		"UTF-16 after ASCII":   {content: slices.Concat(key, wide(unicode.LittleEndian, cert)[2:]), usable: true, withKey: true},
		"ASCII after UTF-16":   {content: slices.Concat(wide(unicode.LittleEndian, key), cert), usable: true, withKey: true},
		"text around":          {content: slices.Concat([]byte("0 s:CN=primär\n"), both, []byte("---\n")), usable: true, withKey: true},
		"bundle, broken":       {content: slices.Concat(both, broken), usable: true, withKey: true, skipping: true},
		"bundle, cut off":      {content: slices.Concat(both, cert[:200]), usable: true, withKey: true, skipping: true},
		"broken":               {content: slices.Concat(broken, key)},
		"DER, cut off":         {content: der[:99]},
		"only a key":           {content: key},
		"empty":                {},
		"a page in its place":  {content: []byte("<html>Sign in</html>")},
		"larger than a bundle": {content: slices.Concat(both, make([]byte, 16<<20))},
	}, cert, key
}

// certificateKeys are all keys that name a certificate file. In the settings of writeCertificateSettings each has its own file.
var certificateKeys = []string{
	"Tls.CertFile", "Tls.CaFile", "ClusterTls.CertFile", "ClusterTls.CaFile", "Etcd.CertFile", "Etcd.CaFile", "ScomServers[0].CaFile",
	"MoogServers[0].MoogPublicKey", "MoogServers[0].ClientCertFile", "Destinations[0].CaFile", webhookPair, "Destinations[1].CaFile", azurePair,
}

// These hold certificate and key in one file.
const webhookPair, azurePair = "Destinations[0].ClientCertFile", "Destinations[1].ClientCertFile"

func TestCheckAndANodeAgreeOnEveryCertificateFile(t *testing.T) {
	testmain.SkipUnlessReal(t)
	files, cert, key := certificateFiles(t)
	dir := t.TempDir()
	write := func(name string, content []byte) {
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	writeCertificateSettings(t, write)
	write("key", key)
	good := slices.Concat(cert, key)
	for _, k := range certificateKeys {
		write(k, good)
	}
	for _, k := range certificateKeys {
		for form, f := range files {
			write(k, f.content)
			report := preflight.CheckFiles(filepath.Join(dir, "node.json"), "", nil, nil)
			err := loadAsANode(t, dir, k)
			want := f.usable && (f.withKey || k != webhookPair && k != azurePair) && (k != azurePair || form != "bundle, broken")
			if report.OK() != want || (err == nil) != want {
				t.Errorf("%s, %s: want usable: %v; check says %v, the node %v", k, form, want, report.Faults, err)
			}
			warned := slices.ContainsFunc(report.Warnings, func(w settings.Fault) bool { return w.Key == k })
			if k != azurePair && warned != f.skipping {
				t.Errorf("%s, %s: got warnings %v", k, form, report.Warnings)
			}
		}
		write(k, good)
	}
}

func writeCertificateSettings(t *testing.T, write func(name string, content []byte)) {
	notAzure := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(notAzure.Close)
	write("node.json", fmt.Appendf(nil, `{"NodeID": "primary", "Role": "Primary", "DataDir": "data", "ListenAddress": %q, "ClusterAddress": %[2]q,
		"Members": [{"NodeID": "primary", "Role": "Primary", "ClusterAddress": %[2]q}], "Coordination": "etcd",
		"Etcd": {"Endpoints": ["https://etcd.invalid:2379"], "CertFile": "Etcd.CertFile", "KeyFile": "key", "CaFile": "Etcd.CaFile"},
		"Tls": {"CertFile": "Tls.CertFile", "KeyFile": "key", "CaFile": "Tls.CaFile"},
		"ClusterTls": {"CertFile": "ClusterTls.CertFile", "KeyFile": "key", "CaFile": "ClusterTls.CaFile"}}`, freeport.Reserve(t), freeport.Reserve(t)))
	write(settings.ClusterFileName, fmt.Appendf(nil, `{
		"ScomServers": [{"ScomAddressHost": "scom.invalid", "Domain": "D", "UserId": "u", "Password": "plain:password", "CaFile": "ScomServers[0].CaFile"}],
		"MoogServers": [{"MoogUrl": "https://moog.invalid/events", "MoogPublicKey": "MoogServers[0].MoogPublicKey",
			"ClientCertFile": "MoogServers[0].ClientCertFile", "ClientKeyFile": "key"}],
		"Destinations": [
			{"Name": "hook", "Type": "webhook", "Url": "https://hook.invalid/", "CaFile": "Destinations[0].CaFile", "ClientCertFile": %q},
			{"Name": "azure", "Type": "azure-logs", "Url": %[3]q, "Authority": %[3]q, "CaFile": "Destinations[1].CaFile", "ClientCertFile": %[2]q,
				"RuleId": "dcr-00000000000000000000000000000000", "Stream": "Custom-Alerts", "TenantId": "tenant.invalid",
				"ClientId": "11111111-2222-3333-4444-555555555555"}]}`, webhookPair, azurePair, "https://"+notAzure.Listener.Addr().String()))
}

// loadAsANode reads all certificate files by the calls of a running node.
func loadAsANode(t *testing.T, dir, key string) error {
	n, faults := settings.LoadNode(filepath.Join(dir, "node.json"))
	text, unread := os.ReadFile(filepath.Join(dir, settings.ClusterFileName))
	if unread != nil {
		t.Fatal(unread)
	}
	c, more := settings.ParseCluster(settings.ClusterFileName, text, settings.Options{Dir: dir})
	if len(faults)+len(more) > 0 {
		t.Fatal(faults, more)
	}
	var all []error
	note := func(_ any, err error) { all = append(all, err) }
	note(serverTLS(n.Tls, hclog.NewNullLogger()))
	note(n.LocalTLS())
	note(preflight.EtcdConfig(n, "").TLS())
	note(preflight.EtcdConfig(n, "").ClusterTLS.Server())
	if _, unread := (&certWatcher{node: n, settings: settings.NewCurrent(state.New(), "", nil)}).local(); len(unread) > 0 {
		all = append(all, errors.New(unread[0]))
	}
	consoles, err := c.ScomConfig()
	must(t, err)
	client, err := scom.New(consoles, hclog.NewNullLogger())
	if note(nil, err); err == nil {
		client.Close()
	}
	for _, d := range c.AllDestinations() {
		cfg, err := c.PublisherConfig(d)
		must(t, err)
		note(publisher.TLSConfig(cfg))
		if d.Name != "azure" || key != azurePair {
			continue
		}
		// The log-on fails in any case: for the file, or later for the server, which speaks no TLS.
		got, err := publisher.Test(t.Context(), cfg)
		if got.Outage != nil {
			err = got.Outage
		}
		if strings.Contains(err.Error(), filepath.Join(dir, azurePair)) {
			note(nil, err)
		}
	}
	return errors.Join(all...)
}
