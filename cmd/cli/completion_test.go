package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/logging"
	"scomconnector/test/freeport"
)

// completed returns the words that the program offers for the last word of a line, without their
// descriptions, and then the directive for the shell. The shell drops words with another beginning.
func completed(t *testing.T, line string) string {
	t.Helper()
	out, errs, code := typed("", append([]string{"__completeNoDesc"}, strings.Split(line, " ")...)...)
	if code != exitOK || strings.Count(errs, "\n") != 1 { // cobra always names the directive
		t.Errorf("%q: exit code %d\n%s", line, code, errs)
	}
	return strings.NewReplacer(":4", "no files", ":0", "files", ":16", "folders").Replace(
		strings.Join(strings.Fields(out), " "))
}

func TestCompletionKnowsCommandsAndTheirFlags(t *testing.T) {
	for line, want := range map[string]string{
		"mai":                      "maintenance no files",
		"maintenance ":             "show enter leave no files",
		"maintenance start --st":   "--sticky no files",
		"parked --j":               "--json no files",
		"parked --node ":           "files",
		"check --node ":            "files",
		"check --node x --conf":    "--config no files",
		"cert ca --out ":           "folders",
		"mute --host web01 --at-e": "--at-end no files",
		"mute --at-end ":           "all monitors no files",
		"init --scom a --scom":     "--scom --scom-user no files",
		"log-level ":               strings.Join(logging.Levels, " ") + " no files",
		"destination add ":         strings.Join(settings.TypeNames(), " ") + " no files",
		"config apply ":            "files",
		"config apply new.json ":   "no files",
		"help trans":               "transfer no files",
		"package":                  "no files",
	} {
		if got := completed(t, line); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestCompletionOffersTheNodesDestinationsAndMutes(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"destinations": [{"name": "ops"}, {"name": "pager"}],
			"mutes": [{"id": "1a2b3c4d"}, {"id": "window-1", "schedule": "Sundays"}]}`)
	}))
	defer node.Close()
	for line, want := range map[string]string{
		"destination remove --url {node} ": "ops pager no files",
		"send --url {node} --destination ": "ops pager no files",
		"try --url {node} ":                "ops pager lam scom no files",
		"mute --url {node} --destination ": "ops pager no files",
		"mute remove --url {node} ":        "1a2b3c4d no files",
	} {
		if got := completed(t, strings.ReplaceAll(line, "{node}", node.URL)); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestCompletionIsSilentWithoutANode(t *testing.T) {
	stuck := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer stuck.Close()
	for _, flags := range []string{"--url " + stuck.URL, "--url http://" + freeport.Reserve(t), "--node missing.json"} {
		start := time.Now()
		if got := completed(t, "try "+flags+" "); got != "lam scom no files" {
			t.Errorf("%s: got %q", flags, got)
		}
		if took := time.Since(start); took > 10*completionTimeout {
			t.Errorf("%s: the shell waited for %v", flags, took)
		}
	}
}

// bashCompletion is the library of the package bash-completion, which the script for bash needs.
const bashCompletion = "/usr/share/bash-completion/bash_completion"

// The shells themselves run the scripts and ask this program.
func TestShellsComplete(t *testing.T) {
	dir := t.TempDir()
	program := "#!/bin/sh\nSCOMCONNECTOR_TEST_AS_PROGRAM=1 exec \"$SCOMCONNECTOR_TEST_BINARY\" \"$@\"\n"
	must(t, os.WriteFile(filepath.Join(dir, "scomconnector"), []byte(program), 0o755))
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Setenv("HOME", dir)
	t.Setenv("SCOMCONNECTOR_TEST_BINARY", filepath.ToSlash(os.Args[0])) // in the script's text, a space or backslash would be syntax
	for shell, script := range map[string]string{
		"bash": `source ` + bashCompletion + `; source <(scomconnector completion bash)
			COMP_LINE="scomconnector maintenance ent"; COMP_POINT=${#COMP_LINE}; COMP_WORDS=($COMP_LINE); COMP_CWORD=2
			compopt() { :; }; __start_scomconnector; echo "${COMPREPLY[@]}"`,
		"zsh": `autoload -U compinit; compinit -D -u; source <(scomconnector completion zsh)
			_describe() { print -l -- ${${(P)2}%%:*}; }; words=(scomconnector maintenance ent); CURRENT=3; _scomconnector`,
		"fish": `scomconnector completion fish | source; complete -C "scomconnector maintenance ent" | string split -f 1 \t`,
	} {
		t.Run(shell, func(t *testing.T) {
			_, err := exec.LookPath(shell)
			if err == nil && shell == "bash" {
				_, err = os.Stat(bashCompletion)
			}
			if err != nil {
				if os.Getenv("SCOMCONNECTOR_REAL") == "1" {
					t.Fatalf("SCOMCONNECTOR_REAL=1, and %v", err)
				}
				t.Skipf("needs %s with its completion: %v", shell, err)
			}
			out, err := exec.Command(shell, "-c", script).CombinedOutput()
			if got := strings.TrimSpace(string(out)); got != "enter" || err != nil {
				t.Errorf("got %q, %v, want enter", got, err)
			}
		})
	}
}
