package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/poller/scom/sdk/scomsdk"
)

// Without a compiler for C# the release is built, and has the source to build the program from.
func TestWithoutACompilerThereIsTheSource(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	t.Setenv("SCOMCONNECTOR_REAL", "")
	t.Setenv("SOURCE_DATE_EPOCH", "1767323045")
	dist := t.TempDir()
	if err := release(t.Context(), options{version: "dev", out: dist, kinds: allKinds}); err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile(filepath.Join(dist, "SHA256SUMS"))
	if err != nil || !strings.HasSuffix(string(sums), "  scomsdk.cs\n") || strings.Contains(string(sums), ".exe") {
		t.Errorf("SHA256SUMS: %q, %v", sums, err)
	}
	if text, err := os.ReadFile(filepath.Join(dist, "scomsdk.cs")); err != nil || string(text) != string(scomsdk.Source) {
		t.Errorf("the source: %d bytes, %v", len(text), err)
	}
	if err := buildSDKBridgeOnly(t.Context(), dist); err == nil || !strings.Contains(err.Error(), "mono-devel") {
		t.Errorf("make scomsdk says %v", err)
	}
	t.Setenv("SCOMCONNECTOR_REAL", "1")
	if err := release(t.Context(), options{version: "dev", out: dist, kinds: allKinds}); err == nil {
		t.Error("where everything must be built, scomsdk.exe may be missing")
	}
}
