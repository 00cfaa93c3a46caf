package members

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/resolve"
)

// planMembers returns the new Members, and those of them that are on the hosts in o.
func planMembers(n *settings.Node, o Options) (members, added []cluster.Member, err error) {
	members, first, err := placeMember(n, n.Members, o)
	if err != nil || o.Witness == "" {
		return members, []cluster.Member{first}, err
	}
	members, witness, err := placeMember(n, members, Options{Host: o.Witness, Role: cluster.Witness})
	if err == nil && len(o.activeURLs(n)) > 1 && !slices.Equal(members, n.Members) {
		err = errors.New("--witness is only for a single node: in a cluster, add or replace one node at a time, with --role")
	}
	return members, []cluster.Member{first, witness}, err
}

// placeMember returns a copy of before in which the member with o.Role is on o.Host, and that
// member.
func placeMember(
	n *settings.Node, before []cluster.Member, o Options,
) (members []cluster.Member, added cluster.Member, err error) {
	for _, host := range []string{o.Host, o.LocalHost} {
		if host != "" && !hostNamePattern.MatchString(host) && net.ParseIP(host) == nil {
			return nil, added, fmt.Errorf("%.80q is not a host name: give only the name or the IP address, without a port", host)
		}
	}
	i, err := memberIndex(n, before, o)
	if err != nil {
		return nil, added, err
	}

	members = slices.Clone(before)
	switch {
	case len(n.Members) > 1 && n.ClusterTls.CertFile == "":
		return nil, added, errors.New(
			"these nodes have no ClusterTls, which cannot be switched on one node at a time: see scomconnector cert --help")
	case o.LocalHost == "" || strings.EqualFold(o.LocalHost, hostOf(n.ClusterAddress)):
	case len(members) > 1:
		return nil, added, errors.New("--own-host is only for a single node: the other members know this one as " +
			hostOf(n.ClusterAddress))
	default:
		members[0].ClusterAddress, members[0].Url = addressesOn(n, o.LocalHost, 0)
		if u, err := url.Parse(n.AdvertiseUrl); err == nil && !resolve.IsLoopback(u.Hostname()) &&
			!strings.EqualFold(u.Hostname(), hostOf(n.ClusterAddress)) {
			members[0].Url = n.AdvertiseUrl // for example a proxy's URL
		}
	}

	self, _ := cluster.FindMember(members, n.NodeID)
	if resolve.IsLoopback(hostOf(self.ClusterAddress)) != resolve.IsLoopback(o.Host) {
		if len(members) == 1 && !resolve.IsLoopback(o.Host) {
			return nil, added, fmt.Errorf("%s cannot reach this node at %s: add --own-host with this machine's name",
				o.Host, self.ClusterAddress)
		}
		return nil, added, fmt.Errorf("%s and this node's address %s cannot be in one cluster: only one of them is local",
			o.Host, self.ClusterAddress)
	}

	if i == len(members) {
		members = append(members, cluster.Member{NodeID: freeID(members, o.Role), Role: o.Role})
	}
	// A node that shares a machine with another, as in a test setup, takes the next free ports.
	if m := &members[i]; !strings.EqualFold(hostOf(m.ClusterAddress), o.Host) {
		address, apiURL := addressesOn(n, o.Host, 0)
		for shift := 2; addressInUse(members, address); shift += 2 {
			address, apiURL = addressesOn(n, o.Host, shift)
		}
		m.ClusterAddress = address
		m.Url = apiURL
	}
	return members, members[i], nil
}

var hostNamePattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]*$`)

// memberIndex returns the index of the member to replace, or len(members) to add one.
func memberIndex(n *settings.Node, members []cluster.Member, o Options) (int, error) {
	var holders []int
	for i, m := range members {
		if m.Role == o.Role && m.NodeID != n.NodeID {
			holders = append(holders, i)
		}
	}
	onHost := slices.IndexFunc(holders, func(i int) bool {
		return strings.EqualFold(hostOf(members[i].ClusterAddress), o.Host)
	})
	switch {
	case n.Role == cluster.Witness:
		return 0, errors.New(
			"a witness has neither the settings nor the secrets: run members add on the Primary or the Secondary")
	case onHost >= 0:
		return holders[onHost], nil
	case len(holders) == 1:
		return holders[0], nil
	case len(holders) > 1:
		return 0, fmt.Errorf("two members have the role %s: run members add on the one that stays", o.Role)
	case o.Role == n.Role:
		return 0, fmt.Errorf(
			"this node is the %s, and cannot replace itself: run members add on the other node, or give the other --role", n.Role)
	case o.Role == cluster.Witness && n.Coordination == "etcd":
		return 0, errors.New("etcd elects the leader, so this cluster needs no witness")
	case o.Role == cluster.Witness && len(members) == 1:
		return 0, errors.New("a witness only helps a Primary and a Secondary: first add the Secondary, or both with members add HOST --witness HOST")
	}
	return len(members), nil
}

// freeID returns the role's name as the NodeID, as init does. It appends "2" while a handwritten
// node.json already uses the name.
func freeID(members []cluster.Member, role cluster.Role) string {
	id := strings.ToLower(string(role))
	for slices.ContainsFunc(members, func(m cluster.Member) bool { return strings.EqualFold(m.NodeID, id) }) {
		id += "2"
	}
	return id
}

func addressInUse(members []cluster.Member, address string) bool {
	return slices.ContainsFunc(members, func(m cluster.Member) bool {
		return strings.EqualFold(m.ClusterAddress, address)
	})
}

// addressesOn returns the cluster address and the URL of a node on host. Its ports are this node's
// plus shift.
func addressesOn(n *settings.Node, host string, shift int) (clusterAddress, apiURL string) {
	scheme := "http://"
	if n.Tls.CertFile != "" {
		scheme = "https://"
	}
	return hostPort(host, portOf(n.ClusterAddress)+shift), scheme + hostPort(host, portOf(n.ListenAddress)+shift)
}

// listenAddress returns the member's ListenAddress. It uses all interfaces unless the member is on
// loopback, and the same offset from the cluster port as this node.
func listenAddress(n *settings.Node, m cluster.Member) string {
	host := hostOf(m.ClusterAddress)
	if !resolve.IsLoopback(host) {
		host = "0.0.0.0"
	}
	return hostPort(host, portOf(m.ClusterAddress)+portOf(n.ListenAddress)-portOf(n.ClusterAddress))
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// hostOf returns the host of an address. Like portOf, it expects an address that was validated with
// node.json.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func portOf(address string) int {
	_, text, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(text)
	return port
}
