package raftnode

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/test/testmain"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(childEnv); dir != "" {
		child(dir)
	}
	os.Exit(testmain.Run(m))
}

const childEnv = "SCOMCONNECTOR_RAFTNODE_CHILD"

// child commits for ever and prints the number of each entry once it is committed.
func child(dir string) {
	n, err := open(soloConfig(dir))
	if err != nil {
		fmt.Println("error:", err)
		os.Exit(1)
	}
	err = n.Run(context.Background(), func(ctx context.Context, term cluster.Term) error {
		for i := count(n); ; i++ {
			if i%50 == 49 {
				n.raft.inst.Load().raft.Snapshot() // its future is left alone: a kill may fall into it
			}
			res, err := term.Propose(ctx, entryOf(i))
			if err != nil || res.Err != nil {
				return errors.Join(err, res.Err)
			}
			fmt.Println(i)
		}
	})
	fmt.Println("error:", err)
	os.Exit(1)
}

func TestKillLosesNothingThatWasCommitted(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	last := -1
	for round := range 8 {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
		cmd.Env = append(os.Environ(), childEnv+"="+dir)
		out, err := cmd.StdoutPipe()
		requireNoError(t, err)
		requireNoError(t, cmd.Start())
		lines := bufio.NewScanner(out)
		for seen := 0; lines.Scan(); seen++ {
			i, err := strconv.Atoi(lines.Text())
			if err != nil {
				t.Fatalf("round %d: %s", round, lines.Text())
			}
			if i < last {
				t.Fatalf("round %d goes on at %d, %d was committed", round, i, last)
			}
			last = i
			if seen == 20+37*round {
				cmd.Process.Kill()
			}
		}
		cmd.Wait()
	}
	solo(t, dir, func(n *Node, _ cluster.Term) {
		if got := count(n); got < last+1 {
			t.Errorf("%d entries are left, %d were committed", got, last+1)
		}
	})
}

func TestUnknownCommandStopsTheNodeBeforeItDiverges(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	n, done, leading := startSolo(t, dir)
	term := <-leading
	commitN(t, term, 0, 10)
	unknown, err := state.Encode(state.Command{Token: term.Token, Op: entryOf(11)})
	requireNoError(t, err)
	unknown[1] = 0xEE // the kind
	n.raft.inst.Load().raft.Apply(unknown, time.Second)
	for range 2 {
		if err := <-done; !errors.Is(err, folder.ErrNewerFormat) || !strings.Contains(err.Error(), "upgrade this node") {
			t.Errorf("Run: got %v, want ErrNewer", err)
		}
		if err := n.raft.inst.Load().raft.Snapshot().Error(); err == nil {
			t.Error("a snapshot was taken")
		}
		n.Close()
		n, done, _ = startSolo(t, dir) // it finds the same again
	}
	<-done
	n.Close()
}

func TestNodeOfMixedFoldersRefusesToServe(t *testing.T) {
	dir, other := filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")
	for _, d := range []string{dir, other} {
		solo(t, d, func(_ *Node, term cluster.Term) { commitN(t, term, 0, 3) })
	}
	if o, err := folder.Owner(other); err != nil || o.NodeID != soloConfig(other).NodeID || o.ClusterID == "" {
		t.Errorf("whose folder it is: got %+v, %v", o, err)
	}
	data, err := os.ReadFile(filepath.Join(other, "identity.json"))
	requireNoError(t, err)
	requireNoError(t, os.WriteFile(filepath.Join(dir, "identity.json"), data, 0o600))
	n, done, _ := startSolo(t, dir)
	defer n.Close()
	wantErr(t, <-done, "two folders were mixed")
}

func TestStoreIsMeasuredFromTheStart(t *testing.T) {
	reg := prometheus.NewRegistry()
	n, err := Open(soloConfig(filepath.Join(t.TempDir(), "data")), hclog.NewNullLogger(), reg)
	requireNoError(t, err)
	defer n.Close()
	if got, err := testutil.GatherAndCount(reg, "scomconnector_store_write_duration_seconds"); err != nil || got != 1 {
		t.Errorf("series: got %d, %v, want 1", got, err)
	}
}

func TestLogGrowthIsBoundedBySnapshots(t *testing.T) {
	testmain.SkipUnlessReal(t)
	dir := filepath.Join(t.TempDir(), "data")
	solo(t, dir, func(n *Node, term cluster.Term) {
		text := make([]byte, 60<<10)
		for i := range 300 { // 18 MB of log
			res, err := term.Propose(t.Context(), state.SetConfig{ExpectedVersion: uint64(i), Text: text, At: time.Now()})
			if err != nil || res.Err != nil {
				t.Fatal(err, res.Err)
			}
		}
	})
	info, err := os.Stat(filepath.Join(dir, "raft", "raft.db"))
	if err != nil || info.Size() > 40<<20 {
		t.Errorf("size of the store: got %v, %v, want at most 40 MB", info.Size(), err)
	}
}

func TestEndedStartIsFinishedByTheNextOne(t *testing.T) {
	// What a kill leaves between the making of the store and that of the identity.
	dir := filepath.Join(t.TempDir(), "data")
	f, err := folder.Open(soloConfig(dir).folderOptions(hclog.NewNullLogger()))
	requireNoError(t, err)
	requireNoError(t, errors.Join(f.OpenStore(), f.Close(time.Second)))
	requireNoError(t, os.WriteFile(filepath.Join(dir, "raft", "raft.db.new"), []byte("half"), 0o600))
	solo(t, dir, func(_ *Node, term cluster.Term) { commitN(t, term, 0, 3) })
	// What it leaves while raft removes an old snapshot, or makes a new one.
	for _, name := range []string{"1-1-1", "9-9-9.tmp"} {
		requireNoError(t, os.MkdirAll(filepath.Join(dir, "raft", "snapshots", name), 0o700))
	}
	solo(t, dir, func(n *Node, _ cluster.Term) {
		if got := count(n); got != 3 {
			t.Errorf("entries: got %d, want 3", got)
		}
	})
}

func FuzzReadFrame(f *testing.F) {
	f.Add([]byte{0, 0, 0, 2, '{', '}'})
	f.Add([]byte{0xFF, 0xFF, 0xFF, 0xFF, 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		var g greeting
		if err := peer.ReadFrame(strings.NewReader(string(data)), &g); err == nil && len(data) < 4 {
			t.Error("a frame without a length was read")
		}
	})
}

// A kill or a power cut during a snapshot leaves up to some tens of megabytes each time.
func TestUnfinishedSnapshotsAndArchivesAreRemovedAtTheStart(t *testing.T) {
	dir, entries := sample(t)
	snapshot := filepath.Join(dir, "raft", "snapshots", "2-100-1766000000000.tmp")
	whole := filepath.Join(dir, "archive", "epoch-2-20260102T030405Z-primary.state")
	unfinished := filepath.Join(dir, "archive", "epoch-3-20260102T030405Z-primary.state.new")
	for _, path := range []string{filepath.Join(snapshot, "state.bin"), whole, unfinished} {
		requireNoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		requireNoError(t, os.WriteFile(path, make([]byte, 1<<10), 0o600))
	}
	solo(t, dir, func(n *Node, _ cluster.Term) {
		for path, wantKept := range map[string]bool{snapshot: false, whole: true, unfinished: false} {
			if _, err := os.Stat(path); (err == nil) != wantKept {
				t.Errorf("%s: got %v, want it kept: %v", path, err, wantKept)
			}
		}
		if got := count(n); got != entries {
			t.Errorf("%d of %d entries are left", got, entries)
		}
	})
}
