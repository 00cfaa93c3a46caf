package settings

import (
	"fmt"
	"regexp"
	"strings"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
	"scomconnector/publisher/azure"
)

// TypeAzure is the destination type for a table in Azure Monitor Logs.
const TypeAzure = "azure-logs"

func azureType() destinationType {
	return destinationType{
		name:           TypeAzure,
		product:        "Azure Monitor Logs",
		paging:         NeverPages,
		shape:          azure.Shape,
		certIsForLogon: true,
		usualSecret:    "ClientSecret",
		keys:           (*DestinationEntry).azureKeys,
		check:          (*DestinationEntry).checkAzure,
		kind:           (*DestinationEntry).azureKind,
		labels: map[string]string{
			"Url": "ingestion endpoint", "RuleId": "immutable ID of the data collection rule", "Stream": "stream name",
			"TenantId": "Directory (tenant) ID", "ClientId": "Application (client) ID", "ClientSecret": "client secret value",
		},
	}
}

func (e *DestinationEntry) azureKeys() []key {
	return e.addressKeys(
		textKey("RuleId", &e.RuleId, 100),
		textKey("Stream", &e.Stream, 200),
		textKey("EventStream", &e.EventStream, 200),
		textKey("TenantId", &e.TenantId, 256),
		e.clientIDKey(), e.clientSecretKey(),
		e.clientCertKey(),
		boolKey("ManagedIdentity", &e.ManagedIdentity),
		linkKey("Authority", &e.Authority),
	)
}

var (
	ruleIDPattern     = regexp.MustCompile(`^dcr-[0-9a-fA-F]{32}$`)
	streamNamePattern = regexp.MustCompile(`^Custom-\w+$`)
)

// checkAzure checks the data collection rule and its streams, and that exactly one of the three
// logon methods is configured.
func (e *DestinationEntry) checkAzure(r *reader, path string) {
	e.requireKey(r, path, "RuleId", "dcr- and 32 digits", e.RuleId != "")
	e.requireKey(r, path, "Stream", "a name such as Custom-ScomAlerts", e.Stream != "")
	if e.RuleId != "" && !ruleIDPattern.MatchString(e.RuleId) {
		r.addFault(path+".RuleId", "dcr- and 32 digits",
			"%q is not the immutableId of a data collection rule, which is not its name", ClipRedacted(e.RuleId))
	}
	for key, name := range map[string]string{"Stream": e.Stream, "EventStream": e.EventStream} {
		if name != "" && !streamNamePattern.MatchString(name) {
			r.addFault(path+"."+key, "a name such as Custom-ScomAlerts",
				"%q is not the name of a stream in a data collection rule", ClipRedacted(name))
		}
	}

	for key, link := range map[string]string{"Url": e.Url, "Authority": e.Authority} {
		if strings.HasPrefix(link, "http://") {
			r.addFault(path+"."+key, "an address that begins with https://", "begins with http://, which Azure does not accept")
		}
	}

	configured := []bool{!e.ClientSecret.IsZero(), e.ClientCertFile != "", e.ManagedIdentity}
	logonMethods := lists.Count(configured, func(isSet bool) bool { return isSet })
	switch {
	case r.hasFault(path + ".ClientSecret"):
	case logonMethods != 1:
		r.addFault(path, "", "needs exactly one of ClientSecret, ClientCertFile and ManagedIdentity")
	case !e.ManagedIdentity:
		e.requireKey(r, path, "TenantId", "the tenant's id or one of its domains", e.TenantId != "")
		e.requireKey(r, path, "ClientId", "the application's id", e.ClientId != "")
	}
}

func (e *DestinationEntry) azureKind(stream string) (publisher.Kind, error) {
	table := e.Stream
	if stream == StreamEvents {
		table = e.EventStream
	}
	secret, err := e.ClientSecret.Resolve()
	if err != nil {
		return nil, fmt.Errorf("its ClientSecret: %w", err)
	}
	return azure.New(azure.Config{
		RuleID: e.RuleId, Stream: table, TenantID: e.TenantId, ClientID: e.ClientId, ClientSecret: secret,
		ClientCertFile: e.ClientCertFile, ManagedIdentity: e.ManagedIdentity, Authority: e.Authority,
	}), nil
}
