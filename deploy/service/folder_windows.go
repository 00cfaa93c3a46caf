package service

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/windows"
)

// createPrivateDir creates a folder if it is missing, and applies takeOwnership to it.
func createPrivateDir(dir string, sids ...string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return takeOwnership(dir, sids...)
}

// takeOwnership makes Administrators the owner of a file, or of a folder and its content, and
// grants access only to them, SYSTEM and the given sids.
//
// Any user can create a folder in ProgramData. Files that such a user has put there are rejected
// rather than taken over: the user would still know a token or key in them, and an open handle
// would still let that user change the access list.
//
// An administrator's junction or symbolic link is not followed, so the files behind it are not
// checked.
func takeOwnership(root string, sids ...string) error {
	caller, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return fmt.Errorf("look up this account: %w", err)
	}
	admins := []string{systemSID, administratorsSID, caller.User.Sid.String()}

	walk := func(change bool) error {
		return filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return ignoreNotExist(err)
			}
			owners := slices.Concat(admins, sids)
			isLink := entry.Type()&(fs.ModeSymlink|fs.ModeIrregular) != 0 // a junction is irregular
			if isLink {
				owners = admins
			}
			isInnerLink := isLink && path != root
			if err := checkFileOwner(path, owners); err != nil || !change || isInnerLink {
				return ignoreNotExist(err)
			}
			return ignoreNotExist(setAccess(path, sids))
		})
	}

	// Check everything first, because Windows propagates a folder's new access list to its content.
	// The second walk also checks the files that were added in the meantime.
	if err := walk(false); err != nil {
		return err
	}
	return walk(true)
}

// ignoreNotExist ignores the error for a file that a running node has just removed.
func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// checkFileOwner fails if the file, folder or link does not belong to one of the owners, or if it
// is a hard link.
func checkFileOwner(path string, owners []string) error {
	return withFile(path, windows.READ_CONTROL|windows.FILE_READ_ATTRIBUTES, windows.FILE_FLAG_OPEN_REPARSE_POINT,
		func(h windows.Handle) error {
			var info windows.ByHandleFileInformation
			sd, err := windows.GetSecurityInfo(h, windows.SE_FILE_OBJECT, windows.OWNER_SECURITY_INFORMATION)
			if err = errors.Join(err, windows.GetFileInformationByHandle(h, &info)); err != nil {
				return err
			}
			if info.NumberOfLinks > 1 && info.FileAttributes&windows.FILE_ATTRIBUTE_DIRECTORY == 0 {
				return errors.New("it is a hard link, so a file elsewhere would change too: delete it, or replace it with a copy")
			}
			owner, _, err := sd.Owner()
			if err != nil || owner != nil && slices.Contains(owners, owner.String()) {
				return err
			}
			return errors.New(
				"another account owns it: delete it, or if you trust the whole folder, run takeown /a /r /f FOLDER")
		})
}

// setAccess replaces the owner and the access list.
func setAccess(path string, sids []string) error {
	sd, err := windows.SecurityDescriptorFromString("O:BA" + accessList(sids...))
	if err != nil {
		return err
	}
	owner, _, errOwner := sd.Owner()
	list, _, errList := sd.DACL()
	if err := errors.Join(errOwner, errList); err != nil {
		return err
	}
	return withFile(path, windows.READ_CONTROL|windows.WRITE_DAC|windows.WRITE_OWNER, 0, func(h windows.Handle) error {
		const parts = windows.OWNER_SECURITY_INFORMATION | windows.DACL_SECURITY_INFORMATION | windows.PROTECTED_DACL_SECURITY_INFORMATION
		return windows.SetSecurityInfo(h, windows.SE_FILE_OBJECT, parts, owner, nil, list, nil)
	})
}

// withFile opens a file or folder, calls use with its handle, and adds the path to any error.
func withFile(path string, access, flags uint32, use func(windows.Handle) error) error {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return err
	}
	const shared = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	h, err := windows.CreateFile(name, access, shared, nil, windows.OPEN_EXISTING,
		flags|windows.FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err == nil {
		err = errors.Join(use(h), windows.CloseHandle(h))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
