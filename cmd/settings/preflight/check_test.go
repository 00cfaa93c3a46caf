package preflight

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"hash/crc32"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/cmd/settings"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"scomconnector/cluster"
	"scomconnector/test/freeport"
	"scomconnector/test/testmain"
)

const goodCluster = `{
	"ScomServers": [
		{"ScomAddressHost": "scom1", "Domain": "CONTOSO", "UserId": "reader", "Password": "env:SCOM"},
	],
	"MoogServers": [
		{"MoogUrl": "https://moog/events/scom"},
	],
}`

// bench is a folder with both files, and ports that nobody listens on.
type bench struct {
	t             *testing.T
	dir           string
	node, cluster string
}

func newBench(t *testing.T) *bench {
	t.Helper()
	dir := t.TempDir()
	listen, peer := freePort(t), freePort(t)
	b := &bench{t: t, dir: dir}
	b.node = fmt.Sprintf(`{
	"NodeID": "primary", "Role": "Primary", "DataDir": "data",
	"ListenAddress": "127.0.0.1:%s", "ClusterAddress": "127.0.0.1:%s",
	"Members": [{"NodeID": "primary", "Role": "Primary", "ClusterAddress": "127.0.0.1:%s"}],
}`, listen, peer, peer)
	b.cluster = strings.Replace(goodCluster, "env:SCOM", "file:pw", 1)
	b.file("pw", "secret\n", 0o600)
	return b
}

func freePort(t *testing.T) string {
	_, port, _ := net.SplitHostPort(freeport.Reserve(t))
	return port
}

func (b *bench) file(name, text string, mode os.FileMode) string {
	b.t.Helper()
	path := filepath.Join(b.dir, name)
	must(b.t, os.WriteFile(path, []byte(text), mode))
	return path
}

func (b *bench) nodeKeys(keys string) { b.node = strings.TrimSuffix(b.node, "}") + "\t" + keys + "\n}" }
func (b *bench) clusterKeys(old, keys string) {
	b.cluster = strings.Replace(b.cluster, old, keys, 1)
}

// check writes both files and returns the report, with the folder's name taken out.
func (b *bench) check() (settings.Report, string) {
	b.t.Helper()
	b.file("node.json", b.node, 0o600)
	if b.cluster != "" {
		b.file(settings.ClusterFileName, b.cluster, 0o600)
	}
	before := listing(b.t, b.dir)
	r := Check(filepath.Join(b.dir, "node.json"), "", nil)
	if after := listing(b.t, b.dir); after != before {
		b.t.Errorf("check left something behind:\n%s\nwas:\n%s", after, before)
	}
	var out bytes.Buffer
	r.Print(&out)
	return r, strings.ReplaceAll(out.String(), b.dir+string(filepath.Separator), "")
}

func listing(t *testing.T, dir string) string {
	t.Helper()
	var all []string
	err := filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		all = append(all, path)
		return err
	})
	must(t, err)
	return strings.Join(all, "\n")
}

func TestCheckOfGoodFiles(t *testing.T) {
	r, out := newBench(t).check()
	want := `tested: SCOMConnectorConfig.json; this node has no settings in use yet
ok: node.json: primary is the Primary of 1 member
ok: SCOMConnectorConfig.json: 1 SCOM server, 1 destination
The settings are valid.
`
	if !r.OK() || out != want {
		t.Errorf("got\n%s\nwant\n%s", out, want)
	}
}

