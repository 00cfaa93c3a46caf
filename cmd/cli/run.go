package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"

	"github.com/hashicorp/go-hclog"

	"github.com/spf13/cobra"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/deploy/service"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/logging"
)

func newRunCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "run",
		Short: "run this node until it is stopped",
		Long: `Runs this node until SIGINT or SIGTERM. Then it finishes the requests in progress, fails over if it is
the leader, and stops within 10 seconds. A second signal stops it at once.

The Primary's file gives a new cluster its settings. After that the nodes share a copy, which scomconnector config shows
and changes. A start and SIGHUP apply an edit of this node's file as scomconnector config reload does, and log the
result. A start never applies a file that resembles an earlier version, or removes a destination.

Under systemd it reports readiness, status and a watchdog signal. As a Windows service it treats stop and shutdown like
SIGTERM. As a service it logs to DataDir/logs unless node.json has a Log.File.`,
		Example: `  scomconnector run --node /etc/scomconnector/node.json`,
	}
	f := settingsPathFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		f.applyDefaults(cmd.Context())
		return service.Run(func(ctx context.Context, s service.Starter) error { return f.runNode(ctx, terminalOf(cmd), s) })
	}
	return cmd
}

// runNode runs the node until ctx is done or a stop signal arrives.
func (f settingsPaths) runNode(ctx context.Context, t terminal, starter service.Starter) error {
	hangups := make(chan os.Signal, 1)
	// Catch SIGHUP first and never release it, because by default it ends the process.
	signal.Notify(hangups, syscall.SIGHUP)
	opts, err := loadOptions(f, starter.IsManaged)
	if err != nil {
		return err
	}

	if starter.IsManaged && opts.Node.Log.File == "" {
		opts.Node.Log.File = opts.Node.ServiceLogFile()
		fmt.Fprintf(t.err, "the log is in %s\n", opts.Node.Log.File) // for the journal
	}
	if starter.IsManaged && runtime.GOOS == "windows" {
		opts.Node.Log.EventLog = true
		// Create DataDir here, because the log would create it with the drive's access list. A
		// failure is reported when the folder is first used.
		_ = datadir.MkdirAll(opts.Node.DataDir, 0o700)
	}
	log, err := logging.Open(logConfig(opts.Node.Log, starter.ServiceName), t.err)
	if err != nil {
		return startHint(err, starter.IsManaged)
	}
	defer closeLog(t, log)
	opts.Log = log.Logger()
	opts.Audit = log.Audit()
	opts.LogLevels = log
	opts.Supervisor = starter.Supervisor
	opts.Reload = func() error { return reloadOwnFile(ctx, opts.Node, opts.Audit, true) }
	if file := opts.Node.Log.File; file != "" {
		if err := logging.SetCrashOutput(filepath.Dir(file)); err != nil {
			opts.Log.Warn("cannot save the stack of a crash next to the log", "error", err)
		}
	}

	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, stop := untilSignal(ctx, opts.Log, starter.StopSignals...)
	defer stop()
	helpers.Go(func() { log.LogSpooledAudits(ctx, opts.Node.DataDir) })
	helpers.Go(func() { reloadOnSignal(ctx, hangups, opts.Node, opts.Audit) })
	if os.Getenv("GOGC") == "" {
		// Most of the live heap has no pointers, and so is cheap to collect. Frequent collections
		// therefore cost little, and save much memory.
		debug.SetGCPercent(25)
	}

	if err := daemon.Run(ctx, opts); err != nil {
		if opts.Node.Log.File != "" { // otherwise the error is printed to the same place as the log
			opts.Log.Error("stopped", "error", err, "fatal", true)
		}
		return startHint(err, starter.IsManaged)
	}
	return nil
}

func closeLog(t terminal, log *logging.Log) {
	if err := log.Close(); err != nil {
		fmt.Fprintln(t.err, "close the log:", err)
	}
}

