package install

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"time"

	"scomconnector/cluster/peer"
	"scomconnector/cmd/settings"
)

// networkTimeout limits a DNS query, an attempt to connect, and the wait for a member's connection.
const networkTimeout = 3 * time.Second

// LocalHostName returns this machine's name, with its domain if that is known.
func LocalHostName() string {
	name, _ := hostname() // without a name, the command prompts for --primary
	ctx, cancel := context.WithTimeout(context.Background(), networkTimeout)
	defer cancel()
	full, err := net.DefaultResolver.LookupCNAME(ctx, name)
	full = strings.TrimSuffix(full, ".")
	if err == nil && strings.HasPrefix(strings.ToLower(full), strings.ToLower(name)+".") {
		return full
	}
	return name
}

// CheckHost returns an error if the node's host name belongs to another machine. A name that does
// not resolve here is not an error.
func CheckHost(node *settings.Node) error {
	host, _, _ := net.SplitHostPort(node.ClusterAddress) // validated when node.json was read
	ctx, cancel := context.WithTimeout(context.Background(), networkTimeout)
	defer cancel()
	addresses, _ := net.DefaultResolver.LookupHost(ctx, host)
	for _, address := range addresses {
		if ln, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(address, "0")); err == nil {
			return ln.Close()
		}
	}
	if len(addresses) == 0 {
		return nil
	}
	return fmt.Errorf("the node %s belongs on %s, and this machine does not have that address (%s)",
		node.NodeID, host, strings.Join(addresses, ", "))
}

// OtherMemberIsUp reports whether another member accepts connections.
func OtherMemberIsUp(node *settings.Node) bool {
	dialer := net.Dialer{Timeout: networkTimeout}
	for _, m := range node.Members {
		if m.NodeID == node.NodeID {
			continue
		}
		if conn, err := dialer.DialContext(context.Background(), "tcp", m.ClusterAddress); err == nil {
			conn.Close()
			return true
		}
	}
	return false
}

// IsContactedByMembers listens briefly on the cluster port, and reports whether the members of a
// cluster are trying to reach this node, which they do several times a second. A node that is
// restored from a single node's backup would never notice them, because it does not open that port.
func IsContactedByMembers(node *settings.Node) bool {
	ctx, cancel := context.WithTimeout(context.Background(), networkTimeout)
	defer cancel()
	ln, err := peer.Listen(ctx, node.ClusterAddress)
	if err != nil {
		return false
	}
	defer ln.Close()
	context.AfterFunc(ctx, func() { ln.Close() })

	contacted := false
	config := &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			contacted = strings.EqualFold(hello.ServerName, node.NodeID)
			return nil, net.ErrClosed
		},
	}
	for !contacted {
		conn, err := ln.Accept()
		if err != nil {
			break
		}
		_ = tls.Server(conn, config).HandshakeContext(ctx) // always fails; only the ClientHello matters
		conn.Close()
	}
	return contacted
}
