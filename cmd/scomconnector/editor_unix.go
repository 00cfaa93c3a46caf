//go:build !windows

package main

import "os/exec"

// usualEditor is the first of the common editors that is installed; empty: none.
func usualEditor() string {
	for _, name := range []string{"editor", "nano", "vim", "vi"} {
		if _, err := exec.LookPath(name); err == nil {
			return name
		}
	}
	return ""
}

// editorCommand lets the shell read the editor's arguments, as git does. The file's name is not part of the script.
func editorCommand(editor, file string) *exec.Cmd {
	return exec.Command("/bin/sh", "-c", editor+` "$1"`, "sh", file) //nolint:noctx // an edit has no time limit
}
