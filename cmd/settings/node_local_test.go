package settings

import (
	"encoding/binary"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

// A node reads such files, so the commands on its machine have to.
func TestItsOwnNodeIsKnownByAnyFileThatTheNodeReads(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, text := range map[string][]byte{
		"plain.pem":     cert,
		"utf16.pem":     asUTF16(t, string(cert), binary.LittleEndian),
		"key-first.pem": append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte("key")}), cert...),
	} {
		n := NodeDefaults()
		n.ListenAddress, n.Tls.CertFile = server.Listener.Addr().String(), filepath.Join(t.TempDir(), name)
		must(t, os.WriteFile(n.Tls.CertFile, text, 0o600))
		client := http.Client{Transport: n.LocalTransport()}
		answer, err := client.Get(n.LocalURL())
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		answer.Body.Close()
	}
}
