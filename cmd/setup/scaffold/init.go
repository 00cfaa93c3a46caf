package scaffold

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/importer"
)

// Options are init's flags.
type Options struct {
	Primary   string            // host name or IP address
	Secondary string            // host name or IP address; optional
	Witness   string            // host name or IP address; optional
	Etcd      []string          // endpoints of an etcd that replaces the witness; optional
	Scom      []string          // hosts of the SCOM servers
	Lam       []string          // URLs of Moogsoft's LAMs
	ScomUser  string            // DOMAIN\user; optional
	Api       string            // "rest" or "sdk"; if empty, "rest" or the choice of the imported file
	Auth      string            // "network", "windows" or "kerberos", for web consoles; if empty, see NeedsWindows
	Import    string            // path of the SCOMConnectorConfig.json of Moogsoft's connector; optional
	PollTime  string            // path of that connector's SCOMLastPollTime.json; if empty, searched next to Import
	LogConfig string            // path of its SCOMConnector.exe.config; if empty, searched next to Import and above
	Answers   map[string]string // values, by key, that the import cannot determine
	Out       string            // parent of the nodes' folders
	Name      string            // distinguishes connectors on one machine; if empty, the default folder and service
	Port      int               // HTTP port; the cluster uses the next. If 0, the imported port or the default
	HTTPS     bool              // the pages and the API use the cluster's certificates
	ReadToken bool              // reading the pages and metrics requires a token
	// Destination is the type of destination that the user chose instead of a LAM, if any. It is
	// meant for a later "destination add".
	Destination string
	// TypesPassword is set if a user is about to type SCOM's password. Further prompts then cannot
	// block a script.
	TypesPassword bool
	// Replaces is set if the answers of an unfinished installation are discarded, so that the user
	// is asked for the nodes again.
	Replaces bool
	// NeedsWindows reports whether the web console at url requires Windows authentication. If it is
	// nil, no console is probed.
	NeedsWindows func(url string) bool
	// GOOS is the operating system that the files and commands are written for. The default is the
	// running one.
	GOOS string
	// Packaged is set if a Linux package installed the program and its service.
	Packaged bool
	// Random is the source of the tokens. The default is crypto/rand.
	Random io.Reader
	// Now is the time at which the certificates are issued. The default is the current time.
	Now time.Time
}

// HasLAM reports whether alerts go to Moogsoft.
func (o *Options) HasLAM() bool { return len(o.Lam) > 0 || o.Import != "" }

// ErrUsage marks errors in the flags.
var ErrUsage = errors.New("wrong use of init")

// ErrExists means that a folder exists already.
var ErrExists = errors.New("already exists")

// usageError is an error in the flags or answers. It matches ErrUsage.
type usageError string

func (u usageError) Error() string      { return string(u) }
func (usageError) Is(target error) bool { return target == ErrUsage }

// The names of files in a node's folder.
const (
	nodeFile      = "node.json"
	readTokenFile = "read-token"
	passwordFile  = "scom-password"
	dataDir       = "data"
	authorityDir  = "ca" // next to the nodes' folders, and in none of them
)

// OperatorTokenFile is the default name of the file with the operator token. The Primary and the
// Secondary share a token, and a witness has its own.
const OperatorTokenFile = "operator-token"

// Name and content of the file in the Primary's DataDir that lets it start a new cluster.
const (
	BootstrapMarkFile = "bootstrap"
	BootstrapMarkText = "Lets the Primary start a new cluster before the other nodes run. It is used once and then deleted.\n"
)

// machine is a node of the new cluster.
type machine struct {
	ID, Host                 string
	Role                     cluster.Role
	Listen, ClusterAddr, Url string
}

// Init creates the nodes' folders, and prints the remaining steps to out. If in is not nil, Init
// prompts there for missing options.
func Init(o Options, in io.Reader, out io.Writer) error {
	if in != nil {
		if err := o.validateGiven(); err != nil {
			return err
		}
		if err := promptForInit(&o, in, out); err != nil {
			return err
		}
	}

	p, err := newPlan(o)
	if err != nil {
		return err
	}
	folders, err := p.buildFolders()
	if err != nil {
		return err
	}
	if err := writeFolders(o.Out, folders); err != nil {
		return err
	}
	return p.printNextSteps(out)
}

// newPlan validates o, and derives the cluster's settings and nodes from it.
func newPlan(o Options) (*plan, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	p := &plan{Options: o}
	if p.Now.IsZero() {
		p.Now = time.Now()
	}
	if err := p.buildConfig(); err != nil {
		return nil, err
	}
	p.Machines = p.machines() // after the import, which may set the port
	return p, nil
}

