package cli

import (
	"context"
	"strings"
	"testing"
)

// outputOf is all that a command line prints.
func outputOf(line string) (string, int) {
	var out strings.Builder
	code := Run(context.Background(), Env{In: strings.NewReader(""), Out: &out, Err: &out}, strings.Fields(line))
	return out.String(), code
}

// Each command gets as far as reading a file that is missing.
func TestOtherSpellingsDoTheSame(t *testing.T) {
	same := map[string]string{
		"parked": "parked list", "cursors": "cursors show", "cert": "cert show",
		"cert list": "cert show", "cursors list": "cursors show", "members list": "members", "outbox list": "outbox",
		"destination": "destination list", "maintenance": "maintenance show", "maintenance list": "maintenance show",
		"maintenance start": "maintenance enter", "maintenance end": "maintenance leave",
		"trace --what filtered": "trace --what held", "trace --what on-hold": "trace --what waiting",
	}
	for typed, means := range same {
		want, _ := outputOf(means + " --node missing.json")
		if got, code := outputOf(typed + " --node missing.json"); got != want || code != exitFail {
			t.Errorf("%s: got %d, %q; want %q", typed, code, got, want)
		}
	}
}

func TestAMistakeOnTheCommandLineIsExplained(t *testing.T) {
	for line, want := range map[string]string{
		"":                        "The first day",
		"stauts":                  "did you mean status?",
		"stauts --url x":          "did you mean status?",
		"stauts --help":           "did you mean status?",
		"help stauts":             "did you mean status?",
		"STATUS":                  "did you mean status?",
		"upgrade":                 "did you mean upgrade-check?",
		"rollback":                "did you mean config rollback?",
		"members lsit":            "did you mean list?",
		"config eidt --yes":       "did you mean edit?",
		"help config eidt":        "did you mean edit?",
		"banana":                  "\"banana\"\nhint",
		"package":                 "\"package\"\nhint",
		"parked banana":           "it has list",
		"completion":              "needs a subcommand: bash, zsh, fish, powershell",
		"cert old.crt":            `cert has no subcommand "old.crt"`,
		"mute --alert Low disk":   `"disk": a value with blanks needs quotation marks`,
		"mute --for 1h --for 2h":  "it is given more than once",
		"status -json":            "a flag begins with two hyphens",
		"init -host x":            "a flag begins with two hyphens",
		"status \x1b[2J":          "unexpected argument \"\uFFFD[2J\"",
		"send -set=Key=s3cret":    "a flag begins with two hyphens",
		"send --secret=s3cret":    "there is no flag --secret\n",
		"secret set Token s3cret": "too many arguments",
		"secret seal s3cret":      "too many arguments",
	} {
		got, code := outputOf(line)
		if code != exitUsage || !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %d and %q, want %q in it", line, code, got, want)
		}
	}
}

func TestOtherWaysToHelpAndVersion(t *testing.T) {
	for line, same := range map[string]string{
		"help": "--help", "-h": "--help", "help restore": "join --help", "help config show": "config show -h",
		"--version": "version",
	} {
		want, _ := outputOf(same)
		if got, code := outputOf(line); got != want || code != exitOK {
			t.Errorf("%s: got %d and %q, want %q", line, code, got, want)
		}
	}
}
