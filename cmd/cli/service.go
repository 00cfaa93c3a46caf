package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

func newServiceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "service",
		Short: "run this node as a system service",
		Long: `Runs this node as a service of the operating system, which starts it with the machine, restarts it
after failures and stops it cleanly. With --gateway it manages the SDK gateway's service instead, and install takes
the flags of scomconnector gateway.`,
	}
	cmd.AddCommand(
		newServiceInstallCommand(),
		newServiceUninstallCommand(),
		newServiceStartCommand(),
		newServiceStopCommand(),
		newServiceRestartCommand(),
		newServiceStatusCommand(),
	)
	return cmd
}

func newServiceInstallCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "install",
		Short: "install the service",
		Long: `Installs the service and does not start it; node.json says which folders and ports it needs. On Linux:
the program in /usr/local/bin, an account and folders of its own, and a hardened systemd unit; run it again after an
upgrade. On Windows: a service with delayed start, restart after failures and an event source; only SYSTEM,
Administrators and the service's account can read the node's folders; the firewall rule that you need is printed; run
it again after a change of DataDir.`,
		Example: `  scomconnector service install --dry-run`,
	}
	flags := cmd.Flags()
	var spec service.Spec
	paths := settingsPathFlags(flags)
	dryRun := dryRunFlag(flags)
	gatewayOpts := gatewayFlags(flags)
	name, isGateway := serviceNameFlags(flags)
	flags.StringVar(&spec.Account, "account",
		"", "`NAME` the account that runs it (default scomconnector, on Windows NT SERVICE\\scomconnector, which "+
			"file servers and web consoles know as the machine's own account, DOMAIN\\MACHINE$)")
	passwordFile := flags.String("password-file", "", "`FILE` the password of a Windows account that has one")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if oldUnit, ok := service.PrePackageUnit(); ok && paths.node == "" && *name == service.DefaultName {
			paths.node = oldUnit.NodeFile
			paths.cluster = cmp.Or(paths.cluster, oldUnit.ConfigFile)
		}
		paths.node = cmp.Or(paths.node, nodeFileForService(*name))
		spec.Name = *name
		spec.ConfigFile = paths.cluster
		paths.applyDefaults(cmd.Context())

		fill := func() error { return fillNodeSpec(&spec, *paths) }
		if *isGateway {
			fill = func() error { return fillGatewaySpec(&spec, gatewayOpts) }
		}
		if err := fill(); err != nil {
			return err
		}
		return installService(cmd.Context(), terminalOf(cmd), spec, *passwordFile, *dryRun)
	}
	return cmd
}

func newServiceUninstallCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "uninstall",
		Short: "stop and remove the service; settings and data stay",
	}
	flags := cmd.Flags()
	name, _ := serviceNameFlags(flags)
	dryRun := dryRunFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		plan, err := service.HostManager().PlanUninstall(*name)
		if err != nil {
			return err
		}
		return executePlan(cmd.Context(), terminalOf(cmd), plan, *dryRun, "Removed. Settings and data are still there.")
	}
	return cmd
}

func newServiceStartCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "start",
		Short: "start the service",
		Long:  `Starts the service, and returns once the node is ready; succeeds if it is already running.`,
	}
	return serviceControlCommand(cmd, service.Manager.Start, service.StartTimeout, func(subject string) string {
		return "Started: the " + subject + " is running."
	})
}

func newServiceStopCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "stop",
		Short: "stop the service",
		Long: `Stops the node, after a planned failover if it is the leader, and returns once it has exited; succeeds
if it is already stopped.`,
	}
	return serviceControlCommand(cmd, service.Manager.Stop, service.StopTimeout, func(string) string { return "Stopped." })
}

func newServiceRestartCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "restart",
		Short:   "stop and start the service, as is needed after an edit of node.json",
		Example: `  sudo ./scomconnector service restart`,
	}
	return serviceControlCommand(cmd, restartService, service.StopTimeout+service.StartTimeout, func(subject string) string {
		return "Restarted: the " + subject + " is running."
	})
}

func newServiceStatusCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "say whether the service is running",
		Long: `Says whether the service is running, and exits with 1 if not, or if its machine is retired;
scomconnector status shows the delivery.`,
	}
	name, _ := serviceNameFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		t := terminalOf(cmd)
		ctx, cancel := context.WithTimeout(cmd.Context(), service.StopTimeout)
		defer cancel()
		running, err := service.HostManager().Running(ctx, *name)
		if err != nil {
			return serviceHint(err)
		}
		if printIfRetired(t, *name) {
			return errReported
		}
		if !running {
			fmt.Fprintf(t.out, "The service %s is not running. Start it: %s\n",
				*name, startCommand(sudoPrefix()+typedProgram(), *name))
			return errReported
		}
		fmt.Fprintf(t.out, "The service %s is running.\n", *name)
		return nil
	}
	return cmd
}

// serviceNameFlags defines --name and --gateway. --gateway also changes the default name to that of
// the gateway's service.
func serviceNameFlags(flags *pflag.FlagSet) (name *string, isGateway *bool) {
	name = new(string)
	isGateway = new(bool)
	flags.StringVar(name, "name", service.DefaultName,
		"`NAME` the service's name (default "+service.DefaultName+"); that of init --name emea is "+
			service.NameOf("emea"))
	flags.BoolFunc("gateway", "manage the SDK gateway's service, by default called "+service.GatewayName,
		func(value string) error {
			if on, err := strconv.ParseBool(value); err == nil && !on {
				return nil
			}
			*isGateway = true
			if *name == service.DefaultName {
				*name = service.GatewayName
			}
			return nil
		})
	return name, isGateway
}

func dryRunFlag(flags *pflag.FlagSet) *bool {
	return flags.Bool("dry-run", false, "print what would be done, on Linux as a shell script, and change nothing")
}

// nodeFileForService returns the node.json that init --name wrote for the named service, or "" if
// there is none.
func nodeFileForService(name string) string {
	connector, named := strings.CutPrefix(name, service.DefaultName+"-")
	file := filepath.Join(service.HomeOf(connector), "node.json")
	if _, err := os.Stat(file); !named || errors.Is(err, os.ErrNotExist) {
		return ""
	}
	return file
}

func installService(ctx context.Context, t terminal, spec service.Spec, passwordFile string, dryRun bool) error {
	account := cmp.Or(spec.Account, service.DefaultAccount(spec.Name))
	if passwordFile != "" {
		var err error
		spec.Password, err = readSecretOnce(t, passwordFile, "Password of "+account)
		if err != nil {
			return err
		}
	}
	plan, err := service.HostManager().PlanInstall(spec)
	if err != nil {
		return installPlanHint(err)
	}
	for _, file := range spec.Readable {
		fmt.Fprintf(t.err, "the service's account, %s, must be able to read %s\n", account, file)
	}
	return executePlan(ctx, t, plan, dryRun, "Installed. Start it: "+startCommand(typedProgram(), spec.Name))
}

// startCommand returns the command that starts the named service. Unless a Linux package installed
// the program, pass its path: on Windows it is not in the PATH, and sudo may not search
// /usr/local/bin.
func startCommand(program, name string) string {
	return program + " service start" + service.NameFlag(name)
}

