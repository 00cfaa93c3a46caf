package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/members"
	"scomconnector/cmd/tools/doctor"
	"scomconnector/deploy/service"
)

// nodeInstaller performs the steps that init --install and join share: it installs the service for
// a node's folder, runs the doctor, and starts the node.
type nodeInstaller struct {
	customDir string // --dir; if it is set, no service is installed
	force     bool
	asJSON    *bool

	term               terminal // with --json, its out is standard error
	serviceName        string
	autostartPostponed bool // the service does not start at boot until it has been started once
	install.Folder
}

// installerFlags defines the installer's flags. usagePrefix says in their help when they apply.
func installerFlags(flags *pflag.FlagSet, usagePrefix string) *nodeInstaller {
	s := &nodeInstaller{asJSON: jsonFlag(flags)}
	flags.StringVar(&s.customDir, "dir", "",
		"`DIR` "+usagePrefix+"write the node's folder there and install no service, as for a container or a trial")
	flags.BoolVar(&s.force, "force", false,
		usagePrefix+
			"continue although doctor fails, the node's host name is not an address of this machine, or a file seems outdated")
	return s
}

// checkCanInstall returns an error if a service is needed but cannot be installed. Call it before
// any prompt.
func (s *nodeInstaller) checkCanInstall() error {
	if s.customDir != "" {
		return nil
	}
	const dirHint = "--dir DIR writes the node's folder without a service"
	return remedies{
		service.ErrNoManager:        dirHint,
		service.ErrNotAdministrator: "run it with sudo, on Windows in an administrator's terminal; " + dirHint,
	}.addTo(service.CheckCanInstall())
}

// selectConnector chooses the folder and the service for the named connector, and sets up the
// installer's output.
func (s *nodeInstaller) selectConnector(t terminal, connector string) (err error) {
	if err := service.CheckConnectorName(connector); connector != "" && err != nil {
		return usageError{err}
	}

	if *s.asJSON {
		t.out = t.err
	}
	s.term = t
	s.serviceName = service.NameOf(connector)
	s.Printf = func(format string, args ...any) { fmt.Fprintln(t.out, v1.Harmless(fmt.Sprintf(format, args...))) }
	s.Protect = func(path string) error { return service.Protect(s.serviceName, path) }
	if s.customDir != "" {
		// With --dir there is no service account to grant access to. The user who runs this command
		// owns the files, and also runs the node.
		s.Protect = func(string) error { return nil }
	}

	s.Dir, err = filepath.Abs(cmp.Or(s.customDir, service.HomeOf(connector)))
	if err != nil || s.customDir != "" {
		return err
	}
	if other := service.NodeFileOf(s.serviceName); other != "" && !strings.EqualFold(other, s.NodeFile()) {
		return hintedError{
			err:  fmt.Errorf("the service %s %w: %s", s.serviceName, install.ErrInstalled, other),
			hint: "nothing was changed. service uninstall removes that service; init --install --name NAME adds another connector",
		}
	}
	return service.CheckNotForeign(s.serviceName)
}

// withFolderInUseHint adds a remedy if err means that the folder already holds a node.
func (s *nodeInstaller) withFolderInUseHint(err error) error {
	if !errors.Is(err, install.ErrInstalled) && !errors.Is(err, install.ErrOtherNode) {
		return err
	}
	start := s.startCommand()
	if s.customDir == "" {
		start += " (after service install, if its service was uninstalled)"
	}
	return hintedError{
		err: err,
		hint: "nothing was changed. To start that node: " + start + ". To replace it, stop it and move its folder away. " +
			"config edit changes its settings, members add adds a node, init --install --name NAME adds another connector",
	}
}

// checkHost returns an error if the node's host name resolves only to addresses that this machine
// does not have, unless --force is given.
func (s *nodeInstaller) checkHost(node *settings.Node) error {
	if err := install.CheckHost(node); err != nil && !s.force {
		return hintedError{
			err:  err,
			hint: "nothing was changed. Run this on that machine, or give this one its name. Behind NAT, add --force",
		}
	}
	return nil
}

// installService installs the service, or adapts the service that a package has installed. If the
// node has never run, the service does not yet start at boot. With --dir it does nothing.
func (s *nodeInstaller) installService(ctx context.Context, node *settings.Node) error {
	if s.customDir != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	spec := service.Spec{Name: s.serviceName}
	if err := fillNodeSpec(&spec, settingsPaths{node: node.Path}); err != nil {
		return err
	}
	if err := installQuietly(ctx, spec); err != nil || install.HasRun(node.DataDir) {
		return err
	}
	s.autostartPostponed = true
	return service.PostponeAutostart(ctx, s.serviceName)
}