// startHint adds a remedy to common errors at startup. isService is true if a service manager
// started this process.
func startHint(err error, isService bool) error {
	if preflight.IsPortInUse(err) {
		return hintedError{
			err:  err,
			hint: "another program, or this node itself, already listens there: stop it, or change that address in node.json",
		}
	}
	if _, is := errors.AsType[*datadir.ForeignError](err); is {
		return hintedError{
			err:  err,
			hint: "a node cannot use another node's data or a copy of it: give this one an empty DataDir of its own, which the other nodes fill",
		}
	}
	_, isPathError := errors.AsType[*fs.PathError](err)
	accessDenied := errors.Is(err, fs.ErrPermission) || errors.Is(err, datadir.ErrReadOnly)
	if isPathError && accessDenied {
		return hintedError{err: err, hint: ownerHint(runtime.GOOS, isService)}
	}
	return remedies{
		datadir.ErrInUse: "scomconnector service stop stops the node that runs as a service; a second node needs a DataDir of its own",
	}.addTo(err)
}

// ownerHint returns the remedy for a file that this account cannot access. Usually an administrator
// has put the file there after the installation.
func ownerHint(goos string, isService bool) string {
	switch {
	case goos == "windows":
		return "give the account that runs scomconnector access to it (icacls shows who has it); scomconnector service install does so for the node's folders"
	case isService:
		return "run sudo scomconnector service install again, with the same flags as the first time: " +
			"it gives all of the node's files to the service's account. If DataDir has its own disk, mount that first"
	}
	return "run it as the account that owns the node's files, or with sudo; scomconnector service start starts the service"
}

// loadOptions reads both settings files, and reports the errors of both together.
func loadOptions(paths settingsPaths, isService bool) (daemon.Options, error) {
	node, nodeFaults := settings.LoadNode(paths.node)
	var problems []string
	if err := nodeFaults.Err(); err != nil {
		problems = append(problems, err.Error())
	}

	opts := daemon.Options{Node: node, ClusterFile: paths.cluster, Version: version, Revision: revision}
	text, err := settings.ReadBounded(paths.cluster, settings.MaxFileBytes)
	switch {
	case node.Role == cluster.Witness: // a witness neither polls nor posts, and has no secrets
	case errors.Is(err, os.ErrNotExist): // the cluster may have settings already
	case err != nil:
		problems = append(problems, err.Error())
	default:
		text = settings.AsUTF8(text) // the text becomes the cluster's copy, which is stored as UTF-8
		opts.ClusterText = text
		parsed, faults := settings.ParseCluster(paths.cluster, text, settings.Options{Dir: filepath.Dir(paths.node)})
		// A new cluster has no earlier settings from which to restore the hidden parts of an export.
		faults = append(faults, lists.Filter(parsed.InvalidValues(), settings.Fault.IsAboutMask)...)
		if len(faults) > 0 {
			problems = append(problems, faults.Error())
		}
	}

	if len(problems) > 0 && len(nodeFaults) == 0 {
		// If the cluster already has settings, the file must not prevent the start. The status
		// reports it.
		if _, err := preflight.ReadInUseVia(node, nil); err == nil {
			opts.ClusterText = nil
			problems = nil
		}
	}
	if len(problems) > 0 {
		hint := "scomconnector check lists these errors and all warnings, without starting anything"
		// Do not refer to "check" if access is denied, because it finds nothing when an
		// administrator runs it.
		if paths.permissionDenied() {
			hint = ownerHint(runtime.GOOS, isService)
		}
		return opts, hintedError{
			err:  fmt.Errorf("the settings are not usable:\n%s", strings.Join(problems, "\n")),
			hint: hint,
		}
	}
	return opts, nil
}

// logConfig returns the log configuration that node.json specifies. The node's source in the
// Windows event log is serviceName, or the default service name if that is empty.
func logConfig(l settings.Log, serviceName string) logging.Config {
	cfg := logging.Config{Level: l.Level, Format: l.Format, File: l.File, MaxSizeMB: l.MaxSizeMB, MaxBackups: l.MaxBackups}
	if l.EventLog {
		cfg.EventSource = cmp.Or(serviceName, service.DefaultName)
	}
	return cfg
}

// untilSignal returns a context that is cancelled by the first of the stop signals. A second signal
// exits the process.
func untilSignal(ctx context.Context, log hclog.Logger, stopSignals ...os.Signal) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, stopSignals...)
	done := make(chan struct{})
	go func() {
		for i := 0; ; i++ {
			select {
			case s := <-signals:
				if i > 0 {
					log.Warn("second signal, exiting at once", "signal", s.String())
					os.Exit(exitFail)
				}
				log.Info("stopping", "signal", s.String())
				cancel()
			case <-done:
				return
			}
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		close(done)
		cancel()
	}
}
