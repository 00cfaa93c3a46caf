package scaffold

import "scomconnector/cluster/pki"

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

	var ids []string
	for _, m := range p.Machines {
		ids = append(ids, m.ID)
	}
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
	var all []outputFile
	for _, f := range files {
		all = append(all, outputFile{name: f.Name, text: f.Text, mode: 0o600})
	}
	return all
}
