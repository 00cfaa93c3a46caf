package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/tools/agents"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/typedtime"
	"scomconnector/poller/scom/sdk"
)

func newAgentsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "agents",
		Short: "list SCOM's agents, or balance them across management servers",
		Long: `Spreads SCOM's Windows agents evenly over its management servers, moving as few as possible. Nothing is
changed without --apply. It needs an account in SCOM's role Administrators, and SCOM's console on this Windows machine
(--scom) or an SDK gateway (--url).

To retire a server, run balance --exclude SERVER --apply. Run it again when the agents have moved, to remove the server
from their failover lists too. Agents that cannot be moved are listed, and stay on the server: those whose health is
critical or unknown, those without a heartbeat, and those whose servers Active Directory assigns.

Exit code: 0 success, 1 failure; with --apply, 1 also if it was stopped.`,
	}
	cmd.AddCommand(newAgentsListCommand(), newAgentsBalanceCommand(), newAgentsUndoCommand())
	return withDefaultSubcommand(cmd, "list")
}

func newAgentsListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "show each agent with its servers and its health",
	}
	flags := cmd.Flags()
	conn := agentsConnectionFlags(flags)
	metrics := flags.String("metrics", "",
		"`FILE` also write how many agents each server has for Prometheus' textfile collector, such as agents.prom in its folder")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return conn.list(cmd.Context(), terminalOf(cmd), *metrics) }
	return cmd
}

func newAgentsBalanceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "balance",
		Short: "spread the agents evenly over the management servers",
		Long: `Shows which agents would move to which server. With --apply it moves 50 at a time, and stops if more
than 2 lose their heartbeat. The first 50 of each server get 5 minutes to report there; after that, a batch follows
every minute.`,
		Example: `  scomconnector agents balance --scom ms1.contoso.com --exclude ms3.contoso.com`,
	}
	flags := cmd.Flags()
	conn := agentsConnectionFlags(flags)
	var exclude listFlag
	var sites, apart nameGroupsFlag
	flags.Var(&exclude, "exclude", "`SERVER` a server that gets no agents; may be repeated")
	flags.Var(&sites, "site",
		"`GATEWAY,GATEWAY` SCOM gateway servers that fail over to each other; may be repeated. Agents of other gateway servers stay where they are")
	flags.Var(&apart, "apart",
		"`AGENT,AGENT` agents that must not share a server, such as the nodes of a cluster; may be repeated")
	file := flags.String("undo-file", "",
		"`FILE` the undo file, which --apply writes first (default agents-undo-TIME.json)")
	run := applyFlags(flags)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		opts := agents.Options{Exclude: exclude, Sites: sites, KeepApart: apart}
		return conn.balance(cmd.Context(), terminalOf(cmd), run, *file, opts)
	}
	return cmd
}

func newAgentsUndoCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "undo FILE",
		Short: "return agents to their old servers",
		Long: `Shows which agents of an undo file would return to their old servers; --apply moves them. Agents that
were changed since are left alone.`,
	}
	flags := cmd.Flags()
	conn := agentsConnectionFlags(flags)
	run := applyFlags(flags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return conn.undo(cmd.Context(), terminalOf(cmd), run, args[0])
	}
	return cmd
}

// nameGroupsFlag is a flag that may be repeated. Each value is a group of two or more
// comma-separated names.
type nameGroupsFlag [][]string

func (g *nameGroupsFlag) Type() string   { return repeatableType }
func (g *nameGroupsFlag) String() string { return fmt.Sprint([][]string(*g)) }
func (g *nameGroupsFlag) Set(s string) error {
	var names listFlag
	if err := names.Set(s); err != nil {
		return err
	}
	if len(names) < 2 {
		return errors.New("two names or more are needed, with commas between them")
	}
	*g = append(*g, names)
	return nil
}

// applyOptions holds the flags that say whether and how a plan for the agents is applied.
type applyOptions struct {
	apply, yes  *bool
	settleDelay *time.Duration // how long agents have to report to their new server
}

