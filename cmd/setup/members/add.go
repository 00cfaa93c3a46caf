package members

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/deploy/service"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/resolve"
)

// Options say which node to add.
type Options struct {
	Host      string
	Role      cluster.Role
	Witness   string // the host of a witness that is added with the Secondary; may be empty
	LocalHost string // a new name for a single node; may be empty
	Out       string // the folder for the join files; empty: a new one
	Name      string // the connector's name; empty for the default
	Commands  CommandStyle

	// ReadSettings returns the settings in use. OpenCA opens the cluster's CA, and is nil if none
	// was given. Both may be slow or prompt the user, so they are called only after the other
	// options have been validated.
	ReadSettings func() ([]byte, error)
	OpenCA       func() (*pki.Authority, error)
	// RunningURLs holds each member's Url, by NodeID, as the running node read it at its start. It
	// is nil if the node does not respond.
	RunningURLs map[string]string
}

// ErrNoCA means that the cluster has a CA, but Options.OpenCA is nil.
var ErrNoCA = errors.New("the new node needs a certificate from this cluster's CA")

// Add writes the join files, passes the result to show, and changes this node's node.json. After an
// error nothing has changed, unless the error says so.
func Add(n *settings.Node, o Options, show func(Result) error) error {
	members, added, err := planMembers(n, o)
	if err != nil {
		return err
	}

	a := addition{Options: o, node: n, members: members, added: added, now: time.Now()}
	a.chooseOutFolder()
	for _, step := range []func() error{a.editLocalFile, a.openCA, a.makeLocalKeys, a.collectJoinFiles} {
		if err := step(); err != nil {
			return err
		}
	}
	if err := a.write(show); err != nil {
		return err
	}
	return a.renewForNewHost()
}

// renewForNewHost puts a single node's new host name into its certificate, because HTTPS clients
// verify it.
func (a *addition) renewForNewHost() error {
	n := a.node
	if !a.addressChanged() || !n.ServesClusterCert() {
		return nil
	}
	if _, err := a.ca.Renew(n.ClusterTls.CertFile, n.ClusterTls.CaFile, n.NodeID, a.certHost(a.self()),
		a.now); err != nil {
		return fmt.Errorf(
			"node.json was changed, but the certificate has the old host name, so run cert renew before these steps: %w", err)
	}
	return nil
}

// addition is one run of Add. It prepares everything in memory, and then writes it.
type addition struct {
	Options
	node      *settings.Node   // this node's settings before the change
	members   []cluster.Member // the new Members
	added     []cluster.Member // the members on the hosts in Options
	now       time.Time
	ca        *pki.Authority
	nodeText  []byte     // this node's new node.json
	localKeys []pki.File // new files in this node's folder
	files     []encryptedFile
	missing   []string // the items that the new node's join file could not include
	hasLAM    bool     // a destination is a Moogsoft LAM

	interruptedOut string // the absolute Out of a single node's unfinished Add, or empty
}

func (a *addition) self() cluster.Member {
	m, _ := cluster.FindMember(a.members, a.node.NodeID)
	return m
}

func (a *addition) addressChanged() bool { return a.self().ClusterAddress != a.node.ClusterAddress }

// editLocalFile prepares this node's new node.json in nodeText.
func (a *addition) editLocalFile() error {
	n := a.node
	file, err := readNodeFile(n)
	if err != nil {
		return err
	}

	file.setMembers(a.members)
	if self := a.self(); a.addressChanged() {
		file.setText("ClusterAddress", self.ClusterAddress)
		file.replaceIfSet("/AdvertiseUrl", quote(self.Url))
		if resolve.IsLoopback(hostOf(n.ListenAddress)) {
			file.setText("ListenAddress", listenAddress(n, self))
		}
	}
	if n.ClusterTls.CertFile == "" {
		file.useClusterTls()
	}
	a.nodeText = file.text()
	return file.check(n)
}