// installQuietly does the same as "service install", but prints nothing.
func installQuietly(ctx context.Context, spec service.Spec) error {
	plan, err := service.HostManager().PlanInstall(spec)
	if err != nil {
		return installPlanHint(err)
	}
	if err := service.HostManager().Execute(ctx, plan, func(string) {}); err != nil {
		return fmt.Errorf("install the service: %w", err)
	}
	return nil
}

var errDoctor = errors.New("doctor has found a fault: see the lines that begin with fail")

// freshness says which of the settings and secrets in a node's folder are known to be up to date. A
// node that joins a cluster may have outdated ones, so the doctor tests them less strictly.
type freshness int

const (
	allCurrent      freshness = iota // settings and secrets are up to date
	settingsCurrent                  // secrets in local files or variables may be outdated, so the doctor does not log on
	noneCurrent                      // addresses may be outdated too, so a server's failure is only a warning
)

// runDoctor runs the doctor and prints the problems that it finds. It returns errDoctor if a failed
// check blocks the installation, unless --force is given.
func (s *nodeInstaller) runDoctor(ctx context.Context, fresh freshness) error {
	progress := newProgressLine(s.term.err)
	report := doctor.Run(ctx, doctor.Options{
		NodeFile: s.NodeFile(),
		Version:  version,
		NoLogOn:  fresh != allCurrent,
		Progress: func(step string) { progress.show("testing: " + step) },
	})
	progress.finish()

	report.Checks = slices.DeleteFunc(report.Checks, isIrrelevantToInstall)
	for i, check := range report.Checks {
		if fresh == noneCurrent && slices.Contains([]string{"scom", "lam", "destination"}, check.Part) {
			report.Checks[i].Result = doctor.ResultWarning
		}
		if check.Part == "peer" && check.Step == "name" { // a typo, or a machine that does not exist yet
			report.Checks[i].Result = doctor.ResultWarning
		} else if check.Part == "peer" {
			report.Checks[i].Remedy += ". If the cluster's CA was replaced after this file was written, get a new file from members add"
		}
	}
	failed := slices.ContainsFunc(report.Checks, func(check doctor.Check) bool {
		blocksInstall := !report.OK || check.Part == "peer"
		return check.Result == doctor.ResultFail && blocksInstall
	})

	report.Text = "doctor has passed."
	if failed {
		report.Text = "doctor has failed."
	}
	report.Print(s.term.out)
	if fresh != allCurrent {
		style := s.commandStyle()
		s.Printf("No logon was tested, because the settings and passwords in the file may be outdated. Once this node runs, this shows what it lacks:\n"+
			"    %s status%s", style.Program, style.NodeFlag)
	}
	if failed && !s.force {
		return errDoctor
	}
	return nil
}

// isIrrelevantToInstall reports whether the installer omits a check from the doctor's report.
func isIrrelevantToInstall(check doctor.Check) bool {
	skippedWithoutRemedy := check.Result == doctor.ResultNotTried && check.Remedy == ""
	// The other nodes may not be installed yet. The checks of the running node (Part "node") are
	// therefore omitted, and a peer counts only if its name or certificate is wrong.
	isNameOrTLS := check.Step == "tls" || check.Step == "name"
	peerMisconfigured := isNameOrTLS && check.Result == doctor.ResultFail
	ignoredPeer := check.Part == "peer" && !peerMisconfigured
	// init adds the first destination later, after it has written the join files.
	noDestinationYet := strings.HasSuffix(check.Observed, settings.NoDestinationWarning)
	return check.Result == doctor.ResultOK || skippedWithoutRemedy || check.Part == "node" || ignoredPeer ||
		noDestinationYet
}

// start starts the service. If that fails, it normally stops the service, because the service
// manager would keep retrying.
func (s *nodeInstaller) start(ctx context.Context) error {
	startCtx, cancel := context.WithTimeout(ctx, service.StartTimeout+service.StopTimeout)
	defer cancel()
	err := service.HostManager().Start(startCtx, s.serviceName)
	if err == nil {
		return nil
	}

	// The start may have used up the first timeout.
	ctx, cancel = context.WithTimeout(ctx, service.StopTimeout)
	defer cancel()
	if s.autostartPostponed { // on Windows, Start has already made the service automatic
		err = errors.Join(err, service.PostponeAutostart(ctx, s.serviceName))
	}
	if errors.Is(err, service.ErrLogon) || service.HostManager().Stop(ctx, s.serviceName) != nil {
		return serviceHint(err)
	}
	return hintedError{err: err, hint: "the service has been stopped now. Correct that, and run this command again"}
}

