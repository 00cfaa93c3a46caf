package codebase

import (
	"path"
	"strings"
	"testing"

	"scomconnector/test/rig"
)

// The limits keep the manual short enough to be read. docs/development/architecture.md says what belongs in it, and where the rest goes.
const (
	maxManualPages      = 25
	maxManualWords      = 24_000
	maxDevelopmentWords = 4_500
	maxChangelogWords   = 1_200
)

// wordCount counts as wc -w does.
func wordCount(p rig.ManualPage) int { return len(strings.Fields(p.Text)) }

func TestTheManualIsShort(t *testing.T) {
	var pages, words int
	for _, p := range manualPages(t) {
		if path.Dir(p.Name) == "docs" {
			pages++
			words += wordCount(p)
		}
	}
	if pages > maxManualPages {
		t.Errorf("docs/*.md are %d pages, want at most %d", pages, maxManualPages)
	}
	if words > maxManualWords {
		t.Errorf("docs/*.md have %d words, want at most %d: leave out what does not change what a user does", words, maxManualWords)
	}
}

func TestThePagesForDevelopersAreShort(t *testing.T) {
	words := 0
	for _, p := range manualPages(t) {
		if path.Dir(p.Name) == "docs/development" {
			words += wordCount(p)
		}
	}
	if words == 0 || words > maxDevelopmentWords {
		t.Errorf("docs/development/*.md have %d words, want at most %d", words, maxDevelopmentWords)
	}
}

func TestTheChangelogIsShort(t *testing.T) {
	if words := wordCount(rig.ReadManualPage(t, "CHANGELOG.md")); words > maxChangelogWords {
		t.Errorf("CHANGELOG.md has %d words, want at most %d: keep features, and results that scripts depend on", words, maxChangelogWords)
	}
}
