package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/members"
	"scomconnector/cmd/system/service"
	"scomconnector/cmd/tools/doctor"
)

// setup is what init --install and join do with a node's folder: install the service, run doctor, start.
type setup struct {
	dir    string // of --dir: there is no service
	force  bool
	asJSON *bool

	t         terminal // its out is standard error with --json
	name      string   // of the service
	postponed bool     // the service starts with the machine only after its first start
	install.Folder
}

// setupFlags defines the flags; only says when they apply.
func setupFlags(fs *flag.FlagSet, only string) *setup {
	s := &setup{asJSON: jsonFlag(fs)}
	fs.StringVar(&s.dir, "dir", "", "`DIR` "+only+"write the node's folder there and install no service, as for a container or a trial")
	fs.BoolVar(&s.force, "force", false, only+"continue although doctor fails, the node's host name is not an address of this machine, or a file seems outdated")
	return s
}

// allowed is checked before any question is asked.
func (s *setup) allowed() error {
	if s.dir != "" {
		return nil
	}
	switch err := service.CheckCanInstall(); {
	case errors.Is(err, service.ErrNoManager):
		return hintedError{err: err, hint: "--dir DIR writes the node's folder without a service"}
	case errors.Is(err, service.ErrNotAdministrator):
		return hintedError{
			err:  err,
			hint: "run it with sudo, on Windows in an administrator's terminal; --dir DIR writes the node's folder without a service",
		}
	default:
		return err
	}
}

// locate chooses the folder and the service of the named connector.
func (s *setup) locate(t terminal, connector string) (err error) {
	if err := service.CheckConnectorName(connector); connector != "" && err != nil {
		return usageError{err}
	}
	if *s.asJSON {
		t.out = t.err
	}
	s.t, s.name = t, service.NameOf(connector)
	s.Printf = func(format string, args ...any) { fmt.Fprintln(t.out, v1.Harmless(fmt.Sprintf(format, args...))) }
	s.Protect = func(path string) error { return service.Protect(s.name, path) }
	if s.dir != "" {
		s.Protect = func(string) error { return nil } // the files are created for this account, which runs the node
	}
	s.Dir, err = filepath.Abs(cmp.Or(s.dir, service.HomeOf(connector)))
	if err != nil || s.dir != "" {
		return err
	}
	if other := service.NodeFileOf(s.name); other != "" && !strings.EqualFold(other, s.NodeFile()) {
		return hintedError{
			err:  fmt.Errorf("the service %s %w: %s", s.name, install.ErrInstalled, other),
			hint: "nothing was changed. service uninstall removes that service; init --install --name NAME adds another connector",
		}
	}
	return service.CheckNotForeign(s.name)
}

// occupied adds the hint to errors about a folder that is in use.
func (s *setup) occupied(err error) error {
	if !errors.Is(err, install.ErrInstalled) && !errors.Is(err, install.ErrOtherNode) {
		return err
	}
	start := s.startCommand()
	if s.dir == "" {
		start += " (after service install, if its service was uninstalled)"
	}
	return hintedError{
		err: err,
		hint: "nothing was changed. To start that node: " + start + ". To replace it, stop it and move its folder away. " +
			"config edit changes its settings, members add adds a node, init --install --name NAME adds another connector",
	}
}

func (s *setup) checkHost(node *settings.Node) error {
	if err := install.CheckHost(node); err != nil && !s.force {
		return hintedError{
			err:  err,
			hint: "nothing was changed. Run this on that machine, or give this one its name. Behind NAT, add --force",
		}
	}
	return nil
}

// installService installs the service, or adapts that of a package. A node that has never run does not start with the machine yet.
func (s *setup) installService(node *settings.Node) error {
	if s.dir != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), carryLimit)
	defer cancel()
	spec := service.Spec{Name: s.name}
	if err := describe(&spec, settingsPaths{node: node.Path}); err != nil {
		return err
	}
	if err := installQuietly(ctx, spec); err != nil || install.HasRun(node.DataDir) {
		return err
	}
	s.postponed = true
	return service.PostponeAutostart(ctx, s.name)
}

// installQuietly is service install without output.
func installQuietly(ctx context.Context, spec service.Spec) error {
	plan, err := service.HostManager().PlanInstall(spec)
	if err != nil {
		return placeHint(err)
	}
	if err := service.HostManager().Execute(ctx, plan, func(string) {}); err != nil {
		return fmt.Errorf("install the service: %w", err)
	}
	return nil
}

var errDoctor = errors.New("doctor has found a fault: see the lines that begin with fail")

// currency is how much of a node's folder is taken to be what its cluster uses now.
type currency int

const (
	allCurrent      currency = iota
	settingsCurrent          // its file: and env: secrets may be outdated, so nothing logs on
	noneCurrent              // so may its addresses, so a server's failure is only a warning
)