func applyFlags(flags *pflag.FlagSet) applyOptions {
	settle := agents.DefaultSettleDelay
	flags.Func("settle",
		"`TIME` how long agents have to report to their new server (default 5m, which is five of SCOM's heartbeats)",
		func(text string) (err error) {
			if settle, err = typedtime.Length(text); err != nil || settle < time.Second || settle > time.Hour {
				return errors.New("expected a duration from 1s to 1h, such as 10m")
			}
			return nil
		})
	return applyOptions{apply: flags.Bool("apply", false, "apply the plan"), yes: yesFlag(flags), settleDelay: &settle}
}

// agentsConnection holds the flags that say how the agents command connects to SCOM.
type agentsConnection struct {
	scom, url, user, passwordFile, ca string
	json                              *bool
}

func agentsConnectionFlags(flags *pflag.FlagSet) *agentsConnection {
	var a agentsConnection
	flags.StringVar(&a.scom, "scom", "", "`HOST` a management server; SCOM's console must be on this Windows machine")
	flags.StringVar(&a.url, "url", "", "`URL` an SDK gateway (scomconnector gateway --help), from any machine")
	flags.StringVar(&a.user, "user", "",
		"`DOMAIN\\USER` the account, in SCOM's role Administrators (default with --scom: your own)")
	flags.StringVar(&a.passwordFile, "password-file", "", "`FILE` the password of --user")
	flags.StringVar(&a.ca, "ca", "", "`FILE` the CA certificate of the SDK gateway, in PEM or DER")
	a.json = jsonFlag(flags)
	return &a
}

// open checks the flags, and returns a client and a function that closes it.
func (a *agentsConnection) open(t terminal) (*agents.Client, func() error, error) {
	closeClient := func() error { return nil }
	if (a.scom == "") == (a.url == "") {
		return nil, closeClient, usageError{errors.New("either --scom HOST or --url URL is needed")}
	}
	onlyOneCredential := (a.user == "") != (a.passwordFile == "")
	gatewayWithoutUser := a.url != "" && a.user == ""
	if onlyOneCredential || gatewayWithoutUser {
		return nil, closeClient, usageError{errors.New(
			"--user and --password-file must be used together, and --url needs them")}
	}

	cfg := agents.ClientConfig{URL: a.url, User: a.user}
	if a.passwordFile != "" {
		var err error
		cfg.Password, err = readSecretOnce(t, a.passwordFile, "Password of "+a.user)
		if err != nil {
			return nil, closeClient, fmt.Errorf("--password-file: %w", err)
		}
	}
	if a.scom != "" {
		local := sdk.NewLocal(sdk.Config{Log: hclog.NewNullLogger()})
		cfg.URL = "http://scom"
		cfg.Transport = agents.LocalTransport(local.Dial, a.scom)
		closeClient = local.Close
	} else {
		config, err := (&nodeClient{ca: a.ca}).tlsConfig()
		if err != nil {
			return nil, closeClient, err
		}
		cfg.Transport = &http.Transport{TLSClientConfig: config}
	}
	c, err := agents.NewClient(cfg)
	return c, closeClient, err
}

// maxUndoBytes limits the size of an undo file. 15,000 agents take 6 MB.
const maxUndoBytes = 64 << 20

// readText reads a file that an editor on Windows may have saved, as UTF-16 or with a byte order mark.
func readText(path string, maxBytes int) ([]byte, error) {
	text, err := settings.ReadBounded(path, maxBytes)
	return certfile.Decode(text), err
}

// withClient calls do with a client, and with a context that Ctrl-C cancels.
func (a *agentsConnection) withClient(
	ctx context.Context, t terminal, do func(context.Context, *agents.Client) error,
) error {
	c, closeClient, err := a.open(t)
	if err != nil {
		return err
	}
	ctx, stop := untilInterrupt(ctx)
	defer stop()
	return errors.Join(agentsHint(do(ctx, c)), closeClient())
}

func agentsHint(err error) error {
	rejection, is := errors.AsType[*agents.RejectedError](err)
	switch {
	case is && rejection.Status == http.StatusForbidden:
		return hintedError{err: err, hint: "the account needs SCOM's role Administrators, and the password must be correct"}
	case is && rejection.Status == http.StatusNotFound:
		return hintedError{
			err:  err,
			hint: "--url must name an SDK gateway; a SCOM web console cannot manage agents",
		}
	case is:
		return hintedError{err: err, hint: "`scomconnector gateway --help` says what the SDK gateway needs"}
	}
	return err
}

