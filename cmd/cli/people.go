package cli

import (
	"context"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
)

func newPeopleCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "people",
		Short: "give people a token of their own, and take it away",
		Long: `A person's token can read, mute, acknowledge and close, and nothing else. What they do carries their name, also
in SCOM. A browser logs on with it once, for 30 days.`,
	}
	cmd.AddCommand(
		readCommand(&cobra.Command{
			Use:     "list",
			Short:   "list the people",
			Example: `  scomconnector people`,
		}, listPeople),
		changeCommand(&cobra.Command{
			Use:     "add NAME",
			Short:   "add a person, and print their token once",
			Long:    `Only a hash of the token is stored. To replace a lost token, remove the person and add them again.`,
			Example: `  scomconnector people add "Alice Smith"`,
		}, addPerson),
		changeCommand(&cobra.Command{
			Use:     "remove NAME",
			Short:   "end a person's access at once",
			Example: `  scomconnector people remove "Alice Smith" --yes`,
		}, removePerson))
	return withDefaultSubcommand(cmd, "list")
}

func listPeople(ctx context.Context, t terminal, n *nodeClient, _ string) error {
	list, err := n.People(ctx)
	if err != nil {
		return err
	}
	if n.json || len(list.People) == 0 {
		return n.printResult(t, list, "Nobody has a token of their own. To add somebody: scomconnector people add NAME")
	}
	table := newTable(t.out, "NAME\tADDED\tADDED BY")
	for _, p := range list.People {
		printRow(table, p.Name, formatTime(p.AddedAt), p.AddedBy)
	}
	return table.Flush()
}

func addPerson(ctx context.Context, t terminal, n *nodeClient, name string) error {
	if err := n.confirmPlan(ctx, t, "add-person", url.Values{"name": {name}}, "Add this person?"); err != nil {
		return err
	}
	added, err := n.AddPerson(ctx, name)
	if err != nil {
		return err
	}
	if n.json {
		return printJSON(t, added)
	}
	_, err = fmt.Fprintf(t.out, "    token: %s\nIt is not stored anywhere: give it to %s now. It logs a browser on at any node's pages.\n",
		v1.OneLine(added.Token), v1.OneLine(added.Name))
	return err
}

func removePerson(ctx context.Context, t terminal, n *nodeClient, name string) error {
	if err := n.confirmPlan(ctx, t, "remove-person", url.Values{"name": {name}}, "Remove this person?"); err != nil {
		return err
	}
	removed, err := n.RemovePerson(ctx, name)
	if err != nil {
		return err
	}
	if removed.Warning != "" {
		fmt.Fprintln(t.err, "warning:", v1.OneLine(removed.Warning))
	}
	return n.printResult(t, removed, removed.Name+" is removed.")
}
