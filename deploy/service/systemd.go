package service

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"scomconnector/poller/kit/lists"
)

// The installation paths on Linux.
const (
	unitDir     = "/etc/systemd/system"
	programDir  = "/usr/local/bin"
	stateParent = "/var/lib/" // systemd creates each StateDirectory here
)

// step is one step of a linuxPlan: a command to run, or a file to write.
type step struct {
	purpose string // describes the step in the script and in errors
	command []string
	file    string
	text    string // the content of file
}

// linuxPlan is the Plan for systemd.
type linuxPlan struct {
	steps       []step
	closingNote string // a note for the operator, at the end of the script
	// offline is set if the plan works without a running systemd, as when a package is installed
	// into an image.
	offline bool
}

// String implements Plan. It returns an equivalent shell script.
func (p *linuxPlan) String() string {
	var b strings.Builder
	b.WriteString("#!/bin/sh\nset -e\n")
	for _, s := range p.steps {
		fmt.Fprintf(&b, "\n# %s\n", s.purpose)
		if s.file != "" {
			fmt.Fprintf(&b, "cat > %s <<'END'\n%sEND\n", shellQuoted(s.file), s.text)
			continue
		}
		quoted := lists.Map(s.command, shellQuoted)
		b.WriteString(strings.Join(quoted, " ") + "\n")
	}
	for line := range strings.Lines(p.closingNote) {
		b.WriteString("# " + line)
	}
	return b.String()
}

func shellQuoted(w string) string {
	if plainInShell.MatchString(w) {
		return w
	}
	return "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
}

// linuxInstall returns the installation plan for a machine without the package.
func linuxInstall(s Spec, accountExists bool) (*linuxPlan, error) {
	if err := s.checkForSystemd(); err != nil {
		return nil, err
	}

	s.Account = cmp.Or(s.Account, DefaultName)
	p := &linuxPlan{closingNote: "Installed, and started with the machine. Start it now: scomconnector service start" +
		NameFlag(s.Name) + "\n"}
	if installed := s.installedProgramPath(); installed != s.Program {
		p.addCommand("the program; a running node uses its old copy until it is restarted",
			"install", "-m", "0755", s.Program, installed)
		s.Program = installed
	}
	p.addAccountAndFolders(s, accountExists)
	p.steps = append(p.steps, step{purpose: "the unit", file: path.Join(unitDir, s.Name+".service"), text: unitText(s)})
	p.addCommand("reload systemd", "systemctl", "daemon-reload")
	p.addCommand("start it with the machine", "systemctl", "enable", s.Name)
	return p, nil
}

func (p *linuxPlan) addCommand(purpose string, command ...string) {
	p.steps = append(p.steps, step{purpose: purpose, command: command})
}

// addAccountAndFolders adds the steps that create the account and the folders, and set the folders'
// owner.
func (p *linuxPlan) addAccountAndFolders(s Spec, accountExists bool) {
	if !accountExists {
		p.addCommand("a dedicated account that cannot log on", "useradd", "--system", "--user-group", "--no-create-home",
			"--home-dir", s.DataDir, "--shell", "/usr/sbin/nologin", s.Account)
	}
	owner := s.Account + ":"
	for _, dir := range s.writableFolders() {
		p.addCommand("the folders that it writes to", "install", "-d", "-m", "0700", "-o", s.Account, dir)
	}
	p.addCommand("its settings and secrets, which no other account can read", "chown", "-R", owner, s.Home)
	if !isWithin(s.DataDir, s.Home) {
		p.addCommand("its data, if there are any already", "chown", "-R", owner, s.DataDir)
	}
}

// NameFlag returns the flag that selects the named service on a command line, with a leading blank.
// It returns "" for the default service.
func NameFlag(name string) string {
	switch name {
	case DefaultName:
		return ""
	case GatewayName:
		return " --gateway"
	}
	return " --name " + name
}

// postponedFile returns the path of the drop-in that enables the named service at its first start.
func postponedFile(name string) string {
	return path.Join(unitDir, name+".service.d", "postponed.conf")
}

func linuxUninstall(name string) (*linuxPlan, error) {
	if err := checkServiceName(name); err != nil {
		return nil, err
	}
	return &linuxPlan{steps: []step{
		{
			purpose: "stop it, and no longer start it with the machine",
			command: []string{"systemctl", "disable", "--now", name},
		},
		{purpose: "the unit", command: []string{"rm", "-f", path.Join(unitDir, name+".service")}},
		{purpose: "the drop-in of a service that never started", command: []string{"rm", "-f", postponedFile(name)}},
		{purpose: "reload systemd", command: []string{"systemctl", "daemon-reload"}},
	}, closingNote: "Removed. Settings, data, the program and the account are left as they are.\n"}, nil
}

