package processes

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/setup/members"
	"scomconnector/test/rig"
)

var keepFiles = flag.String("keep-files", "", "write testdata/files/`VERSION`, once for each release")

// What the frozen files hold.
const (
	frozenToken    = "the operator's token"
	frozenPassword = "plain:simulated"

	// From 0.8.0 on. A backup has the settings, but no summaries, mutes or record.
	frozenMuteToken = "the token for mutes"
	frozenCatchAll  = `"Destinations": [{"Name": "default", "Filter": "name == 'database'"},
		{"Name": "noc", "Type": "webhook", "Url": "%s", "Pages": true, "Unless": ["default"], "SummariseAfter": 3}],
		"MuteWindows": [{"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", "Hosts": ["web01", "web02"]}],`
)

// A backup may be opened years after it was written. The files in testdata/files are never written again. The test joins without the
// command, whose doctor would call the addresses that the simulators had then.
func TestJoinFilesAndBackupsOfEveryReleaseOpen(t *testing.T) {
	rig.Parallel(t)
	if *keepFiles != "" {
		freezeFiles(t, filepath.Join("testdata", "files", *keepFiles))
	}
	dirs, err := filepath.Glob(filepath.Join("testdata", "files", "*"))
	if err != nil || len(dirs) == 0 {
		t.Fatalf("there are no files of any release: %v", err)
	}
	for _, dir := range dirs {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			backup := openFrozen(t, dir, "n1.backup", joinfile.Manifest{Kind: joinfile.KindBackup, NodeID: "n1", Role: cluster.Primary})
			if node := joinFrozen(t, backup, 1); !regexp.MustCompile(`^v0(-|\.[5-7]\.)`).MatchString(filepath.Base(dir)) {
				checkFrozenCatchAll(t, node)
			}
			second := openFrozen(t, dir, "secondary.join", joinfile.Manifest{
				Kind:           joinfile.KindNode,
				NodeID:         "secondary",
				Role:           cluster.Secondary,
				UpdatesMembers: true,
			})
			if node := joinFrozen(t, second, 2); len(second.Files[pki.NodeCertFile]) == 0 || node.ClusterTls.CaFile == "" {
				t.Errorf("the new member has no certificates: %+v", node.ClusterTls)
			}
			ca := openFrozen(t, dir, joinfile.CAFileName, joinfile.Manifest{Kind: joinfile.KindCA})
			if len(ca.Files[pki.AuthorityKeyFile]) == 0 || !bytes.Equal(ca.Files[pki.AuthorityCertFile], second.Files[pki.AuthorityCertFile]) {
				t.Error("the CA's file lacks the key, or the certificate that the member trusts")
			}
			a, err := (&settings.Node{DataDir: dir}).ReadActiveCopy()
			if err != nil || a.Version != 1 || a.At.IsZero() || a.NodeDigest == "" || !bytes.Equal(a.Text, backup.Files[settings.ClusterFileName]) {
				t.Errorf("settings.json: got %+v, %v; want version 1, with the text in the backup", a, err)
			}
			if a.ManagementGroup == "" && !strings.HasPrefix(filepath.Base(dir), "v0-") { // the releases up to 0.4.0 did not save it
				t.Error("settings.json lacks the management group")
			}
		})
	}
}

func openFrozen(t *testing.T, dir, name string, want joinfile.Manifest) *joinfile.File {
	t.Helper()
	path := filepath.Join(dir, name)
	f, err := joinfile.Read(path, func() (string, error) {
		passphrase, err := os.ReadFile(path + ".passphrase")
		return string(passphrase), err
	})
	if err != nil {
		t.Fatal(err)
	}
	if want.Created = f.Created; f.Created.IsZero() || !reflect.DeepEqual(f.Manifest, want) {
		t.Errorf("%s: got %+v, want %+v with a time", name, f.Manifest, want)
	}
	return f
}

