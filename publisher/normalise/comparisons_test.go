package normalise

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

// passed are the combinations of severity and priority that the filter lets through.
func passed(t *testing.T, filter string) string {
	t.Helper()
	n := compile(t, Config{ManagementGroup: "MG", Filter: filter})
	if r := n.Warnings(); len(r) > 0 {
		t.Errorf("%s: %v", filter, r)
	}
	var all []string
	for s := alert.SeverityUnknown; s <= alert.Error; s++ {
		for p := alert.Low; p <= alert.High; p++ {
			if n.Wants(&alert.Alert{Severity: s, Priority: p}) {
				all = append(all, fmt.Sprintf("%.1s%.1s", s, p))
			}
		}
	}
	if n.ErrorCount() > 0 {
		t.Errorf("%s: %v", filter, n.LastError())
	}
	return strings.Join(all, " ")
}

// However a person spells a value, the filter means that value.
func TestSpellingsOfSeverityAndPriority(t *testing.T) {
	const (
		errors      = "EL EN EH"
		warnings    = "WL WN WH"
		informative = "IL IN IH"
		unknown     = "UL UN UH"
		all         = unknown + " " + informative + " " + warnings + " " + errors
	)
	for filter, want := range map[string]string{
		`severity == 'Error'`:                                              errors,
		`severity == 'Critical'`:                                           errors,
		`'critical ' == severity`:                                          errors,
		`severity != 'Critical'`:                                           unknown + " " + informative + " " + warnings,
		`severity in ['critical', 'Warning']`:                              warnings + " " + errors,
		`severity not in ['Critical', 'warning']`:                          unknown + " " + informative,
		`severity matches '^Crit|Warn'`:                                    warnings + " " + errors,
		`severity matches '(?i)crit'`:                                      errors,
		`severity contains 'Crit'`:                                         errors,
		`severity startsWith "Info"`:                                       informative,
		`severity endsWith "ical"`:                                         errors,
		`lower(severity) == 'critical'`:                                    errors,
		`lower(severity) in ['error', 'warning']`:                          warnings + " " + errors,
		`severity | upper() startsWith 'CRIT'`:                             errors,
		`severity >= 'Warning'`:                                            unknown + " " + warnings + " " + errors,
		`severity > 'Warning'`:                                             unknown + " " + errors,
		`'Warning' > severity`:                                             informative,
		`severity <= 'Information'`:                                        informative,
		`priority == 'Medium'`:                                             "UN IN WN EN",
		`priority == 2 and severity == 'Error'`:                            "EH",
		`priority >= 0 && !inMaintenance`:                                  all,
		`priority >= 1 and severity == 'Error'`:                            "EN EH",
		`priority > 'Normal'`:                                              "UH IH WH EH",
		`priority in [0, 'High'] && severity == 'Warning'`:                 "WL WH",
		`inMaintenance == 'false' and severity == 'Warning'`:               warnings,
		`closed != "True" and severity == 'Warning'`:                       warnings,
		`resolutionState == 'New' and severity == 'Warning'`:               warnings,
		`resolutionState in ['new', 249, '250'] and severity == 'Warning'`: warnings,
		`resolutionState < 'Closed' and severity == 'Warning'`:             warnings,
		`owner == nil and severity == 'Warning'`:                           warnings,
		`id == '{00000000-0000-0000-0000-000000000000}'`:                   all,
		`lower(severity) == lower(owner)`:                                  "",
		`severity == (closed ? 'x' : 'Error')`:                             errors,
	} {
		if got := passed(t, filter); got != want {
			t.Errorf("%s lets through\n%q, want\n%q", filter, got, want)
		}
	}
}

// What can never be true is accepted of settings in use, and doubted.
func TestComparisonsThatAreNeverTrue(t *testing.T) {
	const ofSeverity = "(accepted: Information, Warning, Unknown, Error (the same as Critical))"
	for filter, want := range map[string]string{
		`severity == 'Eror'`:                                       `severity is never "Eror" ` + ofSeverity,
		`severity != 'Eror'`:                                       `severity is never "Eror" ` + ofSeverity,
		`severity in ['Error', 'High']`:                            `severity is never "High" ` + ofSeverity,
		`lower(severity) == 'eror' or closed`:                      `severity is never "eror" ` + ofSeverity,
		`severity matches 'eror'`:                                  `severity matches "eror" is never true ` + ofSeverity,
		`priority == 'Critical'`:                                   `priority is never "Critical" (accepted: Low, Normal (the same as Medium), High)`,
		`priority < 'Low'`:                                         `priority < "Low" is never true (accepted: Low, Normal (the same as Medium), High)`,
		`resolutionState == 256`:                                   `resolutionState is never 256 (accepted: 0 New to 255 Closed; the Operations console lists`,
		`resolutionState > 255`:                                    `resolutionState is never > 255 (accepted: 0 New to 255 Closed; the Operations console lists`,
		`id == 'disk full'`:                                        `id is never "disk full" (accepted: a GUID, such as d3144ac9-4316-45ce-94b9-f50936219e24)`,
		`timeAdded == nil`:                                         `timeAdded always has a value, so it is never nil`,
		`severity == 'Error' && severity == 'Warning'`:             `is false for every open alert`,
		`closed and name contains 'Backup'`:                        `is false for every open alert`,
		`not (priority in ['Low','Medium'] or priority == 'High')`: `is false for every open alert`,
		`false`: `is false for every open alert`,
	} {
		r := compile(t, Config{ManagementGroup: "MG", Filter: filter}).Warnings()
		if len(r) != 1 || r[0].Key != "Filter" || !r[0].Invalid || !strings.HasPrefix(r[0].Text, want) {
			t.Errorf("%s: got %+v, want %s", filter, r, want)
		}
	}
}

