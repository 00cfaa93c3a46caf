package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/deploy/service"
	"scomconnector/poller/kit/retry"
)

// packageCommands returns the hidden commands that the installation packages and their build run.
func packageCommands() []*cobra.Command {
	await := &cobra.Command{Use: "package-await", Hidden: true}
	name := await.Flags().String("service", service.DefaultName, "`NAME` the service that is to be restarted")
	await.RunE = func(cmd *cobra.Command, _ []string) error {
		return waitForOtherNodes(cmd.Context(), terminalOf(cmd), *name)
	}

	man := &cobra.Command{Use: "package-man DIR", Hidden: true}
	man.RunE = func(cmd *cobra.Command, args []string) error { return writeManPages(cmd.Root(), args[0]) }
	return append(systemCommands(), await, man)
}

// otherNodesTimeout is how long an upgrade waits for the other nodes. A restarted node has its vote
// back within 5 s.
const otherNodesTimeout = 30 * time.Second

// waitForOtherNodes waits until the cluster can spare this node, so that the nodes restart one at a
// time if all machines are upgraded together. It gives up after otherNodesTimeout, so that an
// unhealthy cluster does not block the upgrade. It fails only if the node must not be restarted.
func waitForOtherNodes(ctx context.Context, t terminal, serviceName string) error {
	unit, isNode := service.InstalledUnit(serviceName)
	if !isNode && serviceName != service.DefaultName {
		return nil // normally an SDK gateway
	}
	if printIfRetired(t, serviceName) {
		return nil // a retired node belongs to no cluster
	}

	n := nodeClient{nodeFile: unit.NodeFile}
	var err error
	n.Client, err = n.connect(ctx, t)
	if err != nil {
		fmt.Fprintln(t.err, "The other nodes were not asked:", v1.Harmless(err.Error()))
		return nil
	}

	return awaitRestartTurn(ctx, t, &n)
}

func awaitRestartTurn(ctx context.Context, t terminal, n *nodeClient) error {
	ctx, cancel := context.WithTimeout(ctx, otherNodesTimeout)
	defer cancel()
	announced := false
	for {
		status, err := fetchFreshStatus(ctx, n.Client)
		effects, _ := findUpgradeEffects(ctx, n) // none if the node does not respond
		if obstacle := cmp.Or(releaseObstacle(status.Members), firstBlockingEffect(effects)); obstacle != "" {
			return errors.New("this node was not restarted: " + obstacle)
		}
		reason := ""
		if err != nil {
			reason = err.Error()
		} else {
			reason = reasonToWait(status, queryUnreadyMembers(ctx, status.Members))
		}
		if reason == "" {
			return nil
		}
		if !announced {
			fmt.Fprintf(t.out, "Waiting up to %v for the other nodes: %s\n", otherNodesTimeout, v1.Harmless(reason))
		}
		announced = true
		if !retry.Sleep(ctx, time.Second) {
			return nil
		}
	}
}

// isPackaged reports whether a Linux package installed this program, which is then in the PATH and
// has a service.
func isPackaged() bool {
	program, err := os.Executable()
	return err == nil && program == service.PackagedProgram
}
