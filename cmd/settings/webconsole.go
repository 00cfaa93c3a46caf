package settings

import "strings"

// gatewayPort is the default port of an SDK gateway. To the nodes a gateway looks like a web
// console, but it has no pages.
const gatewayPort = ":8087/"

// WebConsoleLink returns the address at which people open SCOM's web console, or "" if none is
// known. It does not follow the console in use, so that an alert's links stay the same.
func (c *Cluster) WebConsoleLink() string {
	if c.WebConsoleUrl != "" {
		return strings.TrimRight(c.WebConsoleUrl, "/")
	}
	for _, s := range c.ScomServers { // by priority
		isGateway := strings.Contains(s.Url+"/", gatewayPort) // Url has no trailing slash
		if s.Api == apiREST && !isGateway {
			return s.Url
		}
	}
	return ""
}
