package members_test

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/setup/members"
	"scomconnector/cmd/setup/scaffold"
	"scomconnector/test/testmain"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// site is the folders of init, none of whose nodes has run.
type site struct {
	t   *testing.T
	dir string
}

func newSite(t *testing.T, o scaffold.Options) *site {
	t.Helper()
	s := &site{t, t.TempDir()}
	o.Scom, o.ScomUser, o.Lam, o.Out = []string{"scom.invalid"}, `CONTOSO\svc`, []string{"https://lam.invalid/events/scom"}, s.dir
	o.GOOS = "linux" // the tests edit lines that end with LF
	s.must(scaffold.Init(o, nil, io.Discard))
	s.write("primary/scom-password", "the password")
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) path(name string) string { return filepath.Join(s.dir, filepath.FromSlash(name)) }

func (s *site) write(name, text string) { s.must(os.WriteFile(s.path(name), []byte(text), 0o600)) }

func (s *site) read(name string) string {
	text, err := os.ReadFile(s.path(name))
	s.must(err)
	return string(text)
}

func (s *site) edit(name, from, to string) {
	s.t.Helper()
	if !strings.Contains(s.read(name), from) {
		s.t.Fatalf("%s has no %s", name, from)
	}
	s.write(name, strings.Replace(s.read(name), from, to, 1))
}

func (s *site) node(id string) *settings.Node {
	s.t.Helper()
	n, faults := settings.LoadNode(s.path(id + "/node.json"))
	s.must(faults.Err())
	return n
}

func (s *site) ca() (*pki.Authority, error) { return pki.ReadAuthority(s.path("ca")) }

func (s *site) settings() ([]byte, error) {
	return os.ReadFile(s.path("primary/" + settings.ClusterFileName))
}

// everything is each file and folder, with its text.
func (s *site) everything() map[string]string {
	all := map[string]string{}
	s.must(fs.WalkDir(os.DirFS(s.dir), ".", func(name string, d fs.DirEntry, err error) error {
		if all[name] = ""; err == nil && !d.IsDir() {
			all[name] = s.read(name)
		}
		return err
	}))
	return all
}

var printedFile = regexp.MustCompile(`(?m)^  ([a-z2-7-]{24})  (.*)$`)

// add runs on the Primary, and returns what is printed and the files, opened with the printed passphrases.
func (s *site) add(o members.Options) (string, map[string]*joinfile.File) {
	s.t.Helper()
	out, err := os.MkdirTemp(s.dir, "out")
	s.must(err)
	o.Out, o.ReadSettings = out, s.settings
	o.Commands.Program = cmp.Or(o.Commands.Program, "sudo scomconnector")
	var said strings.Builder
	s.must(members.Add(s.node("primary"), o, func(r members.Result) error { _, err := said.WriteString(r.String()); return err }))
	files := map[string]*joinfile.File{}
	for _, m := range printedFile.FindAllStringSubmatch(said.String(), -1) {
		files[filepath.Base(m[2])], err = joinfile.Read(m[2], func() (string, error) { return m[1], nil })
		s.must(err)
	}
	text := printedFile.ReplaceAllString(said.String(), "  PASSPHRASE  $2")
	return strings.NewReplacer(out, "OUT", s.dir, "DIR").Replace(text), files
}

func (s *site) nodeIn(f *joinfile.File) *settings.Node {
	s.t.Helper()
	n, _, err := f.Parse(s.path("new"))
	s.must(err)
	return n
}

func names(f *joinfile.File) string {
	return strings.Join(slices.Concat(slices.Sorted(maps.Keys(f.Files)), slices.Sorted(maps.Keys(f.OutsideFiles))), " ")
}

