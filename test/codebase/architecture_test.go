package codebase

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"scomconnector/test/rig"
)

// declaredMethods returns each method of the module as TYPE.METHOD.
func declaredMethods(t *testing.T) map[string]bool {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^func \(\w+ \*?(\w+)\) (\w+)\(`)
	methods := map[string]bool{}
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.Name() == "vendor" {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(path, ".go") {
			return nil
		}
		source, err := os.ReadFile(path)
		for _, match := range declaration.FindAllStringSubmatch(string(source), -1) {
			methods[match[1]+"."+match[2]] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return methods
}

func TestTheArchitectureFollowsAnAlertThroughMethodsThatExist(t *testing.T) {
	page := rig.ReadManualPage(t, "docs/development/architecture.md").Text
	_, ways, _ := strings.Cut(page, "### One alert's way")
	ways, _, _ = strings.Cut(ways, "### The packages")
	named := regexp.MustCompile("`(\\w+\\.\\w+)`").FindAllStringSubmatch(ways, -1)
	if len(named) == 0 {
		t.Fatal("the page names no method")
	}

	methods := declaredMethods(t)
	for _, match := range named {
		if !methods[match[1]] {
			t.Errorf("the page names %s, which does not exist", match[1])
		}
	}
}
