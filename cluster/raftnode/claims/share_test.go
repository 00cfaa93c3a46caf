package claims

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func claimBy(node string) Claim {
	return Claim{ClusterID: "c1", NodeID: node, Incarnation: "of-" + node, At: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
}

func TestClaimIsMadeOnceAndStays(t *testing.T) {
	dir := t.TempDir()
	a, b := NewShare(dir), NewShare(dir)
	if _, found, err := a.Owner(t.Context(), 2); found || err != nil {
		t.Fatalf("owner of a claim that nobody made: %v, %v", found, err)
	}
	owner, err := a.Claim(t.Context(), 2, claimBy("primary"))
	if err != nil || owner != claimBy("primary") {
		t.Fatalf("the first claim: got %+v, %v", owner, err)
	}
	for range 2 {
		if owner, err = b.Claim(t.Context(), 2, claimBy("secondary")); err != nil || owner != claimBy("primary") {
			t.Errorf("the second claim: got %+v, %v, want the first one's owner", owner, err)
		}
		if owner, err = a.Claim(t.Context(), 2, claimBy("primary")); err != nil || owner != claimBy("primary") {
			t.Errorf("the first one's claim again: got %+v, %v", owner, err)
		}
	}
	if owner, found, err := b.Owner(t.Context(), 2); !found || err != nil || owner != claimBy("primary") {
		t.Errorf("owner: got %+v, %v, %v", owner, found, err)
	}
	if owner, err = b.Claim(t.Context(), 3, claimBy("secondary")); err != nil || owner.NodeID != "secondary" {
		t.Errorf("the claim of another epoch: got %+v, %v", owner, err)
	}
}

// Two nodes of different versions read each other's claims.
func TestClaimsOfReleasedVersionsAreReadAndWrittenAsTheyWere(t *testing.T) {
	const written = `{"ClusterID":"c1","NodeID":"primary","Incarnation":"0123456789abcdef0123456789abcdef","ID":"fedcba9876543210fedcba9876543210","At":"2026-01-02T03:04:05.678Z"}`
	claim := Claim{
		ClusterID: "c1", NodeID: "primary", Incarnation: "0123456789abcdef0123456789abcdef", ID: "fedcba9876543210fedcba9876543210",
		At: time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.UTC),
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "claim-2"), []byte(written), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, found, err := NewShare(dir).Owner(t.Context(), 2); !found || err != nil || got != claim {
		t.Errorf("read: got %+v, %v, %v, want %+v", got, found, err, claim)
	}
	if _, err := NewShare(dir).Claim(t.Context(), 3, claim); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(dir, "claim-3")); err != nil || string(got) != written {
		t.Errorf("written: got %s, %v, want %s", got, err, written)
	}
}

func TestClaimRacedForHasOneOwner(t *testing.T) {
	dir := t.TempDir()
	for epoch := range uint64(50) {
		owners, nodes := make([]Claim, 4), sync.WaitGroup{}
		for i := range owners {
			nodes.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				var err error
				if owners[i], err = NewShare(dir).Claim(ctx, epoch, claimBy(fmt.Sprint("node", i))); err != nil {
					t.Errorf("node %d: %v", i, err)
				}
			})
		}
		nodes.Wait()
		for i := range owners {
			if owners[i] != owners[0] || owners[i].NodeID == "" {
				t.Fatalf("epoch %d: node %d was told %+v, node 0 %+v", epoch, i, owners[i], owners[0])
			}
		}
	}
}

// A file without its content is somebody's: free is only what is not there.
func TestHalfWrittenClaimIsUnknownAndNotFree(t *testing.T) {
	for name, content := range map[string]string{"empty": "", "half": `{"ClusterID":"c1","NodeID":"pri`, "zeros": strings.Repeat("\x00", 200), "nobody": "{}"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				if err := os.WriteFile(filepath.Join(dir, "claim-2"), []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if _, err := NewShare(dir).Claim(ctx, 2, claimBy("secondary")); err == nil || !strings.Contains(err.Error(), "is incomplete") {
					t.Errorf("claim: got %v", err)
				}
				ctx, cancel = context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if _, _, err := NewShare(dir).Owner(ctx, 2); err == nil {
					t.Error("owner: got no error")
				}
				<-time.After(time.Minute) // reads that were given up end by themselves
			})
		})
	}
}

