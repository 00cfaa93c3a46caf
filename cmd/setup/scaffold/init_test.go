package scaffold

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	must(t, err)
	if got != string(want) {
		t.Errorf("%s differs (-update rewrites it); got\n%s", name, got)
	}
}

func three() Options {
	return Options{
		Primary: "scomc1.contoso.com", Secondary: "scomc2.contoso.com", Witness: "scom1.contoso.com",
		Scom: []string{"scom1.contoso.com", "scom2.contoso.com:8443"}, ScomUser: `CONTOSO\svc-scom`,
		Lam: []string{"https://moog1/events/scom_lam", "https://moog2/events/scom_lam"},
	}
}

// mustInit runs Init, and returns what it has printed.
func mustInit(t *testing.T, o Options, in io.Reader) string {
	t.Helper()
	var out strings.Builder
	must(t, Init(o, in, &out))
	return out.String()
}

const original = "../testdata/original.json"

// TestInitWritesTheGoldenFolders shows all of what init makes and prints, in the shapes there are.
func TestInitWritesTheGoldenFolders(t *testing.T) {
	pair := three()
	pair.Witness = ""
	etcd := pair
	etcd.Etcd = []string{"https://etcd1.contoso.com:2379", "https://etcd2.contoso.com:2379", "https://etcd3.contoso.com:2379"}
	one := Options{Primary: "10.0.0.7", Scom: []string{"scom"}, Lam: []string{"http://moog:8888/"}}
	trial := Options{Primary: "127.0.0.1", Secondary: "127.0.0.1", Witness: "127.0.0.1", Scom: []string{"s"}, Lam: []string{"https://l/"}}
	six := Options{Primary: "fe80::1", Scom: []string{"s"}, Lam: []string{"https://l/"}}
	imported := Options{Primary: "a", Import: original}
	more := Options{
		Primary: "a", Import: original, Scom: []string{"Contoso-SCOM01", "scom2"}, Lam: []string{"https://moog.example.com/events/scom_lam_contoso", "https://new/"},
		Answers: map[string]string{"ScomServers[0].Password": "env:SCOM"},
	}
	made := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for name, o := range map[string]Options{"three": three(), "pair": pair, "etcd": etcd, "one": one, "trial": trial, "ipv6": six, "imported": imported, "imported-and-more": more} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "made")
			o.Out, o.Now, o.GOOS = dir, made, "linux"
			out := mustInit(t, o, nil)
			golden(t, filepath.Join(name, "output.txt"), withOUT(out, dir))
			golden(t, filepath.Join(name, "files.txt"), listing(t, dir))
			golden(t, filepath.Join(name, "node.json"), read(t, dir, "primary", "node.json"))
			golden(t, filepath.Join(name, settings.ClusterFileName), read(t, dir, "primary", settings.ClusterFileName))
			loads(t, dir)
			private(t, dir)
		})
	}
}

// withOUT puts OUT for dir, and drops the quotes that only dir's own name calls for, as a short name of Windows does: RUNNER~1.
func withOUT(text, dir string) string {
	slashed := filepath.ToSlash(dir)
	text = strings.NewReplacer(dir, "OUT", slashed, "OUT").Replace(text)
	if service.Quote("linux", slashed) == slashed {
		return text
	}
	return regexp.MustCompile(`'(OUT[^']*)'`).ReplaceAllString(text, "$1")
}

// Printed commands can be typed as they are, where the program was unpacked.
func TestTheCommandsAreThoseOfTheSystem(t *testing.T) {
	for system, want := range map[string]string{"linux": "    sudo ./scomconnector check\n", "windows": "    .\\scomconnector.exe check\n"} {
		o := three()
		o.Out, o.GOOS = filepath.Join(t.TempDir(), "made"), system
		out := mustInit(t, o, nil)
		if n := strings.Count(out, want); n != 3 {
			t.Errorf("%s: %d times %q, want one a node:\n%s", system, n, want, out)
		}
		if bare := regexp.MustCompile(`(?m)^ +(sudo )?scomconnector(\.exe)? .*`).FindString(out); bare != "" {
			t.Errorf("%s: %q is on no PATH", system, bare)
		}
		onThisSystem := strings.NewReplacer("on Linux: sudo", "", "sudo keytool", "").Replace(out) // Moogsoft runs on Linux
		if system == "windows" && strings.Contains(onThisSystem, "sudo") {
			t.Errorf("Windows has no sudo:\n%s", out)
		}
	}
}

