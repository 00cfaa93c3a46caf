package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/cmd/tools/gateway"
	"scomconnector/deploy/service"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/logging"
	"scomconnector/poller/scom/sdk"
)

func newGatewayCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "gateway",
		Short: "run the SDK gateway, through which other machines use SCOM's SDK",
		Long: `Runs the SDK gateway until it is stopped. It lets nodes without SCOM's SDK, such as those on Linux,
read SCOM 2012 and later: to them it looks like a SCOM web console. It is unrelated to SCOM's own gateway servers.

Run it on a management server, or on a Windows machine with SCOM's console. It stores no password, and queries SCOM with
the account that the node logs on with. A renewed certificate is used without a restart.

On each node: "ScomServers": [{"Url": "https://THIS-MACHINE:8087/OperationsManager", "Domain": ..., "UserId": ...,
"Password": ...}]`,
		Example: `  scomconnector gateway --cert gateway.crt --key gateway.key
  scomconnector service install --gateway --cert C:\certs\gateway.crt --key C:\certs\gateway.key`,
	}
	g := gatewayFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return service.Run(func(ctx context.Context, s service.Starter) error { return g.run(ctx, terminalOf(cmd), s) })
	}
	return cmd
}

// gatewayOptions holds the flags of the SDK gateway. "service install" also copies them into the
// service's command line.
type gatewayOptions struct {
	listen, scom, cert, key, folder, bridge, logFile, level string
}

const defaultGatewayAddress = "0.0.0.0:8087"

func gatewayFlags(flags *pflag.FlagSet) *gatewayOptions {
	var g gatewayOptions
	flags.StringVar(&g.listen, "listen", defaultGatewayAddress,
		"`HOST:PORT` the address to listen on (default "+defaultGatewayAddress+")")
	flags.StringVar(&g.scom, "scom", "localhost", "`HOST` the management server (default this machine)")
	flags.StringVar(&g.cert, "cert", "",
		"`FILE` the SDK gateway's certificate, in PEM or DER; may be left out if --listen is a loopback address")
	flags.StringVar(&g.key, "key", "", "`FILE` the certificate's private key, in PEM")
	flags.StringVar(&g.folder, "sdk", "",
		"`FOLDER` the files of SCOM's SDK (default those of SCOM's console or management server on this machine)")
	flags.StringVar(&g.bridge, "bridge", "",
		"`COMMAND` the program that calls the SDK (default scomsdk.exe next to this program)")
	flags.StringVar(&g.logFile, "log", "",
		"`FILE` the log (default standard error; for a service on Windows a file in %ProgramData%\\scomconnector-gateway)")
	flags.StringVar(&g.level, "log-level", "INFO", "`LEVEL` ERROR, WARN, INFO or DEBUG (default INFO)")
	return &g
}

// options converts the flags to the options of package gateway, and checks them.
func (g *gatewayOptions) options() (gateway.Options, error) {
	bridge, err := settings.SplitCommand(strings.TrimSpace(g.bridge))
	if err != nil {
		return gateway.Options{}, usageError{fmt.Errorf("--bridge %.60q %w", g.bridge, err)}
	}
	o := gateway.Options{
		Listen: g.listen,
		Cert:   g.cert,
		Key:    g.key,
		SDK:    sdk.Config{Server: g.scom, Folder: g.folder, BridgeCommand: bridge},
	}
	if err := o.Check(); err != nil {
		return o, usageError{err}
	}
	return o, nil
}

// gatewayDir returns the folder that the gateway writes to when it runs as a service.
func gatewayDir() string {
	if runtime.GOOS == "windows" {
		return filepath.Join(os.Getenv("ProgramData"), service.GatewayName)
	}
	return "/var/lib/" + service.GatewayName
}

func defaultGatewayLogFile() string { return filepath.Join(gatewayDir(), "logs", "gateway.log") }

func (g *gatewayOptions) run(ctx context.Context, t terminal, starter service.Starter) error {
	opts, err := g.options()
	if err != nil {
		return err
	}

	cfg := logging.Config{Level: g.level, File: g.logFile, MaxSizeMB: 50, MaxBackups: 5}
	if starter.IsManaged && runtime.GOOS == "windows" {
		cfg.EventSource = starter.ServiceName
		cfg.File = cmp.Or(cfg.File, defaultGatewayLogFile())
	}
	log, err := logging.Open(cfg, t.err)
	if err != nil {
		return err
	}
	defer closeLog(t, log)

	opts.Log = log.Logger()
	opts.Supervisor = starter.Supervisor
	ctx, stop := untilSignal(ctx, opts.Log, starter.StopSignals...)
	defer stop()
	err = gateway.Run(ctx, opts)
	if err != nil && cfg.File != "" {
		opts.Log.Error("stopped", "error", err, "fatal", true)
	}
	return gatewayHint(err)
}

func gatewayHint(err error) error {
	if preflight.IsPortInUse(err) {
		return hintedError{
			err:  err,
			hint: "another program, or another SDK gateway, already listens there: stop it, or name another address with --listen",
		}
	}
	if _, is := errors.AsType[*os.PathError](err); is && errors.Is(err, os.ErrPermission) {
		return hintedError{
			err:  err,
			hint: "let the account that runs the SDK gateway read that file; `service install --gateway` names it",
		}
	}
	return err
}

// fillGatewaySpec fills in spec from the gateway's flags.
func fillGatewaySpec(spec *service.Spec, flags *gatewayOptions) error {
	for _, path := range []*string{&flags.cert, &flags.key, &flags.folder, &flags.logFile} {
		if abs, err := filepath.Abs(*path); err == nil && *path != "" { // a service has a different working directory
			*path = abs
		}
	}

	o, err := flags.options()
	if err != nil {
		return err
	}
	if _, err := sdk.Find(o.SDK); err != nil {
		return err
	}
	spec.Program, err = executablePath()
	if err != nil {
		return err
	}

	spec.Description = "SDK gateway: lets scomconnector nodes on other machines use SCOM's SDK"
	if flags.logFile != "" {
		spec.LogFile = flags.logFile
		spec.Writable = append(spec.Writable, filepath.Dir(flags.logFile))
	} else if runtime.GOOS == "windows" { // fixed here, because a service may have different environment variables
		flags.logFile = defaultGatewayLogFile()
	}

	spec.Arguments = []string{"gateway"}
	for _, flagAndValue := range [][2]string{
		{"--listen", flags.listen},
		{"--scom", flags.scom},
		{"--cert", flags.cert},
		{"--key", flags.key},
		{"--sdk", flags.folder},
		{"--bridge", flags.bridge},
		{"--log", flags.logFile},
		{"--log-level", flags.level},
	} {
		if flagAndValue[1] != "" {
			spec.Arguments = append(spec.Arguments, flagAndValue[0], flagAndValue[1])
		}
	}

	spec.DataDir = gatewayDir()
	spec.Home = gatewayDir()
	spec.NeedsJIT = true
	spec.Readable = lists.Filter([]string{flags.cert, flags.key, flags.folder}, func(file string) bool { return file != "" })
	if _, port, err := net.SplitHostPort(flags.listen); err == nil {
		spec.Ports = append(spec.Ports, port)
	}
	return nil
}

func executablePath() (string, error) {
	program, err := os.Executable()
	if err == nil {
		program, err = filepath.EvalSymlinks(program)
	}
	if err != nil {
		return "", fmt.Errorf("find this program: %w", err)
	}
	return program, nil
}
