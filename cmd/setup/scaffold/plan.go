package scaffold

import (
	"cmp"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/importer"
	"scomconnector/poller/kit/resolve"
)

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
	// NodeCertEnds and AuthorityEnds are the expiry times of the nodes' certificates and of their
	// CA. They are zero without TLS.
	NodeCertEnds, AuthorityEnds time.Time
}

// machine is a node of the new cluster.
type machine struct {
	ID, Host                 string
	Role                     cluster.Role
	Listen, ClusterAddr, Url string
}

// SecretFile is a file with a password, which the settings refer to as "file:" and its name.
type SecretFile struct {
	File string `json:"File"`
	What string `json:"What"` // describes the password to the operator
}

// newPlan validates o, and derives the cluster's settings and nodes from it.
func newPlan(o Options) (*plan, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	p := &plan{Options: o}
	p.Now = cmp.Or(p.Now, time.Now())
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
	scheme := "https"
	if o.NoHTTPS {
		scheme = "http"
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
		address := net.JoinHostPort(m.Host, strconv.Itoa(port))

		m.Listen = fmt.Sprintf("0.0.0.0:%d", port)
		if resolve.IsLoopback(m.Host) {
			m.Listen = address
		}
		m.ClusterAddr = net.JoinHostPort(m.Host, strconv.Itoa(port+1))
		m.Url = scheme + "://" + address
		all = append(all, m)
	}
	return all
}

// Tls reports whether the nodes get certificates. Nodes on one machine do not need them, but with
// certificates a trial installation works like a real cluster, and a node can be moved to another
// machine.
func (p *plan) Tls() bool { return len(p.Machines) > 1 || !p.NoHTTPS }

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
