package demo

import (
	"crypto/tls"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"scomconnector/publisher/publishertest"
)

// The tenant and the application that may send rows to the simulated Azure workspace.
const (
	azureTenant = "demo.contoso.com"
	azureApp    = "6f1d2c30-0000-4000-8000-000000000001"
)

// startAzureWorkspace is the destination for Azure Monitor Logs.
func (s *environment) startAzureWorkspace(dir string, ip netip.Addr) (entry string, err error) {
	cert, err := publishertest.SelfSigned(publishertest.LeafOptions{
		Hosts:    []string{ip.String()},
		NotAfter: time.Now().AddDate(1, 0, 0),
	})
	if err != nil {
		return "", err
	}
	ca := filepath.Join(dir, "workspace.pem")
	if err := os.WriteFile(ca, cert.CertPEM, 0o600); err != nil {
		return "", err
	}

	workspace, err := publishertest.ListenAzure(netip.AddrPortFrom(ip, 0).String(), publishertest.AzureOptions{
		TLS:      &tls.Config{Certificates: []tls.Certificate{cert.TLS}, MinVersion: tls.VersionTLS12},
		TenantID: azureTenant,
		ClientID: azureApp,
		Secret:   "simulated",
	})
	if err != nil {
		return "", err
	}

	s.otherReceivers = append(s.otherReceivers, receiver{name: "Azure", simulator: workspace.Receiver})
	url := strings.TrimSuffix(workspace.URL(), "/")
	return fmt.Sprintf(`{"Name": "workspace", "Type": "azure-logs", "Url": %q, "RuleId": "dcr-%s", "Stream": "Custom-ScomAlerts",
    "TenantId": %q, "ClientId": %q, "ClientSecret": "plain:simulated", "Authority": %[1]q, "CaFile": %[5]q}`,
		url, strings.Repeat("0", 32), azureTenant, azureApp, ca), nil
}
