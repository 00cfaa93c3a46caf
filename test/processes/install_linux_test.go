package processes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"scomconnector/cluster/datadir"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/freeport"
	"scomconnector/test/logbuf"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// emptySite is simulators for init --install --dir. The console has a certificate that the system does not trust, as most have.
type emptySite struct {
	*rig.Testbed
	scom, scomCA, lam, port string
}

func newEmptySite(t *testing.T) *emptySite {
	return newEmptySiteWith(t, scomtest.Options{}, scomtest.ConsoleOptions{})
}

func newEmptySiteWith(t *testing.T, group scomtest.Options, console scomtest.ConsoleOptions) *emptySite {
	rig.ParallelLong(t)
	p := &rig.Testbed{T: t, Dir: t.TempDir(), Group: scomtest.New(group), Receiver: publishertest.New(publishertest.Options{})}
	p.Console = p.Group.Console(console)
	scom, ca := secure(t, p.Dir, "console.pem")
	lam := rig.Listen(t)
	p.Console.Serve(scom)
	p.Receiver.Serve(lam)
	t.Cleanup(p.Console.Close)
	t.Cleanup(p.Receiver.Close)
	t.Cleanup(p.Close)
	_, port, _ := net.SplitHostPort(freeport.Reserve(t))
	return &emptySite{p, scom.Addr().String(), ca, "http://" + lam.Addr().String() + "/events/scom", port}
}

// host gives each node a loopback address of its own, on which the port after the reserved one is free too.
func (s *emptySite) host(n int) string {
	return fmt.Sprintf("127.%d.%s.%s", 10+n, "1"+s.port[:2], "1"+s.port[len(s.port)-2:])
}

func (s *emptySite) command(args ...string) *exec.Cmd {
	bin, err := rig.Program()
	if err != nil {
		s.T.Fatal(err)
	}
	cmd := exec.CommandContext(s.T.Context(), bin, args...)
	cmd.Dir = s.Dir
	return cmd
}

// run returns the standard output of a command that ends with the code, and that says all of want.
func (s *emptySite) run(code int, input string, args []string, want ...string) []byte {
	s.T.Helper()
	var out, errs bytes.Buffer
	cmd := s.command(args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, &errs
	_ = cmd.Run() // the exit code is checked
	said := out.String() + errs.String()
	if cmd.ProcessState.ExitCode() != code || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(said, w) }) {
		s.T.Fatalf("%q: exit code %d, want %d and %q:\n%s", args, cmd.ProcessState.ExitCode(), code, want, said)
	}
	return out.Bytes()
}

func (s *emptySite) initArgs(dir string, more ...string) []string {
	return append([]string{"init", "--install", "--dir", dir, "--out", dir + "-setup", "--primary", s.host(0), "--port", s.port, "--json"}, more...)
}

func (s *emptySite) servers() []string {
	return []string{"--scom", s.scom, "--scom-user", scomtest.DefaultAccount.User, "--lam", s.lam}
}

func (s *emptySite) trustConsole(dir string) {
	s.EditFile(s.Path(dir, "SCOMConnectorConfig.json"), `"Priority"`, fmt.Sprintf(`"CaFile": %q, "Priority"`, s.scomCA))
}

// handouts are the files in the JSON of init --install, by their node or kind.
func (s *emptySite) handouts(out []byte) map[string]install.ExportedFile {
	var result struct{ Files []install.ExportedFile }
	if err := json.Unmarshal(out, &result); err != nil {
		s.T.Fatalf("%v:\n%s", err, out)
	}
	all := map[string]install.ExportedFile{}
	for _, h := range result.Files {
		all[cmp.Or(h.Node, h.Kind)] = h
	}
	return all
}

func (s *emptySite) open(h install.ExportedFile) *joinfile.File {
	f, err := joinfile.Read(h.Path, func() (string, error) { return h.Passphrase, nil })
	if err != nil {
		s.T.Fatal(err)
	}
	return f
}

func (s *emptySite) start(dir string, n int) *rig.Process {
	pr := &rig.Process{Testbed: s.Testbed, ID: dir, Dir: s.Path(dir), URL: "https://" + s.host(n) + ":" + s.port}
	s.Procs = append(s.Procs, pr)
	pr.Start()
	return pr
}

