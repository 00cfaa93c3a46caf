package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/logging"
)

func newLogLevelCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "log-level [LEVEL]",
		Short: "show or change the log level of a running node",
		Long: `Shows a node's log level, or changes it until the node restarts. A node starts with Log.Level of its
node.json. Changes made by operators are logged at every level.

  LEVEL   OFF, FATAL, ERROR, WARN, INFO, DEBUG or ALL`,
		Example: `  scomconnector log-level DEBUG`,
	}
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, level string) error {
		var current string
		var err error
		if level == "" {
			current, err = n.LogLevel(ctx)
		} else if _, known := logging.ParseLevel(level); !known { // checked here, because the node checks the token first
			return usageError{fmt.Errorf("%q is not a log level: use one of %s", level, strings.Join(logging.Levels, ", "))}
		} else {
			current, err = n.SetLogLevel(ctx, level)
		}
		if err != nil {
			return err
		}
		return n.printResult(t, v1.LogLevel{Level: current}, current)
	})
}
