// Package publishertest simulates the destinations to which the connector sends. Tests, the test
// rig and the demo use it. Start with receiver.go.
//
// By default a Receiver is a Moogsoft LAM: an HTTP server that accepts
// {"auth_token":...,"events":[...]} and records the events in order. Faults makes it fail in the
// ways that real LAMs and their proxies have been seen to fail. With a dialect, the same Receiver
// simulates a webhook, APEX AIOps, PagerDuty, ServiceNow, Jira Service Management, Slack, Teams,
// Google Chat, Mattermost, ntfy, or Azure Monitor with its logon server. Alertmanager and the
// mail server have separate simulators. Moogsoft turns a LAM's events into alerts, and serves them as the Graze API
// does.
//
// The simulators are independent of the client that they test. The LAM's responses follow
// Moogsoft's documentation and clients that others have published. Where these do not give the
// exact JSON, it returns the minimum that they agree on: a status, and an object with "success" and
// "message".
//
// # Sources
//
// Names of the form OWNER/NAME are repositories on GitHub.
//
// Moogsoft's LAM and Graze API:
//   - https://docs.moogsoft.com/display/070100/REST+LAM+Reference
//   - https://docs.moogsoft.com/v9/en/rest-lam-examples.html
//   - https://docs.moogsoft.com/en/getalertids.html
//   - https://docs.moogsoft.com/Enterprise.8.0.0/getalertdetails.html
//
// APEX AIOps:
//   - https://api.docs.moogsoft.com/reference/events-api-object
//   - https://docs.moogsoft.com/moogsoft-cloud/en/deduplicate-events-to-reduce-noise.html
//   - https://docs.moogsoft.com/moogsoft-cloud/en/how-auto-close-policies-work.html
//
// PagerDuty:
//   - events-API-v2 and REST-API in PagerDuty/developer-docs at 9422439
//   - PagerDuty/api-schema at 91a06fb
//
// ServiceNow and OAuth2:
//   - send-events-via-web-service, r_InstalledWithEventManagement, inbound-REST-API-rate-limiting and
//     client-credentials in ServiceNow/ServiceNowDocs, release Australia
//
// Alertmanager:
//   - alerts_api.md and the code of API v2 in prometheus/alertmanager 0.34.0
//   - a running 0.25.0
//
// Slack:
//   - https://docs.slack.dev/messaging/formatting-message-text
//   - https://docs.slack.dev/apis/web-api/rate-limits
//   - Block Kit's types in slackapi/node-slack-sdk at 4322e14
//
// Teams:
//   - https://learn.microsoft.com/connectors/teams
//   - https://learn.microsoft.com/power-automate/limits-and-config
//   - https://learn.microsoft.com/adaptive-cards/authoring-cards/text-features
//   - the schema 1.4.0 in microsoft/AdaptiveCards
//
// Jira Service Management:
//   - the start of https://developer.atlassian.com/cloud/jira/service-desk-ops/jira-service-desk-ops.1.postman.json
//   - https://docs.opsgenie.com/docs/alert-api
//   - https://docs.opsgenie.com/docs/api-rate-limiting
//   - for one alias in several teams, issue 3639 of prometheus/alertmanager
//   - for errors and a disabled integration, the clients of Alertmanager and ccfos/nightingale
//
// ntfy:
//   - publish.md and the server's code in binwiederhier/ntfy at 81a486ad
//
// Google Chat:
//   - https://developers.google.com/chat/api/reference/rest/v1/spaces.messages/create
//   - https://developers.google.com/workspace/chat/format-messages
//   - https://developers.google.com/workspace/chat/limits
//
// Mattermost:
//   - webhook.go, incoming_webhook.go, slack.go and mention_parser_standard.go in
//     mattermost/mattermost, at several commits
//
// The mail server:
//   - mail-flow/message-rate-limits.md in MicrosoftDocs/OfficeDocs-Exchange
//   - the sending limits in the service description of Exchange Online
//   - RFC 5321, and Exchange's replies as users have quoted them
//
// Azure Monitor Logs:
//   - logs-ingestion-api-overview.md in MicrosoftDocs/azure-monitor-docs
//   - Monitor's ingestion API 2023-01-01 in Azure/azure-rest-api-specs
//   - v2-oauth2-client-creds-grant-flow.md and reference-error-codes.md in MicrosoftDocs/entra-docs
//
// # Assumptions without a source
//
// Jira Service Management:
//   - A close or an acknowledgement ignores the fields of a create.
//   - A field that is too long gets 422, and is not cut.
//   - Requests take effect after a second, in order. CreateLag lets a close overtake its create.
//   - An alias may contain a slash, written as %2F.
//   - The limit is 120 requests a minute, and 429 has no Retry-After.
//
// Google Chat:
//   - A text may have 4,096 characters, as a user reported in 2020. The reference names only 32,000
//     bytes for a message.
//   - The 60 writes a minute allow no burst, and 429 has no Retry-After.
//   - Mentions and links also work inside code.
//
// The mail server:
//   - It has the rate limit of Exchange Online, and the delays of Exchange Server.
//   - The rate limit applies at the end of a mail.
//
// Mattermost:
//   - A post has 16,383 characters, and there is no rate limit.
//   - Only common Markdown is recognised.
package publishertest