// tree is the text of each file below a folder.
func (s *emptySite) tree(dir string) map[string]string {
	all := map[string]string{}
	_ = filepath.WalkDir(s.Path(dir), func(path string, e fs.DirEntry, err error) error { // a missing folder has no files
		if err == nil && !e.IsDir() {
			all[path] = string(s.ReadFile(path))
		}
		return err
	})
	return all
}

func TestThreeNodesAreInstalledAfterTwoFailures(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newEmptySite(t)
	args := s.initArgs("a", append(s.servers(), "--secondary", s.host(1), "--witness", s.host(2))...)
	s.run(1, "", args, "password of the account that reads SCOM is missing")
	if files := s.tree("a"); len(files) > 0 {
		t.Fatalf("written without a password: %v", slices.Collect(maps.Keys(files)))
	}
	s.run(1, "wrong\n", args, "fail ", "CaFile", "run this command again")
	s.trustConsole("a")
	s.EditFile(s.Path("a", "node.json"), `"DataDir"`, `"RecordDays": 3, "DataDir"`)
	s.run(1, "", args, "Continuing", "authentication failed for")
	if files := s.tree("a-setup"); len(files) > 0 {
		t.Fatalf("handed out after a failure: %v", slices.Collect(maps.Keys(files)))
	}
	files := s.handouts(s.run(0, "\ufeffsimulated\r\n", args))
	secondary, witness := files["secondary"], files["witness"]

	caKey := string(s.open(files["ca"]).Files["cluster-ca.key"])
	if !strings.Contains(caKey, "PRIVATE KEY") {
		t.Fatal("the CA's file has no key")
	}
	s.run(0, secondary.Passphrase, []string{"join", secondary.Path, "--dir", "b"}, "https://"+s.host(1))
	s.WriteFile(s.Path("passphrase"), strings.ToUpper(witness.Passphrase)+"\r\n")
	s.run(0, "", []string{"join", witness.Path, "--dir", "w", "--passphrase-file", "passphrase"})
	for path, text := range s.tree(".") {
		if strings.Contains(text, caKey) || strings.Contains(text, "simulated") {
			t.Errorf("%s has the CA's key or SCOM's password", path)
		}
		if info, _ := os.Stat(path); info.Mode().Perm() != 0o600 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
	}
	held := s.open(witness)
	if n, _, err := held.Parse(s.Path("w")); err != nil || n.RecordDays != 3 {
		t.Errorf("the witness lacks the edit of the Primary's node.json (%v):\n%s", err, held.Files["node.json"])
	}
	want := []string{"callback-token", "cluster-ca.crt", "cluster.crt", "cluster.key", "node.json", "operator-token", "read-token"}
	if got := slices.Sorted(maps.Keys(held.Files)); !slices.Equal(got, want) || len(held.OutsideFiles) > 0 {
		t.Errorf("the witness's file has %q and %d more, want %q", got, len(held.OutsideFiles), want)
	}
	token := s.ReadFile(s.Path("a", "operator-token"))
	if bytes.Equal(held.Files["operator-token"], token) || !bytes.Equal(s.ReadFile(s.Path("b", "operator-token")), token) {
		t.Error("the Secondary must get the Primary's operator token, and the witness must not")
	}

	primary, standby := s.start("a", 0), s.start("b", 1)
	s.start("w", 2)
	rig.AwaitVoters(t, primary, 3)
	must(t, primary.Stop())
	id := s.Group.Raise(rig.NewAlert("delivered by the Secondary"))
	s.AwaitAllDelivered(time.Minute)
	s.closeAsTheMoobot(files[install.KindMoobot].Path, standby, id)
}

