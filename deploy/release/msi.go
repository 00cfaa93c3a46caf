package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"html"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"text/template"
	"time"
	"uuid"
)

// msiData is the data for the templates in msiTemplateDir.
type msiData struct {
	Product, Package string   // GUIDs
	Version, Full    string   // the numeric MSI version, and the version that the program prints
	Files            string   // WiX XML for the folders and files
	Components       []string // IDs of the components, one for each file
	queries          []string // SQL that adds the file versions, which wixl leaves out
}

const msiTemplateDir = "deploy/release/windows"

// extraTables are the MSI tables that wixl cannot create, in the order in which msibuild adds them.
var extraTables = []string{"CustomAction", "InstallExecuteSequence", "Environment", "Upgrade", "AppSearch",
	"RegLocator",
	"LaunchCondition"}

// windowsPackage builds the MSI from the files of the archive, and returns its name. If wixl or
// msibuild is missing, it records the package as skipped and returns "".
func (b *build) windowsPackage(ctx context.Context, entries []entry) (string, error) {
	name := fmt.Sprintf("scomconnector-%s-%s.msi", packageVersion(b.version), b.arch)
	for tool, debianPackage := range map[string]string{"wixl": "wixl", "msibuild": "msitools"} {
		if !isInstalled(tool) {
			b.skipped.add(name, "there is no "+tool+" here; Debian's package "+debianPackage+" has it")
			return "", nil
		}
	}

	version, err := msiVersion(b.version, b.modTime)
	if err != nil {
		return "", err
	}
	completionScript, err := b.programOutput(ctx, "completion", "powershell")
	if err != nil {
		return "", err
	}
	completion := filepath.Join(b.tempDir, "completion.ps1")
	if err := os.WriteFile(completion, completionScript, 0o600); err != nil {
		return "", err
	}
	entries = append(slices.Clone(entries), entry{
		name: "completion.ps1",
		path: completion,
	}, entry{name: "next-steps.txt", path: msiTemplateDir + "/next-steps.txt"})

	data := msiData{
		Product: derivedGUID("product", b.version, b.arch),
		Package: derivedGUID("package", b.version, b.arch, b.modTime.String()),
		Version: version,
		Full:    b.version,
	}
	dir := filepath.Join(b.tempDir, "msi")
	if err := b.stageFiles(&data, dir, entries); err != nil {
		return "", err
	}
	for _, templateFile := range append([]string{"product.wxs"}, extraTables...) {
		if !strings.Contains(templateFile, ".") {
			templateFile += ".idt"
		}
		if err := renderTemplate(filepath.Join(msiTemplateDir, templateFile), filepath.Join(dir, templateFile),
			data); err != nil {
			return "", err
		}
	}

	started := time.Now()
	file, err := filepath.Abs(filepath.Join(b.out, name))
	if err != nil {
		return "", err
	}
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if err := runDeterministic(ctx, dir, "wixl", "--arch", "x64", "--output", file, "product.wxs"); err != nil {
		return "", err
	}

	args := []string{file, "-i"}
	for _, table := range extraTables {
		args = append(args, table+".idt")
	}
	for _, query := range data.queries {
		args = append(args, "-q", query)
	}
	err = errors.Join(runDeterministic(ctx, dir, "msibuild", args...),
		runDeterministic(ctx, dir, "msibuild", file, "-s", "scomconnector "+b.version, "scomconnector",
			"x64;1033", "{"+strings.ToUpper(data.Package)+"}"))
	if err != nil {
		return "", err
	}
	return name, patchSummaryTimes(file, started, b.modTime)
}

func isInstalled(tool string) bool {
	_, err := exec.LookPath(tool)
	return err == nil
}

// runDeterministic runs a tool with address space randomisation turned off. The tools write their
// tables in the order of memory addresses, which must be the same in every build.
func runDeterministic(ctx context.Context, dir, tool string, args ...string) error {
	arch := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]
	cmd := exec.CommandContext(ctx, "setarch", append([]string{arch, "--addr-no-randomize", tool}, args...)...)
	cmd.Dir = dir
	// The environment is fixed too, because its size shifts the addresses.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "TZ=UTC", "LC_ALL=C.UTF-8"}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", tool, err, out)
	}
	return nil
}

func renderTemplate(from, to string, data msiData) error {
	t, err := template.ParseFiles(from)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	return errors.Join(t.Execute(&b, data), os.WriteFile(to, b.Bytes(), 0o600))
}