// What is copied from a browser names the console, too, and an account is one however its domain is written.
func TestConsolesAndAccountsAsPeopleTypeThem(t *testing.T) {
	for typed, want := range map[string]string{
		"scom1": "scom1", "https://scom1.contoso.com/OperationsManager/#/dashboard": "scom1.contoso.com", "https://scom1:8443": "scom1:8443", "http://scom1/OperationsManager/": "http://scom1",
	} {
		if got := consoleHost(typed); got != want {
			t.Errorf("%s: got %s, want %s", typed, got, want)
		}
	}
	for typed, want := range map[string]account{`CONTOSO\svc`: {"CONTOSO", "svc"}, "CONTOSO/svc": {"CONTOSO", "svc"}, "svc@contoso.com": {"", "svc@contoso.com"}, "CONTOSOsvc": {"", "CONTOSOsvc"}} {
		p := plan{Options: Options{ScomUser: typed}}
		if got := p.ScomAccount(); got != want || p.LostDomain() != (typed == "CONTOSOsvc") {
			t.Errorf("%s: got %+v, lost: %v", typed, got, p.LostDomain())
		}
	}
}

// Paths are those of the system, and in quotes where its shell would take them apart.
func TestThePathsAreThoseOfTheSystem(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		system, out, want string
	}{
		{"linux", "a/b", "cert renew --ca a/b/ca --node-file a/b/witness/node.json\n"},
		{"windows", "c/d", `cert renew --ca c\d\ca --node-file c\d\witness\node.json` + "\n"},
		{"linux", "e f", `cert renew --ca 'e f/ca' --node-file 'e f/witness/node.json'` + "\n"},
		{"windows", "g h", `cert renew --ca 'g h\ca' --node-file 'g h\witness\node.json'` + "\n"},
		{"linux", "a b", `scp -r 'a b/primary' root@scomc1.contoso.com:/etc/scomconnector` + "\n"},
		{"windows", "i j", `robocopy /e 'i j\primary' \\scomc1.contoso.com\c$\ProgramData\scomconnector` + "\n"},
		{"windows", "same", `.\scomconnector.exe check --node same\witness\node.json` + "\n"},
	} {
		o := three()
		if c.out == "same" {
			o.Primary, o.Secondary, o.Witness = "127.0.0.1", "127.0.0.1", "127.0.0.1"
		}
		o.Out, o.GOOS = c.out, c.system
		out := mustInit(t, o, nil)
		if !strings.Contains(out, c.want) {
			t.Errorf("%s, %s: want %q in\n%s", c.system, c.out, c.want, out)
		}
	}
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(b)
}

func listing(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		rel, _ := filepath.Rel(dir, path)
		if d.IsDir() {
			rel += "/"
		}
		fmt.Fprintln(&b, filepath.ToSlash(rel))
		return nil
	})
	must(t, err)
	return b.String()
}

