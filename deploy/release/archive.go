package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// documents are the README and other files for readers. Each archive has them besides docs/ and
// deploy/.
var documents = []string{"README.md", "LICENSE", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "api/openapi.yaml"}

// entry is one file of an archive.
type entry struct {
	name         string // within the archive
	path         string // of the source file on disk
	isExecutable bool
}

// docsAndDeployFiles lists the files in docs/ and deploy/, sorted by name, without Go sources and
// without deploy/release.
func docsAndDeployFiles() ([]entry, error) {
	var all []entry
	add := func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && d.Name() == "release":
			return fs.SkipDir
		case d.Type().IsRegular() && filepath.Ext(p) != ".go":
			all = append(all, entry{name: filepath.ToSlash(p), path: p})
		}
		return nil
	}
	err := errors.Join(filepath.WalkDir("docs", add), filepath.WalkDir("deploy", add))
	slices.SortFunc(all, func(a, b entry) int { return strings.Compare(a.name, b.name) })
	return all, err
}

func createArchive(file string, pack func(io.Writer) error) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(pack(f), f.Close())
}

func fileMode(e entry) fs.FileMode {
	if e.isExecutable {
		return 0o755
	}
	return 0o644
}

func packTar(w io.Writer, dir string, entries []entry, stamp time.Time) error {
	zw, err := gzip.NewWriterLevel(w, gzip.BestCompression)
	if err != nil {
		return err
	}
	tw := tar.NewWriter(zw)
	for _, e := range entries {
		text, err := os.ReadFile(e.path)
		if err != nil {
			return err
		}
		h := &tar.Header{
			Name:     path.Join(dir, e.name),
			Mode:     int64(fileMode(e)),
			Size:     int64(len(text)),
			ModTime:  stamp,
			Typeflag: tar.TypeReg,
			Format:   tar.FormatPAX,
		}
		if err := tw.WriteHeader(h); err != nil {
			return err
		}
		if _, err := tw.Write(text); err != nil {
			return err
		}
	}
	return errors.Join(tw.Close(), zw.Close())
}

func packZip(w io.Writer, dir string, entries []entry, stamp time.Time) error {
	zw := zip.NewWriter(w)
	for _, e := range entries {
		text, err := os.ReadFile(e.path)
		if err != nil {
			return err
		}
		h := &zip.FileHeader{Name: path.Join(dir, e.name), Method: zip.Deflate, Modified: stamp}
		h.SetMode(fileMode(e))
		fw, err := zw.CreateHeader(h)
		if err != nil {
			return err
		}
		if _, err := fw.Write(text); err != nil {
			return err
		}
	}
	return zw.Close()
}