// openCA opens the given CA, or creates one for a single node that has none.
func (a *addition) openCA() (err error) {
	if a.OpenCA != nil {
		a.ca, err = a.OpenCA()
		return err
	}
	if a.node.ClusterTls.CaFile != "" {
		return ErrNoCA
	}

	a.ca, err = pki.NewAuthority(a.now)
	if err != nil {
		return err
	}
	file, err := joinfile.NewCAFile(a.ca, a.Name)
	if err == nil {
		a.files = append(a.files, a.newEncryptedFile(file, joinfile.CAFileName, ""))
	}
	return err
}

// makeLocalKeys creates the files that a single node has not needed so far: a certificate, and a
// secret.key to share.
func (a *addition) makeLocalKeys() (err error) {
	if a.node.ClusterTls.CertFile != "" {
		return nil
	}
	a.localKeys, err = a.issue(a.self())
	if err != nil {
		return err
	}

	info, err := os.Stat(filepath.Join(a.node.Dir, settings.SecretKeyFileName))
	leftEmpty := err == nil && info.Size() == 0 && a.interruptedOut != ""
	if !leftEmpty && !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	key, _, err := settings.NewSecretKey(a.now)
	a.localKeys = append(a.localKeys, pki.File{Name: settings.SecretKeyFileName, Text: key})
	return err
}

func (a *addition) certHost(m cluster.Member) string {
	ids := lists.Map(a.members, func(m cluster.Member) string { return m.NodeID })
	return pki.CertificateHost(m.NodeID, hostOf(m.ClusterAddress), ids)
}

func (a *addition) issue(m cluster.Member) ([]pki.File, error) {
	issued, err := a.ca.Issue(m.NodeID, a.certHost(m), a.now)
	if err != nil {
		return nil, err
	}
	return issued.Files, nil
}

// collectJoinFiles builds the join files, in the order in which they must be used.
func (a *addition) collectJoinFiles() error {
	inUse, err := a.ReadSettings()
	if err != nil {
		return err
	}
	c, _ := settings.ParseCluster("", inUse, settings.Options{}) // CollectJoinFile reports faults
	a.hasLAM = c.HasLAM()

	for _, m := range a.joinFileRecipients() {
		source, err := a.sourceOf(m)
		if err != nil {
			return err
		}
		source.Settings = inUse
		source.CheckAccess = service.AccessCheckerOf(a.node.Path)
		file, missing, err := install.CollectJoinFile(m, source)
		if err != nil {
			return err
		}
		if m == a.added[0] {
			a.missing = missing
		}
		file.Name = a.Name
		file.UpdatesMembers = true
		file.AdmittedLater = a.restartsLast()
		a.files = append(a.files, a.newEncryptedFile(file, joinfile.FileName(m.NodeID), hostOf(m.ClusterAddress)))
	}
	return nil
}

// sourceOf returns the inputs of a member's join file: this node's folder, with the member's own
// node.json and certificate.
func (a *addition) sourceOf(m cluster.Member) (joinfile.Source, error) {
	text, err := NodeFileOf(a.node, a.nodeText, m)
	if err != nil {
		return joinfile.Source{}, err
	}
	issued, err := a.issue(m)
	if err != nil {
		return joinfile.Source{}, err
	}

	overrides := joinfile.FilesByName(a.localKeys)
	maps.Copy(overrides, joinfile.FilesByName(issued))
	if trusted := a.node.ClusterTls.CaFile; trusted != "" { // copied because it holds two CAs while one replaces the other
		if err := pki.Verify(overrides[pki.NodeCertFile], trusted); err != nil {
			return joinfile.Source{}, fmt.Errorf("the nodes would refuse a certificate from --ca: %w", err)
		}
		overrides[pki.AuthorityCertFile], err = os.ReadFile(trusted)
	}
	return joinfile.Source{Dir: a.node.Dir, Node: text, Overrides: overrides}, err
}

// encryptedFile is a file to be written to Options.Out, with its passphrase.
type encryptedFile struct {
	install.ExportedFile
	content *joinfile.File
}

func (a *addition) newEncryptedFile(f *joinfile.File, name, host string) encryptedFile {
	return encryptedFile{
		ExportedFile: install.ExportedFile{
			Kind:       string(f.Kind),
			Node:       f.NodeID,
			Host:       host,
			Path:       filepath.Join(a.Out, name),
			Passphrase: joinfile.NewPassphrase(),
		},
		content: f,
	}
}