func TestOneNodeGrowsToThree(t *testing.T) {
	t.Parallel()
	s := newSite(t, scaffold.Options{NoHTTPS: true, Primary: "c1.invalid", Port: 18285})
	before := s.read("primary/node.json")
	_, files := s.add(members.Options{Host: "c2.invalid", Role: cluster.Secondary, Name: "emea"})
	line := "\t\t" + `{"NodeID": "secondary", "Role": "Secondary", "ClusterAddress": "c2.invalid:18286", "Url": "http://c2.invalid:18285"},` + "\n"
	tls := "\t" + `"ClusterTls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key", "CaFile": "cluster-ca.crt"},` + "\n"
	if want := strings.TrimSuffix(strings.Replace(before, "\t],\n", line+"\t],\n", 1), "}\n") + tls + "}\n"; s.read("primary/node.json") != want {
		t.Errorf("node.json is\n%s\nwant\n%s", s.read("primary/node.json"), want)
	}
	second := files["secondary.join"]
	const want = "SCOMConnectorConfig.json callback-token cluster-ca.crt cluster.crt cluster.key node.json operator-token read-token scom-password secret.key"
	if got := names(second); got != want {
		t.Errorf("the Secondary gets %s, want %s", got, want)
	}
	for _, shared := range []string{"SCOMConnectorConfig.json", "cluster-ca.crt", "operator-token", "scom-password", "secret.key"} {
		if string(second.Files[shared]) != s.read("primary/"+shared) {
			t.Errorf("the nodes differ in %s", shared)
		}
	}
	n := s.nodeIn(second)
	if n.NodeID != "secondary" || n.ListenAddress != "0.0.0.0:18285" || n.AdvertiseUrl != "http://c2.invalid:18285" ||
		n.Timing != "relaxed" || second.Name != "emea" {
		t.Errorf("the Secondary is %+v of the connector %q", n, second.Name)
	}
	caKey := string(files[joinfile.CAFileName].Files[pki.AuthorityKeyFile])
	for name, text := range s.everything() {
		if strings.Contains(text, caKey[len(caKey)-100:]) {
			t.Errorf("%s has the CA's key", name)
		}
	}

	// The Secondary has not joined yet, so its new file has to be complete.
	ca := func() (*pki.Authority, error) { return pki.ParseAuthority(files[joinfile.CAFileName].Files, "") }
	_, more := s.add(members.Options{Host: "w.invalid", Role: cluster.Witness, OpenCA: ca})
	if got, want := names(more["witness.join"]), "callback-token cluster-ca.crt cluster.crt cluster.key node.json operator-token read-token"; got != want {
		t.Errorf("the witness gets %s, want %s", got, want)
	}
	if got := names(more["secondary.join"]); got != names(second) || len(more) != 2 {
		t.Errorf("the Secondary gets %s, in one of %d files", got, len(more))
	}
	for name, f := range more {
		if got := s.nodeIn(f).Members; len(got) != 3 || !slices.Equal(got, s.node("primary").Members) {
			t.Errorf("%s has the members %v", name, got)
		}
	}
}

