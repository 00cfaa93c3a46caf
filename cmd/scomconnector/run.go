package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/system/logging"
	"scomconnector/cmd/system/service"
)

// defaultNodeFile is where a node's settings are without --node.
func defaultNodeFile() string { return filepath.Join(service.HomeOf(""), "node.json") }

// defaultsTo is for the usage of flags.
const defaultsTo = "(default /etc/scomconnector/node.json, on Windows %ProgramData%\\scomconnector\\node.json)"

const nodeFileUsage = "`FILE` this node's settings " + defaultsTo

func nodeFileFlag(fs *flag.FlagSet) *string {
	file := defaultNodeFile()
	fs.StringVar(&file, "node", file, nodeFileUsage)
	return &file
}

// files are the two settings files, as the flags name them.
type files struct{ node, cluster string }

func filesFlags(fs *flag.FlagSet) *files {
	var f files
	fs.StringVar(&f.node, "node", "", nodeFileUsage)
	fs.StringVar(&f.cluster, "config", "", "`FILE` the cluster's settings (default "+settings.ClusterFileName+" next to node.json)")
	return &f
}

func (f *files) complete() {
	f.node = cmp.Or(f.node, defaultNodeFile())
	f.cluster = cmp.Or(f.cluster, filepath.Join(filepath.Dir(f.node), settings.ClusterFileName))
	// Messages have the full path, so that the file can be found from any folder.
	if abs, err := filepath.Abs(f.cluster); err == nil {
		f.cluster = abs
	}
}

var runCommand = command{
	group: runGroup, name: "run", short: "run this node until it is stopped",
	about: `Runs this node until SIGINT or SIGTERM. Then it finishes the requests in progress, fails over if it is the leader, and
stops within 10 seconds. A second signal stops it at once.

The Primary's file with the cluster's settings is only used at the cluster's first start. After that the nodes share a copy,
which scomconnector config shows and changes. SIGHUP does the same as scomconnector config reload, and logs the result.`,
	notes: `Under systemd it reports readiness, status and a watchdog signal. As a Windows service it treats stop and shutdown like
SIGTERM. As a service it logs to DataDir/logs unless node.json has a Log.File.

example: scomconnector run --node /etc/scomconnector/node.json`,
	flags: func(fs *flag.FlagSet) action {
		f := filesFlags(fs)
		return func(t terminal, _ string) error {
			f.complete()
			return service.Run(func(ctx context.Context, s service.Starter) error { return f.run(ctx, t, s) })
		}
	},
}

// run runs the node until ctx ends or a signal comes.
func (f files) run(ctx context.Context, t terminal, s service.Starter) error {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // first and for good: by default it ends the process
	opts, err := loadOptions(f, s.IsManaged)
	if err != nil {
		return err
	}
	if s.IsManaged && opts.Node.Log.File == "" {
		opts.Node.Log.File = opts.Node.ServiceLogFile()
		fmt.Fprintf(t.err, "the log is in %s\n", opts.Node.Log.File) // for the journal
	}
	if s.IsManaged && runtime.GOOS == "windows" {
		opts.Node.Log.EventLog = true
		// The log would create a missing DataDir with the drive's access list. The folder's first use reports a failure.
		_ = datadir.MkdirAll(opts.Node.DataDir, 0o700)
	}
	log, err := logging.Open(logConfig(opts.Node.Log, s.ServiceName), t.err)
	if err != nil {
		return startHint(err, s.IsManaged)
	}
	defer closeLog(t, log)
	opts.Log, opts.Audit, opts.LogLevels, opts.Supervisor = log.Logger(), log.Audit(), log, s.Supervisor
	if file := opts.Node.Log.File; file != "" {
		if err := logging.SetCrashOutput(filepath.Dir(file)); err != nil {
			opts.Log.Warn("cannot save the stack of a crash next to the log", "error", err)
		}
	}
	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, stop := untilSignal(ctx, opts.Log, s.StopSignals...)
	defer stop()
	helpers.Go(func() { log.LogSpooledAudits(ctx, opts.Node.DataDir) })
	helpers.Go(func() { reloadOnSignal(ctx, hangups, opts.Node, opts.Audit) })
	if os.Getenv("GOGC") == "" {
		// Most of what is alive costs the collector nothing, as it has no pointers. So it may run often, for much less memory.
		debug.SetGCPercent(25)
	}
	if err := daemon.Run(ctx, opts); err != nil {
		if opts.Node.Log.File != "" { // otherwise the error is printed to the same place as the log
			opts.Log.Error("stopped", "error", err, "fatal", true)
		}
		return startHint(err, s.IsManaged)
	}
	return nil
}

