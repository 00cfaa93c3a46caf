package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// completed are the words that the program offers, without their explanations.
func completed(t *testing.T, words ...string) string {
	t.Helper()
	var out bytes.Buffer
	if code := dispatch(append([]string{"complete", "--"}, words...), terminal{strings.NewReader(""), &out, &out}); code != exitOK {
		t.Errorf("%q: exit code %d\n%s", words, code, out.String())
	}
	var all []string
	for line := range strings.Lines(out.String()) {
		word, _, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		all = append(all, word)
	}
	return strings.Join(all, " ")
}

func TestCompletionKnowsCommandsAndTheirFlags(t *testing.T) {
	for typed, want := range map[string]string{
		"mai":                      "maintenance",
		"maintenance ":             "show enter leave list start end",
		"maintenance ent":          "enter",
		"maintenance enter --st":   "--sticky",
		"check --node ":            ":files",
		"check --node x --conf":    "--config",
		"maintenance enter --json": "--json",
		"log-level W":              "WARN",
		"config apply ":            ":files",
		"help trans":               "transfer",
		"nothing ":                 "",
		"package":                  "",
		"maintenance =":            "show enter leave list start end", // PowerShell's empty word
	} {
		if got := completed(t, strings.Split(typed, " ")...); got != want {
			t.Errorf("%q: got %q, want %q", typed, got, want)
		}
	}
	for _, c := range commands() {
		if got := completed(t, c.name); !strings.Contains(" "+got+" ", " "+c.name+" ") {
			t.Errorf("%s is not offered: %q", c.name, got)
		}
	}
}

// The shells themselves run the scripts and ask this program.
func TestShellsComplete(t *testing.T) {
	dir := t.TempDir()
	program := "#!/bin/sh\nSCOMCONNECTOR_TEST_AS_PROGRAM=1 exec \"$SCOMCONNECTOR_TEST_BINARY\" \"$@\"\n"
	if err := os.WriteFile(filepath.Join(dir, "scomconnector"), []byte(program), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Setenv("HOME", dir)
	t.Setenv("SCOMCONNECTOR_TEST_BINARY", filepath.ToSlash(os.Args[0])) // in the script's text, a space or backslash would be syntax
	for shell, script := range map[string]string{
		"bash": `source <(scomconnector completion bash)
			COMP_WORDS=(scomconnector maintenance ent); COMP_CWORD=2; _scomconnector; echo "${COMPREPLY[@]}"`,
		"zsh": `autoload -U compinit; compinit -D -u; source <(scomconnector completion zsh)
			_describe() { print -- ${(P)2%%:*}; }; words=(scomconnector maintenance ent); CURRENT=3; _scomconnector`,
		"fish": `scomconnector completion fish | source; complete -C "scomconnector maintenance ent" | string split -f 1 \t`,
	} {
		t.Run(shell, func(t *testing.T) {
			if _, err := exec.LookPath(shell); err != nil {
				if os.Getenv("SCOMCONNECTOR_REAL") == "1" {
					t.Fatalf("SCOMCONNECTOR_REAL=1, and there is no %s", shell)
				}
				t.Skipf("needs %s", shell)
			}
			out, err := exec.Command(shell, "-c", script).CombinedOutput()
			if got := strings.TrimSpace(string(out)); got != "enter" || err != nil {
				t.Errorf("got %q, %v, want enter", got, err)
			}
		})
	}
}

// man reads the page without a complaint, and shows every command with its flags.
func TestTheManPageIsTheHelp(t *testing.T) {
	var page bytes.Buffer
	if err := printManual(&page); err != nil {
		t.Fatal(err)
	}
	for _, c := range commands() {
		if !strings.Contains(page.String(), "\n.SH SCOMCONNECTOR "+strings.ToUpper(c.name)+"\n") {
			t.Errorf("the page has no section on %s", c.name)
		}
	}
	for line := range strings.Lines(page.String()) {
		order := strings.Fields(line)[0]
		if line[0] == '\'' || line[0] == '.' && !slices.Contains([]string{".TH", ".SH", ".nf", ".fi", ".B", ".I"}, order) {
			t.Errorf("man takes this line for an order: %s", line)
		}
	}
}

func TestAVersionFromTheBuildInformation(t *testing.T) {
	for built, want := range map[string]string{
		"v1.2.3": "v1.2.3", "(devel)": "dev", "": "dev",
		"v0.0.0-20261221070000-abcdef123456":       "0.0.0~git20261221070000.abcdef123456",
		"v0.0.0-20261221070000-abcdef123456+dirty": "0.0.0~git20261221070000.abcdef123456+dirty",
	} {
		if got := builtVersion(&debug.BuildInfo{Main: debug.Module{Version: built}}, true); got != want {
			t.Errorf("%q: got %s, want %s", built, got, want)
		}
	}
	if got := builtVersion(nil, false); got != "dev" {
		t.Errorf("without build information: got %s", got)
	}
}

func TestTheCommitFromTheBuildInformation(t *testing.T) {
	info := &debug.BuildInfo{Settings: []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: "c0ffee"}}}
	if got := builtRevision(info, true); got != "c0ffee" {
		t.Errorf("got %q, want c0ffee", got)
	}
	if got := builtRevision(nil, false); got != "" {
		t.Errorf("without build information: got %q", got)
	}
}
