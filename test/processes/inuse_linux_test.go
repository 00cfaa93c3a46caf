package processes

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/deploy/service"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// desk is an operator on the machine of one node.
type desk struct {
	*rig.Process
	t          *testing.T
	node, file string
	env        []string
}

func deskAt(t *testing.T, pr *rig.Process) *desk {
	return &desk{pr, t, filepath.Join(pr.Dir, "node.json"), filepath.Join(pr.Dir, settings.ClusterFileName), []string{"TMPDIR=" + t.TempDir(), "VISUAL="}}
}

// types runs a command, which must exit with the code and print all the texts; a text that begins with ! must be absent.
func (d *desk) types(command string, code int, texts ...string) string {
	d.t.Helper()
	got, out := rig.RunProgram(d.t, d.env, append(strings.Fields(command), "--node", d.node)...)
	if got != code {
		d.t.Fatalf("%s: exit code %d, want %d\n%s", command, got, code, out)
	}
	for _, text := range texts {
		if absent, not := strings.CutPrefix(text, "!"); strings.Contains(out, absent) == not {
			d.t.Errorf("%s: want %q\n%s", command, text, out)
		}
	}
	return out
}

func (d *desk) withEditor(editor string) *desk {
	with := *d
	with.env = append([]string{"EDITOR=" + editor}, d.env...)
	return &with
}

// hangUp sends SIGHUP, and waits for one more of this text in the log.
func (d *desk) hangUp(logged string) {
	d.t.Helper()
	count := func() int { return bytes.Count(d.Testbed.ReadFile(filepath.Join(d.Dir, "log")), []byte(logged)) }
	before := count()
	must(d.t, d.Cmd.Process.Signal(syscall.SIGHUP))
	rig.Await(d.t, "the log says "+logged, time.Minute, func() bool { return count() > before })
}

// delivers waits until a new alert has reached the LAM with this text in its event.
func (d *desk) delivers(text string) {
	d.t.Helper()
	rig.Await(d.t, "an event with "+text, time.Minute, func() bool {
		for _, e := range d.Testbed.Receiver.Received() {
			if bytes.Contains(e.Body, []byte(text)) {
				return true
			}
		}
		d.Testbed.Group.Raise(rig.NewAlert("another"))
		return false
	})
}

func (d *desk) awaitVersion(version uint64) {
	d.t.Helper()
	rig.Await(d.t, d.ID+" has the settings", time.Minute, func() bool {
		s, err := d.Status()
		return err == nil && s.Config.Version == version && s.Leader != ""
	})
}

func (d *desk) restart() {
	d.t.Helper()
	must(d.t, d.Stop())
	d.Start()
}

// awaitReport waits until the status is degraded with this text. With "", it waits for OK.
func (d *desk) awaitReport(text string) {
	d.t.Helper()
	rig.Await(d.t, "the status of "+d.ID+" reports "+text, time.Minute, func() bool {
		s, err := d.Status()
		if text == "" {
			return err == nil && s.Verdict.Level == v1.OK && s.Leader != "" && s.Config.Version > 0
		}
		return err == nil && s.Verdict.Level == v1.Degraded && strings.Contains(s.Verdict.Text+s.Verdict.Do, text)
	})
}

const classOne = `"Mapping": {"class": "'class-one'"},`

