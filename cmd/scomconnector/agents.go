package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/tools/agents"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/scom/sdk"
)

var agentsCommand = command{
	group: agentsGroup, name: "agents", short: "list SCOM's agents, or balance them across management servers",
	about: `Spreads SCOM's Windows agents evenly over its management servers, moving as few as possible. Nothing is changed without
--apply. It needs an account in SCOM's role Administrators, and SCOM's console on this Windows machine (--scom) or an
SDK gateway (--url).`,
	subcommands: []command{
		{
			name: "list", about: "shows each agent with its servers and its health",
			flags: func(fs *flag.FlagSet) action {
				a := agentsAccess(fs)
				metrics := fs.String("metrics", "", "`FILE` also write how many agents each server has for Prometheus' textfile collector, such as agents.prom in its folder")
				return func(t terminal, _ string) error { return a.list(t, *metrics) }
			},
		},
		{
			name: "balance", about: "shows which agents would move to which server. With --apply it moves 50 at a time, " +
				"and stops if more than 2 lose their heartbeat. The first 50 of each server get 5 minutes to report there; after that, " +
				"a batch follows every minute",
			flags: func(fs *flag.FlagSet) action {
				a := agentsAccess(fs)
				var exclude listFlag
				var sites, apart groups
				fs.Var(&exclude, "exclude", "`SERVER` a server that gets no agents; may be repeated")
				fs.Var(&sites, "site",
					"`GATEWAY,GATEWAY` SCOM gateway servers that fail over to each other; may be repeated. Agents of other gateway servers stay where they are")
				fs.Var(&apart, "apart", "`AGENT,AGENT` agents that must not share a server, such as the nodes of a cluster; may be repeated")
				file := fs.String("undo-file", "", "`FILE` the undo file, which --apply writes first (default agents-undo-TIME.json)")
				run := applyFlags(fs)
				return func(t terminal, _ string) error {
					return a.balance(t, run, *file, agents.Options{Exclude: exclude, Sites: sites, KeepApart: apart})
				}
			},
		},
		{
			name: "undo", arg: "FILE",
			about: "shows which agents of an undo file would return to their old servers; --apply moves them. Agents that were changed since are left alone",
			flags: func(fs *flag.FlagSet) action {
				a := agentsAccess(fs)
				run := applyFlags(fs)
				return func(t terminal, file string) error { return a.undo(t, run, file) }
			},
		},
	},
	notes: `To retire a server, run balance --exclude SERVER --apply. Run it again when the agents have moved, to remove the server
from their failover lists too. Agents that cannot be moved are listed, and stay on the server: those whose health is
critical or unknown, those without a heartbeat, and those whose servers Active Directory assigns.

example: scomconnector agents balance --scom ms1.contoso.com --exclude ms3.contoso.com
exit code: 0 success, 1 failure; with --apply, 1 also if it was stopped`,
}

// groups is a flag with names between commas, which may be repeated.
type groups [][]string

func (g *groups) String() string { return fmt.Sprint([][]string(*g)) }
func (g *groups) Set(s string) error {
	var one listFlag
	if err := one.Set(s); err != nil {
		return err
	}
	if len(one) < 2 {
		return errors.New("two names or more are needed, with commas between them")
	}
	*g = append(*g, one)
	return nil
}

// applying is whether and how a plan is carried out.
type applying struct {
	apply, yes *bool
	settle     *time.Duration
}

func applyFlags(fs *flag.FlagSet) applying {
	settle := agents.DefaultSettleDelay
	fs.Func("settle", "`TIME` how long agents have to report to their new server (default 5m, which is five of SCOM's heartbeats)", func(text string) (err error) {
		if settle, err = time.ParseDuration(text); err != nil || settle < time.Second || settle > time.Hour {
			return errors.New("expected a duration from 1s to 1h, such as 10m")
		}
		return nil
	})
	return applying{apply: fs.Bool("apply", false, "apply the plan"), yes: yesFlag(fs), settle: &settle}
}

// access is how to reach SCOM.
type access struct {
	scom, url, user, passwordFile, ca string
	json                              *bool
}

func agentsAccess(fs *flag.FlagSet) *access {
	var a access
	fs.StringVar(&a.scom, "scom", "", "`HOST` a management server; SCOM's console must be on this Windows machine")
	fs.StringVar(&a.url, "url", "", "`URL` an SDK gateway (scomconnector gateway --help), from any machine")
	fs.StringVar(&a.user, "user", "", "`DOMAIN\\USER` the account, in SCOM's role Administrators (default with --scom: your own)")
	fs.StringVar(&a.passwordFile, "password-file", "", "`FILE` the password of --user")
	fs.StringVar(&a.ca, "ca", "", "`FILE` the CA certificate of the SDK gateway, in PEM or DER")
	a.json = jsonFlag(fs)
	return &a
}

