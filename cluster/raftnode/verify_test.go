package raftnode

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cluster"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/test/testmain"
)

// soloConfig is a single node on real files.
func soloConfig(dir string) Config {
	return Config{
		NodeID: "primary", Role: cluster.Primary, DataDir: dir, Timing: "fast", Version: "test",
		Members: []cluster.Member{{NodeID: "primary", Role: cluster.Primary, ClusterAddress: "127.0.0.1:8086"}},
	}
}

func open(cfg Config) (*Node, error) {
	return Open(cfg, hclog.NewNullLogger(), prometheus.NewRegistry())
}

// startSolo runs a single node on the folder. The channels receive Run's result and each term.
func startSolo(t testing.TB, dir string) (*Node, chan error, chan cluster.Term) {
	t.Helper()
	n, err := open(soloConfig(dir))
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	done, leading := make(chan error, 1), make(chan cluster.Term, 1)
	go func() {
		done <- n.Run(t.Context(), func(ctx context.Context, term cluster.Term) error {
			leading <- term
			<-ctx.Done()
			return nil
		})
	}()
	return n, done, leading
}

// solo runs f while a single node leads on the folder.
func solo(t testing.TB, dir string, f func(n *Node, term cluster.Term)) {
	t.Helper()
	n, done, leading := startSolo(t, dir)
	select {
	case term := <-leading:
		f(n, term)
	case err := <-done:
		t.Fatalf("run: %v", err)
	case <-time.After(30 * time.Second):
		t.Fatal("no term within 30 s")
	}
	if err := n.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
	<-done
}

func commitN(t testing.TB, term cluster.Term, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		if res, err := term.Propose(t.Context(), entryOf(i)); err != nil || res.Err != nil {
			t.Fatalf("propose entry %d: %v, %v", i, err, res.Err)
		}
	}
}

func entryOf(i int) state.Op {
	v := alert.Version{ID: alert.ID{byte(i >> 8), byte(i)}, LastModified: alert.Millis(i + 1)}
	return state.Commit{Pipeline: "p", Sent: []ledger.Last{{Version: v, Delivery: ledger.Sent}}}
}

func count(n *Node) int {
	info, _ := n.View().State.Pipeline("p")
	return info.Remembered
}

// sample is a folder with a snapshot, entries before and after it, and nothing running.
func sample(t testing.TB) (dir string, entries int) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data")
	solo(t, dir, func(n *Node, term cluster.Term) {
		commitN(t, term, 0, 200)
		if err := n.raft.inst.Load().raft.Snapshot().Error(); err != nil {
			t.Fatalf("snapshot: %v", err)
		}
		commitN(t, term, 200, 230)
	})
	return dir, 230
}

func hashes(t testing.TB, dir string) map[string]string {
	t.Helper()
	got := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		got[filepath.ToSlash(strings.TrimPrefix(path, dir))] = fmt.Sprintf("%x", sha256.Sum256(data))
		return err
	})
	requireNoError(t, err)
	return got
}

func copyDir(t testing.TB, from string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), "copy")
	requireNoError(t, os.CopyFS(to, os.DirFS(from)))
	return to
}

// openDamaged opens the folder and reports the refusal; a refused start must change nothing.
func openDamaged(t testing.TB, dir string) error {
	t.Helper()
	before := hashes(t, dir)
	n, err := open(soloConfig(dir))
	if err == nil {
		n.Close()
		return nil
	}
	if after := hashes(t, dir); fmt.Sprint(before) != fmt.Sprint(after) {
		t.Errorf("the refused start changed the folder: %v became %v; refused for: %v", before, after, err)
	}
	if !strings.Contains(err.Error(), "nothing was changed; move the folder "+dir+" away") {
		t.Errorf("the refusal does not say what to do: %v", err)
	}
	return err
}