func TestCheckFindsWhatTheFilesPointTo(t *testing.T) {
	absent := syscall.ENOENT.Error() // in the system's words
	_, noFolder := os.Stat("absent")
	const proxyPathWarning = "has a path, which is ignored. PAC files and WPAD are not supported: write the proxy's own http://HOST:PORT"
	const noClaimDir = "error: node.json:5: ClaimDir: the folder absent is not there: mount the share, and make the folder if it is new"
	const mapped = `; a service does not see the drive letters that people have mapped: if {drive} is one, name the share itself, \\SERVER\SHARE`
	for _, c := range []struct {
		name    string
		do      func(*bench)
		want    string // one line of the output
		windows string // there instead; empty: the same
	}{
		{"a secret's file is missing", func(b *bench) { os.Remove(filepath.Join(b.dir, "pw")) },
			"error: SCOMConnectorConfig.json:3: ScomServers[0].Password: read the secret: open pw: " + absent + ": write it into that file, as its only line", ""},
		{"a secret's variable is missing", func(b *bench) { b.clusterKeys("file:pw", "env:SC_TEST_ABSENT") },
			"error: SCOMConnectorConfig.json:3: ScomServers[0].Password: the environment variable SC_TEST_ABSENT is not set for this process", ""},
		{"others may read the secret", func(b *bench) { os.Chmod(filepath.Join(b.dir, "pw"), 0o644) },
			"warning: SCOMConnectorConfig.json:3: ScomServers[0].Password: other accounts on this machine can read pw: run chmod 600 on it", "The settings are valid."},
		{"a blank behind the secret", func(b *bench) { b.file("pw", "secret \r\n", 0o600) },
			"warning: SCOMConnectorConfig.json:3: ScomServers[0].Password: the text in pw begins or ends with a space, which `echo WORD > FILE` adds in cmd.exe: remove it, unless it is part of the secret", ""},
		{"init's placeholder", func(b *bench) { b.clusterKeys(`"reader"`, `"EDIT-ME"`) },
			"error: SCOMConnectorConfig.json:3: ScomServers[0].UserId: still says EDIT-ME: name the account that reads alerts", ""},
		{"no authority", func(b *bench) { b.clusterKeys(`"reader"`, `"reader", "CaFile": "pw"`) },
			"error: SCOMConnectorConfig.json:3: ScomServers[0].CaFile: pw holds no certificate, neither in PEM nor in DER form", ""},
		{"no certificate", func(b *bench) { b.clusterKeys(`"MoogUrl"`, `"MoogPublicKey": "pw", "MoogUrl"`) },
			"error: SCOMConnectorConfig.json:6: MoogServers[0].MoogPublicKey: pw holds no certificate, neither in PEM nor in DER form", ""},
		{"an ignored LAM's secret", func(b *bench) {
			b.clusterKeys("{\"MoogUrl\"", "{\"MoogPort\": 1, \"ProxyPassword\": \"env:SC_TEST_ABSENT\"},\n{\"MoogUrl\"")
		},
			"The settings are valid; see the 1 warning above.", ""},
		{"a token that is too short", func(b *bench) { b.nodeKeys(`"Auth": {"OperatorTokenFile": "pw"},`) },
			"warning: node.json:5: Auth.OperatorTokenFile: pw has fewer than 16 characters, so the token can be guessed", ""},
		{"a note below a token", func(b *bench) {
			b.file("token", "long-enough-to-be-a-token\na note", 0o600)
			b.nodeKeys(`"Auth": {"OperatorTokenFile": "token"},`)
		},
			"warning: node.json:5: Auth.OperatorTokenFile: a starting node ignores the second line of token, because it contains a space: remove that line", ""},
		{"a note behind a token", func(b *bench) {
			b.file("token", "long-enough-to-be-a-token # new", 0o600)
			b.nodeKeys(`"Auth": {"OperatorTokenFile": "token"},`)
		},
			"Auth.OperatorTokenFile: the whole first line of token is the token, although it contains a space, as before a note: leave only the token in that line", ""},
		{"a word before a key", func(b *bench) {
			b.file("key", "Bearer s3cret", 0o600)
			b.clusterKeys(`"MoogServers"`, `"AuthTokenRequired": true, "AuthTokenCode": "file:key", "MoogServers"`)
		}, "AuthTokenCode: " + settings.SeveralWordsWarning, ""},
		{"an account in quotation marks", func(b *bench) { b.clusterKeys(`"reader"`, `"\"reader\""`) },
			"ScomServers[0].UserId: SCOM gets the account with the quotation marks in Domain or UserId: remove them", ""},
		{"a token that is missing", func(b *bench) { b.nodeKeys(`"Auth": {"ReadTokenFile": "absent"},`) },
			"error: node.json:5: Auth.ReadTokenFile: read the secret: open absent: " + absent + ": write it into that file, as its only line", ""},
		{"half a certificate", func(b *bench) { b.nodeKeys(`"Tls": {"CertFile": "pw", "KeyFile": "pw"},`) },
			"error: node.json:5: Tls.CertFile: pw holds no certificate, neither in PEM nor in DER form", ""},
		{"a data folder that is a file", func(b *bench) { b.node = strings.Replace(b.node, `"data"`, `"pw/data"`, 1) },
			"error: node.json:2: DataDir: cannot reach pw/data: stat pw/data: not a directory", "error: node.json:2: DataDir: pw is a file, not a folder"},
		{"a log folder that is a file", func(b *bench) { b.nodeKeys(`"Log": {"File": "pw/x.log"},`) },
			"error: node.json:5: Log.File: pw is a file, not a folder", ""},
		{"a claim folder that is not there", func(b *bench) {
			b.node = strings.Replace(b.node, `"}],`, `"}, {"NodeID": "secondary", "Role": "Secondary", "ClusterAddress": "127.0.0.1:1"}],`, 1)
			b.nodeKeys(`"PairTakeover": "claim", "ClaimDir": "absent",`)
		}, noClaimDir + ": " + noFolder.Error(), noClaimDir + mapped + ": " + noFolder.Error()},
		{"an address of another machine", func(b *bench) { b.node = strings.Replace(b.node, "127.0.0.1", "192.0.2.1", 1) },
			"bind: " + syscall.EADDRNOTAVAIL.Error(), "bind: " + syscall.Errno(10049).Error()},
		{"no cluster file", func(b *bench) { b.cluster = "" },
			"error: SCOMConnectorConfig.json: there is no such file, and a new cluster takes its settings from the Primary's file", ""},
		{"a password in quotation marks", func(b *bench) { b.file("pw", "\"secret\"\r\n", 0o600) },
			"warning: SCOMConnectorConfig.json:3: ScomServers[0].Password: the secret begins and ends with a quotation mark, which `echo \"WORD\" > FILE` keeps in cmd.exe: remove them, unless they are part of the secret", ""},
		{"a log that is a folder", func(b *bench) { b.nodeKeys(`"Log": {"File": "."},`) },
			"error: node.json:5: Log.File: {dir} is a folder: name a file in it", ""},
		{"a password saved as ANSI", func(b *bench) { b.file("pw", "Gru\xdf\r\n", 0o600) },
			"error: SCOMConnectorConfig.json:3: ScomServers[0].Password: pw holds a character that is not UTF-8, such as ß or é saved as ANSI: save it as UTF-8", ""},
		{"a LAM's password saved as ANSI", func(b *bench) {
			b.file("pw2", "Gru\xdf\r\n", 0o600)
			b.clusterKeys("{\"MoogUrl\"", `{"Username": "u", "Password": "file:pw2", "MoogUrl"`)
		},
			"warning: SCOMConnectorConfig.json:6: MoogServers[0].Password: pw2 holds a character that is not UTF-8, such as ß or é saved as ANSI: save it as UTF-8; until then its bytes are sent unchanged, and only a server with the same code page accepts them", ""},
		{"a PAC file", func(b *bench) { b.clusterKeys(`"reader"`, `"reader", "ProxyUrl": "http://wpad/proxy.pac"`) },
			"warning: SCOMConnectorConfig.json:3: ScomServers[0].ProxyUrl: " + proxyPathWarning, ""},
		{"a PAC file in a secret", func(b *bench) { b.clusterKeys(`"reader"`, `"reader", "ProxyUrl": "plain:http://u:p@wpad/wpad.dat"`) },
			"warning: SCOMConnectorConfig.json:3: ScomServers[0].ProxyUrl: " + proxyPathWarning, ""},
		{"a proxy without a scheme", func(b *bench) { b.clusterKeys(`"reader"`, `"reader", "ProxyUrl": "plain:proxy:3128"`) },
			"error: SCOMConnectorConfig.json:3: ScomServers[0].ProxyUrl: is not a reference to a proxy's address: http://HOST:PORT, or http://USER:PASSWORD@HOST:PORT", ""},
		{"a certificate that is cut off", func(b *bench) {
			b.file("ca", "-----BEGIN CERTIFICATE-----\nMIIB", 0o600)
			b.clusterKeys(`"reader"`, `"reader", "CaFile": "ca"`)
		},
			"error: SCOMConnectorConfig.json:3: ScomServers[0].CaFile: ca holds a broken certificate: its PEM text is damaged or cut off", ""},
		{"a value that can never work", func(b *bench) { b.clusterKeys(`"MoogServers"`, `"Filter": "severity == 'Eror'", "MoogServers"`) },
			"error: SCOMConnectorConfig.json:5: Filter: severity is never \"Eror\" (accepted: Information, Warning, Unknown, Error (the same as Critical))", ""},
		{"a value of node.json that can never work", func(b *bench) { b.nodeKeys(`"AdvertiseUrl": "http://0.0.0.0:8085",`) },
			"error: node.json:5: AdvertiseUrl: 0.0.0.0 is not a reachable address (accepted: such as http://scomc1.contoso.com:8085)", ""},
		{"a broken node.json beside a broken cluster file", func(b *bench) {
			b.node, b.cluster = "{", "{"
		}, "hint: correct the 2 errors above, then check again", ""},
	} {
		if c.windows != "" && runtime.GOOS == "windows" {
			c.want = c.windows
		}
		b := newBench(t)
		c.do(b)
		r, out := b.check()
		c.want = strings.NewReplacer("{dir}", b.dir, "{drive}", filepath.VolumeName(b.dir)).Replace(c.want)
		if !strings.Contains(out, c.want+"\n") {
			t.Errorf("%s: got\n%s\nwant in it\n%s", c.name, out, c.want)
		}
		if wantOK := !strings.HasPrefix(c.want, "error") && !strings.HasPrefix(c.want, "hint") && !strings.HasPrefix(c.want, "bind"); r.OK() != wantOK {
			t.Errorf("%s: OK is %v", c.name, r.OK())
		}
	}
}

