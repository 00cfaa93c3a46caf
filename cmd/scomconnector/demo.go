package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/logging"
	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// demoPort is the port people expect; if it is in use, a free one is taken.
const demoPort = 8085

// maxStorm is an hour of the worst storm that was ever
// reported; the simulators keep it all in memory.
const maxStorm = 200_000

var demoCommand = command{
	group: runGroup, name: "demo", short: "show it working: simulated SCOM and LAM, a three-node cluster",
	about: `Shows the whole program at work on this machine: a simulated SCOM that keeps raising, repeating and closing alerts, a
cluster of three nodes (Primary, Secondary, witness), and a simulated LAM. The nodes are ordinary ones with ordinary files, in a
temporary folder that is removed at the end. Ctrl-C ends it.`,
	notes: `example: scomconnector demo --storm 20000
         scomconnector demo --fault lam
         scomconnector demo --azure`,
	flags: func(fs *flag.FlagSet) action {
		var storm int
		var length time.Duration
		var only string
		var azure bool
		var fault demoFault
		fs.BoolVar(&azure, "azure", false, "also send the alerts to a simulated workspace of Azure Monitor Logs, and show both")
		fs.Func("fault", "`WHAT` simulate a fault once alerts flow, to see what the status page says: "+faultNames(), func(s string) (err error) {
			fault, err = faultNamed(s)
			return err
		})
		fs.Func("simulators", "`IP` run only the simulators, for nodes that run elsewhere, as in deploy/compose.yaml: at this address, SCOM has port 8080 and "+
			"the LAM 8081; port 8082 shows what has arrived and what is missing", func(s string) error {
			if only = s; net.ParseIP(s) == nil {
				return errors.New("accepted is an IP address of this machine, such as 127.0.0.1 or 0.0.0.0")
			}
			return nil
		})
		fs.Func("storm", "`N` also raise N alerts at once, and show how fast they are delivered", func(s string) (err error) {
			if storm, err = strconv.Atoi(s); err != nil || storm < 0 || storm > maxStorm {
				return fmt.Errorf("accepted are 0 to %d", maxStorm)
			}
			return nil
		})
		fs.Func("for", "`TIME` end after this time, such as 30s", func(s string) (err error) {
			if length, err = time.ParseDuration(s); err != nil || length <= 0 {
				return errors.New("accepted is a time such as 30s, 5m or 1h")
			}
			return nil
		})
		return func(t terminal, _ string) error { return runDemo(t, storm, length, only, fault, azure) }
	},
}

func runDemo(t terminal, storm int, length time.Duration, only string, fault demoFault, azure bool) error {
	ctx, stop := untilSignal(context.Background(), hclog.NewNullLogger(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if length > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, length)
		defer cancel()
	}
	if only != "" {
		if storm > 0 || fault.name != "" || azure {
			return usageError{errors.New("--storm, --fault and --azure are for the whole demo, not for --simulators")}
		}
		return simulators(ctx, t.out, only)
	}
	return demo(ctx, t.out, storm, fault, azure)
}

// demo runs until ctx ends or something fails.
func demo(ctx context.Context, out io.Writer, storm int, fault demoFault, azure bool) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	signal.Ignore(syscall.SIGPIPE) // as from demo | head: it would end this process before it has removed its files
	defer signal.Reset(syscall.SIGPIPE)
	out = &lineWriter{to: out, gone: cancel}
	dir, err := os.MkdirTemp("", "scomconnector-demo-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	stage, err := newStage(dir, azure)
	if err != nil {
		return err
	}
	defer stage.Close()
	fmt.Fprintf(out, "starting a simulated SCOM, a simulated LAM and three nodes; files and logs are in %s\n", dir)

	var wg sync.WaitGroup
	defer wg.Wait()
	faults := make(chan error, len(stage.nodes))
	for _, n := range stage.nodes {
		wg.Go(func() {
			if err := n.run(ctx); err != nil {
				faults <- fmt.Errorf("node %s: %w", n.id, err)
			}
		})
	}
	done := make(chan error, 1)
	wg.Go(func() { done <- stage.show(ctx, out, storm, fault) })
	select {
	case err = <-faults:
	case err = <-done:
	}
	cancel()
	fmt.Fprintln(out, "stopping")
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		err = nil
	}
	return err
}

