package compat

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/tailscale/hujson"

	"scomconnector/cmd/settings"
	"scomconnector/poller/scom"
	"scomconnector/publisher/normalise"
)

// RejectedInNodeFile describes each part of a node.json that the release cannot use, with its
// remedy. It quotes none of the file's values.
func (r Release) RejectedInNodeFile(text []byte) []string { return r.rejectedInText(r.Node, text) }

// RejectedTokens names the token files with two lines, if the release would read both lines as one
// token and reject every request.
func (r Release) RejectedTokens(auth settings.Auth) (rejected []string) {
	for _, path := range []string{auth.OperatorTokenFile, auth.CallbackTokenFile, auth.ReadTokenFile} {
		// A file that cannot be read is skipped, because the node's status already warns of it.
		if tokens, _ := settings.ReadTokens(path); len(tokens) > 1 && r.rank <= rankOf(release03) {
			rejected = append(rejected, "Auth names a file with an old token, so remove the second line of "+path)
		}
	}
	return rejected
}

// RejectedInSettings is like RejectedInNodeFile, for the cluster's settings. It may quote values
// that are not secrets, such as an expression.
func (r Release) RejectedInSettings(text []byte) []string {
	if len(text) == 0 {
		return nil
	}

	rejected := append(r.rejectedInText(r.Settings, text), r.rejectedFields(text)...)
	if r.Name == release06 { // earlier releases reject the key for every type
		rejected = append(rejected, r.rejectedReminders(text)...)
	}
	if r.rank <= rankOf(release04) {
		rejected = append(rejected, rejectedEmptyLists(text)...)
	}
	if r.rank <= rankOf(release03) {
		rejected = append(rejected, rejectedCombinations(parseSettings(text))...)
	}
	if r.Name != release01 {
		return rejected
	}

	if parseSettings(text).IsActiveEventPolling {
		rejected = append(rejected, "IsActiveEventPolling must be false")
	}
	// Release 0.1.0 would reject such a comparison, or evaluate it as false for every alert.
	for _, x := range expressionsIn(settings.Masked(text)) {
		if x.isShared && x.rewritten != "" {
			rejected = append(rejected, fmt.Sprintf("%s is compared literally, so write it as: %s", x.key, x.rewritten))
		}
	}
	return rejected
}

// originalEventFields are the event.* fields that expressions may use in every release. The tables
// of the releases up to 0.6.0 do not list them.
var originalEventFields = []string{
	"event.signature", "event.external_id", "event.source", "event.source_id", "event.manager", "event.agent",
	"event.agent_location", "event.class", "event.type", "event.severity", "event.description", "event.agent_time",
}

// rejectedFields reports the alert fields and event.* fields that expressions use, but that the
// release lacks.
func (r Release) rejectedFields(text []byte) (rejected []string) {
	known := strings.Split(r.Settings["(fields in expressions)"], ", ")
	known = append(known, originalEventFields...)
	for _, x := range expressionsIn(text) {
		for _, field := range normalise.FieldNames() {
			if x.usesAny(field) && !slices.Contains(known, field) {
				rejected = append(rejected, fmt.Sprintf("%s uses the unknown field %s, so remove that", x.key, field))
			}
		}
	}
	return rejected
}

// AcceptsReminders reports whether the release accepts RemindMinutes for a type of destination.
func (r Release) AcceptsReminders(destinationType string) bool {
	if r.Name == release06 {
		return slices.Contains([]string{settings.TypePagerDuty, settings.TypeServiceNow, settings.TypeApex}, destinationType)
	}
	return r.rank > rankOf(release06)
}

// rejectedReminders names each RemindMinutes that the release rejects for its type, even with the
// value 0.
func (r Release) rejectedReminders(text []byte) (rejected []string) {
	root, fault := settings.ParseJSON("", text)
	if fault != nil { // rejectedInText reports it
		return nil
	}
	for i, d := range parseSettings(text).Destinations {
		hasKey := root.Find(fmt.Sprintf("/Destinations/%d/%s", i, settings.RemindKey)) != nil
		if hasKey && !r.AcceptsReminders(d.Type) {
			rejected = append(rejected,
				fmt.Sprintf("Destinations[%d].%s is unknown for the type %s, so remove it", i, settings.RemindKey, d.Type))
		}
	}
	return rejected
}

// rejectedEmptyLists applies the rules of releases up to 0.4.0, which need a destination, and an
// entry in MoogServers if that list is present.
func rejectedEmptyLists(text []byte) (rejected []string) {
	c := parseSettings(text)
	if !c.HasDestination() {
		rejected = append(rejected, "there is no destination, so add one with scomconnector destination add")
	}
	root, _ := settings.ParseJSON("", text) // rejectedInText reports a fault
	if list := root.Find("/MoogServers"); list != nil && list.Value.Kind() == '[' && !c.HasLAM() {
		rejected = append(rejected, "MoogServers is empty, so remove it")
	}
	return rejected
}

