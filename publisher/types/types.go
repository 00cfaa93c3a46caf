// Package types lists the types of destination.
package types

import (
	"scomconnector/publisher"
	"scomconnector/publisher/alertmanager"
	"scomconnector/publisher/apex"
	"scomconnector/publisher/azure"
	"scomconnector/publisher/email"
	"scomconnector/publisher/googlechat"
	"scomconnector/publisher/jira"
	"scomconnector/publisher/mattermost"
	"scomconnector/publisher/moogsoft"
	"scomconnector/publisher/ntfy"
	"scomconnector/publisher/pagerduty"
	"scomconnector/publisher/servicenow"
	"scomconnector/publisher/slack"
	"scomconnector/publisher/teams"
	"scomconnector/publisher/webhook"
)

// All has the types in the order in which messages list them. The first is the default.
var All = []*publisher.Type{
	&moogsoft.Type,
	&webhook.Type,
	&apex.Type,
	&azure.Type,
	&pagerduty.Type,
	&servicenow.Type,
	&slack.Type,
	&teams.Type,
	&alertmanager.Type,
	&jira.Type,
	&ntfy.Type,
	&googlechat.Type,
	&mattermost.Type,
	&email.Type,
}
