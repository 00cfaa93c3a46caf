package service

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// windowsPlan is the Plan for the Windows service control manager. Computing it makes no Windows
// calls; manager_windows.go executes it.
type windowsPlan struct {
	remove  bool // uninstall the service instead of installing it
	spec    Spec
	account account
	exists  bool // the service exists and is kept, except for a new password, because an operator may have changed it
	// folders get an access list that admits only SYSTEM, Administrators and the service.
	folders []string
}

// restartDelays are the delays of the recovery actions. Windows repeats the last one indefinitely.
var restartDelays = []time.Duration{5 * time.Second, 15 * time.Second, time.Minute}

// failureResetInterval is how long the service must run without a failure before its failure count
// is reset.
const failureResetInterval = 24 * time.Hour

// preshutdownTimeout is how long Windows waits for the service at shutdown, so that a node can hand
// over.
const preshutdownTimeout = StopTimeout

// registeredService is a service that already exists in Windows. The zero value means that there is
// none.
type registeredService struct {
	account   string
	program   string
	arguments []string
}

// checkNotForeign fails if the service belongs to another program. Moogsoft's connector can have
// the same service name and file name, so only the arguments distinguish the two.
func (r registeredService) checkNotForeign(name string) error {
	if r.program == "" || slices.Contains(r.arguments, "run") || slices.Contains(r.arguments, "gateway") {
		return nil
	}
	return fmt.Errorf("the service %s belongs to another program, %s, and is left unchanged: "+
		"use init --install --name NAME on the first node, and --name %s with service commands", name,
		r.program, NameOf("NAME"))
}

// satisfies reports whether the service has the account and the arguments that s requires. It may
// have further arguments.
func (r registeredService) satisfies(s Spec) bool {
	if !slices.Contains(r.arguments, "--node") { // run then uses the default file
		r.arguments = append([]string{"--node", filepath.Join(HomeOf(""), "node.json")}, r.arguments...)
	}
	for _, required := range s.arguments() {
		if !slices.ContainsFunc(r.arguments, func(has string) bool { return strings.EqualFold(has, required) }) {
			return false
		}
	}
	return s.Account == "" || strings.EqualFold(accountOf(s.Account, "").name, accountOf(r.account, "").name)
}

// windowsInstall returns the installation plan. isVisible reports whether a service can see the
// drive of a path.
func windowsInstall(s Spec, old registeredService, isVisible func(path string) bool) (*windowsPlan, error) {
	if err := cmp.Or(checkServiceName(s.Name), old.checkNotForeign(s.Name)); err != nil {
		return nil, err
	}
	exists := old.program != ""
	if exists && !old.satisfies(s) {
		return nil, fmt.Errorf(
			"the service %s already exists, with the account %s and the arguments %s: to change these, uninstall it first",
			s.Name, old.account, strings.Join(old.arguments, " "))
	}

	s.Account = cmp.Or(old.account, s.Account, virtualAccountPrefix+s.Name)
	s.Program = cmp.Or(old.program, s.Program)
	p := &windowsPlan{spec: s, account: accountOf(s.Account, s.ComputerAccount), exists: exists}
	if s.Password == "" && p.account.needsPassword && !exists {
		return nil, fmt.Errorf("the account %s needs its password: --password-file FILE", s.Account)
	}

	for _, path := range slices.Concat([]string{s.Program, s.NodeFile, s.ConfigFile, s.DataDir}, s.Writable,
		s.Shared, s.Readable) {
		if path != "" && !isVisible(path) {
			return nil, locationError(path +
				`: a service does not see the drives that people have mapped: name the share itself, \\SERVER\SHARE\FOLDER, or a local folder`)
		}
	}

	for _, dir := range []string{s.Home, s.DataDir} {
		dir = filepath.Clean(dir)
		if !slices.Contains(p.folders, dir) {
			p.folders = append(p.folders, dir)
		}
	}
	for _, dir := range p.folders {
		if len(strings.Trim(dir, `\/.`)) <= 2 {
			return nil, fmt.Errorf(
				`%s is a whole drive: the service needs a folder of its own, such as %%ProgramData%%\scomconnector`, dir)
		}
	}
	return p, nil
}

func windowsUninstall(name string) (*windowsPlan, error) {
	if err := checkServiceName(name); err != nil {
		return nil, err
	}
	return &windowsPlan{remove: true, spec: Spec{Name: name}}, nil
}

