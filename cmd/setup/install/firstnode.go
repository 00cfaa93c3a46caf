package install

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/setup/scaffold"
	"scomconnector/poller/kit/lists"
)

// journalName is the name of the file that exists while the installation of a first node is
// unfinished.
const journalName = "install-unfinished.json"

// journal is the state of an unfinished installation, which is saved so that the next run can
// continue it.
type journal struct {
	Flags     string          `json:"Flags"`     // a fingerprint of the flags from which the draft was made
	ImportSum string          `json:"ImportSum"` // checksum of the imported file; empty if unknown
	Draft     *scaffold.Draft `json:"Draft"`
	// The sealed passwords in the settings file, by the File of the draft's secret.
	Sealed  map[string]string `json:"Sealed"`
	Written []string          `json:"Written"` // paths of the exported files whose passphrases have not been shown yet
}

// FirstNode is the installation of a cluster's first node. Its steps are Folder.BeginFirstNode,
// UseDraft (unless an earlier run's draft is continued), Write, WriteExports and Finish.
type FirstNode struct {
	Folder
	journal
	// NodeFileOf derives another member's node.json from the first node's. It is used if the
	// operator has edited the first node's file.
	NodeFileOf func(first *settings.Node, text []byte, m cluster.Member) ([]byte, error)

	previous *journal // the journal before UseDraft; if nil, Write keeps the edits of both settings files
	ca       *pki.Authority
	certs    map[string]map[string][]byte // the contents of each node's certificate files, by NodeID and file name
}

// BeginFirstNode continues an unfinished installation, or prepares a new one. It writes nothing.
func (folder Folder) BeginFirstNode() (*FirstNode, error) {
	f := &FirstNode{Folder: folder, journal: journal{Sealed: map[string]string{}}}
	text, err := os.ReadFile(folder.path(journalName))
	switch {
	case errors.Is(err, fs.ErrNotExist) && (exists(folder.NodeFile()) || folder.hasRun()):
		return nil, fmt.Errorf("%s %w", folder.Dir, ErrInstalled)
	case errors.Is(err, fs.ErrNotExist):
		return f, nil
	case err == nil:
		err = json.Unmarshal(text, &f.journal)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", folder.path(journalName), err)
	}
	return f, nil
}

// UseDraft sets the draft to install, and replaces the draft of any earlier run. It fails once the
// node has run, because the node then ignores its settings file.
func (f *FirstNode) UseDraft(flags, importSum string, draft *scaffold.Draft) error {
	if f.hasRun() {
		return fmt.Errorf("%s %w, which has run with the first flags: run init --install without them to finish",
			f.Dir, ErrInstalled)
	}
	previous := f.journal
	f.previous = &previous
	f.Flags = flags
	f.ImportSum = importSum
	f.Draft = draft
	return nil
}

// Password describes a password that the settings need.
type Password struct {
	scaffold.SecretFile
	Known bool // an earlier run has already stored it
}

// Passwords lists the passwords that Write takes. It leaves out any password that the operator has
// replaced with a different reference, and returns none once the node has run.
func (f *FirstNode) Passwords() []Password {
	var passwords []Password
	for _, s := range f.Draft.Secrets {
		if !f.hasRun() && bytes.Contains(f.settingsText(), f.reference(s)) {
			passwords = append(passwords, Password{SecretFile: s, Known: f.Sealed[s.File] != ""})
		}
	}
	return passwords
}

// reference returns the JSON string that stands for a secret in the settings file.
func (j *journal) reference(s scaffold.SecretFile) []byte {
	return []byte(`"` + cmp.Or(j.Sealed[s.File], "file:"+s.File) + `"`)
}

// uneditedSettings returns the settings file as the installation writes it, without the operator's
// edits.
func (j *journal) uneditedSettings() []byte {
	text := j.Draft.Settings
	for _, s := range j.Draft.Secrets {
		text = bytes.ReplaceAll(text, []byte(`"file:`+s.File+`"`), j.reference(s))
	}
	return text
}

// settingsText returns the settings file with the operator's edits, or the draft's text if the file
// is unreadable or the draft is new.
func (f *FirstNode) settingsText() []byte {
	text, err := f.read(settings.ClusterFileName)
	if err != nil || f.previous != nil {
		return f.uneditedSettings()
	}
	return settings.AsUTF8(text)
}

