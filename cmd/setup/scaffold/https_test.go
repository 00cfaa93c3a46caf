package scaffold

import (
	"bytes"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

func TestWithBothFlagsNoNodeIsExposed(t *testing.T) {
	one := three()
	one.Secondary, one.Witness = "", ""
	for last, o := range map[string]Options{"primary": one, "witness": three()} {
		o.HTTPS, o.ReadToken, o.Random, o.Out = true, true, nil, t.TempDir()
		var out bytes.Buffer
		if err := Init(o, nil, &out); err != nil {
			t.Fatal(err)
		}
		n, faults := settings.LoadNode(filepath.Join(o.Out, last, "node.json"))
		if len(faults)+len(n.Warnings)+len(n.ExposureWarnings()) > 0 || !n.ServesClusterCert() {
			t.Errorf("%s: %v %v %v, Tls %v", last, faults, n.Warnings, n.ExposureWarnings(), n.Tls)
		}
		if read(t, o.Out, last, "read-token") != read(t, o.Out, "primary", "read-token") ||
			read(t, o.Out, last, "cluster-ca.crt") != read(t, o.Out, "ca", "cluster-ca.crt") {
			t.Errorf("%s has another read token or CA", last)
		}
		for text, want := range map[string]bool{"keytool": true, "ca_file": true, "credentials_file": true, "warning": false} {
			if strings.Contains(out.String(), text) != want {
				t.Errorf("want %q to be printed: %v\n%s", text, want, &out)
			}
		}
	}
}

func TestOnlyAPersonIsAskedAboutProtection(t *testing.T) {
	for _, c := range []struct {
		typesPassword     bool
		imported, answers string
		https, readToken  bool
	}{
		{false, "", "", false, false},
		{true, "", "\n\n", true, true},
		{true, "", "what\nNo\ny\n", false, true},
		{true, "", "yes\nn\n", true, false},
		{true, "old.json", "\n\n", false, true},
	} {
		o := three()
		o.UserTypesPassword, o.Import = c.typesPassword, c.imported
		if err := promptForInstall(&o, "", strings.NewReader(c.answers), io.Discard); err != nil || o.HTTPS != c.https || o.ReadToken != c.readToken {
			t.Errorf("%+v: got %v and %v, %v", c, o.HTTPS, o.ReadToken, err)
		}
	}
}