// machines returns the nodes with their addresses. Nodes that share a host, as in a trial
// installation, get different ports.
func (o *Options) machines() []machine {
	var all []machine
	nodesOnHost := map[string]int{}
	scheme := "http"
	if o.HTTPS {
		scheme = "https"
	}

	for _, m := range []machine{
		{ID: "primary", Role: cluster.Primary, Host: o.Primary},
		{ID: "secondary", Role: cluster.Secondary, Host: o.Secondary},
		{ID: "witness", Role: cluster.Witness, Host: o.Witness},
	} {
		if m.Host == "" {
			continue
		}

		port := cmp.Or(o.Port, defaultPort) + 2*nodesOnHost[strings.ToLower(m.Host)]
		nodesOnHost[strings.ToLower(m.Host)]++
		host := m.Host
		if strings.Contains(host, ":") {
			host = "[" + host + "]"
		}

		m.Listen = fmt.Sprintf("0.0.0.0:%d", port)
		if m.isLoopback() {
			m.Listen = fmt.Sprintf("%s:%d", host, port)
		}
		m.ClusterAddr = fmt.Sprintf("%s:%d", host, port+1)
		m.Url = fmt.Sprintf("%s://%s:%d", scheme, host, port)
		all = append(all, m)
	}
	return all
}

func (m *machine) isLoopback() bool {
	return strings.EqualFold(m.Host, "localhost") || m.Host == "::1" || strings.HasPrefix(m.Host, "127.")
}

// plan holds everything that is needed to write the files. The templates use its exported fields
// and methods.
type plan struct {
	Options
	Machines []machine
	Config   []byte               // SCOMConnectorConfig.json
	Findings []importer.Finding   // notes and open points from the import
	Secrets  []SecretFile         // files that the operator has to write
	Faults   settings.Faults      // faults in Config; tolerated only after an import
	Past     importer.LegacyState // state of the imported connector, such as its last poll time
	Mixed    []string             // names of the consoles found to require Windows authentication (Mixed mode)
	// CallbackToken is set if close requests must carry the token in the file callback-token.
	CallbackToken bool
	// NodeCertEnds and AuthorityEnds are the expiry times of the nodes' certificates and of their
	// CA. They are zero without TLS.
	NodeCertEnds, AuthorityEnds time.Time
}

// SecretFile is a file with a password, which the settings refer to as "file:" and its name.
type SecretFile struct {
	File string `json:"File"`
	What string `json:"What"` // describes the password to the operator
}

// Tls reports whether the nodes get certificates. Nodes on one machine do not need them, but with
// certificates a trial installation works like a real cluster, and a node can be moved to another
// machine.
func (p *plan) Tls() bool { return len(p.Machines) > 1 || p.HTTPS }

// buildConfig sets p.Config to the text of SCOMConnectorConfig.json, from the flags or from an
// imported file.
func (p *plan) buildConfig() error {
	var err error
	if p.Import == "" {
		p.Secrets = []SecretFile{{passwordFile, "the password of the account that reads SCOM"}}
		p.Config, err = render(clusterTemplate, p)
	} else {
		err = p.importConfig()
	}
	if err != nil {
		return err
	}

	p.chooseAuth()
	p.Config = settings.WithLineEndsOf(cmp.Or(p.GOOS, runtime.GOOS), p.Config)
	c, faults := settings.ParseCluster(settings.ClusterFileName, p.Config, settings.Options{})
	p.Faults = slices.Concat(faults, c.InvalidValues())
	if p.Import == "" && len(p.Faults) > 0 {
		return fmt.Errorf("these hosts and addresses do not make valid settings: %w", p.Faults)
	}
	return nil
}

// maxImportBytes limits the size of the file to import, which is usually about 3 KiB.
const maxImportBytes = 1 << 20