// fillNodeSpec fills in spec from node.json and this program's path.
func fillNodeSpec(spec *service.Spec, paths settingsPaths) error {
	node, faults := settings.LoadNode(paths.node)
	if len(faults) > 0 {
		return invalidSettingsError(faults, "scomconnector check lists these errors and all warnings; --node names another file")
	}

	var err error
	spec.Program, err = executablePath()
	if err != nil {
		return err
	}
	spec.NeedsJIT = len(node.Sdk.Bridge) > 0
	spec.NodeFile = node.Path
	spec.Home = node.Dir
	spec.DataDir = node.DataDir
	if spec.ConfigFile != "" {
		spec.ConfigFile = paths.cluster // the same file, with an absolute path
	}
	if node.Log.File != "" {
		spec.LogFile = node.Log.File
		spec.Writable = append(spec.Writable, filepath.Dir(node.Log.File))
	}
	if node.ClaimDir != "" {
		spec.Shared = append(spec.Shared, node.ClaimDir)
	}
	for _, address := range []string{node.ListenAddress, node.ClusterAddress} {
		if _, port, err := net.SplitHostPort(address); err == nil {
			spec.Ports = append(spec.Ports, port)
		}
	}
	return nil
}

// installTimeout limits an installation, including the time to stop a running service.
const installTimeout = 2 * time.Minute

// executePlan executes the plan and prints its steps. For a dry run it only prints the plan.
func executePlan(ctx context.Context, t terminal, plan service.Plan, dryRun bool, successText string) error {
	if dryRun {
		fmt.Fprint(t.out, plan)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	if err := service.HostManager().Execute(ctx, plan, func(step string) { fmt.Fprintln(t.out, step) }); err != nil {
		return serviceHint(err)
	}
	fmt.Fprintln(t.out, successText)
	return nil
}

// serviceControlCommand makes cmd start, stop or restart the service by calling do.
func serviceControlCommand(
	cmd *cobra.Command,
	do func(service.Manager, context.Context, string) error,
	timeout time.Duration,
	successText func(subject string) string,
) *cobra.Command {
	name, isGateway := serviceNameFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		t := terminalOf(cmd)
		subject := "node"
		if *isGateway {
			subject = "SDK gateway"
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), timeout+10*time.Second)
		defer cancel()
		if err := do(service.HostManager(), ctx, *name); err != nil {
			return serviceHint(err)
		}
		fmt.Fprintln(t.out, successText(subject))
		printIfRetired(t, *name)
		return nil
	}
	return cmd
}

func restartService(host service.Manager, ctx context.Context, name string) error {
	if err := host.Stop(ctx, name); err != nil {
		return err
	}
	return host.Start(ctx, name)
}

// printIfRetired prints a notice if the service's node is retired, and reports whether it is. The
// process of a retired node still runs.
func printIfRetired(t terminal, name string) (retired bool) {
	file := service.NodeFileOf(name)
	if name == service.DefaultName {
		file = cmp.Or(file, serviceNodeFile())
	}
	local, faults := settings.LoadNode(file)
	if len(faults) > 0 {
		return false
	}
	notice, retired := local.Retired()
	if retired {
		fmt.Fprintln(t.out, notice)
	}
	return retired
}

// installPlanHint adds a remedy to the errors of PlanInstall, such as an invalid service name or
// location.
func installPlanHint(err error) error {
	return remedies{
		service.ErrInvalidName: "--name gives the service another name; the default is " + service.DefaultName,
		service.ErrPackaged: "upgrade the package instead; sudo " + service.PackagedProgram +
			" service install adapts its service to node.json",
		service.ErrInvalidLocation: "copy the folder that init made to /etc/scomconnector, or name its node.json with --node FILE; " +
			"DataDir, Log.File and ClaimDir are set in node.json",
	}.addTo(err)
}

func serviceHint(err error) error {
	return remedies{
		service.ErrNoManager: "have your own service manager run `scomconnector run`: " +
			"it stays in the foreground and stops cleanly on SIGTERM",
		service.ErrNotAdministrator: "run it with sudo, on Windows in an administrator's terminal; --dry-run shows what it would do",
		service.ErrLogon: `the event log "System" says why. If the password has changed, enter the new one under "Log On" in services.msc. ` +
			`If the account may not log on as a service, add it to the group policy that decides this`,
	}.addTo(err)
}