// wholeOrRefused: a damaged folder starts with everything, or not at all.
func wholeOrRefused(t testing.TB, dir string, want int, what string) (refused bool) {
	t.Helper()
	if openDamaged(t, dir) != nil {
		return true
	}
	solo(t, dir, func(n *Node, _ cluster.Term) {
		if got := count(n); got != want {
			t.Errorf("%s: started with %d of %d entries", what, got, want)
		}
	})
	return false
}

func TestDamagedFolderStartsWholeOrNotAtAll(t *testing.T) {
	dir, entries := sample(t)
	db := filepath.Join("raft", "raft.db")
	snaps, err := filepath.Glob(filepath.Join(dir, "raft", "snapshots", "*"))
	if err != nil || len(snaps) != 1 {
		t.Fatalf("snapshots: %v, %v", snaps, err)
	}
	snap := strings.TrimPrefix(snaps[0], dir)
	info, err := os.Stat(filepath.Join(dir, db))
	requireNoError(t, err)
	truncate := func(path string, size int64) func(string) error {
		return func(d string) error { return os.Truncate(filepath.Join(d, path), size) }
	}
	remove := func(path string) func(string) error {
		return func(d string) error { return os.RemoveAll(filepath.Join(d, path)) }
	}
	garbage := func(path string) func(string) error {
		return func(d string) error {
			return os.WriteFile(filepath.Join(d, path), []byte(strings.Repeat("garbage", 5000)), 0o600)
		}
	}
	cases := map[string]func(string) error{
		"raft.db empty":         truncate(db, 0),
		"raft.db one byte":      truncate(db, 1),
		"raft.db garbage":       garbage(db),
		"raft.db gone":          remove(db),
		"raft folder gone":      remove("raft"),
		"snapshots gone":        remove(filepath.Join("raft", "snapshots")),
		"snapshot gone":         remove(snap),
		"meta.json gone":        remove(filepath.Join(snap, "meta.json")),
		"meta.json garbage":     garbage(filepath.Join(snap, "meta.json")),
		"meta.json empty":       truncate(filepath.Join(snap, "meta.json"), 0),
		"state.bin gone":        remove(filepath.Join(snap, "state.bin")),
		"state.bin cut":         truncate(filepath.Join(snap, "state.bin"), 20),
		"state.bin garbage":     garbage(filepath.Join(snap, "state.bin")),
		"identity.json gone":    remove("identity.json"),
		"identity.json empty":   truncate("identity.json", 0),
		"identity.json cut":     truncate("identity.json", 30),
		"identity.json foreign": garbage("identity.json"),
	}
	for name, damage := range cases {
		t.Run(name, func(t *testing.T) {
			d := copyDir(t, dir)
			requireNoError(t, damage(d))
			if openDamaged(t, d) == nil {
				t.Error("the node started")
			}
		})
	}
	for size := int64(0); size < info.Size(); size += 4096 {
		d := copyDir(t, dir)
		requireNoError(t, os.Truncate(filepath.Join(d, db), size+size/4096%4096))
		wholeOrRefused(t, d, entries, fmt.Sprintf("raft.db cut at %d", size))
	}
}

func TestFlippedBitsStartWholeOrNotAtAll(t *testing.T) {
	testmain.SkipUnlessReal(t)
	dir, entries := sample(t)
	var files []string
	for name := range hashes(t, dir) {
		if name != "/lock" {
			files = append(files, name)
		}
	}
	slices.Sort(files) // the seed must pick the same files in every run
	const seed = 1
	rng := rand.New(rand.NewPCG(seed, seed))
	work := copyDir(t, dir)
	refused, started := 0, 0
	for i := range 600 {
		name := files[rng.IntN(len(files))]
		path := filepath.Join(work, name)
		whole, err := os.ReadFile(filepath.Join(dir, name))
		requireNoError(t, err)
		broken := append([]byte(nil), whole...)
		at := rng.IntN(len(broken))
		broken[at] ^= 1 << rng.IntN(8)
		requireNoError(t, os.WriteFile(path, broken, 0o600))
		if f, err := folder.Open(soloConfig(work).folderOptions(hclog.NewNullLogger())); err != nil {
			refused++
			openIsRefused(t, work, i)
		} else {
			started++
			// Starting takes a second, and what was verified must hold what was written.
			if got := held(t, f); got != entries {
				t.Errorf("seed %d, bit %d of byte %d of %s: %d of %d entries are left", seed, i, at, name, got, entries)
			}
		}
		requireNoError(t, os.WriteFile(path, whole, 0o600))
	}
	t.Logf("%d refused, %d unharmed", refused, started)
	if refused == 0 || started == 0 {
		t.Error("the bits did not fall on both kinds of bytes")
	}
}

