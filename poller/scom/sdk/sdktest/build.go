package sdktest

import (
	"context"
	"crypto/sha256"
	_ "embed" // for the C# sources of the simulated SDK
	"encoding/hex"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"scomconnector/poller/scom/sdk/scomsdk"
	"scomconnector/test/testmain"
)

var (
	//go:embed core.cs
	coreSource []byte
	//go:embed runtime.cs
	runtimeSource []byte
	//go:embed om.cs
	operationsManagerSource []byte
)

// Installation is a compiled copy of the simulated SDK and of the real scomsdk.exe.
type Installation struct {
	Folder        string   // folder with the SDK's assemblies
	BridgeCommand []string // the command that starts scomsdk.exe
}

var buildCache struct {
	sync.Mutex
	Installation
	err error
}

// Build compiles the simulated SDK and scomsdk.exe, once for all tests with the same sources. On a
// machine without mono it skips the test, or fails it if SCOMCONNECTOR_REAL is set. A test with mono
// is a long test, so a plain "go test" skips it.
func Build(t testing.TB) Installation {
	t.Helper()
	testmain.SkipUnlessReal(t)
	buildCache.Lock()
	defer buildCache.Unlock()
	if buildCache.Folder == "" && buildCache.err == nil {
		buildCache.Installation, buildCache.err = build()
	}
	switch {
	case buildCache.err == nil:
	case (errors.Is(buildCache.err, errNoMono) || errors.Is(buildCache.err, scomsdk.ErrNoFramework)) && os.Getenv("SCOMCONNECTOR_REAL") == "":
		t.Skip(buildCache.err)
	default:
		t.Fatal(buildCache.err)
	}
	return buildCache.Installation
}

var errNoMono = errors.New("tests of SCOM's SDK need Linux with mono (Debian: apt-get install --no-install-recommends mono-devel)")

func build() (Installation, error) {
	mono, err := exec.LookPath("mono")
	mcs, err2 := exec.LookPath("mcs")
	if err != nil || err2 != nil || runtime.GOOS != "linux" {
		return Installation{}, errNoMono
	}
	hash := sha256.New()
	for _, text := range [][]byte{scomsdk.Source, coreSource, runtimeSource, operationsManagerSource, []byte(mcs)} {
		sum := sha256.Sum256(text)
		hash.Write(sum[:])
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = filepath.Join(os.TempDir(), "scomconnector-"+os.Getenv("USER"))
	}
	dir := filepath.Join(cache, "scomconnector-test", "sdk-"+hex.EncodeToString(hash.Sum(nil)[:8]))
	b := Installation{Folder: dir, BridgeCommand: []string{mono, filepath.Join(dir, "scomsdk.exe")}}
	if _, err := os.Stat(dir); err == nil {
		return b, nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return b, err
	}
	tempDir, err := os.MkdirTemp(filepath.Dir(dir), "new")
	if err != nil {
		return b, err
	}
	defer os.RemoveAll(tempDir)
	ctx, cancel := newBuildContext()
	defer cancel()
	if err := errors.Join(
		scomsdk.Compile(ctx, filepath.Join(tempDir, "scomsdk.exe"), scomsdk.Source),
		compileAssemblies(ctx, tempDir, strings.NewReplacer()),
	); err != nil {
		return b, err
	}
	if err := os.Rename(tempDir, dir); err != nil { // another test program may have been faster
		if _, missing := os.Stat(dir); missing != nil {
			return b, err
		}
	}
	return b, nil
}

// compileAssemblies applies edit to the sources of the simulated SDK, and compiles them into dir.
func compileAssemblies(ctx context.Context, dir string, edit *strings.Replacer) error {
	var references []string
	for _, part := range []struct {
		name   string
		source []byte
	}{{"Core", coreSource}, {"Runtime", runtimeSource}, {"OperationsManager", operationsManagerSource}} {
		file := filepath.Join(dir, "Microsoft.EnterpriseManagement."+part.name+".dll")
		if err := scomsdk.Compile(ctx, file, []byte(edit.Replace(string(part.source))), references...); err != nil {
			return err
		}
		references = append(references, file)
	}
	return nil
}

// BuildVariant is like Build, but simulates another version of the SDK. oldNew are pairs of old and
// new text to replace in the SDK's source.
func BuildVariant(t testing.TB, oldNew ...string) Installation {
	t.Helper()
	b := Build(t)
	b.Folder = t.TempDir()
	if err := compileAssemblies(t.Context(), b.Folder, strings.NewReplacer(oldNew...)); err != nil {
		t.Fatal(err)
	}
	return b
}
