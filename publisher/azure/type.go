package azure

import (
	"crypto/x509"
	"regexp"
	"strings"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
)

var (
	ruleID = publisher.Key{
		Name: "RuleId", MaxBytes: 100, Required: true, SelectsAccount: true,
		Accepted: "dcr- and 32 digits", Label: "immutable ID of the data collection rule",
	}
	stream = publisher.Key{
		Name: "Stream", MaxBytes: 200, Required: true, Accepted: "a name such as Custom-ScomAlerts", Label: "stream name",
	}
	eventStream     = publisher.Key{Name: "EventStream", MaxBytes: 200, Accepted: "a name such as Custom-ScomEvents"}
	managedIdentity = publisher.Key{Name: "ManagedIdentity", Form: publisher.FormFlag}
)

// Type declares a table in Azure Monitor Logs.
var Type = publisher.Type{
	Name:     "azure-logs",
	Product:  "Azure Monitor Logs",
	Traits:   publisher.Traits{Shape: Shape},
	URLLabel: "ingestion endpoint",
	Keys: []publisher.Key{
		ruleID, stream, eventStream,
		publisher.TenantID.Labelled("Directory (tenant) ID"),
		publisher.ClientID.Labelled("Application (client) ID"),
		publisher.ClientSecret.Labelled("client secret value"),
		publisher.ClientCertFile, managedIdentity, publisher.Authority,
	},
	UsualSecret: publisher.ClientSecret.Name,
	Open:        open,
	Check:       check,
	LoadLogonCert: func(path string) ([]*x509.Certificate, error) {
		chain, _, err := LoadCertificate(path)
		return chain, err
	},
}

func open(e publisher.Entry) publisher.Kind {
	table := e.Text(stream)
	if e.ForEvents {
		table = e.Text(eventStream)
	}
	return Config{
		RuleID:          e.Text(ruleID),
		Stream:          table,
		TenantID:        e.Text(publisher.TenantID),
		ClientID:        e.Text(publisher.ClientID),
		ClientSecret:    e.Text(publisher.ClientSecret),
		ClientCertFile:  e.Text(publisher.ClientCertFile),
		ManagedIdentity: e.Has(managedIdentity),
		Authority:       e.Text(publisher.Authority),
	}
}

var customStreamPattern = regexp.MustCompile(`^Custom-\w+$`)

func check(c *publisher.Checker) {
	if c.Has(ruleID) && !ruleIDPattern.MatchString(c.Text(ruleID)) {
		c.Fault(ruleID.Name, ruleID.Accepted, "%q is not the immutableId of a data collection rule, which is not its name", c.Text(ruleID))
	}
	for _, key := range []publisher.Key{stream, eventStream} {
		if c.Has(key) && !customStreamPattern.MatchString(c.Text(key)) {
			c.Fault(key.Name, stream.Accepted, "%q is not the name of a stream in a data collection rule", c.Text(key))
		}
	}
	if c.GetsEvents {
		c.Require(eventStream, "is missing: events have a table of their own")
	}
	for key, address := range map[string]string{"Url": c.URL, publisher.Authority.Name: c.Text(publisher.Authority)} {
		if strings.HasPrefix(address, "http://") {
			c.Fault(key, "an address that begins with https://", "begins with http://, which Azure does not accept")
		}
	}
	checkLogon(c)
}

func checkLogon(c *publisher.Checker) {
	methods := lists.Count([]publisher.Key{publisher.ClientSecret, publisher.ClientCertFile, managedIdentity}, c.Has)
	switch {
	case c.HasFault(publisher.ClientSecret.Name):
	case methods != 1:
		c.Fault("", "", "needs exactly one of ClientSecret, ClientCertFile and ManagedIdentity")
	case !c.Has(managedIdentity):
		c.Require(publisher.TenantID, "is missing: azure-logs needs it")
		c.Require(publisher.ClientID, "is missing: azure-logs needs it")
	}
}
