package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// The simulators' ports with --simulators.
const (
	simScomPort  = "8080"
	simLamPort   = "8081"
	simTallyPort = "8082"
)

// maxEvents is how many events the LAM (Moogsoft's receiver of events) may keep with
// --simulators.
const maxEvents = 250_000

// ErrListen means that a simulator cannot listen at its address.
var ErrListen = errors.New("the simulators listen")

// RunSimulators runs only the simulators, for nodes that run elsewhere, until ctx is done.
func RunSimulators(ctx context.Context, out io.Writer, host string) error {
	env := &environment{group: scomtest.New(scomtest.Options{
		Name:         "DEMO-MG",
		Seed:         uint64(time.Now().UnixNano()),
		NoVersionLog: true,
	})}
	env.console = env.group.Console(scomtest.ConsoleOptions{})
	env.lam = publishertest.New(publishertest.Options{})
	defer env.Close()

	moogsoft := publishertest.NewMoogsoft(env.lam, nil)
	tally := &http.Server{
		ReadHeaderTimeout: 5 * time.Second,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, "/graze/") {
				moogsoft.ServeHTTP(w, r)
				return
			}
			env.serveTally(w)
		}),
	}

	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failed := make(chan error, 1)
	for port, serve := range map[string]func(net.Listener){
		simScomPort: env.console.Serve, simLamPort: env.lam.Serve,
		simTallyPort: func(ln net.Listener) {
			wg.Go(func() {
				if err := tally.Serve(ln); ctx.Err() == nil {
					failed <- err
				}
			})
		},
	} {
		var lc net.ListenConfig
		ln, err := lc.Listen(ctx, "tcp", net.JoinHostPort(host, port))
		if err != nil {
			return fmt.Errorf("%w: %w", ErrListen, err)
		}
		serve(ln)
	}

	env.group.Populate(40, 6*time.Hour)
	printSimulatorAddresses(out, host)
	wg.Go(func() { failed <- env.group.SimulateActivity(ctx, scomtest.ActivityOptions{PerMinute: 40}) })
	err := env.waitForShutdown(ctx, failed)
	cancel()
	err = errors.Join(err, tally.Close())
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		err = nil
	}
	return err
}

// printSimulatorAddresses prints the simulators' addresses and credentials.
func printSimulatorAddresses(out io.Writer, host string) {
	at := func(port string) string { return "http://" + net.JoinHostPort(host, port) }
	fmt.Fprintf(out, "Simulated SCOM:       %s/OperationsManager\n", at(simScomPort))
	fmt.Fprintf(out, "                      account %s, password %s\n",
		scomtest.DefaultAccount.User, scomtest.DefaultAccount.Password)
	fmt.Fprintf(out, "Simulated LAM:        %s/events/scom_lam\n", at(simLamPort))
	fmt.Fprintf(out, "Simulated Graze API:  %s (for doctor and simulate with --moogsoft)\n", at(simTallyPort))
	fmt.Fprintf(out, "                      user %s, password %s\n", publishertest.GrazeUser, publishertest.GrazePassword)
	fmt.Fprintf(out, "Missing alerts:       %s/ (includes those that are filtered out)\n", at(simTallyPort))
}

// waitForShutdown returns when ctx is done, when a simulator fails, or when the LAM holds more than
// maxEvents events.
func (s *environment) waitForShutdown(ctx context.Context, failed <-chan error) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-failed:
			return err
		case <-time.After(10 * time.Second):
			if s.lam.Counts().Events > maxEvents {
				return fmt.Errorf("the simulated LAM has accepted %d events, and keeps them all in memory: restart it",
					maxEvents)
			}
		}
	}
}

// deliveryTally compares SCOM's alerts with the events that the LAM has received.
type deliveryTally struct {
	Alerts     int      `json:"alerts"`     // alerts in SCOM
	Events     int      `json:"events"`     // events that the LAM has accepted
	Duplicates int      `json:"duplicates"` // accepted events that the LAM already had
	Missing    []string `json:"missing"`    // IDs of the alerts whose latest state has not arrived
}

// serveTally responds with a deliveryTally. An alert that is still in flight, or is filtered out,
// counts as missing.
func (s *environment) serveTally(w http.ResponseWriter) {
	counts := s.lam.Counts()
	tally := deliveryTally{Events: counts.Events, Duplicates: counts.Duplicates, Missing: []string{}}
	for _, alert := range s.group.Snapshot() {
		tally.Alerts++
		id := strings.ToLower(alert.ID)
		e, ok := s.lam.Latest(id)
		at, err := time.Parse(time.RFC3339Nano, e.LastModified)
		if !ok || e.ResolutionState != alert.ResolutionState || err != nil ||
			at.UnixMilli() != alert.LastModified.UnixMilli() {
			tally.Missing = append(tally.Missing, id)
		}
	}

	w.Header().Set("Content-Type", "application/json")
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	_ = enc.Encode(tally) // fails only if the client has gone
}