// rejectedCombinations reports the keys that releases up to 0.3.0 accept separately, but reject
// together.
func rejectedCombinations(c *settings.Cluster) (rejected []string) {
	for _, s := range c.ScomServers {
		if s.LoginForm != "" && s.Auth == scom.AuthWindows {
			rejected = append(rejected, fmt.Sprintf("LoginForm of the SCOM server %s needs Auth network, so remove it", s.Name))
		}
	}
	for i, d := range c.Destinations {
		if c.IsActiveEventPolling && len(d.Groups) > 0 && slices.Contains(d.Streams, settings.StreamEvents) {
			rejected = append(rejected,
				fmt.Sprintf("Destinations[%d].Streams names events despite Groups, so remove events from it", i))
		}
	}
	return rejected
}

// rejectedInText reports the keys of a text that are not among known, and the values and encodings
// that the release cannot read.
func (r Release) rejectedInText(known map[string]string, text []byte) (rejected []string) {
	root, fault := settings.ParseJSON("", text)
	if fault != nil {
		return []string{fault.WithoutLocation()}
	}
	if _, err := hujson.Parse(slices.Concat(bytes.TrimPrefix(text, []byte("\ufeff")), []byte("\n"))); err != nil &&
		r.Name == release01 {
		rejected = append(rejected, "the text must be UTF-8, without no-break spaces between values")
	}

	var walk func(at, key string, v *hujson.Value)
	walk = func(path, key string, v *hujson.Value) {
		switch v := v.Value.(type) {
		case *hujson.Array:
			for i := range v.Elements {
				walk(fmt.Sprintf("%s[%d]", path, i), key+"[]", &v.Elements[i])
			}
		case *hujson.Object:
			if !hasKeysBelow(known, key) {
				return // the member names are chosen by the user
			}
			for i := range v.Members {
				name := v.Members[i].Name.Value.(hujson.Literal).String()
				if _, isKnown := known[joinPath(key, name)]; !isKnown {
					rejected = append(rejected, joinPath(path, settings.ClipRedacted(name))+" is unknown, so "+
						remedyForUnknownKey(joinPath(key, name), v.Members[i].Value))
					continue
				}
				walk(joinPath(path, name), joinPath(key, name), &v.Members[i].Value)
			}
		case hujson.Literal:
			if r.Name == release01 && needsTrimming(key, v.String()) {
				rejected = append(rejected, path+" begins or ends with a space or an invisible character, so remove that")
			}
			if key == "Destinations[].Type" && v.Kind() == '"' && !isListed(known[key], v.String()) {
				rejected = append(rejected,
					fmt.Sprintf("%s %s is unknown, so remove that destination", path, settings.ClipRedacted(v.String())))
			}
		}
	}
	walk("", "", &root)
	return rejected
}

// closeRulesFirst is part of each remedy that removes a mute's AtEnd "monitors".
const closeRulesFirst = "first close in SCOM the open alerts of rules that were held back, or the earlier release pages for them"

// moveGlobalFilter is the remedy for a GlobalFilter, because merely removing the key would page for
// the alerts that it excludes. Without the parentheses, an "or" would bypass the expression, and so
// would a destination without a Filter.
const moveGlobalFilter = "remove it, and in the same edit write (FILTER) and (EXPR) in each Filter, where EXPR is its expression; " +
	"if there is no shared Filter, set that to EXPR. Otherwise the open alerts that it excludes are sent"

func remedyForUnknownKey(key string, value hujson.Value) string {
	if key == "MuteWindows[].Object" {
		return "remove that window: without the key, it would mute other objects too"
	}
	literal, _ := value.Value.(hujson.Literal)
	if key == normalise.GlobalFilterKey && literal.Kind() == '"' && strings.TrimSpace(literal.String()) != "" {
		return moveGlobalFilter
	}
	if key == "Destinations[].CloseUrl" && literal.Kind() == '"' && strings.TrimSpace(literal.String()) != "" {
		return "remove that destination: without the key, each close would go to Url, and could create an alert"
	}
	if key == "MuteWindows[].AtEnd" && isListed(string(settings.AtEndMonitors), literal.String()) {
		return "remove it; " + closeRulesFirst
	}
	return "remove it"
}

// isListed reports whether word is among a key's accepted words, such as "lam, webhook".
func isListed(accepted, word string) bool {
	return slices.Contains(strings.Split(accepted, ", "), strings.ToLower(strings.TrimSpace(word)))
}

func hasKeysBelow(known map[string]string, key string) bool {
	for k := range known {
		if strings.HasPrefix(k, joinPath(key, "")) {
			return true
		}
	}
	return false
}

func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// needsTrimming reports whether the value works only because later releases drop the characters around it.
func needsTrimming(key, value string) bool {
	if strings.HasPrefix(value, "plain:") ||
		slices.Contains([]string{"Filter", "ConnectorName", "ConnectorDescription", "ManagementGroup"}, key) {
		return false
	}
	return strings.TrimFunc(value, func(r rune) bool {
		return unicode.IsSpace(r) || r == 0 || unicode.Is(unicode.Cf, r)
	}) != value
}