// Etcd has keys without a flag, which are added by hand between two runs.
func TestAPairIsInstalledOnAnEtcdAndGetsANewPassword_Slow(t *testing.T) {
	if !rig.RequiresReal() {
		t.Skip("needs an etcd: set SCOMCONNECTOR_REAL=1")
	}
	s := newEmptySite(t)
	endpoints := strings.Join(etcdrig.Installed.Start(t, 1).URLs(), ",")
	args := s.initArgs("a", append(s.servers(), "--secondary", s.host(1), "--etcd", endpoints)...)
	s.run(1, "simulated", args, "CaFile")
	s.trustConsole("a")
	s.EditFile(s.Path("a", "node.json"), `"Endpoints"`, `"Prefix": "/by-hand/", "Endpoints"`)
	secondary := s.handouts(s.run(0, "", args, "gets your edits"))["secondary"]
	primary := s.start("a", 0)
	s.Group.Raise(rig.NewAlert("before"))
	s.AwaitAllDelivered(time.Minute)
	s.run(0, secondary.Passphrase, []string{"join", secondary.Path, "--dir", "b"})
	standby := s.start("b", 1)
	rig.Await(t, "both are in one cluster", time.Minute, func() bool { now, err := standby.Status(); return err == nil && now.Leader == "primary" })
	s.Group.SetPassword(scomtest.DefaultAccount.User, "the next one")
	s.run(0, "the next one", []string{"secret", "set", "ScomServers[0].Password", "--yes", "--node", "b/node.json"}, "Version 2 is in use")
	must(t, primary.Stop())
	s.Group.Raise(rig.NewAlert("delivered by the Secondary"))
	s.AwaitAllDelivered(time.Minute)
}

// closeAsTheMoobot uses only what the moobot's file says.
func (s *emptySite) closeAsTheMoobot(path string, through *rig.Process, id string) {
	moobot := string(s.ReadFile(path))
	if want := fmt.Sprintf(`var CONNECTORS = ["https://%s:%s", %q];`, s.host(0), s.port, through.URL); !strings.Contains(moobot, want) {
		s.T.Fatalf("the moobot lacks %s", want)
	}
	token := regexp.MustCompile(`var TOKEN = "(.*)";`).FindStringSubmatch(moobot)[1]
	for token, accepted := range map[string]bool{"": false, token: true} {
		req, _ := http.NewRequest(http.MethodPost, through.URL+"/event_post/", strings.NewReader(`{"detail": "Closed", "id": "`+id+`"}`))
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := through.Client(time.Minute).Do(req)
		if err != nil {
			s.T.Fatal(err)
		}
		resp.Body.Close()
		if (resp.StatusCode != http.StatusUnauthorized) != accepted {
			s.T.Errorf("a close request with the token %q gets %s", token, resp.Status)
		}
	}
	rig.Await(s.T, "the alert is closed in SCOM", time.Minute, func() bool { a, _ := s.Group.Get(id); return a.ResolutionState == 255 })
}

func TestWhatIsRefusedChangesNothing_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newEmptySite(t)
	more := append(s.servers(), "--force", "--secondary", s.host(1), "--witness", s.host(2))
	ours, theirs := s.handouts(s.run(0, "simulated", s.initArgs("a", more...))), s.handouts(s.run(0, "simulated", s.initArgs("other", more...)))
	secondary := ours["secondary"]
	s.run(0, secondary.Passphrase, []string{"join", secondary.Path, "--dir", "b", "--force"})
	s.WriteFile(s.Path("cut.join"), string(s.ReadFile(secondary.Path)[:1000]))
	before := s.tree(".")
	for _, c := range []struct{ file, passphrase, dir, want string }{
		{secondary.Path, ours["witness"].Passphrase, "new", "wrong passphrase"},
		{secondary.Path, "", "new", "no passphrase"},
		{"cut.join", secondary.Passphrase, "new", "is damaged or incomplete"},
		{"console.pem", secondary.Passphrase, "new", "is not a file of scomconnector"},
		{ours["ca"].Path, ours["ca"].Passphrase, "new", "has the CA's key"},
		{secondary.Path, secondary.Passphrase, "a", "it is for secondary"},
		{theirs["secondary"].Path, theirs["secondary"].Passphrase, "b", "belongs to another cluster"},
	} {
		s.run(1, c.passphrase, []string{"join", c.file, "--dir", c.dir}, c.want)
	}
	s.run(1, "simulated", s.initArgs("a", more...), "already has a node")
	s.run(1, "simulated", s.initArgs("b", more...), "already has a node")
	s.run(1, "simulated", s.initArgs("new", append(more, "--out", "a-setup")...), "secondary.join is there already")
	s.run(1, "simulated\nsimulated", s.initArgs("new", more...), "2 lines instead of 1")
	s.run(1, "simulated", s.initArgs("new", append(s.servers(), "--primary", "192.0.2.1")...), "belongs on 192.0.2.1")
	s.run(2, "simulated", s.initArgs("new", "--scom", s.scom), "--scom-user")
	s.run(1, "", []string{"backup", "cut.join", "--node", "a/node.json"}, "is there already")
	s.run(1, "short", []string{"backup", "new", "--node", "a/node.json", "--passphrase-file", "-"}, "fewer than 12")
	if !maps.Equal(s.tree("."), before) {
		t.Error("a file has changed")
	}
}

