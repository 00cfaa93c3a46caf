package main

import (
	"cmp"
	"context"
	"errors"
	"flag"

	v1 "scomconnector/api/v1"
)

var transferCommand = command{
	group: operateGroup,
	name:  "transfer",
	arg:   "[NODE]",
	short: "make another node the leader (planned failover)",
	about: `Makes another node the leader in a planned failover. It continues where the old leader stopped, so nothing is lost.
To keep the Primary on standby, use maintenance instead: after a transfer it becomes the leader again
automatically (Failback).`,
	notes: `example: scomconnector transfer secondary
exit code: 0 once that node is the leader; 1 if it was refused`,
	flags: func(fs *flag.FlagSet) action {
		var request v1.TransferOrder
		fs.StringVar(&request.To, "to", "",
			"`NODE` the same as NODE: the new leader or its host; not needed if there is only one standby")
		fs.BoolVar(&request.Force, "force", false,
			"even if that node cannot reach SCOM or a destination, or has a different password; all other checks still apply")
		return changeCommand(fs, func(t terminal, n *nodeClient, to string) error {
			request.To = cmp.Or(request.To, to)
			if to != "" && to != request.To {
				return usageError{errors.New("name the new leader only once")}
			}
			leadership, err := n.Transfer(context.Background(), request)
			if err != nil {
				return err
			}
			defer printStopWarning(t, leadership)
			return n.printResult(t, leadership, leaderSentence(leadership.Leader))
		})
	},
}

func leaderSentence(node string) string {
	if node == "" {
		return "No leader is known."
	}
	return v1.OneLine(node) + " is the leader."
}