// systemFolders lists the folders that other programs share, and that must not be given to the
// service's account.
var systemFolders = []string{"/", "/bin", "/boot", "/dev", "/etc", "/home", "/lib", "/media", "/mnt",
	"/opt", "/root", "/run", "/sbin", "/srv",
	"/tmp", "/usr", "/usr/local", "/usr/local/bin", "/usr/local/etc", "/var", "/var/lib", "/var/log",
	"/var/tmp", "/etc/systemd"}

// hiddenFolders lists the folders that the unit's hardening hides from the service.
var hiddenFolders = []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp"}

// checkForSystemd rejects a name or a path that cannot work in a hardened systemd unit.
func (s *Spec) checkForSystemd() error {
	if err := checkServiceName(s.Name); err != nil {
		return err
	}

	for _, dir := range append([]string{s.Home}, s.writableFolders()...) {
		if slices.Contains(systemFolders, path.Clean(dir)) {
			return locationError(dir +
				" is shared with others: settings, DataDir and log each need a folder that is the service's own, such as /etc/scomconnector")
		}
	}

	for _, file := range slices.Concat([]string{s.NodeFile, s.ConfigFile}, s.writableFolders(), s.Shared, s.Readable) {
		for _, h := range hiddenFolders {
			if isWithin(file, h) {
				return locationError(fmt.Sprintf(
					"%s: a service does not see what is in %s: put the node's folder elsewhere, such as /etc/scomconnector", file, h))
			}
		}
		if strings.ContainsAny(file, "\n\r\"\\") {
			return locationError(fmt.Sprintf("%q cannot be part of a unit: rename it", file))
		}
	}

	for _, dir := range s.writableFolders() {
		if err := s.checkExclusive(dir); err != nil {
			return err
		}
	}
	return nil
}

// installedProgramPath returns where the service's program will be. A program below /usr or /opt
// stays where it is.
func (s *Spec) installedProgramPath() string {
	for _, dir := range []string{"/usr", "/opt"} {
		if isWithin(s.Program, dir) {
			return s.Program
		}
	}
	return path.Join(programDir, "scomconnector")
}

// isWithin reports whether a path is dir or lies below it.
func isWithin(file, dir string) bool {
	file = path.Clean(file)
	dir = path.Clean(dir)
	return file == dir || strings.HasPrefix(file, strings.TrimSuffix(dir, "/")+"/")
}

// writableFolders returns the private folders that the node writes to, leaving out any that lies
// within an earlier one.
func (s *Spec) writableFolders() []string {
	all := []string{path.Clean(s.DataDir)}
	for _, dir := range s.Writable {
		dir = path.Clean(dir)
		if !slices.ContainsFunc(all, func(a string) bool { return isWithin(dir, a) }) {
			all = append(all, dir)
		}
	}
	return all
}

// unitText returns the text of the systemd unit.
func unitText(s Spec) string {
	conditions := ""
	if s.Program == PackagedProgram && s.Name != DefaultName {
		// The unit outlives the package's removal, and would otherwise be restarted forever.
		conditions = "AssertFileIsExecutable=" + PackagedProgram + "\n"
	}
	return s.renderUnit(generatedHeader+".", conditions, "")
}

// renderUnit returns the text of a unit that begins with comment. conditions holds extra lines for
// [Unit], and preStart extra lines for [Service].
func (s *Spec) renderUnit(comment, conditions, preStart string) string {
	about := cmp.Or(s.Description, "scomconnector: forwards alerts from Microsoft SCOM to their destinations")
	var b strings.Builder
	fmt.Fprintf(&b, `%s
[Unit]
Description=%s
Wants=network-online.target
After=network-online.target
# Never stop restarting the service, however long the cause lasts.
StartLimitIntervalSec=0
%s
[Service]
Type=notify
ExecStart=%s
%s%sUser=%s
# Restart on any exit code: a Go panic and a watchdog kill exit with 2, as wrong flags do.
Restart=always
RestartSec=5
TimeoutStartSec=%d
# A planned stop finishes the batch in flight and fails over within 10 s.
TimeoutStopSec=%d
WatchdogSec=60
LimitNOFILE=65536
UMask=0077

`, comment, about, conditions, s.execStart(), s.execReload(), preStart+s.execStartPost(), s.Account, int(StartTimeout.Seconds()),
		int(StopTimeout.Seconds()))
	s.writeFolderLines(&b)
	s.writeCapabilityLines(&b)
	denyJIT := "MemoryDenyWriteExecute=yes\n"
	if s.NeedsJIT {
		denyJIT = ""
	}
	fmt.Fprintf(&b, hardening, denyJIT)
	return b.String()
}