// private: the token, the keys, and everything in the data folder are the owner's alone.
func private(t *testing.T, dir string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		return // it has no such bits
	}
	secret := []string{"primary/operator-token", "primary/data"}
	if left, err := os.ReadDir(filepath.Join(dir, "primary", "data")); err != nil || len(left) > 0 {
		t.Errorf("the data folder has %v, %v; want nothing that could start a second cluster", left, err)
	}
	if _, err := os.Stat(filepath.Join(dir, "secondary")); err == nil {
		secret = append(secret, "primary/cluster.key", "secondary/cluster.key", "ca", "ca/cluster-ca.key")
	}
	for _, name := range secret {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

// loads is the round trip: what init wrote has no faults.
func loads(t *testing.T, dir string) {
	t.Helper()
	nodes, err := os.ReadDir(dir)
	must(t, err)
	var members []string
	for _, d := range nodes {
		if d.Name() == authorityDir {
			continue
		}
		folder := filepath.Join(dir, d.Name())
		n, faults := settings.LoadNode(filepath.Join(folder, "node.json"))
		if len(faults) > 0 || n.NodeID != d.Name() || n.DataDir != filepath.Join(folder, "data") {
			t.Errorf("%s: %+v\n%v", d.Name(), n, faults)
		}
		members = append(members, fmt.Sprint(n.Members))
		if d.Name() == "witness" {
			continue
		}
		c, faults := settings.ParseCluster(settings.ClusterFileName, []byte(read(t, folder, settings.ClusterFileName)), settings.Options{Dir: folder})
		if len(faults) > 0 || len(c.AllDestinations()) == 0 {
			t.Errorf("%s: %v", d.Name(), faults)
		}
	}
	if len(slices.Compact(members)) != 1 {
		t.Errorf("the nodes have different Members:\n%s", strings.Join(members, "\n"))
	}
}

func TestInitAsksOnATerminalForWhatIsMissing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "made")
	answers := strings.Join([]string{"", "scomc1", "scomc2", "", "scom1, scom2", `CONTOSO\svc`, "moogsoft", "moog", "https://moog/", dir, "", "n"}, "\n") + "\n"
	out := mustInit(t, Options{}, strings.NewReader(answers))
	c, _ := settings.ParseCluster(settings.ClusterFileName, []byte(read(t, dir, "primary", settings.ClusterFileName)), settings.Options{})
	if len(c.ScomServers) != 2 || c.ScomServers[1].Name != "scom2" || c.ScomServers[0].Domain != "CONTOSO" || c.ScomServers[0].UserId != "svc" {
		t.Errorf("the consoles became %+v", c.ScomServers)
	}
	if _, err := os.Stat(filepath.Join(dir, "secondary", "node.json")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "witness")); err == nil {
		t.Error("there is a witness that nobody asked for")
	}
	questions, _, _ := strings.Cut(out, "Made in")
	questions = strings.Replace(questions, strings.Join(settings.TypeNames()[1:], ", "), "{types}", 1)
	golden(t, "questions.txt", questions+"\n")
}

func TestInitAsksNothingWhenAllIsGiven(t *testing.T) {
	o := three()
	o.Out = filepath.Join(t.TempDir(), "made")
	out := mustInit(t, o, strings.NewReader(""))
	if !strings.HasPrefix(out, "Made in") {
		t.Errorf("it asked:\n%s", out)
	}
}

func TestInitRefusesWrongUse(t *testing.T) {
	for _, c := range []struct {
		change func(*Options)
		in     *strings.Reader
		want   string
	}{
		{func(o *Options) { *o = Options{} }, nil, "init needs --primary HOST, --scom HOST, --out DIR"},
		{func(o *Options) { o.Primary, o.Lam = "", nil }, nil, "init needs --primary HOST"},
		{func(o *Options) { o.Primary = "scomc1:8085" }, nil, `"scomc1:8085" is not a host name: give only the name or the IP address, without port`},
		{func(o *Options) { o.Secondary = `a", "x` }, nil, `"a\", \"x" is not a host name: give only the name or the IP address, without port`},
		{func(o *Options) { o.Etcd = []string{"https://etcd1:2379"} }, nil, "etcd replaces the witness: use only one of --etcd and --witness"},
		{func(o *Options) { o.Secondary = "" }, nil, "a witness only helps a Primary and a Secondary: add --secondary, or leave out --witness"},
		{func(o *Options) { o.Primary = "" }, strings.NewReader("\n\n\n\n"), "no answer to: Host name of the Primary"},
		{func(o *Options) { o.Primary = "" }, strings.NewReader(""), "the questions were not answered: use flags instead"},
	} {
		o := three()
		o.Out = filepath.Join(t.TempDir(), "made")
		c.change(&o)
		var err error
		if c.in == nil {
			err = Init(o, nil, new(bytes.Buffer))
		} else {
			err = Init(o, c.in, new(bytes.Buffer))
		}
		if err == nil || err.Error() != c.want || !errors.Is(err, ErrUsage) {
			t.Errorf("got %v, want %s", err, c.want)
		}
		if o.Out != "" {
			if _, err := os.Stat(o.Out); err == nil {
				t.Errorf("%s: something was written", c.want)
			}
		}
	}
}