func TestAnEditedFileIsAppliedByARestartOrAReload(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: classOne})
	d := deskAt(t, p.Procs[0])
	good := string(p.ReadFile(d.file))
	dead := regexp.MustCompile(`http://[^/]*/events`).ReplaceAllString(good, "http://"+freeport.Reserve(t)+"/events")
	p.WriteFile(d.file, dead)
	d.Start()
	rig.Await(t, "the node answers", time.Minute, func() bool { _, err := d.Status(); return err == nil })
	d.hangUp("reload ") // perhaps before it has settings
	d.awaitVersion(1)
	d.types("config reload", 0, "equals version 1")
	must(t, d.Stop())

	p.WriteFile(d.file, good) // while the node is stopped
	d.types("check", 0, "tested: "+d.file+", which is NOT in use", "config reload")
	d.types("doctor", 1, "the settings in use (version 1), NOT the edited", "config reload")
	d.types("doctor --config "+d.file, 0, "which is NOT in use")
	d.types("config reload", 1)
	d.Start()
	d.awaitVersion(2)
	d.delivers("class-one")
	d.types("check", 0, "the settings in use (version 2), which equal", "!warning: "+d.file+": it was edited")
	if !bytes.Contains(p.ReadFile(filepath.Join(d.Dir, "log")), []byte(`what="settings: version 2 in place of 1`)) {
		t.Error("the reload is not in the audit log")
	}
	p.WriteFile(p.Path("dead.json"), dead)
	d.types("doctor --config "+p.Path("dead.json"), 1, "dead.json, which is NOT in use")

	p.EditFile(d.file, classOne, `"Mapping": {`)
	d.hangUp("reload failed")
	d.types("config reload", 1, settings.ClusterFileName+":")
	d.types("check", 1, "error: "+d.file)
	d.Kill()
	d.Start() // the file's errors do not prevent the start
	p.Group.Raise(rig.NewAlert("after the restart"))
	p.AwaitAllDelivered(time.Minute)
	d.awaitReport("refused at the start: " + d.file + ":")
	p.WriteFile(d.file, strings.Replace(good, classOne, `"Filter": "category == 'no such category'",`, 1))
	d.restart()
	d.awaitReport("refused at the start: with these settings a destination would no longer receive anything")
	d.hangUp("would no longer receive anything")
	d.types("config reload", 1, "would no longer receive anything", "config apply --force")

	p.WriteFile(d.file, "\ufeff"+strings.NewReplacer("class-one", "class-two", "\n", "\r\n").Replace(good))
	p.EditFile(d.node, `"DataDir"`, `"RecordDays": 3, "DataDir"`)
	d.types("config diff "+d.file, 0, `| class: "class-two"`)
	d.types("config reload", 0, "Version 3 is in use", "node.json was edited", "restart", "!| description:") // its output may go to a log
	d.delivers("class-two")

	p.WriteFile(d.file, good) // as when an old folder is deployed again
	d.restart()
	d.awaitReport("it resembles an earlier version")
	d.types("config reload", 0, "against version 3", "Version 4 is in use")
	d.awaitReport("")
}

func TestARestartSendsNoPasswordToAMistypedConsole_Slow(t *testing.T) {
	rig.ParallelLong(t)
	var requests atomic.Int32
	stranger := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.NotFound(w, r)
	}))
	t.Cleanup(stranger.Close)
	p := rig.NewTestbed(t, rig.TestbedOptions{})
	p.StartWithFlow()
	d := deskAt(t, p.Procs[0])
	console := regexp.MustCompile(`http://[^/]*/OperationsManager`).FindString(string(p.ReadFile(d.file)))
	p.EditFile(d.file, console, stranger.URL+"/OperationsManager")

	d.restart()
	rig.Await(t, "the start refuses the file", time.Minute, func() bool {
		return bytes.Contains(p.ReadFile(filepath.Join(d.Dir, "log")), []byte("reload failed"))
	})
	d.hangUp("reload failed")
	d.awaitReport("to a new host: " + stranger.URL)
	p.Group.Raise(rig.NewAlert("after the restart"))
	p.AwaitAllDelivered(time.Minute)
	if n := requests.Load(); n > 0 {
		t.Fatalf("the mistyped console got %d requests", n)
	}
	d.types("config apply --yes --force "+d.file, 0, "Version 2 is in use")
}

func TestAStartKeepsADestinationThatTheFileLacks_Slow(t *testing.T) {
	rig.ParallelLong(t)
	hook := `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://` + freeport.Reserve(t) + `/", "Filter": "false"}],`
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: hook})
	d := deskAt(t, p.Procs[0])
	d.Start()
	d.awaitVersion(1)
	d.types("check", 0, "(version 1), which equal")
	p.EditFile(d.file, hook, "")
	d.restart()
	d.awaitReport("it removes the destination hook")
	d.types("config reload", 0, "Version 2 is in use")
}