// execStart returns the value of ExecStart.
func (s *Spec) execStart() string {
	return unitCommand(s.Program) + " " + unitCommand(s.arguments()...)
}

// execReload returns the ExecReload line, or "" for a gateway. Unlike a signal, the command waits
// for the result of the reload, and fails if the reload fails.
func (s *Spec) execReload() string {
	if s.NodeFile == "" {
		return ""
	}
	return "ExecReload=" + unitCommand(s.Program, "config", "reload", "--node", s.NodeFile) + "\n"
}

// HasRunFileName is the name of an empty file next to node.json. A single node that finds it, but no
// data, has lost its data.
const HasRunFileName = "has-run"

// execStartPost returns the line that writes HasRunFileName, or "" for a gateway. The node cannot,
// because its folder is read-only for it. Unlike touch, install does not follow a link that the
// service's account has put there.
func (s *Spec) execStartPost() string {
	if s.NodeFile == "" {
		return ""
	}
	return "ExecStartPost=-+/usr/bin/install -T -m 0644 /dev/null " + unitCommand(path.Join(s.Home, HasRunFileName)) + "\n"
}

// unitCommand quotes the words of a unit's command line. It also escapes dollar signs, which are
// special only there.
func unitCommand(words ...string) string {
	quoted := lists.Map(words, func(w string) string { return unitQuoted(strings.ReplaceAll(w, "$", "$$")) })
	return strings.Join(quoted, " ")
}

// writeFolderLines writes the unit lines that name the writable folders. Everything else is
// read-only for the service.
func (s *Spec) writeFolderLines(b *strings.Builder) {
	b.WriteString("# Everything else is read-only for it.\n")
	for _, dir := range s.writableFolders() {
		if rest, ok := strings.CutPrefix(dir, stateParent); ok {
			fmt.Fprintf(b, "StateDirectory=%s\nStateDirectoryMode=0700\n", unitQuoted(rest))
			continue
		}
		// The "-" lets the node itself report a missing folder. systemd would only report the exit
		// status NAMESPACE.
		fmt.Fprintf(b, "ReadWritePaths=-%s\n", unitQuoted(dir))
	}
	for _, dir := range s.Shared {
		// systemd bind-mounts each path at the start, so a broken share would prevent the start,
		// and would stay in use after it was mounted again. Name the top folder instead, unless
		// that would make the settings writable.
		if top, _, _ := strings.Cut(strings.TrimPrefix(dir, "/"), "/"); !isWithin(s.Home, "/"+top) {
			dir = "/" + top
		}
		fmt.Fprintf(b, "ReadWritePaths=-%s\n", unitQuoted(dir)) // the share may be unavailable at boot
	}
}

// writeCapabilityLines writes the unit's capabilities. There are none, unless a port below 1024
// needs one.
func (s *Spec) writeCapabilityLines(b *strings.Builder) {
	for _, port := range s.Ports {
		if n, err := strconv.Atoi(port); err == nil && n > 0 && n < 1024 {
			b.WriteString("CapabilityBoundingSet=CAP_NET_BIND_SERVICE\nAmbientCapabilities=CAP_NET_BIND_SERVICE\n")
			return
		}
	}
	b.WriteString("CapabilityBoundingSet=\nAmbientCapabilities=\n")
}

// lastErrorIn returns the last error, with its advice, from a node's journal output, or "" if there
// is none.
func lastErrorIn(journal string) string {
	const begin = "error: "
	at := strings.LastIndex("\n"+journal, "\n"+begin)
	if at < 0 {
		return ""
	}
	return strings.TrimSpace(journal[at:])
}

// unitQuoted escapes percent signs, and quotes a word that systemd would otherwise split.
func unitQuoted(w string) string {
	w = strings.ReplaceAll(w, "%", "%%")
	if strings.ContainsAny(w, " \t;'") {
		return `"` + w + `"`
	}
	return w
}

// hardening restricts the service to opening sockets and writing to its own folders.
//   - AF_NETLINK lets it find the machine's own addresses.
//   - InaccessiblePaths covers the shared in-memory folders that ProtectSystem leaves writable.
//   - @privileged is not removed, because a rotated log file gets the owner of the previous file.
//
// systemd before 247, as in Red Hat 8 and Ubuntu 20.04, ignores some of these keys.
const hardening = `NoNewPrivileges=yes
ProtectSystem=strict
InaccessiblePaths=-/dev/shm -/dev/mqueue -/run/lock
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectProc=invisible
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectKernelLogs=yes
ProtectControlGroups=yes
ProtectClock=yes
ProtectHostname=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
RemoveIPC=yes
LockPersonality=yes
%sSystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM

[Install]
WantedBy=multi-user.target
`
