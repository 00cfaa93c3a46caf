package cli

import (
	"context"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
)

func newDestinationCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "destination",
		Short: "list, add, test or remove destinations",
		Long: `Lists the destinations with their state, tests one, or adds or removes one on all nodes. scomconnector
config edit changes one.`,
	}
	cmd.AddCommand(
		readCommand(&cobra.Command{
			Use:   "list",
			Short: "list the destinations with their state",
		}, listDestinations),
		newDestinationAddCommand(),
		newDestinationTestCommand(),
		newDestinationRemoveCommand(),
	)
	return withDefaultSubcommand(cmd, "list")
}

func listDestinations(ctx context.Context, t terminal, n *nodeClient, _ string) error {
	s, err := n.Status(ctx)
	if err != nil {
		return err
	}
	if n.json {
		return printJSON(t, map[string][]v1.Destination{"destinations": s.Destinations})
	}
	return destinationTable(t, s.Destinations).Flush()
}

func destinationTable(t terminal, all []v1.Destination) *tabwriter.Writer {
	w := newTable(t.out, "DESTINATION\tTYPE\tSTATE\tDETAIL")
	for _, d := range all {
		printRow(w, d.Name, d.Product, page.DestinationState(d), strings.ReplaceAll(d.Detail, " · ", ", "))
	}
	return w
}