// The node's account owns the folder in which root runs join.
func TestJoinFollowsNoLinkOutOfTheFolder(t *testing.T) {
	s := newEmptySite(t)
	file := s.handouts(s.run(0, "simulated", s.initArgs("a", append(s.servers(), "--force", "--secondary", s.host(1))...)))["secondary"]
	const private = "only for root"
	s.WriteFile(s.Path("private"), private)
	for link, code := range map[string]int{"operator-token": 1, "operator-token" + datadir.UnfinishedSuffix: 0} {
		dir := "with-" + link
		must(t, errors.Join(os.Mkdir(s.Path(dir), 0o700), os.Symlink(s.Path("private"), s.Path(dir, link))))
		s.run(code, file.Passphrase, []string{"join", file.Path, "--dir", dir, "--force"})
		if _, err := os.Lstat(s.Path(dir, link+".old")); err == nil || string(s.ReadFile(s.Path("private"))) != private {
			t.Errorf("the target of %s was copied or overwritten", link)
		}
	}
}

func TestASingleNodeIsRebuiltWithTheSettingsInUse(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newEmptySite(t)
	withoutLAM := s.initArgs("a", s.servers()[:4]...)
	s.run(1, "simulated", withoutLAM, "CaFile")
	s.trustConsole("a")
	s.run(1, "", s.initArgs("a", s.servers()...), "kept as SCOMConnectorConfig.json.old")
	s.trustConsole("a")
	s.run(0, "", []string{"init", "--install", "--dir", "a"}, "Continuing", "run --node "+s.Path("a", "node.json"))
	node := s.start("a", 0)
	s.Group.Raise(rig.NewAlert("before"))
	s.AwaitAllDelivered(time.Minute)

	// The settings in use get another LAM, with a token in a file outside the folder, and the node's file does not.
	second, ln := publishertest.New(publishertest.Options{Token: "of the LAM"}), rig.Listen(t)
	second.Serve(ln)
	t.Cleanup(second.Close)
	rig.WriteSecret(t, s.Path("elsewhere"), "token", "of the LAM")
	s.WriteFile(s.Path("new.json"), string(s.ReadFile(s.Path("a", "SCOMConnectorConfig.json"))))
	s.EditFile(s.Path("new.json"), s.lam, "http://"+ln.Addr().String()+"/events/scom",
		`"ScomServers": [`, fmt.Sprintf(`"AuthTokenRequired": true, "AuthTokenCode": %q, "ScomServers": [`, "file:"+s.Path("elsewhere", "token")))
	s.run(0, "", []string{"config", "apply", "new.json", "--yes", "--node", "a/node.json"})
	var running struct{ Passphrase string }
	must(t, json.Unmarshal(s.run(0, "", []string{"backup", "running", "--json", "--node", "a/node.json"}), &running))
	must(t, node.Stop())
	const chosen = "Correct horse, größer"
	s.run(0, chosen, []string{"backup", "stopped", "--node", "a/node.json", "--passphrase-file", "-"})
	held := s.open(install.ExportedFile{Path: s.Path("running"), Passphrase: running.Passphrase})
	if !bytes.Equal(held.Files["SCOMConnectorConfig.json"], s.ReadFile(s.Path("new.json"))) {
		t.Errorf("the backup of the running node has other settings than those in use:\n%s", held.Files["SCOMConnectorConfig.json"])
	}
	s.run(1, running.Passphrase, []string{"join", "running", "--dir", "a"}, "already has a node")

	must(t, errors.Join(os.RemoveAll(s.Path("a")), os.RemoveAll(s.Path("elsewhere")), os.Remove(s.scomCA)))
	s.run(0, chosen, []string{"join", "stopped", "--dir", "fresh"}, "Restored "+s.scomCA)
	s.start("fresh", 0)
	s.Receiver = second
	s.Group.Raise(rig.NewAlert("after"))
	s.AwaitAllDelivered(time.Minute)
}

