package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher/normalise"
)

// routeCheck is the alert that "check --alert" describes, with the destinations that --expect names.
type routeCheck struct {
	sample         *normalise.Sample
	groups         []string // the SCOM groups that contain the alert's object
	hasExpectation bool     // --expect was given; if expected is empty, no destination may select the alert
	expected       []string
}

// fieldStart matches the name of a field, with the comma before it. Any other comma is part of a
// value, because the names of alerts have commas.
var fieldStart = regexp.MustCompile(`(?:^|,)\s*(\w+)\s*=`)

// parseAlertFlags parses the values of --alert, such as "host=iis08,severity=Error".
func parseAlertFlags(values []string) (*routeCheck, error) {
	route := &routeCheck{sample: normalise.NewSample()}
	given := map[string]bool{}
	for _, text := range values {
		fields := fieldStart.FindAllStringSubmatch(text, -1)
		parts := fieldStart.Split(text, -1)
		if len(fields) == 0 || parts[0] != "" {
			return nil, fmt.Errorf("--alert %q: expected FIELD=VALUE, such as host=iis08,severity=Error", clip(text, 60))
		}

		for i, field := range fields {
			name := strings.ToLower(field[1])
			value := unquoted(strings.TrimSpace(parts[i+1]))
			if name == "group" {
				route.groups = append(route.groups, value)
				continue
			}
			if given[name] {
				return nil, fmt.Errorf("--alert has %s twice: one command tests one alert", field[1])
			}
			given[name] = true
			if err := route.sample.Set(field[1], value); err != nil {
				return nil, fmt.Errorf("--alert: %w", err)
			}
		}
	}
	return route, nil
}

// unquoted removes the quotes that a Filter would have around the value.
func unquoted(value string) string {
	isQuoted := len(value) >= 2 && strings.ContainsAny(value[:1], `"'`) && value[0] == value[len(value)-1]
	if isQuoted {
		return value[1 : len(value)-1]
	}
	return value
}

// run returns the destinations that select the alert, and adds the outcome to the report.
func (c *routeCheck) run(report *settings.Report, file string) ([]string, error) {
	cfg := report.Cluster
	if err := c.checkNames(cfg); err != nil {
		return nil, err
	}

	sample := &c.sample.Alert
	for _, group := range cfg.AllGroups() {
		if containsFold(c.groups, group) {
			sample.Groups = sample.Groups.With(group)
		}
	}

	selecting := []string{}
	for _, d := range cfg.AlertPipelines() {
		selection, err := normalise.Compile(delivery.EventConfig(&settings.Node{}, cfg, c.managementGroup(cfg), d, 0))
		if err != nil {
			return nil, err
		}
		if cfg.IsActiveAlertPolling && sample.Groups.IsSelectedBy(d.Groups) && selection.Wants(sample) {
			selecting = append(selecting, d.Name)
		}
		if err := selection.LastError(); err != nil {
			message := fmt.Sprintf("an expression of destination %s fails for this alert, and so lets it pass: %v", d.Name, err)
			report.Warnings = append(report.Warnings, settings.Fault{File: file, Message: message})
		}
	}

	outcome := "the alert is selected by " + destinationList(selecting)
	if c.hasExpectation && !c.isExpected(selecting) {
		message := fmt.Sprintf("%s, but --expect names %s", outcome, destinationList(c.expected))
		report.Faults = append(report.Faults, settings.Fault{File: file, Message: message})
		return selecting, nil
	}
	report.Notes = append(report.Notes, outcome)
	return selecting, nil
}

// managementGroup returns the sample's management group, or else the one that the settings name.
func (c *routeCheck) managementGroup(cfg *settings.Cluster) string {
	return cmp.Or(c.sample.ManagementGroup, cfg.ManagementGroup)
}

// checkNames rejects a group or a destination that the settings do not name. A misspelt group would
// otherwise prove the route of an alert that is in no group.
func (c *routeCheck) checkNames(cfg *settings.Cluster) error {
	var errs []error
	for _, group := range c.groups {
		if !containsFold(cfg.AllGroups(), group) {
			errs = append(errs, fmt.Errorf("--alert: no destination has %q in its Groups", group))
		}
	}
	names := lists.Map(cfg.AllDestinations(), func(d settings.Destination) string { return d.Name })
	for _, name := range c.expected {
		if !slices.Contains(names, name) {
			errs = append(errs, fmt.Errorf("--expect: there is no destination %q; the settings have %s", name, destinationList(names)))
		}
	}
	return errors.Join(errs...)
}

// isExpected reports whether --expect names exactly these destinations, in any order.
func (c *routeCheck) isExpected(names []string) bool {
	expected := slices.Compact(slices.Sorted(slices.Values(c.expected)))
	return slices.Equal(expected, slices.Sorted(slices.Values(names)))
}

func containsFold(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

func destinationList(names []string) string {
	if len(names) == 0 {
		return "no destination"
	}
	return human.List(names, "and")
}
