package main

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	links = regexp.MustCompile(`\]\(([^)#:]+)(#[^)]*)?\)`) // within the sources
	ours  = regexp.MustCompile(`^[a-z]+/`)
	named = regexp.MustCompile("`([a-zA-Z0-9_./-]+)`")
)

// An unpacked archive contains everything that its documents link to.
func TestWhatTheDocumentsLeadToIsInTheArchive(t *testing.T) {
	t.Chdir("../..")
	carried := map[string]bool{}
	for _, name := range documents {
		carried[name] = true
	}
	all, err := docsAndDeployFiles()
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range all {
		carried[e.name] = true
	}
	found := 0
	for name := range carried {
		if path.Ext(name) != ".md" {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range links.FindAllStringSubmatch(string(text), -1) {
			found++
			if target := path.Join(path.Dir(name), m[1]); !carried[target] && !carriesPartOf(carried, target) {
				t.Errorf("%s leads to %s, which is not in the archive", name, target)
			}
		}
		if name == "CONTRIBUTING.md" || path.Dir(name) == "docs/development" || name == "docs/testing.md" || name == "docs/performance.md" {
			continue // they speak of the sources
		}
		for _, m := range named.FindAllStringSubmatch(string(text), -1) {
			if info, err := os.Stat(m[1]); err == nil && !info.IsDir() && ours.MatchString(m[1]) && !carried[m[1]] {
				t.Errorf("%s names %s, which is not in the archive", name, m[1])
			}
		}
	}
	if found < 10 {
		t.Errorf("only %d links were found", found)
	}
}

// A version that operators run is only released with the data by
// which later versions test that they can read what it wrote.
func TestAReleaseKeepsWhatItWrites(t *testing.T) {
	t.Chdir("../..")
	t.Setenv("SOURCE_DATE_EPOCH", "1767323045")
	for _, free := range []string{"dev", "ci", "v9.9.9-3-gabcdef0"} {
		if err := release(t.Context(), options{version: free, out: t.TempDir()}); err != nil {
			t.Errorf("%s: %v", free, err)
		}
	}
	if err := checkSamples("v0.8.0"); err != nil {
		t.Errorf("a version whose data is kept: %v", err)
	}
	err := release(t.Context(), options{version: "v9.9.9", out: t.TempDir()})
	if err == nil {
		t.Fatal("v9.9.9 is released, and none of its data is kept")
	}
	if want := "make samples VERSION=v9.9.9"; !strings.Contains(err.Error(), want) {
		t.Errorf("got %v\nwant %s", err, want)
	}
	if err := writeSamples(t.Context(), "dev"); err == nil {
		t.Error("samples are taken of a version that is no release")
	}
	for _, f := range samples {
		pkg, _, _ := strings.Cut(f.dir, "/testdata")
		tests, err := filepath.Glob(path.Join(pkg, "*_test.go"))
		if err != nil || !slices.ContainsFunc(tests, func(file string) bool {
			text, err := os.ReadFile(file)
			return err == nil && strings.Contains(string(text), "func "+f.test+"(")
		}) {
			t.Errorf("there is no %s next to %s: %v", f.test, f.dir, err)
		}
	}
}

func carriesPartOf(carried map[string]bool, folder string) bool {
	for name := range carried {
		if strings.HasPrefix(name, folder+"/") {
			return true
		}
	}
	return false
}
