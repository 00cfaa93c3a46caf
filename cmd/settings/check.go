package settings

import (
	"errors"
	"fmt"
	"io"
	"time"

	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
)

// ClusterFileName is the name of the cluster's settings file. The file is next to node.json, unless
// --config names another path.
const ClusterFileName = "SCOMConnectorConfig.json"

// Placeholder is the text that init writes for values that the operator must fill in.
const Placeholder = "EDIT-ME"

// Report is the result of preflight.Check.
type Report struct {
	Subject string // which settings were checked, and whether they are in use
	// Node and Cluster are the checked settings. Each is nil if it is unusable or was not checked.
	Node    *Node
	Cluster *Cluster

	// NewReceivers are the stored secrets that Cluster would send to new hosts. Warnings has them too.
	NewReceivers NewReceivers

	Faults   Faults
	Warnings Warnings
	Notes    []string     // the checks that passed
	Expiries []CertExpiry // expiry times of the certificate files
	Lenient  bool         // report invalid values as warnings, not as faults
}

// CertExpiry is the expiry time of the certificate in a file. Key is the settings key that names
// the file.
type CertExpiry struct {
	Key         string
	Path        string
	At          time.Time
	ExpiresSoon bool          // expires soon or has expired, and has a warning or fault
	lifetime    time.Duration // 0 for a further certificate of the file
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

// Checker collects the findings about one file.
type Checker struct {
	report    *Report
	file      string
	lineOfKey func(key string) int // returns the line of a key in the file
	dataDir   string               // empty if unknown
	// checksChange is set when a change of the settings is checked. An expired certificate is then
	// only a warning, so that one destination's certificate cannot block a change such as a new
	// SCOM password.
	checksChange bool
}

// AddFault reports a fault of the key.
func (c *Checker) AddFault(key, format string, args ...any) {
	c.report.Faults = append(c.report.Faults, c.newFault(key, format, args...))
}

// Warn reports a warning about the key.
func (c *Checker) Warn(key, format string, args ...any) {
	c.report.Warnings = append(c.report.Warnings, c.newFault(key, format, args...))
}

func (c *Checker) newFault(key, format string, args ...any) Fault {
	return Fault{File: c.file, Line: c.lineOfKey(key), Key: key, Message: fmt.Sprintf(format, args...)}
}

// AddNote reports a check that has passed.
func (c *Checker) AddNote(format string, args ...any) {
	c.report.Notes = append(c.report.Notes, fmt.Sprintf(format, args...))
}

// CheckNode checks the certificates, tokens and secrets that node.json names. It returns the Checker
// for further findings about that file.
func (r *Report) CheckNode(n *Node) *Checker {
	text, _ := ReadFile(n.Path)
	c := &Checker{report: r, file: n.Path, lineOfKey: lineFinder(text, new(Node).table()), dataDir: n.DataDir}
	c.AddNote("node.json: %s is the %s of %s", n.NodeID, n.Role, human.Count(len(n.Members), "member", "members"))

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
	c.checkTokenFile("Auth.MuteTokenFile", n.Auth.MuteTokenFile)

	if p := n.Etcd.Password; !p.IsZero() {
		c.checkSecret(SecretRef{Key: "Etcd.Password", Secret: p})
	}
	if n.Coordination == "etcd" {
		c.checkCertFile("Etcd.CaFile", n.Etcd.CaFile)
		c.checkKeyPair("Etcd.CertFile", n.Etcd.CertFile, n.Etcd.KeyFile)
	}
	return c
}

// CheckCluster checks what the cluster's settings, from the named file, need on this node. It returns
// the Checker for further findings about that file.
func (r *Report) CheckCluster(n *Node, cfg *Cluster, file string) *Checker {
	c := &Checker{report: r, file: file, lineOfKey: lineFinder(cfg.Text, new(Cluster).table()), dataDir: n.DataDir}
	c.checkCluster(cfg)
	c.checkSDKInstalled(n, cfg)
	return c
}

// CheckLocalFiles checks the secrets and certificates that valid settings name on this machine. If
// any is missing, this node could lead but not deliver. The result also includes InvalidValues.
func (c *Cluster) CheckLocalFiles(name string) Faults {
	report := c.localFilesReport(name)
	addRemedies(report.Faults, c.Files())
	report.Add(c.InvalidValues(), nil)
	SortByLine(report.Faults)
	return report.Faults
}

func (c *Cluster) localFilesReport(name string) (report Report) {
	fileChecker := &Checker{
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
	if c.LosesLastPager(before) {
		warnings = append(warnings, LastPagerRemoved)
	}
	return warnings
}

// InvalidValues returns the values that can never work. A node still starts with them, because it
// may have run with them for years. New settings with such values are rejected, except for
// UnchangedInvalidValues.
func (c *Cluster) InvalidValues() Faults { return c.Warnings.invalidValues() }

// Add adds the findings of one file. Invalid values count as faults unless the report is lenient.
func (r *Report) Add(faults Faults, warnings Warnings) {
	if r.Lenient {
		r.Faults = append(r.Faults, faults...)
		r.Warnings = append(r.Warnings, warnings...)
		return
	}
	r.Faults = append(append(r.Faults, faults...), warnings.invalidValues()...)
	r.Warnings = append(r.Warnings, warnings.withoutInvalidValues()...)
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

func (c *Checker) checkCluster(cfg *Cluster) {
	c.checkClusterText(cfg)
	for _, ref := range cfg.SecretRefs() {
		c.checkSecretInUse(cfg, ref)
	}

	for _, scom := range cfg.ScomServers {
		path := fmt.Sprintf("ScomServers[%d]", scom.index)
		c.checkCertFile(path+".CaFile", scom.CaFile)
		c.checkKerberosFiles(path, scom)
	}

	for i, m := range cfg.MoogServers {
		if m.Address != "" {
			c.checkTrustedCert(fmt.Sprintf("MoogServers[%d].MoogPublicKey", i), m.MoogPublicKey, "LAM's")
		}
	}

	for _, conflict := range cfg.PasswordConflicts() {
		c.Warn("", "%s", conflict)
	}

	c.checkClientCerts(cfg)
	for i, d := range cfg.Destinations {
		path := fmt.Sprintf("Destinations[%d]", i)
		c.checkTrustedCert(path+".CaFile", d.CaFile, "receiver's")
		c.checkDestinationSecrets(&d, path)
	}
}

func (c *Checker) checkDestinationSecrets(d *DestinationEntry, path string) {
	entry, _ := d.resolved(StreamAlerts, false) // checkSecret reports an unreadable secret
	if check := typeNamed(d.Type).CheckSecrets; check != nil {
		found := publisher.Checker{Entry: entry}
		check(&found)
		for _, p := range found.Problems {
			if p.Level == publisher.LevelWarning {
				c.Warn(path+"."+p.Key, "%s", problemText(p))
			} else {
				c.AddFault(path+"."+p.Key, "%s", problemText(p))
			}
		}
	}

	endpoint := publisher.EndpointConfig{URL: d.Url, URLSecret: entry.Text(publisher.URLSecret)}
	if endpoint.URLSecret == "" {
		return
	}
	_, err := endpoint.Target()
	if problem, ok := errors.AsType[publisher.URLSecretError](err); ok {
		c.AddFault(path+".UrlSecret", "%s", string(problem))
	} else if err != nil {
		c.AddFault(path+".UrlSecret", "%v", err)
	}
}