func TestAnImportListsMoogsoftAndWaitsForTheCutOver_Slow(t *testing.T) {
	s := newEmptySite(t)
	s.WriteFile(s.Path("old.json"), string(s.ReadFile(rig.SampleSettings)))
	s.EditFile(s.Path("old.json"), "CONTOSO-SCOM01", s.scom, `"Domain": ""`, `"Domain": "CONTOSO"`, "svc-alerts", "svc-moogsoft",
		"https://moog.example.com/events/scom_lam_contoso", s.lam, `C:\\moogsoft.crt`, "", `"IsSslEnabled": true`, `"IsSslEnabled": false`)
	args := s.initArgs("a", "--import", "old.json", "--secondary", s.host(1), "--name", "emea", "--answer", "ScomServers[0].CaFile="+s.scomCA)
	noConsole := freeport.Reserve(t)
	s.EditFile(s.Path("old.json"), s.scom, noConsole)
	s.run(1, "simulated", args, noConsole)
	s.run(1, "simulated", args, "Continuing")
	s.EditFile(s.Path("old.json"), noConsole, s.scom)
	files := s.handouts(s.run(0, "simulated", args)) // the example LAM's proxy password is not asked for
	if moobot := s.ReadFile(files[install.KindMoobot].Path); bytes.Contains(moobot, []byte(`var TOKEN = "";`)) {
		t.Error("the new moobot has no token")
	}
	if f := s.open(files["secondary"]); f.Name != "emea" || !bytes.Contains(f.Files["node.json"], []byte(`"NoTokenFrom": ["127.0.0.1"]`)) {
		t.Errorf("the join file is for the connector %q, with\n%s", f.Name, f.Files["node.json"])
	}
	s.run(0, files["secondary"].Passphrase, []string{"join", files["secondary"].Path, "--dir", "b"}, "stays stopped")
}

func TestTheInstallationWarnsOfANodeWhoseNameDoesNotResolve_Slow(t *testing.T) {
	s := newEmptySite(t)
	host := strings.Repeat("x", 64) + ".invalid" // too long for DNS, so no server is asked
	s.run(0, "simulated", s.initArgs("a", append(s.servers(), "--secondary", host, "--force")...), "warning    peer secondary name")
}

func TestTheInstallationAsksOnATerminalAndHidesThePassword_Slow(t *testing.T) {
	s := newEmptySite(t)
	keyboard, tty := newTerminal(t)
	var screen logbuf.Buffer
	go io.Copy(&screen, keyboard)
	cmd := s.command("init", "--install", "--dir", "a", "--port", s.port, "--force")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	must(t, cmd.Start())
	defer func() {
		if t.Failed() {
			t.Log(screen.String())
		}
	}()
	for _, turn := range [][2]string{
		{"of this machine", s.host(0)}, {"Secondary", ""}, {"web console", s.scom}, {"Account", scomtest.DefaultAccount.User},
		{"Where should alerts go?", "Moogsoft"}, {"LAM", s.lam},
	} {
		rig.Await(t, "it asks for: "+turn[0], time.Minute, func() bool { return strings.Contains(screen.String(), turn[0]) })
		fmt.Fprintln(keyboard, turn[1])
	}
	rig.Await(t, "the echo is off", time.Minute, func() bool {
		state, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)
		return err == nil && state.Lflag&unix.ECHO == 0
	})
	fmt.Fprintln(keyboard, "simulated")
	must(t, cmd.Wait())
	rig.Await(t, "it prints the page's address", time.Minute, func() bool { return strings.Contains(screen.String(), "https://"+s.host(0)+":"+s.port+"/") })
	for _, advice := range []string{"keytool", "ca_file", "credentials_file"} {
		if !strings.Contains(screen.String(), advice) {
			t.Errorf("it says nothing of %s", advice)
		}
	}
	if strings.Contains(screen.String(), "simulated") {
		t.Error("the password is shown")
	}
	s.trustConsole("a")
	s.run(0, "", []string{"doctor", "--node", "a/node.json"})
}

// newTerminal opens both ends of a pseudo-terminal.
func newTerminal(t *testing.T) (keyboard, tty *os.File) {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { keyboard.Close() })
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatal(err)
	}
	if tty, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tty.Close() })
	return keyboard, tty
}
