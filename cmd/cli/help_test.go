package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// visibleCommands returns the commands and subcommands that the help shows.
func visibleCommands() (all []*cobra.Command) {
	visitCommands(newRootCommand(terminal{}), func(cmd *cobra.Command) {
		if cmd.HasParent() && cmd.IsAvailableCommand() && cmd.Parent().Name() != "help" {
			all = append(all, cmd)
		}
	})
	return all
}

func TestPlainHelpFitsOneScreen(t *testing.T) {
	if out, _, _ := typed("", "--help"); strings.Count(out, "\n") > 30 || !strings.Contains(out, "help all") {
		t.Errorf("got\n%s\nwant at most 30 lines, which name help all", out)
	}
}

func TestWithoutACommandTheHelpIsAUsageError(t *testing.T) {
	want, _ := outputOf("--help")
	if got, code := outputOf(""); got != want || code != exitUsage {
		t.Errorf("got the exit code %d and\n%s", code, got)
	}
}

func TestEveryCommandExplainsItself(t *testing.T) {
	overview, _ := outputOf("help all")
	for _, cmd := range visibleCommands() {
		name := commandName(cmd)
		help, code := outputOf(name + " --help")
		if code != exitOK || !strings.HasPrefix(help, "usage: scomconnector "+name) {
			t.Errorf("%s --help exits with %d, and prints\n%s", name, code, help)
		}
		for line := range strings.Lines(help) {
			if utf8.RuneCountInString(line) > helpWidth+1 {
				t.Errorf("%s --help has a line that is too long: %s", name, line)
			}
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			placeholder, text := splitUsage(f)
			if takesValue := f.NoOptDefVal == ""; text == "" || takesValue != (placeholder != "") {
				t.Errorf("%s --%s needs a usage, with a placeholder if it takes a value: %q", name, f.Name, f.Usage)
			}
			if !f.Hidden && f.Name != "help" && !strings.Contains(help, "--"+f.Name) {
				t.Errorf("%s --help lacks --%s", name, f.Name)
			}
		})
		for _, sub := range cmd.Commands() {
			if !strings.Contains(help, "\n  "+sub.Use) {
				t.Errorf("%s --help lacks the subcommand %s", name, sub.Name())
			}
		}

		if cmd.Parent().HasParent() {
			continue
		}
		if !strings.Contains(overview, "\n  "+name+" ") {
			t.Errorf("help all does not name %s", name)
		}
		if _, examples, _ := strings.Cut(help, "\nExamples\n"); !strings.Contains(examples, "scomconnector "+name) {
			t.Errorf("%s --help shows no example", name)
		}
	}
}

func TestEveryCommandHasAManPage(t *testing.T) {
	dir := t.TempDir()
	if out, errs, code := typed("", "package-man", dir); code != exitOK {
		t.Fatalf("exit code %d\n%s%s", code, out, errs)
	}
	page := func(command string) string {
		text, err := os.ReadFile(filepath.Join(dir, strings.ReplaceAll(command, " ", "-")+".1"))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}

	for _, cmd := range visibleCommands() {
		text := page(cmd.CommandPath())
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !strings.Contains(text, `\fB--`+f.Name+`\fP`) {
				t.Errorf("the page of %s lacks --%s", cmd.CommandPath(), f.Name)
			}
		})
	}
	// Markdown must not swallow backslashes and asterisks, nor join the lines of a table.
	for command, want := range map[string]string{
		"scomconnector":         "\n/etc/scomconnector/node.json ",
		"scomconnector init":    `as DOMAIN\\user`,
		"scomconnector mute":    "and * replaces any part",
		"scomconnector try":     "\n  lam           the destinations",
		"scomconnector migrate": `\fB--to\fP="WHERE"`,
	} {
		if text := page(command); !strings.Contains(text, want) {
			t.Errorf("the page of %s lacks %q:\n%s", command, want, text)
		}
	}
}
