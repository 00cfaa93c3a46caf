package normalise

import (
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

func oddlySpaced() *alert.Alert {
	return &alert.Alert{
		Name: " SQL cannot allocate  memory\n", ObjectDisplayName: "sql09 ", NetbiosComputer: "SQL09", MonitorName: "Free memory", Description: "a  b",
		Workflow: &alert.Workflow{Rule: "Low\u00a0memory", RuleName: "Azure.LowMemory", ManagementPack: "Microsoft.SqlServer.Azure"},
	}
}

func TestAFilterComparesNamesAsPeopleSeeThem(t *testing.T) {
	for _, filter := range []string{
		`name == 'SQL cannot allocate memory'`, `'SQL  cannot allocate memory ' == name`, `not (name != 'SQL cannot allocate memory')`,
		`name in ['x', ' SQL cannot allocate memory']`, `lower(name) == 'sql cannot allocate memory'`, `rule in {'Low memory ': 1}`,
		`rule in split('x, Low memory', ',')`, `let r = rule; r == 'Low memory'`, `any([name, rule], # startsWith 'Low m')`, `name != nil`,
		`name contains 'allocate memory'`, `name startsWith 'SQL'`, `name endsWith 'memory'`, `name matches '^SQL.*' + 'e memory$'`,
		`any(['x', 'e memory$'], name matches #)`, `monitorName contains 'Free  memory'`, `name endsWith 'memory' ?: false`,
		`(name endsWith 'memory' ? rule : '') contains (name startsWith 'SQL' ? 'w m' : 'x')`,
		// What has matched still matches.
		`name contains ' SQL '`, `name contains 'e  m'`, `name matches 'allocate\\s{2}memory\\s$'`, `displayName endsWith ' '`,
		`split(name, '  ')[1] == 'memory'`, `hasPrefix(name, ' SQL')`,
		// A search is not trimmed, and other texts are exact.
		`name not contains ' can '`, `monitorName not contains '  '`, `description != 'a b'`, `rule != 'low memory'`,
		// With letter case.
		`displayName == netbiosComputer`, `displayName endsWith netbiosComputer`, `netbiosComputer in [name, displayName]`,
		`managementPack startsWith 'Microsoft.SQLServer.'`, `ruleName in ['azure.lowmemory']`, `managementPack matches 'SQL'`,
	} {
		for text, want := range map[string]bool{filter: true, "not (" + filter + ")": false} {
			n := compile(t, Config{Filter: text})
			if got := n.Wants(oddlySpaced()); got != want || n.ErrorCount() > 0 {
				t.Errorf("%s: got %v, %v; want %v", text, got, n.LastError(), want)
			}
		}
	}
}

func TestAMappingComparesNamesExactly(t *testing.T) {
	n := compile(t, Config{Mapping: map[string]string{"class": `displayName == 'sql09' or ruleName == 'azure.lowmemory' ? 'same' : displayName + '!'`}})
	if got := decode(t, n, oddlySpaced())["class"]; got != "sql09 !" {
		t.Errorf("got %q", got)
	}
}

func TestLargeSearchesInNamesStillCompile(t *testing.T) {
	compile(t, Config{Filter: "name matches '" + strings.Repeat("a{1000}", 49) + "'"})
	compile(t, Config{Filter: strings.Repeat("(", 40) + "name" + strings.Repeat(" contains 'a' ? name : rule)", 40) + " == ''"})
}

func TestADisplayNameInPlaceOfAnInternalOneIsAWarning(t *testing.T) {
	for filter, want := range map[string]int{
		`managementPack not in ['A.B', 'Windows Server DHCP']`: 1, `'Log full' == ruleName`: 1, `lower(ruleName) contains 'log full'`: 1,
		`managementPack matches 'SQL Server'`: 1, `ruleName matches '^[^ ]+$'`: 0, `rule == 'Log full'`: 0, `ruleName + ' ' + name != ''`: 0,
	} {
		got := compile(t, Config{Filter: filter}).Warnings()
		if len(got) != want || want > 0 && (got[0].Invalid || !strings.Contains(got[0].Text, "display name")) {
			t.Errorf("%s: got %+v", filter, got)
		}
	}
}

func TestWildcardsAndShortNamesInAMappingAreWarnings(t *testing.T) {
	for filter, want := range map[string]int{
		`host != 'sql07'`: 0, `host not in ['web01', 'web02', 'a.contoso.com']`: 0,
		`host == 'sql*.contoso.com'`: 1, `name contains '%SQL%'`: 1, `name == 'SQL*'`: 1,
		`host in ['', 'unknown', '10.0.0.1', 'Web Shop']`: 0, `host startsWith 'sql'`: 0,
		`host matches 'sql.*'`: 0, `name in ['% Processor Time', 'Over 90%']`: 0,
	} {
		if got := compile(t, Config{Filter: filter}).Warnings(); len(got) != want || want > 0 && got[0].Invalid {
			t.Errorf("%s: got %+v", filter, got)
		}
	}
	if got := compile(t, Config{Mapping: map[string]string{"custom_info.dba": `host == 'sql07'`}}).Warnings(); len(got) != 1 {
		t.Errorf("a Mapping: got %+v", got)
	}
	advised := compile(t, Config{Filter: `split(host, '.')[0] in ['sql07']`})
	for host, want := range map[string]bool{"SQL07": true, "SQL07.contoso.com": true, "sql070.contoso.com": false} {
		if got := advised.Wants(&alert.Alert{PrincipalName: host}); got != want || len(advised.Warnings()) > 0 {
			t.Errorf("%s: got %t, with %+v", host, got, advised.Warnings())
		}
	}
}