// A node reads it, too.
func TestCheckReadsACertificateThatPowerShellHasWritten(t *testing.T) {
	b := newBench(t)
	ca, _ := sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}, NotAfter: time.Now().Add(time.Hour * 24 * 365)}, nil, nil)
	asUTF16 := binary.LittleEndian.AppendUint16(nil, 0xfeff)
	for _, char := range pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Raw}) {
		asUTF16 = binary.LittleEndian.AppendUint16(asUTF16, uint16(char))
	}
	b.file("ca", string(asUTF16), 0o600)
	b.clusterKeys(`"reader"`, `"reader", "CaFile": "ca"`)
	if r, out := b.check(); !r.OK() {
		t.Errorf("got\n%s", out)
	}
}

func TestCheckOfAPortInUseIsAWarning(t *testing.T) {
	testmain.SkipUnlessReal(t)
	b := newBench(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	n, _ := settings.ParseNode("f", []byte(b.node), "")
	b.node = strings.ReplaceAll(b.node, n.ListenAddress, l.Addr().String())
	r, out := b.check()
	if want := "warning: node.json:3: ListenAddress: something already listens on " + l.Addr().String(); !r.OK() || !strings.Contains(out, want) {
		t.Errorf("got\n%s\nwant in it\n%s", out, want)
	}
}

// The ports of a running node are no fault when its own files are checked; another program's are.
func TestCheckKnowsTheNodeThatRunsHere(t *testing.T) {
	for answers, want := range map[string]string{
		`"primary"`:                      "ok: primary is running at http://127.0.0.1:",
		`"primary", "clusterId": "ours"`: "ok: primary is running at http://127.0.0.1:",
		`"secondary"`:                    "warning: node.json:3: ListenAddress: the node secondary is running at http://127.0.0.1:",
		`"primary", "clusterId": "theirs"`: "warning: node.json:3: ListenAddress: a node of another cluster, which is also called primary, is running at " +
			"http://127.0.0.1:",
		"": "ListenAddress: something already listens on ",
	} {
		b := newBench(t)
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if answers == "" || r.URL.Path != "/api/v1/status" {
				http.Error(w, "another program", http.StatusNotFound)
				return
			}
			fmt.Fprintf(w, `{"node": %s}`, answers)
		}))
		defer node.Close()
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		defer l.Close()
		n, _ := settings.ParseNode("f", []byte(b.node), "")
		b.node = strings.ReplaceAll(b.node, n.ListenAddress, node.Listener.Addr().String())
		b.node = strings.ReplaceAll(b.node, n.ClusterAddress, l.Addr().String())
		b.identity("identity.json", "primary", "ours")
		r, out := b.check()
		runs := strings.HasPrefix(want, "ok:") // otherwise the store is read, and this folder has none
		if r.OK() != runs || len(r.Faults) != strings.Count(out, "raft.db is damaged") ||
			!strings.Contains(out, want) || strings.Contains(out, "listens on") == runs {
			t.Errorf("%q answers: got\n%s\nwant in it\n%s", answers, out, want)
		}
	}
}

