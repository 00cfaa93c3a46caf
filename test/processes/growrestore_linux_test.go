package processes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/cmd/setup/install"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// says runs a command that must end with the code, and say all of want.
func (g *growing) says(code int, args []string, want ...string) {
	g.t.Helper()
	got, out := rig.RunProgram(g.t, nil, args...)
	for _, text := range want {
		if got != code || !strings.Contains(out, text) {
			g.t.Fatalf("%q: exit code %d, want %d and %q:\n%s", args, got, code, text, out)
		}
	}
}

// killAtOutput runs a command whose first output ends it with SIGPIPE, so that it cleans nothing up.
func (g *growing) killAtOutput(args []string) {
	g.t.Helper()
	program, err := rig.Program()
	g.must(err)
	r, w, err := os.Pipe()
	g.must(err)
	r.Close()
	defer w.Close()
	cmd := exec.Command(program, args...)
	cmd.Stdout = w
	if err := cmd.Run(); cmd.ProcessState.Exited() {
		g.t.Fatalf("got %v, want a signal", err)
	}
}

// The first members add is killed. Later the password changes, and the Secondary is restored from an earlier backup.
func TestOneCommandGrowsToThreeAndAnOldBackupMakesNoFailedLogon_Slow(t *testing.T) {
	rig.ParallelLong(t)
	g := newGrowing(t, rig.TestbedOptions{NodeSettings: rig.DefaultTiming, ClusterSettings: rig.FastSettings + `"Failback": "manual",`})
	first := g.Procs[0]
	grow := []string{"members", "add", "127.0.0.2", "--witness", "127.0.0.3", "--json", "--node", filepath.Join(first.Dir, "node.json"), "--out", g.Path("add")}
	g.killAtOutput(grow)
	g.must(os.Truncate(filepath.Join(first.Dir, "secret.key"), 0)) // as after a kill between creating and writing it
	said := g.RunCommand(grow...)
	if files, _ := os.ReadDir(g.Path("add")); len(files) != 3 || strings.Contains(said, "sudo") || !strings.Contains(said, "join witness.join --dir") {
		t.Fatalf("got %v, want the CA and two join files, with steps for nodes without a service:\n%s", files, said)
	}
	g.follow(said)
	for _, pr := range g.Procs {
		if got := g.load(pr).Members; len(got) != 3 {
			t.Errorf("%s has the members %v", pr.ID, got)
		}
	}

	backup := install.ExportedFile{Node: "secondary", Host: "127.0.0.2", Path: g.Path("secondary.backup")}
	g.WriteFile(backup.Path+".passphrase", g.last[backup.Host].Passphrase)
	g.RunCommand("backup", backup.Path, "--node", filepath.Join(g.byHost[backup.Host].Dir, "node.json"), "--passphrase-file", backup.Path+".passphrase")
	user := scomtest.DefaultAccount.User
	g.Group.SetPassword(user, "the new password")
	bin, err := rig.Program()
	g.must(err)
	set := exec.Command(bin, "secret", "set", "ScomServers[0].Password", "--yes", "--url", first.LocalURL())
	set.Stdin = strings.NewReader("the new password\n")
	if out, err := set.CombinedOutput(); err != nil {
		t.Fatalf("secret set: %v\n%s", err, out)
	}
	g.AwaitDeliveriesBy(first)
	refused := g.Group.BadLogons(user)
	g.lose(backup.Host)
	unchanged := func(after string) {
		if now := g.Group.BadLogons(user); now > refused {
			t.Errorf("%d logons have failed after %s", now-refused, after)
		}
	}
	old := g.last[backup.Host].Path
	g.says(0, []string{"join", old, "--passphrase-file", old + ".passphrase", "--dir", t.TempDir()}, "No logon was tested")
	unchanged("the old join file")
	g.join(backup)
	second := g.byHost[backup.Host]
	g.AwaitFollower(second, first)
	unchanged("the restore")
	g.must(first.Stop())
	g.AwaitDeliveriesBy(second)
	unchanged("the failover")
	g.StopFlowAndVerify(rig.BatchSize)
	g.must(second.Stop())
	g.must(g.byHost["127.0.0.3"].Stop())
	g.says(0, []string{"join", old, "--passphrase-file", old + ".passphrase", "--dir", t.TempDir(), "--force"}, "No logon was tested")
	unchanged("a forced join while no node runs")
}

func TestCommandsExplainAnUnfinishedChangeOfTlsAndADamagedStore_Slow(t *testing.T) {
	rig.ParallelLong(t)
	g := newGrowing(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings})
	pr := g.Procs[0]
	node := filepath.Join(pr.Dir, "node.json")
	status, check := []string{"status", "--node", node}, []string{"check", "--node", node}
	g.RunCommand("cert", "ca", "--out", g.Path("ca"))
	g.RunCommand("cert", "issue", "--ca", g.Path("ca"), "--node", pr.ID, "--out", pr.Dir)
	plain := string(g.ReadFile(node))
	g.EditFile(node, `"DataDir"`, `"Tls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key"}, "DataDir"`)
	g.says(1, status, "still serves HTTP,", "restart the node", "--url "+pr.URL)
	g.says(1, check, "AdvertiseUrl: begins with http://", "Members[0].Url: begins with http://", "the 2 errors") // the store in use is not damaged

	g.must(pr.Stop())
	pr.Start()
	rig.Await(t, "it serves HTTPS", 0, func() bool { code, _ := rig.RunProgram(t, nil, "members", "--node", node); return code == 0 })
	g.WriteFile(node, plain)
	g.says(1, status, "still serves HTTPS,", "restart the node")

	g.must(pr.Stop())
	g.RunCommand(check...)
	data := filepath.Join(pr.Dir, "data")
	g.must(os.Truncate(filepath.Join(data, "raft", "raft.db"), 9000))
	g.says(1, check, "raft.db is damaged", "nothing was changed; move the folder "+data+" away")
	g.must(os.Rename(data, data+".damaged"))
	pr.Start()
	g.AwaitDeliveriesBy(pr)
}
