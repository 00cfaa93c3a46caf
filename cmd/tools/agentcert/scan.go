package agentcert

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster/datadir"
	"scomconnector/poller/kit/certfile"
)

// maxRequestFiles limits the number of files in a scanned folder, because others can write to a
// share.
const maxRequestFiles = 10_000

// State is the processing state of a request.
type State string

// The states of a request.
const (
	StateWaiting  State = "waiting"  // needs approval by a person, or by the list of expected names
	StateSigned   State = "signed"   // this key already has a certificate
	StateReplaced State = "replaced" // it was signed, but another key for the name has a newer certificate
	StateUnusable State = "unusable" // the file is not a request, or SCOM could not use its certificate
)

// FoundRequest is a request file that ScanRequests has found, with its state.
type FoundRequest struct {
	File          string   `json:"file"`
	State         State    `json:"state"`
	Name          string   `json:"name,omitempty"`
	Machine       string   `json:"machine,omitempty"` // where the request claims to have been made
	User          string   `json:"user,omitempty"`
	Warnings      []string `json:"doubts,omitempty"`
	Problem       string   `json:"problem,omitempty"`   // why the request is unusable
	InstallerFile string   `json:"installer,omitempty"` // path of the installer, once it exists

	// ConfirmReason says why a person must confirm the request even if its name is expected. It is
	// empty otherwise.
	ConfirmReason string `json:"ask,omitempty"`

	// Truncated is true if the request is unusable because its end is missing. The file may still
	// be being written.
	Truncated bool `json:"-"`

	request *Request   // nil if the request is unusable
	issued  IssuedCert // the request's certificate, once it is signed
}

// RequestExtensions lists the file extensions of requests, for use in messages.
const RequestExtensions = ".req, .csr or .p10"

var requestExtensions = []string{".req", ".csr", ".p10"}

// installerSuffix follows the machine's name in the name of its installer.
const installerSuffix = "-install.cmd"

// ScanRequests reads the request at path, or all requests in the folder at path. skipped has the
// names of the folder's other files, except installers and .inf files. In a folder, an unsigned
// request with the wrong file extension is reported as unusable.
func (a *Authority) ScanRequests(path string, now time.Time) (found []FoundRequest, skipped []string, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil, err
	}
	files := []string{path}
	if info.IsDir() {
		if a.containsPath(path) {
			return nil, nil, fmt.Errorf("%s is in the CA's folder: others must not be able to write there", path)
		}
		if files, err = listCandidateFiles(path); err != nil {
			return nil, nil, err
		}
	}

	issued, err := a.ListIssued()
	if err != nil {
		return nil, nil, err
	}
	found = make([]FoundRequest, 0, len(files))
	for _, file := range files {
		request, err := a.inspectFile(file, issued, now)
		if info.IsDir() && !slices.Contains(requestExtensions, strings.ToLower(filepath.Ext(file))) {
			isMalformedRequest := request.State != StateWaiting && err != nil && hasRequestHeader(file)
			if request.State != StateWaiting && !isMalformedRequest { // already signed, or not a request
				skipped = append(skipped, filepath.Base(file))
				continue
			}
			err = errors.New("this request is skipped, because its name does not end with " + RequestExtensions + ": rename it")
		}
		if err != nil {
			request = FoundRequest{
				File:      file,
				State:     StateUnusable,
				Problem:   err.Error(),
				Truncated: errors.Is(err, ErrTruncated),
			}
		}
		found = append(found, request)
	}
	flagDuplicateNames(found)
	return found, skipped, nil
}

// hasRequestHeader reports whether the file contains the PEM label of a certificate request.
func hasRequestHeader(file string) bool {
	data, err := readRegularFile(file)
	return err == nil && bytes.Contains(certfile.Decode(data), []byte("CERTIFICATE REQUEST-----"))
}

// flagDuplicateNames requires confirmation for all waiting requests with one name if their keys
// differ. A person must decide which key is the machine's.
func flagDuplicateNames(found []FoundRequest) {
	keysByName := map[string]map[string]bool{}
	for _, f := range found {
		if f.State != StateWaiting {
			continue
		}
		if keysByName[f.Name] == nil {
			keysByName[f.Name] = map[string]bool{}
		}
		keysByName[f.Name][f.request.KeyHash] = true
	}

	for i := range found {
		f := &found[i]
		if f.State == StateWaiting && len(keysByName[f.Name]) > 1 {
			f.ConfirmReason = cmp.Or(f.ConfirmReason, "there are requests with different keys for "+f.Name)
		}
	}
}

