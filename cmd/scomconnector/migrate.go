package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
)

var migrateCommand = command{
	group: setUpGroup, name: "migrate", short: "move a stopped cluster's state to or from etcd",
	about: `Moves the cluster's state to or from the etcd that node.json names: cursors, sent and parked alerts, close requests, and
the settings with their history. All nodes must be stopped. It shows what it has read, and asks for confirmation.

To replace Moogsoft's SCOM connector, use scomconnector init --import instead (docs/migrate.md).

  --to etcd   from this node's DataDir to the keys below Etcd.Prefix, which must hold no cluster. Run it on the node that
              was the leader last
  --to raft   from etcd to the Primary's DataDir, which must hold no state`,
	notes: `Existing state is never overwritten, and the source is not changed. An interrupted run may be repeated. Afterwards set
Coordination in every node.json, and start the nodes; never start a node on the old state.

example: scomconnector migrate --to etcd
         scomconnector migrate --to raft --yes --node /etc/scomconnector/node.json
exit code: 0 once everything was moved; otherwise 1, and the target must not be used`,
	flags: func(fs *flag.FlagSet) action {
		file := nodeFileFlag(fs)
		to := fs.String("to", "", "`WHERE` etcd or raft; node.json needs Etcd for both, whatever its Coordination")
		force := fs.Bool("force", false, "even if a newer state may exist elsewhere")
		yes := yesFlag(fs)
		asJSON := jsonFlag(fs)
		return func(t terminal, _ string) error {
			return migrate(t, &nodeClient{yes: *yes, json: *asJSON}, *file, *to, *force)
		}
	},
}

// migrateTime is enough for the largest possible state.
const migrateTime = time.Hour

func migrate(t terminal, n *nodeClient, file, to string, force bool) error {
	if to != "etcd" && to != "raft" {
		return usageError{fmt.Errorf("--to %q: expected etcd or raft", to)}
	}
	own, faults := settings.LoadNode(file)
	if err := faults.Err(); err != nil {
		return hintedError{err: err, hint: "scomconnector check lists all errors"}
	}
	ctx, cancel := context.WithTimeout(context.Background(), migrateTime)
	defer cancel()
	log := hclog.New(&hclog.LoggerOptions{Level: hclog.Error, Output: io.Discard}) // the errors say enough
	shown := newProgressLine(t.err)
	cargo, err := daemon.Migration{
		Node: own, To: to, Version: version, Log: log,
		Confirm:  func(c daemon.MigrationSummary) error { return n.mayMigrate(t, c, to, force) },
		Progress: func(done, of int) { shown.show(fmt.Sprintf("writing: %d of %d", done, of)) },
	}.Run(ctx)
	shown.finish()
	if err != nil {
		return err
	}
	return n.printResult(t, exportJSON(cargo),
		fmt.Sprintf(
			"The state is now in %s. The old one is still in %s: never start a node on it.\n"+
				"Now set Coordination to %s in every node.json, and start the nodes, this one first.",
			cargo.To, cargo.From, to))
}

// mayMigrate shows what was read, and asks the person. nil: go on.
func (n *nodeClient) mayMigrate(t terminal, c daemon.MigrationSummary, to string, force bool) error {
	if !n.json {
		printExport(t, c)
	}
	if len(c.Warnings) > 0 && !force {
		elsewhere := "run it on the node that was stopped last" // each node has its own folder, and all share an etcd
		if to == "raft" {
			elsewhere = "restore etcd from a backup"
		}
		return hintedError{
			err:  fmt.Errorf("nothing was changed, since this needs --force: %s", v1.Harmless(strings.Join(c.Warnings, "; "))),
			hint: elsewhere + "; or use --force and accept that newer changes are lost, or sent again",
		}
	}
	return n.confirm(t, "Is every node stopped, and was this state the last one in use?")
}

func printExport(t terminal, c daemon.MigrationSummary) {
	fmt.Fprintf(t.out, "from %s: the last leader was %s, in epoch %d\n", c.From, orNone(v1.Harmless(c.Leader)), c.Token.Epoch.Number)
	for _, p := range c.Pipelines {
		fmt.Fprintf(t.out, "  pipeline %s: delivered up to %s; %d alerts remembered, %d parked\n", v1.Harmless(p.Name), p.Cursor, p.Remembered, p.ParkedNow)
	}
	fmt.Fprintf(t.out, "  close requests: %d waiting, %d parked\n", c.Outbox, c.ParkedRequests)
	fmt.Fprintf(t.out, "  settings: version %d\n", c.SettingsVersion)
	fmt.Fprintf(t.out, "to %s, in epoch %d\n", c.To, c.Epoch.Number)
	for _, d := range c.Warnings {
		fmt.Fprintf(t.out, "  - warning: %s\n", v1.Harmless(d))
	}
}

type exportedPipeline struct {
	Name       string `json:"name"`
	Cursor     string `json:"cursor"`
	Remembered int    `json:"remembered"`
	Parked     int    `json:"parked"`
}

func exportJSON(c daemon.MigrationSummary) any {
	pipelines := []exportedPipeline{}
	for _, p := range c.Pipelines {
		pipelines = append(pipelines, exportedPipeline{
			Name:       p.Name,
			Cursor:     p.Cursor.String(),
			Remembered: p.Remembered,
			Parked:     p.ParkedNow,
		})
	}
	return struct {
		From           string             `json:"from"`
		To             string             `json:"to"`
		Leader         string             `json:"leader"`
		EpochBefore    uint64             `json:"epochBefore"`
		Epoch          uint64             `json:"epoch"`
		Pipelines      []exportedPipeline `json:"pipelines"`
		Outbox         int                `json:"outbox"`
		ParkedRequests int                `json:"parkedRequests"`
		Settings       uint64             `json:"settings"`
		Warnings       []string           `json:"warnings,omitempty"`
	}{c.From, c.To, c.Leader, c.Token.Epoch.Number, c.Epoch.Number, pipelines, c.Outbox, c.ParkedRequests, c.SettingsVersion, c.Warnings}
}
