package processes

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/test/rig"
)

// hashes of all files below dir, to see that a refused start changed nothing.
func hashes(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all[path] = fmt.Sprintf("%x", sha256.Sum256(b))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// A data file cut short is refused with words that say what to do, and nothing is overwritten.
func TestTruncatedDataIsRefusedUntouched(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{})
	node := p.Procs[0]
	node.Start()
	rig.Await(t, "the node leads", 30*time.Second, node.IsLeader)
	p.Group.Raise(rig.NewAlert("one"))
	p.AwaitAllDelivered(30 * time.Second)
	node.Kill()
	db := filepath.Join(node.Dir, "data", "raft", "raft.db")
	if err := os.Truncate(db, 3*4096); err != nil { // two meta pages, and a page of what was there
		t.Fatal(err)
	}
	before := hashes(t, filepath.Join(node.Dir, "data"))
	node.Start()
	code, log := awaitExit(node, 20*time.Second)
	if code != 1 || !strings.Contains(log, db) || !strings.Contains(log, "move") {
		t.Errorf("exit code %d, and the end of the log is\n%s\nwant 1, the file's name and what to do", code, lastLines(log, 5))
	}
	for path, sum := range hashes(t, filepath.Join(node.Dir, "data")) {
		if before[path] != sum {
			t.Errorf("the refused start has changed %s", path)
		}
	}
}

// On one of several members the message names the folder to move away; after that the node gets
// everything back from the others.
func TestDamagedMemberRejoinsFromTheOthers_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{Nodes: 3})
	for _, n := range p.Procs {
		n.Start()
	}
	rig.Await(t, "the Primary leads", 30*time.Second, p.Procs[0].IsLeader)
	p.Group.Raise(rig.NewAlert("one"))
	p.AwaitAllDelivered(30 * time.Second)
	rig.AwaitVoters(t, p.Procs[0], 3)
	second := p.Procs[1]
	second.Kill()
	data := filepath.Join(second.Dir, "data")
	must(t, os.Truncate(filepath.Join(data, "raft", "raft.db"), 5000))
	second.Start()
	code, log := awaitExit(second, 20*time.Second)
	if code != 1 || !strings.Contains(log, data) || !strings.Contains(log, "move") {
		t.Errorf("exit code %d, and the end of the log is\n%s\nwant 1 and the folder to move away", code, lastLines(log, 5))
	}
	must(t, os.Rename(data, data+".damaged"))
	second.Start()
	rig.AwaitVoters(t, p.Procs[0], 3)
	rig.Await(t, "the Secondary knows everything again", 20*time.Second, func() bool {
		s, err := second.Status()
		return err == nil && s.Totals.Processed == 1 && s.Config.Version == 1
	})
}

// A full disk: the running node ends with the reason, a start on it is refused, and once there is
// room everything goes on. Needs root for a small file system.
func TestFullDisk_Slow(t *testing.T) {
	rig.ParallelLong(t)
	rig.Require(t, os.Getuid() == 0, "root, to mount a small tmpfs")
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: `"LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5, "MinPollCycleTime": 0.5,`})
	node := p.Procs[0]
	data := filepath.Join(node.Dir, "data")
	must(t, os.Mkdir(data, 0o700))
	out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", data).CombinedOutput()
	rig.Require(t, err == nil, "permission to mount a tmpfs: "+strings.TrimSpace(string(out)))
	t.Cleanup(func() {
		node.Kill()
		exec.Command("umount", data).Run()
	})
	node.Start()
	rig.Await(t, "the node leads", 30*time.Second, node.IsLeader)
	p.Group.Raise(rig.NewAlert("before"))
	p.AwaitAllDelivered(30 * time.Second)

	ballast := filepath.Join(data, "ballast")
	fill(t, ballast)
	stop := rig.StartFlow(p.Group)
	code, log := awaitExit(node, 60*time.Second)
	stop()
	if code != 1 || !strings.Contains(log, "no space") {
		t.Errorf("exit code %d, and the end of the log is\n%s\nwant 1 and the reason", code, lastLines(log, 8))
	}
	alarms := func() (severities []int) {
		for _, e := range p.Receiver.Received() {
			if strings.Contains(e.ExternalID, "::stopped-") {
				severities = append(severities, e.Severity)
			}
		}
		return severities
	}
	if got := alarms(); !slices.Equal(got, []int{5}) {
		t.Errorf("before the node ended the LAM got %v, want one alarm", got)
	}
	node.Start()
	code, log = awaitExit(node, 20*time.Second)
	if code != 1 || !strings.Contains(log, "disk") && !strings.Contains(log, "space") {
		t.Errorf("start on a full disk: exit code %d, and the end of the log is\n%s\nwant 1 and the reason", code, lastLines(log, 5))
	}
	must(t, os.Remove(ballast))
	node.Start()
	p.AwaitAllDelivered(60 * time.Second)
	rig.Await(t, "the alarm is cleared", time.Minute, func() bool { return slices.Equal(alarms(), []int{5, 0}) })
}

// fill writes until the file system takes no more.
func fill(t testing.TB, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for block := 1 << 16; block > 0; {
		if _, err := f.Write(make([]byte, block)); err != nil {
			block /= 16
		}
	}
}

func lastLines(s string, n int) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// awaitExit waits for the process to end by itself and returns what it has printed.
func awaitExit(pr *rig.Process, limit time.Duration) (code int, log string) {
	t := pr.Testbed.T
	t.Helper()
	select {
	case <-pr.Done:
	case <-time.After(rig.WaitLimit(limit)):
		pr.Kill()
		t.Fatalf("%s was to end by itself within %v", pr.ID, limit)
	}
	pr.Cmd = nil
	b, _ := os.ReadFile(filepath.Join(pr.Dir, "log"))
	if ee, ok := errors.AsType[*exec.ExitError](pr.Err); ok {
		return ee.ExitCode(), string(b)
	}
	return 0, string(b)
}