// stage has the demo's simulators and nodes.
type stage struct {
	group   *scomtest.Group
	console *scomtest.Console
	lam     *publishertest.LAM
	nodes   []*demoNode

	workspace *publishertest.Workspace // nil without --azure
}

type demoNode struct {
	id       string
	role     cluster.Role
	dir      string
	url      string
	api, raw net.Listener // opened early and given to the daemon, so that no other program takes the ports
}

func newStage(dir string, azure bool) (*stage, error) {
	s := &stage{group: scomtest.New(scomtest.Options{Name: "DEMO-MG", Seed: uint64(time.Now().UnixNano()), NoRecord: true})}
	s.console = s.group.Console(scomtest.ConsoleOptions{})
	s.lam = publishertest.New(publishertest.Options{})
	scom, err := loopback(0)
	if err != nil {
		return nil, err
	}
	s.console.Serve(scom)
	lam, err := loopback(0)
	if err != nil {
		return nil, err
	}
	s.lam.Serve(lam)
	for i, m := range []demoNode{{id: "primary", role: cluster.Primary}, {id: "secondary", role: cluster.Secondary}, {id: "witness", role: cluster.Witness}} {
		port := 0
		if i == 0 {
			port = demoPort
		}
		m.dir = filepath.Join(dir, m.id)
		if m.api, err = loopback(port); err != nil {
			return nil, err
		}
		if m.raw, err = loopback(0); err != nil {
			return nil, err
		}
		m.url = "http://" + m.api.Addr().String()
		s.nodes = append(s.nodes, &m)
	}
	others := ""
	if azure {
		if others, err = s.openWorkspace(dir); err != nil {
			return nil, err
		}
	}
	for _, n := range s.nodes {
		if err := s.write(n, scom.Addr().String(), lam.Addr().String(), others); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Close ends the simulators.
func (s *stage) Close() {
	s.console.Close()
	s.lam.Close()
	if s.workspace != nil {
		s.workspace.Close()
	}
}

// loopback listens on the port, or on a free one if that is taken or 0.
func loopback(port int) (net.Listener, error) {
	var lc net.ListenConfig
	ln, err := lc.Listen(context.Background(), "tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil && port != 0 {
		return loopback(0)
	}
	return ln, err
}

// write writes the node's two files as an operator would.
func (s *stage) write(n *demoNode, scom, lam, others string) error {
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return err
	}
	members := ""
	for _, m := range s.nodes {
		members += fmt.Sprintf("    {\"NodeID\": %q, \"Role\": %q, \"ClusterAddress\": %q, \"Url\": %q},\n", m.id, m.role, m.raw.Addr(), m.url)
	}
	node := fmt.Sprintf(`{
  "NodeID": %q, "Role": %q,
  "ListenAddress": %q, "AdvertiseUrl": %q,
  "ClusterAddress": %q,
  "DataDir": "data",
  "Timing": "relaxed",
  "Log": {"File": "log/scomconnector.log"},
  "Members": [
%s  ],
}
`, n.id, n.role, n.api.Addr(), n.url, n.raw.Addr(), members)
	if err := writeNew(filepath.Join(n.dir, "node.json"), []byte(node)); err != nil {
		return err
	}
	if n.role != cluster.Primary {
		return nil
	}
	return writeNew(filepath.Join(n.dir, settings.ClusterFileName), fmt.Appendf(nil, `{
  "ScomServers": [{"ScomAddressHost": %q, "Url": %q, "Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:simulated", "Priority": 1}],
  "MoogServers": [{"MoogUrl": %q, "MoogAddressDisplay": "simulated LAM"}],
  "ConnectorName": "demo", "Destinations": [%s],
}
`, scom, "http://"+scom+"/OperationsManager", "http://"+lam+"/events/scom_lam", others))
}

func (n *demoNode) run(ctx context.Context) error {
	opts, err := loadOptions(files{filepath.Join(n.dir, "node.json"), filepath.Join(n.dir, settings.ClusterFileName)}, false)
	if err != nil {
		return err
	}
	log, err := logging.Open(logConfig(opts.Node.Log, ""), io.Discard)
	if err != nil {
		return err
	}
	opts.Log, opts.Audit, opts.Levels = log.Logger(), log.Audit(), log
	opts.Listener, opts.ClusterListener = n.api, n.raw
	return errors.Join(daemon.Run(ctx, opts), log.Close())
}
