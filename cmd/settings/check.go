package settings

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"scomconnector/api/client"
	"scomconnector/cluster"
	"scomconnector/cluster/etcdnode"
	"scomconnector/deploy/service"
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
	// Node and Cluster are the checked settings. Each is nil if it is unusable or was not checked.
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
		fmt.Fprintf(w, "hint: correct the %s above, then check again\n",
			human.Plural(len(r.Faults), "error", human.Number(len(r.Faults))+" errors"))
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
	c.report.Faults = append(c.report.Faults, c.newFault(key, format, args...))
}

func (c *checker) warn(key, format string, args ...any) {
	c.report.Warnings = append(c.report.Warnings, c.newFault(key, format, args...))
}

func (c *checker) newFault(key, format string, args ...any) Fault {
	return Fault{File: c.file, Line: c.lineOfKey(key), Key: key, Message: fmt.Sprintf(format, args...)}
}

func (c *checker) addNote(format string, args ...any) {
	c.report.Notes = append(c.report.Notes, fmt.Sprintf(format, args...))
}

// Check reads the settings and checks the secrets, certificates, tokens, ports and folders that
// they name on this machine. It starts nothing, logs on only to this node and to etcd, and leaves
// nothing behind. If clusterPath is empty, it checks an edit that a reload would apply, else the
// settings in use, else the node's own file.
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
	// A leak is a fault, not a warning, so that the doctor command never logs on to a server with
	// one of the node's own secrets.
	faults = append(faults, node.CheckLeaksNodeSecrets(cfg, tested.name, active.History)...)
	r.add(faults, cfg.Warnings)
	if inUseErr == nil {
		r.downgradeToWarnings(cfg.UnchangedInvalidValues(active.History))
	}

	if len(faults) == 0 {
		r.Cluster = cfg
		c := &checker{
			report:    r,
			file:      tested.name,
			lineOfKey: lineFinder(cfg.Text, new(Cluster).table()),
			dataDir:   node.DataDir,
		}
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
// any is missing, this node could lead but not deliver. The result also includes InvalidValues.
func (c *Cluster) CheckLocalFiles(name string) Faults {
	report := c.localFilesReport(name)
	addRemedies(report.Faults, c.files())
	report.add(c.InvalidValues(), nil)
	sortByLine(report.Faults)
	return report.Faults
}

func (c *Cluster) localFilesReport(name string) (report Report) {
	fileChecker := &checker{
		report:       &report,
		file:         name,
		lineOfKey:    lineFinder(c.Text, new(Cluster).table()),
		checksChange: true,
	}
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
func lineFinder(text []byte, table []key) func(key string) int {
	r := newReader("", text, "")
	if !r.read(table, nil) {
		return func(string) int { return 0 }
	}
	return func(key string) int { return r.line(r.offset(key)) }
}

func (c *checker) checkCluster(cfg *Cluster) {
	c.addNote("%s: %s, %s", ClusterFileName,
		human.Count(len(cfg.ScomServers), "SCOM server", "SCOM servers"), human.Count(len(cfg.AllDestinations()),
			"destination", "destinations"))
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
