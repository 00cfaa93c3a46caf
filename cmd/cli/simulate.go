package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher/graze"
)

func newSimulateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "simulate [FILE]",
		Short: "preview what settings would do with the last day's alerts",
		Long: `Runs the settings in FILE, or else the node's own, on SCOM's alerts: all open ones, and all that
changed in the last 24 hours. It first says how many open alerts each affected destination would be sent at once. It
then shows how many would be sent or filtered out if they were new, by which part of a filter, and which event fields
would change. For a new destination or a changed Mapping, it shows one recent alert's message. If the settings read
SCOM's events, it does the same with those of the last 24 hours and the EventFilter. Nothing is sent and nothing is
changed.

A running node does this in up to 30 seconds. If this machine's node does not run, and always with --moogsoft or
--noise, the command logs on to SCOM itself, once, with the node's files. It asks first if FILE sends SCOM's password
to a new host.

--noise counts each alert once, and judges a closed one as if it were new. Groups have their current members. If the
report says INCOMPLETE, or SCOM deletes closed alerts sooner than after 7 days, give fewer --days. NOT EXACT means
that rules could not be read; those alerts count as passing the Filter.

Exit code: 3 if a destination would no longer receive any alert, or any event, or if a Critical alert would lose its
last pager. A destination that pages by its own rules, such as Moogsoft, counts as a pager. With --moogsoft also 3 if
none of the old connector's alerts would be sent, and 1 if it has none to compare.`,
		Example: `  scomconnector simulate new.json     where new.json is from scomconnector config show --out new.json, and then edited
  scomconnector simulate new.json --alert 5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01
  scomconnector simulate --noise --days 3
  scomconnector simulate --moogsoft https://moog.contoso.com`,
	}
	flags := cmd.Flags()
	var sim simulation
	flags.BoolVar(&sim.query.List, "list", false, "also print each alert, first those whose outcome changes")
	flags.StringVar(&sim.query.Alert, "alert", "", "`ID` simulate only this alert, and print its event before and after")
	flags.BoolVar(&sim.noise, "noise", false,
		"instead show each destination's most frequent and short-lived alerts, with the settings that would remove them")
	flags.BoolVar(&sim.force, "force", false, "do not ask before SCOM's password is sent to a new host")
	flags.Func("days", fmt.Sprintf("`N` how many days --noise reads, 1 to %d (default %[1]d)", preview.NoiseDays),
		func(text string) (err error) {
			sim.days, err = strconv.Atoi(text)
			if err != nil || sim.days < 1 || sim.days > preview.NoiseDays {
				return fmt.Errorf("accepted are 1 to %d", preview.NoiseDays)
			}
			return nil
		})
	moogsoft := moogsoftFlags(flags,
		"compare our events with the old connector's open alerts, which are read through the Graze API")
	flags.StringVar(&sim.filter, "moogsoft-filter", graze.OpenSCOMAlertsFilter,
		"`FILTER` the Moogsoft filter that selects the old connector's "+
			"alerts (default "+graze.OpenSCOMAlertsFilter+")")
	flags.IntVar(&sim.limit, "moogsoft-limit",
		200, fmt.Sprintf("`N` read at most this many alerts from Moogsoft, up to %d (default 200)", maxMoogsoftAlerts))
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, file string) (err error) {
		hasNonNoiseFlags := sim.query.List || sim.query.Alert != "" || moogsoft.url != ""
		switch {
		case sim.limit < 1 || sim.limit > maxMoogsoftAlerts:
			return usageError{fmt.Errorf("--moogsoft-limit must be 1 to %d", maxMoogsoftAlerts)}
		case sim.query.Alert != "" && moogsoft.url != "":
			return usageError{errors.New("--alert and --moogsoft cannot be used together")}
		case sim.days != 0 && !sim.noise:
			return usageError{errors.New("--days needs --noise")}
		case sim.noise && hasNonNoiseFlags:
			return usageError{errors.New("--noise cannot be used with --list, --alert or --moogsoft")}
		case sim.noise && n.url != "":
			return usageError{errors.New("--noise reads SCOM with a node's files: run it on the Primary or the Secondary, with --node FILE instead of --url")}
		}

		sim.file = file
		sim.destination = moogsoft.destination
		if file != "" {
			sim.text, err = settings.ReadBounded(file, settings.MaxFileBytes)
			if err != nil {
				return fmt.Errorf("read the new settings: %w", err)
			}
			sim.text = settings.AsUTF8(sim.text)
		}
		sim.graze, err = moogsoft.config(t)
		if err != nil {
			return err
		}
		return sim.run(ctx, t, n)
	})
}

// maxMoogsoftAlerts is the limit of --moogsoft-limit. Reading that many alerts through Moogsoft's
// Graze API takes about five minutes.
const maxMoogsoftAlerts = 5000

// simulation holds the arguments of one run of the simulate command.
type simulation struct {
	file  string // the settings to simulate; if empty, the node's own
	text  []byte // the content of file
	query v1.SimulateQuery
	noise bool
	force bool
	days  int // days that --noise reads; 0 means the maximum

	// Options for the comparison with Moogsoft's alerts.
	graze               graze.Config // its URL is nil without --moogsoft
	destination, filter string       // --moogsoft-destination and --moogsoft-filter
	limit               int          // --moogsoft-limit
}

