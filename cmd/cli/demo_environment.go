package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/demo/receiving"
	"scomconnector/cmd/demo/site"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/logging"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// demoEnvironment holds the demo's simulators and nodes.
type demoEnvironment struct {
	group          *scomtest.Group // the simulated SCOM management group
	console        *scomtest.Console
	lam            *publishertest.Receiver  // Moogsoft's receiver of events
	pager          *publishertest.PagerDuty // nil before startPagerDuty
	chat           *publishertest.Slack     // nil before startSlack
	otherReceivers []demoReceiver           // the destinations besides Moogsoft
	nodes          []*demoNode

	page         *receiving.Page // shows what the destinations have received; nil before createPage
	pageListener net.Listener    // opened early, because the nodes' settings link to the page
}

// demoReceiver is the simulator of a destination.
type demoReceiver struct {
	name string
	demoSimulator
}

// demoSimulator is the part of a destination's simulator that the demo uses.
type demoSimulator interface {
	Counts() publishertest.Counts
	Received() []publishertest.Event
	Groom(before time.Time)
	Close()
}

// demoDestination starts the simulator of a destination, adds it to the environment, and returns
// its entry for Destinations in the settings.
type demoDestination func(s *demoEnvironment, dir string, ip netip.Addr) (entry string, err error)

// demoNode is one of the demo's nodes, which run in this process.
type demoNode struct {
	id   string
	role cluster.Role
	dir  string
	url  string
	// The listeners are opened early and passed to the daemon, so that no other program takes their
	// ports.
	apiListener, clusterListener net.Listener
}

// newDemoEnvironment starts the simulators and writes the nodes' files. The Primary's pages are
// served at listen if that port is free, and everything else on free ports of the same IP address.
func newDemoEnvironment(dir string, listen netip.AddrPort, destinations ...demoDestination) (*demoEnvironment, error) {
	ip := listen.Addr()
	s := &demoEnvironment{group: scomtest.New(scomtest.Options{
		Name: "DEMO-MG", Seed: uint64(time.Now().UnixNano()), NoVersionLog: true, Computers: site.Servers(),
		ResetOnClose: true, // otherwise SCOM would refuse a visitor's close of any monitor's alert
	})}
	s.console = s.group.Console(scomtest.ConsoleOptions{})
	s.lam = publishertest.New(publishertest.Options{})
	scom, err := listenOrFreePort(ip, 0)
	if err != nil {
		return nil, err
	}
	s.console.Serve(scom)
	lam, err := listenOrFreePort(ip, 0)
	if err != nil {
		return nil, err
	}
	s.lam.Serve(lam)
	s.pageListener, err = listenOrFreePort(ip, 0)
	if err != nil {
		return nil, err
	}

	for i, node := range []demoNode{
		{id: "primary", role: cluster.Primary},
		{id: "secondary", role: cluster.Secondary},
		{id: "witness", role: cluster.Witness},
	} {
		port := uint16(0)
		if i == 0 {
			port = listen.Port()
		}
		node.dir = filepath.Join(dir, node.id)
		node.apiListener, err = listenOrFreePort(ip, port)
		if err != nil {
			return nil, err
		}
		node.clusterListener, err = listenOrFreePort(ip, 0)
		if err != nil {
			return nil, err
		}
		node.url = "http://" + node.apiListener.Addr().String()
		s.nodes = append(s.nodes, &node)
	}

	entries := ""
	for _, open := range destinations {
		entry, err := open(s, dir, ip)
		if err != nil {
			return nil, err
		}
		entries += "\n    " + entry + ","
	}
	for _, n := range s.nodes {
		if err := s.writeNodeFiles(n, scom.Addr().String(), lam.Addr().String(), entries); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Close stops the simulators.
func (s *demoEnvironment) Close() {
	s.console.Close()
	s.lam.Close()
	if s.pageListener != nil {
		s.pageListener.Close()
	}
	for _, r := range s.otherReceivers {
		r.Close()
	}
}

// listenOrFreePort listens on the port, or on a free port if that fails or port is 0.
func listenOrFreePort(ip netip.Addr, port uint16) (net.Listener, error) {
	var lc net.ListenConfig
	ln, err := lc.Listen(context.Background(), "tcp", netip.AddrPortFrom(ip, port).String())
	if err != nil && port != 0 {
		return listenOrFreePort(ip, 0)
	}
	return ln, err
}

// writeNodeFiles writes the node's node.json, and for the Primary also the cluster's settings.
func (s *demoEnvironment) writeNodeFiles(n *demoNode, scomAddress, lamAddress, destinationEntries string) error {
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return err
	}
	members := ""
	for _, m := range s.nodes {
		members += fmt.Sprintf("    {\"NodeID\": %q, \"Role\": %q, \"ClusterAddress\": %q, \"Url\": %q},\n",
			m.id, m.role, m.clusterListener.Addr(), m.url)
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
`, n.id, n.role, n.apiListener.Addr(), n.url, n.clusterListener.Addr(), members)
	if err := writeNewFile(filepath.Join(n.dir, "node.json"), []byte(node)); err != nil {
		return err
	}
	if n.role != cluster.Primary {
		return nil
	}
	return writeNewFile(filepath.Join(n.dir, settings.ClusterFileName), fmt.Appendf(nil, `{
  "ScomServers": [{"ScomAddressHost": "simulated-scom", "Url": %q,
    "Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:simulated", "Priority": 1}],
  "MoogServers": [{"MoogUrl": %q, "MoogAddressDisplay": "simulated LAM"}],
  "ConnectorName": "demo", "Destinations": [%s],
  "WebConsoleUrl": %q,
}
`, "http://"+scomAddress+"/OperationsManager", "http://"+lamAddress+"/events/scom_lam", destinationEntries,
		s.pageURL()+receiving.ConsolePath))
}

func (n *demoNode) run(ctx context.Context) error {
	opts, err := loadOptions(settingsPaths{
		node:    filepath.Join(n.dir, "node.json"),
		cluster: filepath.Join(n.dir, settings.ClusterFileName),
	}, false)
	if err != nil {
		return err
	}
	log, err := logging.Open(logConfig(opts.Node.Log, ""), io.Discard)
	if err != nil {
		return err
	}
	opts.Log = log.Logger()
	opts.Audit = log.Audit()
	opts.LogLevels = log
	opts.Listener = n.apiListener
	opts.ClusterListener = n.clusterListener
	return errors.Join(daemon.Run(ctx, opts), log.Close())
}
