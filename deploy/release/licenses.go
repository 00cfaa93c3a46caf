package main

import (
	"context"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

const projectLicense = "Apache-2.0"

// licensesFile accompanies the program in every archive, package and image.
const licensesFile = "THIRD-PARTY-LICENSES.txt"

// knownLicenses are the licences that linked modules may have. A licence file is identified by the
// first entry whose phrase it contains.
var knownLicenses = []struct{ id, phrase string }{
	{"MPL-2.0", "mozilla public license version 2.0"},
	{"Apache-2.0", "apache license version 2.0"},
	{"MIT", "permission is hereby granted free of charge to any person"},
	{"BSD-3-Clause", "to endorse or promote products derived from this software"},
	{"BSD-2-Clause", "redistributions in binary form must reproduce the above copyright"},
}

// legalFilePattern matches the names of licence and notice files. Its group matches only for a
// licence.
var legalFilePattern = regexp.MustCompile(`(?i)^(?:(licen[cs]e|copying)|notice|patents)(?:\.txt|\.md)?$`)

// module is a Go module that is linked into the program.
type module struct {
	debug.Module
	source   string   // URL of its source code, which MPL-2.0 requires us to state
	licenses []string // SPDX ids, all of which apply
	texts    string   // the text of its licence and notice files
}

// linkedModules lists Go's standard library and the modules in the program's build information.
func linkedModules(ctx context.Context, program string) ([]module, error) {
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return nil, fmt.Errorf("read what is linked into the program: %w", err)
	}
	return modulesOf(info, func(dep debug.Module) (module, error) { return readCachedModule(ctx, dep) })
}

func modulesOf(info *debug.BuildInfo, read func(debug.Module) (module, error)) ([]module, error) {
	var all []module
	for _, dep := range info.Deps {
		if dep.Replace != nil {
			dep = dep.Replace
		}
		m, err := read(*dep)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dep.Path, err)
		}
		all = append(all, m)
	}

	// Some distributions remove Go's licence from GOROOT, so take it from golang.org/x/sys, which
	// has the same files.
	i := slices.IndexFunc(all, func(m module) bool { return m.Path == "golang.org/x/sys" })
	if i < 0 {
		return nil, errors.New("golang.org/x/sys is not linked, which supplies the text of Go's licence")
	}
	std := all[i]
	std.Module = debug.Module{Path: "stdlib", Version: strings.TrimPrefix(info.GoVersion, "go")}
	std.source = "https://go.dev/dl/"
	return slices.Insert(all, 0, std), nil
}

// readCachedModule reads a module's licences from the module cache, and downloads the module if
// necessary.
func readCachedModule(ctx context.Context, dep debug.Module) (module, error) {
	download := exec.CommandContext(ctx, "go", "mod", "download", "-json", dep.Path+"@"+dep.Version)
	download.Stderr = os.Stderr
	out, err := download.Output()
	if err != nil {
		return module{}, fmt.Errorf("go mod download: %w\n%s", err, out)
	}
	var found struct{ Dir string }
	if err := json.Unmarshal(out, &found); err != nil {
		return module{}, err
	}
	m := module{Module: dep, source: "https://pkg.go.dev/" + dep.Path + "@" + dep.Version}
	err = m.readLicenses(os.DirFS(found.Dir))
	return m, err
}

// readLicenses collects the module's licences and notices. It also searches subfolders, where
// modules keep the licences of code that they have copied.
func (m *module) readLicenses(files fs.FS) error {
	hasTopLevelLicense := false
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !legalFilePattern.MatchString(d.Name()) {
			return err
		}
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		m.texts += fmt.Sprintf("\n--- %s ---\n\n%s\n", name, text)
		if legalFilePattern.FindStringSubmatch(d.Name())[1] == "" {
			return nil // a notice
		}

		id, known := licenseID(string(text))
		if !known {
			return fmt.Errorf("%s is an unknown licence; if its terms are acceptable, add it to knownLicenses", name)
		}
		if !slices.Contains(m.licenses, id) {
			m.licenses = append(m.licenses, id)
		}
		hasTopLevelLicense = hasTopLevelLicense || name == d.Name()
		return nil
	})
	if err == nil && !hasTopLevelLicense {
		return errors.New("the module has no licence")
	}
	return err
}

func licenseID(text string) (id string, known bool) {
	text = strings.NewReplacer(",", "", "\n>", "\n").Replace(text) // a licence may be a quotation in Markdown
	words := strings.Fields(strings.ToLower(text))
	text = strings.Join(words, " ")
	for _, l := range knownLicenses {
		if strings.Contains(text, l.phrase) {
			return l.id, true
		}
	}
	return "", false
}

func (m *module) spdxExpression() string { return strings.Join(m.licenses, " AND ") }

func writeLicenses(dir string, modules []module) error {
	text := []byte("scomconnector contains Go's runtime and standard library (stdlib) and the modules below, each under its own licence.\n")
	for _, m := range modules {
		text = fmt.Appendf(text, "\n%s\n%s %s\n", strings.Repeat("=", 80), m.Path, m.Version)
		text = fmt.Appendf(text, "Licence: %s\nSource: %s\n%s", m.spdxExpression(), m.source, m.texts)
	}
	return os.WriteFile(filepath.Join(dir, licensesFile), text, 0o644)
}

// writeLicensesOnly writes the licence file next to the program, where the Dockerfile expects it.
func writeLicensesOnly(ctx context.Context, program string) error {
	modules, err := linkedModules(ctx, program)
	if err != nil {
		return err
	}
	return writeLicenses(filepath.Dir(program), modules)
}