// identity writes what a data folder says about itself, as either backend keeps it.
func (b *bench) identity(name, node, clusterID string) {
	b.t.Helper()
	body := fmt.Sprintf(`{"NodeID":%q,"ClusterID":%q}`, node, clusterID)
	if name == "identity.json" {
		body = fmt.Sprintf(`{"Identity":%s,"Sum":%d}`, body, crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli)))
	}
	must(b.t, os.MkdirAll(filepath.Join(b.dir, "data"), 0o700))
	b.file(filepath.Join("data", name), body, 0o600)
}

// A data folder that was copied from another node is found before run refuses it.
func TestCheckKnowsWhoseDataFolderItIs(t *testing.T) {
	testmain.SkipUnlessReal(t)
	etcd := func(b *bench) { b.nodeKeys(`"Coordination": "etcd", "Etcd": {"Endpoints": ["http://127.0.0.1:1"]},`) }
	for _, c := range []struct {
		name string
		do   func(*bench)
		want string // empty: nothing about it
	}{
		{"its own", func(b *bench) {
			b.identity("identity.json", "primary", "c")
			os.Mkdir(filepath.Join(b.dir, "data", "raft"), 0o700)
			store, _ := raftboltdb.NewBoltStore(filepath.Join(b.dir, "data", "raft", "raft.db"))
			store.Close()
		}, ""},
		{"its own, without the store", func(b *bench) { b.identity("identity.json", "primary", "c") }, "raft.db is damaged: it is missing"},
		{"another's", func(b *bench) { b.identity("identity.json", "secondary", "c") },
			`error: node.json:2: DataDir: the data folder data belongs to node "secondary", not to "primary": correct NodeID or DataDir; a node cannot use another node's data`},
		{"damaged", func(b *bench) {
			b.identity("identity.json", "primary", "c")
			b.file("data/identity.json", `{"Identity":{"NodeID":"primary"},"Sum":1}`, 0o600)
		}, "error: node.json:2: DataDir: cannot find out which node it belongs to: " + filepath.Join("data", "identity.json") + " is damaged: its checksum is wrong; the node would not start"},
		{"its own, with an etcd", func(b *bench) { etcd(b); b.identity("etcd.json", "primary", "c") }, ""},
		{"another's, with an etcd", func(b *bench) { etcd(b); b.identity("etcd.json", "secondary", "c") }, `error: node.json:2: DataDir: the data folder data belongs to node "secondary"`},
		{"damaged, with an etcd", func(b *bench) { etcd(b); b.identity("etcd.json", "", ""); b.file("data/etcd.json", "{", 0o600) },
			"error: node.json:2: DataDir: cannot find out which node it belongs to: " + filepath.Join("data", "etcd.json") + " is damaged: unexpected end of JSON input; the node would not start"},
	} {
		b := newBench(t)
		c.do(b)
		b.file("node.json", b.node, 0o600)
		b.file(settings.ClusterFileName, b.cluster, 0o600)
		r := CheckFiles(filepath.Join(b.dir, "node.json"), "", nil, nil)
		var out bytes.Buffer
		r.Print(&out)
		got := strings.ReplaceAll(out.String(), b.dir+string(filepath.Separator), "")
		if !strings.Contains(got, c.want) || r.OK() != (c.want == "") || c.want == "" && strings.Contains(got, "DataDir") {
			t.Errorf("%s: got\n%s\nwant in it\n%s", c.name, got, c.want)
		}
	}
}

