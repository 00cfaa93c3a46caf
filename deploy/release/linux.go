package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"scomconnector/deploy/service"
)

// nfpm is the tool that builds debs and rpms.
const nfpm = "github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1"

// linuxPackage builds a deb or an rpm as linux/nfpm.yaml describes it, and returns its name.
func (b *build) linuxPackage(ctx context.Context, kind string, entries []entry) (string, error) {
	stage, err := os.MkdirTemp(b.tempDir, kind)
	if err != nil {
		return "", err
	}
	if err := b.stageLinuxFiles(ctx, stage, entries); err != nil {
		return "", err
	}

	version := packageVersion(b.version)
	name := packageName(kind, version, b.arch)
	variables := []string{
		"ARCH=" + b.arch, "VERSION=" + version, "PROGRAM=" + b.program, "STAGE=" + stage,
		fmt.Sprint("SOURCE_DATE_EPOCH=", b.modTime.Unix()),
	}
	return name, runTool(ctx, nfpm, variables,
		"package", "--config", "deploy/release/linux/nfpm.yaml", "--packager", kind,
		"--target", filepath.Join(b.out, name))
}

// packageName returns the conventional file name of a deb or an rpm.
func packageName(kind, version, arch string) string {
	if kind == "deb" {
		return fmt.Sprintf("scomconnector_%s-1_%s.deb", version, arch)
	}
	return fmt.Sprintf("scomconnector-%s-1.%s.rpm",
		version, map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[arch])
}

// stageLinuxFiles writes the documents of the archive into the folder stage, and the generated files: the
// systemd unit, the shell completions, the man pages and the bill of materials.
func (b *build) stageLinuxFiles(ctx context.Context, stage string, entries []entry) (err error) {
	files := map[string][]byte{"unit": []byte(service.PackagedUnitText())}
	for _, e := range entries {
		if e.isExecutable {
			continue
		}
		if files["doc/"+e.name], err = os.ReadFile(e.path); err != nil {
			return err
		}
	}
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		if files[shell], err = b.programOutput(ctx, "completion", shell); err != nil {
			return fmt.Errorf("completion for %s: %w", shell, err)
		}
	}

	for name, text := range files {
		file := filepath.Join(stage, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, text, 0o600)); err != nil {
			return err
		}
	}
	if err := b.writeManPages(ctx, filepath.Join(stage, "man")); err != nil {
		return fmt.Errorf("man pages: %w", err)
	}
	return b.writeSBOM(ctx, filepath.Join(stage, "doc", "sbom.cdx.json"))
}

// writeManPages creates the folder dir, with each page and its compressed copy.
func (b *build) writeManPages(ctx context.Context, dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if _, err := b.programOutput(ctx, "package-man", dir); err != nil {
		return err
	}
	pages, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	for _, page := range pages {
		file := filepath.Join(dir, page.Name())
		compressed, err := gzipped(os.ReadFile(file))
		if err != nil {
			return err
		}
		if err := os.WriteFile(file+".gz", compressed, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// programOutput runs the program and returns its output. A program for another platform cannot run
// here, so it compiles one for this machine if there is none yet.
func (b *build) programOutput(ctx context.Context, args ...string) ([]byte, error) {
	if b.hostProgram == "" {
		hostBuild := *b
		hostBuild.goos = runtime.GOOS
		hostBuild.arch = runtime.GOARCH
		hostBuild.program = filepath.Join(b.tempDir, "speaker")
		if err := hostBuild.compile(ctx); err != nil {
			return nil, err
		}
		b.hostProgram = hostBuild.program
	}
	cmd := exec.CommandContext(ctx, b.hostProgram, args...)
	cmd.Env = append(os.Environ(), fmt.Sprint("SOURCE_DATE_EPOCH=", b.modTime.Unix())) // the man pages' date
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil, fmt.Errorf("%w: %s", err, failed.Stderr)
	}
	return out, err
}

// gzipped compresses text. It passes err through, so that it can wrap a call.
func gzipped(text []byte, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(text)
	err = errors.Join(err, w.Close()) // Close writes the remaining data
	return b.Bytes(), err
}
