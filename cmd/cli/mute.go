package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/typedtime"
)

func newMuteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "mute",
		SuggestFor: []string{"silence"},
		Short:      "keep servers' alerts, or one alert, from being sent for a while",
		Long: `A muted alert is not sent. When a mute ends, the open alerts that it held back are sent, but a
pager skips those that are Scheduled in SCOM. An alert that was sent before is still updated and closed. If its rule
fails again, that is held back too. With --at-end monitors, a rule that failed during the mute pages only at its next
failure.

An alert must match each of --host, --alert, --object and --destination that is given. --group adds hosts. The command
shows the open and recent alerts that match, and asks for confirmation. With both --yes and --json, it does not read
those alerts. It works through any Primary or Secondary.

With the mute token in --token-file, a mute needs --host or --group, and can have neither * nor --alarms.

A mute can begin up to a year ahead, and lasts at most 30 days. For one that returns each week, use MuteWindows in the
settings.`,
		Example: `  scomconnector mute --host web01 --for 8h --comment "disk swap"
  scomconnector mute --host '@servers.csv' --for 4h --at-end monitors --comment "patching"
  scomconnector mute --group "Patch wave 1" --from 22:00 --for 4h --at-end monitors
  scomconnector mute --host sql07 --object "Orders (SALES)" --for 2d
  scomconnector mute --alert "Logical Disk Free Space is low" --destination pager --until 07:00
  scomconnector mute --alarms --from 22:00 --until 02:00 --comment "patching SCOM"`,
	}
	cmd.AddCommand(
		readCommand(&cobra.Command{
			Use:   "list",
			Short: "list the mutes and weekly windows, and how many open alerts are sent when each ends",
		}, listMutes),
		newMuteExtendCommand(),
		newMuteRemoveCommand(),
	)
	var typed muteFlags
	var request v1.MuteOrder
	var sources hostSources
	typed.define(cmd.Flags())
	cmd.PreRunE = func(*cobra.Command, []string) (err error) {
		if sources, err = typed.hosts.read(); err != nil {
			return usageError{err}
		}
		if typed.column != "" && len(sources.files) == 0 {
			return usageError{errors.New("--column needs --host @FILE")}
		}
		if request, err = typed.request(time.Now()); err != nil {
			return usageError{err}
		}
		return nil
	}
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, _ string) error {
		hosts, err := sources.hosts(ctx, t, n, strings.TrimSpace(string(typed.column)))
		if err != nil {
			return err
		}
		request.SetHosts(hosts)
		return addMute(ctx, t, n, request)
	})
}

func newMuteRemoveCommand() *cobra.Command {
	return changeCommand(&cobra.Command{
		Use:     "remove MUTE",
		Short:   "end a mute now",
		Long:    `Asks for confirmation, and ends the mute now; the open alerts that it holds back are sent.`,
		Example: `  scomconnector mute remove 1a2b3c4d`,
	}, removeMute)
}

// muteFlags holds the flags of the mute command, not yet parsed.
type muteFlags struct {
	hosts                      hostsFlag
	group, column              singleValueFlag
	alert, object, destination singleValueFlag
	all, alarms                bool
	length, from, until        singleValueFlag // --for, --from and --until
	atEnd                      singleValueFlag
	comment                    string
}

func (f *muteFlags) define(flags *pflag.FlagSet) {
	flags.Var(&f.hosts, "host",
		"`HOST` a server, as in Computers: a name without a domain matches in any domain, and * replaces any part. "+
			"Repeat it for up to 1,000 servers, or give @FILE: a list, or a CSV with headings. "+
			"In PowerShell, quote '@FILE'")
	flags.Var(&f.group, "group",
		"`GROUP` a SCOM group's name or id: the computers that it has now, also if the mute begins later")
	flags.Var(&f.column, "column", "`HEADING` the column of @FILE that has the servers; by default, the one whose servers SCOM lists")
	flags.Var(&f.alert, "alert", "`NAME` the alert's whole name, in any letter case")
	flags.Var(&f.object, "object",
		"`OBJECT` the whole object, such as a disk or a database, as the alert's title shows it, in any letter case")
	flags.Var(&f.destination, "destination", "`DESTINATION` only at this destination; alone, it selects all alerts there")
	flags.BoolVar(&f.all, "all", false, "every alert")
	flags.BoolVar(&f.alarms, "alarms", false,
		"the alarms that SCOM cannot be read, that there is no leader, or that a destination other than a pager is down; "+
			"no alert is muted unless --host, --alert, --object or --all is given too")
	flags.Var(&f.length, "for", "`DURATION` how long, such as 90m, 8h, 2d, 1d12h or 1w")
	flags.Var(&f.from, "from", "`TIME` when it begins, written as for --until; the default is now")
	flags.Var(&f.until, "until", "`TIME` when it ends, instead of --for: "+typedtime.NextForms)
	flags.Var(&f.atEnd, "at-end",
		"`all|monitors` which of the held-back alerts a pager gets when the mute ends (default all)")
	flags.StringVar(&f.comment, "comment", "", "`TEXT` why, for the other operators")
}

