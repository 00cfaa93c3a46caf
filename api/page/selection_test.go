package page

import (
	"strings"
	"testing"

	"scomconnector/poller/kit/lists"
)

func TestAFilterIsPutIntoWordsOnlyAsAWhole(t *testing.T) {
	for filter, want := range map[string]string{
		"":                                       "",
		"severity == 'Error' and !inMaintenance": "Critical, not in maintenance mode",
		"severity!='information' && host startsWith 'sql'":   "Critical or Warning, host begins with “sql”",
		"severity == 'Error' or host == 'a' and owner == ''": "matching",
		"not (severity == 'Error' and !inMaintenance)":       "matching",
		"name == 'backup and restore'":                       "matching",
	} {
		words := lists.Map(describeFilter(filter, alertConditions), func(p selectionPart) string { return p.Words })
		if got := strings.Join(words, ", "); got != want {
			t.Errorf("%s: got %q, want %q", filter, got, want)
		}
	}
}