// stageFiles copies the entries to dir, with the release's modification time, and describes them in
// data.
func (b *build) stageFiles(data *msiData, dir string, entries []entry) error {
	slices.SortStableFunc(entries, func(a, b entry) int { return strings.Compare(path.Dir(a.name), path.Dir(b.name)) })
	var wix strings.Builder
	var openFolders []string // the Directory elements below INSTALLDIR that are not closed yet
	for i, item := range entries {
		text, err := os.ReadFile(item.path)
		if err != nil {
			return err
		}
		copied := filepath.Join(dir, fmt.Sprintf("file%d", i))
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(copied, text, 0o600),
			os.Chtimes(copied, b.modTime, b.modTime)); err != nil {
			return err
		}

		var folder []string
		if strings.Contains(item.name, "/") {
			folder = strings.Split(path.Dir(item.name), "/")
		}
		common := 0
		for common < min(len(openFolders), len(folder)) && openFolders[common] == folder[common] {
			common++
		}
		wix.WriteString(strings.Repeat("</Directory>\n", len(openFolders)-common))
		for j := common; j < len(folder); j++ {
			fmt.Fprintf(&wix, "<Directory Id=\"D%s\" Name=\"%s\">\n",
				rowID(strings.Join(folder[:j+1], "/")), html.EscapeString(folder[j]))
		}
		openFolders = folder

		component := fmt.Sprintf("C%s", rowID(item.name))
		file := "F" + rowID(item.name)
		if item.name == "scomconnector.exe" {
			component = "ProgramComponent"
			file = "Program"
		}
		fmt.Fprintf(&wix,
			"<Component Id=\"%s\" Guid=\"%s\" Win64=\"yes\"><File Id=\"%s\" Name=\"%s\" Source=\"%s\" KeyPath=\"yes\"/></Component>\n",
			component, derivedGUID("component", item.name), file, html.EscapeString(path.Base(item.name)),
			filepath.Base(copied))
		data.Components = append(data.Components, component)

		version, err := parseFileVersion(text)
		if err != nil {
			return fmt.Errorf("read the version of %s: %w", item.name, err)
		}
		if version.numbers != "" {
			data.queries = append(data.queries,
				fmt.Sprintf("UPDATE `File` SET `Version` = '%s', `Language` = '%s' WHERE `File` = '%s'",
					version.numbers, version.languages, file),
				fmt.Sprintf("DELETE FROM `MsiFileHash` WHERE `File_` = '%s'", file))
		}
	}
	wix.WriteString(strings.Repeat("</Directory>\n", len(openFolders)))
	data.Files = wix.String()
	return nil
}

// derivedGUID returns a GUID that depends only on parts.
func derivedGUID(parts ...string) string {
	sum := sha256.Sum256([]byte("scomconnector\x00" + strings.Join(parts, "\x00")))
	sum[6] = sum[6]&0x0f | 0x80 // UUID version 8: custom
	sum[8] = sum[8]&0x3f | 0x80 // the standard variant
	return uuid.UUID(sum[:16]).String()
}

// rowID returns an ID for name that is short enough to be the key of a row in an MSI table.
func rowID(name string) string { return strings.ReplaceAll(derivedGUID(name), "-", "") }

// patchSummaryTimes overwrites the creation and last-saved times in the MSI's summary with modTime.
// The tools always write the current time, so it searches for the two times between started and
// now.
func patchSummaryTimes(file string, started, modTime time.Time) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}

	const fileTimeTag = 0x40 // VT_FILETIME, which precedes each time
	found := 0
	for i := 0; i+12 <= len(text); i += 4 { // properties are aligned
		if binary.LittleEndian.Uint32(text[i:]) != fileTimeTag {
			continue
		}
		field := text[i+4 : i+12]
		written := fromFileTime(binary.LittleEndian.Uint64(field))
		if written.Before(started.Add(-2*time.Second)) || written.After(time.Now().Add(2*time.Second)) {
			continue
		}
		binary.LittleEndian.PutUint64(field, toFileTime(modTime))
		found++
	}

	if found != 2 {
		return fmt.Errorf("%s: found %d times at which it was made, want 2", filepath.Base(file), found)
	}
	return os.WriteFile(file, text, 0o644)
}

// fileTimeEpoch is the number of seconds from 1601-01-01 to 1970-01-01. A Windows FILETIME counts
// units of 100 ns from 1601.
const fileTimeEpoch = 11644473600

func toFileTime(t time.Time) uint64 { return uint64(t.Unix()+fileTimeEpoch) * 1e7 }

func fromFileTime(n uint64) time.Time {
	return time.Unix(int64(n/1e7)-fileTimeEpoch, int64(n%1e7)*100)
}
