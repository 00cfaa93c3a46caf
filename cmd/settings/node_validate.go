package settings

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"runtime"
	"slices"
	"strings"

	"scomconnector/cluster"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/resolve"
)

// check applies the rules between keys, and derives the values that the file leaves out. A key
// whose value was already rejected is empty here, or has its default.
func (n *Node) check(r *reader) {
	n.checkMembers(r)
	n.checkLocalMember(r)
	n.checkClusterAddresses(r)
	n.checkTls(r)
	n.checkEtcd(r)
	if n.Timing == "fast" && n.IsPairWithoutWitness() {
		r.addFault("Timing", "lan, relaxed", "with fast, a pair without a witness could mistake a slow node for a failed one")
	}
	if n.PairTakeover == "claim" && n.ClaimDir == "" && n.IsPairWithoutWitness() {
		r.addFaultAt(r.offset("PairTakeover"), "ClaimDir", "", "PairTakeover claim needs a folder that both nodes reach")
	}
	n.checkAdvertisedAddresses(r)
	n.checkPaths(r)
	n.warnOfSurprisingValues(r)
	if n.Log.EventLog && runtime.GOOS != "windows" {
		r.warn("Log.EventLog", "only Windows has an event log")
	}

	n.AdvertiseUrl = n.advertisedURL()
	for i := range n.Members {
		n.Members[i].Url = strings.TrimRight(n.Members[i].Url, "/")
	}
}

// IsPairWithoutWitness reports whether the cluster is a Raft pair, whose quorum needs both members.
func (n *Node) IsPairWithoutWitness() bool {
	return n.Coordination != "etcd" && len(n.Members) == 2 && n.countRole(cluster.Witness) == 0
}

func (n *Node) countRole(role cluster.Role) int {
	return lists.Count(n.Members, func(m cluster.Member) bool { return m.Role == role })
}

func (n *Node) checkMembers(r *reader) {
	if len(n.Members) == 0 {
		return
	}
	if k := n.countRole(cluster.Primary); k > 1 {
		r.addFault("Members", "", "at most one member can have the Role Primary, here %d have it", k)
	}
	if n.countRole(cluster.Witness) == len(n.Members) {
		r.addFault("Members", "", "needs a member with the Role Primary or Secondary")
	}
	if k := n.countRole(cluster.Witness); k > 1 {
		r.addFault("Members", "", "at most one member can have the Role Witness, here %d have it", k)
	}
	if len(n.Members) == 2 && n.countRole(cluster.Witness) == 1 {
		r.warn("Members",
			"a witness with only one other node makes the cluster less safe, not safer: add a node, or remove the witness")
	}

	ids := map[string]int{}
	addresses := map[string]int{}
	for i, m := range n.Members {
		n.checkUnique(r, ids, m.NodeID, i, "NodeID")
		n.checkUnique(r, addresses, m.ClusterAddress, i, "ClusterAddress")
	}
}

// checkUnique rejects a value that an earlier member also has, ignoring letter case. It adds the
// value to seen.
func (n *Node) checkUnique(r *reader, seen map[string]int, value string, i int, key string) {
	if value == "" {
		return
	}
	folded := strings.ToLower(value)
	if first, twice := seen[folded]; twice {
		r.addFault(fmt.Sprintf("Members[%d].%s", i, key), "", "%q is also that of Members[%d]", value, first)
		return
	}
	seen[folded] = i
}

// LocalMember returns this node's entry in Members.
func (n *Node) LocalMember() (cluster.Member, bool) { return cluster.FindMember(n.Members, n.NodeID) }