// open returns a client and what ends it.
func (a *access) open(t terminal) (*agents.Client, func() error, error) {
	end := func() error { return nil }
	if (a.scom == "") == (a.url == "") {
		return nil, end, usageError{errors.New("either --scom HOST or --url URL is needed")}
	}
	if (a.user == "") != (a.passwordFile == "") || a.url != "" && a.user == "" {
		return nil, end, usageError{errors.New("--user and --password-file must be used together, and --url needs them")}
	}
	to := agents.ClientConfig{URL: a.url, User: a.user}
	if a.passwordFile != "" {
		var err error
		to.Password, err = readSecretOnce(t, a.passwordFile, "Password of "+a.user)
		if err != nil {
			return nil, end, fmt.Errorf("--password-file: %w", err)
		}
	}
	if a.scom != "" {
		local := sdk.NewLocal(sdk.Config{Log: hclog.NewNullLogger()})
		to.URL, to.Transport, end = "http://scom", agents.LocalTransport(local.Dial, a.scom), local.Close
	} else {
		config, err := (&nodeClient{ca: a.ca}).tlsConfig()
		if err != nil {
			return nil, end, err
		}
		to.Transport = &http.Transport{TLSClientConfig: config}
	}
	c, err := agents.NewClient(to)
	return c, end, err
}

// maxUndoBytes bounds an undo file: 15,000 agents take 6 MB.
const maxUndoBytes = 64 << 20

// readText reads a file that an editor on Windows may have saved, as UTF-16 or with a byte order mark.
func readText(path string, most int) ([]byte, error) {
	text, err := settings.ReadBounded(path, most)
	return certfile.Decode(text), err
}

// with runs do with a client and a context that ends with Ctrl-C.
func (a *access) with(t terminal, do func(ctx context.Context, c *agents.Client) error) error {
	c, end, err := a.open(t)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return errors.Join(agentsHint(do(ctx, c)), end())
}

func agentsHint(err error) error {
	refused, is := errors.AsType[*agents.RejectedError](err)
	switch {
	case is && refused.Status == http.StatusForbidden:
		return hintedError{err: err, hint: "the account needs SCOM's role Administrators, and the password must be correct"}
	case is && refused.Status == http.StatusNotFound:
		return hintedError{
			err:  err,
			hint: "--url must name an SDK gateway of this release; a SCOM web console cannot manage agents",
		}
	case is:
		return hintedError{err: err, hint: "`scomconnector gateway --help` says what the SDK gateway needs"}
	}
	return err
}

// withFailover reads the agents' fail-over servers, which takes minutes in a large group. Without a terminal it
// shows its progress as a line for each thousand agents.
func withFailover(ctx context.Context, t terminal, c *agents.Client, all []agents.Agent) ([]agents.Agent, error) {
	shown := newProgressLine(t.err)
	defer shown.finish()
	return agents.LoadFailover(ctx, c, all, func(done, of int) {
		doing := fmt.Sprintf("read the failover servers of %d of %d agents", done, of)
		shown.show(doing)
		if shown.out == nil && done%1000 == 0 {
			fmt.Fprintln(t.err, doing)
		}
	})
}

func (a *access) list(t terminal, metrics string) error {
	return a.with(t, func(ctx context.Context, c *agents.Client) error {
		servers, all, err := c.Read(ctx)
		if err == nil && metrics != "" {
			err = writeAgentCounts(metrics, servers, all)
		}
		if err == nil {
			all, err = withFailover(ctx, t, c, all)
		}
		if err != nil {
			return err
		}
		slices.SortFunc(all, func(a, b agents.Agent) int { return strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)) })
		if *a.json {
			return printJSON(t, all)
		}
		w := newTable(t.out, "AGENT\tPRIMARY SERVER\tFAILOVER SERVERS\tHEALTH\t")
		for _, a := range all {
			health := a.Health
			notes := []string{}
			if a.Silent {
				health = "NO HEARTBEAT"
			}
			if a.Manual {
				notes = append(notes, "installed by hand")
			}
			if a.AssignedByAD {
				notes = append(notes, "assigned by Active Directory")
			}
			printRow(w, a.Name, a.Primary, strings.Join(a.Failover, ", "), health, strings.Join(notes, ", "))
		}
		return w.Flush()
	})
}

