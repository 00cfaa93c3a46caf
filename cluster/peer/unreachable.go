package peer

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/retry"
)

// probeInterval is how often a new connection to the leader is tested. An open connection survives
// a new firewall rule, an expired certificate and a DNS change, but a forwarded request needs a new
// connection.
const probeInterval = 5 * time.Second

// probe periodically opens and closes a connection to a member that leads, or to which the last
// connection attempt failed. It skips a member that is out of contact, which Watch redials anyway.
func (c *Contact) probe(ctx context.Context, port *Port) {
	for retry.Sleep(ctx, probeInterval) {
		status := c.Status()
		needsProbe := status.Leader == c.NodeID || status.Unreachable.Cause != ""
		if !status.IsReachable() || !needsProbe {
			continue
		}
		conn, _, err := port.Call(ctx, KindCall, c.Member)
		c.recordDial(ctx, err)
		if err == nil {
			conn.Close()
		}
	}
}

// recordDial records the result of an attempt to open a connection, unless ctx has ended. c may be
// nil.
func (c *Contact) recordDial(ctx context.Context, err error) {
	if c == nil || retry.IsContextDone(ctx) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.status.Unreachable = ExplainUnreachable(c.Member, err)
}

// localCertificateError is a failed handshake of a node whose own certificate has expired or is not
// valid yet. The other side's TLS alert says less, and is often lost with the connection.
type localCertificateError struct {
	cert *x509.Certificate
	err  error
}

func (e *localCertificateError) Error() string {
	return fmt.Sprintf("this node's certificate %s: %v", describeInvalidDates(e.cert), e.err)
}

func (e *localCertificateError) Unwrap() error { return e.err }

// explainLocalCertificate wraps a handshake's error in a localCertificateError if this node's
// certificate is outside its validity period.
func (t TLS) explainLocalCertificate(err error) error {
	if !t.Enabled() {
		return err
	}
	cfg, loadErr := t.Client()
	if loadErr != nil || len(cfg.Certificates) == 0 {
		return err
	}
	cert := cfg.Certificates[0].Leaf
	if cert == nil {
		return err
	}
	if now := time.Now(); now.After(cert.NotAfter) || now.Before(cert.NotBefore) {
		return &localCertificateError{cert: cert, err: err}
	}
	return err
}

// describeInvalidDates says when the certificate expired, or when it becomes valid.
func describeInvalidDates(cert *x509.Certificate) string {
	const layout = "2006-01-02 15:04 UTC"
	if time.Now().Before(cert.NotBefore) {
		return "is not valid before " + cert.NotBefore.UTC().Format(layout)
	}
	return "expired on " + cert.NotAfter.UTC().Format(layout)
}

// tooOldError is a handshake with a member that runs a release before PreviousRelease.
type tooOldError struct{ cluster.Unreachable }

func (e *tooOldError) Error() string { return e.Text }

func explainTooOld(theirs Greeting) cluster.Unreachable {
	return cluster.Unreachable{
		Cause: cluster.LinkRelease,
		Text:  fmt.Sprintf("%s runs %s, a release that is too old for an upgrade node by node", theirs.NodeID, theirs.Version),
		Remedy: fmt.Sprintf("install release %s on %s first, or stop all nodes and upgrade them together",
			PreviousRelease, theirs.NodeID),
	}
}

// ExplainUnreachable converts an error of Port.Call to a cause and a remedy. It returns the zero
// value for nil.
func ExplainUnreachable(to cluster.Member, err error) cluster.Unreachable {
	if err == nil {
		return cluster.Unreachable{}
	}
	if e, ok := errors.AsType[*tooOldError](err); ok {
		return e.Unreachable
	}
	if local, ok := errors.AsType[*localCertificateError](err); ok {
		return explainInvalidDates("this node", local.cert)
	}
	if e, ok := errors.AsType[x509.CertificateInvalidError](err); ok && e.Reason == x509.Expired && e.Cert != nil {
		return explainInvalidDates(to.NodeID, e.Cert)
	}
	if e, ok := errors.AsType[*rejectedError](err); ok && e.retired {
		remedy := "if this machine was restored on purpose, stop " + to.NodeID +
			", empty its DataDir, and start it; otherwise uninstall this node"
		return cluster.Unreachable{
			Cause:  cluster.LinkRetired,
			Text:   to.Label() + " refuses this machine as retired",
			Remedy: remedy,
		}
	}
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		why := cluster.Unreachable{
			Cause:  cluster.LinkName,
			Text:   "no DNS server responds for " + e.Name,
			Remedy: "check this machine's DNS servers",
		}
		if e.IsNotFound {
			why.Text = "the name " + e.Name + " does not resolve"
			why.Remedy = "correct the name in DNS, or in Members"
		}
		return why
	}

	firewall := fmt.Sprintf("check that %s runs, and that firewalls let this machine connect to %s",
		to.NodeID, to.ClusterAddress)
	const doctor = "run `scomconnector doctor` on this node to test the connection"
	netErr, _ := errors.AsType[net.Error](err)
	switch kind, words := netfault.Classify(err); {
	case kind == netfault.ConnectionRefused:
		return cluster.Unreachable{Cause: cluster.LinkNetwork, Text: to.ClusterAddress + " " + words, Remedy: firewall}
	case netErr != nil && netErr.Timeout():
		return cluster.Unreachable{
			Cause:  cluster.LinkNetwork,
			Text:   to.ClusterAddress + " does not respond",
			Remedy: firewall,
		}
	case kind == netfault.NeedsClientCert:
		return cluster.Unreachable{
			Cause:  cluster.LinkOther,
			Text:   to.NodeID + " rejects this node's certificate",
			Remedy: doctor,
		}
	case words != "":
		return cluster.Unreachable{Cause: cluster.LinkOther, Text: to.ClusterAddress + " " + words, Remedy: doctor}
	}
	return cluster.Unreachable{Cause: cluster.LinkOther, Text: RootCause(err).Error(), Remedy: doctor}
}

func explainInvalidDates(owner string, cert *x509.Certificate) cluster.Unreachable {
	subject := "the cluster certificate of " + owner
	remedy := "renew it with `scomconnector cert renew`, and copy it to its node"
	if cert.IsCA {
		subject = "the cluster's CA certificate"
		remedy = "replace it, as `scomconnector cert --help` describes"
	}
	if time.Now().Before(cert.NotBefore) {
		remedy = "correct the clocks of the machines"
	}
	return cluster.Unreachable{
		Cause:  cluster.LinkCertificate,
		Text:   subject + " " + describeInvalidDates(cert),
		Remedy: remedy,
	}
}

// AppendAlarm adds a sentence to the sorted alarms if a certificate, a retirement or an old release
// keeps this node from connecting to the member. Unlike a network outage, those faults do not end
// by themselves. Duplicates are dropped, so that this node's own certificate is named only once.
func (c *Contact) AppendAlarm(alarms []string) []string {
	why := c.Status().Unreachable
	if why.Cause != cluster.LinkCertificate && why.Cause != cluster.LinkRetired && why.Cause != cluster.LinkRelease {
		return alarms
	}
	alarms = append(alarms, "Nodes cannot connect, because "+why.Text+": "+why.Remedy)
	slices.Sort(alarms)
	return slices.Compact(alarms)
}
