package settings

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// What people copy from a page, a help text or a comment: a Filter, a Mapping, or the filter that a sentence of normalise's doc.go shows.
var (
	exampleKeys   = regexp.MustCompile(`"(?:Filter|Mapping)":\s*(?:"(?:[^"\\]|\\.)+"|\{\s*"[^{}]*\})`)
	exampleInText = regexp.MustCompile(`as in\n//\n//\t(.+)\n`)
)

func TestEveryExampleOfAnExpressionWorks(t *testing.T) {
	found := map[string]bool{}
	try := func(file, example string) {
		found[filepath.Base(file)] = true
		c, faults := ParseCluster(file, []byte(with(example)), Options{})
		if faults = append(faults, c.InvalidValues()...); len(faults) > 0 {
			t.Errorf("%s shows %s:\n%v", file, example, faults)
		}
	}
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && (d.Name() == ".git" || d.Name() == "testdata" || d.Name() == "releases") { // the last has descriptions of keys
			return cmp.Or(err, filepath.SkipDir)
		}
		shown := []string{".md", ".tmpl", ".go", ".html", ".yaml", ".json", ".txt"}
		if d.IsDir() || !slices.Contains(shown, filepath.Ext(path)) || strings.HasSuffix(path, "_test.go") || d.Name() == "destinations.md" { // which has a test of its own
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, example := range exampleKeys.FindAllString(string(text), -1) {
			try(path, example)
		}
		for _, m := range exampleInText.FindAllStringSubmatch(string(text), -1) {
			try(path, `"Filter": "`+strings.ReplaceAll(m[1], `"`, `\"`)+`"`)
		}
		return nil
	})
	must(t, err)
	for _, file := range []string{"settings.md", "doc.go"} {
		if !found[file] {
			t.Errorf("no example was found in %s", file)
		}
	}
}
