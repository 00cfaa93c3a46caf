package teams

import (
	"regexp"

	"scomconnector/publisher"
	"scomconnector/publisher/chat"
)

// Type declares a workflow.
var Type = newType()

func newType() publisher.Type {
	// The bot that posts the cards is limited to 25 in five minutes. The workflow itself would accept
	// more cards, and lose them.
	t := chat.Service{Name: "teams", Product: "Teams", AddressLabel: "workflow URL", MaxRequestsPerMinute: 5, Kind: Workflow}.Type()
	t.CheckSecrets = warnOfConnector
	return t
}

var connectorAddress = regexp.MustCompile(`(?i)^([^/]+\.webhook|outlook)\.office(365)?\.com/`)

// warnOfConnector reports no fault, because a connector's address can work.
func warnOfConnector(c *publisher.Checker) {
	if connectorAddress.MatchString(chat.Address(c.Entry)) {
		c.Warn("Url", "is an Office 365 connector, which Microsoft is retiring: use the URL of a workflow from the Workflows app")
	}
}
