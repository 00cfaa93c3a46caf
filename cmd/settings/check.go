package settings

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"scomconnector/api/client"
	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/etcdnode"
	"scomconnector/cluster/raftnode/claims"
	"scomconnector/cmd/system/service"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
)

// ClusterFileName is the name of the cluster's settings file. The file is next to node.json, unless
// --config names another path.
const ClusterFileName = "SCOMConnectorConfig.json"

// Placeholder is the text that init writes for values that the operator must fill in.
const Placeholder = "EDIT-ME"

// Report is the result of Check.
type Report struct {
	Subject string // which settings were checked, and whether they are in use
	// Node and Cluster are the checked settings. Each is nil if it is unusable.
	Node    *Node
	Cluster *Cluster

	Faults   Faults
	Warnings Warnings
	Notes    []string     // the checks that passed
	Expiries []CertExpiry // expiry times of the certificate files
	lenient  bool         // report invalid values as warnings, not as faults
}

// CertExpiry is the expiry time of the certificate in a file. Key is the settings key that names
// the file.
type CertExpiry struct {
	Key         string
	Path        string
	At          time.Time
	ExpiresSoon bool // expires soon or has expired, and has a warning or fault
}

// OK reports whether the check found no faults, so that a node can start with these files or apply
// them as an edit.
func (r *Report) OK() bool { return len(r.Faults) == 0 }

// Print writes the report for a person. The most serious findings come last, next to the prompt.
func (r *Report) Print(w io.Writer) {
	fmt.Fprintln(w, "tested:", r.Subject)
	for _, n := range r.Notes {
		fmt.Fprintln(w, "ok:", n)
	}
	for _, f := range r.Warnings {
		fmt.Fprintln(w, "warning:", f)
	}
	for _, f := range r.Faults {
		fmt.Fprintln(w, "error:", f)
	}
	switch {
	case !r.OK():
		fmt.Fprintf(w, "hint: correct the %s above, then check again\n", human.Plural(len(r.Faults), "error", human.Number(len(r.Faults))+" errors"))
	case len(r.Warnings) > 0:
		fmt.Fprintf(w, "The settings are valid; see the %s above.\n", human.Count(len(r.Warnings), "warning", "warnings"))
	default:
		fmt.Fprintln(w, "The settings are valid.")
	}
}

// checker collects the findings about one file.
type checker struct {
	report    *Report
	file      string
	lineOfKey func(key string) int // returns the line of a key in the file
	dataDir   string               // empty if unknown
	// checksChange is set when a change of the settings is checked. An expired certificate is then
	// only a warning, so that one destination's certificate cannot block a change such as a new
	// SCOM password.
	checksChange bool
}

func (c *checker) addFault(key, format string, args ...any) {
	c.report.Faults = append(c.report.Faults, Fault{File: c.file, Line: c.lineOfKey(key), Key: key, Message: fmt.Sprintf(format, args...)})
}

func (c *checker) warn(key, format string, args ...any) {
	c.report.Warnings = append(c.report.Warnings, Fault{File: c.file, Line: c.lineOfKey(key), Key: key, Message: fmt.Sprintf(format, args...)})
}

func (c *checker) addNote(format string, args ...any) {
	c.report.Notes = append(c.report.Notes, fmt.Sprintf(format, args...))
}

// Check reads the settings and checks the secrets, certificates, tokens, ports and folders that
// they name on this machine. It starts nothing, logs on to no server except etcd, and leaves
// nothing behind. An empty clusterPath selects the settings in use or, before there are any, the
// file next to node.json.
func Check(nodePath, clusterPath string) Report {
	var report Report
	report.check(nodePath, clusterPath, nil, service.AccessCheckerOf(nodePath))
	return report
}

// CheckFiles is Check for a caller that tests all servers itself, including etcd. A value that can
// never work is then only a warning, because other servers may work. c is the client for querying
// the node; if it is nil, the node's local address is used.
func CheckFiles(nodePath, clusterPath string, c *client.Client) Report {
	report := Report{lenient: true}
	report.check(nodePath, clusterPath, c, service.AccessCheckerOf(nodePath))
	return report
}

