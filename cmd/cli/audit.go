package cli

import (
	"fmt"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/logging"
)

// spoolAuditEntry leaves an entry for the node's audit log about a command that worked on the
// node's files. The work is already done, so a failure is only a warning.
func spoolAuditEntry(t terminal, local *settings.Node, description string) {
	if err := (logging.AuditEntry{
		Who:  operatorName(),
		What: description,
		At:   time.Now(),
	}).Spool(local.DataDir); err != nil {
		fmt.Fprintf(t.err, "warning: this command is not in the node's audit log: %v\n", err)
	}
}
