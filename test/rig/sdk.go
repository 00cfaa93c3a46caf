package rig

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/test/freeport"
)

// UseSDK sets the ScomServers of all nodes to servers, a list of JSON entries. It also configures
// the simulated SDK on the nodes with the given indexes.
func (p *Testbed) UseSDK(built sdktest.Installation, servers string, nodes ...int) {
	p.T.Helper()
	for _, i := range nodes {
		p.EditFile(filepath.Join(p.Procs[i].Dir, "node.json"), `"DataDir"`,
			fmt.Sprintf(`"Sdk": {"Folder": %q, "Bridge": %q}, "DataDir"`, built.Folder, strings.Join(built.BridgeCommand, " ")))
	}
	for _, pr := range p.Procs {
		path := filepath.Join(pr.Dir, "SCOMConnectorConfig.json")
		p.WriteFile(path,
			SCOMServersPattern.ReplaceAllLiteralString(string(p.ReadFile(path)), `"ScomServers": [`+servers+`]`))
	}
}

// SCOMServersPattern matches the key ScomServers and its value in the settings of a Testbed.
var SCOMServersPattern = regexp.MustCompile(`"ScomServers": \[.*\]`)

// SCOMAccountSettings are the JSON members for the simulated account in an entry of ScomServers.
const SCOMAccountSettings = `"Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:simulated"`

// NewGateway prepares a gateway process, but does not start it. It serves HTTPS with a certificate
// that the program has issued. Its log is shown if the test fails.
func (p *Testbed) NewGateway(built sdktest.Installation, service *sdktest.Service) *Process {
	p.T.Helper()
	address := freeport.Reserve(p.T)
	pr := &Process{Testbed: p, ID: "gateway", Dir: p.Path("gateway"), URL: "https://" + address}
	p.RunCommand("cert", "ca", "--out", p.Path("gateway-ca"))
	p.RunCommand("cert", "issue", "--ca", p.Path("gateway-ca"), "--node", "gateway", "--host", "127.0.0.1",
		"--out", pr.Dir)
	p.Procs = append(p.Procs, pr)
	pr.args = []string{
		"gateway", "--listen", address, "--scom", service.Host, "--cert", filepath.Join(pr.Dir, "cluster.crt"), "--key",
		filepath.Join(pr.Dir, "cluster.key"),
		"--sdk", built.Folder, "--bridge", strings.Join(built.BridgeCommand, " "),
	}
	return pr
}

// ServerSettings returns the JSON members of a ScomServers entry that makes a node use this
// gateway.
func (pr *Process) ServerSettings() string {
	return fmt.Sprintf(`"Url": "%s/OperationsManager", "CaFile": %q, `,
		pr.URL, filepath.Join(pr.Dir, "cluster-ca.crt")) + SCOMAccountSettings
}
