package main

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Wine's installer takes packages that Windows' does not. So these tests apply the rules of Microsoft's reference for Windows
// Installer to the tables, and name the page or the validation (ICE) of each.

// database returns the rows of a package's table, by the names of their columns.
type database func(table string) []map[string]string

func rows(idt []byte) (all []map[string]string) {
	lines := strings.Split(strings.TrimSuffix(strings.ReplaceAll(string(idt), "\r", ""), "\n"), "\n")
	for _, line := range lines[3:] { // after the names, the types and the keys
		row, values := map[string]string{}, strings.Split(line, "\t")
		for i, column := range strings.Split(lines[0], "\t") {
			row[column] = values[i]
		}
		all = append(all, row)
	}
	return all
}

// column returns one column of a table by another.
func (d database) column(table, key, value string) map[string]string {
	all := map[string]string{}
	for _, row := range d(table) {
		all[row[key]] = row[value]
	}
	return all
}

func (d database) property(name string) string {
	return d.column("Property", "Property", "Value")[name]
}

// packed is a file with its component.
type packed struct{ id, version, language, guid string }

// files are by their paths.
func (d database) files() map[string]packed {
	parents, names := d.column("Directory", "Directory", "Directory_Parent"), d.column("Directory", "Directory", "DefaultDir")
	folders, guids := d.column("Component", "Component", "Directory_"), d.column("Component", "Component", "ComponentId")
	all := map[string]packed{}
	for _, f := range d("File") {
		name := f["FileName"]
		for dir := folders[f["Component_"]]; dir != "INSTALLDIR" && dir != ""; dir = parents[dir] {
			name = path.Join(names[dir], name)
		}
		all[name] = packed{f["File"], f["Version"], f["Language"], guids[f["Component_"]]}
	}
	return all
}

// finds returns the properties that FindRelatedProducts sets where other is installed, and whether other is then removed.
func (d database) finds(other database) (properties []string, removed bool) {
	const onlyDetect, minInclusive, maxInclusive = 2, 256, 512
	for _, row := range d("Upgrade") {
		flags := number(row["Attributes"])
		low, high := compare(other.property("ProductVersion"), row["VersionMin"]), compare(row["VersionMax"], other.property("ProductVersion"))
		if strings.EqualFold(row["UpgradeCode"], other.property("UpgradeCode")) &&
			(row["VersionMin"] == "" || low > 0 || low == 0 && flags&minInclusive != 0) &&
			(row["VersionMax"] == "" || high > 0 || high == 0 && flags&maxInclusive != 0) {
			properties, removed = append(properties, row["ActionProperty"]), removed || flags&onlyDetect == 0
		}
	}
	return properties, removed
}

// refuses reports whether a launch condition fails because other is installed.
func (d database) refuses(other database) bool {
	properties, removed := d.finds(other)
	return !removed && slices.Contains(properties, "NEWERVERSION")
}

// compare orders versions by their numbers; none at all is the lowest.
func compare(a, b string) int {
	return slices.CompareFunc(strings.Split(a, "."), strings.Split(b, "."), func(a, b string) int { return cmp.Compare(number(a), number(b)) })
}

func number(text string) int {
	n, _ := strconv.Atoi(text) // an empty cell counts as 0
	return n
}

// secondPackage has the tables that `msiinfo export` shows of the package of 8674215.
func secondPackage(t *testing.T) database {
	return func(table string) []map[string]string {
		idt, err := os.ReadFile(filepath.Join("deploy/release/testdata/8674215", table+".idt"))
		if err != nil {
			t.Fatal(err)
		}
		return rows(idt)
	}
}

// packageOf builds a package of the real files, except for its two programs: scomsdk.exe has that version, the other one none.
func packageOf(t *testing.T, version, sdkVersion string) database {
	t.Helper()
	for _, tool := range []string{"wixl", "msibuild", "msiinfo", "mcs"} {
		if !isInstalled(tool) && os.Getenv("SCOMCONNECTOR_REAL") == "1" {
			t.Fatal("SCOMCONNECTOR_REAL=1, and there is no", tool)
		} else if !isInstalled(tool) {
			t.Skip("needs", tool)
		}
	}
	dir := t.TempDir()
	source, bridge := filepath.Join(dir, "source.cs"), filepath.Join(dir, "scomsdk.exe")
	if err := os.WriteFile(source, []byte(`[assembly: System.Reflection.AssemblyVersion("`+sdkVersion+`")] class P { static void Main() {} }`), 0o600); err != nil {
		t.Fatal(err)
	}
	output(t, "mcs", "-out:"+bridge, source)
	b := build{
		options: options{version: version, out: dir, program: source}, goos: "windows", arch: "amd64", modTime: time.Date(2026, 12, 26, 0, 0, 0, 0, time.UTC),
		sharedState: &sharedState{tempDir: dir, hostProgram: "echo", sdkFiles: []entry{{"scomsdk.exe", bridge, true}}},
	}
	entries, err := b.archiveEntries()
	name, errMSI := b.windowsPackage(t.Context(), entries)
	if err := errors.Join(err, errMSI); err != nil {
		t.Fatal(err)
	}
	read := map[string][]map[string]string{}
	return func(table string) []map[string]string {
		if read[table] == nil {
			read[table] = rows(output(t, "msiinfo", "export", filepath.Join(dir, name), table))
		}
		return read[table]
	}
}

func output(t *testing.T, tool string, args ...string) []byte {
	t.Helper()
	var said bytes.Buffer
	cmd := exec.Command(tool, args...)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s%s", tool, args, err, out, &said)
	}
	return out
}

