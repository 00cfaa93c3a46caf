package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/windows"
)

func TestOnlyAServicesFolderAddsToTheAccessList(t *testing.T) {
	caller, _ := windows.GetCurrentProcessToken().GetTokenUser()
	const service, account = ";FA;;;S-1-5-80-1-2-3-4-5)", ";FA;;;S-1-5-21-1-2-3-1104)"
	const open = "(A;OICI;FR;;;BU)(A;OICI;FR;;;WD)(A;OICI;FR;;;AU)(A;OICI;FR;;;S-1-5-80-0)"
	for name, c := range map[string]struct {
		folder string
		node   bool
		want   string
	}{
		"an open folder":                {open + "(A;OICI" + account, false, ""},
		"System32":                      {open + "(A;" + service + "(A;CIIO" + service, false, ""},
		"a node in an open folder":      {open, true, ""},
		"a service":                     {"(A;OICI" + service, false, "(A;" + service},
		"below a service's folder":      {"(A;OICIID" + service, false, "(A;" + service},
		"a gateway with --account":      {"(A;OICI" + account + "(A;OICI" + service, false, "(A;" + account + "(A;" + service},
		"an earlier release's account":  {"(A;OICI" + account, true, "(A;" + account},
		"NetworkService may only read":  {"(A;OICI;FR;;;S-1-5-20)", true, "(A;;FR;;;NS)"},
		"an entry for the folder alone": {"(A;" + account, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			folder := descriptor(t, "D:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)"+c.folder)
			if got := serviceEntries(folder.String(), c.node, ""); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
	got, err := privateDescriptor(os.TempDir(), "OICI")
	want := descriptor(t, "D:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)(A;OICI;FA;;;"+caller.User.Sid.String()+")")
	if err != nil || got.String() != want.String() {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func descriptor(t *testing.T, text string) *windows.SECURITY_DESCRIPTOR {
	t.Helper()
	sd, err := windows.SecurityDescriptorFromString(text)
	if err != nil {
		t.Fatal(err)
	}
	return sd
}

func TestCreatingWithAnAccessListOverwritesNothing(t *testing.T) {
	dir := filepath.Join(os.TempDir(), RandomID(), "sub") // Wine 8 cannot remove a t.TempDir
	defer os.RemoveAll(filepath.Dir(dir))
	if err := errors.Join(MkdirAll(dir+`\`, 0o700), MkdirAll(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	f, err := Create(filepath.Join(dir, "key"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
	if _, err := Create(f.Name(), 0o600); !errors.Is(err, os.ErrExist) {
		t.Errorf("a second file: got %v, want ErrExist", err)
	}
	if err := Mkdir(dir, 0o700); !errors.Is(err, os.ErrExist) {
		t.Errorf("a second folder: got %v, want ErrExist", err)
	}
	if MkdirAll(f.Name(), 0o700) == nil {
		t.Error("a file was taken for a folder")
	}
}
