package main

import (
	"os/exec"

	"golang.org/x/sys/windows"
)

func usualEditor() string { return "notepad.exe" }

// editorCommand takes a program's path, even one with spaces and without quotes, or a command line.
func editorCommand(editor, file string) *exec.Cmd {
	words, err := windows.DecomposeCommandLine(editor)
	if _, notProgram := exec.LookPath(editor); err != nil || notProgram == nil {
		words = []string{editor}
	}
	return exec.Command(words[0], append(words[1:], file)...) //nolint:noctx // an edit has no time limit
}
