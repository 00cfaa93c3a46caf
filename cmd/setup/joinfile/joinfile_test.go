package joinfile

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"scomconnector/cluster/pki"
	"scomconnector/deploy/service"
)

const passphrase = "k3vd-q7ma-x2ho-t5rl-c6ne"

func says(text string) func() (string, error) { return func() (string, error) { return text, nil } }

func put(t *testing.T, path string, text []byte) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

func sample(t *testing.T) (*File, string) {
	t.Helper()
	f := &File{
		Manifest:     Manifest{Kind: KindNode, Name: "emea", NodeID: "secondary", Role: "Secondary", Created: time.Unix(1e9, 0).UTC(), LeaveStopped: true},
		Files:        map[string][]byte{"node.json": []byte("{}"), "keys/größe": {0, 1, 0xff}},
		OutsideFiles: map[string][]byte{"Destinations[0].Headers.X/../Y": []byte("key")},
	}
	path := filepath.Join(t.TempDir(), "secondary.join")
	if err := f.Write(path, passphrase); err != nil {
		t.Fatal(err)
	}
	return f, path
}

func TestAFileIsReadBackHoweverItsPassphraseIsTyped(t *testing.T) {
	t.Parallel()
	want, path := sample(t)
	for _, typed := range []string{passphrase, " K3VD Q7MA X2HO T5RL C6NE ", "k3vdq7max2h0t5r1c6ne", "k3vd–q7ma–x2ho–t5rl–c6ne"} {
		if got, err := Read(path, says(typed)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v, want %+v", typed, got, err, want)
		}
	}
	for _, typed := range []string{NewPassphrase(), ""} {
		if _, err := Read(path, says(typed)); !errors.Is(err, ErrPassphrase) {
			t.Errorf("%q: got %v, want %v", typed, err, ErrPassphrase)
		}
	}
	if err := want.Write(path, passphrase); !errors.Is(err, pki.ErrExists) {
		t.Errorf("a second Write: got %v, want %v", err, pki.ErrExists)
	}
}