func (r *Report) check(nodePath, clusterPath string, nodeClient *client.Client, account service.AccessChecker) {
	node, faults := LoadNode(nodePath)
	r.add(faults, node.Warnings)

	active := Active{}
	inUseErr := errors.New("the settings in use are not known without a valid node.json")
	if len(faults) == 0 {
		r.Node = node
		active, inUseErr = node.ReadInUseVia(nodeClient)
		text, _ := readFile(node.Path)
		c := &checker{report: r, file: node.Path, lineOfKey: lineFinder(text, new(Node).table()), dataDir: node.DataDir}
		c.checkNode(node)
		c.checkServiceAccess(account, active.Running, node.files())
		if active.Running && active.NeedsRestart(node) {
			c.warn("", "it %s", RestartAdvice)
		}
		if !r.lenient && node.Coordination == "etcd" {
			c.checkEtcdAccess(node)
		}
	}

	sortByLine(r.Faults)
	sortByLine(r.Warnings)
	nodeFaults := len(r.Faults)
	nodeWarnings := len(r.Warnings)

	if node.Role == cluster.Witness {
		r.Subject = "only " + node.Path
		r.Notes = append(r.Notes, "a witness needs no "+ClusterFileName+": it does not poll or send")
		return
	}

	tested := r.chooseSubject(node, clusterPath, &active, inUseErr)
	r.add(tested.faults, nil)
	if tested.name == "" || len(tested.faults) > 0 {
		return
	}

	cfg, faults := ParseCluster(tested.name, tested.text, Options{Dir: node.Dir})
	if inUseErr != nil { // the node would start with its own file
		active.Text, _ = readFile(active.FilePath(node))
		active.History = active.singleVersionHistory
	} else if len(faults) == 0 {
		faults = cfg.CheckKeepsDestination(tested.name, active.Text)
	}
	// This is a fault, so that doctor does not log on anywhere with such a secret.
	faults = append(faults, node.CheckLeaksNodeSecrets(cfg, tested.name, active.History)...)
	r.add(faults, cfg.Warnings)
	if inUseErr == nil {
		r.downgradeToWarnings(cfg.UnchangedInvalidValues(active.History))
	}

	if len(faults) == 0 {
		r.Cluster = cfg
		c := &checker{report: r, file: tested.name, lineOfKey: lineFinder(cfg.Text, new(Cluster).table()), dataDir: node.DataDir}
		c.checkCluster(cfg)
		c.checkSDKInstalled(node, cfg)
		files := cfg.files()
		if tested.name == active.FilePath(node) {
			files = append(files, Dependency{Path: tested.name})
		}
		c.checkServiceAccess(account, active.Running, files)
	}

	sortByLine(r.Faults[nodeFaults:])
	sortByLine(r.Warnings[nodeWarnings:])
}

// CheckLocalFiles checks the secrets and certificates that valid settings name on this machine. If
// any is missing, this node could lead but not deliver.
func (c *Cluster) CheckLocalFiles(name string) Faults {
	report := c.localFilesReport(name)
	addRemedies(report.Faults, c.files())
	report.add(c.InvalidValues(), nil)
	sortByLine(report.Faults)
	return report.Faults
}

func (c *Cluster) localFilesReport(name string) (report Report) {
	fileChecker := &checker{report: &report, file: name, lineOfKey: lineFinder(c.Text, new(Cluster).table()), checksChange: true}
	fileChecker.checkCluster(c)
	return report
}

// NewWarnings returns the warnings about secrets, certificates and paging that c has and before
// does not. Diff reports the warnings about the text itself.
func (c *Cluster) NewWarnings(before *Cluster) []string {
	warnings := c.localFilesReport("").Warnings.without(before.localFilesReport("").Warnings)
	if c.losesLastPager(before) {
		warnings = append(warnings, lastPagerRemoved)
	}
	return warnings
}

// InvalidValues returns the values that can never work. A node still starts with them, because it
// may have run with them for years. New settings with such values are rejected, except for
// UnchangedInvalidValues.
func (c *Cluster) InvalidValues() Faults { return c.Warnings.invalidValues() }

// add adds the findings of one file. Invalid values count as faults unless the report is lenient.
func (r *Report) add(faults Faults, warnings Warnings) {
	if r.lenient {
		r.Faults = append(r.Faults, faults...)
		r.Warnings = append(r.Warnings, warnings...)
		return
	}
	r.Faults = append(append(r.Faults, faults...), warnings.invalidValues()...)
	r.Warnings = append(r.Warnings, warnings.withoutInvalidValues()...)
}

// reportMissingClusterFile reports that the cluster's file is missing. That is a fault only on the
// node that forms a new cluster.
func reportMissingClusterFile(report *Report, n *Node, path string) {
	f := Fault{File: path, Message: "there is no such file: this node uses the cluster's settings"}
	if n.IsBootstrapNode() && !n.hasState() {
		f.Message = "there is no such file, and a new cluster takes its settings from the Primary's file"
		report.Faults = append(report.Faults, f)
		return
	}
	report.Warnings = append(report.Warnings, f)
}

// hasState reports whether this node belongs to a cluster already.
func (n *Node) hasState() bool {
	if n.Coordination == "etcd" {
		o, err := etcdnode.Owner(n.DataDir)
		return err == nil && o.ClusterID != ""
	}
	entries, err := os.ReadDir(filepath.Join(n.DataDir, "raft"))
	return err == nil && len(entries) > 0
}

