package scaffold

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/importer"
)

// usualPort is that of the page and of close requests, which Moogsoft knows. The nodes talk to each other on the next one.
const usualPort = 8085

// maxPort leaves room for three nodes on one machine, with two ports each.
const maxPort = 65535 - 5

// keepOldPort takes over the port of Moogsoft's connector: the open alerts in Moogsoft name it as the address for their close.
func (p *plan) keepOldPort() {
	c, _ := settings.ParseCluster("", p.Config, settings.Options{})
	if c.SCOMConnectorRestUrl == "" {
		return
	}
	note := func(open bool, format string, args ...any) {
		p.Findings = append(p.Findings, importer.Finding{Key: "SCOMConnectorRestUrl", Text: fmt.Sprintf(format, args...), Open: open})
	}
	old, secure := portOf(c.SCOMConnectorRestUrl)
	switch {
	case old == 0:
		note(false, "it names no usable port, so the nodes listen on %d", cmp.Or(p.Port, usualPort))
	case p.Port != 0 && p.Port != old:
		note(false, "closes of the alerts that are open now go to port %d, but the nodes listen on %d", old, p.Port)
	default:
		p.Port = old
		note(false, "the nodes listen on its port, %d", old)
	}
	if secure {
		note(true, "closes of the alerts that are open now come by HTTPS: set Tls in each node.json")
	}
}

// portOf is 0 if the address has no port that a node can use.
func portOf(address string) (port int, secure bool) {
	u, err := url.Parse(address)
	if err != nil || !webAddress(address) {
		return 0, false
	}
	secure = u.Scheme == "https"
	port, err = strconv.Atoi(cmp.Or(u.Port(), map[bool]string{false: "80", true: "443"}[secure]))
	if err != nil || port > maxPort {
		return 0, secure
	}
	return port, secure
}
