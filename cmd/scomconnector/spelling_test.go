package main

import (
	"strings"
	"testing"
)

// outputOf is all that a command line prints.
func outputOf(line string) (string, int) {
	var out strings.Builder
	code := dispatch(strings.Fields(line), terminal{strings.NewReader(""), &out, &out})
	return out.String(), code
}

// Each command gets as far as reading a file that is missing.
func TestOtherSpellingsDoTheSame(t *testing.T) {
	same := map[string]string{
		"parked": "parked list", "cursors": "cursors show", "cert": "cert show",
		"trace --what filtered": "trace --what held", "trace --what on-hold": "trace --what waiting",
	}
	for _, a := range aliases {
		if a.means != "join" {
			same[a.typed] = a.means
		}
	}
	for typed, means := range same {
		want, _ := outputOf(means + " --node missing.json")
		if got, code := outputOf(typed + " --node missing.json"); got != want || code != exitFail {
			t.Errorf("%s: got %d, %q; want %q", typed, code, got, want)
		}
	}
}

func TestTheCommandLineHelpsWithSpellings(t *testing.T) {
	for line, want := range map[string]string{
		"/?": "[flags]\n\nThe first day\n  demo", "parked /?": "parked = parked list", "help restore": "usage: scomconnector join",
		"stauts": "did you mean status?", "STATUS": "did you mean status?", "upgrade": "did you mean upgrade-check?",
		"rollback": "did you mean config rollback?", "members lsit": "did you mean list?", "config eidt": "did you mean edit?",
		"banana": "\"banana\"\nhint", "parked banana": "it has list", "members --json list": "write list before the flags",
		"complete -- maintenance st": "start\t", "complete -- maintenance start --st": "--sticky", "complete -- parked --j": "--json",
		"complete -- trace --what f": "filtered",
	} {
		if got, _ := outputOf(line); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q in it", line, got, want)
		}
	}
}
