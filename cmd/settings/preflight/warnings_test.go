package preflight

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
)

func TestOnlyCheckWarnsIfNoDestinationGetsAlarms(t *testing.T) {
	const hook = `{"Name": "hook", "Type": "webhook", "Url": "https://events.contoso.com/scom"`
	for entries, want := range map[string]int{
		`{"Name": "default"}`:                                                  0,
		`{"Name": "default", "Alarms": false}`:                                 1,
		`{"Name": "default", "Alarms": false}, ` + hook + `}`:                  0,
		`{"Name": "default", "Alarms": false}, ` + hook + `, "Alarms": false}`: 1,
	} {
		b := newBench(t)
		b.clusterKeys(`"ScomServers"`, `"Destinations": [`+entries+`], "ScomServers"`)
		r, out := b.check()
		if !r.OK() || strings.Count(out, "no destination gets the connector's own alarms") != want {
			t.Errorf("with %s, want %d warnings and no error:\n%s", entries, want, out)
		}
		if len(r.Cluster.Warnings) > 0 {
			t.Errorf("with %s, the status would show %v", entries, r.Cluster.Warnings)
		}
	}
}

func TestAChangeWarnsIfAnOutageWouldPageNobody(t *testing.T) {
	const (
		noAlarms         = "no destination that pages gets the connector's own alarms"
		lastPagerRemoved = "removes the last destination that is known to page"
		quietLAM         = `{"Name": "default", "Alarms": false}`
		hook             = `{"Name": "hook", "Type": "webhook", "Url": "https://events.contoso.com/scom"}`
		pager            = `{"Name": "pager", "Type": "webhook", "Url": "https://pager.contoso.com/scom", "Pages": true}`
	)
	b := newBench(t)
	b.clusterKeys(`"ScomServers"`, `"Destinations": [`+quietLAM+`, `+hook+`, `+pager+`], "ScomServers"`)
	report, _ := b.check()
	without := func(before *settings.Cluster, name string) (*settings.Cluster, string) {
		t.Helper()
		text, err := settings.RemoveDestination(before.Text, name)
		must(t, err)
		after, faults := settings.ParseCluster(settings.ClusterFileName, text, settings.Options{})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		return after, strings.Join(after.NewWarnings(before), "\n")
	}

	if _, got := without(report.Cluster, "default"); strings.Contains(got, noAlarms) || strings.Contains(got, lastPagerRemoved) {
		t.Errorf("a pager with alarms is left, but got %q", got)
	}
	onlyQuietPager, got := without(report.Cluster, "pager")
	if !strings.Contains(got, noAlarms) {
		t.Errorf("without the pager that gets alarms, got %q, want %q", got, noAlarms)
	}
	if _, got := without(onlyQuietPager, "default"); !strings.Contains(got, lastPagerRemoved) {
		t.Errorf("without any pager, got %q, want %q", got, lastPagerRemoved)
	}

	b = newBench(t)
	b.clusterKeys(`"ScomServers"`, `"Destinations": [`+quietLAM+`, `+hook+`], "ScomServers"`)
	report, out := b.check()
	if !report.OK() || !strings.Contains(out, noAlarms) {
		t.Errorf("check: want the warning %q and no error:\n%s", noAlarms, out)
	}
	if len(report.Cluster.Warnings) > 0 {
		t.Errorf("the status would show %v", report.Cluster.Warnings)
	}
}

func TestCheckWarnsIfHTTPSUsesACertificateWithoutTheHost(t *testing.T) {
	const node = `{"NodeID": "n", "Role": "Primary", "ListenAddress": "127.0.0.1:18285", "ClusterAddress": "localhost:18286", "DataDir": "data",
		"Members": [{"NodeID": "n", "Role": "Primary", "ClusterAddress": "localhost:18286"}], "Tls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key"},
		"ClusterTls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key", "CaFile": "cluster-ca.crt"}}`
	withoutClusterTLS, _, _ := strings.Cut(node, `"ClusterTls"`)
	for host, want := range map[string]bool{"": true, "localhost": false} {
		ca, _ := pki.NewAuthority(time.Now())
		issued, _ := ca.Issue("n", host, time.Now())
		for _, text := range []string{node, withoutClusterTLS + "}"} {
			path := filepath.Join(t.TempDir(), "node.json")
			must(t, errors.Join(pki.Write(filepath.Dir(path), issued.Files), os.WriteFile(path, []byte(text), 0o600)))
			if got := fmt.Sprint(Check(path, "", nil).Warnings); strings.Contains(got, "does not name localhost") != want {
				t.Errorf("issued for %q, with %s: got %s", host, text, got)
			}
		}
	}
}

func TestACopyInAnEmptiedDataFolderIsNotInUse(t *testing.T) {
	b := newBench(t)
	n, _ := settings.LoadNode(b.file("node.json", b.node, 0o600))
	must(t, os.Mkdir(n.DataDir, 0o700))
	must(t, n.SaveActiveCopy(&settings.Active{Version: 4, Text: []byte("{}")}))
	if r, out := b.check(); !r.OK() || !strings.Contains(r.Subject, ErrNoneInUse.Error()) {
		t.Errorf("got\n%s", out)
	}
}

func TestCheckNamesAMaskInAFilter(t *testing.T) {
	b := newBench(t)
	b.cluster = strings.Replace(b.cluster, `"ScomServers"`, `"Filter": "name != 'ssh://(hidden)@h'", "ScomServers"`, 1)
	if _, out := b.check(); !strings.Contains(out, "Filter: contains ://(hidden)@, which is only shown") {
		t.Errorf("got\n%s", out)
	}
}

// check names key and line of what cannot be opened, and warns of a key that others can read or that is saved with what it opens.
func TestCheckKnowsSealedSecrets(t *testing.T) {
	b := newBench(t)
	keyText, public, keyErr := settings.NewSecretKey(time.Now())
	recipient, parseErr := settings.ParseRecipient(public)
	must(t, errors.Join(keyErr, parseErr))
	sealed, err := settings.Seal("hunter2", recipient)
	must(t, err)
	key := b.file(settings.SecretKeyFileName, string(keyText), 0o600)
	b.clusterKeys("file:pw", sealed)
	if _, out := b.check(); strings.Contains(out, "Password") {
		t.Errorf("check finds something in a good sealed secret:\n%s", out)
	}
	b.node = strings.Replace(b.node, `"data"`, `"."`, 1)
	if _, out := b.check(); !strings.Contains(out, "warning: ") || !strings.Contains(out, "is in DataDir") {
		t.Errorf("check says nothing of a key in DataDir:\n%s", out)
	}

	if runtime.GOOS != "windows" {
		must(t, os.Chmod(key, 0o644))
		if _, out := b.check(); !strings.Contains(out, "other accounts on this machine can read "+settings.SecretKeyFileName) {
			t.Errorf("check says nothing of a key that everybody can read:\n%s", out)
		}
	}
	os.Remove(key)
	want := "error: SCOMConnectorConfig.json:3: ScomServers[0].Password: open the sealed secret: there is no key file " +
		settings.SecretKeyFileName
	if _, out := b.check(); !strings.Contains(out, want) {
		t.Errorf("got\n%s\nwant %s", out, want)
	}
}