func closeLog(t terminal, log *logging.Log) {
	if err := log.Close(); err != nil {
		fmt.Fprintln(t.err, "close the log:", err)
	}
}

// startHint adds what to do about common errors. held: a service manager has started this process.
func startHint(err error, held bool) error {
	if settings.IsPortInUse(err) {
		return hintedError{
			err:  err,
			hint: "another program, or this node itself, already listens there: stop it, or change that address in node.json",
		}
	}
	if errors.Is(err, datadir.ErrInUse) {
		return hintedError{
			err:  err,
			hint: "scomconnector service stop stops the node that runs as a service; a second node needs a DataDir of its own",
		}
	}
	if _, is := errors.AsType[*datadir.ForeignError](err); is {
		return hintedError{
			err:  err,
			hint: "a node cannot use another node's data or a copy of it: give this one an empty DataDir of its own, which the other nodes fill",
		}
	}
	if _, is := errors.AsType[*fs.PathError](err); is && (errors.Is(err, fs.ErrPermission) || errors.Is(err, datadir.ErrReadOnly)) {
		return hintedError{err: err, hint: ownerHint(runtime.GOOS, held)}
	}
	return err
}

// ownerHint is for a file that this account may not use, usually
// because an administrator put it there after the installation.
func ownerHint(system string, held bool) string {
	switch {
	case system == "windows":
		return "give the account that runs scomconnector access to it (icacls shows who has it); scomconnector service install does so for the node's folders"
	case held:
		return "run sudo scomconnector service install again, with the same flags as the first time: " +
			"it gives all of the node's files to the service's account. If DataDir has its own disk, mount that first"
	}
	return "run it as the account that owns the node's files, or with sudo; scomconnector service start starts the service"
}

// loadOptions reads both files and reports all faults of both.
func loadOptions(f files, held bool) (daemon.Options, error) {
	node, nodeFaults := settings.LoadNode(f.node)
	var all []string
	if err := nodeFaults.Err(); err != nil {
		all = append(all, err.Error())
	}
	opts := daemon.Options{Node: node, ClusterFile: f.cluster, Version: version, Revision: revision}
	text, err := settings.ReadBounded(f.cluster, settings.MaxFileBytes)
	switch {
	case node.Role == cluster.Witness: // it polls and posts nothing, and has no secrets
	case errors.Is(err, os.ErrNotExist): // the cluster may have settings already
	case err != nil:
		all = append(all, err.Error())
	default:
		text = settings.AsUTF8(text) // it becomes the cluster's copy, and older nodes only read UTF-8
		opts.ClusterText = text
		if _, faults := settings.ParseCluster(f.cluster, text, settings.Options{Dir: filepath.Dir(f.node)}); len(faults) > 0 {
			all = append(all, faults.Error())
		}
	}
	if len(all) > 0 && len(nodeFaults) == 0 {
		if _, err := node.ReadInUseVia(nil); err == nil { // the file is not used, so it must not keep the node from starting
			opts.ClusterText = nil
			all = nil
		}
	}
	if len(all) > 0 {
		hint := "scomconnector check lists these errors and all warnings, without starting anything"
		if f.forbidden() { // check, run by an administrator, would find nothing
			hint = ownerHint(runtime.GOOS, held)
		}
		return opts, hintedError{err: fmt.Errorf("the settings are not usable:\n%s", strings.Join(all, "\n")), hint: hint}
	}
	return opts, nil
}

// forbidden reports whether this account may not read one of the files.
func (f files) forbidden() bool {
	return slices.ContainsFunc([]string{f.node, f.cluster}, func(path string) bool {
		file, err := os.Open(path)
		if err == nil {
			file.Close()
		}
		return errors.Is(err, fs.ErrPermission)
	})
}

// logConfig is the log that node.json asks for. Windows' event log knows this node by the name of
// its service; empty: the usual one.
func logConfig(l settings.Log, serviceName string) logging.Config {
	cfg := logging.Config{Level: l.Level, Format: l.Format, File: l.File, MaxSizeMB: l.MaxSizeMB, MaxBackups: l.MaxBackups}
	if l.EventLog {
		cfg.EventSource = cmp.Or(serviceName, service.DefaultName)
	}
	return cfg
}

// untilSignal returns a context that ends at the first
// of these signals; the second ends the process.
func untilSignal(ctx context.Context, log hclog.Logger, which ...os.Signal) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, which...)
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
