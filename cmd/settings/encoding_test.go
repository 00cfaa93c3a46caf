package settings

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"scomconnector/poller/kit/certfile"
)

// asUTF16 is what PowerShell 5.1 makes of a text with >, and other programs the other way round.
func asUTF16(t *testing.T, text string, order binary.ByteOrder) []byte {
	t.Helper()
	var out bytes.Buffer
	must(t, binary.Write(&out, order, append([]uint16{0xfeff}, utf16.Encode([]rune(text))...)))
	return out.Bytes()
}

// However the files are saved, and whatever blanks come along, they say the same.
func TestFilesAsPeopleSaveThemSayTheSame(t *testing.T) {
	const blank = "\u00a0"
	cluster := with(`"ConnectorDescription": "für 東京 😀", "Filter": "severity != 'Error'"`)
	ways := map[string]func(string) []byte{
		"UTF-16":                  func(s string) []byte { return asUTF16(t, strings.ReplaceAll(s, "\n", "\r\n"), binary.LittleEndian) },
		"UTF-16 big-endian":       func(s string) []byte { return asUTF16(t, s, binary.BigEndian) },
		"UTF-8 with a mark":       func(s string) []byte { return []byte("\xef\xbb\xbf" + s) },
		"no-break spaces between": func(s string) []byte { return []byte(strings.ReplaceAll(s, "\t", blank+" "+blank)) },
		"blanks in the values": func(s string) []byte {
			s = strings.NewReplacer(`: "`, `: "`+blank+` `, `",`, "\u200b\t"+blank+`",`, `"}`, ` "}`).Replace(s)
			return []byte(strings.ReplaceAll(s, "\t"+blank, blank))
		},
	}
	want := mustParse(t, cluster, Options{Dir: "/etc/sc"})
	wantNode, faults := ParseNode("f", []byte(goodNode), "/etc/sc")
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	for name, saved := range ways {
		got, faults := ParseCluster("f", saved(cluster), Options{Dir: "/etc/sc"})
		got.Text, got.secrets = want.Text, want.secrets
		if len(faults)+len(got.Warnings) > 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v %v\ngot  %+v\nwant %+v", name, faults, got.Warnings, got, want)
		}
		gotNode, faults := ParseNode("f", saved(goodNode), "/etc/sc")
		if len(faults) > 0 || !reflect.DeepEqual(gotNode, wantNode) {
			t.Errorf("%s: %v\ngot  %+v\nwant %+v", name, faults, gotNode, wantNode)
		}
	}
}

// The text that a node shares with others is UTF-8, so that programs of any release can read it.
func TestSharedTextIsUTF8(t *testing.T) {
	saved := asUTF16(t, goodCluster, binary.LittleEndian)
	if c, faults := ParseCluster("f", saved, Options{}); len(faults) > 0 || string(c.Text) != goodCluster {
		t.Errorf("got %v\n%q", faults, c.Text)
	}
	if got := Unmasked(saved, []byte("{}")); string(got) != goodCluster {
		t.Errorf("applied is %q", got)
	}
	if d, err := Diff([]byte(goodCluster), saved); err != nil || len(d.Changes) > 0 {
		t.Errorf("differs: %+v, %v", d, err)
	}
	if got := string(Masked(saved)); got != goodCluster+"\n" {
		t.Errorf("shown is %q", got)
	}
}

func TestADomainGivenTwiceIsOne(t *testing.T) {
	for _, c := range []struct{ domain, user, auth, want string }{
		{"CONTOSO", `CONTOSO\svc`, "network", `CONTOSO svc`},
		{"contoso.com", `CONTOSO\svc`, "windows", `contoso.com svc`},
		{"CONTOSO", `contoso.com\svc`, "network", `CONTOSO svc`},
		{`CONTOSO\svc`, "svc", "network", `CONTOSO svc`},
		{`CONTOSO\`, " svc ", "network", `CONTOSO svc`},
		{"CONTOSO.COM", "svc@contoso.com", "kerberos", `CONTOSO.COM svc`},
		{"", `CONTOSO\svc`, "network", ` CONTOSO\svc`}, // as it has always been sent
	} {
		text := strings.NewReplacer(`"CONTOSO"`, strings.ReplaceAll(`"`+c.domain+`"`, `\`, `\\`), `"reader"`, strings.ReplaceAll(`"`+c.user+`", "Auth": "`+c.auth+`"`, `\`, `\\`)).Replace(goodCluster)
		got, faults := ParseCluster("f", []byte(text), Options{})
		if len(faults)+len(got.Warnings) > 0 {
			t.Errorf("%+v: %v %v", c, faults, got.Warnings)
		} else if s := got.ScomServers[0]; s.Domain+" "+s.UserId != c.want {
			t.Errorf("%+v: got %s %s", c, s.Domain, s.UserId)
		}
	}
}

// A LAM that takes a password in its own code page has always got it so.
func TestALAMsPasswordMayBeAnyBytes(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "pw"), []byte("Gru\xdf\n"), 0o600))
	text := strings.Replace(goodCluster, `{"MoogUrl"`, `{"Username": "u", "Password": "file:pw", "MoogUrl"`, 1)
	c := mustParse(t, text, Options{Dir: dir})
	if got, err := c.MoogServers[0].Password.Resolve(); got != "Gru\xdf" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

// What is too large is refused at once, whatever it is.
func TestEveryInputHasALimit(t *testing.T) {
	dir := t.TempDir()
	huge := filepath.Join(dir, "huge")
	must(t, os.WriteFile(huge, nil, 0o600))
	if err := os.Truncate(huge, 1<<40); err != nil { // takes no room
		t.Fatal(err)
	}
	_, err := ReadToken(huge)
	_, keys := ReadSecretKey(huge)
	_, node := LoadNode(huge)
	text, _ := ReadFile(huge)
	_, cluster := ParseCluster(huge, text, Options{})
	_, pair := certfile.LoadKeyPair(huge, huge)
	for what, err := range map[string]error{
		"token": err, "secret.key": keys, "node.json": node.Err(), "the cluster's file": cluster.Err(), "certificate": pair,
	} {
		if err == nil || !strings.Contains(err.Error(), "more than") && !strings.Contains(err.Error(), "larger than") {
			t.Errorf("%s: got %v", what, err)
		}
	}
}

// What looks like a bracket or a blank in a text or a comment is part of it.
func TestOnlyWhatIsBetweenValuesIsTouched(t *testing.T) {
	for text, want := range map[string]string{
		"{\u00a0\"a\u00a0\": \"\\\"\u00a0\"}\n":        "{  \"a\u00a0\": \"\\\"\u00a0\"}\n",
		"/*/ \u00a0\" */\u00a0{} // \u00a0\"\n\u00a0":  "/*/ \u00a0\" */  {} // \u00a0\"\n  \n",
		"\xef\xbb\xbf{} /* " + strings.Repeat("[", 30): "   {} /* " + strings.Repeat("[", 30) + "\n",
		"\"" + strings.Repeat("[", 30):                 "\"" + strings.Repeat("[", 30) + "\n",
	} {
		if got, fault := normaliseSpaces([]byte(text)); fault != nil || string(got) != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