func TestAnEditWaitsForSCOMUnlessItRepairsTheConnection_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: classOne})
	p.StartWithFlow()
	d := deskAt(t, p.Procs[0])
	good := string(p.ReadFile(d.file))
	for edit, report := range map[string]string{
		`"Filter": "category == 'no such category'",`: "would no longer receive anything",
		`"Mapping": {"class": "'class-two'"},`:        "",
	} {
		p.Console.SetFaults(scomtest.Faults{Down: true})
		p.WriteFile(d.file, strings.Replace(good, classOne, edit, 1))
		d.restart()
		rig.Await(t, "the edit waits", time.Minute, func() bool {
			s, err := d.Status()
			return err == nil && strings.Contains(s.Verdict.Do+strings.Join(s.Warnings, "\n"), "the edit waits until")
		})
		p.Console.Heal()
		d.awaitReport(report)
	}
	d.awaitVersion(2)

	p.Group.SetPassword(scomtest.DefaultAccount.User, "another")
	p.WriteFile(d.file, strings.NewReplacer("class-one", "class-three", "plain:simulated", "plain:another").Replace(good))
	d.restart()
	d.awaitVersion(3)
}

func TestAnOlderFileIsHarmless_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{Nodes: 3, ClusterSettings: classOne})
	for _, pr := range p.Procs {
		p.EditFile(filepath.Join(pr.Dir, settings.ClusterFileName), "plain:simulated", "file:password")
		p.WriteFile(filepath.Join(pr.Dir, "password"), "simulated")
	}
	p.StartWithFlow()
	first, second, witness := deskAt(t, p.Procs[0]), deskAt(t, p.Procs[1]), deskAt(t, p.Procs[2])
	second.awaitVersion(1)
	witness.hangUp("reload done")
	must(t, os.Chmod(first.file, 0o640))
	first.withEditor("sed -i -e s/file:password/plain:simulated/ -e s/class-one/class-two/").types("config edit --yes", 0, "Version 2 is in use")
	first.delivers("class-two")
	if info, err := os.Stat(first.file); err != nil || info.Mode().Perm() != 0o640 || !bytes.Contains(p.ReadFile(first.file), []byte("plain:simulated")) {
		t.Errorf("the node's file is not in step, or has another mode: %v, %v", info, err)
	}
	p.EditFile(first.file, "class-two", "class-three")
	first.types("config reload", 0, "Version 3 is in use")

	second.awaitVersion(3)
	second.awaitReport("") // the leader's last report may be from between the edit and the reload
	must(t, os.Remove(filepath.Join(second.Dir, "password")))
	second.types("check", 0, "which is an older version", "!edited")
	second.types("doctor", 0, "the settings in use (version 3)", "!edited")
	second.Kill()
	second.types("check", 0, "the settings in use (version 3)", "!edited")
	second.Start()
	second.awaitVersion(3)
	if s, err := second.Status(); err != nil || strings.Contains(strings.Join(s.Warnings, "\n"), "settings file") {
		t.Errorf("warnings: %q, %v", s.Warnings, err)
	}

	p.EditFile(second.file, "class-one", "class-four")
	second.restart()
	first.awaitReport("The settings file of " + second.ID + " was edited")
	second.types("check", 1, "a reload would refuse it", "config edit")
	second.types("doctor", 0, "was edited and is not in use")
	second.types("config reload", 1, "is not based on version 3", "config edit")
	must(t, os.Chmod(second.file, 0o644))
	second.types("config show --out "+second.file, 0, "The edit that was not in use is saved in")
	if bytes.Contains(p.ReadFile(second.file), []byte("plain:simulated")) {
		t.Error("a password was written to a file that every account can read")
	}
	second.types("check", 0, "(version 3), which equal", "!other accounts")
	p.EditFile(second.file, "class-three", "class-four")
	second.restart()
	second.delivers("class-four")
	first.awaitReport("")
}