func TestCheckKnowsWhoNeedsTheClusterFile(t *testing.T) {
	b := newBench(t)
	b.cluster = ""
	b.file("x", "", 0o600)
	must(t, os.MkdirAll(filepath.Join(b.dir, "data", "raft", "state"), 0o700))
	if r, out := b.check(); !r.OK() || !strings.Contains(out, "this node uses the cluster's settings") {
		t.Errorf("a Primary with state: got\n%s", out)
	}
	e := newBench(t)
	e.nodeKeys(`"Coordination": "etcd", "Etcd": {"Endpoints": ["http://127.0.0.1:1"]},`)
	e.identity("etcd.json", "primary", "c")
	if r := CheckFiles(e.file("node.json", e.node, 0o600), "", nil, nil); !r.OK() {
		t.Errorf("a Primary whose cluster is in etcd: got %v", r.Faults)
	}
	w := newBench(t)
	w.node = strings.Replace(w.node, `"Members": [`, `"Members": [{"NodeID": "p", "Role": "Primary", "ClusterAddress": "127.0.0.1:1"}, {"NodeID": "s", "Role": "Secondary", "ClusterAddress": "127.0.0.1:2"}, `, 1)
	w.node = strings.ReplaceAll(w.node, `"NodeID": "primary", "Role": "Primary"`, `"NodeID": "w", "Role": "Witness"`)
	w.cluster = ""
	if r, out := w.check(); !r.OK() || !strings.Contains(out, "ok: a witness needs no SCOMConnectorConfig.json") {
		t.Errorf("a witness: got\n%s", out)
	}
	r := Check(filepath.Join(b.dir, "node.json"), filepath.Join(b.dir, "typo.json"), nil)
	if r.OK() || !strings.Contains(r.Faults.Error(), "typo.json: there is no such file") {
		t.Errorf("a file that was asked for: got %v", r.Faults)
	}
}

