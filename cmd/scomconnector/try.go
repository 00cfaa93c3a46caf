package main

import (
	"context"
	"flag"
	"fmt"

	v1 "scomconnector/api/v1"
)

var tryCommand = command{
	group: deliverGroup, name: "try", arg: "lam|scom", short: "retry a destination or SCOM server that is down, without waiting",
	about: `Makes the leader retry a failed destination or SCOM server immediately, and shows the result. This takes up to 30
seconds, works through any node, and is limited to once in 5 seconds. scomconnector status shows the next automatic
retry.

  lam     the destinations, of any type, that are down
  scom    the SCOM servers that are down`,
	notes: `example: scomconnector try lam
exit code: 0 if it works, 1 if it fails or could not be retried`,
	flags: func(fs *flag.FlagSet) action {
		unlocked := fs.Bool("unlocked", false, "with scom: confirm that the account was unlocked, or its password corrected in the directory. "+
			"Without this flag, a failed logon is not retried, to avoid a lockout")
		return asks(fs, func(t terminal, n *node, what string) error {
			if what != v1.TryLAM && what != v1.TrySCOM {
				return usageError{fmt.Errorf("try %q: expected lam or scom", clip(what, 40))}
			}
			tried, err := n.Try(context.Background(), v1.TryOrder{What: what, Unlocked: *unlocked})
			if err != nil {
				return err
			}
			return conclude(t, n.json, tried, tried.Works, func() { fmt.Fprintln(t.out, v1.OneLine(tried.Text)) })
		})
	},
}
