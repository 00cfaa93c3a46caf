package main

import (
	"errors"
	"flag"
	"fmt"
	"os"

	"scomconnector/cmd/settings"
)

var logsCommand = command{
	group: operateGroup, name: "logs", short: "print the path of this node's log file",
	about: `Prints the path of the log file of this machine's node. The node need not be running.`,
	notes: `example: scomconnector logs
         tail -f "$(scomconnector logs)"
         Get-Content -Tail 50 -Wait (scomconnector logs)
exit code: 1 if there is no such file`,
	flags: func(fs *flag.FlagSet) action {
		file := nodeFileFlag(fs)
		return func(t terminal, _ string) error {
			local, faults := settings.LoadNode(*file)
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
			fmt.Fprintln(t.out, path)
			return nil
		}
	},
}
