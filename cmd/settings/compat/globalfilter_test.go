package compat

import (
	"strings"
	"testing"
)

func TestAGlobalFilterPreventsGoingBack(t *testing.T) {
	release, _ := Find(release06)
	for value, want := range map[string]string{
		`""`:                "GlobalFilter is unknown, so remove it",
		`null`:              "GlobalFilter is unknown, so remove it",
		`"name != 'Noisy'"`: "GlobalFilter is unknown, so " + moveGlobalFilter,
	} {
		if got := strings.Join(release.RejectedInSettings(with(`"GlobalFilter": `+value+`,`)), "\n"); got != want {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}

func TestTheCureForAGlobalFilterCoversEveryDestination(t *testing.T) {
	release, _ := Find(release06)
	got := strings.Join(release.RejectedInSettings(with(`"GlobalFilter": "name != 'Noisy'",`)), "\n")
	for _, want := range []string{"(FILTER) and (EXPR) in each Filter", "if there is no shared Filter, set that to EXPR"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to say %q", got, want)
		}
	}
}
