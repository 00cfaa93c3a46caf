package normalise

import (
	"slices"
	"strings"

	"scomconnector/poller/kit/lists"
)

// Warning describes a probable mistake in settings that compile.
type Warning struct {
	Key, Text string // Key is as in a Fault
	// Invalid means that the setting can never work as intended. Settings that are already in use
	// are accepted with such a warning, but new settings should be rejected.
	Invalid bool
	// Guess means that it depends on the site's alerts whether this is a mistake.
	Guess bool
}

// Warnings returns the probable mistakes in the settings, such as comparisons that are never true,
// and keys with which a close would not find its alert.
func (n *Normaliser) Warnings() []Warning {
	var warnings []Warning
	for _, s := range n.selectors {
		warnings = append(warnings, s.warningsFor(s.key)...)
		warnings = append(warnings, n.agentOnlyFieldWarnings(s)...)
	}
	for i := range n.mapping {
		warnings = append(warnings, n.entryWarnings(&n.mapping[i])...)
	}
	return slices.Concat(warnings, n.titleInKeyWarnings(), n.keyWithoutIDWarnings())
}

// warningsFor returns the findings from compiling the expression, as warnings about the setting key.
func (x *expression) warningsFor(key string) []Warning {
	warnings := lists.Map(slices.Concat(x.tooCostly, x.neverTrue), func(err error) Warning {
		return Warning{Key: key, Text: err.Error(), Invalid: true}
	})
	for _, text := range x.warnings {
		warnings = append(warnings, Warning{Key: key, Text: text})
	}
	for _, text := range x.guesses {
		warnings = append(warnings, Warning{Key: key, Text: text, Guess: true})
	}
	return warnings
}

// entryWarnings returns the warnings about one entry of Mapping.
func (n *Normaliser) entryWarnings(entry *mappingEntry) []Warning {
	key := "Mapping." + entry.field
	warnings := entry.expr.warningsFor(key)
	if slices.Contains(n.cfg.Closes.KeyFields, entry.field) {
		warnings = append(warnings, entry.keyWarnings(key)...)
	}
	if n.cfg.Shape.IsShapeField != nil || n.cfg.ForSCOMEvents {
		return warnings
	}

	if entry.field == "signature" || entry.field == "external_id" {
		warnings = append(warnings, entry.keyWarnings(key)...)
	}
	if entry.field == "signature" && !entry.usesID() && !n.cfg.Shape.FixedKey {
		warnings = append(warnings, Warning{
			Key:  key,
			Text: "lacks id, so several open alerts can share it: the first close ends all of them at the destination",
		})
	}
	if entry.field == "agent" && n.cfg.Shape == MoogsoftShape &&
		!slices.Contains([]string{"SCOM", "event.agent"}, strings.Trim(n.cfg.Mapping[entry.field], `'" `)) {
		warnings = append(warnings, Warning{
			Key:  key,
			Text: "is how the moobot recognises SCOM's alerts: it passes on no close unless its filter has the same agent",
		})
	}
	if entry.field == "external_id" &&
		!slices.Contains([]string{"id", "event.external_id"}, strings.TrimSpace(n.cfg.Mapping[entry.field])) {
		warnings = append(warnings, Warning{
			Key: key,
			Text: "is what the destination sends back as the alert's id when a person closes it there: " +
				"with anything but id, SCOM's alert is not found and stays open",
		})
	}
	return warnings
}

// keyWithoutIDWarnings warns if none of the fields in CloseUrl uses the alert's id.
func (n *Normaliser) keyWithoutIDWarnings() []Warning {
	fields := n.cfg.Closes.KeyFields
	hasID := slices.ContainsFunc(n.mapping, func(m mappingEntry) bool {
		return slices.Contains(fields, m.field) && m.usesID()
	})
	if len(fields) == 0 || hasID {
		return nil
	}
	return []Warning{{
		Key:  "Mapping." + fields[0],
		Text: "is the key in CloseUrl, but lacks id: alerts and the connector's alarms can share it, or have none. Use event.signature",
	}}
}

// agentOnlyFieldWarnings warns of fields that only an agent's alerts have. A filter on them seems
// to work, but misses the alert about a dead server.
func (n *Normaliser) agentOnlyFieldWarnings(s *selector) (warnings []Warning) {
	for _, field := range []string{"netbiosComputer", "principalName"} {
		if !n.cfg.ForSCOMEvents && slices.Contains(s.uses, field) {
			warnings = append(warnings, Warning{
				Key:   s.key,
				Guess: true,
				Text:  field + " is empty in the alerts of dead servers and of SQL Server: use host instead",
			})
		}
	}
	return warnings
}

// fieldsKnownWithoutRow are the fields that the close of an alert has even if SCOM has deleted the
// alert. The link is made of the id, but is not one of idFields: it is empty without a web console,
// and all alarms share one.
var fieldsKnownWithoutRow = slices.Concat(idFields, commonFields, []string{linkField, pageField})

// fieldsChangedByClose are the fields that closing an alert changes.
var fieldsChangedByClose = []string{"closed", "resolutionState", "lastModified", "lastModifiedBy", "resolvedBy",
	"event.severity", "event.agent_time"}

// keyWarnings checks an entry by which the destination identifies an alert. The entry must have the
// same value in the alert's close.
func (m *mappingEntry) keyWarnings(key string) []Warning {
	var fromRow, changed []string
	for _, field := range slices.Compact(slices.Sorted(slices.Values(m.expr.uses))) {
		if slices.Contains(fieldsChangedByClose, field) {
			changed = append(changed, field)
		} else if !slices.Contains(fieldsKnownWithoutRow, field) {
			fromRow = append(fromRow, field)
		}
	}

	switch {
	case len(changed) > 0:
		return []Warning{{
			Key:     key,
			Invalid: true,
			Text: "is made of " + strings.Join(changed, ", ") + ", which closing an alert changes: " +
				"no close would find its alert at the destination",
		}}
	case len(fromRow) > 0:
		return []Warning{{
			Key: key,
			Text: "is made of " + strings.Join(fromRow, ", ") + ", which SCOM no longer shows once it has removed an alert: " +
				"if the leader has changed shortly before, a person must close such an alert at the destination; id and managementGroup are always known",
		}}
	}
	return nil
}
