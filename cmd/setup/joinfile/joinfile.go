package joinfile

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster"
)

// Kind says what a file is for.
type Kind string

// The kinds of files. A command rejects a kind that it does not expect.
const (
	KindNode   Kind = "node"   // a new node's folder
	KindBackup Kind = "backup" // an existing node's folder, with the settings in use
	KindCA     Kind = "ca"     // the CA's certificate and key
)

// Manifest describes a file. Fields may be added without a new format.
type Manifest struct {
	Kind    Kind         `json:"kind"`
	Name    string       `json:"name,omitempty"` // the connector's name (init --name); empty for the default
	NodeID  string       `json:"node,omitempty"`
	Role    cluster.Role `json:"role,omitempty"`
	Created time.Time    `json:"created"`
	// LeaveStopped means that the cut-over from Moogsoft's connector may still be pending. "join"
	// then leaves the service stopped, unless the node has run or another member is up.
	LeaveStopped bool `json:"stopped,omitempty"`
	// UpdatesMembers marks a file from "members add". A machine on which this node has already run
	// takes only the Members from it.
	UpdatesMembers bool `json:"newMembers,omitempty"`
	// AdmittedLater means that the cluster admits the node only after later steps of "members add",
	// so "join" does not wait for that.
	AdmittedLater bool `json:"early,omitempty"`
	// People is the node's copy of the people, with the hashes of their tokens. Only a backup has it.
	People []byte `json:"people,omitempty"`
}

// File is the decrypted content of a join file, a backup or the CA's file.
type File struct {
	Manifest
	Files        map[string][]byte // by their path in the folder, with forward slashes
	OutsideFiles map[string][]byte // by the settings key that names them
}

// formatVersion is raised only if earlier releases would misread a file.
const formatVersion = 1

// manifestFile is the content of manifest.json.
type manifestFile struct {
	Format int `json:"format"`
	Manifest
}

// Names in the archive.
const (
	manifestName  = "manifest.json"
	filesPrefix   = "files/"
	outsidePrefix = "outside/"
)

// A node has about ten files of a few KiB. The limits leave room for the secrets of 32
// destinations, and for bundles of CA certificates.
const (
	maxBytes   = 16 << 20
	maxEntries = 4096
)

var errTooLarge = fmt.Errorf("the limit is %d files and %d MiB", maxEntries, maxBytes>>20)

// pack returns f as a tar archive.
func (f *File) pack() ([]byte, error) {
	manifest, err := json.MarshalIndent(manifestFile{Format: formatVersion, Manifest: f.Manifest}, "", "  ")
	if err != nil {
		return nil, err
	}
	entries := map[string][]byte{manifestName: manifest}
	for name, text := range f.Files {
		if !isLocalPath(name) {
			return nil, fmt.Errorf("%q is not a path in the node's folder", name)
		}
		entries[filesPrefix+name] = text
	}
	for key, text := range f.OutsideFiles {
		entries[outsidePrefix+url.QueryEscape(key)] = text
	}

	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		if err := w.WriteHeader(&tar.Header{
			Name:    name,
			Mode:    0o600,
			Size:    int64(len(entries[name])),
			ModTime: f.Created,
		}); err != nil {
			return nil, err
		}
		if _, err := w.Write(entries[name]); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	if len(entries) > maxEntries || archive.Len() > maxBytes {
		return nil, errTooLarge
	}
	return archive.Bytes(), nil
}

// isLocalPath reports whether a path stays inside its folder, on both Linux and Windows.
func isLocalPath(name string) bool {
	return fs.ValidPath(name) && name != "." && !strings.ContainsAny(name, `\:`) && filepath.IsLocal(name)
}

// unpack is the inverse of pack. It rejects a newer format, and paths that leave the folder.
func unpack(archive []byte) (*File, error) {
	entries, err := readTarEntries(archive)
	if err != nil {
		return nil, err
	}
	var manifest manifestFile
	if err := json.Unmarshal(entries[manifestName], &manifest); err != nil || manifest.Format < 1 {
		return nil, errors.New("it has no valid " + manifestName)
	}
	if manifest.Format > formatVersion {
		return nil, fmt.Errorf("a newer version wrote it (format %d): install that version on this machine", manifest.Format)
	}

	delete(entries, manifestName)
	f := &File{Manifest: manifest.Manifest, Files: map[string][]byte{}, OutsideFiles: map[string][]byte{}}
	for name, text := range entries {
		path, inside := strings.CutPrefix(name, filesPrefix)
		escaped, outside := strings.CutPrefix(name, outsidePrefix)
		key, err := url.QueryUnescape(escaped)
		switch {
		case inside && isLocalPath(path):
			f.Files[path] = text
		case outside && err == nil:
			f.OutsideFiles[key] = text
		default:
			return nil, fmt.Errorf("its entry %.80q is not a path in the node's folder", name)
		}
	}
	return f, nil
}

func readTarEntries(archive []byte) (map[string][]byte, error) {
	entries := map[string][]byte{}
	r := tar.NewReader(bytes.NewReader(archive))
	var size int64
	for {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return entries, nil
		}
		if err != nil {
			return nil, errors.New("it does not contain a tar archive")
		}
		if header.Typeflag == tar.TypeDir {
			continue
		}
		if _, twice := entries[header.Name]; twice || header.Typeflag != tar.TypeReg {
			return nil, fmt.Errorf("its entry %.80q is a link or a duplicate", header.Name)
		}
		if header.Size > maxBytes-size || len(entries) == maxEntries { // a sparse entry can be larger than the archive
			return nil, errTooLarge
		}
		size += header.Size
		entries[header.Name], err = io.ReadAll(r)
		if err != nil {
			return nil, errors.New("its archive is incomplete")
		}
	}
}
