package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
)

func newMigrateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "move a stopped cluster's state to or from etcd",
		Long: `Moves the cluster's state to or from the etcd that node.json names: cursors, sent and parked alerts,
close requests, and the settings with their history. All nodes must be stopped. It shows what it has read, and asks
for confirmation.

To replace Moogsoft's SCOM connector, use scomconnector init --import instead (docs/migrate.md).

  --to etcd   from this node's DataDir to the keys below Etcd.Prefix, which must hold no cluster.
              Run it on the node that was the leader last
  --to raft   from etcd to the Primary's DataDir, which must hold no state

Existing state is never overwritten, and the source is not changed. An interrupted run may be repeated. Afterwards set
Coordination in every node.json, and start the nodes; never start a node on the old state.

Exit code: 0 once everything was moved; otherwise 1, and the target must not be used.`,
		Example: `  scomconnector migrate --to etcd
  scomconnector migrate --to raft --yes --node /etc/scomconnector/node.json`,
	}
	flags := cmd.Flags()
	file := nodeFileFlag(flags)
	to := flags.String("to", "", "`WHERE` etcd or raft; node.json needs Etcd for both, whatever its Coordination")
	force := flags.Bool("force", false, "even if a newer state may exist elsewhere")
	yes := yesFlag(flags)
	asJSON := jsonFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx := cmd.Context()
		return migrate(ctx, terminalOf(cmd), &nodeClient{yes: *yes, json: *asJSON}, nodeFilePath(ctx, *file), *to, *force)
	}
	return cmd
}

// migrateTimeout is long enough for the largest possible state.
const migrateTimeout = time.Hour

func migrate(ctx context.Context, t terminal, n *nodeClient, file, to string, force bool) error {
	if to != "etcd" && to != "raft" {
		return usageError{fmt.Errorf("--to %q: expected etcd or raft", to)}
	}
	local, faults := settings.LoadNode(file)
	if err := faults.Err(); err != nil {
		return hintedError{err: err, hint: "scomconnector check lists all errors"}
	}

	ctx, cancel := context.WithTimeout(ctx, migrateTimeout)
	defer cancel()
	log := hclog.New(&hclog.LoggerOptions{Level: hclog.Error, Output: io.Discard}) // the returned errors are sufficient
	progress := newProgressLine(t.err)
	summary, err := daemon.Migration{
		Node:     local,
		To:       to,
		Version:  version,
		Log:      log,
		Confirm:  func(c daemon.MigrationSummary) error { return n.confirmMigration(t, c, to, force) },
		Progress: func(done, total int) { progress.show(fmt.Sprintf("writing: %d of %d", done, total)) },
	}.Run(ctx)
	progress.finish()
	if err != nil {
		return err
	}
	return n.printResult(t, summary,
		fmt.Sprintf(
			"The state is now in %s. The old one is still in %s: never start a node on it.\n"+
				"Now set Coordination to %s in every node.json, and start the nodes, this one first.",
			summary.To, summary.From, to))
}

// confirmMigration prints the state that was read, and asks for confirmation. It returns nil if the
// migration may proceed.
func (n *nodeClient) confirmMigration(t terminal, summary daemon.MigrationSummary, to string, force bool) error {
	if !n.json {
		printMigrationSummary(t, summary)
	}
	if len(summary.Warnings) > 0 && !force {
		remedy := "run it on the node that was stopped last" // each node has its own DataDir, whereas all share one etcd
		if to == "raft" {
			remedy = "restore etcd from a backup"
		}
		return hintedError{
			err: fmt.Errorf("nothing was changed, since this needs --force: %s",
				v1.Harmless(strings.Join(summary.Warnings, "; "))),
			hint: remedy + "; or use --force and accept that newer changes are lost, or sent again",
		}
	}
	return n.confirm(t, "Is every node stopped, and was this state the last one in use?")
}

func printMigrationSummary(t terminal, summary daemon.MigrationSummary) {
	fmt.Fprintf(t.out, "from %s: the last leader was %s, in epoch %d\n",
		summary.From, orNone(v1.Harmless(summary.Leader)), summary.EpochBefore)
	for _, p := range summary.Pipelines {
		fmt.Fprintf(t.out, "  %s: delivered up to %s; %d alerts remembered, %d parked\n",
			v1.Harmless(p.Name), p.Cursor, p.Remembered, p.Parked)
	}
	fmt.Fprintf(t.out, "  close requests: %d waiting, %d parked\n", summary.Outbox, summary.ParkedRequests)
	fmt.Fprintf(t.out, "  settings: version %d\n", summary.SettingsVersion)
	fmt.Fprintf(t.out, "to %s, in epoch %d\n", summary.To, summary.Epoch)
	for _, warning := range summary.Warnings {
		fmt.Fprintf(t.out, "  - warning: %s\n", v1.Harmless(warning))
	}
}
