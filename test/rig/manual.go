package rig

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// ManualPage is one page of the manual.
type ManualPage struct {
	Name   string // path from the repository's root, with slashes
	Text   string
	Blocks []string // fenced code blocks, with continued lines joined
	Inline []string // inline code spans outside those blocks
}

// FencedBlockPattern matches a fenced block of code. Its group is the code.
var FencedBlockPattern = regexp.MustCompile("(?ms)^ *```[a-z]*\n(.*?)^ *```$")

// ReadManualPage reads a page by its path from the repository's root.
func ReadManualPage(t testing.TB, name string) ManualPage {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("../..", filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	p := ManualPage{Name: name, Text: strings.ReplaceAll(string(b), "\r\n", "\n")}
	for _, m := range FencedBlockPattern.FindAllStringSubmatch(p.Text, -1) {
		p.Blocks = append(p.Blocks, strings.ReplaceAll(m[1], "\\\n", " "))
	}
	for _, m := range regexp.MustCompile("`([^`\n]+)`").FindAllStringSubmatch(FencedBlockPattern.ReplaceAllString(p.Text,
		""), -1) {
		p.Inline = append(p.Inline, m[1])
	}
	return p
}

// DestinationEntry returns the text of the first example of a destination with this Type in
// docs/destinations.md.
func DestinationEntry(t testing.TB, typeName string) string {
	t.Helper()
	return findEntryWithKey(t, typeName, "Name")
}

// SyncBackEntry is like DestinationEntry, for the first example that has SyncBack.
func SyncBackEntry(t testing.TB, typeName string) string {
	t.Helper()
	return findEntryWithKey(t, typeName, "SyncBack")
}

func findEntryWithKey(t testing.TB, typeName, key string) string {
	t.Helper()
	for _, block := range ReadManualPage(t, "docs/destinations.md").Blocks {
		if strings.HasPrefix(block, "{") && strings.Contains(block, `"Type": "`+typeName+`"`) &&
			strings.Contains(block, `"`+key+`":`) {
			return strings.TrimSpace(block)
		}
	}
	t.Fatalf("the manual has no entry of the type %s with %s", typeName, key)
	return ""
}
