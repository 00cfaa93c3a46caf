package rig

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/test/freeport"
)

// ThroughSDK makes the settings of a plant name these servers, and tells the nodes with these indexes where the SDK is.
func (p *Plant) ThroughSDK(built sdktest.Built, servers string, nodes ...int) {
	p.T.Helper()
	for _, i := range nodes {
		p.Edit(filepath.Join(p.Procs[i].Dir, "node.json"), `"DataDir"`,
			fmt.Sprintf(`"Sdk": {"Folder": %q, "Bridge": %q}, "DataDir"`, built.Folder, strings.Join(built.Bridge, " ")))
	}
	for _, pr := range p.Procs {
		path := filepath.Join(pr.Dir, "SCOMConnectorConfig.json")
		p.Put(path, OfServers.ReplaceAllLiteralString(string(p.Read(path)), `"ScomServers": [`+servers+`]`))
	}
}

// OfServers matches the key ScomServers, with its value, in the settings of a plant.
var OfServers = regexp.MustCompile(`"ScomServers": \[.*\]`)

// SCOMAccount are the keys of the account in a server's settings.
const SCOMAccount = `"Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:simulated"`

// Gateway is a gateway as a process of its own, over HTTPS with a certificate that the program has made. Its log is shown if the test fails.
func (p *Plant) Gateway(built sdktest.Built, service *sdktest.Service) *Process {
	p.T.Helper()
	address := freeport.Take(p.T)
	pr := &Process{Plant: p, ID: "gateway", Dir: p.Path("gateway"), URL: "https://" + address}
	p.Tool("cert", "ca", "--out", p.Path("gateway-ca"))
	p.Tool("cert", "issue", "--ca", p.Path("gateway-ca"), "--node", "gateway", "--host", "127.0.0.1", "--out", pr.Dir)
	p.Procs = append(p.Procs, pr)
	pr.args = []string{
		"gateway", "--listen", address, "--scom", service.Host, "--cert", filepath.Join(pr.Dir, "cluster.crt"), "--key", filepath.Join(pr.Dir, "cluster.key"),
		"--sdk", built.Folder, "--bridge", strings.Join(built.Bridge, " "),
	}
	return pr
}

// Server are the keys by which a node uses the gateway.
func (pr *Process) Server() string {
	return fmt.Sprintf(`"Url": "%s/OperationsManager", "CaFile": %q, `, pr.URL, filepath.Join(pr.Dir, "cluster-ca.crt")) + SCOMAccount
}
