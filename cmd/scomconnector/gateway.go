package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/system/logging"
	"scomconnector/cmd/system/service"
	"scomconnector/cmd/tools/gateway"
	"scomconnector/poller/scom/sdk"
)

var gatewayCommand = command{
	group: runGroup, name: "gateway", short: "run the SDK gateway, through which other machines use SCOM's SDK",
	about: `Runs the SDK gateway until it is stopped. It lets nodes without SCOM's SDK, such as those on Linux, read SCOM 2012 and
later: to them it looks like a SCOM web console. It is unrelated to SCOM's own gateway servers.

Run it on a management server, or on a Windows machine with SCOM's console. It stores no password, and queries SCOM with
the account that the node logs on with. A renewed certificate is used without a restart.`,
	notes: `On each node: "ScomServers": [{"Url": "https://THIS-MACHINE:8087/OperationsManager", "Domain": ..., "UserId": ..., "Password": ...}]

example: scomconnector gateway --cert gateway.crt --key gateway.key
         scomconnector service install --gateway --cert C:\certs\gateway.crt --key C:\certs\gateway.key`,
	flags: func(fs *flag.FlagSet) action {
		g := gatewayFlags(fs)
		return func(t terminal, _ string) error {
			return service.Run(func(ctx context.Context, s service.Starter) error { return g.run(ctx, t, s) })
		}
	},
}

// gatewayOptions are the flags of a gateway, which service install writes down, too.
type gatewayOptions struct {
	listen, scom, cert, key, folder, bridge, logFile, level string
}

const defaultGatewayAddress = "0.0.0.0:8087"

func gatewayFlags(fs *flag.FlagSet) *gatewayOptions {
	var g gatewayOptions
	fs.StringVar(&g.listen, "listen", defaultGatewayAddress, "`HOST:PORT` the address to listen on (default "+defaultGatewayAddress+")")
	fs.StringVar(&g.scom, "scom", "localhost", "`HOST` the management server (default this machine)")
	fs.StringVar(&g.cert, "cert", "", "`FILE` the SDK gateway's certificate, in PEM or DER; may be left out if --listen is a loopback address")
	fs.StringVar(&g.key, "key", "", "`FILE` the certificate's private key, in PEM")
	fs.StringVar(&g.folder, "sdk", "", "`FOLDER` the files of SCOM's SDK (default those of SCOM's console or management server on this machine)")
	fs.StringVar(&g.bridge, "bridge", "", "`COMMAND` the program that calls the SDK (default scomsdk.exe next to this program)")
	fs.StringVar(&g.logFile, "log", "", "`FILE` the log (default standard error; for a service on Windows a file in %ProgramData%\\scomconnector-gateway)")
	fs.StringVar(&g.level, "log-level", "INFO", "`LEVEL` ERROR, WARN, INFO or DEBUG (default INFO)")
	return &g
}

// options are those of package gateway.
func (g *gatewayOptions) options() (gateway.Options, error) {
	bridge, err := settings.SplitCommand(strings.TrimSpace(g.bridge))
	if err != nil {
		return gateway.Options{}, usageError{fmt.Errorf("--bridge %.60q %w", g.bridge, err)}
	}
	o := gateway.Options{Listen: g.listen, Cert: g.cert, Key: g.key, SDK: sdk.Config{Server: g.scom, Folder: g.folder, BridgeCommand: bridge}}
	if err := o.Check(); err != nil {
		return o, usageError{err}
	}
	return o, nil
}

// gatewayDir is what the gateway writes to as a service.
func gatewayDir() string {
	if runtime.GOOS == "windows" {
		return filepath.Join(os.Getenv("ProgramData"), service.GatewayName)
	}
	return "/var/lib/" + service.GatewayName
}

func gatewayLog() string { return filepath.Join(gatewayDir(), "logs", "gateway.log") }

func (g *gatewayOptions) run(ctx context.Context, t terminal, s service.Starter) error {
	o, err := g.options()
	if err != nil {
		return err
	}
	cfg := logging.Config{Level: g.level, File: g.logFile, MaxSizeMB: 50, MaxBackups: 5}
	if s.IsManaged && runtime.GOOS == "windows" {
		cfg.EventSource = s.ServiceName
		if cfg.File == "" {
			cfg.File = gatewayLog()
		}
	}
	log, err := logging.Open(cfg, t.err)
	if err != nil {
		return err
	}
	defer closeLog(t, log)
	o.Log, o.Supervisor = log.Logger(), s.Supervisor
	ctx, stop := untilSignal(ctx, o.Log, s.StopSignals...)
	defer stop()
	err = gateway.Run(ctx, o)
	if err != nil && cfg.File != "" {
		o.Log.Error("stopped", "error", err, "fatal", true)
	}
	return gatewayHint(err)
}

func gatewayHint(err error) error {
	if settings.IsPortInUse(err) {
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

// describeGateway fills in what the flags say about the service.
func describeGateway(s *service.Spec, g *gatewayOptions) error {
	for _, path := range []*string{&g.cert, &g.key, &g.folder, &g.logFile} {
		if abs, err := filepath.Abs(*path); err == nil && *path != "" { // a service has another working folder
			*path = abs
		}
	}
	o, err := g.options()
	if err != nil {
		return err
	}
	if _, err := sdk.Find(o.SDK); err != nil {
		return err
	}
	s.Program, err = thisProgram()
	if err != nil {
		return err
	}
	s.Description = "SDK gateway: lets scomconnector nodes on other machines use SCOM's SDK"
	if g.logFile != "" {
		s.LogFile = g.logFile
		s.Writable = append(s.Writable, filepath.Dir(g.logFile))
	} else if runtime.GOOS == "windows" { // named here, since a service need not have the variables that a person has
		g.logFile = gatewayLog()
	}
	s.Arguments = []string{"gateway"}
	for _, f := range [][2]string{
		{"--listen", g.listen}, {"--scom", g.scom}, {"--cert", g.cert}, {"--key", g.key}, {"--sdk", g.folder}, {"--bridge", g.bridge}, {"--log", g.logFile}, {"--log-level", g.level},
	} {
		if f[1] != "" {
			s.Arguments = append(s.Arguments, f[0], f[1])
		}
	}
	s.DataDir, s.Home, s.NeedsJIT = gatewayDir(), gatewayDir(), true
	for _, file := range []string{g.cert, g.key, g.folder} {
		if file != "" {
			s.Readable = append(s.Readable, file)
		}
	}
	if _, port, err := net.SplitHostPort(g.listen); err == nil {
		s.Ports = append(s.Ports, port)
	}
	return nil
}

func thisProgram() (string, error) {
	program, err := os.Executable()
	if err == nil {
		program, err = filepath.EvalSymlinks(program)
	}
	if err != nil {
		return "", fmt.Errorf("find this program: %w", err)
	}
	return program, nil
}
