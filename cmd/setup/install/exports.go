package install

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/setup/scaffold"
	"scomconnector/deploy/moogsoft"
)

// ExportedFile is a file that the installation writes for use on another machine.
type ExportedFile struct {
	Kind       string `json:"kind"` // node, ca, ca-certificate, moobot
	Node       string `json:"node,omitempty"`
	Host       string `json:"host,omitempty"`
	Path       string `json:"path"`
	Passphrase string `json:"passphrase,omitempty"` // set for an encrypted file
}

// The values of ExportedFile.Kind for unencrypted files. The other values are a joinfile.Kind.
const (
	KindMoobot = "moobot"
	KindCACert = "ca-certificate"
)

// exportedFiles lists the files that WriteExports writes into outDir.
func (f *FirstNode) exportedFiles(outDir string) []ExportedFile {
	var files []ExportedFile
	for _, n := range f.Draft.Nodes[1:] {
		files = append(files, ExportedFile{
			Kind: string(joinfile.KindNode),
			Node: n.ID,
			Host: n.Host,
			Path: filepath.Join(outDir, joinfile.FileName(n.ID)),
		})
	}
	if f.Draft.HasCA() {
		files = append(files, ExportedFile{Kind: string(joinfile.KindCA), Path: filepath.Join(outDir, joinfile.CAFileName)})
	}
	if f.Draft.HTTPS {
		files = append(files, ExportedFile{Kind: KindCACert, Path: filepath.Join(outDir, pki.AuthorityCertFile)})
	}
	if c, _ := settings.ParseCluster("", f.settingsText(), settings.Options{}); !c.HasLAM() {
		return files
	}
	return append(files, ExportedFile{Kind: KindMoobot, Path: filepath.Join(outDir, "AlertMgr.js")})
}

// CheckOutputDir returns pki.ErrExists if outDir has files from another installation.
func (f *FirstNode) CheckOutputDir(outDir string) error {
	for _, file := range f.exportedFiles(outDir) {
		if exists(file.Path) && !slices.Contains(f.Written, file.Path) {
			return fmt.Errorf("%s %w", file.Path, pki.ErrExists)
		}
	}
	return nil
}

// WriteExports writes the join files, the CA's files and, if there is a LAM, Moogsoft's script for
// close requests (the moobot) into outDir, which must be absolute.
func (f *FirstNode) WriteExports(node *settings.Node, connectorName, outDir string) ([]ExportedFile, error) {
	settingsText, err := ReadSettings(node)
	if err != nil {
		return nil, err
	}
	files := f.exportedFiles(outDir)
	if err := errors.Join(f.CheckOutputDir(outDir), f.RemoveExports()); err != nil {
		return nil, err
	}

	for _, file := range files {
		f.Written = append(f.Written, file.Path)
	}
	if err := f.saveJournal(); err != nil {
		return nil, err
	}

	for i := range files {
		switch files[i].Kind {
		case KindMoobot:
			err = writeMoobot(node, files[i].Path)
		case KindCACert:
			err = joinfile.WriteForUser(files[i].Path, f.certs[f.Draft.Nodes[0].ID][pki.AuthorityCertFile])
		default:
			files[i].Passphrase = joinfile.NewPassphrase()
			err = f.writeEncrypted(files[i], node, connectorName, settingsText)
		}
		if err != nil {
			return nil, errors.Join(err, f.RemoveExports())
		}
	}
	return files, nil
}

// writeEncrypted writes a node's join file, or the CA's file if export names no node.
func (f *FirstNode) writeEncrypted(
	export ExportedFile, first *settings.Node, connectorName string, settingsText []byte,
) error {
	i := slices.IndexFunc(f.Draft.Nodes, func(n scaffold.DraftNode) bool { return n.ID == export.Node })
	if i < 0 {
		file, err := joinfile.NewCAFile(f.ca, connectorName)
		if err != nil {
			return err
		}
		return file.Write(export.Path, export.Passphrase)
	}

	nodeText, err := f.otherNodeFile(first, f.Draft.Nodes[i])
	if err != nil {
		return err
	}
	m, _ := cluster.FindMember(first.Members, export.Node) // Write has compared the Members
	file, omissions, err := CollectJoinFile(m, joinfile.Source{
		Dir:       f.Dir,
		Node:      nodeText,
		Settings:  settingsText,
		Overrides: f.certs[export.Node],
	})
	if err != nil {
		return err
	}
	for _, omission := range omissions {
		f.Printf("Not in %s: %s.", filepath.Base(export.Path), omission)
	}
	file.Name = connectorName
	file.LeaveStopped = f.Draft.Imported && !f.hasRun()
	return file.Write(export.Path, export.Passphrase)
}

// CollectJoinFile builds the join file for another member. omissions describes what the file does
// not include. A witness gets a new operator token, so that its disk holds no token that the other
// nodes accept.
func CollectJoinFile(m cluster.Member, s joinfile.Source) (f *joinfile.File, omissions []string, err error) {
	if m.Role == cluster.Witness {
		s.Overrides[scaffold.OperatorTokenFile] = scaffold.NewToken()
	}
	return joinfile.Collect(s)
}

// otherNodeFile returns another node's node.json. It includes the operator's edits of the first
// node's file, because Timing, Etcd and Auth must be the same on all nodes.
func (f *FirstNode) otherNodeFile(first *settings.Node, other scaffold.DraftNode) ([]byte, error) {
	text, err := settings.ReadBounded(first.Path, settings.MaxFileBytes)
	if err != nil || bytes.Equal(text, f.Draft.Nodes[0].Text) {
		return other.Text, err
	}
	f.Printf("The node %s gets your edits of %s, except for addresses, DataDir, Log.File and its own certificates.",
		other.ID, first.Path)
	m, _ := cluster.FindMember(first.Members, other.ID) // Write has compared the Members
	return f.NodeFileOf(first, text, m)
}

func writeMoobot(node *settings.Node, path string) (err error) {
	token := ""
	if file := node.Auth.CallbackTokenFile; file != "" {
		if token, err = settings.ReadToken(file); err != nil {
			return fmt.Errorf("read the callback token: %w", err)
		}
	}
	addresses := []string{node.AdvertiseUrl}
	for _, m := range node.Members {
		if m.NodeID != node.NodeID && m.Role != cluster.Witness {
			addresses = append(addresses, m.Url)
		}
	}
	return joinfile.WriteForUser(path, moogsoft.Moobot(addresses, token))
}

// RemoveExports removes the files that WriteExports has written. It is for exports whose
// passphrases were never shown.
func (f *FirstNode) RemoveExports() error {
	for _, path := range f.Written {
		if err := removeIfExists(path); err != nil {
			return err
		}
	}
	f.Written = nil
	return f.saveJournal()
}

// ReadSettings returns the text of the settings in use, or of the node's file before the first
// start. It returns nil for a witness, and if neither exists.
func ReadSettings(node *settings.Node) ([]byte, error) {
	if node.Role == cluster.Witness {
		return nil, nil
	}
	active, err := preflight.ReadInUse(node)
	if !errors.Is(err, preflight.ErrNoneInUse) {
		return active.Text, err
	}
	text, err := settings.ReadBounded(filepath.Join(node.Dir, settings.ClusterFileName), settings.MaxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return settings.AsUTF8(text), err
}