func TestGoldenSteps(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("the commands are those of Linux")
	}
	one := scaffold.Options{NoHTTPS: true, Primary: "c1.invalid", Port: 18285}
	pair := scaffold.Options{NoHTTPS: true, Primary: "c1.invalid", Secondary: "c2.invalid", Port: 18285}
	three, secure := pair, pair
	three.Witness, secure.NoHTTPS = "w.invalid", false
	running := map[string]string{"primary": "http://c1.invalid:18285", "secondary": "http://c2.invalid:18285", "witness": "http://w.invalid:18285"}
	byHand := members.CommandStyle{Program: "./scomconnector", NodeFlag: " --node a/node.json", NoService: true}
	var all strings.Builder
	for _, c := range []struct {
		name string
		init scaffold.Options
		add  members.Options
	}{
		{"a second node", one, members.Options{Host: "c2.invalid", Role: cluster.Secondary}},
		{"from one to three", one, members.Options{Host: "c2.invalid", Role: cluster.Secondary, Witness: "w.invalid"}},
		{"without a service", pair, members.Options{Host: "w.invalid", Role: cluster.Witness, Commands: byHand}},
		{"from localhost", scaffold.Options{NoHTTPS: true, Primary: "localhost", Port: 18285},
			members.Options{Host: "c2.invalid", Role: cluster.Secondary, LocalHost: "c1.invalid"}},
		{"with HTTPS", secure, members.Options{Host: "w.invalid", Role: cluster.Witness}},
		{"a witness, in a named connector", pair, members.Options{Host: "w.invalid", Role: cluster.Witness, Name: "emea"}},
		{"another machine", three, members.Options{Host: "c3.invalid", Role: cluster.Secondary, RunningURLs: running}},
		{"a lost disk", three, members.Options{Host: "C2.invalid", Role: cluster.Secondary, RunningURLs: running}},
	} {
		s := newSite(t, c.init)
		if c.init.Secondary != "" {
			c.add.OpenCA = s.ca
		}
		said, _ := s.add(c.add)
		all.WriteString("## " + c.name + "\n" + said + "\n")
		if c.init.Secondary != "" && c.add.RunningURLs != nil { // before any restart, the same steps are still to do
			if again, _ := s.add(c.add); again != said {
				t.Errorf("%s: the second run says\n%s", c.name, again)
			}
		}
	}
	const golden = "testdata/steps.txt"
	if *update {
		if err := errors.Join(os.MkdirAll("testdata", 0o755), os.WriteFile(golden, []byte(all.String()), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(golden); err != nil || string(want) != all.String() {
		t.Errorf("differs from %s (%v):\n%s", golden, err, &all)
	}
}

func TestARefusalOrAFailureChangesNothing(t *testing.T) {
	t.Parallel()
	one := scaffold.Options{NoHTTPS: true, Primary: "c1.invalid", Port: 18285}
	pair := scaffold.Options{NoHTTPS: true, Primary: "c1.invalid", Secondary: "c2.invalid", Port: 18285}
	etcd, local := pair, scaffold.Options{NoHTTPS: true, Primary: "localhost", Port: 18285}
	etcd.Etcd = []string{"https://etcd.invalid:2379"}
	second, witness := members.Options{Host: "c2.invalid", Role: cluster.Secondary}, members.Options{Host: "w.invalid", Role: cluster.Witness}
	foreign := witness
	foreign.OpenCA = func() (*pki.Authority, error) { return pki.NewAuthority(time.Now()) }
	for want, c := range map[string]struct {
		init    scaffold.Options
		add     members.Options
		prepare func(*site)
	}{
		"is not a host name":              {one, members.Options{Host: "c2:8085", Role: cluster.Secondary}, nil},
		"first add the Secondary":         {one, witness, nil},
		"cannot replace itself":           {one, members.Options{Host: "c2.invalid", Role: cluster.Primary}, nil},
		"only one of them is local":       {one, members.Options{Host: "127.0.0.1", Role: cluster.Secondary}, nil},
		"add --own-host":                  {local, second, nil},
		"is only for a single node":       {pair, members.Options{Host: "w.invalid", Role: cluster.Witness, LocalHost: "c0.invalid"}, nil},
		"the output is closed":            {one, second, nil},
		"one node at a time":              {pair, members.Options{Host: "c3.invalid", Role: cluster.Secondary, Witness: "w.invalid"}, nil},
		`"w:1" is not a host`:             {one, members.Options{Host: "c2.invalid", Role: cluster.Secondary, Witness: "w:1"}, nil},
		"needs no witness":                {etcd, witness, nil},
		members.ErrNoCA.Error():           {pair, witness, nil},
		"would refuse a certificate":      {pair, foreign, nil},
		"could mistake a slow node":       {one, second, func(s *site) { s.edit("primary/node.json", `"relaxed",`, `"fast",`) }},
		"cluster.key is there already":    {one, second, func(s *site) { s.write("primary/cluster.key", "somebody's") }},
		"cluster-ca.age is there already": {one, second, func(s *site) { s.must(os.Mkdir(s.path("out"), 0o700)); s.write("out/cluster-ca.age", "older") }},
	} {
		t.Run(want, func(t *testing.T) {
			s := newSite(t, c.init)
			if c.prepare != nil {
				c.prepare(s)
			}
			before := s.everything()
			c.add.Out, c.add.ReadSettings = s.path("out"), s.settings
			show := func(members.Result) error { return errors.New("the output is closed") }
			if err := members.Add(s.node("primary"), c.add, show); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v", err)
			}
			if after := s.everything(); !maps.Equal(after, before) {
				t.Errorf("the files have changed: %v", slices.Sorted(maps.Keys(after)))
			}
		})
	}
}

func TestTheNewNodeGetsWhatIsSharedAndNothingOfThisMachine(t *testing.T) {
	t.Parallel()
	s := newSite(t, scaffold.Options{NoHTTPS: true, Primary: "c1.invalid", Secondary: "c2.invalid", Etcd: []string{"https://etcd.invalid:2379"}, Port: 18285})
	s.edit("primary/node.json", `"Endpoints"`, `"Prefix": "/emea/", "User": "u", "Password": "file:etcd-password", "Endpoints"`)
	s.edit("primary/node.json", `"DataDir": "data",`,
		`"DataDir": "big-disk", "Log": {"Level": "DEBUG", "File": "own.log"}, "Tls": {"CertFile": "page.crt", "KeyFile": "page.key"},`)
	s.write("primary/etcd-password", "for etcd")
	s.write("primary/page.key", "only for c1")
	said, files := s.add(members.Options{Host: "::ffff:192.0.2.7", Role: cluster.Secondary, OpenCA: s.ca})
	f := files["secondary.join"]
	n := s.nodeIn(f)
	if n.Etcd.Prefix != "/emea/" || string(f.Files["etcd-password"]) != "for etcd" || n.Log.Level != "DEBUG" {
		t.Errorf("what is shared: %+v", n)
	}
	if filepath.Base(n.DataDir) != "data" || n.Log.File != "" || n.Tls.KeyFile != n.ClusterTls.KeyFile || strings.Contains(names(f), "page.") {
		t.Errorf("what is its own: %+v, with %s", n, names(f))
	}
	if n.AdvertiseUrl != "https://[::ffff:192.0.2.7]:18285" || !strings.Contains(said, "name yours in Tls") {
		t.Errorf("its address is %s, and the steps are\n%s", n.AdvertiseUrl, said)
	}
}

func TestANodeOnTheSameMachineTakesFreePorts(t *testing.T) {
	t.Parallel()
	s := newSite(t, scaffold.Options{NoHTTPS: true, Primary: "c1.invalid", Secondary: "c1.invalid", Port: 18285})
	_, files := s.add(members.Options{Host: "c1.invalid", Role: cluster.Witness, OpenCA: s.ca})
	if n := s.nodeIn(files["witness.join"]); n.ListenAddress != "0.0.0.0:18289" || n.ClusterAddress != "c1.invalid:18290" {
		t.Errorf("it listens on %s and %s", n.ListenAddress, n.ClusterAddress)
	}
}

func TestNodeFilesAsPeopleSaveThem_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	const start = `{"NodeID": "secondary", "Role": "primary", "ListenAddress": "0.0.0.0:18285", "ClusterAddress": "c1.invalid:18286", "DataDir": "data",`
	const member = `{"NodeID": "secondary", "Role": "Primary", "ClusterAddress": "c1.invalid:18286"}`
	lines := start + "\n  \"Members\": [\n    /* first */ " + member + " // in Zürich\n  ] // last\n}"
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(lines)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for name, text := range map[string]string{
		"lines": lines, "CRLF": strings.ReplaceAll(lines, "\n", "\r\n"), "BOM": "\ufeff" + lines, "UTF-16": string(wide),
		"one line": start + `"Members": [` + member + "/* in Zürich\n */]}",
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, scaffold.Options{NoHTTPS: true, Primary: "c1.invalid"})
			s.write("primary/node.json", text)
			s.add(members.Options{Host: "c2.invalid", Role: cluster.Secondary})
			now := s.read("primary/node.json")
			if got := s.node("primary").Members; len(got) != 2 || got[1].NodeID != "secondary2" || !strings.Contains(now, "in Zürich") {
				t.Errorf("got %v of\n%s", got, now)
			}
			if name != "one line" && strings.Index(now, "Zürich") > strings.Index(now, "secondary2") {
				t.Errorf("a comment has moved to another member:\n%s", now)
			}
		})
	}
}

