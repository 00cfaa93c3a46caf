package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/scom/rest"
	"scomconnector/publisher/graze"
)

// Time limits for a simulation that reads SCOM from this process.
const (
	// directTimeout limits the logon and all queries to SCOM, except with --noise.
	directTimeout = rest.SDKLogOnTimeout + 3*time.Minute
	// directSimulateTimeout limits the reading of the last day's alerts and events. It is separate
	// because events are read until the time is up.
	directSimulateTimeout = 90 * time.Second
)

const scomConnectionHint = "scomconnector doctor tests each step of the connection to SCOM"

// directResult is the output of simulate --json if this process has read SCOM.
type directResult struct {
	v1.Simulation
	Direct   bool                      `json:"direct"`
	Moogsoft *preview.ComparisonResult `json:"moogsoft,omitempty"`
}

// runDirectly simulates by reading SCOM from this process. status is the running node's status, or
// nil if that cannot be read, for example because the node is stopped or requires a token.
func (s *simulation) runDirectly(
	ctx context.Context, t terminal, n *nodeClient, local *settings.Node, status *v1.Status,
) error {
	if local.Role == cluster.Witness {
		return hintedError{
			err:  errors.New("a witness has no account for SCOM"),
			hint: "run this on the Primary or the Secondary",
		}
	}
	if status != nil && doctor.LogOnPauseReason(*status) != "" {
		return hintedError{
			err:  errors.New("SCOM authentication failed, and logons are paused to avoid a lockout"),
			hint: "scomconnector status says what to do",
		}
	}

	inUse, proposed, settingsName, err := s.loadSettings(local)
	if err != nil {
		return err
	}
	if err := s.confirmLogon(t, n, proposed.NewReceivers(inUse)); err != nil {
		return err
	}

	ctx, stop := untilInterrupt(ctx) // catch Ctrl-C, in order to log off from SCOM
	defer stop()
	progress := newProgressLine(t.err)
	if s.noise {
		report, err := s.readNoise(ctx, progress, local, inUse, proposed)
		switch {
		case ctx.Err() != nil:
			return errors.New("interrupted")
		case err != nil:
			return hintedError{err: err, hint: scomConnectionHint}
		case n.json:
			return printJSON(t, report)
		}
		printNoise(t.out, report, settingsName)
		return nil
	}

	result, err := s.readAndSimulate(ctx, progress, local, inUse, proposed)
	progress.finish()
	if grazeErr, is := errors.AsType[*graze.Error](err); is {
		return hintedError{err: err, hint: grazeErr.Remedy}
	} else if err != nil {
		return err
	}

	if n.json {
		err = printJSON(t, result)
	} else {
		s.printDirectResult(t, result, settingsName, status != nil)
		diff, _ := settings.Diff(inUse.Text, proposed.Text) // both texts have already been parsed
		printNotes(t, diff)
		if result.Moogsoft != nil {
			printComparison(t, result.Moogsoft, s)
		}
	}
	switch c := result.Moogsoft; {
	case err != nil:
		return err
	case c != nil && c.Read == 0:
		return errReported // nothing was compared
	case c != nil && c.Sent == 0:
		return errNothingSent
	}
	return s.exitError(result.Simulation)
}

// printDirectResult prints a simulation for which this process has read SCOM, and says that it has.
func (s *simulation) printDirectResult(t terminal, result directResult, settingsName string, nodeIsRunning bool) {
	intro := "No node is running here, so this command has read SCOM itself"
	if nodeIsRunning {
		intro = "This command has read SCOM itself, not through the running node"
	}
	fmt.Fprintf(t.out, "%s, with %s. Nothing was sent or changed.\n", intro, settingsName)
	if s.file != "" {
		fmt.Fprintln(t.out, "Only a running node can count the open alerts that this change would send at once.")
	}
	s.print(t, result.Simulation)
}

