package main

import (
	"context"
	"fmt"
	"slices"

	v1 "scomconnector/api/v1"
)

var compactCommand = command{
	group: operateGroup,
	name:  "compact",
	short: "drop log entries that prevent going back to an earlier release",
	about: `Makes every member take a snapshot and drop the log entries that an earlier release cannot read, such as those of send
and cursors rewind. Their effect stays, and delivery continues. Pending send requests for a destination that was removed
from the settings are dropped, and so are the mark of the SCOM password that has worked and the mutes that have ended.
Mutes that have not ended stay. upgrade-check --to says when this is needed, and which mutes must end first.

For an hour afterwards, the nodes write nothing new that would prevent going back. In that time a rise in severity is sent
only where Changes is all.`,
	notes: `example: scomconnector compact
exit code: 1 if a member has not done it`,
	flags: plainReadCommand(func(t terminal, n *nodeClient, _ string) error {
		stores, err := n.Compact(context.Background())
		if isNotFound(err) {
			return hintedError{
				err:  err,
				hint: "the node that was asked runs a release without compact: ask another one with --url, or upgrade it",
			}
		}
		if err != nil {
			return err
		}
		failed := slices.ContainsFunc(stores.Members, func(m v1.MemberStore) bool { return m.Fault != "" })
		return printOutcome(t, n.json, stores, !failed, func() {
			for _, m := range stores.Members {
				result := "compacted"
				if m.Fault != "" {
					result = "not compacted: " + m.Fault
				}
				fmt.Fprintf(t.out, "  %-12s %s\n", v1.OneLine(m.Node), v1.OneLine(result))
			}
			fmt.Fprintln(t.out, "For one hour, a rise in severity is sent only to destinations whose Changes is all.")
			fmt.Fprintln(t.out, "scomconnector upgrade-check --to VERSION says whether anything else prevents going back.")
		})
	}),
}