func TestAnInstalledNodeTakesOnlyTheMembers(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	pair := scaffold.Options{NoHTTPS: true, Primary: "c1.invalid", Secondary: "c2.invalid", Port: 18285}
	s, stranger := newSite(t, pair), newSite(t, pair)
	s.edit("secondary/node.json", `"DataDir": "data",`, `"DataDir": "elsewhere", // by hand`)
	_, older := s.add(members.Options{Host: "c2.invalid", Role: cluster.Secondary, OpenCA: s.ca})
	_, foreign := stranger.add(members.Options{Host: "w.invalid", Role: cluster.Witness, OpenCA: stranger.ca})
	_, files := s.add(members.Options{Host: "w.invalid", Role: cluster.Witness, OpenCA: s.ca})
	_, moved := s.add(members.Options{Host: "c3.invalid", Role: cluster.Secondary, OpenCA: s.ca})
	before := s.everything()
	for name, f := range map[string]*joinfile.File{"cluster": foreign["secondary.join"], "node": files["witness.join"], "machine": moved["secondary.join"]} {
		if err := members.Update(s.node("secondary"), f); !errors.Is(err, install.ErrOtherNode) {
			t.Errorf("the file of another %s: got %v", name, err)
		}
	}
	for range 2 {
		s.must(members.Update(s.node("secondary"), files["secondary.join"]))
	}
	if err := members.Update(s.node("secondary"), older["secondary.join"]); err == nil || !strings.Contains(err.Error(), "lacks the member witness") {
		t.Errorf("an older file: got %v", err)
	}
	line := []byte("\t\t" + `{"NodeID": "witness", "Role": "Witness", "ClusterAddress": "w.invalid:18286", "Url": "http://w.invalid:18285"},` + "\n\t],\n")
	before["secondary/node.json"] = string(bytes.Replace([]byte(before["secondary/node.json"]), []byte("\t],\n"), line, 1))
	if !maps.Equal(s.everything(), before) {
		t.Errorf("more or less than one line has changed:\n%s", s.read("secondary/node.json"))
	}
}

