package scaffold

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/importer"
)

// defaultPort serves the pages and Moogsoft's close requests. The nodes connect to each other on
// the next port.
const defaultPort = 8085

// maxPort leaves room for three nodes on one machine, with two ports each.
const maxPort = 65535 - 5

// keepOldPort adopts the port of the imported connector, unless --port names another. Moogsoft
// sends the close requests for alerts that are already open to the old port.
func (p *plan) keepOldPort() {
	c, _ := settings.ParseCluster("", p.Config, settings.Options{})
	if c.SCOMConnectorRestUrl == "" {
		return
	}

	addFinding := func(open bool, format string, args ...any) {
		p.Findings = append(p.Findings, importer.Finding{
			Key:  "SCOMConnectorRestUrl",
			Text: fmt.Sprintf(format, args...),
			Open: open,
		})
	}

	oldPort, secure := parsePort(c.SCOMConnectorRestUrl)
	switch {
	case oldPort == 0:
		addFinding(false, "it names no usable port, so the nodes listen on %d", cmp.Or(p.Port, defaultPort))
	case p.Port != 0 && p.Port != oldPort:
		addFinding(false, "closes of the alerts that are open now go to port %d, but the nodes listen on %d", oldPort, p.Port)
	default:
		p.Port = oldPort
		addFinding(false, "the nodes listen on its port, %d", oldPort)
	}
	switch {
	case secure && p.NoHTTPS:
		addFinding(true, "closes of the alerts that are open now come by HTTPS: leave out --no-https")
	case !secure && !p.NoHTTPS:
		addFinding(true, "closes of the alerts that are open now come by HTTP, but the nodes use HTTPS: "+
			"install the new moobot at the cut-over, or keep the original one and add --no-https")
	}
}

// parsePort returns the port of a URL, or 0 if a node cannot use it, and whether the scheme is
// HTTPS.
func parsePort(address string) (port int, secure bool) {
	u, err := url.Parse(address)
	if err != nil || !isHTTPURL(address) {
		return 0, false
	}
	secure = u.Scheme == "https"
	port, err = strconv.Atoi(cmp.Or(u.Port(), map[bool]string{false: "80", true: "443"}[secure]))
	if err != nil || port > maxPort {
		return 0, secure
	}
	return port, secure
}
