package page

import (
	"strings"

	v1 "scomconnector/api/v1"
)

// featuresText describes a console in one line: its SCOM version, the role of the connector's
// account, and the features that the console lacks.
func featuresText(f *v1.ConsoleFeatures) string {
	parts := []string{"SCOM " + f.Version}
	if f.Group != "" {
		parts = append(parts, "management group "+f.Group)
	}
	if f.Role != "" {
		parts = append(parts, "role "+f.Role)
	}
	parts = append(parts, "times "+f.Times)

	var missing []string
	for _, feature := range []struct{ name, value string }{
		{"CSRF token", f.CSRF}, {"alertColumns", f.AlertColumns}, {"ManagementGroup", f.ManagementGroup},
		{"alertDetails", f.AlertDetails}, {"resetMonitorByAlertId", f.ResetMonitor}, {"UTC columns", f.UTCColumns},
	} {
		if feature.value == "no" {
			missing = append(missing, feature.name)
		}
	}
	if len(missing) > 0 {
		parts = append(parts, "without "+strings.Join(missing, ", "))
	}

	if f.DateForm != "iso" {
		parts = append(parts, "dates in the form "+f.DateForm)
	}
	return strings.Join(parts, "; ")
}
