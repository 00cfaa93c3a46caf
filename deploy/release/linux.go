package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"scomconnector/deploy/service"
)

// nfpm is the tool that builds debs and rpms.
const nfpm = "github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1"

// nfpmConfig is the needed part of nfpm's configuration. It is written as JSON, which nfpm's YAML
// parser accepts.
type nfpmConfig struct {
	Name        string            `json:"name"`
	Arch        string            `json:"arch"`
	Platform    string            `json:"platform"`
	Version     string            `json:"version"`
	Schema      string            `json:"version_schema"`
	Release     string            `json:"release"`
	Section     string            `json:"section"`
	Priority    string            `json:"priority"`
	Maintainer  string            `json:"maintainer"`
	Description string            `json:"description"`
	License     string            `json:"license"`
	MTime       time.Time         `json:"mtime"`
	NoGlobbing  bool              `json:"disable_globbing"`
	Depends     []string          `json:"depends"`
	Scripts     map[string]string `json:"scripts"`
	Contents    []packageFile     `json:"contents"`
	RPM         map[string]string `json:"rpm"`
}

type packageFile struct {
	Source string   `json:"src"`
	To     string   `json:"dst"`
	Info   fileInfo `json:"file_info"`
}

type fileInfo struct {
	Mode  fs.FileMode `json:"mode"`
	MTime time.Time   `json:"mtime"`
}

const docDir = "/usr/share/doc/scomconnector"

// add puts a file into the package.
func (r *nfpmConfig) add(source, to string, mode fs.FileMode) {
	r.Contents = append(r.Contents, packageFile{Source: source, To: to, Info: fileInfo{Mode: mode, MTime: r.MTime}})
}

// linuxPackage builds a deb or an rpm, and returns its name.
func (b *build) linuxPackage(ctx context.Context, kind string, entries []entry) (string, error) {
	const summary = "Forwards Microsoft SCOM alerts to Moogsoft and other destinations"
	config := nfpmConfig{
		Name:       "scomconnector",
		Arch:       b.arch,
		Platform:   "linux",
		Version:    packageVersion(b.version),
		Schema:     "none",
		Release:    "1",
		Section:    "net",
		Priority:   "optional",
		Maintainer: "scomconnector <root@localhost>",
		License:    projectLicense,
		MTime:      b.modTime,
		NoGlobbing: true,
		Description: summary + "\nSupports pagers, chats, ticket systems, log tables and webhooks,\n" +
			"and closes alerts in SCOM on request.\nRuns as one node, or as a cluster with automatic failover.",
		Scripts: map[string]string{},
		RPM:     map[string]string{"buildhost": "localhost", "summary": summary},
	}
	useraddProvider := map[string]string{"deb": "passwd", "rpm": "/usr/sbin/useradd"}
	config.Depends = []string{useraddProvider[kind]}
	for _, script := range []string{"postinstall", "preremove", "postremove"} {
		config.Scripts[script] = path.Join("deploy/release/linux", script+".sh")
	}
	if err := b.addPackageFiles(ctx, &config, kind, entries); err != nil {
		return "", err
	}

	text, err := json.Marshal(config)
	if err != nil {
		return "", err
	}
	configFile := filepath.Join(b.tempDir, kind+".yaml")
	if err := os.WriteFile(configFile, text, 0o600); err != nil {
		return "", err
	}

	name := packageName(kind, config.Version, b.arch)
	return name, runTool(ctx, nfpm, "package", "--config", configFile, "--packager", kind, "--target",
		filepath.Join(b.out, name))
}

// packageName returns the conventional file name of a deb or an rpm.
func packageName(kind, version, arch string) string {
	if kind == "deb" {
		return fmt.Sprintf("scomconnector_%s-1_%s.deb", version, arch)
	}
	return fmt.Sprintf("scomconnector-%s-1.%s.rpm",
		version, map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[arch])
}

// addPackageFiles adds the files of the archive to the package, and the generated ones: the systemd
// unit, the man pages, the shell completions and the bill of materials.
func (b *build) addPackageFiles(ctx context.Context, config *nfpmConfig, kind string, entries []entry) error {
	for _, e := range entries {
		if e.isExecutable {
			config.add(e.path, service.PackagedProgram, 0o755)
			continue
		}
		config.add(e.path, path.Join(docDir, e.name), 0o644)
	}
	config.add("LICENSE", path.Join(docDir, "copyright"), 0o644)

	zshDir := map[string]string{"deb": "vendor-completions", "rpm": "site-functions"}
	generated := []struct {
		to   string
		text func() ([]byte, error)
	}{
		{service.PackagedUnitFile, func() ([]byte, error) { return []byte(service.PackagedUnitText()), nil }},
		{"/usr/share/bash-completion/completions/scomconnector", func() ([]byte, error) {
			return b.programOutput(ctx, "completion", "bash")
		}},
		{"/usr/share/zsh/" + zshDir[kind] + "/_scomconnector", func() ([]byte, error) {
			return b.programOutput(ctx, "completion", "zsh")
		}},
		{"/usr/share/fish/vendor_completions.d/scomconnector.fish", func() ([]byte, error) {
			return b.programOutput(ctx, "completion", "fish")
		}},
		{docDir + "/completion.ps1", func() ([]byte, error) { return b.programOutput(ctx, "completion", "powershell") }},
	}
	for _, g := range generated {
		text, err := g.text()
		if err != nil {
			return fmt.Errorf("%s: %w", g.to, err)
		}
		file := filepath.Join(b.tempDir, kind+strings.ReplaceAll(g.to, "/", "-"))
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return err
		}
		config.add(file, g.to, 0o644)
	}

	if err := b.addManPages(ctx, config); err != nil {
		return fmt.Errorf("man pages: %w", err)
	}

	bill := filepath.Join(b.tempDir, "sbom.cdx.json")
	config.add(bill, path.Join(docDir, "sbom.cdx.json"), 0o644)
	return b.writeSBOM(ctx, bill)
}

func (b *build) addManPages(ctx context.Context, config *nfpmConfig) error {
	dir, err := os.MkdirTemp(b.tempDir, "man")
	if err != nil {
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
		if err := os.WriteFile(file, compressed, 0o600); err != nil {
			return err
		}
		config.add(file, "/usr/share/man/man1/"+page.Name()+".gz", 0o644)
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
