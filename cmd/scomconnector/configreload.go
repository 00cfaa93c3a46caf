package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/retry"
)

// reloadConfig applies the edited file of this machine's node, as config apply --yes would.
func reloadConfig(t terminal, n *nodeClient, _ string) error {
	if n.localNode == nil {
		return usageError{errors.New("config reload is for this machine's node: name its node.json with --node, and leave out --url")}
	}
	warnOfRestart(t, n.localNode)
	status, err := startedStatus(n)
	if err != nil {
		return err
	}
	unchanged := v1.SettingsApplied{Version: status.Config.Version}
	if n.localNode.Role == cluster.Witness {
		return n.printResult(t, unchanged, "A witness has no settings file to reload.")
	}
	active, err := settings.ReadInUse(n.localNode)
	if err != nil {
		return err
	}
	file := active.FilePath(n.localNode)
	p, err := planned(n, file)
	state, _ := active.CompareFile(n.localNode)
	const edit = "scomconnector config edit changes the settings in use"
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
		return hintedError{err: err, hint: settings.AccessRemedy(file, edit)}
	case err != nil:
		return err
	case state == settings.FileInUse:
		return n.printResult(t, unchanged, fmt.Sprintf("%s equals version %d, which is in use.", file, active.Version))
	case state != settings.FileEdited || p.current.Version != active.Version:
		return hintedError{
			err:  fmt.Errorf("nothing was changed: %s is not based on version %d, by %s, and would undo it", file, p.current.Version, v1.OneLine(p.current.Author)),
			hint: fmt.Sprintf("%s; scomconnector config show --out %s updates the file", edit, file),
		}
	}
	n.yes = true
	p.logged = !isTerminal(t.out) // as with systemctl reload and SIGHUP
	if err = p.apply(t); errors.Is(err, errSendsNothing) {
		return hintedError{
			err:  errSendsNothing,
			hint: "correct the Filter; if it is meant, use scomconnector config apply --force " + file,
		}
	}
	return err
}

// leaderTime is how long a reload waits for a node that has just started: systemd calls it started before it has a leader.
const leaderTime = 10 * time.Second

// startedStatus is the status once the node knows a leader and the settings, or after leaderTime.
func startedStatus(n *nodeClient) (v1.Status, error) {
	wait, cancel := context.WithTimeout(context.Background(), leaderTime)
	defer cancel()
	for {
		s, err := n.Status(context.Background())
		if err != nil || s.Leader != "" && s.Config.Version > 0 || !retry.Sleep(wait, 100*time.Millisecond) {
			return s, err
		}
	}
}

// warnOfRestart names a node.json that was edited after the node had read it.
func warnOfRestart(t terminal, own *settings.Node) {
	if active, err := own.ReadActiveCopy(); err == nil && active.NeedsRestart(own) {
		fmt.Fprintf(t.err, "warning: %s %s\n", own.Path, settings.RestartAdvice)
	}
}

// reloadOn reloads at each signal until ctx ends. It asks the node through its API like any operator, so that a reload passes the same
// checks and is in the audit log.
func reloadOn(ctx context.Context, signals <-chan os.Signal, own *settings.Node, log hclog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
		}
		var out, warnings strings.Builder
		n := &nodeClient{}
		var err error
		n.Client, err = n.localClient(own, "")
		if err == nil {
			n.Name = "SIGHUP"
			err = withHint(reloadConfig(terminal{in: strings.NewReader(""), out: &out, err: &warnings}, n, ""))
		}
		for line := range strings.Lines(warnings.String()) {
			log.Warn("warning about the settings", "warning", strings.TrimPrefix(strings.TrimSpace(line), "warning: "))
		}
		if err != nil {
			refusal, _ := errors.AsType[hintedError](err)
			log.Error("reload failed", "error", err, "hint", refusal.hint)
			continue
		}
		log.Info("reload done", "result", strings.Join(strings.Fields(out.String()), " "))
	}
}