// firewallCommand returns the command that opens the ports. It is only printed, because the
// operator decides who may connect.
func (p *windowsPlan) firewallCommand() string {
	return fmt.Sprintf(
		`netsh advfirewall firewall add rule name="%s" dir=in action=allow protocol=TCP localport="%s" program="%s"`,
		p.spec.Name, strings.Join(p.spec.Ports, ","), p.spec.Program)
}

// commandLine returns the command that the service runs, quoted for Windows.
func (p *windowsPlan) commandLine() string {
	words := []string{`"` + p.spec.Program + `"`}
	for _, a := range p.spec.arguments() {
		if strings.ContainsAny(a, " \t") {
			a = `"` + a + `"`
		}
		words = append(words, a)
	}
	return strings.Join(words, " ")
}

// String implements Plan.
func (p *windowsPlan) String() string {
	var b strings.Builder
	if p.remove {
		fmt.Fprintf(&b, "stop the service %s\nremove it, and its event source\n", p.spec.Name)
		return b.String()
	}
	if p.exists {
		fmt.Fprintln(&b, p.keepServiceText())
	} else {
		fmt.Fprintf(&b, "create the service %s, started with the machine, delayed\n  runs      %s\n  under     %s\n",
			p.spec.Name, p.commandLine(), p.spec.Account)
		fmt.Fprintf(&b, "  restarts  after a failure: %v, %v, then every %v; the count starts again after %v\n",
			restartDelays[0], restartDelays[1], restartDelays[2], failureResetInterval)
		fmt.Fprintf(&b, "  shutdown  Windows waits %v for it\n", preshutdownTimeout)
	}
	if p.account.needsLogonRight {
		fmt.Fprintf(&b, "let %s log on as a service\n", p.spec.Account)
	}
	fmt.Fprintf(&b, "create the event source %s in the log Application\n", p.spec.Name)
	for _, dir := range p.folders {
		fmt.Fprintf(&b, "let only SYSTEM, Administrators and %s into %s\n", p.spec.Account, dir)
	}
	for _, line := range p.manualSteps() {
		b.WriteString(line + "\n")
	}
	return b.String()
}

func (p *windowsPlan) keepServiceText() string {
	return fmt.Sprintf("keep the service %s with its program %s, its account %s and its start type",
		p.spec.Name, p.spec.Program, p.spec.Account)
}

// manualSteps describes the steps that are left to an administrator.
func (p *windowsPlan) manualSteps() (lines []string) {
	for _, dir := range slices.Concat(p.spec.Writable, p.spec.Shared) {
		if slices.Contains(p.folders, filepath.Clean(dir)) {
			continue
		}
		accountName := p.spec.Account
		if strings.HasPrefix(dir, `\\`) {
			accountName = p.account.networkName
		}
		if accountName == "" {
			lines = append(lines,
				fmt.Sprintf("not changed: %s, where nobody knows %s: --account names an account that other machines know",
					dir, p.spec.Account))
			continue
		}
		lines = append(lines, fmt.Sprintf("not changed: %s, to which %s must be able to write", dir, accountName))
	}
	return append(lines, "to open the firewall: "+p.firewallCommand())
}

var errUnexpectedExit = errors.New("the node exited unexpectedly")

// exitOutcome returns the error to write to the event log when a service ends, and whether the
// service manager should restart it. A node that was asked to stop stays stopped, whatever its
// result.
func exitOutcome(stopRequested bool, err error) (exitErr error, failed bool) {
	if err == nil && !stopRequested {
		err = errUnexpectedExit
	}
	return err, !stopRequested
}

// withProgram replaces the program in a service's command line.
func withProgram(commandLine, program string) string {
	_, rest := cutProgram(commandLine)
	return `"` + program + `"` + rest
}

// cutProgram splits a service's command line into the program and the remainder.
func cutProgram(commandLine string) (program, rest string) {
	if quoted, ok := strings.CutPrefix(commandLine, `"`); ok {
		program, rest, _ = strings.Cut(quoted, `"`)
		return program, rest
	}
	end := len(commandLine)
	if i := strings.Index(strings.ToLower(commandLine), ".exe"); i >= 0 { // an unquoted path may contain blanks
		end = i + len(".exe")
	} else if i := strings.Index(commandLine, " "); i >= 0 {
		end = i
	}
	return commandLine[:end], commandLine[end:]
}
