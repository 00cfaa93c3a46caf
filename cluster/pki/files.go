package pki

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"scomconnector/cluster/datadir"
	"scomconnector/poller/kit/certfile"
)

// File is the name and content of a file that only its owner may read.
type File struct {
	Name string
	Text []byte
}

// These notes precede the PEM blocks in the files. PEM parsers skip them.
const (
	authorityCertNote = "The CA certificate of this cluster's nodes, valid until %s. This file is not secret.\n" +
		"Every node has the same one. While the CA is being replaced, it holds both certificates, one below the other.\n"
	authorityKeyNote = "KEEP THIS SECRET, and off the nodes: the key of the CA that signs the certificates of this cluster's nodes.\n" +
		"Anyone who has it can join the cluster, read and change all that the nodes share, and stop the alerts.\n" +
		"Only \"scomconnector members add\", \"cert issue\" and \"cert renew\" need it.\n"
	nodeCertNote = `The certificate of node %s for its connections to the other nodes, until %s. This file is not secret.
It names %s. "scomconnector cert renew" makes the next one, for the same key.
`
	nodeKeyNote = `KEEP THIS SECRET: the key of node %s for its connections to the other nodes. Anyone who has it can act as this node.
It belongs on this node's machine and nowhere else.
`
)

func certPEM(note string, cert *x509.Certificate) []byte {
	return append([]byte(note), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
}

func nodePEM(nodeID string, cert *x509.Certificate) []byte {
	return certPEM(fmt.Sprintf(nodeCertNote, nodeID, formatDate(cert.NotAfter),
		strings.Join(certfile.Names(cert), ", ")), cert)
}

func privatePEM(note string, key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode the key: %w", err)
	}
	return append([]byte(note), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...), nil
}

// ErrExists reports a file that would have been overwritten.
var ErrExists = errors.New("is there already")

// Write creates the files in dir. If dir is missing, it is created with access for its owner only.
// Write overwrites nothing. If a file cannot be written, it removes the earlier ones, because half
// of a key pair is worse than none.
func Write(dir string, files []File) (err error) {
	for _, f := range files {
		path := filepath.Join(dir, f.Name)
		if _, err := os.Lstat(path); err == nil {
			return fmt.Errorf("%s %w", path, ErrExists)
		}
	}
	if err := datadir.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make the folder: %w", err)
	}

	for i, f := range files {
		path := filepath.Join(dir, f.Name)
		out, err := datadir.Create(path, 0o600)
		if err != nil {
			removeFiles(dir, files[:i])
			return fmt.Errorf("write a file: %w", err)
		}
		datadir.ChownToNode(out)
		_, err = out.Write(f.Text)
		if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
			removeFiles(dir, files[:i+1])
			return fmt.Errorf("write a file: %w", err)
		}
	}
	return nil
}

func removeFiles(dir string, files []File) {
	for _, f := range files {
		os.Remove(filepath.Join(dir, f.Name))
	}
}

// Replace replaces a file's content atomically. The file keeps its owner and permissions, because
// root may renew a file that a service account must read.
func Replace(path string, text []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	f, err := datadir.CreateLike(path+".new-"+datadir.RandomID()[:8], path)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		err = datadir.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
		return err
	}
	return datadir.SyncDir(filepath.Dir(path))
}
