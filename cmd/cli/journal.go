package cli

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/typedtime"
)

func newJournalCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "journal [TEXT...]",
		Short: "list who was told what and who changed what, or report on each team",
		Long: `Lists pages, chat messages and tickets, acknowledgements and closes, mutes, changes of the settings and of
people, failovers and faults, oldest first. The journal keeps them for 400 days. It leaves out the events for
programs such as Moogsoft, which trace finds. The command works on any node.

It lists the last 24 hours by default. TEXT searches the whole journal for entries that have all its words, such as a
host, a person, a mute's ID or "parked". A search also lists the alerts that mutes and summaries held back ("held"),
and the states that SCOM showed afterwards ("seen").

--report sums the last 30 days for each team instead. The night is from 22:00 to 07:00. A reminder pages only if
somebody has resolved its incident. It counts as a page if SyncBack has seen that, and otherwise as a reminder.

Times are in this terminal's time zone.

Exit code: 0 if the journal was read, even if a period is missing.`,
		Example: `  scomconnector journal --from 02:00 --to 03:00
  scomconnector journal sql07 --destination dba
  scomconnector journal --report --month last --csv`,
	}
	var q v1.JournalQuery
	flags := cmd.Flags()
	flags.StringVar(&q.From, "from", "", "`TIME` begin at this date or time: "+typedtime.PastForms)
	flags.StringVar(&q.To, "to", "", "`TIME` end at this time, or with this date")
	flags.StringVar(&q.Month, "month", "", "`MONTH` in place of --from and --to: this, last, or one such as 2026-01")
	flags.StringVar(&q.Destination, "destination", "", "`NAME` leave out what concerns only other destinations")
	isReport := flags.Bool("report", false, "sum the period for each team")
	asCSV := flags.Bool("csv", false, "print CSV, for a spreadsheet")
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, text string) error {
		q.Text = text
		q.Zone, q.Offset = localZone()
		switch _, _, err := typedtime.Period(q.From, q.To, q.Month, time.Now()); {
		case err != nil:
			return usageError{err}
		case *asCSV && n.json:
			return usageError{errors.New("--csv and --json cannot be used together")}
		case *isReport && text != "":
			return usageError{errors.New("--report takes no search text")}
		case *isReport:
			return runReport(ctx, t, n, q, *asCSV)
		}

		pages := v1.JournalPages(q, func(q v1.JournalQuery) (v1.Journal, error) { return n.Journal(ctx, q) })
		switch {
		case *asCSV:
			return v1.WriteJournalCSV(t.out, pages, time.Local)
		case n.json:
			return printJournalJSON(t, pages)
		}
		return printJournal(t, pages)
	})
}

func runReport(ctx context.Context, t terminal, n *nodeClient, q v1.JournalQuery, asCSV bool) error {
	report, err := n.Report(ctx, q)
	switch {
	case err != nil:
		return err
	case asCSV:
		return report.WriteCSV(t.out, time.Local)
	case n.json:
		return printJSON(t, report)
	}
	return printReport(t, report)
}

// localZone returns this machine's time zone for a query, with its offset in minutes. It prefers a name
// such as Europe/Berlin, with which the node follows daylight saving time. Package time has no such name.
func localZone() (name string, offset int) {
	abbreviation, seconds := time.Now().Zone()
	name, isSet := os.LookupEnv("TZ")
	if !isSet {
		name, _ = os.Readlink("/etc/localtime") // Windows has none
	}
	if _, region, isPath := strings.Cut(name, "zoneinfo/"); isPath {
		name = region
	}
	if name = strings.TrimPrefix(name, ":"); !strings.Contains(name, "/") {
		name = abbreviation
	}
	return name, seconds / 60
}
