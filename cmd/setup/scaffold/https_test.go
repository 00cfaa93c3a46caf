package scaffold

import (
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

func TestEveryNodeGetsHTTPSAndThreeTokens(t *testing.T) {
	one := three()
	one.Secondary, one.Witness = "", ""
	for last, o := range map[string]Options{"primary": one, "witness": three()} {
		o.Out = t.TempDir()
		out := mustInit(t, o, nil)
		n, faults := settings.LoadNode(filepath.Join(o.Out, last, "node.json"))
		if len(faults)+len(n.Warnings) > 0 || !n.ServesClusterCert() || n.Auth.NoTokenFrom != nil {
			t.Errorf("%s: %v %v, Auth %v, Tls %v", last, faults, n.Warnings, n.Auth, n.Tls)
		}
		tokens := map[string]bool{}
		for _, file := range []string{n.Auth.OperatorTokenFile, n.Auth.CallbackTokenFile, n.Auth.ReadTokenFile} {
			if token, err := settings.ReadToken(file); err == nil {
				tokens[token] = true
			}
		}
		if len(tokens) != 3 || read(t, o.Out, last, "callback-token") != read(t, o.Out, "primary", "callback-token") {
			t.Errorf("%s has %d different tokens, or another callback token than the Primary", last, len(tokens))
		}
		if read(t, o.Out, last, "read-token") != read(t, o.Out, "primary", "read-token") ||
			read(t, o.Out, last, "cluster-ca.crt") != read(t, o.Out, "ca", "cluster-ca.crt") {
			t.Errorf("%s has another read token or CA", last)
		}
		for text, want := range map[string]bool{"keytool": true, "ca_file": true, "credentials_file": true, "warning": false} {
			if strings.Contains(out, text) != want {
				t.Errorf("want %q to be printed: %v\n%s", text, want, out)
			}
		}
	}
}

func TestAnImportAdmitsTheOriginalMoobot(t *testing.T) {
	known := map[string][]string{"moog.example.com": {"192.0.2.21", "192.0.2.20"}}
	for name, c := range map[string]struct {
		hosts      map[string][]string
		flag, want []string
		isLeftToDo bool
	}{
		"the LAM's addresses": {hosts: known, want: []string{"192.0.2.20", "192.0.2.21"}},
		"the flag":            {hosts: known, flag: []string{"198.51.100.0/24"}, want: []string{"198.51.100.0/24"}},
		"an unknown name":     {isLeftToDo: true},
	} {
		o := Options{Primary: "c1", Secondary: "c2", Import: "../testdata/original.json", Out: "out", NoTokenFrom: c.flag}
		o.LookUp = func(host string) []string { return c.hosts[host] }
		draft, err := NewDraft(o, "", nil, io.Discard)
		must(t, err)
		for _, node := range draft.Nodes {
			n, _ := settings.ParseNode("", node.Text, "")
			if !slices.Equal(n.Auth.NoTokenFrom, c.want) || n.Auth.CallbackTokenFile == "" || n.Auth.ReadTokenFile == "" || !n.ServesClusterCert() {
				t.Errorf("%s: %s has %+v and %+v, want tokens, HTTPS and the list %q", name, node.ID, n.Auth, n.Tls, c.want)
			}
		}
		isToDo := func(note string) bool {
			return strings.HasPrefix(note, "to do:") && strings.Contains(note, "NoTokenFrom")
		}
		if slices.ContainsFunc(draft.Notes, isToDo) != c.isLeftToDo {
			t.Errorf("%s: got the notes %q", name, draft.Notes)
		}
	}
}
