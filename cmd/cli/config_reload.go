package cli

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
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
)

// reloadConfig applies the edited file of this machine's node without confirmation. Unlike config
// apply, it tests no servers, and rejects a file that is not based on the settings in use.
// atStart is set if the node has just started.
func reloadConfig(ctx context.Context, t terminal, n *nodeClient, atStart bool) error {
	if n.localNode == nil {
		return usageError{errors.New(
			"config reload is for this machine's node: name its node.json with --node, and leave out --url")}
	}
	warnIfRestartNeeded(t, n.localNode)
	status, err := waitForStartup(ctx, n)
	if err != nil {
		return err
	}
	unchanged := v1.SettingsApplied{Version: status.Config.Version}
	if n.localNode.Role == cluster.Witness {
		return n.printResult(t, unchanged, "A witness has no settings file to reload.")
	}

	active, err := preflight.ReadInUse(n.localNode)
	if err != nil {
		return err
	}
	file := active.FilePath(n.localNode)
	change, err := newChangeFromFile(ctx, n, file)
	state, _ := active.CompareFile(n.localNode)
	const editHint = "scomconnector config edit changes the settings in use"
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
		return hintedError{err: err, hint: settings.AccessRemedy(file, editHint)}
	case err != nil:
		return err
	case state == settings.FileEquivalent:
		return n.printResult(t, unchanged, fmt.Sprintf(
			"%s equals version %d, except for secrets, which stay as they are. A file: or env: that secret set has replaced "+
				"is no longer read; config edit can write it back.", file, active.Version))
	case state == settings.FileInUse:
		return n.printResult(t, unchanged, fmt.Sprintf("%s equals version %d, which is in use.", file, active.Version))
	case !state.IsReloadable() || change.current.Version != active.Version:
		return hintedError{
			err: fmt.Errorf("nothing was changed: %s is not based on version %d, by %s, and would undo it",
				file, change.current.Version, v1.OneLine(change.current.Author)),
			hint: fmt.Sprintf("%s; scomconnector config show --out %s updates the file", editHint, file),
		}
	}

	if removed := change.removedDestination(); atStart && removed != "" {
		return fmt.Errorf("nothing was changed: it removes the destination %s, which only config reload may do", removed)
	}
	if err := change.keepReplacedSecrets(ctx); err != nil {
		return err
	}
	n.yes = true
	change.atStart = atStart
	// Unlike change.diff, this comparison knows whether a plain: password has changed.
	exact, _ := settings.Diff(active.Text, settings.Unmasked(change.text, active.Text)) // apply reports invalid JSON
	change.mayRepairSCOM = changesKey(exact, scomKeyPrefixes)
	change.outputIsLogged = !isTerminal(t.out) // as with systemctl reload and SIGHUP
	err = change.apply(ctx, t)
	for _, loss := range []error{errSendsNothing, errNoPager} {
		if errors.Is(err, loss) {
			return hintedError{err: loss, hint: "correct the Filter; if it is meant, use scomconnector config apply --force " + file}
		}
	}
	return err
}

// removedDestination returns the name of a destination that the change removes, or "". It returns
// "" for an invalid text too, whose errors are the better reason to refuse it.
func (p *settingsChange) removedDestination() string {
	inUse, _ := settings.ParseCluster("", settings.WithDummySecrets([]byte(p.current.Text)), settings.Options{})
	next, faults := settings.ParseCluster("", settings.WithDummySecrets(settings.Masked(p.text)), settings.Options{})
	if len(faults) > 0 {
		return ""
	}
	remains := map[string]bool{}
	for _, d := range next.AllDestinations() {
		remains[d.Name] = true
	}
	for _, origin := range inUse.OriginsOf(next).ByPipeline { // a renamed destination remains
		remains[origin.Destination.Name] = true
	}
	d, _ := lists.Find(inUse.AllDestinations(), func(d settings.Destination) bool { return !remains[d.Name] })
	return d.Name
}

// startupTimeout is how long a reload waits for a node that has just started. systemd reports the
// service as started before the node has a leader.
const startupTimeout = 10 * time.Second

// waitForStartup returns the node's status once the node has a leader and settings, or after
// startupTimeout.
func waitForStartup(ctx context.Context, n *nodeClient) (v1.Status, error) {
	wait, cancel := context.WithTimeout(ctx, startupTimeout)
	defer cancel()
	for {
		s, err := n.Status(ctx)
		if err != nil {
			return s, err
		}
		started := s.Leader != "" && s.Config.Version > 0
		if started || !retry.Sleep(wait, 100*time.Millisecond) {
			return s, nil
		}
	}
}

// warnIfRestartNeeded warns if node.json was edited after the node had read it.
func warnIfRestartNeeded(t terminal, local *settings.Node) {
	if active, err := local.ReadActiveCopy(); err == nil && active.NeedsRestart(local) {
		fmt.Fprintf(t.err, "warning: %s %s\n", local.Path, settings.RestartAdvice)
	}
}

func reloadOnSignal(ctx context.Context, signals <-chan os.Signal, local *settings.Node, log hclog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
			_ = reloadOwnFile(ctx, local, log, false) // the error is logged
		}
	}
}

// reloadOwnFile reloads the settings from within the node, at its start or for SIGHUP, and logs the
// result. It uses the node's API like an operator, so that a reload passes the same checks and
// appears in the audit log.
func reloadOwnFile(ctx context.Context, local *settings.Node, log hclog.Logger, atStart bool) error {
	var out, warnings strings.Builder
	n := &nodeClient{}
	var err error
	n.Client, err = n.localClient(ctx, local, "")
	if err == nil {
		n.Name = "SIGHUP"
		if atStart {
			n.Name = "start of " + local.NodeID
		}
		err = withHint(reloadConfig(ctx, terminal{in: strings.NewReader(""), out: &out, err: &warnings}, n, atStart))
	}

	if errors.Is(err, daemon.ErrAwaitsSCOM) { // the node logs this once, and tries again
		return err
	}
	for line := range strings.Lines(warnings.String()) {
		log.Warn("warning about the settings", "warning", strings.TrimPrefix(strings.TrimSpace(line), "warning: "))
	}
	if err != nil {
		hinted, _ := errors.AsType[hintedError](err)
		log.Error("reload failed", "error", err, "hint", hinted.hint)
		return err
	}
	log.Info("reload done", "result", strings.Join(strings.Fields(out.String()), " "))
	return nil
}
