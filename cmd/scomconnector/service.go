package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/system/service"
)

var serviceCommand = command{
	group: setUpGroup, name: "service", short: "run this node as a system service",
	about: `Runs this node as a service of the operating system, which starts it with the machine, restarts it after failures and
stops it cleanly. With --gateway it manages the SDK gateway's service instead, and install takes the flags of
scomconnector gateway.`,
	subcommands: []command{
		{
			name: "install", about: "installs the service and does not start it; node.json says which folders and ports it needs. On Linux: the program in " +
				"/usr/local/bin, an account and folders of its own, and a hardened systemd unit; run it again after an upgrade. On Windows: a service with " +
				"delayed start, restart after failures and an event source; only SYSTEM, Administrators and the service's account can read the node's " +
				"folders; the firewall rule that you need is printed; run it again after a change of DataDir",
			flags: installFlags,
		},
		{name: "uninstall", about: "stops and removes the service; settings and data stay", flags: func(fs *flag.FlagSet) action {
			name, _ := serviceName(fs)
			dry := dryRun(fs)
			return func(t terminal, _ string) error {
				plan, err := service.HostManager().PlanUninstall(*name)
				if err != nil {
					return err
				}
				return carry(t, plan, *dry, "Removed. Settings and data are still there.")
			}
		}},
		{
			name: "start", about: "starts the service, and returns once the node is ready; succeeds if it is already running",
			flags: controls(service.Manager.Start, service.StartTimeout, func(what string) string { return "Started: the " + what + " is running." }),
		},
		{
			name:  "stop",
			about: "stops the node, after a planned failover if it is the leader, and returns once it has exited; succeeds if it is already stopped",
			flags: controls(service.Manager.Stop, service.StopTimeout, func(string) string { return "Stopped." }),
		},
		{
			name: "restart", about: "stops and starts the service, as is needed after an edit of node.json",
			flags: controls(restart, service.StopTimeout+service.StartTimeout, func(what string) string { return "Restarted: the " + what + " is running." }),
		},
		{name: "status", about: "says whether the service is running, and exits with 1 if not, or if its machine is retired; " +
			"scomconnector status shows the delivery", flags: serviceStatus},
	},
	notes: `example: scomconnector service install --dry-run
         sudo ./scomconnector service restart`,
}

func serviceName(fs *flag.FlagSet) (name *string, ofGateway *bool) {
	name = new(string)
	ofGateway = new(bool)
	fs.StringVar(name, "name", service.DefaultName, "`NAME` the service's name (default "+service.DefaultName+"); that of init --name emea is "+
		service.NameOf("emea"))
	fs.BoolFunc("gateway", "manage the SDK gateway's service, by default called "+service.GatewayName, func(value string) error {
		if on, err := strconv.ParseBool(value); err == nil && !on {
			return nil
		}
		*ofGateway = true
		if *name == service.DefaultName {
			*name = service.GatewayName
		}
		return nil
	})
	return name, ofGateway
}

func dryRun(fs *flag.FlagSet) *bool {
	return fs.Bool("dry-run", false, "print what would be done, on Linux as a shell script, and change nothing")
}

func installFlags(fs *flag.FlagSet) action {
	var s service.Spec
	f := settingsPathFlags(fs)
	dry := dryRun(fs)
	g := gatewayFlags(fs)
	name, ofGateway := serviceName(fs)
	fs.StringVar(&s.Account, "account", "", "`NAME` the account that runs it (default scomconnector, on Windows NT SERVICE\\scomconnector, which "+
		"file servers and web consoles know as the machine's own account, DOMAIN\\MACHINE$)")
	passwordFile := fs.String("password-file", "", "`FILE` the password of a Windows account that has one")
	return func(t terminal, _ string) error {
		if before, ok := service.PrePackageUnit(); ok && f.node == "" && *name == service.DefaultName {
			f.node = before.NodeFile
			f.cluster = cmp.Or(f.cluster, before.ConfigFile)
		}
		f.node = cmp.Or(f.node, namedNodeFile(*name))
		s.Name = *name
		s.ConfigFile = f.cluster
		f.applyDefaults()
		fill := func() error { return describe(&s, *f) }
		if *ofGateway {
			fill = func() error { return describeGateway(&s, g) }
		}
		if err := fill(); err != nil {
			return err
		}
		return installService(t, s, *passwordFile, *dry)
	}
}

// namedNodeFile is the node.json that init --name has meant for a service; empty: there is none.
func namedNodeFile(name string) string {
	connector, named := strings.CutPrefix(name, service.DefaultName+"-")
	file := filepath.Join(service.HomeOf(connector), "node.json")
	if _, err := os.Stat(file); !named || errors.Is(err, os.ErrNotExist) {
		return ""
	}
	return file
}

func installService(t terminal, s service.Spec, passwordFile string, dry bool) error {
	account := cmp.Or(s.Account, service.DefaultAccount(s.Name))
	if passwordFile != "" {
		var err error
		s.Password, err = readSecretOnce(t, passwordFile, "Password of "+account)
		if err != nil {
			return err
		}
	}
	plan, err := service.HostManager().PlanInstall(s)
	if err != nil {
		return placeHint(err)
	}
	for _, file := range s.Readable {
		fmt.Fprintf(t.err, "the service's account, %s, must be able to read %s\n", account, file)
	}
	return carry(t, plan, dry, "Installed. Start it: "+startCommand(typedProgram(), s.Name))
}

