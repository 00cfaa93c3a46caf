package settings

import (
	"fmt"
	"net/url"
)

// ExposureWarnings warns of the data that others on the network can read because node.json lacks
// Tls or a read token.
func (n *Node) ExposureWarnings() Warnings {
	if isLoopback(n.ListenAddress) {
		return nil
	}
	var all Warnings
	if n.Tls.CertFile == "" {
		all = append(all, Fault{
			Key: "Tls",
			Message: fmt.Sprintf("is not set, so tokens and pages on %s cross the network unencrypted: "+
				"see docs/https.md, or use init --https", n.ListenAddress),
		})
	}
	if n.Auth.ReadTokenFile == "" && !n.Tls.RequireClientCert {
		all = append(all, Fault{
			Key: "Auth.ReadTokenFile",
			Message: fmt.Sprintf("is not set, so anybody who reaches %s can read alerts and settings: "+
				"see docs/https.md, or use init --read-token", n.ListenAddress),
		})
	}
	return all
}

func (c *checker) warnOfExposure(n *Node) {
	for _, w := range n.ExposureWarnings() {
		c.warn(w.Key, "%s", w.Message)
	}
	if n.Auth.CallbackTokenFile == "" && !n.Tls.RequireClientCert && !isLoopback(n.ListenAddress) {
		c.warn("Auth.CallbackTokenFile", "is not set, so anybody who reaches %s can close alerts in SCOM: "+
			"name a file with a token, and give that token to all who send close requests", n.ListenAddress)
	}
}

// IsUnencrypted reports whether a request to the URL may cross a network unencrypted.
func IsUnencrypted(link string) bool {
	u, err := url.Parse(link)
	return err == nil && u.Scheme == "http" && !isLoopback(u.Hostname())
}