// loadFailoverServers reads the agents' failover servers, which takes minutes in a large management
// group. Without a terminal, it prints a progress line for every thousand agents.
func loadFailoverServers(ctx context.Context, t terminal, c *agents.Client, all []agents.Agent) ([]agents.Agent, error) {
	progress := newProgressLine(t.err)
	defer progress.finish()
	return agents.LoadFailover(ctx, c, all, func(done, total int) {
		step := fmt.Sprintf("read the failover servers of %d of %d agents", done, total)
		progress.show(step)
		if progress.out == nil && done%1000 == 0 {
			fmt.Fprintln(t.err, step)
		}
	})
}

func (a *agentsConnection) list(ctx context.Context, t terminal, metrics string) error {
	return a.withClient(ctx, t, func(ctx context.Context, c *agents.Client) error {
		servers, all, err := c.Read(ctx)
		if err == nil && metrics != "" {
			err = writeAgentCounts(metrics, servers, all)
		}
		if err == nil {
			all, err = loadFailoverServers(ctx, t, c, all)
		}
		if err != nil {
			return err
		}

		slices.SortFunc(all, func(a, b agents.Agent) int {
			return strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name))
		})
		if *a.json {
			return printJSON(t, all)
		}
		w := newTable(t.out, "AGENT\tPRIMARY SERVER\tFAILOVER SERVERS\tHEALTH\t")
		for _, agent := range all {
			health := agent.Health
			notes := []string{}
			if agent.Silent {
				health = "NO HEARTBEAT"
			}
			if agent.Manual {
				notes = append(notes, "installed by hand")
			}
			if agent.AssignedByAD {
				notes = append(notes, "assigned by Active Directory")
			}
			printRow(w, agent.Name, agent.Primary, strings.Join(agent.Failover, ", "), health, strings.Join(notes, ", "))
		}
		return w.Flush()
	})
}

func writeAgentCounts(file string, servers []agents.Server, all []agents.Agent) error {
	count := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "scomconnector_agents",
		Help: "SCOM agents that have the server as their primary server.",
	}, []string{"server"})
	silent := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "scomconnector_agents_silent",
		Help: "Of them, those without a heartbeat.",
	}, []string{"server"})
	reg := prometheus.NewRegistry()
	reg.MustRegister(count, silent)
	for _, s := range servers { // export a zero for servers without agents
		count.WithLabelValues(strings.ToLower(s.Name))
		silent.WithLabelValues(strings.ToLower(s.Name))
	}
	for _, a := range all {
		count.WithLabelValues(strings.ToLower(a.Primary)).Inc()
		if a.Silent {
			silent.WithLabelValues(strings.ToLower(a.Primary)).Inc()
		}
	}
	return prometheus.WriteToTextfile(file, reg)
}

func (a *agentsConnection) balance(
	ctx context.Context, t terminal, apply applyOptions, undoFile string, opts agents.Options,
) error {
	return a.withClient(ctx, t, func(ctx context.Context, c *agents.Client) error {
		servers, all, err := c.Read(ctx)
		if err == nil {
			all, err = loadFailoverServers(ctx, t, c, all)
		}
		if err != nil {
			return err
		}
		plan, err := agents.MakePlan(all, servers, opts)
		if err != nil {
			return err
		}
		undoFile = cmp.Or(undoFile, "agents-undo-"+time.Now().Format("20060102-150405")+".json")
		return a.showAndApply(ctx, t, c, plan, apply, undoFile)
	})
}