var guid = regexp.MustCompile(`^\{[0-9A-F]{8}(-[0-9A-F]{4}){3}-[0-9A-F]{12}\}$`)

func TestThePackageFollowsWindowsRules(t *testing.T) {
	t.Chdir("../..")
	d := packageOf(t, "dev", "2.300.4.5")

	// "File Table", ICE60: the version is that of the file itself, it has a language, and only files without one have a hash.
	hashed := d.column("MsiFileHash", "File_", "HashPart1")
	for name, f := range d.files() {
		want := map[string]string{"scomsdk.exe": "2.300.4.5"}[name]
		if f.version != want || (f.language != "") != (want != "") || (hashed[f.id] != "") != (want == "") {
			t.Errorf("%s: got %+v and the hash %q, want the version %q", name, f, hashed[f.id], want)
		}
	}

	// "Organizing Applications into Components", ICE08: each file is the key path of a component with a GUID of its own.
	keyPaths, seen := d.column("Component", "ComponentId", "KeyPath"), map[string]bool{}
	for name, f := range d.files() {
		if keyPaths[f.guid] != f.id || seen[f.guid] || !guid.MatchString(f.guid) {
			t.Errorf("%s: got %+v, whose key path is %s", name, f, keyPaths[f.guid])
		}
		seen[f.guid] = true
	}
	for _, name := range []string{"ProductCode", "UpgradeCode"} { // "GUID": in capitals
		if !guid.MatchString(d.property(name)) {
			t.Errorf("%s is %s", name, d.property(name))
		}
	}

	// ICE61: what a search finds is listed as secure, and has no value before.
	secure := strings.Split(d.property("SecureCustomProperties"), ";")
	for _, row := range slices.Concat(d("Upgrade"), d("AppSearch")) {
		if name := cmp.Or(row["ActionProperty"], row["Property"]); !slices.Contains(secure, name) || d.property(name) != "" {
			t.Errorf("%s has the value %q, and the secure properties are %v", name, d.property(name), secure)
		}
	}
	d("Signature") // "AppSearch Action": this table must exist, although it is empty

	// "System Reboots": without a user interface, a file in use restarts the machine and asks nobody.
	if got := d.property("REBOOT"); got != "ReallySuppress" {
		t.Errorf("got REBOOT=%s, want ReallySuppress", got)
	}

	at := d.column("InstallExecuteSequence", "Action", "Sequence")
	for _, order := range [][]string{
		{"FindRelatedProducts", "LaunchConditions"},
		{"AppSearch", "LaunchConditions", "CostInitialize", "FileCost", "CostFinalize", "InstallValidate", "InstallInitialize"},
		// ICE77: deferred actions are within the transaction. These run the program, so it must be there.
		{"InstallInitialize", "PackageReplaced", "RemoveFiles", "InstallFiles", "PackageInstalled", "InstallFinalize"},
		{"InstallInitialize", "PackageRemoved", "RemoveFiles"},
		// "Rollback Custom Actions": before what they take back.
		{"InstallInitialize", "PackageStays", "PackageReplaced", "PackageRemoved"},
	} {
		if number(at[order[0]]) == 0 || !slices.IsSortedFunc(order, func(a, b string) int { return number(at[a]) - number(at[b]) }) {
			t.Errorf("want the order %v, got %v", order, at)
		}
	}
	for action, n := range at { // "RemoveExistingProducts Action", ICE63
		if number(n) > number(at["InstallInitialize"]) && number(n) <= number(at["RemoveExistingProducts"]) && action != "RemoveExistingProducts" {
			t.Errorf("%s is between InstallInitialize and RemoveExistingProducts", action)
		}
	}
}

// Each package replaces all earlier ones with all their files, and is not replaced by them.
func TestEachPackageUpgradesTheEarlierOnes(t *testing.T) {
	t.Chdir("../..")
	history := []struct {
		name string
		database
		sdk string // the version of scomsdk.exe itself
	}{
		{"8674215", secondPackage(t), "1.0.0.0"},
		{"a later commit", packageOf(t, "dev", "1.0.0.0"), "1.0.0.0"},
		{"a first tag", packageOf(t, "v0.1.0", "1.0.0.0"), "1.0.0.0"},
	}
	for i, later := range history {
		for _, earlier := range history[:i] {
			t.Run(earlier.name+" to "+later.name, func(t *testing.T) {
				if _, removed := later.finds(earlier.database); !removed || later.refuses(earlier.database) {
					t.Errorf("%s does not replace %s", later.property("ProductVersion"), earlier.property("ProductVersion"))
				}
				if !earlier.refuses(later.database) {
					t.Error("the earlier package can be installed over the later one")
				}
				if later.property("ProductCode") == earlier.property("ProductCode") { // "Major Upgrades"
					t.Error("both have the same ProductCode")
				}
				// "File Versioning Rules": a file on the disk is kept unless the table has a higher version, or REINSTALLMODE has "a".
				// Windows decides this before it removes the earlier package, and with it the file.
				now := later.files()
				if compare(now["scomsdk.exe"].version, earlier.sdk) <= 0 && !strings.Contains(later.property("REINSTALLMODE"), "a") {
					t.Errorf("scomsdk.exe %s is not replaced by one of version %q", earlier.sdk, now["scomsdk.exe"].version)
				}
				for was, old := range earlier.files() { // "Changing the Component Code"
					for is, f := range now {
						if (was == is) != (old.guid == f.guid) {
							t.Errorf("%s had the component %s, and %s has %s", was, old.guid, is, f.guid)
						}
					}
				}
			})
		}
	}
}