// lineFinder returns a function that looks up a key's line in the text, for faults that are found
// after parsing.
func lineFinder(text []byte, table []keySpec) func(key string) int {
	r := newReader("", text, "")
	if !r.read(table, nil) {
		return func(string) int { return 0 }
	}
	return func(key string) int { return r.line(r.offset(key)) }
}

func (c *checker) checkNode(n *Node) {
	c.addNote("node.json: %s is the %s of %s", n.NodeID, n.Role, human.Count(len(n.Members), "member", "members"))

	c.checkHTTPS(n)
	c.checkCertFile("Tls.CaFile", n.Tls.CaFile)
	c.checkKeyPairWithin("ClusterTls.CertFile", n.ClusterTls.CertFile, n.ClusterTls.KeyFile, NodeCertWarningPeriod)
	c.checkCertFile("ClusterTls.CaFile", n.ClusterTls.CaFile)
	c.checkPeerCert(n)
	c.warnOfEarliestExpiry("Tls.CaFile", n.Tls.CaFile, NodeCertWarningPeriod)
	c.warnOfEarliestExpiry("ClusterTls.CaFile", n.ClusterTls.CaFile, NodeCertWarningPeriod)

	c.checkTokenFile("Auth.OperatorTokenFile", n.Auth.OperatorTokenFile)
	c.checkTokenFile("Auth.CallbackTokenFile", n.Auth.CallbackTokenFile)
	c.checkTokenFile("Auth.ReadTokenFile", n.Auth.ReadTokenFile)

	c.warnOfExposure(n)
	c.checkPorts(n, c.checkDataOwner(n))
	c.checkDataDir(n)

	if p := n.Etcd.Password; !p.IsZero() {
		c.checkSecret(SecretRef{Key: "Etcd.Password", Secret: p})
	}
	if n.Coordination == "etcd" {
		c.checkCertFile("Etcd.CaFile", n.Etcd.CaFile)
		c.checkKeyPair("Etcd.CertFile", n.Etcd.CertFile, n.Etcd.KeyFile)
	}
	if n.PairTakeover == "claim" && n.isPairWithoutWitness() {
		c.checkClaimDir(n)
	}

	if info, err := os.Stat(n.Log.File); err == nil && info.IsDir() {
		c.addFault("Log.File", "%s is a folder: name a file in it", n.Log.File)
	} else if n.Log.File != "" {
		c.checkFolder("Log.File", filepath.Dir(n.Log.File))
	}
}

func (c *checker) checkCluster(cfg *Cluster) {
	c.addNote("%s: %s, %s", ClusterFileName,
		human.Count(len(cfg.ScomServers), "SCOM server", "SCOM servers"), human.Count(len(cfg.AllDestinations()), "destination", "destinations"))
	if !cfg.HasDestination() && len(cfg.ScomServers) > 0 { // a file that is not JSON has neither
		c.warn("Destinations", NoDestinationWarning)
	}
	c.warnOfNoAlarms(cfg)

	for _, ref := range cfg.SecretRefs() {
		c.checkSecretInUse(cfg, ref)
	}

	for _, scom := range cfg.ScomServers {
		path := fmt.Sprintf("ScomServers[%d]", scom.index)
		if scom.UserId == Placeholder {
			c.addFault(path+".UserId", "still says %s: name the account that reads alerts", Placeholder)
		}
		c.checkCertFile(path+".CaFile", scom.CaFile)
		c.checkKerberosFiles(path, scom)
	}

	for i, m := range cfg.MoogServers {
		if m.Address != "" {
			c.checkTrustedCert(fmt.Sprintf("MoogServers[%d].MoogPublicKey", i), m.MoogPublicKey, "LAM's")
		}
	}

	for _, conflict := range cfg.PasswordConflicts() {
		c.warn("", "%s", conflict)
	}

	c.checkClientCerts(cfg)
	for i, d := range cfg.Destinations {
		path := fmt.Sprintf("Destinations[%d]", i)
		c.checkTrustedCert(path+".CaFile", d.CaFile, "receiver's")
		c.checkDestinationSecrets(&d, path)
		c.suggestReminders(cfg, &d, path)
	}
}

func (c *checker) checkDestinationSecrets(d *DestinationEntry, path string) {
	if check := typeNamed(d.Type).checkSecrets; check != nil {
		check(d, c, path)
	}
	if _, err := d.UrlSecret.Resolve(); err != nil {
		return // checkSecret reports this error
	}
	_, err := d.resolveURLSecret()
	if problem, ok := errors.AsType[publisher.URLSecretError](err); ok {
		c.addFault(path+".UrlSecret", "%s", string(problem))
	} else if err != nil {
		c.addFault(path+".UrlSecret", "%v", err)
	}
}