func TestBothFilesAreEditedWhileTheClusterIsStopped_Slow(t *testing.T) {
	t.Parallel()
	for backend, secondClass := range map[string]string{"raft": "class-two", "etcd": "class-three"} {
		t.Run(backend, func(t *testing.T) {
			rig.ParallelLong(t)
			o := rig.TestbedOptions{Nodes: 2}
			if backend == "etcd" {
				o = rig.EtcdPair(etcdrig.Installed.Start(t, 1), 5)
			}
			o.ClusterSettings = classOne
			p := rig.NewTestbed(t, o)
			p.StartWithFlow()
			first, second := deskAt(t, p.Procs[0]), deskAt(t, p.Procs[1])
			for _, d := range []*desk{first, second} {
				d.types("check", 0, "(version 1), which equal")
			}
			first.Kill()
			second.Kill()
			p.EditFile(first.file, "class-one", "class-two")
			p.EditFile(second.file, "class-one", secondClass)
			second.Start()
			first.Start()
			first.awaitVersion(2)
			if secondClass == "class-two" {
				first.awaitReport("")
			} else {
				first.awaitReport("it does not start from the settings in use")
			}
			second.awaitVersion(2)
		})
	}
}

func TestASingleNodeReportsTheLossOfItsDataUntilThatIsConfirmed_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{})
	p.StartWithFlow()
	d := deskAt(t, p.Procs[0])
	data, marker := filepath.Join(d.Dir, "data"), filepath.Join(d.Dir, service.HasRunFileName)
	awaitMarker := func() {
		rig.Await(t, "the marker exists", time.Minute, func() bool { _, err := os.Stat(marker); return err == nil })
	}
	awaitMarker()
	if err := os.Remove(marker); err != nil { // as before an upgrade
		t.Fatal(err)
	}
	d.restart()
	awaitMarker()
	d.awaitReport("")

	d.Kill()
	must(t, os.RemoveAll(data))
	d.Start()
	d.awaitReport("its data was missing")
	d.restart()
	d.awaitReport("its data was missing")
	p.Group.Raise(rig.NewAlert("after the loss"))
	p.AwaitAllDelivered(time.Minute) // the command needs a running pipeline
	d.types("reconcile confirm --yes", 0, "The loss of data is confirmed")
	d.awaitReport("")
	d.restart()
	d.awaitReport("")
}

func TestASingleNodeOnEtcdReportsOnlyTheLossOfItsKeys_Slow(t *testing.T) {
	rig.ParallelLong(t)
	etcd := etcdrig.Installed.Start(t, 1)
	o := rig.EtcdPair(etcd, 5)
	o.Nodes = 1
	p := rig.NewTestbed(t, o)
	p.StartWithFlow()
	d := deskAt(t, p.Procs[0])
	d.awaitReport("")
	for _, report := range []string{"", "its data was missing"} {
		must(t, errors.Join(d.Stop(), os.RemoveAll(filepath.Join(d.Dir, "data"))))
		if report != "" {
			etcd.Members[0].Kill()
			etcd.Members[0].Wipe()
			etcd.Members[0].Start()
		}
		d.Start()
		d.awaitReport(report)
	}
}

// The service's account can make links in its folder, and a change of the settings is made by root.
func TestAChangeWritesNoFileOutsideOfTheNodesFolder_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: classOne})
	d, outside := deskAt(t, p.Procs[0]), p.Path("outside.json")
	must(t, errors.Join(os.Rename(d.file, outside), os.Symlink(outside, d.file)))
	before := p.ReadFile(outside)
	p.StartWithFlow()
	d.withEditor("sed -i s/class-one/class-two/").types("config edit --yes", 0, "Version 2 is in use", "keeps the older version")
	must(t, d.Stop())
	bin, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	d.StartCommand(exec.Command(bin, "run", "--node", d.node, "--config", outside))
	d.awaitVersion(2)
	d.withEditor("sed -i s/class-two/class-3/").types("config edit --yes", 0, "Version 3 is in use")
	if !bytes.Equal(p.ReadFile(outside), before) {
		t.Error("a file that nobody has named was overwritten")
	}
	d.types("config show --out "+outside, 0)
	d.types("check", 0, "(version 3), which equal")
}