// commandStyleFor returns how to write commands for the user to run against the node of this
// node.json.
func commandStyleFor(nodeFile string, hasService bool) members.CommandStyle {
	style := members.CommandStyle{Program: typedProgram(), NoService: !hasService}
	if hasService {
		style.Program = sudoPrefix() + style.Program
	}
	if nodeFile != serviceNodeFile() {
		style.NodeFlag = " --node " + typedPath(nodeFile)
	}
	return style
}

func (s *nodeInstaller) commandStyle() members.CommandStyle {
	return commandStyleFor(s.NodeFile(), s.customDir == "")
}

func (s *nodeInstaller) startCommand() string {
	if s.customDir != "" {
		return typedProgram() + " run --node " + typedPath(s.NodeFile())
	}
	return sudoPrefix() + typedProgram() + " service start" + service.NameFlag(s.serviceName)
}

// installResult is the output of init --install and join with --json.
type installResult struct {
	Node    string                 `json:"node"`
	Folder  string                 `json:"folder"`
	Page    string                 `json:"page"` // URL of the status page
	Started bool                   `json:"started"`
	Files   []install.ExportedFile `json:"files,omitempty"`
}

func (s *nodeInstaller) result(node *settings.Node, started bool) installResult {
	return installResult{Node: node.NodeID, Folder: s.Dir, Page: node.AdvertiseUrl + "/", Started: started}
}

// printNextSteps prints the ports to open, and whether the node is running. awaitsCutOver means
// that the node stays stopped until it replaces Moogsoft's own SCOM connector, which may still be
// running.
func (s *nodeInstaller) printNextSteps(w io.Writer, node *settings.Node, started, awaitsCutOver bool) {
	ports := portOf(node.ListenAddress)
	closeSenders := "destinations that close alerts"
	if settingsForAdvice(node).HasLAM() {
		closeSenders = "Moogsoft"
	}
	fmt.Fprintf(w, "\nOpen port %s/tcp to %s, browsers and Prometheus", ports, closeSenders)
	if len(node.Members) > 1 {
		ports += "," + portOf(node.ClusterAddress)
		fmt.Fprintf(w, ", and %s/tcp to the other nodes", portOf(node.ClusterAddress))
	}
	fmt.Fprintln(w, ".")
	if runtime.GOOS == "windows" {
		fmt.Fprintf(w, "    netsh advfirewall firewall add rule name=%s dir=in action=allow protocol=TCP localport=%q\n",
			s.serviceName, ports)
	}

	if s.NodeFile() != serviceNodeFile() {
		fmt.Fprintf(w, "Other commands need --node %s.\n", typedPath(s.NodeFile()))
	}
	switch {
	case started:
		fmt.Fprintf(w, "The node %s is running.\n", node.NodeID)
	case awaitsCutOver:
		fmt.Fprintf(w,
			"The node %s is installed, and stays stopped, also after a reboot. At the cut-over (docs/migrate.md), start it:\n    %s\n",
			node.NodeID, s.startCommand())
	default:
		fmt.Fprintf(w, "The node %s is ready. Start it:\n    %s\n", node.NodeID, s.startCommand())
	}
	fmt.Fprintf(w, "Status page: %s/\n", node.AdvertiseUrl)
}

// settingsForAdvice returns the cluster's settings, for choosing which advice to print. Unreadable
// settings count as empty, because the doctor has reported them.
func settingsForAdvice(node *settings.Node) *settings.Cluster {
	text, _ := install.ReadSettings(node)
	c, _ := settings.ParseCluster("", text, settings.Options{Dir: node.Dir})
	return c
}

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

func sudoPrefix() string {
	if runtime.GOOS == "windows" {
		return ""
	}
	return "sudo "
}

// typedProgram returns the program's name for a command that the user will type. Unless a Linux
// package installed it, that is the path by which it was called, because it may not be in the PATH.
func typedProgram() string {
	if isPackaged() {
		return "scomconnector"
	}
	return service.QuoteProgram(runtime.GOOS, os.Args[0])
}

// typedPath quotes a path for this system's shell, if it needs that.
func typedPath(path string) string { return service.Quote(runtime.GOOS, path) }