// What has always been refused says why in the terms of the field.
func TestComparisonsOfAnotherType(t *testing.T) {
	for filter, want := range map[string]string{
		`severity == 2`:                      `severity is never 2 (accepted: Information, Warning, Unknown, Error (the same as Critical))`,
		`priority == 3`:                      `priority is never 3 (accepted: Low, Normal (the same as Medium), High)`,
		`resolutionState == 'Ticket raised'`: `resolutionState is a number, and "Ticket raised" is not the name of a standard state`,
		`inMaintenance == 1`:                 `inMaintenance is true or false, never 1: write inMaintenance, or not inMaintenance`,
		`closed == 'no'`:                     `closed is true or false, never "no": write closed, or not closed`,
		`severity == Error`:                  `unknown field "Error": as a value of severity it goes in quotation marks, 'Error'`,
		`owner == null`:                      `unknown field "null": an empty text is ''`,
		`severity = 'Error'`:                 `unexpected token Operator("="): equal is == (column 10)`,
		`severity <> 'Error'`:                `unexpected token Operator(">"): not equal is != (column 11)`,
		`closed AND inMaintenance`:           `unexpected token Identifier("AND"): write it in lower case (column 8)`,
		`name like '%disk%'`:                 `unexpected token Identifier("like"): there are contains, startsWith, endsWith and matches (column 6)`,
		`severity == ‘Error’`:                `unrecognized character: U+2018 '‘': type straight quotation marks (column 13)`,
		`not severity == 'Error'`:            `invalid operation: not (mismatched type string): put what it negates in brackets, not (...) (column 1)`,
	} {
		_, err := Compile(Config{Filter: filter})
		if f := FaultsOf(err); len(f) != 1 || !strings.HasPrefix(f[0].Err.Error(), want) {
			t.Errorf("%s: got %v, want %s", filter, err, want)
		}
	}
}

// Moogsoft must know an alert and its close by the same texts.
func TestMappedIdentityThatACloseLacks(t *testing.T) {
	for _, c := range []struct {
		field, mapping, want string
		useless              bool
	}{
		{"signature", `managementGroup + '/' + id`, "", false},
		{"signature", `"x::" + event.signature`, "", false},
		{"signature", `host + '::' + name`, "is made of host, name, which SCOM no longer shows once it has removed an alert", false},
		{"signature", `event.source + id`, "is made of event.source, which", false},
		{"signature", `host + string(closed)`, "is made of closed, which closing an alert changes", true},
		{"signature", `host + name`, "lacks id, so several open alerts can share it: the first close ends all of them", false},
		{"signature", `managementGroup`, "lacks id", false},
		{"external_id", "id ", "", false},
		{"external_id", `"SCOM-" + id`, "is what the destination sends back as the alert's id", false},
		{"agent", `"SCOM"`, "", false},
		{"agent", `"SCOM-PROD"`, "is how the moobot recognises", false},
		{"source", "name", "", false},
		{"class", `severity == 'Fatal' ? 'a' : 'b'`, `severity is never "Fatal"`, true},
	} {
		r := compile(t, Config{ManagementGroup: "MG", Mapping: map[string]string{c.field: c.mapping}}).Warnings()
		if c.want == "" && len(r) == 0 {
			continue
		}
		if !slices.ContainsFunc(r, func(r Warning) bool {
			return r.Key == "Mapping."+c.field && r.Invalid == c.useless && c.want != "" && strings.HasPrefix(r.Text, c.want)
		}) {
			t.Errorf("%s = %s: got %+v, want %q", c.field, c.mapping, r, c.want)
		}
	}
}

// condition makes one of fields with few values.
func condition(r *rand.Rand, depth int) string {
	if depth > 0 && r.IntN(4) > 0 {
		left, right := condition(r, depth-1), condition(r, depth-1)
		return []string{"(" + left + " && " + right + ")", "(" + left + " or " + right + ")", "not (" + left + ")"}[r.IntN(3)]
	}
	return []string{
		"closed", "inMaintenance", "isMonitorAlert == false", "true", "severity == 'Critical'", "severity != 'Warning'", "severity in ['Warning', 'Information']",
		"severity > 'Warning'", "priority == 'Low'", "priority >= 1", "priority matches 'L|H'",
	}[r.IntN(11)]
}

// A filter is said to hold back every open alert if and only if it does.
func TestAFilterThatHoldsBackEverythingIsFound(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	empty := 0
	for range 500 {
		filter := condition(r, 4)
		n := compile(t, Config{ManagementGroup: "MG", Filter: filter})
		wants := false
		for i := range 4 * 3 * 4 {
			a := &alert.Alert{Severity: alert.Severity(i % 4), Priority: alert.Priority(i/4%3 - 1), InMaintenance: i/12&1 != 0, IsMonitorAlert: i/24 != 0}
			wants = wants || n.Wants(a)
		}
		if found := len(n.Warnings()) > 0; found == wants {
			t.Errorf("%s: wants something: %v; remarks: %v", filter, wants, n.Warnings())
		}
		if !wants {
			empty++
		}
	}
	if empty < 10 {
		t.Errorf("only %d of the filters hold back everything", empty)
	}
}