func TestAWitnessGetsAnOperatorTokenOfItsOwn(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, auth := range map[string]string{
		"as init writes it":     `"operator-token",`,
		"outside of the folder": `"../token",`,
		"with a mute token":     `"operator-token", "MuteTokenFile": "read-token",`,
		"also the other tokens": `"operator-token", "ReadTokenFile": "operator-token", "CallbackTokenFile": "../token",`,
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, scaffold.Options{NoHTTPS: true, Primary: "c1.invalid", Secondary: "c2.invalid", Witness: "w.invalid"})
			token := s.read("primary/operator-token")
			if s.read("secondary/operator-token") != token || s.read("witness/operator-token") == token {
				t.Error("init must give the Primary's token to the Secondary, and not to the witness")
			}
			s.write("token", token)
			s.edit("primary/node.json", `"CallbackTokenFile"`, "//")
			s.edit("primary/node.json", `"ReadTokenFile"`, "//")
			s.edit("primary/node.json", `"operator-token",`, auth)
			_, files := s.add(members.Options{Host: "w.invalid", Role: cluster.Witness, OpenCA: s.ca, RunningURLs: members.URLs(s.node("primary").Members)})
			f := files["witness.join"]
			if got, want := names(f), "cluster-ca.crt cluster.crt cluster.key node.json operator-token"; got != want {
				t.Errorf("the witness gets %s, want %s", got, want)
			}
			if own := string(f.Files["operator-token"]); own == token || len(own) != len(token) {
				t.Error("the witness has no token of its own")
			}
		})
	}
}
