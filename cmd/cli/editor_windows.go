package cli

import (
	"os/exec"

	"golang.org/x/sys/windows"
)

func usualEditor() string { return "notepad.exe" }

// editorCommand returns the command that opens file in the editor. editor is a command line, or the
// path of a program, which may have spaces without quotes.
func editorCommand(editor, file string) *exec.Cmd {
	words, err := windows.DecomposeCommandLine(editor)
	if _, lookErr := exec.LookPath(editor); err != nil || lookErr == nil {
		words = []string{editor}
	}
	return exec.Command(words[0], append(words[1:], file)...) //nolint:noctx // an edit has no time limit
}
