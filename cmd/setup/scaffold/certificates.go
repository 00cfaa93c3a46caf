package scaffold

import (
	"scomconnector/cluster/pki"
	"scomconnector/poller/kit/lists"
)

// issueCertificates creates a CA and a certificate for each node, and records their expiry times in
// p. It returns the nodes' files by NodeID, and the CA's files. Without TLS it returns nothing.
func (p *plan) issueCertificates() (nodes map[string][]outputFile, authority []outputFile, err error) {
	if !p.Tls() {
		return nil, nil, nil
	}

	ca, err := pki.NewAuthority(p.Now)
	if err != nil {
		return nil, nil, err
	}
	caFiles, err := ca.Files()
	if err != nil {
		return nil, nil, err
	}

	ids := lists.Map(p.Machines, func(m machine) string { return m.ID })
	nodes = map[string][]outputFile{}
	for _, m := range p.Machines {
		issued, err := ca.Issue(m.ID, pki.CertificateHost(m.ID, m.Host, ids), p.Now)
		if err != nil {
			return nil, nil, err
		}
		nodes[m.ID] = privateFiles(issued.Files)
		p.NodeCertEnds = issued.NotAfter
	}
	p.AuthorityEnds = ca.NotAfter()
	return nodes, privateFiles(caFiles), nil
}

// privateFiles converts certificates and keys to files that only their owner can read.
func privateFiles(files []pki.File) []outputFile {
	return lists.Map(files, func(f pki.File) outputFile { return outputFile{name: f.Name, text: f.Text, mode: 0o600} })
}
