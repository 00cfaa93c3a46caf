package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"scomconnector/cmd/settings"
)

func newLogsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "logs",
		Short: "print the path of this node's log file",
		Long: `Prints the path of the log file of this machine's node. The node need not be running.

Exit code: 1 if there is no such file.`,
		Example: `  scomconnector logs
  tail -f "$(scomconnector logs)"
  Get-Content -Tail 50 -Wait (scomconnector logs)`,
	}
	file := nodeFileFlag(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		local, faults := settings.LoadNode(nodeFilePath(cmd.Context(), *file))
		if err := faults.Err(); err != nil {
			return hintedError{
				err:  err,
				hint: "run it on a node, with an account that can read node.json; --node FILE names another one",
			}
		}
		path := local.ServiceLogFile()
		if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
			return hintedError{
				err:  fmt.Errorf("there is no log at %s", path),
				hint: "a node that is no service logs to standard error, unless node.json has a Log.File",
			}
		}
		fmt.Fprintln(cmd.OutOrStdout(), path)
		return nil
	}
	return cmd
}