func (n *Node) checkLocalMember(r *reader) {
	if n.NodeID == "" || len(n.Members) == 0 {
		return
	}
	i := slices.IndexFunc(n.Members, func(m cluster.Member) bool { return m.NodeID == n.NodeID })
	if i < 0 {
		hint := ""
		if i := slices.IndexFunc(n.Members, func(m cluster.Member) bool {
			return strings.EqualFold(m.NodeID, n.NodeID)
		}); i >= 0 {
			hint = fmt.Sprintf(": Members[%d] has %q, and letter case counts", i, n.Members[i].NodeID)
		}
		r.addFault("NodeID", "", "no entry of Members has the NodeID %q%s", n.NodeID, hint)
		return
	}

	member := n.Members[i]
	if member.Role != "" && n.Role != "" && member.Role != n.Role {
		r.addFault("Role", "", "is %s, but Members[%d].Role says %s", n.Role, i, member.Role)
	}
	if member.ClusterAddress != "" && n.ClusterAddress != "" &&
		!strings.EqualFold(member.ClusterAddress, n.ClusterAddress) {
		r.addFault("ClusterAddress", "", "is %s, but Members[%d].ClusterAddress says %s",
			n.ClusterAddress, i, member.ClusterAddress)
	}
}

func (n *Node) checkClusterAddresses(r *reader) {
	rejectUnspecified := func(path, address string) {
		if address != "" && isUnspecified(address) {
			r.addFault(path, "the machine's own name or address", "%s cannot be reached from other machines", address)
		}
	}
	rejectUnspecified("ClusterAddress", n.ClusterAddress)
	for i, m := range n.Members {
		rejectUnspecified(fmt.Sprintf("Members[%d].ClusterAddress", i), m.ClusterAddress)
	}
	if portOf(n.ListenAddress) != "" && portOf(n.ListenAddress) == portOf(n.ClusterAddress) {
		r.addFault("ClusterAddress", "", "has the same port as ListenAddress: each needs its own")
	}
}

// checkAdvertisedAddresses checks the addresses by which other machines reach the nodes.
func (n *Node) checkAdvertisedAddresses(r *reader) {
	links := map[string]string{"AdvertiseUrl": n.AdvertiseUrl}
	loopbackIndex := -1
	remoteIndex := -1
	for i, m := range n.Members {
		links[fmt.Sprintf("Members[%d].Url", i)] = m.Url
		if m.ClusterAddress == "" {
			continue
		}
		if isLoopback(m.ClusterAddress) {
			loopbackIndex = i
		} else {
			remoteIndex = i
		}
	}

	for _, path := range slices.Sorted(maps.Keys(links)) {
		if problem := nodeAddressProblem(links[path]); problem != "" {
			r.warnInvalid(path, "such as http://scomc1.contoso.com:8085", "%s", problem)
		}
		n.checkScheme(r, path, links[path])
	}
	if loopbackIndex >= 0 && remoteIndex >= 0 {
		r.warnInvalid(fmt.Sprintf("Members[%d].ClusterAddress", loopbackIndex), "the machine's name, as the others know it",
			"%s always means the local machine, but Members[%d] is on another one",
			n.Members[loopbackIndex].ClusterAddress, remoteIndex)
	}
}

// checkScheme checks that the scheme of a node's URL agrees with Tls. A mismatch is certainly wrong
// only for this node's own host and port.
func (n *Node) checkScheme(r *reader, path, link string) {
	switch u, err := url.Parse(link); {
	case err != nil || u.Scheme == n.scheme():
	case u.Port() == portOf(n.ListenAddress) && sameHost(u.Host, n.ClusterAddress):
		r.warnInvalid(path, "", "begins with %s://, but this node uses %s on port %s", u.Scheme, n.scheme(), u.Port())
	case u.Scheme == "http":
		r.warn(path,
			"begins with http://, but Tls is set: write https://, unless this is a proxy or another node without Tls")
	}
}

func sameHost(a, b string) bool {
	hostA, _, errA := net.SplitHostPort(a)
	hostB, _, errB := net.SplitHostPort(b)
	return errA == nil && errB == nil && strings.EqualFold(hostA, hostB)
}

// checkPaths reports paths that cannot work on this operating system, or that both nodes of a pair
// cannot share.
func (n *Node) checkPaths(r *reader) {
	for _, f := range []struct{ key, path string }{
		{"DataDir", n.DataDir},
		{"ClaimDir", n.ClaimDir},
		{"Log.File", n.Log.File},
	} {
		if problem := pathProblem(runtime.GOOS, f.key, f.path); problem != "" {
			r.warnInvalid(f.key, "", "%s", problem)
		}
	}
}

