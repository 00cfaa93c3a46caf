package scaffold

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
	"scomconnector/poller/kit/lists"
)

// printNextSteps prints the steps that are left for the operator. The exported methods of plan in
// this file serve its template, explain.tmpl.
func (p *plan) printNextSteps(out io.Writer) error {
	text, err := render(explainTemplate, p)
	if err != nil {
		return err
	}
	if _, err := out.Write(text); err != nil {
		return fmt.Errorf("print what to do next: %w", err)
	}
	return nil
}

// Access returns advice on how clients connect.
func (p *plan) Access() string {
	var lines []string
	if !p.NoHTTPS {
		lines = append(lines,
			TrustAdvice(p.shellPath(filepath.Join(p.Out, authorityDir, pki.AuthorityCertFile)), p.Service(), p.HasLAM()))
	}
	folder := filepath.Join(p.Out, p.Machines[0].ID)
	lines = append(lines, ReadTokenAdvice(p.shellPath(filepath.Join(folder, readTokenFile))),
		"Close requests need the token in "+p.shellPath(filepath.Join(folder, callbackTokenFile))+".")
	if p.HasLAM() {
		lines = append(lines, "    Write it into TOKEN of the moobot (docs/moogsoft.md).")
	}
	return strings.Join(lines, "\n")
}

// TrustAdvice returns instructions for making clients trust the CA certificate in file. alias
// distinguishes the CAs of several connectors in a Java keystore.
func TrustAdvice(file, alias string, hasLAM bool) string {
	advice := fmt.Sprintf("Copy the CA certificate %s to all who use HTTPS (docs/https.md). It is not secret.", file)
	if hasLAM {
		advice += fmt.Sprintf(`
    Moogsoft cannot close alerts without it. Run this with the keytool of moogfarmd's Java, then restart moogfarmd:
        sudo keytool -importcert -cacerts -storepass changeit -noprompt -alias %s -file %s`,
			alias, pki.AuthorityCertFile)
	}
	return advice + fmt.Sprintf(`
    Prometheus needs this in the job:
        scheme: https
        tls_config: {ca_file: %s}`, pki.AuthorityCertFile)
}

// ReadTokenAdvice returns instructions for making clients send the read token that is in file.
func ReadTokenAdvice(file string) string {
	return fmt.Sprintf(`Reading needs the token in %s. A browser logs on with it.
    Prometheus needs a copy, and this in the job:
        authorization: {credentials_file: %s}`, file, readTokenFile)
}

// Home returns the path from which the node will use its folder. For a folder that is copied, this
// is the path on Linux.
func (p *plan) Home(m machine) string {
	if p.Stays(m) {
		return p.Folder(m)
	}
	return "/etc/" + p.Service()
}

// Service returns the name of the nodes' service, which is also the name of their default folder.
func (p *plan) Service() string { return service.NameOf(p.Name) }

// NodeFlag returns the --node flag for a command on the node's machine, or "" if commands find the
// node.json by default.
func (p *plan) NodeFlag(m machine) string {
	switch {
	case p.Stays(m):
		return " --node " + p.NodeFile(m)
	case p.Name == "":
		return ""
	case p.targetsWindows():
		return ` --node C:\ProgramData\` + p.Service() + `\` + nodeFile
	}
	return " --node " + p.Home(m) + "/" + nodeFile
}

// ServiceFlag returns the flag that names the service, or "" for the default service.
func (p *plan) ServiceFlag() string { return service.NameFlag(p.Service()) }

// Stays reports whether the node's folder stays where init created it. That is so for nodes on the
// same machine, because they cannot share the default folder.
func (p *plan) Stays(m machine) bool {
	nodesOnHost := lists.Count(p.Machines, func(other machine) bool { return strings.EqualFold(other.Host, m.Host) })
	return nodesOnHost > 1
}

// Moves reports whether any node's folder has to be copied to its default location.
func (p *plan) Moves() bool {
	return slices.ContainsFunc(p.Machines, func(m machine) bool { return !p.Stays(m) })
}

// Copy returns the command that copies the node's folder to its default location.
func (p *plan) Copy(m machine) string {
	isLocal := len(p.Machines) == 1
	switch {
	case p.targetsWindows() && isLocal:
		return "xcopy /e /i " + p.Folder(m) + ` C:\ProgramData\` + p.Service()
	case p.targetsWindows():
		return "robocopy /e " + p.Folder(m) + ` \\` + m.Host + `\c$\ProgramData\` + p.Service()
	case isLocal:
		return "sudo cp -rT " + p.Folder(m) + " " + p.Home(m)
	}
	host := m.Host
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return "scp -r " + p.Folder(m) + " root@" + host + ":" + p.Home(m)
}

// Program returns how to call the program from the folder where it was unpacked. Unless a package
// installed it, the program is not in the PATH.
func (p *plan) Program() string {
	switch {
	case p.targetsWindows():
		return `.\scomconnector.exe`
	case p.Packaged:
		return "scomconnector"
	}
	return "./scomconnector"
}

// Sudo returns the prefix for commands that need administrator rights. Windows has none: there, the
// terminal itself must be an administrator's.
func (p *plan) Sudo() string {
	if p.targetsWindows() {
		return ""
	}
	return "sudo "
}

// Run returns how to call the program for the node. That includes sudo if the node uses the default
// folder, which only an administrator can read.
func (p *plan) Run(m machine) string {
	if p.Stays(m) {
		return p.Program()
	}
	return p.Sudo() + p.Program()
}

// Elsewhere returns a hint on how to call the program on the other operating system.
func (p *plan) Elsewhere() string {
	if p.targetsWindows() {
		return "an administrator's terminal; on Linux: sudo ./scomconnector"
	}
	return `on Windows, in an administrator's terminal: .\scomconnector.exe`
}

func (p *plan) targetsWindows() bool { return cmp.Or(p.GOOS, runtime.GOOS) == "windows" }

// PortOf returns the port of a host:port address, or the whole address if it cannot be split.
func (p *plan) PortOf(address string) string {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return port
}

// Placeholder returns the text that the operator must replace with the SCOM account, or "" if the
// settings need no account filled in.
func (p *plan) Placeholder() string {
	if p.ScomUser != "" || len(p.Scom) == 0 {
		return ""
	}
	return settings.Placeholder
}

// SDK reports whether any SCOM server is queried through the SDK.
func (p *plan) SDK() bool {
	c, _ := settings.ParseCluster(settings.ClusterFileName, p.Config, settings.Options{})
	servers, _ := c.SDKServers()
	return p.Api == "sdk" || len(servers) > 0
}

// Authority returns the path of the CA's folder, for use in a printed command.
func (p *plan) Authority() string { return p.shellPath(filepath.Join(p.Out, authorityDir)) }

// Folder returns the path at which init created the node's folder, for use in a printed command.
func (p *plan) Folder(m machine) string { return p.shellPath(filepath.Join(p.Out, m.ID)) }

// NodeFile returns the path of the node.json in Folder, for use in a printed command.
func (p *plan) NodeFile(m machine) string {
	return p.shellPath(filepath.Join(p.Out, m.ID, "node.json"))
}

// shellPath returns path with the separators and quoting of the target operating system.
func (p *plan) shellPath(path string) string {
	path = filepath.ToSlash(path)
	if p.targetsWindows() {
		path = strings.ReplaceAll(path, "/", `\`)
	}
	return service.Quote(cmp.Or(p.GOOS, runtime.GOOS), path)
}

// Day formats the date of t.
func (p *plan) Day(t time.Time) string { return t.Format(time.DateOnly) }
