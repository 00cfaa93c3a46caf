package service

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

// The paths that a Linux package uses in place of those that `service install` would write.
const (
	PackagedProgram  = "/usr/bin/scomconnector"
	PackagedUnitFile = "/usr/lib/systemd/system/scomconnector.service"
	packagedHome     = "/etc/scomconnector"
)

// generatedHeader begins each unit and drop-in that `service install` writes for a node.
const generatedHeader = "# Written by scomconnector service install"

// oldUnitFile is the unit of an installation without the package, and would override the package's
// unit. dropInFile extends the package's unit.
var (
	oldUnitFile = path.Join(unitDir, DefaultName+".service")
	dropInFile  = oldUnitFile + ".d/node.conf"
)

// packagedSpec returns the Spec of the node that the package's unit runs, whose folder is laid out
// as `init` creates it.
func packagedSpec() Spec {
	return Spec{
		Name: DefaultName, Account: DefaultName, Program: PackagedProgram, NodeFile: packagedHome + "/node.json",
		Home: packagedHome, DataDir: packagedHome + "/data",
	}
}

// PackagedUnitText returns the text of the package's unit. The unit does not start without a
// node.json. At each start it gives the node's files to the service's account, so that root only
// has to copy them there.
func PackagedUnitText() string {
	s := packagedSpec()
	comment := "# Brought by the package. What another node.json needs, sudo scomconnector service install adds in " +
		dropInFile + "."
	return s.renderUnit(comment, s.nodeFileAssertion(), s.ownershipLines())
}

// nodeFileAssertion returns the unit line that makes a start fail, with a reason, while there is no
// node.json.
func (s *Spec) nodeFileAssertion() string {
	// The value runs to the end of the line, without quotes.
	return "AssertPathExists=" + strings.ReplaceAll(s.NodeFile, "%", "%%") + "\n"
}

// ownershipLines returns the unit lines that create the node's folders and give them to its
// account. A DataDir outside Home is left out: while its disk is not mounted, the start must fail,
// or the node would start a new cluster in an empty folder.
func (s *Spec) ownershipLines() string {
	folders := []string{s.Home}
	for _, dir := range s.writableFolders() {
		if isWithin(dir, s.Home) || !isWithin(s.DataDir, dir) {
			folders = append(folders, dir)
		}
	}
	return "# As root, since it is root who copies files here.\n" +
		"ExecStartPre=+/usr/bin/install -d -m 0700 -o " + s.Account + " " + unitCommand(folders...) + "\n" +
		"ExecStartPre=+/bin/chown -R " + s.Account + ": " + unitCommand(s.Home) + "\n"
}

// dropInText returns the drop-in that the node needs in addition to the package's unit, or "" if it
// needs none. custom holds the lines to keep from an older unit.
func (s *Spec) dropInText(custom customLines) string {
	packaged := packagedSpec()
	if s.nodeSpecificLines() == packaged.nodeSpecificLines() && custom.empty() {
		return ""
	}

	var b strings.Builder
	// The package's removal script reads DataDir from this comment.
	fmt.Fprintf(&b, "%s, for what node.json has other than usual.\n# DataDir=%s\n[Unit]\nAssertPathExists=\n%s",
		generatedHeader, s.DataDir, s.nodeFileAssertion())
	for _, line := range custom.unit {
		b.WriteString(line + "\n")
	}
	// An empty value resets the value from the package's unit.
	b.WriteString("\n[Service]\nExecStart=\nExecReload=\nExecStartPre=\nReadWritePaths=\n" + s.nodeSpecificLines())
	for _, line := range custom.service {
		b.WriteString(line + "\n")
	}
	return b.String()
}

// nodeSpecificLines returns the lines of a unit that depend on the node.
func (s *Spec) nodeSpecificLines() string {
	var b strings.Builder
	fmt.Fprintf(&b, "ExecStart=%s\n%s%sUser=%s\n", s.execStart(), s.execReload(), s.ownershipLines()+s.execStartPost(), s.Account)
	s.writeFolderLines(&b)
	s.writeCapabilityLines(&b)
	return b.String()
}

// customLines holds the lines that an administrator has added to a unit written by `service
// install`, such as a proxy's address, by section.
type customLines struct{ unit, service []string }

func (k customLines) empty() bool { return len(k.unit)+len(k.service) == 0 }

