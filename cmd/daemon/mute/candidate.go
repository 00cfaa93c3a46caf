package mute

import (
	"strings"

	"golang.org/x/text/unicode/norm"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

// candidate is an alert that is being compared with rules. It caches the alert's name and object,
// because there may be hundreds of rules, such as one for each port of a switch. Both have
// composed accents.
type candidate struct {
	alert        *alert.Alert
	cachedName   string
	cachedObject string
}

// name returns the alert's name as the pages show it, with spaces in place of line breaks and tabs.
func (c *candidate) name() string {
	if c.cachedName == "" {
		c.cachedName = norm.NFC.String(v1.OneLine(strings.TrimSpace(c.alert.Name)))
	}
	return c.cachedName
}

func (c *candidate) object() string {
	if c.cachedObject == "" {
		c.cachedObject = norm.NFC.String(normalise.SelectableObject(c.alert))
	}
	return c.cachedObject
}