// checkDataOwner checks that DataDir does not belong to another node. It returns the folder's
// owner, or nil if that is unknown.
func (c *checker) checkDataOwner(n *Node) *datadir.Owner {
	owner, err := n.dataOwner()
	switch {
	case errors.Is(err, fs.ErrPermission):
		c.warn("DataDir", "this account may not read it, so it is not known which node it belongs to: run check with the account that runs the node, or with sudo")
		return nil
	case errors.Is(err, syscall.ENOTDIR):
		return nil // checkFolder reports this error
	case err != nil:
		c.addFault("DataDir", "cannot find out which node it belongs to: %v; the node would not start", err)
		return nil
	case owner.NodeID != "" && owner.NodeID != n.NodeID:
		c.addFault("DataDir", "%v; a node cannot use another node's data: name an empty folder, which the other nodes fill",
			&datadir.ForeignError{Dir: n.DataDir, Owner: owner.NodeID, NodeID: n.NodeID})
	}
	return &owner
}

// IsPortInUse reports whether listening failed because another program has the port. Windows
// returns "access denied" for a port that is held exclusively, as http.sys does for a .NET program.
func IsPortInUse(err error) bool {
	const wsaAccess, wsaAddrInUse = syscall.Errno(10013), syscall.Errno(10048)
	return errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, wsaAddrInUse) || errors.Is(err, wsaAccess)
}

// checkPorts checks whether the node can listen on its addresses. A port that is in use is not a
// fault, because this node may be running.
func (c *checker) checkPorts(n *Node, owner *datadir.Owner) {
	// ClusterAddress is the address that other nodes connect to. This node binds only its port.
	bind := ":" + portOf(n.ClusterAddress)
	if isLoopback(n.ClusterAddress) {
		bind = n.ClusterAddress
	}

	apiInUse := c.addressInUse("ListenAddress", n.ListenAddress)
	clusterInUse := c.addressInUse("ClusterAddress", bind)
	if apiInUse {
		status, responds := n.localStatus()
		other := ""
		switch {
		case responds && status.Node != n.NodeID:
			other = "the node " + status.Node
		case responds && owner != nil && status.ClusterID != "" && status.ClusterID != owner.ClusterID:
			other = "a node of another cluster, which is also called " + status.Node + ","
		case responds:
			c.addNote("%s is running at %s", n.NodeID, n.LocalURL())
			return // the cluster port is then in use by this node too
		}
		if other != "" {
			c.warn("ListenAddress", "%s is running at %s, so this node cannot start: stop the other one, or use another port", other, n.LocalURL())
			apiInUse = false
		}
	}

	const portInUseWarning = "something already listens on %s: fine if it is this node or the connector that it replaces, else use another port"
	if apiInUse {
		c.warn("ListenAddress", portInUseWarning, n.ListenAddress)
	}
	if clusterInUse {
		c.warn("ClusterAddress", portInUseWarning, bind)
	}
}

// addressInUse reports whether another listener has the address. Any other failure to listen is
// added as a fault.
func (c *checker) addressInUse(key, address string) bool {
	l, err := net.Listen("tcp", address) //nolint:noctx // returns at once
	switch {
	case err == nil:
		l.Close()
	case IsPortInUse(err):
		return true
	default:
		c.addFault(key, "cannot listen on %s: %v", address, errors.Unwrap(err))
	}
	return false
}

// shareTimeout is how long a share may take to respond.
const shareTimeout = 10 * time.Second

// checkClaimDir checks whether claims can be made in ClaimDir. Unlike other folders, ClaimDir is
// not created when the node starts.
func (c *checker) checkClaimDir(n *Node) {
	ctx, cancel := context.WithTimeout(context.Background(), shareTimeout)
	defer cancel()
	if err := claims.Check(ctx, n.ClaimDir); err != nil {
		c.addFault("ClaimDir", "%v", err)
	} else if !n.isOnOneMachine() && onLocalDisk(n.ClaimDir) {
		c.addFault("ClaimDir", "%s is on a disk of this machine, so the other node could not see a claim there, and both would become leaders: "+
			"name a folder on a share that both reach", n.ClaimDir)
	}
}

// checkFolder checks whether a folder can be written to, or created if it does not exist.
func (c *checker) checkFolder(key, path string) {
	dir := path
	for {
		info, err := os.Stat(dir)
		if err == nil && !info.IsDir() {
			c.addFault(key, "%s is a file, not a folder", dir)
			return
		}
		if err == nil {
			break
		}
		parent := filepath.Dir(dir)
		if !errors.Is(err, os.ErrNotExist) || parent == dir {
			c.addFault(key, "cannot reach %s: %v", dir, err)
			return
		}
		dir = parent
	}

	probe, err := os.MkdirTemp(dir, ".scomconnector-check-")
	if err != nil {
		c.addFault(key, "this account may not write in %s", dir)
		return
	}
	os.Remove(probe)
}
