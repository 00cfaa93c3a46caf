package scaffold

import (
	"cmp"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"scomconnector/cluster/pki"
	"scomconnector/cmd/system/service"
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

// Authority returns the path of the CA's folder, for use in a printed command.
func (p *plan) Authority() string { return p.shellPath(filepath.Join(p.Out, authorityDir)) }

// Folder returns the path at which init created the node's folder, for use in a printed command.
func (p *plan) Folder(m machine) string { return p.shellPath(filepath.Join(p.Out, m.ID)) }

// NodeFile returns the path of the node.json in Folder, for use in a printed command.
func (p *plan) NodeFile(m machine) string {
	return p.shellPath(filepath.Join(p.Out, m.ID, "node.json"))
}

// shellPath returns path with the separators and quoting of the target operating system.
func (p *plan) shellPath(path string) string {
	path = filepath.ToSlash(path)
	if p.targetsWindows() {
		path = strings.ReplaceAll(path, "/", `\`)
	}
	return service.Quote(cmp.Or(p.GOOS, runtime.GOOS), path)
}

// Day formats the date of t.
func (p *plan) Day(t time.Time) string { return t.Format(time.DateOnly) }