// certificates makes an authority and a certificate of it in dir.
func certificates(t *testing.T, dir, name string, authority time.Duration, until time.Time, usage ...x509.ExtKeyUsage) {
	t.Helper()
	ca, caKey := sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotAfter: time.Now().Add(authority)}, nil, nil)
	leaf, key := sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, NotAfter: until, ExtKeyUsage: usage}, ca, caKey)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	for file, block := range map[string]*pem.Block{
		"cluster-ca.crt": {Type: "CERTIFICATE", Bytes: ca.Raw}, "cluster.crt": {Type: "CERTIFICATE", Bytes: leaf.Raw}, "cluster.key": {Type: "PRIVATE KEY", Bytes: der},
	} {
		must(t, os.WriteFile(filepath.Join(dir, file), pem.EncodeToMemory(block), 0o600))
	}
}

func sign(t *testing.T, c, parent *x509.Certificate, parentKey *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	if parent == nil {
		parent, parentKey = c, key
	}
	c.SerialNumber, c.NotBefore = big.NewInt(1), time.Now().Add(-2000*time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, parentKey)
	must(t, err)
	cert, err := x509.ParseCertificate(der)
	must(t, err)
	return cert, key
}

func TestCheckLooksAtNodeCertificatesAsTheOtherNodesWill(t *testing.T) {
	both := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	const aDay, years = 24 * time.Hour, 3 * 365 * 24 * time.Hour
	for _, c := range []struct {
		what, name string
		authority  time.Duration // left of it
		left       time.Duration
		usage      []x509.ExtKeyUsage
		want       string
	}{
		{"good", "primary", years, 61 * aDay, both, "\nThe settings are valid.\n"},
		{"of another node", "secondary", years, 61 * aDay, both, `ClusterTls.CertFile: the certificate must name the NodeID "primary" as DNS name`},
		{"for one end only", "primary", years, 61 * aDay, both[:1], "ClusterTls.CertFile: CaFile does not accept it as a client:"},
		{"ending in two months", "primary", years, 59 * aDay, both, "warning: node.json:5: ClusterTls.CertFile: the certificate expires on "},
		{"over", "primary", years, -time.Hour, both, "error: node.json:5: ClusterTls.CertFile: the certificate expired on "},
		{"of an authority that is ending", "primary", 59 * aDay, 61 * aDay, both, "warning: node.json:5: ClusterTls.CaFile: the certificate expires on "},
	} {
		b := newBench(t)
		certificates(t, b.dir, c.name, c.authority, time.Now().Add(c.left), c.usage...)
		b.nodeKeys(`"ClusterTls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key", "CaFile": "cluster-ca.crt"},`)
		if _, out := b.check(); !strings.Contains(out, c.want) {
			t.Errorf("%s: got\n%s\nwant in it\n%s", c.what, out, c.want)
		}
	}
}

