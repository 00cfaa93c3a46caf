package scaffold

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"runtime"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
)

// The names of the files and folders that belong to a node, and of the CA's folder.
const (
	nodeFile          = "node.json"
	readTokenFile     = "read-token"
	callbackTokenFile = "callback-token"
	passwordFile      = "scom-password"
	dataDir           = "data"
	authorityDir      = "ca" // next to the nodes' folders, and in none of them
)

// OperatorTokenFile is the default name of the file with the operator token. The Primary and the
// Secondary share a token, and a witness has its own.
const OperatorTokenFile = "operator-token"

// folder is a folder to create, such as a node's or the CA's.
type folder struct {
	name       string
	mode       os.FileMode
	hasDataDir bool
	files      []outputFile
}

// outputFile is a file to create in a folder.
type outputFile struct {
	name string
	text []byte
	mode os.FileMode
}

// buildFolders returns the folders of all nodes and of the CA, with new tokens and certificates. It
// validates each node.json, and writes nothing.
func (p *plan) buildFolders() ([]folder, error) {
	operatorToken := NewToken()
	readToken := NewToken()
	callbackToken := NewToken()
	certs, authority, err := p.issueCertificates()
	if err != nil {
		return nil, err
	}

	var all []folder
	for i := range p.Machines {
		m := &p.Machines[i]
		text, err := p.nodeText(m)
		if err != nil {
			return nil, err
		}
		nodeToken := operatorToken
		if m.Role == cluster.Witness {
			nodeToken = NewToken()
		}

		files := []outputFile{
			{name: nodeFile, text: text, mode: 0o644},
			{name: OperatorTokenFile, text: nodeToken, mode: 0o600},
			{name: callbackTokenFile, text: callbackToken, mode: 0o600},
			{name: readTokenFile, text: readToken, mode: 0o600},
		}
		if m.Role != cluster.Witness {
			files = append(files, outputFile{name: settings.ClusterFileName, text: p.Config, mode: 0o644})
		}
		all = append(all, folder{name: m.ID, mode: 0o755, hasDataDir: true, files: append(files, certs[m.ID]...)})
	}

	if len(authority) > 0 {
		all = append(all, folder{name: authorityDir, mode: 0o700, hasDataDir: false, files: authority})
	}
	return all, nil
}

// nodeText renders and validates a machine's node.json.
func (p *plan) nodeText(m *machine) ([]byte, error) {
	text, err := render(nodeTemplate, struct {
		*plan
		*machine
	}{p, m})
	if err != nil {
		return nil, err
	}
	if _, faults := settings.ParseNode(nodeFile, text, ""); len(faults) > 0 {
		return nil, fmt.Errorf("these hosts do not make valid settings: %w", faults)
	}
	return settings.WithLineEndsOf(cmp.Or(p.GOOS, runtime.GOOS), text), nil
}

// tokenBytes is the number of random bytes in a token, enough that it cannot be guessed.
const tokenBytes = 32

// NewToken returns the content of a new token file.
func NewToken() []byte {
	raw := make([]byte, tokenBytes)
	rand.Read(raw) // never fails
	return []byte(base64.RawURLEncoding.EncodeToString(raw) + "\n")
}