// startCommand calls the program as it was called now: on Windows
// it is not in the PATH, and sudo may not look in /usr/local/bin.
func startCommand(program, name string) string {
	return program + " service start" + service.NameFlag(name)
}

// describe fills in what node.json and this process say.
func describe(s *service.Spec, f settingsPaths) error {
	node, faults := settings.LoadNode(f.node)
	if err := faults.Err(); err != nil {
		return hintedError{
			err:  fmt.Errorf("the settings are not usable:\n%w", err),
			hint: "scomconnector check lists these errors and all warnings; --node names another file",
		}
	}
	var err error
	s.Program, err = thisProgram()
	if err != nil {
		return err
	}
	s.NeedsJIT = len(node.Sdk.Bridge) > 0
	s.NodeFile = node.Path
	s.Home = node.Dir
	s.DataDir = node.DataDir
	if s.ConfigFile != "" {
		s.ConfigFile = f.cluster // made absolute
	}
	if node.Log.File != "" {
		s.LogFile = node.Log.File
		s.Writable = append(s.Writable, filepath.Dir(node.Log.File))
	}
	if node.ClaimDir != "" {
		s.Shared = append(s.Shared, node.ClaimDir)
	}
	for _, address := range []string{node.ListenAddress, node.ClusterAddress} {
		if _, port, err := net.SplitHostPort(address); err == nil {
			s.Ports = append(s.Ports, port)
		}
	}
	return nil
}

// carryLimit bounds an installation, including the time to stop a running service.
const carryLimit = 2 * time.Minute

func carry(t terminal, plan service.Plan, dry bool, done string) error {
	if dry {
		fmt.Fprint(t.out, plan)
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), carryLimit)
	defer cancel()
	if err := service.HostManager().Execute(ctx, plan, func(step string) { fmt.Fprintln(t.out, step) }); err != nil {
		return serviceHint(err)
	}
	fmt.Fprintln(t.out, done)
	return nil
}

// controls starts or stops the service.
func controls(do func(service.Manager, context.Context, string) error, limit time.Duration, done func(what string) string) func(*flag.FlagSet) action {
	return func(fs *flag.FlagSet) action {
		name, ofGateway := serviceName(fs)
		return func(t terminal, _ string) error {
			what := "node"
			if *ofGateway {
				what = "SDK gateway"
			}
			ctx, cancel := context.WithTimeout(context.Background(), limit+10*time.Second)
			defer cancel()
			if err := do(service.HostManager(), ctx, *name); err != nil {
				return serviceHint(err)
			}
			fmt.Fprintln(t.out, done(what))
			printRetired(t, *name)
			return nil
		}
	}
}

func restart(host service.Manager, ctx context.Context, name string) error {
	if err := host.Stop(ctx, name); err != nil {
		return err
	}
	return host.Start(ctx, name)
}

func serviceStatus(fs *flag.FlagSet) action {
	name, _ := serviceName(fs)
	return func(t terminal, _ string) error {
		ctx, cancel := context.WithTimeout(context.Background(), service.StopTimeout)
		defer cancel()
		running, err := service.HostManager().Running(ctx, *name)
		if err != nil {
			return serviceHint(err)
		}
		if printRetired(t, *name) {
			return errReported
		}
		if !running {
			fmt.Fprintf(t.out, "The service %s is not running. Start it: %s\n", *name, startCommand(sudo()+typedProgram(), *name))
			return errReported
		}
		fmt.Fprintf(t.out, "The service %s is running.\n", *name)
		return nil
	}
}

// printRetired says so if the service's node is retired. Its process runs all the same.
func printRetired(t terminal, name string) (retired bool) {
	file := service.NodeFileOf(name)
	if name == service.DefaultName {
		file = cmp.Or(file, defaultNodeFile())
	}
	own, faults := settings.LoadNode(file)
	if len(faults) > 0 {
		return false
	}
	notice, retired := own.Retired()
	if retired {
		fmt.Fprintln(t.out, notice)
	}
	return retired
}

// placeHint is for a wrong place of the node's files, and for a wrong name of the service.
func placeHint(err error) error {
	switch {
	case errors.Is(err, service.ErrInvalidName):
		return hintedError{err: err, hint: "--name gives the service another name; the default is " + service.DefaultName}
	case errors.Is(err, service.ErrPackaged):
		return hintedError{
			err:  err,
			hint: "upgrade the package instead; sudo " + service.PackagedProgram + " service install adapts its service to node.json",
		}
	case errors.Is(err, service.ErrInvalidLocation):
		return hintedError{
			err:  err,
			hint: "copy the folder that init made to /etc/scomconnector, or name its node.json with --node FILE; DataDir, Log.File and ClaimDir are set in node.json",
		}
	}
	return err
}

func serviceHint(err error) error {
	switch {
	case errors.Is(err, service.ErrNoManager):
		return hintedError{
			err:  err,
			hint: "have your own service manager run `scomconnector run`: it stays in the foreground and stops cleanly on SIGTERM",
		}
	case errors.Is(err, service.ErrNotAdministrator):
		return hintedError{
			err:  err,
			hint: "run it with sudo, on Windows in an administrator's terminal; --dry-run shows what it would do",
		}
	case errors.Is(err, service.ErrLogon):
		return hintedError{
			err: err,
			hint: `the event log "System" says why. If the password has changed, enter the new one under "Log On" in services.msc. ` +
				`If the account may not log on as a service, add it to the group policy that decides this`,
		}
	}
	return err
}
