package service

import (
	"errors"
	"io/fs"
	"os"
	"os/user"
	"strconv"
)

// Denial explains that an account cannot read a file.
type Denial struct {
	Account string
	Remedy  string // how to grant access
	// FixedAtNextStart is set if the systemd unit gives the file to the account at the service's
	// next start.
	FixedAtNextStart bool
	// Uncertain is set if the account may have access through a group that is not known here.
	Uncertain bool
}

// AccessChecker checks whether an account can read a file. It returns nil if the account can, if
// the file does not exist, or if the check itself fails.
type AccessChecker func(path string) *Denial

// CheckProcessAccess is the AccessChecker for the account that runs this process.
func CheckProcessAccess(path string) *Denial {
	if !isAccessDenied(path) {
		return nil
	}
	name := strconv.Itoa(os.Getuid())
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	return &Denial{Account: name, Remedy: accessRemedy(name, path)}
}

func isAccessDenied(path string) bool {
	f, err := os.Open(path)
	if err == nil {
		f.Close()
	}
	return errors.Is(err, fs.ErrPermission)
}

// SameFile reports whether two paths name the same file, following links.
func SameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
