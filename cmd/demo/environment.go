package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/demo/receiving"
	"scomconnector/cmd/demo/site"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/logging"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// environment holds the demo's simulators and nodes.
type environment struct {
	group          *scomtest.Group // the simulated SCOM management group
	console        *scomtest.Console
	lam            *publishertest.Receiver   // Moogsoft's receiver of events
	pager          *publishertest.PagerDuty  // nil before startPagerDuty
	chat           *publishertest.Slack      // nil before startSlack
	mail           *publishertest.MailServer // nil before startMail
	otherReceivers []receiver                // the destinations besides Moogsoft
	nodes          []*node

	page         *receiving.Page // shows what the destinations have received; nil before createPage
	pageListener net.Listener    // opened early, because the nodes' settings link to the page
}

// receiver is the simulator of a destination.
type receiver struct {
	name string
	simulator
}

// simulator is the part of a destination's simulator that the demo uses.
type simulator interface {
	Counts() publishertest.Counts
	Received() []publishertest.Event
	Groom(before time.Time)
	Close()
}

// destination starts the simulator of a destination, adds it to the environment, and returns
// its entry for Destinations in the settings.
type destination func(s *environment, dir string, ip netip.Addr) (entry string, err error)

// node is one of the demo's nodes, which run in this process.
type node struct {
	id   string
	role cluster.Role
	dir  string
	url  string
	// clusterText is the file of the cluster's settings, which only the Primary has.
	clusterText []byte
	// The listeners are opened early and passed to the daemon, so that no other program takes their
	// ports.
	apiListener, clusterListener net.Listener
}

// newEnvironment starts the simulators and writes the nodes' files. The Primary's pages are
// served at listen if that port is free, and everything else on free ports of the same IP address.
func newEnvironment(dir string, listen netip.AddrPort, destinations ...destination) (*environment, error) {
	ip := listen.Addr()
	s := &environment{group: scomtest.New(scomtest.Options{
		Name: "DEMO-MG", Seed: uint64(time.Now().UnixNano()), NoVersionLog: true, Computers: site.Servers(),
		ResetOnClose: true, // otherwise SCOM would refuse a visitor's close of any monitor's alert
	})}
	s.group.SetGroupComputers("Patch wave 1", site.Servers()[:5]...)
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

	for i, n := range []node{
		{id: "primary", role: cluster.Primary},
		{id: "secondary", role: cluster.Secondary},
		{id: "witness", role: cluster.Witness},
	} {
		port := uint16(0)
		if i == 0 {
			port = listen.Port()
		}
		n.dir = filepath.Join(dir, n.id)
		n.apiListener, err = listenOrFreePort(ip, port)
		if err != nil {
			return nil, err
		}
		n.clusterListener, err = listenOrFreePort(ip, 0)
		if err != nil {
			return nil, err
		}
		n.url = "http://" + n.apiListener.Addr().String()
		s.nodes = append(s.nodes, &n)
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
func (s *environment) Close() {
	s.console.Close()
	s.lam.Close()
	if s.pageListener != nil {
		s.pageListener.Close()
	}
	if s.mail != nil {
		s.mail.Close()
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
func (s *environment) writeNodeFiles(n *node, scomAddress, lamAddress, destinationEntries string) error {
	members := ""
	for _, m := range s.nodes {
		members += fmt.Sprintf("    {\"NodeID\": %q, \"Role\": %q, \"ClusterAddress\": %q, \"Url\": %q},\n",
			m.id, m.role, m.clusterListener.Addr(), m.url)
	}
	nodeText := fmt.Appendf(nil, `{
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
	if err := pki.Write(n.dir, []pki.File{{Name: "node.json", Text: nodeText}}); err != nil {
		return err
	}
	if n.role != cluster.Primary {
		return nil
	}
	n.clusterText = fmt.Appendf(nil, `{
  "ScomServers": [{"ScomAddressHost": "simulated-scom", "Url": %q,
    "Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:simulated", "Priority": 1}],
  "MoogServers": [{"MoogUrl": %q, "MoogAddressDisplay": "simulated LAM"}],
  "ConnectorName": "demo", "Destinations": [%s],
  "WebConsoleUrl": %q,
}
`, "http://"+scomAddress+"/OperationsManager", "http://"+lamAddress+"/events/scom_lam", destinationEntries,
		s.pageURL()+receiving.ConsolePath)
	return pki.Write(n.dir, []pki.File{{Name: settings.ClusterFileName, Text: n.clusterText}})
}

func (n *node) run(ctx context.Context, demo Options) error {
	local, faults := settings.LoadNode(filepath.Join(n.dir, "node.json"))
	if err := faults.Err(); err != nil {
		return err
	}
	logConfig := logging.Config{File: local.Log.File, MaxSizeMB: local.Log.MaxSizeMB, MaxBackups: local.Log.MaxBackups}
	log, err := logging.Open(logConfig, io.Discard)
	if err != nil {
		return err
	}
	err = daemon.Run(ctx, daemon.Options{
		Node:            local,
		ClusterFile:     filepath.Join(n.dir, settings.ClusterFileName),
		ClusterText:     n.clusterText,
		Version:         demo.Version,
		Revision:        demo.Revision,
		Log:             log.Logger(),
		Audit:           log.Audit(),
		LogLevels:       log,
		Listener:        n.apiListener,
		ClusterListener: n.clusterListener,
	})
	return errors.Join(err, log.Close())
}
