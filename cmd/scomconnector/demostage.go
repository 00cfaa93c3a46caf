package main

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
	"scomconnector/cmd/system/logging"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// stage has the demo's simulators and nodes.
type stage struct {
	group   *scomtest.Group
	console *scomtest.Console
	lam     *publishertest.Receiver
	pager   *publishertest.PagerDuty // nil before openPager
	chat    *publishertest.Slack     // nil before openChat
	others  []demoReceiver           // the destinations besides Moogsoft
	nodes   []*demoNode

	page         *receiving.Page // nil before openPage
	pageListener net.Listener    // opened early, because the nodes' links lead there
}

// demoReceiver is the simulator of a destination.
type demoReceiver struct {
	name string
	demoSimulator
}

type demoSimulator interface {
	Counts() publishertest.Counts
	Received() []publishertest.Event
	Groom(before time.Time)
	Close()
}

// demoDestination starts a simulator, adds it to the stage, and returns its entry of Destinations.
type demoDestination func(s *stage, dir string, ip netip.Addr) (entry string, err error)

type demoNode struct {
	id       string
	role     cluster.Role
	dir      string
	url      string
	api, raw net.Listener // opened early and given to the daemon, so that no other program takes the ports
}

// newStage starts the simulators and writes the nodes' files. The Primary's pages are at listen, all else at free ports of its address.
func newStage(dir string, listen netip.AddrPort, others ...demoDestination) (*stage, error) {
	ip := listen.Addr()
	s := &stage{group: scomtest.New(scomtest.Options{
		Name: "DEMO-MG", Seed: uint64(time.Now().UnixNano()), NoVersionLog: true, Computers: site.Servers(),
		ResetOnClose: true, // otherwise SCOM would refuse a visitor's close of any monitor's alert
	})}
	s.console = s.group.Console(scomtest.ConsoleOptions{})
	s.lam = publishertest.New(publishertest.Options{})
	scom, err := loopback(ip, 0)
	if err != nil {
		return nil, err
	}
	s.console.Serve(scom)
	lam, err := loopback(ip, 0)
	if err != nil {
		return nil, err
	}
	s.lam.Serve(lam)
	s.pageListener, err = loopback(ip, 0)
	if err != nil {
		return nil, err
	}
	for i, m := range []demoNode{{id: "primary", role: cluster.Primary}, {id: "secondary", role: cluster.Secondary}, {id: "witness", role: cluster.Witness}} {
		port := uint16(0)
		if i == 0 {
			port = listen.Port()
		}
		m.dir = filepath.Join(dir, m.id)
		m.api, err = loopback(ip, port)
		if err != nil {
			return nil, err
		}
		m.raw, err = loopback(ip, 0)
		if err != nil {
			return nil, err
		}
		m.url = "http://" + m.api.Addr().String()
		s.nodes = append(s.nodes, &m)
	}
	entries := ""
	for _, open := range others {
		entry, err := open(s, dir, ip)
		if err != nil {
			return nil, err
		}
		entries += "\n    " + entry + ","
	}
	for _, n := range s.nodes {
		if err := s.write(n, scom.Addr().String(), lam.Addr().String(), entries); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Close ends the simulators.
func (s *stage) Close() {
	s.console.Close()
	s.lam.Close()
	if s.pageListener != nil {
		s.pageListener.Close()
	}
	for _, r := range s.others {
		r.Close()
	}
}

// loopback listens on the port, or on a free one if that is taken or 0.
func loopback(ip netip.Addr, port uint16) (net.Listener, error) {
	var lc net.ListenConfig
	ln, err := lc.Listen(context.Background(), "tcp", netip.AddrPortFrom(ip, port).String())
	if err != nil && port != 0 {
		return loopback(ip, 0)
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
`, "http://"+scom+"/OperationsManager", "http://"+lam+"/events/scom_lam", others, s.pageURL()+receiving.ConsolePath))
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
	opts.Log, opts.Audit, opts.LogLevels = log.Logger(), log.Audit(), log
	opts.Listener = n.api
	opts.ClusterListener = n.raw
	return errors.Join(daemon.Run(ctx, opts), log.Close())
}