// joinFrozen writes the file's folder, and checks that it has usable settings and their secrets.
func joinFrozen(t *testing.T, f *joinfile.File, wantMembers int) *settings.Node {
	t.Helper()
	folder := install.Folder{Dir: t.TempDir(), Printf: t.Logf, Protect: func(string) error { return nil }}
	node, err := folder.Join(f)
	if err != nil {
		t.Fatalf("join %s: %v", f.NodeID, err)
	}
	if token, err := os.ReadFile(node.Auth.OperatorTokenFile); err != nil || string(token) != frozenToken || len(node.Members) != wantMembers {
		t.Errorf("%s has the token %q (%v) and the members %+v, want %q and %d", f.NodeID, token, err, node.Members, frozenToken, wantMembers)
	}
	for name, want := range map[string]string{settings.ClusterFileName: frozenPassword, settings.SecretKeyFileName: "AGE-SECRET-KEY-"} {
		if text, err := os.ReadFile(filepath.Join(folder.Dir, name)); err != nil || !bytes.Contains(text, []byte(want)) {
			t.Errorf("%s of %s lacks %q: %v", name, f.NodeID, want, err)
		}
	}
	return node
}

func checkFrozenCatchAll(t *testing.T, node *settings.Node) {
	t.Helper()
	if token, err := os.ReadFile(node.Auth.MuteTokenFile); err != nil || string(token) != frozenMuteToken {
		t.Errorf("got the mute token %q (%v), want %q", token, err, frozenMuteToken)
	}
	text, err := os.ReadFile(filepath.Join(node.Dir, settings.ClusterFileName))
	shared, faults := settings.ParseCluster(settings.ClusterFileName, text, settings.Options{})
	if err != nil || len(faults) > 0 {
		t.Fatal(err, faults)
	}
	noc := shared.Destinations[1]
	if got := fmt.Sprint(noc.Unless, noc.SummariseAfter, shared.MuteWindows[0].HostNames()); got != "[default] 3 [web01 web02]" {
		t.Errorf("the catch-all and the window's hosts read as %s", got)
	}
}

// freezeFiles keeps what a running single node writes for a backup, and for a second member.
func freezeFiles(t *testing.T, dir string) {
	must(t, os.Mkdir(dir, 0o755))
	pager := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer pager.Close()
	p := rig.NewTestbed(t, rig.TestbedOptions{
		NodeSettings:    rig.DefaultTiming + `"Auth": {"OperatorTokenFile": "token", "MuteTokenFile": "mute-token"},`,
		ClusterSettings: fmt.Sprintf(frozenCatchAll, pager.URL),
	})
	pr := p.Procs[0]
	node, backup, active := filepath.Join(pr.Dir, "node.json"), p.Path("n1.backup"), filepath.Join(pr.Dir, "data", "settings.json")
	rig.WriteSecret(t, pr.Dir, "token", frozenToken)
	rig.WriteSecret(t, pr.Dir, "mute-token", frozenMuteToken)
	p.RunCommand("secret", "keygen", "--node", node)
	pr.Start()
	rig.Await(t, "the node has saved the settings in use", time.Minute, func() bool {
		a, err := (&settings.Node{DataDir: filepath.Dir(active)}).ReadActiveCopy()
		return err == nil && a.Version == 1 && a.ManagementGroup != ""
	})
	keep := func(path string) { p.WriteFile(filepath.Join(dir, filepath.Base(path)), string(p.ReadFile(path))) }
	keep(active)
	passphrase := joinfile.NewPassphrase()
	p.WriteFile(p.Path("passphrase"), passphrase)
	p.RunCommand("backup", backup, "--node", node, "--passphrase-file", p.Path("passphrase"))
	said := p.RunCommand("members", "add", "127.0.0.2", "--role", "secondary", "--json", "--node", node, "--out", t.TempDir())
	var added members.Result
	must(t, json.Unmarshal([]byte(said), &added))
	for _, f := range append(added.Files, install.ExportedFile{Path: backup, Passphrase: passphrase}) {
		keep(f.Path)
		p.WriteFile(filepath.Join(dir, filepath.Base(f.Path)+".passphrase"), f.Passphrase)
	}
}
