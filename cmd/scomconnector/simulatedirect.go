package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/daemon/trial"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/scom/rest"
	"scomconnector/publisher/graze"
)

// directTime bounds the log-on and all queries of a simulate that reads SCOM itself; directEvents is the part for the last day's alerts and
// events, since events are read until the time is up.
const (
	directTime   = rest.SDKLogOnTimeout + 3*time.Minute
	directEvents = 90 * time.Second
)

const doctorTestsSCOM = "scomconnector doctor tests each step of the connection to SCOM"

// directResult is what simulate prints with --json if it has read SCOM itself.
type directResult struct {
	v1.Simulation
	Direct   bool                    `json:"direct"`
	Moogsoft *trial.ComparisonResult `json:"moogsoft,omitempty"`
}

// direct reads SCOM from this process. status is that of the running node; nil if none answers.
func (s *simulation) direct(t terminal, n *nodeClient, own *settings.Node, status *v1.Status) error {
	if own.Role == cluster.Witness {
		return hintedError{err: errors.New("a witness has no account for SCOM"), hint: "run this on the Primary or the Secondary"}
	}
	if status != nil && doctor.LogOnPauseReason(*status) != "" {
		return hintedError{
			err:  errors.New("SCOM authentication failed, and logons are paused to avoid a lockout"),
			hint: "scomconnector status says what to do",
		}
	}
	inUse, tried, name, err := s.settings(own)
	if err != nil {
		return err
	}
	if err := s.confirmLogon(t, n, tried.NewReceivers(inUse)); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt) // so that it logs off
	defer stop()
	shown := newProgressLine(t.err)
	if s.noise {
		report, err := s.readNoise(ctx, shown, own, inUse, tried)
		switch {
		case ctx.Err() != nil:
			return errors.New("interrupted")
		case err != nil:
			return hintedError{err: err, hint: doctorTestsSCOM}
		case n.json:
			return printJSON(t, report)
		}
		printNoise(t.out, report, name)
		return nil
	}
	result, err := s.read(ctx, shown, own, inUse, tried)
	shown.finish()
	if refusal, is := errors.AsType[*graze.Error](err); is {
		return hintedError{err: err, hint: refusal.Remedy}
	} else if err != nil {
		return err
	}
	if n.json {
		err = printJSON(t, result)
	} else {
		why := "No node is running here, so this command has read SCOM itself"
		if status != nil {
			why = "This command has read SCOM itself, not through the running node"
		}
		fmt.Fprintf(t.out, "%s, with %s. Nothing was sent or changed.\n", why, name)
		if s.file != "" {
			fmt.Fprintln(t.out, "Only a running node can count the open alerts that this change would send at once.")
		}
		s.print(t, result.Simulation)
		diff, _ := settings.Diff(inUse.Text, tried.Text) // both were parsed
		printNotes(t, diff)
		if result.Moogsoft != nil {
			printCompared(t, result.Moogsoft, s)
		}
	}
	switch c := result.Moogsoft; {
	case err != nil:
		return err
	case c != nil && c.Read == 0:
		return errReported // nothing is proven
	case c != nil && c.Sent == 0:
		return errNothingSent
	}
	return s.outcome(result.Simulation)
}

// confirmLogon names the new receivers, and asks if the simulation itself would send a password to one: that of SCOM, or of the proxy to Graze.
func (s *simulation) confirmLogon(t terminal, n *nodeClient, receivers []settings.NewReceiver) error {
	sends := false
	for _, r := range receivers {
		fmt.Fprintln(t.err, "warning:", v1.OneLine(r.String()))
		sends = sends || strings.HasPrefix(r.Key, "ScomServers") || s.graze.URL != nil && strings.HasSuffix(r.Key, ".ProxyPassword")
	}
	if !sends {
		return nil
	}
	return n.confirm(t, "Log on there for the simulation?")
}

// settings are those in use, or the node's file before its first start, and those to try, with their name.
func (s *simulation) settings(own *settings.Node) (inUse, tried *settings.Cluster, name string, err error) {
	active, err := settings.ReadInUse(own)
	name = fmt.Sprintf("settings version %d", active.Version)
	if errors.Is(err, settings.ErrNoneInUse) {
		name = filepath.Join(own.Dir, settings.ClusterFileName)
		active.Text, err = settings.ReadBounded(name, settings.MaxFileBytes)
	}
	if err != nil {
		return nil, nil, "", err
	}
	text := settings.AsUTF8(active.Text)
	inUse, faults := settings.ParseCluster(name, text, settings.Options{Dir: own.Dir})
	tried = inUse
	if len(faults) == 0 && s.file != "" {
		name = s.file
		tried, faults = settings.ParseCluster(name, settings.Unmasked(s.text, text), settings.Options{Dir: own.Dir})
		faults = append(faults, own.CheckLeaksNodeSecrets(tried, name, func() []state.ConfigVersion { return []state.ConfigVersion{{Text: text}} })...)
	}
	if len(faults) > 0 {
		return nil, nil, "", unusableSettings(faults)
	}
	return inUse, tried, name, nil
}

// read asks Moogsoft first: a mistake in its flags then costs no log-on at SCOM.
func (s *simulation) read(ctx context.Context, shown *progressLine, own *settings.Node, inUse, tried *settings.Cluster) (directResult, error) {
	result := directResult{Direct: true}
	var old delivery.MoogsoftAlerts
	if s.graze.URL != nil {
		shown.show("reading Moogsoft's alerts")
		destination, client, err := tried.NewGrazeClient(s.graze, s.destination)
		if err != nil {
			return result, err
		}
		defer client.Close()
		old.Destination = destination
		old.Hide = client.Redact
		old.Alerts, old.More, err = client.Alerts(ctx, s.filter, s.limit)
		if err != nil {
			return result, err
		}
	}
	shown.show("reading SCOM")
	ctx, cancel := context.WithTimeout(ctx, directTime)
	defer cancel()
	run, err := delivery.OpenDryRun(ctx, own, inUse, tried)
	if err != nil {
		return result, hintedError{err: err, hint: doctorTestsSCOM}
	}
	defer run.Close()
	if s.graze.URL != nil {
		result.Moogsoft, err = run.Compare(ctx, old)
		if err != nil {
			return result, err
		}
	}
	ctx, cancel = context.WithTimeout(ctx, directEvents)
	defer cancel()
	result.Simulation, err = run.Simulate(ctx, s.query)
	result.Moves = []v1.Move{}
	for _, m := range inUse.OriginsOf(tried).Moves(tried) {
		result.Moves = append(result.Moves, v1.Move{Destination: m.To.Name})
	}
	return result, err
}
