// Package normalise selects SCOM alerts with a destination's Filter, and converts them to events with
// its Mapping. The package delivery runs it for each pipeline, the package settings uses it to check
// the settings, and the package of each destination type supplies a Shape, which is its event
// format. Start with normalise.go.
//
// The package uses no clock and does no I/O. Compile parses and type-checks SeverityMap, Filter and
// Mapping once, so that a mistake is found when the settings are read, and not by the first alert.
//
// # What an event is
//
// In the default shape, which is Moogsoft's, an event is one JSON object with the fields signature,
// external_id, source, source_id, manager, agent, agent_location, class, type, severity,
// description, agent_time and custom_info. The signature consists of the management group and the
// alert's id. It contains nothing that changes, because a close must find its alert. The agent is
// "SCOM", because the moobot (a script in Moogsoft) that closes alerts in SCOM filters on it. That
// moobot sends its requests to custom_info.MoogConnector.ConnectorAddress. Events are encoded by
// appending to a buffer, because encoding/json would be several times too slow.
//
// An event has at most 64,000 bytes, because Moogsoft drops larger ones. If it would be larger, its
// longest texts are cut to one common length, and custom_info.scom.truncated lists them.
//
// # The host
//
// An alert has no field that always names its host. PrincipalName and NetbiosComputer are empty for
// databases, cluster groups and everything else without an agent. The object's own name is no
// substitute: it would put the alerts of every server under one host called "Microsoft Windows
// Server 2019 Standard" or "master". So host.go tries several rules in turn, and ignores names that
// every installation has. custom_info.scom.hostRule reports which rule applied: principalname,
// netbioscomputername, path, objectname, url, displayname or unknown.
//
// A path or a name may end with an instance of SQL Server. The caller looks such a name up in SCOM's
// list of computers (host_listed.go), and sets Alert.Computer. If Alert.Computer is empty,
// host_instanceguess.go guesses from the spelling.
//
// # Filter and Mapping
//
// Both are expressions of github.com/expr-lang/expr over the alert's fields:
//
//	id, name, description, category, owner, ticketId, resolvedBy, lastModifiedBy     text
//	objectId, objectName, displayName, path, netbiosComputer, netbiosDomain          text
//	principalName, siteName, monitorName, alertSource, customField1 ... customField10  text
//	host                 text: the host of the alert
//	severity             text: "Information", "Warning", "Error", "Unknown"
//	priority             text: "Low", "Normal", "High"
//	resolutionState      0 new ... 255 closed
//	closed, isMonitorAlert, inMaintenance   true or false
//	repeatCount          number
//	lastModified, timeAdded                 time, UTC
//	managementGroup      text
//	rule, ruleName, managementPack, targetClass, knowledge   text, looked up by the caller (workflow.go)
//
// Filter selects the alerts to send, as in
//
//	not inMaintenance and (severity == "Error" or name contains "Backup")
//
// The caller applies it only to alerts that the destination does not have yet, because otherwise a
// close could be lost. A Filter compares host names and internal names without regard to case
// (filter_ignorecase.go), and display names without regard to surplus white space
// (filter_ignorespaces.go). A host name without a dot matches in any domain (filter_shorthost.go).
// GlobalFilter is a second such expression, which an alert must pass too (selector.go).
//
// Mapping replaces fields of the event: signature, external_id, source, source_id, manager, agent,
// agent_location, class, type, description (text), severity (0-5), agent_time (seconds), and any
// custom_info.NAME (text, number, true or false, time). An expression can read the alert's fields,
// and the unmapped event as event.source, event.severity and so on. A nil result leaves the default.
// The severity of a closed alert is not mapped, because the close might then not clear the alert.
// SeverityMap's Closed sets that severity. event.title and event.link are the title and the link
// that pagers and chats display (titlelink.go). They can be read, but not set.
//
//	"Mapping": { "source": "lower(host)", "custom_info.team": "customField1 != '' ? customField1 : 'ops'" }
//
// now() is rejected, because every node must build the same event from the same alert, at any time.
// An expression that fails at run time never loses an alert. If a filter fails, the alert passes it.
// If a mapping fails, the default remains, and custom_info.scom.mappingError reports the error. Both
// kinds of failure are counted. An evaluation also fails when it exceeds its budget of memory
// (budget.go).
package normalise