func pathProblem(goos, key, path string) string {
	hasDriveLetter := path != "" && isWindowsPath(path) && path[0] != '\\'
	switch {
	case path == "" || !isWindowsPath(path):
		return ""
	case goos != "windows":
		return ClipRedacted(path) + " is a Windows path, and this machine does not run Windows"
	case key == "ClaimDir" && hasDriveLetter && !strings.HasPrefix(strings.ToLower(path[3:]), "clusterstorage"):
		return "is on drive " + path[:2] + ", which the other node does not share; a service does not see mapped drives: " +
			`write \\\\SERVER\\SHARE\\FOLDER`
	}
	return ""
}

// IsOnOneMachine reports whether all nodes are on the same machine, as in a trial installation.
func (n *Node) IsOnOneMachine() bool {
	return !slices.ContainsFunc(n.Members, func(m cluster.Member) bool {
		return !sameHost(m.ClusterAddress, n.ClusterAddress)
	})
}

// checkTls rejects incomplete sets of TLS files, and members on several machines without
// ClusterTls.
func (n *Node) checkTls(r *reader) {
	requireBoth := func(path, cert, key string) {
		if (cert == "") != (key == "") {
			r.addFault(path, "", "CertFile and KeyFile must be set together: one of them is missing")
		}
	}
	requireBoth("Tls", n.Tls.CertFile, n.Tls.KeyFile)
	requireBoth("Etcd", n.Etcd.CertFile, n.Etcd.KeyFile)
	hasFiles := n.Tls.CertFile != "" && n.Tls.CaFile != ""
	if n.Tls.RequireClientCert && !hasFiles {
		r.addFault("Tls.RequireClientCert", "", "also needs CertFile, KeyFile and CaFile")
	}

	t := n.ClusterTls
	hasAny := t.CertFile+t.KeyFile+t.CaFile != ""
	hasAll := t.CertFile != "" && t.KeyFile != "" && t.CaFile != ""
	switch {
	case hasAny && !hasAll:
		r.addFault("ClusterTls", "", "needs all of CertFile, KeyFile and CaFile, or none of them")
	case !hasAll && len(n.Members) > 1 && !n.allMembersOnLoopback():
		r.addFaultAt(r.offset("Members"), "ClusterTls", "",
			"nodes on several machines need CertFile, KeyFile and CaFile here, to encrypt their connections. "+
				"scomconnector init makes these files; if you write node.json yourself, scomconnector cert ca and cert issue do")
	}
}

// allMembersOnLoopback reports whether no member has a ClusterAddress other than a loopback
// address.
func (n *Node) allMembersOnLoopback() bool {
	return !slices.ContainsFunc(n.Members, func(m cluster.Member) bool {
		return m.ClusterAddress != "" && !isLoopback(m.ClusterAddress)
	})
}

func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	return resolve.IsLoopback(host)
}

func isLoopbackLink(link string) bool {
	u, err := url.Parse(link)
	return err == nil && isLoopback(u.Hostname())
}

func isUnspecified(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	if host == "" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsUnspecified()
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address) // empty after an error
	return port
}

// advertisedURL returns the URL at which others reach this node's API: AdvertiseUrl, else the
// node's Url in Members, else the host of ClusterAddress with the API's port.
func (n *Node) advertisedURL() string {
	if n.AdvertiseUrl != "" {
		return strings.TrimRight(n.AdvertiseUrl, "/")
	}
	if member, ok := n.LocalMember(); ok && member.Url != "" {
		return strings.TrimRight(member.Url, "/")
	}
	host, _, err := net.SplitHostPort(n.ClusterAddress)
	if err != nil || n.ListenAddress == "" {
		return ""
	}
	return n.scheme() + "://" + net.JoinHostPort(host, portOf(n.ListenAddress))
}

// scheme returns the URL scheme of this node's API.
func (n *Node) scheme() string {
	if n.Tls.CertFile != "" {
		return "https"
	}
	return "http"
}