func TestDamageIsNamed(t *testing.T) {
	t.Parallel()
	_, path := sample(t)
	good, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	flipped := slices.Clone(good)
	flipped[len(flipped)-100] ^= 1
	for name, c := range map[string]struct {
		text []byte
		want error
	}{
		"empty":            {nil, ErrDamaged},
		"half a header":    {good[:60], ErrDamaged},
		"last byte lost":   {good[:len(good)-1], ErrDamaged},
		"a bit flipped":    {flipped, ErrDamaged},
		"a line end added": {append(slices.Clone(good), '\n'), ErrDamaged},
		"copied as text":   {bytes.ReplaceAll(good, []byte("\n"), []byte("\r\n")), ErrDamaged},
		"hours of scrypt":  {bytes.Replace(good, []byte(" 15\n"), []byte(" 30\n"), 1), ErrDamaged},
		"settings":         {[]byte(`{"NodeID": "primary"}`), ErrUnknownFormat},
	} {
		if f, err := Read(put(t, path, c.text), says(passphrase)); f != nil || !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

// archive is made by the standard library and age alone, as somebody would with tar and age.
func archive(t *testing.T, manifest string, entries ...tar.Header) string {
	t.Helper()
	to, _ := age.NewScryptRecipient(passphrase)
	to.SetWorkFactor(1)
	var b bytes.Buffer
	encrypted, err := age.Encrypt(&b, to)
	if err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(encrypted)
	err = w.WriteHeader(&tar.Header{Name: "manifest.json", Size: int64(len(manifest))})
	fmt.Fprint(w, manifest)
	for _, h := range entries {
		err = errors.Join(err, w.WriteHeader(&h))
	}
	if err := errors.Join(err, w.Close(), encrypted.Close()); err != nil {
		t.Fatal(err)
	}
	return put(t, filepath.Join(t.TempDir(), "file"), b.Bytes())
}

func TestOnlyPlainFilesOfTheFolderAreAccepted(t *testing.T) {
	t.Parallel()
	const first = `{"format": 1, "kind": "backup", "node": "primary", "later": true}`
	f, err := Read(archive(t, first, tar.Header{Name: "files/", Typeflag: tar.TypeDir}, tar.Header{Name: "files/node.json"}), says(passphrase))
	if err != nil || f.Kind != KindBackup || f.NodeID != "primary" || len(f.Files) != 1 {
		t.Fatalf("a file of the first format: got %+v, %v", f, err)
	}
	var many []tar.Header
	for i := range maxEntries {
		many = append(many, tar.Header{Name: fmt.Sprint("files/", i)})
	}
	for _, c := range []struct{ path, want string }{
		{archive(t, `{"format": 2}`), "a newer version"},
		{archive(t, `[]`), "no valid manifest.json"},
		{archive(t, first, tar.Header{Name: "files/../x"}), "not a path in the node's folder"},
		{archive(t, first, tar.Header{Name: `files/..\x`}), "not a path in the node's folder"},
		{archive(t, first, tar.Header{Name: "files//x"}), "not a path in the node's folder"},
		{archive(t, first, tar.Header{Name: "files/C:x"}), "not a path in the node's folder"},
		{archive(t, first, tar.Header{Name: "/x"}), "not a path in the node's folder"},
		{archive(t, first, tar.Header{Name: "files/x", Typeflag: tar.TypeSymlink, Linkname: "y"}), "a link"},
		{archive(t, first, tar.Header{Name: "files/x"}, tar.Header{Name: "files/x"}), "a duplicate"},
		{archive(t, first, many...), "the limit is"},
	} {
		if _, err := Read(c.path, says(passphrase)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestCollectTakesWhatTheSettingsName(t *testing.T) {
	t.Parallel()
	dir, elsewhere := t.TempDir(), t.TempDir()
	for _, name := range []string{"token", "secret.key", "hooks/key", "absolute", "unnamed", "data/bootstrap", "log"} {
		put(t, filepath.Join(dir, name), []byte(name))
	}
	text := fmt.Appendf(nil, `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "env:SCOM", "CaFile": %q}],
		"Destinations": [{"Name": "a", "Type": "webhook", "Url": "https://a", "Headers": {"A": "file:hooks/key", "B": %q, "C": "file:gone"}}]}`,
		put(t, filepath.Join(elsewhere, "ca.pem"), []byte("ca")), "file:"+filepath.Join(dir, "absolute"))
	for _, c := range []struct {
		id             string
		files, outside []string
		lacks          int
	}{
		{
			"p", []string{"SCOMConnectorConfig.json", "absolute", "hooks/key", "node.json", "secret.key", "token"},
			[]string{"Destinations[0].Headers.B", "ScomServers[0].CaFile"}, 2,
		},
		{"w", []string{"node.json", "token"}, nil, 0},
	} {
		me := map[string]string{
			"p": `"NodeID": "p", "Role": "Primary", "ClusterAddress": "127.0.0.1:2"`,
			"s": `"NodeID": "s", "Role": "Secondary", "ClusterAddress": "127.0.0.1:3"`,
			"w": `"NodeID": "w", "Role": "Witness", "ClusterAddress": "127.0.0.1:4"`,
		}
		node := fmt.Appendf(nil, `{%s, "ListenAddress": "127.0.0.1:1", "DataDir": "data", "Log": {"File": "log"},
			"Auth": {"OperatorTokenFile": "token"}, "Members": [{%s}, {%s}, {%s}]}`, me[c.id], me["p"], me["s"], me["w"])
		f, lacks, err := Collect(Source{Dir: dir, Node: node, Settings: text})
		if err != nil {
			t.Fatal(err)
		}
		files, outside := slices.Sorted(maps.Keys(f.Files)), slices.Sorted(maps.Keys(f.OutsideFiles))
		if !slices.Equal(files, c.files) || !slices.Equal(outside, c.outside) || len(lacks) != c.lacks {
			t.Errorf("%s: got %q, %q and lacks %q, want %+v", c.id, files, outside, lacks, c)
		}
	}
}

func TestAFileThatTheServiceCannotReadIsLeftOut(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	token := put(t, filepath.Join(dir, "token"), []byte("only for root"))
	node := []byte(`{"NodeID": "a", "Role": "Primary", "ListenAddress": "127.0.0.1:18285", "ClusterAddress": "127.0.0.1:18286", "DataDir": "data",
		"Members": [{"NodeID": "a", "Role": "Primary", "ClusterAddress": "127.0.0.1:18286"}], "Auth": {"OperatorTokenFile": "token"}}`)
	for denial, included := range map[service.Denial]bool{{}: false, {FixedAtNextStart: true}: true, {Uncertain: true}: true} {
		f, lacks, err := Collect(Source{Dir: dir, Node: node, CheckAccess: func(path string) *service.Denial {
			if path != token {
				return nil
			}
			return &denial
		}})
		if err != nil {
			t.Fatal(err)
		}
		if _, has := f.Files["token"]; has != included || strings.Contains(strings.Join(lacks, ""), "cannot read") == included {
			t.Errorf("%+v: included: %v, lacks: %q", denial, has, lacks)
		}
	}
}