// confirmLogon warns about each secret that the settings would send to a new host. It asks for
// confirmation if the simulation itself would send a password there: SCOM's password, or that of
// the proxy to Moogsoft.
func (s *simulation) confirmLogon(t terminal, n *nodeClient, receivers []settings.NewReceiver) error {
	sendsPassword := false
	for _, r := range receivers {
		fmt.Fprintln(t.err, "warning:", v1.OneLine(r.String()))
		isSCOMPassword := strings.HasPrefix(r.Key, "ScomServers")
		isGrazeProxyPassword := s.graze.URL != nil && strings.HasSuffix(r.Key, ".ProxyPassword")
		sendsPassword = sendsPassword || isSCOMPassword || isGrazeProxyPassword
	}
	if !sendsPassword {
		return nil
	}
	return n.confirmRisk(t, s.force, "the simulation would send a password to a new host", "Log on there for the simulation?")
}

// loadSettings returns the settings in use, the settings to simulate, and a name for the latter.
// Before the node's first start, its settings file counts as in use.
func (s *simulation) loadSettings(local *settings.Node) (inUse, proposed *settings.Cluster, name string, err error) {
	active, err := preflight.ReadInUse(local)
	name = fmt.Sprintf("settings version %d", active.Version)
	if errors.Is(err, preflight.ErrNoneInUse) {
		name = filepath.Join(local.Dir, settings.ClusterFileName)
		active.Text, err = settings.ReadBounded(name, settings.MaxFileBytes)
	}
	if err != nil {
		return nil, nil, "", err
	}

	text := settings.AsUTF8(active.Text)
	inUse, faults := settings.ParseCluster(name, text, settings.Options{Dir: local.Dir})
	proposed = inUse
	if len(faults) == 0 && s.file != "" {
		name = s.file
		proposed, faults = settings.ParseCluster(name, settings.Unmasked(s.text, text), settings.Options{Dir: local.Dir})
		faults = append(faults, local.CheckLeaksNodeSecrets(proposed, name, func() []state.ConfigVersion {
			return []state.ConfigVersion{{Text: text}}
		})...)
	}
	if len(faults) > 0 {
		return nil, nil, "", invalidSettingsError(faults, correctLinesHint)
	}
	proposed.Dial = local.Dial
	return inUse, proposed, name, nil
}

// readAndSimulate reads Moogsoft's alerts if --moogsoft is given, and then simulates on SCOM's
// alerts. Moogsoft comes first, so that a mistake in its flags wastes no logon to SCOM.
func (s *simulation) readAndSimulate(
	ctx context.Context, progress *progressLine, local *settings.Node, inUse, proposed *settings.Cluster,
) (directResult, error) {
	result := directResult{Direct: true}
	var moogsoftAlerts preview.MoogsoftAlerts
	if s.graze.URL != nil {
		progress.show("reading Moogsoft's alerts")
		destination, client, err := proposed.NewGrazeClient(s.graze, s.destination)
		if err != nil {
			return result, err
		}
		defer client.Close()
		moogsoftAlerts.Destination = destination
		moogsoftAlerts.Hide = client.Redact
		moogsoftAlerts.Alerts, moogsoftAlerts.More, err = client.Alerts(ctx, s.filter, s.limit)
		if err != nil {
			return result, err
		}
	}

	progress.show("reading SCOM")
	ctx, cancel := context.WithTimeout(ctx, directTimeout)
	defer cancel()
	run, err := preview.OpenDryRun(ctx, local, inUse, proposed)
	if err != nil {
		return result, hintedError{err: err, hint: scomConnectionHint}
	}
	defer run.Close()
	if s.graze.URL != nil {
		result.Moogsoft, err = run.Compare(ctx, moogsoftAlerts)
		if err != nil {
			return result, err
		}
	}

	ctx, cancel = context.WithTimeout(ctx, directSimulateTimeout)
	defer cancel()
	result.Simulation, err = run.Simulate(ctx, s.query)
	result.Moves = []v1.Move{}
	for _, m := range inUse.OriginsOf(proposed).Moves(proposed) {
		result.Moves = append(result.Moves, v1.Move{Destination: m.To.Name, Resent: m.To.DropsDuplicates()})
	}
	return result, err
}