// Write writes the node's folder. passwords is keyed by Password.File, and may leave out a Known
// password.
func (f *FirstNode) Write(passwords map[string]string) (*settings.Node, error) {
	if err := f.create(); err != nil {
		return nil, err
	}
	if err := f.writeSettings(passwords); err != nil {
		return nil, err
	}
	node, err := f.LoadNode()
	if err != nil {
		return nil, err
	}

	drafted, _ := settings.ParseNode("", f.Draft.Nodes[0].Text, f.Dir)
	if len(f.Draft.Nodes) > 1 && !slices.Equal(node.Members, drafted.Members) {
		return nil, fmt.Errorf("%s has other Members than the other nodes would get: give the hosts and --port as flags",
			node.Path)
	}

	for _, path := range []string{drafted.Auth.OperatorTokenFile, drafted.Auth.CallbackTokenFile,
		drafted.Auth.ReadTokenFile} {
		if err := f.ensureToken(path); err != nil {
			return nil, err
		}
	}

	if node.Coordination == "raft" && !f.hasRun() {
		if err := markBootstrap(node.DataDir); err != nil {
			return nil, err
		}
	}
	return node, f.issueCertificates()
}

// Name and content of the file in the Primary's DataDir that lets it start a new cluster.
const (
	bootstrapMarkFile = "bootstrap"
	bootstrapMarkText = "Lets the Primary start a new cluster before the other nodes run. It is used once and then deleted.\n"
)

// markBootstrap writes the file that allows this node to form a new cluster.
func markBootstrap(dataDir string) error {
	if err := datadir.MkdirAll(dataDir, 0o700); err != nil {
		return err
	}
	return Folder{Dir: dataDir}.write(bootstrapMarkFile, []byte(bootstrapMarkText))
}

func (f *FirstNode) writeSettings(passwords map[string]string) error {
	if err := f.backUpEdits(); err != nil {
		return err
	}
	text, err := f.sealPasswords(f.settingsText(), passwords)
	if err != nil {
		return err
	}
	if err := f.write(settings.ClusterFileName, text); err != nil {
		return err
	}
	if err := f.saveJournal(); err != nil { // before node.json, which without a journal looks like a finished installation
		return err
	}
	if f.previous == nil && exists(f.NodeFile()) {
		return nil
	}
	return f.write(joinfile.NodeFile, f.Draft.Nodes[0].Text)
}

// backUpEdits keeps copies of the files that a new draft replaces, unless they still have the
// content that an earlier run wrote.
func (f *FirstNode) backUpEdits() error {
	switch {
	case f.previous == nil:
		return nil
	case f.previous.Draft == nil:
		return f.backUp(settings.ClusterFileName, nil)
	}
	return errors.Join(f.backUp(settings.ClusterFileName, f.previous.uneditedSettings()),
		f.backUp(joinfile.NodeFile, f.previous.Draft.Nodes[0].Text))
}

// sealPasswords encrypts the passwords with the node's key, and returns text with the sealed
// values. It creates the key if there is none.
func (f *FirstNode) sealPasswords(text []byte, passwords map[string]string) ([]byte, error) {
	keyFile := f.path(settings.SecretKeyFileName)
	if !exists(keyFile) {
		key, _, err := settings.NewSecretKey(time.Now())
		if err == nil {
			err = f.write(settings.SecretKeyFileName, key)
		}
		if err != nil {
			return nil, err
		}
	}

	keys, err := settings.ReadSecretKey(keyFile)
	if err != nil {
		return nil, err
	}

	for _, s := range f.Draft.Secrets {
		if passwords[s.File] == "" {
			continue
		}
		old := f.reference(s)
		f.Sealed[s.File], err = settings.Seal(passwords[s.File], keys[0].Recipient())
		if err != nil {
			return nil, err
		}
		text = bytes.ReplaceAll(text, old, f.reference(s))
	}
	return text, nil
}

func (f *FirstNode) ensureToken(path string) error {
	if path == "" || exists(path) {
		return nil
	}
	return f.write(filepath.Base(path), scaffold.NewToken())
}

// issueCertificates creates a CA, issues each node's certificate, and writes the first node's
// files. Each run creates a new CA, because the CA's key exists only in memory until WriteExports
// encrypts it.
func (f *FirstNode) issueCertificates() (err error) {
	if !f.Draft.HasCA() {
		return nil
	}
	now := time.Now()
	f.ca, err = pki.NewAuthority(now)
	if err != nil {
		return err
	}

	ids := lists.Map(f.Draft.Nodes, func(n scaffold.DraftNode) string { return n.ID })
	f.certs = map[string]map[string][]byte{}
	for _, n := range f.Draft.Nodes {
		issued, err := f.ca.Issue(n.ID, pki.CertificateHost(n.ID, n.Host, ids), now)
		if err != nil {
			return err
		}
		f.certs[n.ID] = joinfile.FilesByName(issued.Files)
	}

	for name, text := range f.certs[ids[0]] {
		if err := f.write(name, text); err != nil {
			return err
		}
	}
	return nil
}

func (f *FirstNode) saveJournal() error {
	text, err := json.Marshal(f.journal)
	if err != nil {
		return err
	}
	return f.write(journalName, text)
}

// Finish completes the installation. Call it after the passphrases have been shown.
func (f *FirstNode) Finish() error { return os.Remove(f.path(journalName)) }
