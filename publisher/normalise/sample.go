package normalise

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/lists"
)

// Sample is an alert that a person describes with the fields of a Filter, to test the settings.
type Sample struct {
	Alert           alert.Alert
	ManagementGroup string
}

// NewSample returns an alert of the severity Error that has just been raised. Its texts are all empty.
func NewSample() *Sample {
	now := time.Now()
	// A Filter passes every alert whose Workflow is nil, if the result depends on the Workflow.
	return &Sample{Alert: alert.Alert{Severity: alert.Error, TimeAdded: now, LastModified: now, Workflow: &alert.Workflow{}}}
}

// Set sets a field, whose name may have any letter case, to a value as a person types it.
func (s *Sample) Set(field, value string) error {
	setters := s.setters()
	names := slices.Sorted(maps.Keys(setters))
	name, isKnown := lists.Find(names, func(name string) bool { return strings.EqualFold(name, field) })
	if !isKnown {
		return unknownNameError("field", field, names)
	}
	mistyped := regexp.MustCompile(`(?i)^[=‘’“”„]|[;\s](` + strings.Join(names, "|") + `)=`)
	if mistyped.MatchString(value) {
		return fmt.Errorf("%s %q is mistyped: write FIELD=VALUE with one = and no curly quotes, and a comma between fields",
			name, value)
	}
	if err := setters[name](value); err != nil {
		return fmt.Errorf("%s %q %w", name, value, err)
	}
	return nil
}

// fieldSetter parses and stores a value. Its error is written to follow the value in a sentence.
type fieldSetter func(value string) error

// setters returns a fieldSetter for each field of a Filter, except for closed and the times.
func (s *Sample) setters() map[string]fieldSetter {
	a := &s.Alert
	setters := map[string]fieldSetter{
		"host": func(value string) error {
			if strings.ContainsAny(value, "*,; ") {
				return errors.New("is not the name of one host")
			}
			if err := hostname.Check(value); err != nil && value != "" { // some alerts have no host
				return err
			}
			a.Computer = value
			return nil
		},
		"id":              parsingSetter(&a.ID, "a GUID", alert.ParseID),
		"severity":        enumSetter(&a.Severity, "severity", alert.Information, alert.Warning, alert.SeverityUnknown, alert.Error),
		"priority":        enumSetter(&a.Priority, "priority", alert.Low, alert.Normal, alert.High),
		"resolutionState": parsingSetter(&a.ResolutionState, "a number from 0 to 255", parseState),
		"repeatCount":     parsingSetter(&a.RepeatCount, "a number", parseCount),
		"isMonitorAlert":  parsingSetter(&a.IsMonitorAlert, "true or false", strconv.ParseBool),
		"inMaintenance":   parsingSetter(&a.InMaintenance, "true or false", strconv.ParseBool),
	}

	texts := map[string]*string{
		"name": &a.Name, "description": &a.Description, "category": &a.Category, "owner": &a.Owner,
		"ticketId": &a.TicketID, "resolvedBy": &a.ResolvedBy, "lastModifiedBy": &a.LastModifiedBy,
		"objectId": &a.ObjectID, "objectName": &a.ObjectName, "displayName": &a.ObjectDisplayName, "path": &a.ObjectPath,
		"netbiosComputer": &a.NetbiosComputer, "netbiosDomain": &a.NetbiosDomain, "principalName": &a.PrincipalName,
		"siteName": &a.SiteName, "monitorName": &a.MonitorName, "alertSource": &a.Source,
		"rule": &a.Workflow.Rule, "ruleName": &a.Workflow.RuleName, "managementPack": &a.Workflow.ManagementPack,
		"targetClass": &a.Workflow.TargetClass, "knowledge": &a.Workflow.Knowledge,
		"managementGroup": &s.ManagementGroup,
	}
	for i := range a.CustomFields {
		texts["customField"+strconv.Itoa(i+1)] = &a.CustomFields[i]
	}
	for name, target := range texts {
		setters[name] = func(value string) error {
			*target = value
			return nil
		}
	}
	return setters
}

// parsingSetter returns a fieldSetter that stores the result of parse. accepted describes the valid values.
func parsingSetter[T any](target *T, accepted string, parse func(string) (T, error)) fieldSetter {
	return func(value string) error {
		parsed, err := parse(value)
		if err != nil {
			return fmt.Errorf("is not %s", accepted)
		}
		*target = parsed
		return nil
	}
}

// enumSetter returns the fieldSetter of a field in enumValues. values must be in the same order.
func enumSetter[T any](target *T, field string, values ...T) fieldSetter {
	return func(value string) error {
		i := indexOfEnumValue(field, value)
		if i < 0 {
			return fmt.Errorf("does not exist (accepted: %s)", formatValues(enumValues[field]))
		}
		*target = values[i]
		return nil
	}
}

func parseState(text string) (uint8, error) {
	if number, isStandard := alert.StandardStates[strings.ToLower(text)]; isStandard {
		text = strconv.Itoa(number)
	}
	number, err := strconv.ParseUint(text, 10, 8)
	return uint8(number), err
}

func parseCount(text string) (int64, error) { return strconv.ParseInt(text, 10, 64) }
