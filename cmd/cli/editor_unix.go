//go:build !windows

package cli

import "os/exec"

// usualEditor returns the first common editor that is installed, or "" if there is none.
func usualEditor() string {
	for _, name := range []string{"editor", "nano", "vim", "vi"} {
		if _, err := exec.LookPath(name); err == nil {
			return name
		}
	}
	return ""
}

// editorCommand returns the command that opens file in the editor. As in git, the shell parses the
// editor's arguments. The file's name is passed as a parameter, so the shell does not interpret it.
func editorCommand(editor, file string) *exec.Cmd {
	return exec.Command("/bin/sh", "-c", editor+` "$1"`, "sh", file) //nolint:noctx // an edit has no time limit
}