// A pair that claims on its own disks would have two leaders.
func TestAClaimDirOnAnOwnDisk(t *testing.T) {
	b := newBench(t)
	if !onLocalDisk(b.dir) {
		t.Log("this folder may be a share")
		return
	}
	members := []cluster.Member{{ClusterAddress: "scomc1:8086"}, {ClusterAddress: "scomc2:8086"}}
	n := &settings.Node{ClusterAddress: "scomc1:8086", ClaimDir: b.dir, Members: members}
	for _, want := range []int{1, 0} {
		var r settings.Report
		c := checker{r.CheckNode(n)}
		c.checkClaimDir(n)
		if len(r.Faults) != want {
			t.Errorf("got %v, want %d faults", r.Faults, want)
		}
		n.Members[1].ClusterAddress = "scomc1:8088" // a trial on one machine
	}
}

// New settings are refused by every node for what can never work; the doctor tries the servers, and only warns.
func TestWhoRefusesWhatCanNeverWork(t *testing.T) {
	b := newBench(t)
	b.clusterKeys(`"scom1"`, `"scom1:5724"`)
	c, faults := settings.ParseCluster("f", []byte(b.cluster), settings.Options{Dir: b.dir})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	if got := c.CheckLocalFiles("f"); len(got) != 1 || !strings.Contains(got.Error(), "port 5724") {
		t.Errorf("a node that is to use it says %v", got)
	}
	if r, _ := b.check(); len(r.Faults) != 1 || len(r.Warnings) != 0 {
		t.Errorf("check: %v, %v", r.Faults, r.Warnings)
	}
	if r := CheckFiles(filepath.Join(b.dir, "node.json"), "", nil, nil); len(r.Faults) != 0 || len(r.Warnings) != 1 {
		t.Errorf("doctor: %v, %v", r.Faults, r.Warnings)
	}
}

// must ends the test if a step that it depends on has failed.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