// importConfig converts the settings of Moogsoft's connector. A password that only that connector
// can decrypt becomes a reference to a file, which is added to p.Secrets.
func (p *plan) importConfig() error {
	text, err := settings.ReadBounded(p.Import, maxImportBytes)
	if err != nil {
		return fmt.Errorf("read the file to import: %w", err)
	}
	p.Past, err = importer.ReadLegacyState(p.Import, p.PollTime, p.LogConfig, p.Now)
	if err != nil {
		return err
	}

	// A first pass finds the encrypted passwords.
	answers := map[string]string{}
	p.Past.Api = p.Api
	_, firstFindings, err := importer.Import(p.Import, text, p.Answers, importer.LegacyState{Api: p.Api})
	if err != nil {
		return err
	}
	for _, finding := range firstFindings {
		if finding.Secret {
			name := importer.SecretFileName(finding.Key)
			answers[finding.Key] = "file:" + name
			p.Secrets = append(p.Secrets, SecretFile{
				File: name,
				What: "the password that the imported file has encrypted in " + finding.Key,
			})
		}
	}
	// The old connectors of a site often share a name, but ours must differ, because the name is
	// part of the signatures of a connector's alarms.
	if p.Name != "" {
		answers["ConnectorName"] = p.Name
	}
	maps.Copy(answers, p.Answers)

	config, findings, err := importer.Import(p.Import, text, answers, p.Past)
	if err != nil {
		return err
	}
	p.Findings = findings
	p.Config = config
	p.keepOldPort()

	if len(p.Scom)+len(p.Lam) == 0 {
		return nil
	}
	return p.addServers(config)
}

// addServers sets p.Config to the imported config, with the servers of --scom and --lam that it
// lacks.
func (p *plan) addServers(config []byte) error {
	imported, _ := settings.ParseCluster("", config, settings.Options{})
	known := map[string]bool{}
	for _, s := range imported.ScomServers {
		known[strings.ToLower(s.ScomAddressHost)] = true
	}
	for _, m := range imported.MoogServers {
		known[m.MoogUrl] = true
	}

	var scom, lam []string
	for _, s := range p.Scom {
		if !known[strings.ToLower(s)] {
			user := p.ScomAccount()
			scom = append(scom, fmt.Sprintf(`{"ScomAddressHost": %s, "Api": %s, "Domain": %s, "UserId": %s, "Password": "file:%s"}`, quote(s), quote(cmp.Or(p.Api, "rest")), quote(user.Domain), quote(user.Name), passwordFile))
		}
	}
	for _, l := range p.Lam {
		if !known[l] {
			lam = append(lam, fmt.Sprintf(`{"MoogUrl": %s}`, quote(l)))
		}
	}

	if len(scom) > 0 {
		p.Secrets = append(p.Secrets, SecretFile{
			File: passwordFile,
			What: "the password of the account that reads the added SCOM servers",
		})
	}
	var err error
	p.Config, err = importer.AddServers(config, scom, lam)
	return err
}

type account struct{ Domain, Name string }

// ScomAccount splits ScomUser, which has the form DOMAIN\user. Without an account, it returns a
// placeholder as the name.
func (p *plan) ScomAccount() account {
	if p.ScomUser == "" {
		return account{Domain: "", Name: settings.Placeholder}
	}
	if i := strings.IndexAny(p.ScomUser, `\/`); i >= 0 {
		return account{Domain: p.ScomUser[:i], Name: p.ScomUser[i+1:]}
	}
	return account{Domain: "", Name: p.ScomUser}
}

// LostDomain reports whether the account has no domain. The likely cause is a shell, since most
// shells remove a backslash that is not in quotes.
func (p *plan) LostDomain() bool {
	return p.ScomUser != "" && p.ScomAccount().Domain == "" && !strings.Contains(p.ScomUser, "@")
}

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
	operatorToken, err := NewToken(p.Random)
	if err != nil {
		return nil, err
	}
	readToken, err := NewToken(p.Random)
	if err != nil {
		return nil, err
	}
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
			if nodeToken, err = NewToken(p.Random); err != nil {
				return nil, err
			}
		}

		files := []outputFile{{nodeFile, text, 0o644}, {OperatorTokenFile, nodeToken, 0o600}}
		if p.ReadToken {
			files = append(files, outputFile{name: readTokenFile, text: readToken, mode: 0o600})
		}
		if m.Role != cluster.Witness {
			files = append(files, outputFile{name: settings.ClusterFileName, text: p.Config, mode: 0o644})
		}
		if m.Role == cluster.Primary && len(p.Etcd) == 0 {
			files = append(files, outputFile{
				name: filepath.Join(dataDir, BootstrapMarkFile),
				text: []byte(BootstrapMarkText),
				mode: 0o600,
			})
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

// NewToken returns the content of a new token file. If random is nil, it uses crypto/rand.
func NewToken(random io.Reader) ([]byte, error) {
	if random == nil {
		random = rand.Reader
	}
	raw := make([]byte, tokenBytes)
	if _, err := io.ReadFull(random, raw); err != nil {
		return nil, fmt.Errorf("make a token: %w", err)
	}
	return []byte(base64.RawURLEncoding.EncodeToString(raw) + "\n"), nil
}