func TestReaderWaitsForTheRestOfAClaim(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "claim-2")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(50*time.Millisecond, func() {
		if err := os.WriteFile(path, []byte(`{"ClusterID":"c1","NodeID":"primary"}`), 0o600); err != nil {
			t.Error(err)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if owner, err := NewShare(dir).Claim(ctx, 2, claimBy("secondary")); err != nil || owner.NodeID != "primary" {
		t.Errorf("claim: got %+v, %v, want the primary's", owner, err)
	}
}

func TestFolderOfAnotherClusterIsRefusedByName(t *testing.T) {
	dir := t.TempDir()
	if _, err := NewShare(dir).Claim(t.Context(), 2, Claim{ClusterID: "theirs", NodeID: "n9"}); err != nil {
		t.Fatal(err)
	}
	_, err := NewShare(dir).Claim(t.Context(), 2, claimBy("primary"))
	if err == nil || !strings.Contains(err.Error(), "theirs") || !strings.Contains(err.Error(), "ClaimDir of its own") {
		t.Errorf("claim: got %v, want the other cluster and what to do", err)
	}
}

// An access that hangs costs its caller no more than its deadline, those after it neither, and one goroutine in all.
func TestShareThatHangsIsWaitedForNoLongerThanAsked(t *testing.T) {
	f := NewShare(t.TempDir())
	release, entered := make(chan struct{}), make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-entered
		cancel()
	}()
	err := f.access(ctx, func() error {
		close(entered)
		<-release
		return nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("access to a share that hangs: got %v", err)
	}
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		_, err := f.Claim(ctx, 2, claimBy("primary"))
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "hangs") {
			t.Errorf("claim while an earlier access hangs: got %v", err)
		}
	}
	close(release)
	if owner, err := f.Claim(t.Context(), 2, claimBy("primary")); err != nil || owner.NodeID != "primary" {
		t.Errorf("claim once the share answers again: got %+v, %v", owner, err)
	}
}

func TestClaimWithoutItsFolderIsAnErrorAndMakesNone(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "not mounted")
	if _, err := NewShare(dir).Claim(t.Context(), 2, claimBy("primary")); err == nil {
		t.Error("claim: got no error")
	}
	if _, _, err := NewShare(dir).Owner(t.Context(), 2); err == nil || !strings.Contains(err.Error(), "mount the share") {
		t.Errorf("owner: got %v, want what to do", err)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the folder was made")
	}
}

func TestCheckOfAClaimDirSaysWhatIsWrongAndLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	if err := Check(t.Context(), dir); err != nil {
		t.Errorf("a good folder: %v", err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	if err := Check(t.Context(), filepath.Join(dir, "none")); err == nil || !strings.Contains(err.Error(), "is not there") {
		t.Errorf("no folder: got %v", err)
	}
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Check(t.Context(), file); err == nil || !strings.Contains(err.Error(), "not a folder") {
		t.Errorf("a file: got %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := awaitShare(ctx, dir, func() error { <-t.Context().Done(); return nil }); err == nil || !strings.Contains(err.Error(), "does not respond") {
		t.Errorf("a share that hangs: got %v", err)
	}
}

// The claims must not wait for a look at the share that hangs, nor the next look.
func TestALookAtTheShareThatHangsDelaysNothing(t *testing.T) {
	f := NewShare(t.TempDir())
	f.checkLock <- struct{}{} // as one that hangs
	if _, err := f.check(t.Context(), "", 0); err == nil || !strings.Contains(err.Error(), "hangs") {
		t.Errorf("look: got %v", err)
	}
	if owner, err := f.Claim(t.Context(), 2, claimBy("primary")); err != nil || owner.NodeID != "primary" {
		t.Errorf("claim: got %+v, %v", owner, err)
	}
	<-f.checkLock
	first, err := f.check(t.Context(), "", 0)
	if err != nil || first == "" {
		t.Fatalf("look: %q, %v", first, err)
	}
	if again, err := NewShare(f.dir).check(t.Context(), "", 0); err != nil || again != first {
		t.Errorf("the other node's look: %q, %v, want %q", again, err, first)
	}
}

// An operator looks for the account in the dialog of the share, which does not find "NT SERVICE\scomconnector".
func TestAWindowsServiceIsNamedAsTheFileServerKnowsIt(t *testing.T) {
	for _, c := range []struct {
		goos, dir, host string
		account, drive  string // part of what is said; empty: nothing
	}{
		{"windows", `\\fs1\claims`, "scomc1.contoso.com", `DOMAIN\SCOMC1$`, ""},
		{"windows", `\\fs1\claims`, "a-name-of-more-than-fifteen", `DOMAIN\A-NAME-OF-MORE-$`, ""},
		{"windows", `Z:\claims`, "scomc1", "", `if Z: is one, name the share itself, \\SERVER\SHARE`},
		{"linux", "/mnt/claims", "scomc1", "", ""},
		{"linux", `\\fs1\claims`, "scomc1", "", ""},
	} {
		for got, want := range map[string]string{accountHint(c.goos, c.dir, c.host): c.account, driveHint(c.goos, c.dir): c.drive} {
			if !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s, %s: got %q, want %q", c.goos, c.dir, got, want)
			}
		}
	}
}