func TestInitRefusesAddressesThatMakeNoSettings(t *testing.T) {
	for _, c := range []struct {
		change func(*Options)
		want   []string
	}{
		{func(o *Options) { o.Lam = []string{"moog/events"} }, []string{`--lam "moog/events"`, "MoogUrl", "https://"}},
		{func(o *Options) { o.Lam = []string{"ftp://moog/events"} }, []string{`--lam "ftp://moog/events"`, "MoogUrl"}},
		{func(o *Options) { o.Witness, o.Etcd = "", []string{"etcd1:2379"} }, []string{`--etcd "etcd1:2379"`, "Etcd.Endpoints", "https://etcd1"}},
		{func(o *Options) { o.Scom = []string{"https://scom1/Reports"} }, []string{`--scom "https://scom1/Reports"`, "HOST, HOST:PORT", "Url"}},
		{func(o *Options) { o.ScomUser = `'CONTOSO\svc-scom'` }, []string{`--scom-user 'CONTOSO\svc-scom'`, "cmd.exe", "leave them out"}},
		{func(o *Options) { o.Scom = []string{"scom1/OperationsManager"} }, []string{`--scom "scom1/`, "Url"}},
	} {
		o := three()
		o.Out = filepath.Join(t.TempDir(), "made")
		c.change(&o)
		err := Init(o, nil, new(bytes.Buffer))
		if !errors.Is(err, ErrUsage) {
			t.Errorf("got %v, want a wrong flag", err)
			continue
		}
		for _, want := range c.want {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("got %q, want %q in it", err, want)
			}
		}
	}
	o := three()
	o.Out, o.Scom = filepath.Join(t.TempDir(), "made"), []string{"scom1:99999"}
	if err := Init(o, nil, new(bytes.Buffer)); err == nil || !strings.Contains(err.Error(), `ScomServers[0].ScomAddressHost: "scom1:99999" is not a host`) {
		t.Errorf("got %v", err)
	}
	o = three()
	o.Out, o.Lam, o.Scom, o.Import = filepath.Join(t.TempDir(), "made"), nil, nil, filepath.Join(t.TempDir(), "absent.json")
	if err := Init(o, nil, new(bytes.Buffer)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestInitNeverOverwrites(t *testing.T) {
	o := three()
	o.Out = t.TempDir()
	mine := filepath.Join(o.Out, "witness")
	must(t, os.WriteFile(mine, []byte("mine"), 0o600))
	err := Init(o, nil, new(bytes.Buffer))
	if want := mine + " already exists, and init overwrites nothing"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if got := listing(t, o.Out); got != "witness\n" {
		t.Errorf("the folder holds\n%s", got)
	}
}

// TestInitTakesBackWhatItMade: a half made cluster is worse than none.
func TestInitTakesBackWhatItMade(t *testing.T) {
	o := three()
	o.Out = t.TempDir()
	folders := []folder{{"primary", 0o755, true, []outputFile{{"a", nil, 0o600}}}, {"secondary", 0o755, false, []outputFile{{"no/such/folder", nil, 0o600}}}}
	if err := writeFolders(o.Out, folders); err == nil {
		t.Fatal("a file in a folder that is not there was written")
	}
	if got := listing(t, o.Out); got != "" {
		t.Errorf("left behind:\n%s", got)
	}
}

func TestTokensDiffer(t *testing.T) {
	a := NewToken()
	b := NewToken()
	if bytes.Equal(a, b) || len(a) != 44 {
		t.Errorf("got %q and %q", a, b)
	}
}

func TestSettingsForWindowsHaveItsLineEnds(t *testing.T) {
	for _, imported := range []string{"", filepath.Join("..", "testdata", "original.json")} {
		o := three()
		o.Out, o.GOOS, o.Import, o.ScomUser = "made", "windows", imported, `CONTOSO\svc`
		d, err := NewDraft(o, "", nil, nil)
		must(t, err)
		for _, text := range []string{string(d.Settings), string(d.Nodes[0].Text)} {
			if got, want := strings.Count(text, "\r"), strings.Count(text, "\n"); got != want {
				t.Errorf("import %q: got %d CRs, want %d", imported, got, want)
			}
		}
	}
}

// must ends the test if a step that it depends on has failed.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