// ExistingUnit is a unit or drop-in that an earlier `service install` has written.
type ExistingUnit struct {
	Account    string
	NodeFile   string
	ConfigFile string // if empty, the file is next to NodeFile
	text       string // the whole file
	isDropIn   bool   // the file only extends the package's unit
}

// parseExistingUnit parses a unit. ok reports whether `service install` wrote it, and its command
// still has the generated form.
func parseExistingUnit(text string) (unit ExistingUnit, ok bool) {
	unit.text = text
	if !strings.HasPrefix(text, generatedHeader) {
		return unit, false
	}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch key {
		case "User":
			unit.Account = value
		case "ExecStart":
			if value == "" { // resets the package's command
				continue
			}
			words := unitWords(value)
			if len(words) < 4 || words[1] != "run" || words[2] != "--node" {
				return unit, false
			}
			unit.NodeFile = words[3]
			if len(words) == 6 && words[4] == "--config" {
				unit.ConfigFile = words[5]
			} else if len(words) != 4 {
				return unit, false
			}
		}
	}
	return unit, unit.NodeFile != "" && unit.Account != ""
}

// unitWords splits a unit's command line into words, reversing unitCommand.
func unitWords(line string) (words []string) {
	for line = strings.TrimSpace(line); line != ""; line = strings.TrimLeft(line, " ") {
		word, rest, _ := strings.Cut(line, " ")
		if strings.HasPrefix(line, `"`) {
			word, rest, _ = strings.Cut(line[1:], `"`)
		}
		words = append(words, strings.NewReplacer("%%", "%", "$$", "$").Replace(word))
		line = rest
	}
	return words
}

// customLines returns the lines of the existing unit that `service install` would not write for
// this node.
func (u ExistingUnit) customLines(s Spec) (custom customLines) {
	if u.text == "" {
		return custom
	}
	generated := map[string]bool{}
	for line := range strings.Lines(unitText(s)) {
		generated[strings.TrimSpace(line)] = true
	}

	section := ""
	for line := range strings.Lines(u.text) {
		line = strings.TrimSpace(line)
		key, _, isAssignment := strings.Cut(line, "=")
		switch {
		case strings.HasPrefix(line, "["):
			section = line
			// Not an administrator's setting.
		case !isAssignment, generated[line], strings.HasPrefix(line, "#"), slices.Contains(computedKeys, key):
		case section == "[Unit]":
			custom.unit = append(custom.unit, line)
		case section == "[Service]":
			custom.service = append(custom.service, line)
		}
	}
	return custom
}

// computedKeys lists the unit keys whose values follow from node.json and the flags.
var computedKeys = []string{
	"AssertPathExists", "ExecStart", "ExecReload", "ExecStartPre", "User",
	"ReadWritePaths", "StateDirectory", "StateDirectoryMode", "CapabilityBoundingSet", "AmbientCapabilities",
}

// packagedInstall returns the installation plan for a machine where a package has provided the
// program and the unit. existing is the unit of an earlier installation, if any.
func packagedInstall(s Spec, existing ExistingUnit, accountExists, systemdRunning bool) (*linuxPlan, error) {
	s.Account = cmp.Or(s.Account, existing.Account, DefaultName)
	if err := s.checkForSystemd(); err != nil {
		return nil, err
	}

	p := &linuxPlan{
		closingNote: "Installed, and started with the machine. Start it now: scomconnector service start\n",
		offline:     !systemdRunning,
	}
	p.addAccountAndFolders(s, accountExists)
	if text := s.dropInText(existing.customLines(s)); text != "" {
		p.addCommand("the folder of what is added to the package's unit", "mkdir", "-p", path.Dir(dropInFile))
		p.steps = append(p.steps, step{
			purpose: "what this node needs beyond the package's unit",
			file:    dropInFile,
			text:    text,
		})
	} else {
		p.addCommand("the package's unit is enough for this node", "rm", "-f", dropInFile)
	}
	if existing.text != "" && !existing.isDropIn {
		p.addCommand("the unit from before the package was installed, which would override the package's",
			"rm", "-f", oldUnitFile)
	}
	if systemdRunning {
		p.addCommand("reload systemd", "systemctl", "daemon-reload")
		p.addCommand("start it with the machine", "systemctl", "reenable", DefaultName)
	}
	return p, nil
}