// request converts the flags to a request for a mute, without its hosts. A time without a zone is in
// the zone of now.
func (f *muteFlags) request(now time.Time) (request v1.MuteOrder, err error) {
	selection := v1.MuteSelection{
		Alert:       string(f.alert),
		Object:      string(f.object),
		Destination: string(f.destination),
		All:         f.all,
		Alarms:      f.alarms,
	}
	request = v1.MuteOrder{MuteSelection: selection, Group: string(f.group), Comment: f.comment}
	length := string(f.length)
	from := string(f.from)
	until := string(f.until)
	switch {
	case len(f.hosts) == 0 && f.group == "" && selection == v1.MuteSelection{}:
		return request, errors.New(
			"mute needs --host, --group, --alert, --object, --destination, --alarms or --all; mute list shows the mutes")
	case length == "" && until == "":
		return request, errors.New("mute needs --for or --until, such as --for 8h")
	case length != "" && until != "":
		return request, errors.New("--for and --until cannot be used together")
	}

	request.AtEnd, err = parseAtEnd(string(f.atEnd))
	if err != nil {
		return request, err
	}

	start := now
	if from != "" && !strings.EqualFold(strings.TrimSpace(from), "now") {
		request.From, err = typedtime.Next(from, now)
		if err != nil {
			return request, fmt.Errorf("--from %q: %w", clip(from, 60), err)
		}
		start = request.From.In(now.Location())
	}
	if until != "" {
		request.Until, err = typedtime.Next(until, start)
		if err != nil {
			return request, fmt.Errorf("--until %q: %w", clip(until, 60), err)
		}
		return request, nil
	}
	request.Seconds, err = parseMuteSeconds(length)
	if err != nil {
		return request, fmt.Errorf("--for %q: %w", clip(length, 60), err)
	}
	return request, nil
}

func parseAtEnd(text string) (v1.AtEnd, error) {
	switch atEnd := v1.AtEnd(strings.ToLower(text)); atEnd {
	case "", v1.AtEndAll, v1.AtEndMonitors:
		return atEnd, nil
	}
	return "", fmt.Errorf("--at-end %q: expected all or monitors", clip(text, 60))
}

// singleValueFlag is a string flag that rejects a second value, which would replace the first. It
// also rejects an empty value, so that a script's unset variable cannot widen the mute.
type singleValueFlag string

func (t *singleValueFlag) Type() string   { return "string" }
func (t *singleValueFlag) String() string { return string(*t) }

func (t *singleValueFlag) Set(value string) error {
	switch {
	case *t != "" && string(*t) != value: // completion parses each flag twice
		return errors.New("it is given more than once, but a mute has only one: run the command for each")
	case strings.TrimSpace(value) == "":
		return errors.New("it is empty")
	}
	*t = singleValueFlag(value)
	return nil
}

func addMute(ctx context.Context, t terminal, n *nodeClient, request v1.MuteOrder) error {
	// Skip the preview for a script, which would not see it, because a preview reads all open
	// alerts from SCOM. The node validates the request again when it sets the mute.
	if isScripted := n.yes && n.json; !isScripted {
		if err := confirmMute(ctx, t, n, request); err != nil {
			return err
		}
	}

	m, err := n.Mute(ctx, request)
	if err != nil {
		return err
	}
	printMuteWarning(t, m)
	return n.printResult(t,
		m, fmt.Sprintf("Mute %s is set %s. To end it earlier: scomconnector mute remove %[1]s", m.ID, mutePeriod(m)))
}

func confirmMute(ctx context.Context, t terminal, n *nodeClient, request v1.MuteOrder) error {
	preview, err := n.PreviewMute(ctx, request)
	if err != nil {
		return err
	}

	if !n.json {
		printMutePreview(t.out, preview, time.Now())
	}
	for _, warning := range preview.Warnings() {
		fmt.Fprintf(t.err, "warning: %s\n", v1.OneLine(warning))
	}
	return n.confirm(t, "Set this mute?")
}

func printMuteWarning(t terminal, m v1.Mute) {
	if m.Warning != "" {
		fmt.Fprintln(t.err, "warning:", v1.OneLine(m.Warning))
	}
}

func printMutePreview(w io.Writer, preview v1.MutePreview, now time.Time) {
	m := preview.Mute
	fmt.Fprintf(w, "This mutes %s.\nIt lasts %s (%s).\n", m.MuteSelection, mutePeriod(m), muteLength(m))
	if !m.Active { // --from 22:00 means tomorrow once it is 22:01
		fmt.Fprintf(w, "It begins in %s. Until then it mutes nothing.\n", human.Duration(m.From.Sub(now)))
	}
	if group := preview.Group; group != nil {
		fmt.Fprintln(w, human.Wrap(group.Count(), 0, helpWidth))
		fmt.Fprintln(w, " ", human.Wrap(v1.OneLine(strings.Join(group.Computers, " ")), 2, helpWidth))
	}
	for _, effect := range preview.Effects() {
		fmt.Fprintln(w, human.Wrap(effect, 0, helpWidth))
	}
	if matches := preview.Matches(); matches != "" {
		fmt.Fprintf(w, "\n%s\n", matches)
	}
	if len(preview.Alerts) == 0 {
		return
	}

	table := newTable(w, "STATE\tSEVERITY\tCHANGED\tALERT")
	for _, a := range preview.Alerts {
		state := "closed"
		if a.Open {
			state = "open"
		}
		printRow(table, state, v1.SeverityWord(a.Severity), human.Ago(now, a.Modified), a.Title())
	}
	_ = table.Flush() // write errors are ignored, as for the other lines
	if more := preview.Open + preview.Closed - len(preview.Alerts); more > 0 {
		fmt.Fprintf(w, "and %s more\n", human.Number(more))
	}
	fmt.Fprintln(w)
}
