package service

import (
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// AccessCheckerOf returns the AccessChecker for the service that runs this node.json. It returns
// nil if there is no such service, or if this process is not root and so cannot act as the
// service's account.
func AccessCheckerOf(nodeFile string) AccessChecker {
	if os.Geteuid() != 0 {
		return nil
	}
	return accessCheckerIn([]string{unitDir, filepath.Dir(PackagedUnitFile)}, nodeFile)
}

// accessCheckerIn searches dirs for the unit that runs nodeFile. A unit in an earlier folder
// overrides a later unit of the same name. It reads the files directly, because a package may be
// installed where systemd is not running.
func accessCheckerIn(dirs []string, nodeFile string) AccessChecker {
	var seen []string
	for _, dir := range dirs {
		files, _ := filepath.Glob(filepath.Join(dir, "*.service")) // the pattern is valid
		for _, file := range files {
			name := filepath.Base(file)
			if slices.Contains(seen, name) {
				continue
			}
			seen = append(seen, name)
			dropIns, _ := filepath.Glob(filepath.Join(dirs[0], name+".d", "*.conf"))
			unit := readUnit(append([]string{file}, dropIns...))
			if words := unitWords(unit.lastValue("ExecStart")); len(words) >= 4 && words[1] == "run" &&
				words[2] == "--node" && SameFile(words[3], nodeFile) {
				return unit.checkAccess
			}
		}
	}
	return nil
}

// unitKeys maps each key of a systemd unit to its values, in order.
type unitKeys map[string][]string

// readUnit merges the keys of a unit's files. As in systemd, an empty value resets a key.
func readUnit(files []string) unitKeys {
	u := unitKeys{}
	for _, file := range files {
		text, _ := os.ReadFile(file) // systemd skips a dangling link, too
		for line := range strings.Lines(string(text)) {
			key, value, _ := strings.Cut(line, "=")
			key = strings.TrimSpace(key)
			value = strings.TrimSpace(value)
			u[key] = append(u[key], value)
			if value == "" {
				delete(u, key)
			}
		}
	}
	return u
}

func (u unitKeys) lastValue(key string) string {
	if len(u[key]) == 0 {
		return ""
	}
	return u[key][len(u[key])-1]
}

// checkAccess is the AccessChecker for the unit's account. It also detects files that the unit's
// hardening hides.
func (u unitKeys) checkAccess(path string) *Denial {
	account, err := user.Lookup(u.lastValue("User"))
	target, linkErr := filepath.EvalSymlinks(path)
	if err != nil || linkErr != nil {
		return nil
	}

	for _, dir := range hiddenFolders {
		key := "ProtectHome"
		if strings.HasSuffix(dir, "/tmp") {
			key = "PrivateTmp"
		}
		isInDir := isWithin(path, dir) || isWithin(target, dir)
		hasBindMounts := u["BindPaths"] != nil || u["BindReadOnlyPaths"] != nil
		if u.lastValue(key) == "yes" && isInDir && !hasBindMounts {
			return &Denial{
				Account: account.Username,
				Remedy:  "a service does not see what is in " + dir + ": move it to the folder of node.json",
			}
		}
	}

	result := make(chan *Denial)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with its credentials
		if u.impersonate(account) != nil || !isAccessDenied(path) {
			result <- nil
			return
		}
		result <- &Denial{
			Account:          account.Username,
			Remedy:           accessRemedy(account.Username, path),
			FixedAtNextStart: u.chowns(target),
		}
	}()
	return <-result
}

// impersonate gives this thread the file permissions of the service, so that the kernel itself
// applies access lists and groups.
func (u unitKeys) impersonate(account *user.User) error {
	ids, _ := account.GroupIds() // if the lookup fails, the account's other groups are ignored
	for name := range strings.FieldsSeq(strings.Join(slices.Concat(u["Group"], u["SupplementaryGroups"]), " ")) {
		if g, err := user.LookupGroup(name); err == nil {
			name = g.Gid
		}
		ids = append(ids, name)
	}

	var groups []int
	for _, id := range ids {
		if gid, err := strconv.Atoi(id); err == nil {
			groups = append(groups, gid)
		}
	}

	uid, uidErr := strconv.Atoi(account.Uid)
	gid, gidErr := strconv.Atoi(account.Gid)
	if err := errors.Join(uidErr, gidErr); err != nil {
		return err
	}
	return errors.Join(unix.Setgroups(groups), unix.Setfsgid(gid), unix.Setfsuid(uid))
}

// chowns reports whether the unit gives the file to the account before it starts the node.
func (u unitKeys) chowns(file string) bool {
	return slices.ContainsFunc(u["ExecStartPre"], func(line string) bool {
		words := unitWords(line)
		return len(words) == 4 && words[0] == "+/bin/chown" && isWithin(file, words[3])
	})
}
