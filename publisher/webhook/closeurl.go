package webhook

import (
	"maps"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
)

const (
	// closeURLNone is the value of CloseUrl for a receiver that can create alerts but not close
	// them.
	closeURLNone     = "none"
	maxCloseURLBytes = 2048
)

var closeURL = publisher.Key{
	Name:     "CloseUrl",
	Form:     publisher.FormParsed,
	Parse:    parseCloseURL,
	Accepted: "none, or an address in which {FIELD} stands for a field of Mapping",
	Pattern:  `|[Nn][Oo][Nn][Ee]|[hH][tT][tT][pP][sS]?://[^?#@/{}][^#]*`,
}

func parseCloseURL(text string) (value, problem string) {
	switch {
	case text == "":
		return "", ""
	case strings.EqualFold(text, closeURLNone):
		return closeURLNone, ""
	case len(text) > maxCloseURLBytes:
		return "", "is longer than " + human.Number(maxCloseURLBytes) + " bytes"
	}
	if _, err := publisher.ParseCloseURL(text); err != nil {
		return "", err.Error()
	}
	return text, ""
}

func isCreateOnly(e publisher.Entry) bool { return e.Text(closeURL) == closeURLNone }

// closeAddress returns the address for closes, or nil if the entry has no such address.
func closeAddress(e publisher.Entry) *publisher.CloseURL {
	if !e.Has(closeURL) || isCreateOnly(e) {
		return nil
	}
	parsed, _ := publisher.ParseCloseURL(e.Text(closeURL)) // parseCloseURL stores no invalid text
	return parsed
}

// checkCloseURL applies the rules between an address in CloseUrl and the entry's other keys.
func checkCloseURL(c *publisher.Checker) {
	address := closeAddress(c.Entry)
	if address == nil {
		return
	}
	key := closeURL.Name
	if c.Has(publisher.URLSecret) {
		c.Fault(key, "",
			"cannot be used with UrlSecret, since it would lack the secret part of the address: give the key in Headers or BodySecrets")
	}
	if c.URL != "" && !address.HasSameServer(c.URL) {
		c.Fault(key, "", "must have the scheme, host and port of Url, since it gets the same credentials")
	}
	if bodyFormat(c.Entry) != publisher.BodyObject && !c.HasFault(body.Name) {
		c.Fault(key, "", `needs one event in each request: set "Body": "object"`)
	}
	if !c.GetsAlerts && !c.HasFault("Streams") {
		c.Fault(key, "", "needs alerts in Streams, since SCOM's events have no closes")
	}

	if c.HasFault("Mapping") {
		return
	}
	if len(c.Mapping) == 0 {
		c.Fault(key, "", "needs a Mapping in this entry, which lists the fields of the body")
		return
	}
	for _, field := range address.Fields() {
		if _, isMapped := c.Mapping[field]; !isMapped {
			mapped := strings.Join(slices.Sorted(maps.Keys(c.Mapping)), ", ")
			c.Fault(key, human.Clip(mapped, 60), "has the field {%s}, which is not in this entry's Mapping", field)
			return
		}
	}
}
