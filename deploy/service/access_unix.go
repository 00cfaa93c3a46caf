//go:build !windows

package service

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// accessRemedy returns advice on how to let the account read the file. It must be called as that
// account.
func accessRemedy(account, file string) string {
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}

	// Find the folder that blocks access: it is the deepest path that Stat is allowed to see.
	blocked := file
	for ; blocked != filepath.Dir(blocked); blocked = filepath.Dir(blocked) {
		if _, err := os.Stat(blocked); !errors.Is(err, fs.ErrPermission) {
			break
		}
	}

	chownCommand := "sudo chown " + shellQuoted(account) + " " + shellQuoted(file)
	if info, err := os.Stat(file); err == nil && info.Mode().Perm()&0o400 == 0 {
		chownCommand += " && sudo chmod u+r " + shellQuoted(file)
	}
	if blocked == file {
		return "run " + chownCommand
	}
	chmodCommand := "sudo chmod o+x " + shellQuoted(blocked)
	if slices.Contains(systemFolders, blocked) {
		return "move it to the folder of node.json, and run sudo chown " + shellQuoted(account) + " on it"
	}
	return "run " + chmodCommand + " && " + chownCommand
}
