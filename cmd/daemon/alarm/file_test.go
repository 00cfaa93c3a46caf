package alarm

import (
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster/datadir"
	"scomconnector/cmd/settings"
)

var keepAlarms = flag.String("keep-alarms", "", "write testdata/files/`VERSION`, once for each release")

func senderIn(dir string) *sender {
	return newSender(SenderConfig{
		Node: &settings.Node{NodeID: "primary"},
		File: func(name string) datadir.JSONFile { return datadir.JSONFile(filepath.Join(dir, name)) },
		Log:  hclog.NewNullLogger(),
	})
}

// frozenContent is what the files in testdata/files hold, so it must not change.
func frozenContent() content {
	start := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	return content{
		Open: []entry{
			{open: open{Destination: "default", Cluster: "prod", Kind: "noleader"}, RaisedAt: time.Date(1999, 12, 31, 23, 59, 58, 123456789, time.UTC)},
			{open: open{Destination: "east", Cluster: "prod", Kind: "noleader"}},
			{open: open{Kind: "stopped-primary"}},
			{open: open{Cluster: "prod", Kind: "stopped-secondary"}},
		},
		Unshared: []open{{Destination: "default", Cluster: "prod", Kind: "scom-outage"}},
		Mutes: []savedMute{
			{ID: "later", Destination: "default", From: start.Add(2 * time.Hour), Until: start.Add(3 * time.Hour)},
			{ID: "night", From: start, Until: start.Add(time.Hour)},
		},
	}
}

// The files in testdata/files are never written again.
func TestAlarmFilesOfEveryReleaseOpenWhole(t *testing.T) {
	if *keepAlarms != "" {
		dir := filepath.Join("testdata", "files", *keepAlarms)
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if f, _ := senderIn(dir).load(); !f.write(frozenContent()) {
			t.Fatal("the sample was not written")
		}
	}
	releases, err := filepath.Glob(filepath.Join("testdata", "files", "*"))
	if err != nil || len(releases) == 0 {
		t.Fatalf("there is no file of any release: %v", err)
	}

	for _, release := range releases {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(release)); err != nil {
			t.Fatal(err)
		}
		want := frozenContent()
		if filepath.Base(release) == "v0.6.0" { // its sample has only mutes
			want = content{Mutes: want.Mutes}
		}
		for _, start := range []string{"first", "second"} {
			s := senderIn(dir)
			f, got := s.load()
			got.Open = s.entries()
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s, at the %s start: got %+v, want %+v", release, start, got, want)
			}
			f.write(got)
			if left, err := os.ReadDir(dir); err != nil || len(left) != 1 || left[0].Name() != fileName {
				t.Errorf("%s: got the files %v (%v), want only %s", release, left, err, fileName)
			}
		}
	}
}

func TestOldFilesStayUntilTheNewOneIsWritten(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "files", "v0.7.0"))); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir, fileName+datadir.UnfinishedSuffix, "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	if f, c := senderIn(dir).load(); f.write(c) {
		t.Fatal("the file was written")
	}
	if _, got := senderIn(dir).load(); len(got.Open) != len(frozenContent().Open) {
		t.Errorf("got %+v, want the alarms of the old files", got.Open)
	}
}