func writeAgentCounts(file string, servers []agents.Server, all []agents.Agent) error {
	count := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "scomconnector_agents", Help: "SCOM agents that have the server as their primary server."}, []string{"server"})
	silent := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "scomconnector_agents_silent", Help: "Of them, those without a heartbeat."}, []string{"server"})
	reg := prometheus.NewRegistry()
	reg.MustRegister(count, silent)
	for _, s := range servers { // those without agents, too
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

func (a *access) balance(t terminal, run applying, file string, o agents.Options) error {
	return a.with(t, func(ctx context.Context, c *agents.Client) error {
		servers, all, err := c.Read(ctx)
		if err == nil {
			all, err = withFailover(ctx, t, c, all)
		}
		if err != nil {
			return err
		}
		p, err := agents.MakePlan(all, servers, o)
		if err != nil {
			return err
		}
		file = cmp.Or(file, "agents-undo-"+time.Now().Format("20060102-150405")+".json")
		return a.carryOut(ctx, t, c, p, run, file)
	})
}

func (a *access) undo(t terminal, run applying, file string) error {
	text, err := readText(file, maxUndoBytes)
	if err != nil {
		return err
	}
	var done []agents.Move
	if err := json.Unmarshal(text, &done); err != nil {
		return hintedError{
			err:  fmt.Errorf("%s: %w", file, err),
			hint: "name a file that `scomconnector agents balance --apply` has written",
		}
	}
	return a.with(t, func(ctx context.Context, c *agents.Client) error {
		all, err := c.Agents(ctx)
		if err != nil {
			return err
		}
		moved := map[string]bool{}
		for _, m := range done {
			moved[m.ID] = true
		}
		if all, err = withFailover(ctx, t, c, slices.DeleteFunc(all, func(a agents.Agent) bool { return !moved[a.ID] })); err != nil {
			return err
		}
		return a.carryOut(ctx, t, c, agents.PlanUndo(done, all), run, "")
	})
}

// carryOut shows the plan, and does it if that is wanted. undoFile is on the disk before the first change.
func (a *access) carryOut(ctx context.Context, t terminal, c *agents.Client, p *agents.Plan, run applying, undoFile string) error {
	if *a.json && (!*run.apply || len(p.Moves) == 0) {
		return printJSON(t, p)
	}
	if !*a.json {
		printPlan(t.out, p)
	}
	if len(p.Moves) == 0 {
		return nil
	}
	if !*run.apply {
		fmt.Fprintln(t.out, "Nothing was changed. Add --apply to move the agents.")
		return nil
	}
	confirm := nodeClient{yes: *run.yes, json: *a.json}
	if err := confirm.confirm(t, fmt.Sprintf("Change the servers of %d agents?", len(p.Moves))); err != nil {
		return err
	}
	if undoFile != "" {
		text, err := json.MarshalIndent(p.Moves, "", "  ")
		if err != nil {
			return err
		}
		if err := writeNewFile(undoFile, text); err != nil {
			return err
		}
		fmt.Fprintf(t.err, "To undo it: scomconnector agents undo %s\n", typedPath(undoFile))
	}
	shown := newProgressLine(t.err)
	defer shown.finish()
	err := agents.Run(ctx, c, p.Moves, *run.settle, func(x agents.Progress) {
		doing := fmt.Sprintf("%d of %d agents changed", x.Done, x.Total)
		if x.Waiting {
			doing += "; waiting until they report to their new server"
		}
		shown.show(doing)
	})
	if err != nil {
		return err
	}
	if *a.json {
		return printJSON(t, p)
	}
	fmt.Fprintf(t.out, "Changed the servers of %d agents.\n", len(p.Moves))
	return nil
}

func printPlan(out io.Writer, p *agents.Plan) {
	const most = 20 // lines of moves; --json has all
	w := newTable(out, "")
	if len(p.Loads) > 0 {
		fmt.Fprintln(w, "SERVER\tAGENTS NOW\tAFTERWARDS")
	}
	for _, l := range p.Loads {
		printRow(w, l.Server, strconv.Itoa(l.Before), strconv.Itoa(l.After))
	}
	fmt.Fprintf(w, "\n%d agents get other servers.\n", len(p.Moves))
	for _, m := range p.Moves[:min(len(p.Moves), most)] {
		if strings.EqualFold(m.From, m.To) {
			printRow(w, m.Name, "stays on "+m.To, "failover: "+strings.Join(m.ToFailover, ", "))
		} else {
			printRow(w, m.Name, "from "+m.From, "to "+m.To)
		}
	}
	if more := len(p.Moves) - most; more > 0 {
		fmt.Fprintf(w, "... and %d more: --json lists all\n", more)
	}
	why := map[string]int{}
	for _, l := range p.Skipped {
		why[l.Reason]++
	}
	for _, l := range p.Skipped {
		if n := why[l.Reason]; n > 0 {
			fmt.Fprintf(w, "%d left as they are: %s\n", n, v1.OneLine(l.Reason))
			delete(why, l.Reason)
		}
	}
	if p.NeedsSecondPlan {
		fmt.Fprintln(w, "Run it again afterwards: the excluded server is still a failover server of the agents that leave it.")
	}
	_ = w.Flush() // nobody reads it
}
