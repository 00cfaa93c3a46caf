package publisher_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// goldenTexts are the values of a field in one message of a golden file, in order. A link in Slack's markup counts as its label.
func goldenTexts(t *testing.T, file, heading, field string) (texts []string) {
	t.Helper()
	_, message, found := strings.Cut(readLines(t, "testdata/everyday/"+file+".txt"), "# "+heading+"\n")
	if !found {
		t.Fatalf("%s has no message %q", file, heading)
	}
	message, _, _ = strings.Cut(message, "\n# ")
	// A field at the top level is left out by its indentation: Slack's is only the notification.
	for _, m := range regexp.MustCompile(`(?m)^  +"(?:`+field+`)": "(?:<[^|]*\|)?(.*?)>?",?$`).FindAllStringSubmatch(message, -1) {
		texts = append(texts, m[1])
	}
	return texts
}

func readLines(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

func TestTheManualsRecipesQuoteTheGoldenMessages(t *testing.T) {
	page := readLines(t, "../docs/destinations.md")
	for recipe, want := range map[string][]string{
		"PagerDuty": goldenTexts(t, "pagerduty", "a database, open", "summary"),
		"Slack":     goldenTexts(t, "slack", "a database, open", "text"),
	} {
		_, section, _ := strings.Cut(page, "\n### "+recipe+"\n")
		section, _, _ = strings.Cut(section, "\n#")
		var got []string
		for _, m := range regexp.MustCompile(`(?m)^> (.+)$`).FindAllStringSubmatch(section, -1) {
			got = append(got, m[1])
		}
		if len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: the recipe quotes %q, want %q", recipe, got, want)
		}
	}
}
