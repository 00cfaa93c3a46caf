package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Create creates a file that must not exist yet. Only SYSTEM, Administrators, the caller and, in a
// service's folder, that service have access. The access list is set at creation, because a handle
// that was opened before a later change would keep its access.
func Create(path string, _ os.FileMode) (*os.File, error) {
	sd, err := privateDescriptor(filepath.Dir(path), "")
	if err != nil {
		return nil, err
	}
	return create(path, sd)
}

// CreateIn is like Create, but rejects a link that leaves root. It does not create the file through
// root, because os.Root takes no access list.
func CreateIn(root *os.Root, name string) (*os.File, error) {
	if _, err := root.Stat(filepath.Dir(name)); err != nil {
		return nil, err
	}
	return Create(filepath.Join(root.Name(), name), 0)
}

// CreateLike is like Create, but copies the access list of the file old. It also copies the owner
// if that is the caller or, for an administrator, Administrators.
func CreateLike(path, old string) (*os.File, error) {
	createWith := func(parts windows.SECURITY_INFORMATION) (*os.File, error) {
		sd, err := windows.GetNamedSecurityInfo(old, windows.SE_FILE_OBJECT, parts)
		if err != nil {
			return nil, fmt.Errorf("read the access list of %s: %w", old, err)
		}
		return create(path, sd)
	}
	f, err := createWith(windows.DACL_SECURITY_INFORMATION | windows.OWNER_SECURITY_INFORMATION)
	if errors.Is(err, windows.ERROR_INVALID_OWNER) {
		return createWith(windows.DACL_SECURITY_INFORMATION)
	}
	return f, err
}

// Mkdir is like Create, for a folder. Files that other programs create there inherit its access
// list.
func Mkdir(dir string, _ os.FileMode) error {
	sd, errList := privateDescriptor(filepath.Dir(dir), "OICI")
	name, err := windows.UTF16PtrFromString(dir)
	if err = errors.Join(errList, err); err == nil {
		err = windows.CreateDirectory(name, attributes(sd))
	}
	if err != nil {
		return &os.PathError{Op: "mkdir", Path: dir, Err: err}
	}
	return nil
}

// MkdirAll is like Mkdir, for each missing folder of a path.
func MkdirAll(dir string, mode os.FileMode) error {
	dir = filepath.Clean(dir)
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) || filepath.Dir(dir) == dir {
		return os.MkdirAll(dir, mode) // creates nothing, but returns the right error
	}
	if err := MkdirAll(filepath.Dir(dir), mode); err != nil {
		return err
	}
	return Mkdir(dir, mode)
}

// ChownToNode does nothing, because Create has already given the service's account access.
func ChownToNode(*os.File) {}

func create(path string, sd *windows.SECURITY_DESCRIPTOR) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	// Without FILE_FLAG_OPEN_REPARSE_POINT, Windows creates the missing target of a link.
	h, err := windows.CreateFile(name, windows.GENERIC_WRITE, windows.FILE_SHARE_READ|windows.FILE_SHARE_WRITE,
		attributes(sd),
		windows.CREATE_NEW, windows.FILE_ATTRIBUTE_NORMAL|windows.FILE_FLAG_OPEN_REPARSE_POINT, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(h), path), nil
}

func attributes(sd *windows.SECURITY_DESCRIPTOR) *windows.SecurityAttributes {
	return &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: sd}
}

// privateDescriptor returns the access list for a new file or folder in dir. inherit holds the
// inheritance flags of its entries, in SDDL.
func privateDescriptor(dir, inherit string) (*windows.SECURITY_DESCRIPTOR, error) {
	caller, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, fmt.Errorf("look up this account: %w", err)
	}
	list := fmt.Sprintf("D:P(A;%[1]s;FA;;;SY)(A;%[1]s;FA;;;BA)(A;%[1]s;FA;;;%s)", inherit, caller.User.Sid)
	if folder, err := windows.GetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT,
		windows.DACL_SECURITY_INFORMATION); err == nil && folder != nil {
		list += serviceEntries(folder.String(), hasNode(dir), inherit)
	}
	return windows.SecurityDescriptorFromString(list)
}

// These patterns match inheritable SDDL entries: serviceEntry for a service's own SID, and
// accountEntry for any account that a service can run under. Groups such as Users, Everyone and
// Domain Users have abbreviations, and match neither.
var (
	serviceEntry = regexp.MustCompile(`\(A;OICI(ID)?;FA;;;S-1-5-80(-\d+){5}\)`)
	accountEntry = regexp.MustCompile(`\(A;OI\w*(;\w+;;;(?:LS|NS|LA|S-1-5-(?:21|80)(?:-\d+){4,5})\))`)
)

// serviceEntries returns the entries of a folder's access list that a service needs, or "" if the
// folder is not a service's. A folder is a service's if its list has a service's own SID, or if it
// holds a node.json: earlier releases left that SID out if the service ran under another account.
func serviceEntries(folder string, hasNode bool, inherit string) (entries string) {
	if !hasNode && !serviceEntry.MatchString(folder) {
		return ""
	}
	for _, entry := range accountEntry.FindAllStringSubmatch(folder, -1) {
		entries += "(A;" + inherit + entry[1]
	}
	return entries
}