// listCandidateFiles returns the paths in dir, sorted, without the files that agentcert itself
// writes.
func listCandidateFiles(dir string) ([]string, error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	names, err := d.Readdirnames(maxRequestFiles + 1)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if len(names) > maxRequestFiles {
		return nil, fmt.Errorf("%s has more than %d files: move the signed requests elsewhere", dir, maxRequestFiles)
	}
	slices.Sort(names)
	var files []string
	for _, name := range names {
		if !strings.HasSuffix(name, installerSuffix) && !strings.HasSuffix(name, ".inf") {
			files = append(files, filepath.Join(dir, name))
		}
	}
	return files, nil
}

// inspectFile parses a request, and determines its state from the issued certificates, which must
// be sorted by expiry.
func (a *Authority) inspectFile(file string, issued []IssuedCert, now time.Time) (FoundRequest, error) {
	data, err := readRegularFile(file)
	if err != nil {
		return FoundRequest{}, err
	}
	r, err := parseRequest(data)
	if err != nil {
		return FoundRequest{}, err
	}

	found := FoundRequest{
		File:     file,
		State:    StateWaiting,
		Name:     r.Name,
		Machine:  r.Machine,
		User:     r.User,
		Warnings: r.Warnings,
		request:  r,
	}
	isServer, err := a.IsServer(r.Name)
	if err != nil {
		return FoundRequest{}, err
	}
	if isServer {
		found.ConfirmReason = "it is one of SCOM's own servers"
	}

	for _, cert := range issued {
		switch {
		case cert.KeyHash == r.KeyHash && cert.Name == r.Name && now.Before(cert.ExpiresAt):
			found.State = StateSigned
			found.issued = cert
		case cert.Name == r.Name && found.State == StateSigned:
			found.State = StateReplaced
		case cert.Name == r.Name && now.Before(cert.ExpiresAt.Add(-RenewBefore)):
			found.ConfirmReason = fmt.Sprintf("%s has another certificate, valid until %s",
				r.Name, cert.ExpiresAt.Format(time.DateOnly))
		}
	}
	return found, nil
}

// readRegularFile reads at most one byte more than maxRequestBytes from a regular file. It rejects
// other files, because a share may hold devices, pipes and links.
func readRegularFile(path string) ([]byte, error) {
	if info, err := os.Lstat(path); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() {
		return nil, errors.New("this is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxRequestBytes+1))
}

// IssueInstaller signs the request if it is waiting, and writes its installer into the folder out.
// The installer gets its final name only once it is complete.
func (a *Authority) IssueInstaller(found *FoundRequest, out string, now time.Time) error {
	if a.containsPath(out) {
		return fmt.Errorf("%s is in the CA's folder: others need the installer, and must not see the key", out)
	}
	if found.State == StateWaiting {
		issued, err := a.Sign(found.request, now)
		if err != nil {
			return err
		}
		found.State = StateSigned
		found.issued = issued
	}

	script, err := a.Installer(found.issued)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	found.InstallerFile = filepath.Join(out, found.Name+installerSuffix)
	return writePublicFile(found.InstallerFile, script)
}

// writePublicFile writes a file that others may read, through a temporary file and a rename. It
// does not follow a link that somebody has put in the file's place on the share.
func writePublicFile(path string, data []byte) error {
	tmp := path + ".new"
	if err := os.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644) //nolint:gosec // it holds no secret, and the agent's administrator reads it
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = datadir.Rename(tmp, path)
	}
	if err != nil {
		os.Remove(tmp)
	}
	return err
}

// HasInstaller reports whether the folder out has the unchanged installer of a signed request. If
// so, it sets f.InstallerFile.
func (a *Authority) HasInstaller(f *FoundRequest, out string) bool {
	path := filepath.Join(out, f.Name+installerSuffix)
	if f.State != StateSigned {
		return false
	}
	want, err := a.Installer(f.issued)
	if err != nil {
		return false
	}
	if existing, err := readRegularFile(path); err != nil || !bytes.Equal(existing, want) {
		return false
	}
	f.InstallerFile = path
	return true
}
