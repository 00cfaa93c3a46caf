// Command release builds the files that operators install: for each platform an archive, a bill of
// materials, and the packages of its operating system. The Makefile runs it. Start with the
// function release in main.go.
//
// Builds are reproducible: the same sources and the same versions of Go and of the other tools
// produce the same bytes on every machine, so that anybody can check SHA256SUMS.
//
//	go run ./deploy/release -version v1.0.0 -out dist
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

func main() {
	var opts options
	flag.StringVar(&opts.version, "version", "dev", "what scomconnector version says")
	flag.StringVar(&opts.revision, "revision", "", "the commit that scomconnector version names")
	flag.StringVar(&opts.out, "out", "dist", "folder for the results")
	targets := flag.String("targets", "linux/amd64,linux/arm64,windows/amd64", "GOOS/GOARCH, with commas")
	kinds := flag.String("kinds", strings.Join(allKinds, ","), "what to build, with commas")
	flag.StringVar(&opts.program, "program", "", "pack this program instead of building one; for tests of upgrades")
	sdkOnly := flag.Bool("scomsdk", false, "build only scomsdk.exe")
	licensesOf := flag.String("licenses", "", "only write "+licensesFile+" next to this program")
	samplesOnly := flag.Bool("samples", false, "only write the samples that the sources keep of the version")
	flag.Parse()
	opts.targets = strings.Split(*targets, ",")
	opts.kinds = strings.Split(*kinds, ",")

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	var err error
	switch {
	case *sdkOnly:
		err = buildSDKBridgeOnly(ctx, opts.out)
	case *licensesOf != "":
		err = writeLicensesOnly(ctx, *licensesOf)
	case *samplesOnly:
		err = writeSamples(ctx, opts.version)
	default:
		err = release(ctx, opts)
	}
	stop()

	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// allKinds are the kinds of output. A package is built only for its own operating system.
var allKinds = []string{"archive", "sbom", "deb", "rpm", "msi"}

// options holds the flags of a release.
type options struct {
	version  string
	revision string
	out      string
	targets  []string // each as GOOS/GOARCH
	kinds    []string // a subset of allKinds
	program  string   // path of the program to pack; if empty, it is compiled
}

// releaseVersionPattern matches the version of a real release, which operators may run for years.
// Other versions, such as "dev", are for experiments.
var releaseVersionPattern = regexp.MustCompile(`^v\d+\.\d+\.\d+$`)

// release builds the requested files for every target, and writes their checksums.
func release(ctx context.Context, opts options) error {
	if releaseVersionPattern.MatchString(opts.version) {
		if err := checkSamples(opts.version); err != nil {
			return err
		}
	}

	if err := os.MkdirAll(opts.out, 0o755); err != nil {
		return err
	}
	stamp, err := buildTime(ctx)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "scomconnector-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)

	common := sharedState{tempDir: work}
	var files []string
	if slices.Contains(opts.kinds, "archive") || slices.Contains(opts.kinds, "msi") {
		common.sdkFiles, err = buildSDKBridge(ctx, opts.out)
		if err != nil {
			return err
		}
		for _, f := range common.sdkFiles {
			files = append(files, f.name)
		}
	}

	for _, target := range opts.targets {
		goos, arch, ok := strings.Cut(target, "/")
		if !ok {
			return fmt.Errorf("%q is not GOOS/GOARCH", target)
		}
		b := build{
			options:     opts,
			goos:        goos,
			arch:        arch,
			modTime:     stamp,
			baseName:    fmt.Sprintf("scomconnector-%s-%s-%s", opts.version, goos, arch),
			sharedState: &common,
		}
		made, err := b.run(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", target, err)
		}
		files = append(files, made...)
	}

	if err := writeChecksums(opts.out, files); err != nil {
		return err
	}
	return common.skipped.report()
}

// writeChecksums writes SHA256SUMS for the files in out, and prints their paths.
func writeChecksums(out string, files []string) error {
	slices.Sort(files)
	var sums strings.Builder
	for _, file := range files {
		content, err := os.ReadFile(filepath.Join(out, file))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(content), file)
		fmt.Println(filepath.Join(out, file))
	}
	return os.WriteFile(filepath.Join(out, "SHA256SUMS"), []byte(sums.String()), 0o644)
}

// skippedFiles lists the files that were not built because a tool is missing, each with the reason.
type skippedFiles []string

func (l *skippedFiles) add(file, reason string) { *l = append(*l, file+": "+reason) }

// report prints the skipped files. They are an error only if SCOMCONNECTOR_REAL is set.
func (l *skippedFiles) report() error {
	for _, line := range *l {
		fmt.Fprintln(os.Stderr, "not built:", line)
	}
	if len(*l) > 0 && os.Getenv("SCOMCONNECTOR_REAL") != "" {
		return errors.New("not everything was built")
	}
	return nil
}

// buildTime returns the modification time for all packed files: SOURCE_DATE_EPOCH, or else the time
// of the commit. The current time would make the build irreproducible.
func buildTime(ctx context.Context) (time.Time, error) {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if text == "" {
		commit, err := exec.CommandContext(ctx, "git", "log", "-1", "--format=%ct").Output()
		if err != nil {
			return time.Time{}, fmt.Errorf("cannot find the commit's time; set SOURCE_DATE_EPOCH instead: %w", err)
		}
		text = strings.TrimSpace(string(commit))
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
	}
	return time.Unix(seconds, 0).UTC(), nil
}