func (a *agentsConnection) undo(ctx context.Context, t terminal, apply applyOptions, file string) error {
	text, err := readText(file, maxUndoBytes)
	if err != nil {
		return err
	}
	var moves []agents.Move
	if err := json.Unmarshal(text, &moves); err != nil {
		return hintedError{
			err:  fmt.Errorf("%s: %w", file, err),
			hint: "name a file that `scomconnector agents balance --apply` has written",
		}
	}

	return a.withClient(ctx, t, func(ctx context.Context, c *agents.Client) error {
		all, err := c.Agents(ctx)
		if err != nil {
			return err
		}
		moved := map[string]bool{}
		for _, m := range moves {
			moved[m.ID] = true
		}
		if all, err = loadFailoverServers(ctx,
			t, c, slices.DeleteFunc(all, func(a agents.Agent) bool { return !moved[a.ID] })); err != nil {
			return err
		}
		return a.showAndApply(ctx, t, c, agents.PlanUndo(moves, all), apply, "")
	})
}

// showAndApply prints the plan, and with --apply applies it after confirmation. Unless undoFile is
// empty, it writes that file before the first change.
func (a *agentsConnection) showAndApply(
	ctx context.Context, t terminal, c *agents.Client, plan *agents.Plan, apply applyOptions, undoFile string,
) error {
	changesNothing := !*apply.apply || len(plan.Moves) == 0
	if *a.json && changesNothing {
		return printJSON(t, plan)
	}
	if !*a.json {
		printAgentsPlan(t.out, plan)
	}
	if len(plan.Moves) == 0 {
		return nil
	}
	if !*apply.apply {
		fmt.Fprintln(t.out, "Nothing was changed. Add --apply to move the agents.")
		return nil
	}

	prompter := nodeClient{yes: *apply.yes, json: *a.json}
	if err := prompter.confirm(t, fmt.Sprintf("Change the servers of %d agents?", len(plan.Moves))); err != nil {
		return err
	}
	if undoFile != "" {
		text, err := json.MarshalIndent(plan.Moves, "", "  ")
		if err != nil {
			return err
		}
		if err := writeNewFile(undoFile, text); err != nil {
			return err
		}
		fmt.Fprintf(t.err, "To undo it: scomconnector agents undo %s\n", typedPath(undoFile))
	}

	progress := newProgressLine(t.err)
	defer progress.finish()
	err := agents.Run(ctx, c, plan.Moves, *apply.settleDelay, func(state agents.Progress) {
		step := fmt.Sprintf("%d of %d agents changed", state.Done, state.Total)
		if state.Waiting {
			step += "; waiting until they report to their new server"
		}
		progress.show(step)
	})
	if err != nil {
		return err
	}
	if *a.json {
		return printJSON(t, plan)
	}
	fmt.Fprintf(t.out, "Changed the servers of %d agents.\n", len(plan.Moves))
	return nil
}

func printAgentsPlan(out io.Writer, plan *agents.Plan) {
	const maxListedMoves = 20 // --json lists all moves
	w := newTable(out, "")
	if len(plan.Loads) > 0 {
		fmt.Fprintln(w, "SERVER\tAGENTS NOW\tAFTERWARDS")
	}
	for _, l := range plan.Loads {
		printRow(w, l.Server, strconv.Itoa(l.Before), strconv.Itoa(l.After))
	}
	fmt.Fprintf(w, "\n%d agents get other servers.\n", len(plan.Moves))
	for _, m := range plan.Moves[:min(len(plan.Moves), maxListedMoves)] {
		if strings.EqualFold(m.From, m.To) {
			printRow(w, m.Name, "stays on "+m.To, "failover: "+strings.Join(m.ToFailover, ", "))
		} else {
			printRow(w, m.Name, "from "+m.From, "to "+m.To)
		}
	}
	if more := len(plan.Moves) - maxListedMoves; more > 0 {
		fmt.Fprintf(w, "... and %d more: --json lists all\n", more)
	}

	skippedByReason := map[string]int{}
	for _, skipped := range plan.Skipped {
		skippedByReason[skipped.Reason]++
	}
	for _, skipped := range plan.Skipped {
		if n := skippedByReason[skipped.Reason]; n > 0 {
			fmt.Fprintf(w, "%d left as they are: %s\n", n, v1.OneLine(skipped.Reason))
			delete(skippedByReason, skipped.Reason)
		}
	}
	if plan.NeedsSecondPlan {
		fmt.Fprintln(w,
			"Run it again afterwards: the excluded server is still a failover server of the agents that leave it.")
	}
	_ = w.Flush() // fails only if nobody reads the output
}