// parseSettings parses the settings and ignores their faults. It accepts the keys of every
// platform, because the nodes may run on another platform than this program.
func parseSettings(text []byte) *settings.Cluster {
	c, _ := settings.ParseCluster(settings.InUseName, settings.WithDummySecrets(text), anyPlatform)
	return c
}

var anyPlatform = settings.Options{GOOS: "windows"} // Windows accepts everything that the other platforms do

// expression is a Filter, or an entry of a Mapping.
type expression struct {
	key          string
	isFilter     bool
	isShared     bool // part of the top-level Filter or Mapping, which every release has
	fields       []string
	rewritten    string // the form that a release with literal comparisons needs; see normalise.AnalyseExpression
	hasShortHost bool   // see normalise.HasShortHost
}

func expressionsIn(text []byte) (all []expression) {
	add := func(x expression, text string) {
		x.fields, x.rewritten = normalise.AnalyseExpression(text)
		x.hasShortHost = x.isFilter && normalise.HasShortHost(text)
		all = append(all, x)
	}

	c := parseSettings(text)
	add(expression{key: "Filter", isFilter: true, isShared: true}, c.Filter)
	add(expression{key: normalise.GlobalFilterKey, isFilter: true}, c.GlobalFilter)
	add(expression{key: "EventFilter", isFilter: true}, c.EventFilter)
	for _, field := range slices.Sorted(maps.Keys(c.Mapping)) {
		add(expression{key: "Mapping." + field, isShared: true}, c.Mapping[field])
	}
	for _, field := range slices.Sorted(maps.Keys(c.EventMapping)) {
		add(expression{key: "EventMapping." + field}, c.EventMapping[field])
	}

	for i, d := range c.Destinations {
		add(expression{key: fmt.Sprintf("Destinations[%d].Filter", i), isFilter: true}, d.Filter)
		add(expression{key: fmt.Sprintf("Destinations[%d].EventFilter", i), isFilter: true}, d.EventFilter)
		for _, field := range slices.Sorted(maps.Keys(d.Mapping)) {
			add(expression{key: fmt.Sprintf("Destinations[%d].Mapping.%s", i, field)}, d.Mapping[field])
		}
		for _, field := range slices.Sorted(maps.Keys(d.EventMapping)) {
			add(expression{key: fmt.Sprintf("Destinations[%d].EventMapping.%s", i, field)}, d.EventMapping[field])
		}
	}
	return all
}

func (x expression) usesAny(fields ...string) bool {
	return slices.ContainsFunc(x.fields, func(f string) bool { return slices.Contains(fields, f) })
}

// changedMeanings warns of the expressions and settings that behave differently in the releases of
// rank oldest and newest.
func changedMeanings(text []byte, oldest, newest int) (warnings []string) {
	spansChangeAfter := func(release string) bool { return oldest <= rankOf(release) && rankOf(release) < newest }
	for _, x := range expressionsIn(text) {
		if spansChangeAfter(release01) && x.isShared && x.usesAny("host", "event.source") {
			warnings = append(warnings,
				fmt.Sprintf("%s uses the host, which %s finds by other rules for some alerts", x.key, release01))
		}
		if spansChangeAfter(release01) && x.isShared && x.rewritten != "" {
			warnings = append(warnings, fmt.Sprintf("%s is compared literally by %s, and later releases read it as: %s",
				x.key, release01, x.rewritten))
		}
		if spansChangeAfter(release02) && x.isFilter &&
			x.usesAny("host", "principalName", "netbiosComputer", "netbiosDomain", "computer") {
			warnings = append(warnings,
				fmt.Sprintf("%s compares names of hosts, in which case matters only up to %s", x.key, release02))
		}
		if spansChangeAfter(release04) && x.isFilter && x.usesAny("managementPack", "ruleName") {
			warnings = append(warnings,
				fmt.Sprintf("%s compares names of packs or rules, in which case matters only up to %s", x.key, release04))
		}
		if spansChangeAfter(release05) && x.hasShortHost {
			warnings = append(warnings,
				fmt.Sprintf("%s has a host name without a dot, which matches in any domain only after %s", x.key, release05))
		}
	}
	if spansChangeAfter(release06) {
		warnings = append(warnings, severityRiseWarnings(parseSettings(text))...)
	}
	return warnings
}

// severityRiseWarnings names the destinations that are sent a rise in severity only by releases
// after 0.6.0.
func severityRiseWarnings(c *settings.Cluster) (warnings []string) {
	alwaysGotRises := []string{settings.TypePagerDuty, settings.TypeServiceNow, settings.TypeSlack, settings.TypeTeams}
	for _, d := range c.AlertPipelines() {
		changes := c.SendPolicy(d).Changes
		if changes != "all" && !slices.Contains(alwaysGotRises, d.Type) {
			warning := fmt.Sprintf("destination %s has Changes %s, which includes a rise in severity only after %s",
				d.Name, changes, release06)
			warnings = append(warnings, warning)
		}
	}
	return warnings
}
