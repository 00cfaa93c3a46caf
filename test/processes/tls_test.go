package processes

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"path/filepath"
	"testing"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// awaitThreeVoters waits until the node that leads sees three voters in contact.
func awaitThreeVoters(p *rig.Testbed, leader *rig.Process) {
	p.T.Helper()
	rig.Await(p.T, leader.ID+" leads three voters in contact", time.Minute, func() bool {
		s, err := leader.Status()
		if err != nil || s.Leader != leader.ID || len(s.Members) != 3 {
			return false
		}
		for _, m := range s.Members {
			if !m.Voter || time.Since(m.LastContact) > 2*time.Second {
				return false
			}
		}
		return true
	})
}

// shown is the certificate with which a node answers on its cluster port.
func shown(t *testing.T, address string) *x509.Certificate {
	t.Helper()
	d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}
	conn, err := d.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0]
}

// renewAll has cert renew make new certificates under the running nodes, and sees that each answers with its own.
func renewAll(p *rig.Testbed, ca string) {
	t := p.T.(*testing.T)
	t.Helper()
	for _, pr := range p.Procs {
		file := filepath.Join(pr.Dir, "node.json")
		node, faults := settings.LoadNode(file)
		must(t, faults.Err())
		before := shown(t, node.ClusterAddress)
		p.RunCommand("cert", "renew", "--ca", ca, "--node-file", file)
		block, _ := pem.Decode(p.ReadFile(node.ClusterTls.CertFile))
		if after := shown(t, node.ClusterAddress); bytes.Equal(after.Raw, before.Raw) || !bytes.Equal(after.Raw, block.Bytes) {
			t.Errorf("%s does not answer with its renewed certificate", pr.ID)
		}
	}
}

// Three processes with what init made form a cluster over mutual TLS and deliver. Their certificates are renewed under way, and
// the authority itself is replaced, without a restart; a node that is killed and comes back is taken in with what is there then.
func TestCertificatesAreRenewedUnderARunningCluster(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbedFromInit(t)
	primary, secondary := p.Procs[0], p.Procs[1]
	for _, pr := range p.Procs {
		pr.Start()
	}
	awaitThreeVoters(p, primary)
	p.Group.RaiseAll([]scomtest.Alert{rig.NewAlert("a"), rig.NewAlert("b")})
	p.AwaitAllDelivered(time.Minute)

	renewAll(p, p.Path("nodes", "ca"))
	secondary.Kill()
	p.Group.RaiseAll([]scomtest.Alert{rig.NewAlert("c")})
	secondary.Start()
	awaitThreeVoters(p, primary)
	p.AwaitAllDelivered(time.Minute)

	p.RunCommand("cert", "ca", "--out", p.Path("next"))
	next := p.ReadFile(p.Path("next", "cluster-ca.crt"))
	for _, pr := range p.Procs {
		both := filepath.Join(pr.Dir, "cluster-ca.crt")
		p.WriteFile(both, string(p.ReadFile(both))+string(next))
	}
	renewAll(p, p.Path("next"))
	for _, pr := range p.Procs {
		p.WriteFile(filepath.Join(pr.Dir, "cluster-ca.crt"), string(next))
	}
	primary.Kill()
	rig.Await(t, "the Secondary leads", time.Minute, secondary.IsLeader)
	p.Group.RaiseAll([]scomtest.Alert{rig.NewAlert("d")})
	p.AwaitAllDelivered(time.Minute)
	primary.Start()
	awaitThreeVoters(p, secondary)
	if d := p.Receiver.Counts().Duplicates; d > 4 {
		t.Errorf("%d events arrived twice, want at most one batch", d)
	}
}