// run simulates through the running node if it can, because the node already has a session with
// SCOM. Otherwise this process reads SCOM. It also does so for --moogsoft, which needs each alert's
// event, and for --noise, which would keep the node's session busy for minutes.
func (s *simulation) run(ctx context.Context, t terminal, n *nodeClient) error {
	local, faults := settings.LoadNode(nodeFilePath(ctx, n.nodeFile))
	local.Dial = envOf(ctx).Dial
	mustReadDirectly := s.graze.URL != nil || s.noise
	onlyNodeCanRead := n.url != "" || len(faults) > 0
	switch {
	case !mustReadDirectly && onlyNodeCanRead:
		return s.runThroughNode(ctx, t, n)
	case len(faults) > 0:
		return hintedError{
			err:  fmt.Errorf("--moogsoft and --noise need a node's files:\n%w", faults),
			hint: "run it on the Primary or the Secondary; --node FILE names its node.json",
		}
	}

	// Check the node's name, because Moogsoft's own SCOM connector may respond on the node's port
	// until this program replaces it.
	status, err := n.Status(ctx)
	isExpectedNode := status.Node == local.NodeID || n.url != ""
	nodeIsRunning := err == nil && isExpectedNode
	apiErr, _ := errors.AsType[*client.Error](err)
	needsToken := apiErr != nil && apiErr.Code == http.StatusUnauthorized
	switch {
	case !mustReadDirectly && (nodeIsRunning || needsToken):
		return s.runThroughNode(ctx, t, n)
	case nodeIsRunning:
		return s.runDirectly(ctx, t, n, local, &status)
	}
	return s.runDirectly(ctx, t, n, local, nil)
}

// isInvalidSettingsError reports whether a node rejected a simulation because of a mistake in the
// settings.
func isInvalidSettingsError(err error) bool {
	apiErr, is := errors.AsType[*client.Error](err)
	return is && apiErr.Cause == v1.CauseInvalidSettings
}

func (s *simulation) runThroughNode(ctx context.Context, t terminal, n *nodeClient) error {
	text := s.text
	if s.file == "" {
		inUse, err := n.Settings(ctx, 0)
		if err != nil {
			return err
		}
		text = []byte(inUse.Text)
		if !n.json {
			fmt.Fprintf(t.out, "The running node reads SCOM, with settings version %d. Nothing is sent or changed.\n",
				inUse.Version)
		}
	}
	if s.file != "" {
		defer n.previewAndWarn(ctx, t, text)
	}

	result, err := n.Simulate(ctx, text, s.query)
	if err != nil {
		// The node's error has the default file name, and reads as if SCOM were at fault. Parse the
		// text here to get a better error.
		_, faults := settings.ParseCluster(s.file, settings.WithDummySecrets(text), settings.Options{})
		if s.file != "" && len(faults) > 0 && isInvalidSettingsError(err) {
			return invalidSettingsError(faults, correctLinesHint)
		}
		return err
	}

	if !n.json {
		s.print(t, result)
		s.printDiffNotes(ctx, t, n)
	} else if err := printJSON(t, result); err != nil {
		return err
	}
	return s.exitError(result)
}

// printDiffNotes prints the notes that config diff would print, such as warnings about a new
// Filter.
func (s *simulation) printDiffNotes(ctx context.Context, t terminal, n *nodeClient) {
	if s.file == "" {
		return
	}
	if p, err := newChangeFromText(ctx, n, s.file, s.text); err == nil {
		printNotes(t, p.diff)
	}
}

const correctLinesHint = "correct these lines and try again"

func invalidSettingsError(faults settings.Faults, hint string) error {
	return hintedError{err: fmt.Errorf("the settings are not usable:\n%w", faults), hint: hint}
}

func (s *simulation) print(t terminal, result v1.Simulation) {
	if s.query.Alert != "" {
		printSimulatedEvent(t, result, s.file)
		return
	}
	printEffects(t, result)
	printSimulation(t, result, s.file, s.file != "")
	printOrphans(t, result.Orphans)
	printMessages(t.out, result)
	printMoves(t.out, result.Moves)
	printSimulatedAlerts(t, result.Destinations, "ALERT")
	if slices.ContainsFunc(result.Destinations, func(d v1.SimulatedDestination) bool { return d.More > 0 }) {
		fmt.Fprintf(t.out, "The list has up to %s lines.\n", human.Number(preview.MaxListedAlerts))
	}
	if result.Events != nil {
		printSimulatedAlerts(t, result.Events.Destinations, "EVENT")
	}
}

// exitError returns errNothingSent if config apply would need --force for the result. It returns
// nil for the simulation of a single alert.
func (s *simulation) exitError(result v1.Simulation) error {
	if s.query.Alert == "" && lossIn(result) != nil {
		return errNothingSent
	}
	return nil
}

// errNothingSent makes the process exit with exitNothingSent and print nothing more.
var errNothingSent = errors.New("a destination would be sent nothing")

// lossIn returns errSendsNothing or errNoPager if the simulated settings call for it, or else nil.
func lossIn(s v1.Simulation) error {
	switch {
	case sendsNothing(s):
		return errSendsNothing
	case s.Orphans.Count > 0:
		return errNoPager
	}
	return nil
}

// sendsNothing reports whether a destination that receives something now would receive nothing. A
// catch-all whose teams take over all its alerts does not count.
func sendsNothing(s v1.Simulation) bool {
	all := s.Destinations
	if s.Events != nil {
		all = slices.Concat(all, s.Events.Destinations)
	}
	return slices.ContainsFunc(all, func(d v1.SimulatedDestination) bool {
		return d.SentThen+d.LeftToTeams == 0 && d.SentNow > 0
	})
}