func TestAnEditIsKeptUntilItIsApplied_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: classOne + `"MaxBatchEvents": 20,`})
	p.StartWithFlow()
	d := deskAt(t, p.Procs[0])
	kept := func(out string) string {
		t.Helper()
		found := regexp.MustCompile(`To resume it: scomconnector config edit (\S+)`).FindStringSubmatch(out)
		if found == nil {
			t.Fatalf("no edit is kept:\n%s", out)
		}
		return found[1]
	}
	d.withEditor("").types("config edit --yes", 1, "set EDITOR")
	d.withEditor("cat").types("config edit --yes", 0, "was not changed", "plain:(hidden)", "!simulated")
	d.withEditor("true").types("config edit "+d.file, 1, "config apply")
	file := kept(d.withEditor("sed -i -e s/class-one/class-two/ -e s/ConnectorName/ConnectorNam/").types("config edit --yes", 1, "ConnectorNam"))
	if info, err := os.Stat(filepath.Dir(file)); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the edit's folder: %v, %v", info, err)
	}
	d.withEditor("false").types("config edit --yes "+file, 1, `the editor "false" failed`)
	d.withEditor("sed -i s/ConnectorNam/ConnectorName/").types("config edit "+file, 1, "class-two", "--yes")

	const batch = `sed -i 's/Events": 20/Events": 21/'`
	d.withEditor(batch).types("config edit --yes", 0, "Version 2 is in use")
	d.withEditor("true").types("config edit --yes "+file, 1, "applied meanwhile", "MaxBatchEvents: 20 -> 21")
	d.withEditor(batch).types("config edit --yes "+file, 0, "Version 3 is in use")
	d.delivers("class-two")
	if _, err := os.Stat(filepath.Dir(file)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the applied edit is still there: %v", err)
	}

	p.EditFile(d.file, "class-two", "mine")
	d.types("config rollback --yes", 0, "was edited and is not in use")
	if !bytes.Contains(p.ReadFile(d.file), []byte("mine")) {
		t.Error("the edit in the node's file was overwritten")
	}
}

// A full disk leaves the copy of the settings stale.
func TestTheSettingsInUseAreKnownDespiteAStaleCopy_Slow(t *testing.T) {
	t.Parallel()
	for _, backend := range []string{"raft", "etcd"} {
		t.Run(backend, func(t *testing.T) {
			rig.ParallelLong(t)
			o := rig.TestbedOptions{}
			if backend == "etcd" {
				o = rig.EtcdPair(etcdrig.Installed.Start(t, 1), 5)
			}
			o.ClusterSettings = classOne
			p := rig.NewTestbed(t, o)
			d := deskAt(t, p.Procs[0])
			node, _ := settings.LoadNode(d.node)
			inUse := func(version uint64, class string) {
				t.Helper()
				a, err := preflight.ReadInUse(node)
				if err != nil || a.Version != version || !bytes.Contains(a.Text, []byte(class)) || !bytes.Contains(a.Text, []byte("plain:simulated")) {
					t.Errorf("version %d, %v; want version %d with %s and its secret", a.Version, err, version, class)
				}
			}
			if _, err := preflight.ReadInUse(node); !errors.Is(err, preflight.ErrNoneInUse) {
				t.Errorf("before the first start: %v", err)
			}
			p.StartWithFlow()
			d.awaitVersion(1)
			inUse(1, "class-one")
			copyPath := filepath.Join(node.DataDir, "settings.json")
			stale := string(p.ReadFile(copyPath))
			p.WriteFile(p.Path("new.json"), strings.Replace(string(p.ReadFile(d.file)), "class-one", "class-two", 1))
			d.types("config apply --yes --url "+d.URL+" "+p.Path("new.json"), 0)
			d.types("check", 0, "the settings in use (version 2)")
			d.Kill()
			p.WriteFile(copyPath, stale)
			inUse(2, "class-two")
			d.types("check", 0, "which is an older version")
			d.Start()
			d.awaitVersion(2)
			inUse(2, "class-two")
		})
	}
}
