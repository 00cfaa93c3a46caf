package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"time"
)

// build builds the files of a release for one platform.
type build struct {
	options
	goos, arch string
	modTime    time.Time // modification time of every packed file
	baseName   string    // name of the archive, without its extension
	modules    []module  // the modules linked into the program
	*sharedState
}

// sharedState is the state that all builds of one release share.
type sharedState struct {
	tempDir     string  // removed at the end of the release
	hostProgram string  // path of a build of the program that runs on this machine
	sdkFiles    []entry // scomsdk.exe and its source, which are packed only for Windows
	skipped     skippedFiles
}

// run compiles the program, unless one was given, and builds each requested kind of output. It
// returns the names of the files that it wrote to b.out.
func (b *build) run(ctx context.Context) (files []string, err error) {
	if b.program == "" {
		b.program = filepath.Join(b.tempDir, b.baseName)
		if err := b.compile(ctx); err != nil {
			return nil, err
		}
		if b.goos == runtime.GOOS && b.arch == runtime.GOARCH {
			b.hostProgram = b.program
		}
	}

	b.modules, err = linkedModules(ctx, b.program)
	if err != nil {
		return nil, err
	}
	entries, err := b.archiveEntries()
	if err != nil {
		return nil, err
	}

	for _, kind := range b.kinds {
		var file string
		switch {
		case kind == "archive":
			file, err = b.writeArchive(entries)
		case kind == "sbom":
			file = b.baseName + ".cdx.json"
			err = b.writeSBOM(ctx, filepath.Join(b.out, file))
		case b.goos == "linux" && (kind == "deb" || kind == "rpm"):
			file, err = b.linuxPackage(ctx, kind, entries)
		case b.goos == "windows" && kind == "msi":
			file, err = b.windowsPackage(ctx, entries)
		case !slices.Contains(allKinds, kind):
			err = fmt.Errorf("nothing of that kind is built: there are %v", allKinds)
		}
		if errors.Is(err, errCannotDownload) {
			b.skipped.add("the "+kind+" of "+b.baseName, err.Error())
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", kind, err)
		}
		if file != "" {
			files = append(files, file)
		}
	}
	return files, nil
}

// compile builds the program. It overrides Go's environment variables, so that the settings of this
// machine do not change the result.
func (b *build) compile(ctx context.Context) error {
	ldflags := "-s -w -buildid= -X scomconnector/cmd/cli.linkedVersion=" + b.version +
		" -X scomconnector/cmd/cli.linkedRevision=" + b.revision
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false", "-ldflags", ldflags, "-o", b.program,
		"./cmd/scomconnector")
	cmd.Env = append(os.Environ(), "GOOS="+b.goos, "GOARCH="+b.arch, "CGO_ENABLED=0", "GOFLAGS=", "GOAMD64=v1",
		"GOARM64=v8.0", "GOEXPERIMENT=")
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build: %w\n%s", err, text)
	}
	return nil
}

var errCannotDownload = errors.New("cannot download a tool")

// runTool runs a Go program, given as PACKAGE@VERSION. That keeps the tool's dependencies out of
// go.mod, where they would raise the versions of the product's dependencies.
func runTool(ctx context.Context, tool string, variables []string, args ...string) error {
	cmd := exec.CommandContext(ctx, "go", append([]string{"run", tool}, args...)...)
	// As in compile, to share the build cache.
	cmd.Env = append(os.Environ(), "GOFLAGS=-trimpath", "CGO_ENABLED=0", "GOOS=", "GOARCH=")
	cmd.Env = append(cmd.Env, variables...)
	out, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return nil
	case bytes.HasPrefix(out, []byte("go: ")) && bytes.Contains(out, []byte(tool)):
		return fmt.Errorf("%w: %s", errCannotDownload, bytes.TrimSpace(out))
	}
	return fmt.Errorf("%s: %w\n%s", tool, err, out)
}

// archiveEntries writes the licence file and lists the files of the archive. The packages contain
// these files too.
func (b *build) archiveEntries() ([]entry, error) {
	binary := "scomconnector"
	if b.goos == "windows" {
		binary += ".exe"
	}
	if err := writeLicenses(b.tempDir, b.modules); err != nil {
		return nil, err
	}

	entries := []entry{{binary, b.program, true}, {licensesFile, filepath.Join(b.tempDir, licensesFile), false}}
	for _, file := range documents {
		entries = append(entries, entry{name: file, path: filepath.FromSlash(file)})
	}
	if b.goos == "windows" {
		entries = append(entries, b.sdkFiles...)
	}
	deploy, err := docsAndDeployFiles()
	return append(entries, deploy...), err
}

// writeArchive writes a .zip for Windows, or else a .tar.gz, and returns its name.
func (b *build) writeArchive(entries []entry) (string, error) {
	file := b.baseName + ".tar.gz"
	pack := packTar
	if b.goos == "windows" {
		file = b.baseName + ".zip"
		pack = packZip
	}
	return file, createArchive(filepath.Join(b.out, file), func(w io.Writer) error {
		return pack(w, b.baseName, entries, b.modTime)
	})
}