// openIsRefused looks at every tenth refusal through the front door.
func openIsRefused(t *testing.T, dir string, i int) {
	t.Helper()
	if i%10 == 0 && openDamaged(t, dir) == nil {
		t.Error("a folder that was found damaged was opened")
	}
}

// held reads the folder, closes it, and counts what is there.
func held(t testing.TB, f *folder.Folder) int {
	t.Helper()
	requireNoError(t, f.OpenStore())
	c, err := f.Read()
	requireNoError(t, errors.Join(err, f.Close(time.Second)))
	info, _ := c.State.Pipeline("p")
	return info.Remembered
}

func TestRefusalsSayWhatToDo(t *testing.T) {
	t.Parallel()
	dir, _ := sample(t)
	t.Run("in use", func(t *testing.T) {
		solo(t, dir, func(*Node, cluster.Term) {
			_, err := open(soloConfig(dir))
			wantErr(t, err, "already running")
		})
	})
	t.Run("another node's folder", func(t *testing.T) {
		c := soloConfig(dir)
		c.NodeID, c.Members[0].NodeID = "other", "other"
		_, err := open(c)
		wantErr(t, err, `belongs to node "primary"`)
	})
	t.Run("one of several", func(t *testing.T) {
		d := copyDir(t, dir)
		requireNoError(t, os.Truncate(filepath.Join(d, "raft", "raft.db"), 5000))
		c := soloConfig(d)
		c.Timing = "lan"
		c.Members = append(c.Members, cluster.Member{NodeID: "secondary", Role: cluster.Secondary, ClusterAddress: "127.0.0.1:8087"})
		_, err := open(c)
		wantErr(t, err, filepath.Join(d, "raft", "raft.db"))
		wantErr(t, err, "move the folder "+d+" away and start: the node rejoins")
	})
	t.Run("not writable", func(t *testing.T) {
		if runtime.GOOS == "windows" {
			if os.Getenv("SCOMCONNECTOR_REAL") == "1" {
				t.Fatal("SCOMCONNECTOR_REAL=1, and who may write to a folder is not in its mode here")
			}
			t.Skip("needs a system where a folder's mode says who may write to it")
		}
		if os.Geteuid() == 0 {
			d := filepath.Join(t.TempDir(), "file")
			requireNoError(t, os.WriteFile(d, nil, 0o600))
			_, err := open(soloConfig(filepath.Join(d, "data")))
			wantErr(t, err, "use the data folder")
			return
		}
		d := t.TempDir()
		requireNoError(t, os.Chmod(d, 0o500))
		_, err := open(soloConfig(filepath.Join(d, "data")))
		wantErr(t, err, "cannot be written to")
	})
}

func wantErr(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got error %v, want one with %q", err, part)
	}
}

func TestFolderIsForItsOwnerAndCountsStarts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	for want := uint64(1); want <= 3; want++ {
		solo(t, dir, func(n *Node, _ cluster.Term) {
			if got := n.greeting().StartCount; got != want {
				t.Errorf("start number: got %d, want %d", got, want)
			}
		})
	}
	info, err := os.Stat(dir)
	if err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o700 { // it has no such bits
		t.Errorf("mode of the folder: got %v, %v, want 0700", info.Mode(), err)
	}
}

// requireNoError ends the test if a step that the rest depends on has failed.
func requireNoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