// doctor prints what is wrong. The other nodes may not be installed yet, so neither they nor the lack of a leader count.
func (s *setup) doctor(known currency) error {
	shown := newProgressLine(s.t.err)
	report := doctor.Run(context.Background(), doctor.Options{
		NodeFile: s.NodeFile(), Version: version, NoLogOn: known != allCurrent, Progress: func(what string) { shown.show("testing: " + what) },
	})
	shown.finish()
	report.Checks = slices.DeleteFunc(report.Checks, func(h doctor.Check) bool {
		absent := h.Part == "peer" && (h.Step != "tls" && h.Step != "name" || h.Result != doctor.ResultFail)
		early := strings.HasSuffix(h.Observed, settings.NoDestinationWarning) // init adds one later, after it has written the join files
		return h.Result == doctor.ResultOK || h.Result == doctor.ResultNotTried && h.Remedy == "" || h.Part == "node" || absent || early
	})
	for i, h := range report.Checks {
		if known == noneCurrent && slices.Contains([]string{"scom", "lam", "destination"}, h.Part) {
			report.Checks[i].Result = doctor.ResultWarning
		}
		if h.Part == "peer" && h.Step == "name" { // a typing error, or a machine that does not exist yet
			report.Checks[i].Result = doctor.ResultWarning
		} else if h.Part == "peer" {
			report.Checks[i].Remedy += ". If the cluster's CA was replaced after this file was written, get a new file from members add"
		}
	}
	failed := slices.ContainsFunc(report.Checks, func(h doctor.Check) bool { return h.Result == doctor.ResultFail && (!report.OK || h.Part == "peer") })
	report.Text = "doctor has passed."
	if failed {
		report.Text = "doctor has failed."
	}
	report.Print(s.t.out)
	if known != allCurrent {
		c := s.commands()
		s.Printf("No logon was tested, because the settings and passwords in the file may be outdated. Once this node runs, this shows what it lacks:\n"+
			"    %s status%s", c.Program, c.NodeFlag)
	}
	if failed && !s.force {
		return errDoctor
	}
	return nil
}

// start starts the service. One that fails is stopped, since the service manager would go on trying.
func (s *setup) start() error {
	ctx, cancel := context.WithTimeout(context.Background(), service.StartTimeout+service.StopTimeout)
	defer cancel()
	err := service.HostManager().Start(ctx, s.name)
	if err == nil {
		return nil
	}
	ctx, cancel = context.WithTimeout(context.Background(), service.StopTimeout) // the start may have used all of its time
	defer cancel()
	if s.postponed { // on Windows, Start has already made the service automatic
		err = errors.Join(err, service.PostponeAutostart(ctx, s.name))
	}
	if errors.Is(err, service.ErrLogon) || service.HostManager().Stop(ctx, s.name) != nil {
		return serviceHint(err)
	}
	return hintedError{err: err, hint: "the service has been stopped now. Correct that, and run this command again"}
}

// commandsFor says how commands are typed for the node of this node.json.
func commandsFor(nodeFile string, hasService bool) members.CommandStyle {
	c := members.CommandStyle{Program: typedProgram(), NoService: !hasService}
	if hasService {
		c.Program = sudo() + c.Program
	}
	if nodeFile != defaultNodeFile() {
		c.NodeFlag = " --node " + typedPath(nodeFile)
	}
	return c
}

func (s *setup) commands() members.CommandStyle { return commandsFor(s.NodeFile(), s.dir == "") }

func (s *setup) startCommand() string {
	if s.dir != "" {
		return typedProgram() + " run --node " + typedPath(s.NodeFile())
	}
	return sudo() + typedProgram() + " service start" + service.NameFlag(s.name)
}

// installed is the JSON of both commands.
type installed struct {
	Node    string                 `json:"node"`
	Folder  string                 `json:"folder"`
	Page    string                 `json:"page"`
	Started bool                   `json:"started"`
	Files   []install.ExportedFile `json:"files,omitempty"`
}

func (s *setup) result(node *settings.Node, started bool) installed {
	return installed{Node: node.NodeID, Folder: s.Dir, Page: node.AdvertiseUrl + "/", Started: started}
}

// printState is the end of both commands' text. untilCutOver: Moogsoft's connector may still run.
func (s *setup) printState(w io.Writer, node *settings.Node, started, untilCutOver bool) {
	ports := portOf(node.ListenAddress)
	closers := "destinations that close alerts"
	if settingsOf(node).HasLAM() {
		closers = "Moogsoft"
	}
	fmt.Fprintf(w, "\nOpen port %s/tcp to %s, browsers and Prometheus", ports, closers)
	if len(node.Members) > 1 {
		ports += "," + portOf(node.ClusterAddress)
		fmt.Fprintf(w, ", and %s/tcp to the other nodes", portOf(node.ClusterAddress))
	}
	fmt.Fprintln(w, ".")
	if runtime.GOOS == "windows" {
		fmt.Fprintf(w, "    netsh advfirewall firewall add rule name=%s dir=in action=allow protocol=TCP localport=%q\n", s.name, ports)
	}
	if s.NodeFile() != defaultNodeFile() {
		fmt.Fprintf(w, "Other commands need --node %s.\n", typedPath(s.NodeFile()))
	}
	switch {
	case started:
		fmt.Fprintf(w, "The node %s is running.\n", node.NodeID)
	case untilCutOver:
		fmt.Fprintf(w, "The node %s is installed, and stays stopped, also after a reboot. At the cut-over (docs/migrate.md), start it:\n    %s\n",
			node.NodeID, s.startCommand())
	default:
		fmt.Fprintf(w, "The node %s is ready. Start it:\n    %s\n", node.NodeID, s.startCommand())
	}
	fmt.Fprintf(w, "Status page: %s/\n", node.AdvertiseUrl)
}

// settingsOf only chooses advice, so settings that cannot be read count as empty. doctor has reported them.
func settingsOf(node *settings.Node) *settings.Cluster {
	text, _ := install.ReadSettings(node)
	c, _ := settings.ParseCluster("", text, settings.Options{Dir: node.Dir})
	return c
}

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

func sudo() string {
	if runtime.GOOS == "windows" {
		return ""
	}
	return "sudo "
}

// typedProgram is the program as it was called now: it may not be in the PATH.
func typedProgram() string {
	if packaged() {
		return "scomconnector"
	}
	return service.QuoteProgram(runtime.GOOS, os.Args[0])
}

// typedPath quotes a path for this system's shell, if it needs that.
func typedPath(path string) string { return service.Quote(runtime.GOOS, path) }
